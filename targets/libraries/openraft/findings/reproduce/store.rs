//! A server's storage. The log, the commit index and the snapshot survive a crash. The state machine
//! does not, which the documentation of `save_committed` allows.

use std::collections::BTreeMap;
use std::ops::RangeBounds;
use std::sync::{Arc, Mutex, MutexGuard};

use openraft::storage::{LogFlushed, RaftLogStorage, RaftStateMachine};
use openraft::{
    Entry, EntryPayload, LogId, LogState, RaftLogReader, RaftSnapshotBuilder, Snapshot,
    SnapshotMeta, StorageError, StoredMembership, Vote,
};

use crate::{Types, Value, sleep};

type StorageResult<T> = Result<T, StorageError<u64>>;

#[derive(Clone, Default)]
pub struct Store(Arc<Mutex<StoreData>>);

#[derive(Default)]
pub struct StoreData {
    vote: Option<Vote<u64>>,
    log: BTreeMap<u64, Entry<Types>>,
    committed: Option<LogId<u64>>,
    last_purged: Option<LogId<u64>>,
    last_applied: Option<LogId<u64>>,
    membership: StoredMembership<u64, ()>,
    pub applied: Vec<Value>,
    snapshot: Option<Snapshot<Types>>,

    /// How long the next read of the log waits before it looks at the entries.
    pub next_read_millis: Option<u64>,
    /// How long it takes to save the next snapshot that arrives.
    pub next_install_millis: Option<u64>,
}

impl StoreData {
    fn restore(&mut self, snapshot: Snapshot<Types>) {
        self.last_applied = snapshot.meta.last_log_id;
        self.membership = snapshot.meta.last_membership.clone();
        self.applied = snapshot.snapshot.to_vec();
        self.snapshot = Some(snapshot);
    }
}

impl Store {
    pub fn data(&self) -> MutexGuard<'_, StoreData> {
        self.0.lock().expect("no task has panicked")
    }

    /// Returns what survives a crash at this instant.
    pub fn after_crash(&self) -> Store {
        let old = self.data();
        let mut data = StoreData {
            vote: old.vote,
            log: old.log.clone(),
            committed: old.committed,
            last_purged: old.last_purged,
            ..StoreData::default()
        };

        if let Some(snapshot) = old.snapshot.clone() {
            data.restore(snapshot);
        }
        Store(Arc::new(Mutex::new(data)))
    }
}

impl RaftLogReader<Types> for Store {
    async fn try_get_log_entries<R: RangeBounds<u64> + Send>(
        &mut self,
        range: R,
    ) -> StorageResult<Vec<Entry<Types>>> {
        let delay = self.data().next_read_millis.take();
        if let Some(millis) = delay {
            sleep(millis).await;
        }

        let data = self.data();
        let entries = data.log.range(range).map(|(_, entry)| entry.clone());
        Ok(entries.collect())
    }
}

impl RaftLogStorage<Types> for Store {
    type LogReader = Store;

    async fn get_log_state(&mut self) -> StorageResult<LogState<Types>> {
        let data = self.data();
        let last_entry = data.log.values().last().map(|entry| entry.log_id);
        Ok(LogState {
            last_purged_log_id: data.last_purged,
            last_log_id: last_entry.or(data.last_purged),
        })
    }

    async fn get_log_reader(&mut self) -> Store {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &Vote<u64>) -> StorageResult<()> {
        self.data().vote = Some(*vote);
        Ok(())
    }

    async fn read_vote(&mut self) -> StorageResult<Option<Vote<u64>>> {
        Ok(self.data().vote)
    }

    async fn save_committed(&mut self, committed: Option<LogId<u64>>) -> StorageResult<()> {
        self.data().committed = committed;
        Ok(())
    }

    async fn read_committed(&mut self) -> StorageResult<Option<LogId<u64>>> {
        Ok(self.data().committed)
    }

    async fn append<I>(&mut self, entries: I, callback: LogFlushed<Types>) -> StorageResult<()>
    where
        I: IntoIterator<Item = Entry<Types>> + Send,
    {
        for entry in entries {
            self.data().log.insert(entry.log_id.index, entry);
        }
        callback.log_io_completed(Ok(()));
        Ok(())
    }

    async fn truncate(&mut self, since: LogId<u64>) -> StorageResult<()> {
        self.data().log.retain(|index, _| *index < since.index);
        Ok(())
    }

    async fn purge(&mut self, last: LogId<u64>) -> StorageResult<()> {
        let mut data = self.data();
        data.log.retain(|index, _| *index > last.index);
        data.last_purged = Some(last);
        Ok(())
    }
}

impl RaftStateMachine<Types> for Store {
    type SnapshotBuilder = Store;

    async fn applied_state(
        &mut self,
    ) -> StorageResult<(Option<LogId<u64>>, StoredMembership<u64, ()>)> {
        let data = self.data();
        Ok((data.last_applied, data.membership.clone()))
    }

    async fn apply<I>(&mut self, entries: I) -> StorageResult<Vec<()>>
    where
        I: IntoIterator<Item = Entry<Types>> + Send,
    {
        let mut data = self.data();
        let mut answers = Vec::new();

        for entry in entries {
            data.last_applied = Some(entry.log_id);
            match entry.payload {
                EntryPayload::Blank => {}
                EntryPayload::Normal(value) => data.applied.push(value),
                EntryPayload::Membership(members) => {
                    data.membership = StoredMembership::new(Some(entry.log_id), members);
                }
            }
            answers.push(());
        }
        Ok(answers)
    }

    async fn get_snapshot_builder(&mut self) -> Store {
        self.clone()
    }

    async fn begin_receiving_snapshot(&mut self) -> StorageResult<Box<Vec<Value>>> {
        Ok(Box::default())
    }

    async fn install_snapshot(
        &mut self,
        meta: &SnapshotMeta<u64, ()>,
        snapshot: Box<Vec<Value>>,
    ) -> StorageResult<()> {
        let delay = self.data().next_install_millis.take();
        if let Some(millis) = delay {
            sleep(millis).await;
        }

        self.data().restore(Snapshot {
            meta: meta.clone(),
            snapshot,
        });
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> StorageResult<Option<Snapshot<Types>>> {
        Ok(self.data().snapshot.clone())
    }
}

impl RaftSnapshotBuilder<Types> for Store {
    async fn build_snapshot(&mut self) -> StorageResult<Snapshot<Types>> {
        let mut data = self.data();
        let snapshot = Snapshot {
            meta: SnapshotMeta {
                last_log_id: data.last_applied,
                last_membership: data.membership.clone(),
                snapshot_id: format!("{:?}", data.last_applied),
            },
            snapshot: Box::new(data.applied.clone()),
        };

        data.snapshot = Some(snapshot.clone());
        Ok(snapshot)
    }
}
