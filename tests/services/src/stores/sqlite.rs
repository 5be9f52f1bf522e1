//! SQLite, a C library with a rollback journal.

use std::path::Path;

use rusqlite::Connection;

use super::{Commit, Counter};
use crate::Error;

/// Opens a counter whose value is the last row ID of a table.
pub fn open(directory: &Path, commit: Commit) -> Result<Counter, Error> {
    // Deleting the journal commits a transaction, and `FULL` does not sync the directory afterwards.
    let level = match commit {
        Commit::Synced => "EXTRA",
        Commit::Unsynced => "OFF",
    };

    let connection = Connection::open(directory.join("data.db"))?;
    connection.pragma_update(None, "synchronous", level)?;
    connection.execute("CREATE TABLE IF NOT EXISTS t (id INTEGER PRIMARY KEY)", [])?;

    Ok(Box::new(move || {
        connection.execute("INSERT INTO t DEFAULT VALUES", [])?;
        Ok(connection.last_insert_rowid().try_into()?)
    }))
}
