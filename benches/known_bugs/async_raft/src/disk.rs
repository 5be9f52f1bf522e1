//! A server's persistent state. The crate expects every write to be durable on return.

use std::cell::RefCell;

use async_raft::raft::{Entry, EntryConfigChange, EntryNormal, EntryPayload, MembershipConfig};
use async_raft::storage::HardState;
use async_raft::{AppData, AppDataResponse};
use modelfuzz::Durable;
use serde::{Deserialize, Serialize};

/// A client's value, always positive.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Write(pub u64);

impl AppData for Write {}

/// The answer to a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Done;

impl AppDataResponse for Done {}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Content {
    /// The entry of a new leader.
    Blank,
    /// The first entry, with the members.
    Members,
    /// The value of a client.
    Value(u64),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Record {
    pub term: u64,
    pub content: Content,
}

impl Record {
    pub fn of(entry: &Entry<Write>) -> Record {
        let content = match &entry.payload {
            EntryPayload::Normal(normal) => Content::Value(normal.data.0),
            EntryPayload::ConfigChange(_) => Content::Members,
            EntryPayload::Blank | EntryPayload::SnapshotPointer(_) => Content::Blank,
        };

        Record {
            term: entry.term,
            content,
        }
    }

    pub fn entry(self, index: u64, nodes: u8) -> Entry<Write> {
        let payload = match self.content {
            Content::Blank => EntryPayload::Blank,
            Content::Members => EntryPayload::ConfigChange(EntryConfigChange {
                membership: members(nodes),
            }),
            Content::Value(value) => EntryPayload::Normal(EntryNormal { data: Write(value) }),
        };

        Entry {
            term: self.term,
            index,
            payload,
        }
    }

    pub fn value(self) -> Option<u64> {
        if let Content::Value(value) = self.content {
            Some(value)
        } else {
            None
        }
    }
}

thread_local! {
    static MEMBERS: RefCell<Option<MembershipConfig>> = const { RefCell::new(None) };
}

/// Returns a configuration with all nodes as members. The crate contacts nodes in hash set order,
/// so this function creates sets until one iterates in id order.
pub fn members(nodes: u8) -> MembershipConfig {
    MEMBERS.with_borrow_mut(|cached| {
        if let Some(config) = cached
            && config.members.len() == usize::from(nodes)
        {
            return config.clone();
        }

        loop {
            let config = MembershipConfig {
                members: (0..u64::from(nodes)).collect(),
                members_after_consensus: None,
            };
            if config.members.iter().is_sorted() {
                return cached.insert(config).clone();
            }
        }
    })
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Contents {
    pub state: HardState,
    pub log: Vec<Record>,
    /// The index of the last applied entry. The state machine is as durable as the log.
    pub applied: u64,
}

impl Default for Contents {
    fn default() -> Contents {
        Contents {
            state: HardState {
                current_term: 0,
                voted_for: None,
            },
            log: Vec::new(),
            applied: 0,
        }
    }
}

impl Durable for Contents {
    type Write = Contents;

    fn apply(&mut self, write: &Contents) {
        self.clone_from(write);
    }
}
