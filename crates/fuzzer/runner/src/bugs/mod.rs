//! The way from failures to bugs, which serves `run`, campaigns and `minimize DIR`.
//!
//! Failures arrive in a `BugStore` as [`Sighting`]s. `Triage` minimises and normalises a selection of
//! them in child processes, and the store groups the results into bugs. The commands differ only in
//! their policy, and in where they keep the files.

mod known;
mod needs;
pub(crate) mod sanitizer;
pub(crate) mod store;
pub(crate) mod summary;
#[cfg(target_os = "linux")]
pub(crate) mod triage;

pub use known::KnownBugs;
pub use needs::{Cause, Needs};
pub(crate) use store::{BugStore, Storage, StoredFailure};
pub use store::{Failing, Sighting};
