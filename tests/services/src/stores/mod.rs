//! The stores. None of them knows about modelfuzz.

pub mod fjall;
pub mod redb;
pub mod sqlite;

use std::path::Path;

use crate::Error;

/// Increments a stored number, and returns the new value.
pub type Counter = Box<dyn FnMut() -> Result<u64, Error> + Send>;

/// Opens or creates a counter in a directory.
pub type Open = fn(&Path, Commit) -> Result<Counter, Error>;

/// Whether a store syncs an increment before it returns.
#[derive(Clone, Copy)]
pub enum Commit {
    /// The safe setting.
    Synced,
    /// A power failure can undo the increment.
    Unsynced,
}
