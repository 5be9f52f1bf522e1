//! The target's options, and the resulting crate configuration.

use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;

use modelfuzz::{Options, TargetError, TargetOption};
use openraft::{Config, SnapshotPolicy};
use raft_spec::{COMPACT_EVERY, known_bugs};

use crate::injected_bugs::Bug;

/// The crate's AppendEntries timeout, in milliseconds.
const HEARTBEAT: u64 = 10;

/// The time in milliseconds that the crate waits for votes, or for the answer to a snapshot. After a
/// message from a leader, a server refuses votes for the same time.
const ELECTION: u64 = 20;

/// After this time, a leader's append requests have timed out.
pub const HEARTBEAT_TIMEOUT: Duration = Duration::from_millis(HEARTBEAT + 1);

/// After this time, a server may vote for a new leader and all its RPCs have timed out.
pub const ELECTION_TIMEOUT: Duration = Duration::from_millis(ELECTION + 2);

pub const OPTIONS: [TargetOption; 2] = [
    TargetOption::varying(
        "snapshots",
        &["off", "on", "keep"],
        "build and send snapshots, and purge all their entries (on) or all but two (keep)",
    ),
    TargetOption::varying(
        "membership",
        &["off", "on"],
        "let clients change the voters and the learners",
    ),
];

/// The known bugs that `--allow-bug` may name, and their names in the spec.
pub const KNOWN_BUGS: [(&str, &str); 4] = [
    ("late_entries", "LateEntries"),
    (EARLY_PURGE, "EarlyPurge"),
    (BLOCKED_ELECTION, "BlockedElection"),
    (LOG_GAP, "LogGap"),
];

/// The known bugs that the adapter works around on request.
const EARLY_PURGE: &str = "early_purge";
const BLOCKED_ELECTION: &str = "blocked_election";
const LOG_GAP: &str = "log_gap";

/// Cluster settings.
#[derive(Clone, Debug)]
pub struct Settings {
    pub bug: Option<Bug>,
    /// The crate's configuration.
    pub config: Arc<Config>,
    pub changes_members: bool,
    pub avoids_early_purge: bool,
    pub avoids_blocked_election: bool,
    pub avoids_log_gap: bool,
    /// The number of RPCs in all nodes. Each RPC has a unique number, so a response to an RPC from
    /// before a crash is ignored. Events do not contain the number.
    pub calls: Arc<AtomicU64>,
}

impl Settings {
    pub fn from_options(options: &Options) -> Result<Settings, TargetError> {
        let allowed = options.extra_or(known_bugs::OPTION.name, known_bugs::NOTHING);
        let allows = |bug| allowed.split(',').any(|name| name == bug);

        Ok(Settings {
            bug: Bug::from_options(options)?,
            config: Arc::new(configuration(options)?),
            changes_members: options.is_on("membership")?,
            avoids_early_purge: allows(EARLY_PURGE),
            avoids_blocked_election: allows(BLOCKED_ELECTION),
            avoids_log_gap: allows(LOG_GAP),
            calls: Arc::default(),
        })
    }
}

/// Returns the crate's configuration. The range for its election timeout contains one value, so its
/// random numbers do not matter.
fn configuration(options: &Options) -> Result<Config, TargetError> {
    let (snapshot_policy, kept) = match options.extra_or("snapshots", "off") {
        "off" => (SnapshotPolicy::Never, 0),
        "on" => (SnapshotPolicy::LogsSinceLast(COMPACT_EVERY), 0),
        "keep" => (SnapshotPolicy::LogsSinceLast(COMPACT_EVERY), 2),
        other => {
            let expected = "off, on or keep";
            return Err(TargetError::invalid_value("snapshots", other, expected));
        }
    };

    let config = Config {
        heartbeat_interval: HEARTBEAT,
        election_timeout_min: ELECTION,
        election_timeout_max: ELECTION + 1,
        install_snapshot_timeout: ELECTION,
        max_payload_entries: 3,
        snapshot_policy,
        max_in_snapshot_log_to_keep: kept,
        // The node enables these timers only during a tick.
        enable_heartbeat: false,
        enable_elect: false,
        ..Config::default()
    };
    Ok(config.validate().expect("the constant settings are valid"))
}
