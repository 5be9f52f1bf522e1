//! Reads specs in [Quint](https://quint-lang.org).
//!
//! ```no_run
//! let files = modelfuzz_quint::read_spec("lock.qnt".as_ref(), None)?;
//! assert_eq!(files.root, "lock.tla");
//! # Ok::<(), modelfuzz_core::TargetError>(())
//! ```
//!
//! The `quint` executable parses and type-checks the spec. This crate translates the result to a
//! TLA+ module and appends the Quint sources, so that reports can show the lines the user wrote.

mod builtin;
mod compiler;
mod expression;
mod ir;
mod names;
mod scope;
mod sources;
mod spec;
mod translator;

use std::fmt;

pub use spec::{QuintSpec, read_api, read_spec};

/// The reason why a Quint spec cannot be translated, with advice for the user.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Error(String);

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.0.trim_end())
    }
}

impl std::error::Error for Error {}

type Result<T> = std::result::Result<T, Error>;
