//! The spec modules.

/// Expands to the name and contents of a file in this crate's directory.
macro_rules! module {
    ($name:literal) => {
        (
            concat!($name, ".tla"),
            include_str!(concat!("../", $name, ".tla")),
        )
    };
}

/// The module `RaftSafety` and the modules that it extends. They do not depend on how servers use
/// their disks.
pub const SHARED: [(&str, &str); 3] = [
    module!("RaftLogs"),
    module!("RaftServers"),
    module!("RaftSafety"),
];

/// The module `RaftLiveness` and the modules that it extends: the protocol with disks that write
/// asynchronously.
pub const RAFT: [(&str, &str); 9] = [
    SHARED[0],
    SHARED[1],
    SHARED[2],
    module!("RaftDisks"),
    module!("RaftElections"),
    module!("RaftHeartbeats"),
    module!("RaftReplication"),
    module!("Raft"),
    module!("RaftLiveness"),
];

/// The `RaftEvents` module, which maps events to actions and defines the view.
pub const EVENTS: (&str, &str) = module!("RaftEvents");

/// The `RaftPaper` module, for libraries that follow the Raft paper. `Raft` follows etcd.
pub const PAPER: (&str, &str) = module!("RaftPaper");

/// The `RaftPreVote` module, which adds only pre-votes.
pub const PRE_VOTE: (&str, &str) = module!("RaftPreVote");

/// The `RaftSnapshots` module, which adds only snapshots.
pub const SNAPSHOTS: (&str, &str) = module!("RaftSnapshots");

/// The optional parts' modules, and the `RaftParts` module, which adds them to `RaftEvents`.
pub const PARTS: [(&str, &str); 8] = [
    module!("RaftParts"),
    module!("RaftRetriedReads"),
    PRE_VOTE,
    SNAPSHOTS,
    module!("RaftMembership"),
    module!("RaftJoint"),
    module!("RaftLearners"),
    module!("RaftTransfer"),
];

/// Extra configuration for clients that retry reads, in systems that identify a read by its
/// context.
pub const RETRIED_READS: &str = include_str!("../RetriedReads.cfg");
