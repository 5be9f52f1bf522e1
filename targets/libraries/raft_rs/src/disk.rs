//! The contents of a node's disk.

use modelfuzz::Durable;
use raft::eraftpb::{Entry, EntryType, Snapshot};

use crate::change::Change;
use crate::members::Members;

/// The value in a new leader's first entry. Client values are greater.
pub const NO_OP: u64 = 0;

/// A log entry on disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Record {
    /// The term in which the entry was proposed.
    pub term: u64,
    /// The client's value, or [`NO_OP`].
    pub value: u64,
    /// The membership change, if the entry contains one.
    pub change: Option<Change>,
}

impl Record {
    /// Converts an entry from the crate's type.
    pub fn of(entry: &Entry) -> Record {
        let is_change = entry.entry_type != EntryType::EntryNormal;
        // The crate itself uses a change's data, so the adapter's bytes go in the context.
        let bytes = if is_change {
            &entry.context
        } else {
            &entry.data
        };

        // Entries that a leader appends on its own are empty.
        let value = match bytes.first_chunk() {
            Some(value) => u64::from_le_bytes(*value),
            None => NO_OP,
        };

        // The change follows the eight-byte value.
        let change = is_change.then(|| Change::of_context(bytes.get(8..)));
        Record {
            term: entry.term,
            value,
            change,
        }
    }

    /// Returns whether the entry is a client's write.
    pub fn is_write(&self) -> bool {
        self.value != NO_OP && self.change.is_none()
    }

    /// Converts the entry to the crate's type. After an entry is in the log, the crate only needs
    /// to know that it is a change, but not which one.
    pub fn entry(self, index: u64) -> Entry {
        let mut entry = Entry {
            term: self.term,
            index,
            ..Entry::default()
        };

        if let Some(change) = self.change {
            entry.entry_type = match change {
                Change::Single { .. } => EntryType::EntryConfChange,
                Change::Several { .. } => EntryType::EntryConfChangeV2,
            };
            entry.context = change.context(self.value).into();
        } else if self.value != NO_OP {
            entry.data = self.value.to_le_bytes().to_vec().into();
        }
        entry
    }
}

/// The snapshot at the beginning of the log.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Base {
    /// The index of its last entry, or 0 if nothing is compacted.
    pub last: u64,
    /// The term of its last entry.
    pub term: u64,
    /// The state machine: the applied writes, in order.
    pub written: Vec<u64>,
    /// The members. If there are none, all nodes are members.
    pub members: Members,
}

impl Base {
    /// Converts a snapshot from the crate's type.
    pub fn of(snapshot: &Snapshot) -> Base {
        let metadata = snapshot.get_metadata();
        let (values, _) = snapshot.data.as_chunks();

        Base {
            last: metadata.index,
            term: metadata.term,
            written: values.iter().copied().map(u64::from_le_bytes).collect(),
            members: Members::of(metadata.get_conf_state()),
        }
    }

    /// Converts the snapshot to the crate's type.
    pub fn snapshot(&self) -> Snapshot {
        let mut snapshot = Snapshot::default();
        let metadata = snapshot.mut_metadata();
        metadata.index = self.last;
        metadata.term = self.term;
        *metadata.mut_conf_state() = self.members.conf_state();

        let bytes = self.written.iter().flat_map(|value| value.to_le_bytes());
        snapshot.data = bytes.collect();
        snapshot
    }

    /// Returns the position of an entry in the log after this snapshot.
    pub fn position(&self, index: u64) -> usize {
        index.saturating_sub(self.last + 1) as usize
    }

    /// Adds entries to the snapshot. `members` are the members after them.
    pub fn take(&mut self, records: impl Iterator<Item = Record>, members: &Members) {
        self.members = members.clone();
        for record in records {
            self.last += 1;
            self.term = record.term;
            if record.is_write() {
                self.written.push(record.value);
            }
        }
    }
}

/// A write to disk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Write {
    /// Replaces all entries from an index on.
    Entries {
        /// The index of the first entry.
        first: u64,
        /// The new entries.
        records: Vec<Record>,
    },
    /// Replaces the term, the vote and the commit index.
    State {
        term: u64,
        /// The crate's ID for the node that received the vote, or 0.
        vote: u64,
        /// The commit index.
        commit: u64,
    },
    /// Does the same as `State`, unless only the vote changes. Only an injected bug writes this.
    StateUnlessVote { term: u64, vote: u64, commit: u64 },
    /// Replaces the entries up to an index with a snapshot.
    Compact {
        /// The index.
        last: u64,
        /// The members after this entry.
        members: Members,
    },
    /// Replaces the log with the snapshot of another node.
    Restore(Base),
    /// Replaces only the entries that the snapshot of another node covers. Only an injected bug
    /// writes this.
    RestoreBeforeTail(Base),
}

