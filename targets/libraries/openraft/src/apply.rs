//! A server's state machine. Only its snapshots are durable: after a crash, it starts from the latest
//! one, and the crate applies the remaining entries again.

use openraft::storage::RaftStateMachine;
use openraft::{EntryPayload, OptionalSend, RaftSnapshotBuilder, StoredMembership};

use crate::disk::{Contents, Write};
use crate::journal::{Effect, Journal, Work};
use crate::types::{Entry, LogId, Snapshot, SnapshotMeta, StorageError, Types};

#[derive(Clone)]
pub struct StateMachine {
    journal: Journal,
    state: Snapshot,
    panics: bool,
}

impl StateMachine {
    /// Loads a state machine. `panics` injects a panic when it applies a client's value.
    pub fn load(journal: Journal, panics: bool) -> StateMachine {
        let snapshot = journal.read(|contents| contents.snapshot.clone());

        StateMachine {
            journal,
            state: snapshot.unwrap_or_default(),
            panics,
        }
    }
}

impl RaftStateMachine<Types> for StateMachine {
    /// A snapshot is built from a copy of the state machine.
    type SnapshotBuilder = StateMachine;

    async fn applied_state(
        &mut self,
    ) -> Result<(Option<LogId>, StoredMembership<u64, ()>), StorageError> {
        let meta = &self.state.meta;
        Ok((meta.last_log_id, meta.last_membership.clone()))
    }

    async fn apply<I>(&mut self, entries: I) -> Result<Vec<()>, StorageError>
    where
        I: IntoIterator<Item = Entry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let entries: Vec<Entry> = entries.into_iter().collect();
        self.journal.wait_for(Work::Apply).await;

        for entry in &entries {
            let id = Some(entry.log_id);
            self.state.meta.last_log_id = id;

            match &entry.payload {
                EntryPayload::Blank => {}
                EntryPayload::Normal(value) => {
                    assert!(!self.panics, "injected bug: the state machine panics");
                    self.state.values.push(*value);
                }
                EntryPayload::Membership(members) => {
                    self.state.meta.last_membership = StoredMembership::new(id, members.clone());
                }
            }
        }

        let responses = vec![(); entries.len()];
        self.journal.record(Effect::Applied(entries));
        Ok(responses)
    }

    async fn get_snapshot_builder(&mut self) -> StateMachine {
        self.clone()
    }

    async fn begin_receiving_snapshot(&mut self) -> Result<Box<Vec<u64>>, StorageError> {
        Ok(Box::default())
    }

    async fn install_snapshot(
        &mut self,
        meta: &SnapshotMeta,
        values: Box<Vec<u64>>,
    ) -> Result<(), StorageError> {
        self.state = Snapshot {
            meta: meta.clone(),
            values: *values,
        };

        self.journal.record(Effect::Installed(self.state.index()));
        self.journal
            .write(Write::Snapshot(self.state.clone()))
            .await;
        Ok(())
    }

    async fn get_current_snapshot(
        &mut self,
    ) -> Result<Option<openraft::Snapshot<Types>>, StorageError> {
        let snapshot = self.journal.read(|contents| contents.snapshot.clone());
        Ok(snapshot.map(Snapshot::into))
    }
}

impl RaftSnapshotBuilder<Types> for StateMachine {
    async fn build_snapshot(&mut self) -> Result<openraft::Snapshot<Types>, StorageError> {
        self.journal.wait_for(Work::Build).await;

        // The server may have installed a later snapshot in the meantime.
        let last = self.state.meta.last_log_id;
        if last > self.journal.read(Contents::compacted) {
            self.journal.record(Effect::Built(last));
            self.journal
                .write(Write::Snapshot(self.state.clone()))
                .await;
        }
        Ok(self.state.clone().into())
    }
}
