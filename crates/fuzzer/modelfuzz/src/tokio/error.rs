//! The errors that start functions and operations return.

use std::any::Any;
use std::fmt;

use modelfuzz_core::environment;

use crate::AdapterError;

/// An error from a start function or an operation.
///
/// `?` converts any owned value that implements `Display`, including strings, `anyhow::Error`, and
/// boxed errors with or without `Send + Sync`.
// Implementing `Display` would make that conversion overlap with `From<T> for T`.
#[derive(Debug)]
pub struct Error {
    pub(super) kind: ErrorKind,
    pub(super) message: String,
}

#[derive(Debug)]
pub(super) enum ErrorKind {
    Adapter,
    Refused,
    Other,
}

impl<E: fmt::Display + 'static> From<E> for Error {
    fn from(error: E) -> Error {
        let kind = if is::<AdapterError>(&error) {
            ErrorKind::Adapter
        } else if is::<Refused>(&error) {
            ErrorKind::Refused
        } else {
            ErrorKind::Other
        };

        // With the alternate flag, `anyhow` includes the error's sources.
        let message = format!("{error:#}");
        environment::record_error(&message);
        Error { kind, message }
    }
}

/// Returns whether an error is a `T`, boxed or not.
fn is<T: std::error::Error + 'static>(error: &dyn Any) -> bool {
    if let Some(boxed) = error.downcast_ref::<Box<dyn std::error::Error>>() {
        return boxed.is::<T>();
    }
    if let Some(boxed) = error.downcast_ref::<Box<dyn std::error::Error + Send + Sync>>() {
        return boxed.is::<T>();
    }
    error.is::<T>()
}

/// An error indicating that a call definitely failed: it had no effect and never will.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refused(pub String);

impl fmt::Display for Refused {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for Refused {}
