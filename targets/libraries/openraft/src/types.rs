//! The crate's generic types with the parameters of this target.

use modelfuzz::NodeId;

openraft::declare_raft_types!(
    /// The crate's parameters. A client writes a number above 0, and the state machine is the list of
    /// these numbers.
    pub Types:
        D = u64,
        R = (),
        NodeId = u64,
        Node = (),
        SnapshotData = Vec<u64>,
        AsyncRuntime = openraft::TokioRuntime,
);

pub type Raft = openraft::Raft<Types>;
pub type Metrics = openraft::RaftMetrics<u64, ()>;
pub type Entry = openraft::Entry<Types>;
pub type LogId = openraft::LogId<u64>;
pub type Members = openraft::Membership<u64, ()>;
pub type SnapshotMeta = openraft::SnapshotMeta<u64, ()>;
/// A vote: its term, the node that receives it, and whether this node is known to have won.
pub type Vote = openraft::Vote<u64>;
pub type VoteRequest = openraft::raft::VoteRequest<u64>;
pub type VoteResponse = openraft::raft::VoteResponse<u64>;
/// An append request, or a heartbeat.
pub type AppendRequest = openraft::raft::AppendEntriesRequest<Types>;
pub type AppendResponse = openraft::raft::AppendEntriesResponse<u64>;
pub type StorageError = openraft::StorageError<u64>;

/// A copy of the state machine.
#[derive(Clone, Debug, Default)]
pub struct Snapshot {
    pub meta: SnapshotMeta,
    pub values: Vec<u64>,
}

impl Snapshot {
    /// Returns the index of the last entry that the snapshot covers.
    pub fn index(&self) -> u64 {
        index(self.meta.last_log_id)
    }
}

impl From<Snapshot> for openraft::Snapshot<Types> {
    fn from(snapshot: Snapshot) -> Self {
        openraft::Snapshot {
            meta: snapshot.meta,
            snapshot: Box::new(snapshot.values),
        }
    }
}

/// Returns the index of an entry, or 0 if there is none. Entry 0 of every log contains the initial
/// members.
pub fn index(id: Option<LogId>) -> u64 {
    id.map_or(0, |id| id.index)
}

/// Returns the term of an entry, or 0 if there is none.
pub fn term(id: Option<LogId>) -> u64 {
    id.map_or(0, |id| id.leader_id.term)
}

/// Converts the crate's ID for a node.
pub fn node(number: u64) -> NodeId {
    NodeId(u8::try_from(number).expect("the number belongs to a node"))
}

/// Returns the crate's ID for a node.
pub fn number(node: NodeId) -> u64 {
    u64::from(node.0)
}
