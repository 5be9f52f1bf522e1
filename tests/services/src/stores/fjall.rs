//! fjall, an LSM tree with a journal and worker threads.

use std::path::Path;

use fjall::{Database, KeyspaceCreateOptions, PersistMode};

use super::{Commit, Counter};
use crate::Error;

/// Opens a counter whose value is the only entry of a keyspace.
pub fn open(directory: &Path, commit: Commit) -> Result<Counter, Error> {
    let mode = match commit {
        Commit::Synced => PersistMode::SyncAll,
        Commit::Unsynced => PersistMode::Buffer,
    };
    let database = Database::builder(directory).open()?;
    let keyspace = database.keyspace("counter", KeyspaceCreateOptions::default)?;

    Ok(Box::new(move || {
        let next = match keyspace.get("count")? {
            Some(bytes) => u64::from_le_bytes(bytes[..].try_into()?) + 1,
            None => 1,
        };

        keyspace.insert("count", next.to_le_bytes())?;
        database.persist(mode)?;
        Ok(next)
    }))
}
