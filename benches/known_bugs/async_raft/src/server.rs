//! A running server.

use std::sync::Arc;
use std::time::Duration;

use async_raft::raft::ClientWriteRequest;
use async_raft::{Config, Raft, RaftMetrics, State};
use modelfuzz::tokio::Runtime;
use tokio::sync::{oneshot, watch};

use crate::disk::{Done, Write};
use crate::network::{Answer, Calls, Request, append_request, vote_request};
use crate::storage::Storage;

/// The timeout of append requests and the time between heartbeats, in milliseconds.
const HEARTBEAT: u64 = 50;

/// The election timeout in milliseconds.
const ELECTION: u64 = 100;

/// After this time, a leader's requests time out and its next heartbeat is due.
const HEARTBEAT_TIMEOUT: Duration = Duration::from_millis(HEARTBEAT + 1);

/// After this time, every server starts an election. A new server waits 30 seconds longer than
/// others.
const ELECTION_TIMEOUT: Duration = Duration::from_secs(31);

pub struct Process {
    /// This field must be dropped before `runtime`.
    raft: Raft<Write, Done, Calls, Storage>,
    metrics: watch::Receiver<RaftMetrics>,
    runtime: Runtime,
}

/// Whether a client request succeeded. Empty while the client waits.
pub type Reply = oneshot::Receiver<bool>;

impl Process {
    /// Starts a server and runs it until it blocks.
    ///
    /// # Errors
    ///
    /// Returns an error if its runtime cannot be created.
    pub(crate) fn start(
        id: u64,
        config: &Arc<Config>,
        calls: Calls,
        storage: Storage,
    ) -> Result<Process, String> {
        let runtime = Runtime::new()
            .map_err(|error| format!("could not create the runtime for node {id}: {error}"))?;

        let config = Arc::clone(config);
        let raft =
            runtime.run(async move { Raft::new(id, config, Arc::new(calls), Arc::new(storage)) });
        let raft = raft.ok_or_else(|| format!("node {id} blocked during startup"))?;

        let metrics = raft.metrics();
        Ok(Process {
            raft,
            metrics,
            runtime,
        })
    }

    pub fn leads(&self) -> bool {
        self.metrics.borrow().state == State::Leader
    }

    /// Returns whether the server's main task has finished.
    pub fn has_stopped(&self) -> bool {
        self.metrics.has_changed().is_err()
    }

    pub fn run(&self) {
        self.runtime.run(async {});
    }

    /// Advances time far enough for a leader's heartbeat or another server's election timeout.
    pub fn pass(&self) {
        self.runtime.advance(if self.leads() {
            HEARTBEAT_TIMEOUT
        } else {
            ELECTION_TIMEOUT
        });
    }

    /// Handles a request. Returns `None` if the server does not answer.
    pub fn answer(&self, request: &Request) -> Option<Answer> {
        match request {
            Request::Vote(request) => {
                let answer = self.runtime.run(self.raft.vote(vote_request(request)))?;
                answer.ok().map(|answer| Answer::Vote(Arc::new(answer)))
            }
            Request::Append(request) => {
                let answer = self
                    .runtime
                    .run(self.raft.append_entries(append_request(request)))?;
                answer.ok().map(|answer| Answer::Append(Arc::new(answer)))
            }
        }
    }

    pub fn write(&self, value: u64) -> Reply {
        let raft = self.raft.clone();
        self.ask(async move {
            raft.client_write(ClientWriteRequest::new(Write(value)))
                .await
                .is_ok()
        })
    }

    pub fn read(&self) -> Reply {
        let raft = self.raft.clone();
        self.ask(async move { raft.client_read().await.is_ok() })
    }

    fn ask(&self, done: impl Future<Output = bool> + Send + 'static) -> Reply {
        let (sender, reply) = oneshot::channel();
        self.runtime.run(async move {
            tokio::spawn(async move { sender.send(done.await) });
        });
        reply
    }
}

/// Returns the crate's configuration. The election timeout is fixed, so randomness has no effect.
pub fn configuration() -> Arc<Config> {
    let config = Config::build("modelfuzz".to_owned())
        .heartbeat_interval(HEARTBEAT)
        .election_timeout_min(ELECTION)
        .election_timeout_max(ELECTION + 1)
        .max_payload_entries(3)
        .validate();
    Arc::new(config.expect("the constant settings are valid"))
}