/// The contents of a disk.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Contents {
    pub term: u64,
    /// The crate's ID for the node that received the vote, or 0.
    pub vote: u64,
    /// The commit index.
    pub commit: u64,
    /// The snapshot.
    pub base: Base,
    /// The entries after the snapshot.
    pub log: Vec<Record>,
}

impl Durable for Contents {
    type Write = Write;

    fn apply(&mut self, write: &Write) {
        match write {
            Write::Entries { first, records } => {
                self.log.truncate(self.base.position(*first));
                self.log.extend_from_slice(records);
            }
            Write::State { term, vote, commit } => {
                self.term = *term;
                self.vote = *vote;
                self.commit = *commit;
            }
            &Write::StateUnlessVote { term, vote, commit } => {
                if (term, commit) != (self.term, self.commit) {
                    self.apply(&Write::State { term, vote, commit });
                }
            }
            Write::RestoreBeforeTail(base) => {
                let count = self.base.position(base.last + 1).min(self.log.len());
                self.log.drain(..count);
                self.base = base.clone();
            }
            Write::Compact { last, members } => {
                // With an index one higher, the position is the number of entries up to `last`.
                let count = self.base.position(last + 1).min(self.log.len());
                self.base.take(self.log.drain(..count), members);
            }
            Write::Restore(base) => {
                self.log.clear();
                self.base = base.clone();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use modelfuzz::NodeId;

    use super::*;
    use crate::change::Role;

    fn record(term: u64, value: u64) -> Record {
        Record {
            term,
            value,
            change: None,
        }
    }

    fn filled() -> Contents {
        let mut contents = Contents::default();
        contents.apply(&Write::Entries {
            first: 1,
            records: vec![record(1, NO_OP), record(1, 7), record(1, 8)],
        });
        contents.apply(&Write::State {
            term: 2,
            vote: 3,
            commit: 2,
        });
        contents
    }

    #[test]
    fn new_entries_replace_the_end_of_the_log() {
        let mut contents = filled();
        contents.apply(&Write::Entries {
            first: 2,
            records: vec![record(2, NO_OP)],
        });
        assert_eq!(contents.log, [record(1, NO_OP), record(2, NO_OP)]);
    }

    #[test]
    fn encoded_changes_can_be_decoded() {
        let change = Change::Single {
            node: NodeId(2),
            role: Role::Voter,
        };
        let record = Record {
            term: 3,
            value: 8,
            change: Some(change),
        };
        assert_eq!(Record::of(&record.entry(5)), record);
        assert!(!record.is_write());

        let end = Record {
            term: 3,
            value: NO_OP,
            change: Some(Change::END),
        };
        assert_eq!(
            (
                Record::of(&end.entry(5)),
                Record::of(&end.entry(5)).is_write()
            ),
            (end, false)
        );
    }

    #[test]
    fn a_snapshot_replaces_entries() {
        let mut contents = filled();
        let members = Members {
            voters: vec![1, 3],
            ..Members::default()
        };
        contents.apply(&Write::Compact {
            last: 2,
            members: members.clone(),
        });
        assert_eq!(
            contents.base,
            Base {
                last: 2,
                term: 1,
                written: vec![7],
                members
            }
        );
        assert_eq!(contents.log, [record(1, 8)]);

        contents.apply(&Write::Entries {
            first: 4,
            records: vec![record(2, 9)],
        });
        assert_eq!(contents.log, [record(1, 8), record(2, 9)]);

        let other = Base {
            last: 9,
            term: 2,
            written: vec![7, 8, 9],
            members: Members {
                voters: vec![1, 2],
                outgoing: vec![2, 3],
                auto: true,
                learners: vec![4],
                next_learners: vec![3],
            },
        };
        contents.apply(&Write::Restore(other.clone()));
        assert_eq!((&contents.base, contents.log.len()), (&other, 0));
        assert_eq!(Base::of(&other.snapshot()), other);
    }
}
