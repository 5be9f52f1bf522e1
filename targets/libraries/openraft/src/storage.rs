//! A server's log storage.

use std::fmt::Debug;
use std::ops::RangeBounds;

use openraft::storage::{LogFlushed, RaftLogStorage};
use openraft::{LogState, OptionalSend, RaftLogReader};

use crate::disk::Write;
use crate::journal::{Effect, Journal, Work};
use crate::types::{Entry, LogId, StorageError, Types, Vote};

#[derive(Clone)]
pub struct Storage(pub Journal);

impl RaftLogReader<Types> for Storage {
    async fn try_get_log_entries<R: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: R,
    ) -> Result<Vec<Entry>, StorageError> {
        Ok(self.0.read(|contents| {
            let entries = contents.log.range(range);
            entries.map(|(_, entry)| entry.clone()).collect()
        }))
    }

    /// Only replication tasks call this method. Apart from the delay, it acts like the default.
    async fn limited_get_log_entries(
        &mut self,
        start: u64,
        end: u64,
    ) -> Result<Vec<Entry>, StorageError> {
        self.0.wait_for(Work::Read).await;

        let purged = self.0.read(|contents| contents.purged);
        if purged.is_some_and(|purged| start <= purged.index) {
            self.0.record(Effect::ReadPurged(start));
        }
        self.try_get_log_entries(start..end).await
    }
}

impl RaftLogStorage<Types> for Storage {
    type LogReader = Storage;

    async fn get_log_state(&mut self) -> Result<LogState<Types>, StorageError> {
        Ok(self.0.read(|contents| LogState {
            last_purged_log_id: contents.purged,
            last_log_id: contents.last_in_log(),
        }))
    }

    async fn get_log_reader(&mut self) -> Storage {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &Vote) -> Result<(), StorageError> {
        self.0.write(Write::Vote(*vote)).await;
        Ok(())
    }

    async fn read_vote(&mut self) -> Result<Option<Vote>, StorageError> {
        Ok(self.0.read(|contents| contents.vote))
    }

    /// Saving the commit index is optional, so this method does not wait for the disk.
    async fn save_committed(&mut self, committed: Option<LogId>) -> Result<(), StorageError> {
        self.0.submit(Write::Committed(committed));
        Ok(())
    }

    async fn read_committed(&mut self) -> Result<Option<LogId>, StorageError> {
        Ok(self.0.read(|contents| contents.committed))
    }

    async fn append<I>(
        &mut self,
        entries: I,
        callback: LogFlushed<Types>,
    ) -> Result<(), StorageError>
    where
        I: IntoIterator<Item = Entry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let write = Write::Append(entries.into_iter().collect());
        self.0
            .submit_with(write, || callback.log_io_completed(Ok(())));
        Ok(())
    }

    async fn truncate(&mut self, since: LogId) -> Result<(), StorageError> {
        self.0.write(Write::Truncate(since.index)).await;
        Ok(())
    }

    async fn purge(&mut self, upto: LogId) -> Result<(), StorageError> {
        self.0.write(Write::Purge(upto)).await;
        Ok(())
    }
}
