//! A node's persistent state.

use modelfuzz::Durable;
use raft::eraftpb::Entry;

/// The value of the entry that a leader appends after its election. Client values are greater.
pub const NO_OP: u64 = 0;

/// The index and the term of the first entry, which every log starts with as a snapshot.
pub const FIRST: u64 = 1;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Record {
    pub term: u64,
    /// A client's value, or [`NO_OP`].
    pub value: u64,
}

impl Record {
    pub fn of(entry: &Entry) -> Record {
        Record {
            term: entry.get_term(),
            value: number(entry.get_data()),
        }
    }

    #[allow(
        clippy::useless_conversion,
        reason = "version 0.6.0 uses a different byte buffer type"
    )]
    pub fn entry(self, index: u64) -> Entry {
        let mut entry = Entry::new();
        entry.set_term(self.term);
        entry.set_index(index);
        if self.value != NO_OP {
            entry.set_data(self.value.to_le_bytes().to_vec().into());
        }
        entry
    }
}

/// Returns the number in the data of an entry, or 0.
pub fn number(data: &[u8]) -> u64 {
    data.try_into().map_or(0, u64::from_le_bytes)
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Write {
    /// Replaces all entries from the index `first` on.
    Entries {
        first: u64,
        records: Vec<Record>,
    },
    State(State),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct State {
    pub term: u64,
    /// The ID of the node voted for in this term, or 0.
    pub vote: u64,
    pub commit: u64,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Contents {
    pub state: State,
    /// The entries after the first one.
    pub log: Vec<Record>,
}

impl Default for Contents {
    fn default() -> Contents {
        Contents {
            state: State {
                term: FIRST,
                vote: 0,
                commit: FIRST,
            },
            log: Vec::new(),
        }
    }
}

/// Returns the position of an entry in `log`.
pub fn position(index: u64) -> usize {
    index.saturating_sub(FIRST + 1) as usize
}

impl Durable for Contents {
    type Write = Write;

    fn apply(&mut self, write: &Write) {
        match write {
            Write::Entries { first, records } => {
                self.log.truncate(position(*first));
                self.log.extend_from_slice(records);
            }
            Write::State(state) => self.state = *state,
        }
    }
}
