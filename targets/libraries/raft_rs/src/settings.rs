//! The target's options, and the resulting crate configuration.

use modelfuzz::{NodeId, Options, TargetError, TargetOption};
use raft::Config;
use raft::util::NO_LIMIT;
use raft_spec::{Part, Parts};
use slog::{Discard, Logger};

use crate::injected_bugs::Bug;
use crate::message;

/// The number of ticks after which a leader checks its quorum and gives up a transfer.
pub const ELECTION_TICKS: usize = 10;

/// The number of ticks between two heartbeats.
pub const HEARTBEAT_TICKS: usize = 3;

const SWITCH: &[&str] = &["off", "on"];

/// The options that only this target has.
pub const OPTIONS: [TargetOption; 7] = [
    TargetOption::varying(
        "check-quorum",
        SWITCH,
        "make a leader step down without a quorum, and followers stick to a live leader",
    ),
    TargetOption::varying(
        "forward",
        SWITCH,
        "let followers forward writes and reads to their leader",
    ),
    TargetOption::varying(
        "limits",
        &["small", "tiny", "none"],
        "limit the size of messages and of uncommitted entries",
    ),
    TargetOption::varying("batch-append", SWITCH, "let leaders batch their messages"),
    TargetOption::varying(
        "skip-bcast-commit",
        SWITCH,
        "skip broadcasts that only carry a new commit index",
    ),
    TargetOption::varying(
        "learners",
        SWITCH,
        "let membership changes add, promote and remove learners, and demote members",
    ),
    TargetOption::varying(
        "single-voter",
        SWITCH,
        "let membership changes leave a single member",
    ),
];

/// A node's size limits. A write's payload is 8 bytes, and its entry is 14.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// The entry bytes in an AppendRequest, and the committed entry bytes in a `Ready`. A single
    /// entry may be larger.
    pub batch_bytes: u64,
    /// The maximum number of in-flight AppendRequests per node.
    pub inflight: usize,
    /// The data bytes in a leader's uncommitted entries. A single entry may be larger.
    pub uncommitted_bytes: u64,
}

impl Limits {
    fn from_options(options: &Options) -> Result<Limits, TargetError> {
        let (batch_bytes, inflight, uncommitted_bytes) = match options.extra_or("limits", "small") {
            "small" => (32, 4, NO_LIMIT),
            "tiny" => (1, 1, 16),
            "none" => (NO_LIMIT, 256, NO_LIMIT),
            other => {
                let expected = "small, tiny or none";
                return Err(TargetError::invalid_value("limits", other, expected));
            }
        };

        Ok(Limits {
            batch_bytes,
            inflight,
            uncommitted_bytes,
        })
    }
}

/// Cluster settings.
#[derive(Clone)]
pub struct Settings {
    /// The enabled optional parts of Raft.
    pub parts: Parts,
    pub bug: Option<Bug>,
    pub checks_quorum: bool,
    pub forwards: bool,
    pub limits: Limits,
    pub batches_appends: bool,
    skips_commit_messages: bool,
    pub has_learners: bool,
    /// The number of members that a membership change must leave.
    pub fewest_voters: usize,
    /// The destination of the crate's log messages.
    pub logger: Logger,
}

impl Settings {
    pub fn from_options(options: &Options) -> Result<Settings, TargetError> {
        Ok(Settings {
            parts: Parts::from_options(options)?,
            bug: Bug::from_options(options)?,
            checks_quorum: options.is_on("check-quorum")?,
            forwards: options.is_on("forward")?,
            limits: Limits::from_options(options)?,
            batches_appends: options.is_on("batch-append")?,
            skips_commit_messages: options.is_on("skip-bcast-commit")?,
            has_learners: options.is_on("learners")?,
            fewest_voters: if options.is_on("single-voter")? { 1 } else { 2 },
            logger: Logger::root(Discard, slog::o!()),
        })
    }

    /// Returns the configuration of a node that has applied the entries up to `applied`.
    pub fn config(&self, id: NodeId, applied: u64) -> Config {
        Config {
            id: message::raft_id(id),
            applied,
            election_tick: ELECTION_TICKS,
            heartbeat_tick: HEARTBEAT_TICKS,
            // The range contains one value, so the crate's random numbers do not matter.
            min_election_tick: election_timeout(id),
            max_election_tick: election_timeout(id) + 1,
            max_size_per_msg: self.limits.batch_bytes,
            max_committed_size_per_ready: self.limits.batch_bytes,
            max_inflight_msgs: self.limits.inflight,
            max_uncommitted_size: self.limits.uncommitted_bytes,
            pre_vote: self.asks_for_pre_votes(),
            check_quorum: self.checks_quorum,
            batch_append: self.batches_appends,
            skip_bcast_commit: self.skips_commit_messages,
            ..Config::default()
        }
    }

    pub fn asks_for_pre_votes(&self) -> bool {
        self.parts.has(Part::PreVote) && self.bug != Some(Bug::SkipPreVote)
    }
}

/// Returns the number of ticks after which a node starts an election. It differs between nodes, so
/// that ticks alone can elect a leader.
pub fn election_timeout(id: NodeId) -> usize {
    ELECTION_TICKS + 2 * id.index()
}
