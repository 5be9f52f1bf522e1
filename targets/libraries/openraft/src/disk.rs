//! The contents of a server's disk: its vote, its log and its latest snapshot.

use std::collections::{BTreeMap, BTreeSet};

use modelfuzz::Durable;
use openraft::EntryPayload;

use crate::types::{Entry, LogId, Members, Snapshot, Vote, index};

/// A write to disk.
#[derive(Clone, Debug)]
pub enum Write {
    Vote(Vote),
    Append(Vec<Entry>),
    /// Removes the entry with this index, and all later ones.
    Truncate(u64),
    /// Removes this entry, and all earlier ones.
    Purge(LogId),
    Committed(Option<LogId>),
    Snapshot(Snapshot),
}

impl Write {
    /// Returns the write of entry 0, which makes all nodes voters.
    pub fn first_entry(nodes: u8) -> Write {
        let voters: BTreeSet<u64> = (0..u64::from(nodes)).collect();

        Write::Append(vec![Entry {
            log_id: LogId::default(),
            payload: EntryPayload::Membership(Members::new(vec![voters], ())),
        }])
    }
}

#[derive(Clone, Debug, Default)]
pub struct Contents {
    pub vote: Option<Vote>,
    /// The entries that are not purged, by index.
    pub log: BTreeMap<u64, Entry>,
    pub purged: Option<LogId>,
    pub committed: Option<LogId>,
    pub snapshot: Option<Snapshot>,
}

impl Contents {
    /// Returns the last entry that the snapshot covers.
    pub fn compacted(&self) -> Option<LogId> {
        self.snapshot.as_ref()?.meta.last_log_id
    }

    /// Returns the last entry of the log, even if it is purged.
    pub fn last_in_log(&self) -> Option<LogId> {
        let last = self.log.values().next_back();
        last.map(|entry| entry.log_id).or(self.purged)
    }

    /// Returns the last entry of the log or the snapshot, whichever reaches further.
    pub fn last(&self) -> Option<LogId> {
        if index(self.last_in_log()) > index(self.compacted()) {
            self.last_in_log()
        } else {
            self.compacted()
        }
    }

    /// Returns the commit index. The crate does not save it when it installs a snapshot.
    pub fn commit(&self) -> u64 {
        index(self.committed).max(index(self.compacted()))
    }
}

impl Durable for Contents {
    type Write = Write;

    fn apply(&mut self, write: &Write) {
        match write {
            Write::Vote(vote) => self.vote = Some(*vote),
            Write::Append(entries) => {
                for entry in entries {
                    self.log.insert(entry.log_id.index, entry.clone());
                }
            }
            Write::Truncate(since) => self.log.retain(|index, _| index < since),
            Write::Purge(upto) => {
                self.log.retain(|index, _| *index > upto.index);
                self.purged = Some(*upto);
            }
            Write::Committed(id) => self.committed = *id,
            Write::Snapshot(snapshot) => self.snapshot = Some(snapshot.clone()),
        }
    }
}

#[cfg(test)]
mod tests {
    use openraft::CommittedLeaderId;

    use super::*;

    fn id(term: u64, index: u64) -> LogId {
        LogId::new(CommittedLeaderId::new(term, 0), index)
    }

    /// Returns a disk with the entries 0 to 3.
    fn filled() -> Contents {
        let blank = |index| Entry {
            log_id: id(1, index),
            payload: EntryPayload::Blank,
        };

        let mut contents = Contents::default();
        contents.apply(&Write::first_entry(3));
        contents.apply(&Write::Append((1..=3).map(blank).collect()));
        contents
    }

    #[test]
    fn truncating_and_purging_include_the_named_entry() {
        let mut contents = filled();
        contents.apply(&Write::Truncate(3));
        contents.apply(&Write::Purge(id(1, 1)));
        assert_eq!(contents.log.keys().collect::<Vec<_>>(), [&2]);

        contents.apply(&Write::Purge(id(1, 2)));
        assert!(contents.log.is_empty());
        assert_eq!(contents.last_in_log(), Some(id(1, 2)));
    }

    #[test]
    fn a_snapshot_counts_before_the_log_is_purged() {
        let mut snapshot = Snapshot::default();
        snapshot.meta.last_log_id = Some(id(2, 3));

        let mut contents = filled();
        contents.apply(&Write::Snapshot(snapshot));

        assert_eq!(contents.last_in_log(), Some(id(1, 3)));
        assert_eq!((contents.last(), contents.commit()), (Some(id(2, 3)), 3));
    }
}
