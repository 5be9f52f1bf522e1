//! redb, a copy-on-write B-tree in one file.

use std::path::Path;

use redb::{Database, Durability, ReadableTable, TableDefinition};

use super::{Commit, Counter};
use crate::Error;

const TABLE: TableDefinition<(), u64> = TableDefinition::new("count");

/// Opens a counter whose value is the only entry of a table.
pub fn open(directory: &Path, commit: Commit) -> Result<Counter, Error> {
    let durability = match commit {
        Commit::Synced => Durability::Immediate,
        Commit::Unsynced => Durability::None,
    };
    let database = Database::create(directory.join("data.redb"))?;

    Ok(Box::new(move || {
        let mut transaction = database.begin_write()?;
        transaction.set_durability(durability)?;

        let mut table = transaction.open_table(TABLE)?;
        let next = table.get(())?.map_or(0, |count| count.value()) + 1;
        table.insert((), next)?;
        drop(table);

        transaction.commit()?;
        Ok(next)
    }))
}
