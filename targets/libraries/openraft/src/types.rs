//! The crate's generic types with the parameters of this target.

use openraft::{EntryPayload, LogId};

use crate::storage::Record;

/// A client's write. Values are greater than 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Write(pub u64);

openraft::declare_raft_types!(
    /// The crate's parameters.
    pub Types:
        D = Write,
        R = (),
        NodeId = u64,
        Node = (),
        SnapshotData = (),
        AsyncRuntime = openraft::TokioRuntime,
);

pub type Raft = openraft::Raft<Types>;
pub type Entry = openraft::Entry<Types>;
/// A vote: its term, the node that receives it, and whether this node is known to have won.
pub type Vote = openraft::Vote<u64>;
pub type VoteRequest = openraft::raft::VoteRequest<u64>;
pub type VoteResponse = openraft::raft::VoteResponse<u64>;
/// An append request, or a heartbeat.
pub type AppendRequest = openraft::raft::AppendEntriesRequest<Types>;
pub type AppendResponse = openraft::raft::AppendEntriesResponse<u64>;
pub type StorageError = openraft::StorageError<u64>;

/// Returns the index of an entry, or 0 if there is none. Entry 0 of every log contains the initial
/// members.
pub fn index(id: Option<LogId<u64>>) -> u64 {
    id.map_or(0, |id| id.index)
}

/// Returns the term of an entry, or 0 if there is none.
pub fn term(id: Option<LogId<u64>>) -> u64 {
    id.map_or(0, |id| id.leader_id.term)
}

/// Converts an entry for the disk.
pub fn record(entry: &Entry) -> Record {
    let value = match &entry.payload {
        EntryPayload::Normal(Write(value)) => *value,
        EntryPayload::Blank | EntryPayload::Membership(_) => 0,
    };
    Record {
        term: entry.log_id.leader_id.term,
        value,
    }
}
