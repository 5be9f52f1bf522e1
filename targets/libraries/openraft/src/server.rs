//! An openraft server with its runtime, storage and network.

use std::sync::Arc;
use std::time::Duration;

use modelfuzz::tokio::Runtime;
use openraft::{Config, RaftMetrics, ServerState};
use tokio::sync::watch;

use crate::apply::StateMachine;
use crate::network::Calls;
use crate::storage::Storage;
use crate::types::Raft;

/// The crate's AppendEntries timeout, in milliseconds.
const HEARTBEAT: u64 = 10;

/// The time in milliseconds that the crate waits for votes. After a message from a leader, a server
/// refuses votes for the same time.
const ELECTION: u64 = 20;

/// After this time, a leader's requests have timed out.
pub const HEARTBEAT_TIMEOUT: Duration = Duration::from_millis(HEARTBEAT + 1);

/// After this time, a server may vote for a new leader and all its calls have timed out.
pub const ELECTION_TIMEOUT: Duration = Duration::from_millis(ELECTION + 2);

/// The interfaces that a server uses.
pub struct Parts {
    /// Log and vote storage.
    pub storage: Storage,
    pub calls: Calls,
    pub state_machine: StateMachine,
}

/// A running server. If the crate refused to start, only the runtime exists.
pub struct Process {
    /// The server's handle. It must be dropped before the runtime.
    pub raft: Option<Raft>,
    /// The state that the server publishes.
    metrics: Option<watch::Receiver<RaftMetrics<u64, ()>>>,
    pub runtime: Runtime,
}

impl Process {
    /// Starts a server and runs it until it waits. The second value is the error if the crate
    /// refused to start.
    ///
    /// # Errors
    ///
    /// Fails if the runtime cannot be created.
    pub(crate) fn start(
        id: u64,
        config: &Arc<Config>,
        parts: Parts,
    ) -> Result<(Process, Option<String>), String> {
        let runtime = Runtime::new()
            .map_err(|error| format!("could not create the runtime of node {id}: {error}"))?;

        let start = Raft::new(
            id,
            Arc::clone(config),
            parts.calls,
            parts.storage,
            parts.state_machine,
        );
        let (raft, refused) = match runtime.run(start) {
            Some(Ok(raft)) => (Some(raft), None),
            Some(Err(error)) => (None, Some(error.to_string())),
            None => (None, Some("it blocked during startup".to_owned())),
        };

        let metrics = raft.as_ref().map(Raft::metrics);
        let process = Process {
            raft,
            metrics,
            runtime,
        };
        Ok((process, refused))
    }

    pub fn role(&self) -> ServerState {
        self.metrics
            .as_ref()
            .map_or(ServerState::Shutdown, |metrics| metrics.borrow().state)
    }

    /// Returns the index from which a leader continues to send entries to another server, or 0 if
    /// there is none.
    pub fn next_index(&self, peer: u64) -> u64 {
        let Some(metrics) = &self.metrics else {
            return 0;
        };

        if let Some(replication) = &metrics.borrow().replication
            && let Some(matching) = replication.get(&peer)
        {
            return crate::types::index(*matching) + 1;
        }
        0
    }

    /// Returns the reason if the server has stopped.
    pub fn stopped(&self) -> Option<String> {
        let metrics = self.metrics.as_ref()?.borrow();
        match &metrics.running_state {
            Ok(()) => None,
            Err(reason) => Some(reason.to_string()),
        }
    }
}

/// Returns the crate's configuration. The crate's timers are disabled, and the range for its
/// timeout contains one value, so its random numbers do not matter.
pub fn configuration() -> Arc<Config> {
    let config = Config {
        heartbeat_interval: HEARTBEAT,
        election_timeout_min: ELECTION,
        election_timeout_max: ELECTION + 1,
        max_payload_entries: 3,
        snapshot_policy: openraft::SnapshotPolicy::Never,
        enable_tick: false,
        enable_heartbeat: false,
        enable_elect: false,
        ..Config::default()
    };

    Arc::new(config.validate().expect("the constant settings are valid"))
}
