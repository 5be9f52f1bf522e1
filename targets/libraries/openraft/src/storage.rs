//! A server's log storage.

use std::fmt::Debug;
use std::ops::RangeBounds;

use openraft::storage::{LogFlushed, RaftLogStorage};
use openraft::{LogState, OptionalSend, RaftLogReader};

use crate::disk::Write;
use crate::journal::{Effect, Journal, Work};
use crate::types::{Entry, LogId, StorageError, Types, Vote};

#[derive(Clone)]
pub struct Storage {
    pub journal: Journal,
    /// Whether a replication task gets no entries at all if the first one is purged.
    pub avoids_log_gap: bool,
    /// The term in which a replication task has received this reader.
    pub term: u64,
}

impl RaftLogReader<Types> for Storage {
    async fn try_get_log_entries<R: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: R,
    ) -> Result<Vec<Entry>, StorageError> {
        Ok(self.journal.read(|contents| {
            let entries = contents.log.range(range);
            entries.map(|(_, entry)| entry.clone()).collect()
        }))
    }

    /// Only replication tasks call this method. It returns the same entries as the default method.
    async fn limited_get_log_entries(
        &mut self,
        start: u64,
        end: u64,
    ) -> Result<Vec<Entry>, StorageError> {
        self.journal.wait_for(Work::Read).await;

        let purged = self.journal.read(|contents| contents.purged);
        if purged.is_some_and(|purged| start <= purged.index) {
            self.journal.record(Effect::ReadPurged {
                index: start,
                term: self.term,
            });
            if self.avoids_log_gap {
                return Ok(Vec::new());
            }
        }
        self.try_get_log_entries(start..end).await
    }
}

impl RaftLogStorage<Types> for Storage {
    type LogReader = Storage;

    async fn get_log_state(&mut self) -> Result<LogState<Types>, StorageError> {
        Ok(self.journal.read(|contents| LogState {
            last_purged_log_id: contents.purged,
            last_log_id: contents.last_in_log(),
        }))
    }

    async fn get_log_reader(&mut self) -> Storage {
        let vote = self.journal.read(|contents| contents.vote);
        Storage {
            term: vote.unwrap_or_default().leader_id.term,
            ..self.clone()
        }
    }

    async fn save_vote(&mut self, vote: &Vote) -> Result<(), StorageError> {
        self.journal.write(Write::Vote(*vote)).await;
        Ok(())
    }

    async fn read_vote(&mut self) -> Result<Option<Vote>, StorageError> {
        Ok(self.journal.read(|contents| contents.vote))
    }

    /// Saving the commit index is optional, so this method does not wait for the disk.
    async fn save_committed(&mut self, committed: Option<LogId>) -> Result<(), StorageError> {
        self.journal.submit(Write::Committed(committed));
        Ok(())
    }

    async fn read_committed(&mut self) -> Result<Option<LogId>, StorageError> {
        Ok(self.journal.read(|contents| contents.committed))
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
        self.journal
            .submit_with(write, || callback.log_io_completed(Ok(())));
        Ok(())
    }

    async fn truncate(&mut self, since: LogId) -> Result<(), StorageError> {
        self.journal.write(Write::Truncate(since.index)).await;
        Ok(())
    }

    async fn purge(&mut self, upto: LogId) -> Result<(), StorageError> {
        self.journal.write(Write::Purge(upto)).await;
        Ok(())
    }
}
