//! An openraft server with its runtime.

use std::cell::OnceCell;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use modelfuzz::NodeId;
use modelfuzz::tokio::Runtime;
use tokio::sync::{oneshot, watch};

use crate::apply::StateMachine;
use crate::injected_bugs::Bug;
use crate::journal::Journal;
use crate::network::Network;
use crate::settings::Settings;
use crate::storage::Storage;
use crate::types::{Metrics, Raft, number};

/// A running server.
pub struct Process {
    /// The server's handle. It must be dropped before the runtime.
    raft: Raft,
    /// The state that the server publishes.
    metrics: watch::Receiver<Metrics>,
    pub network: Network,
    journal: Journal,
    /// The work that the schedule has delayed. It continues when its sender is dropped.
    delayed: Vec<oneshot::Sender<()>>,
    delays_purge: bool,
    runtime: Runtime,
}

impl Process {
    /// Starts a server and runs it until it waits.
    ///
    /// # Errors
    ///
    /// Fails if the crate refuses to start.
    pub fn start(
        id: NodeId,
        settings: &Settings,
        journal: &Journal,
        runtime: Runtime,
    ) -> Result<Process, String> {
        let network = Network::new(id, journal.clone(), Arc::clone(&settings.calls));
        let start = Raft::new(
            number(id),
            Arc::clone(&settings.config),
            network.clone(),
            Storage {
                journal: journal.clone(),
                avoids_log_gap: settings.avoids_log_gap,
                term: 0,
            },
            StateMachine::load(journal.clone(), settings.bug == Some(Bug::ApplyPanics)),
        );

        let started = Rc::new(OnceCell::new());
        let result = Rc::clone(&started);
        runtime.spawn(async move { _ = result.set(start.await) });

        let delays_purge = settings.avoids_early_purge;
        run_tasks(&runtime, journal, delays_purge, |_| false);

        let raft = match started.get() {
            Some(Ok(raft)) => raft.clone(),
            Some(Err(error)) => return Err(error.to_string()),
            None => return Err("it blocked during startup".to_owned()),
        };
        Ok(Process {
            metrics: raft.metrics(),
            raft,
            network,
            journal: journal.clone(),
            delayed: Vec::new(),
            delays_purge,
            runtime,
        })
    }

    pub fn metrics(&self) -> watch::Ref<'_, Metrics> {
        self.metrics.borrow()
    }

    /// Spawns a task that uses the server. It starts in the next call of [`Process::run`].
    pub fn spawn<F: Future + 'static>(&self, task: impl FnOnce(Raft) -> F) {
        self.runtime.spawn(task(self.raft.clone()));
    }

    /// Runs the tasks until they wait for a message, a timer or delayed work. `decide` makes the
    /// schedule's decisions.
    pub fn run(&mut self, decide: impl FnMut(&str) -> bool) {
        let delayed = run_tasks(&self.runtime, &self.journal, self.delays_purge, decide);
        self.delayed.extend(delayed);
    }

    /// Lets the delayed work continue.
    pub fn end_delays(&mut self) {
        self.delayed.clear();
    }

    /// Sets whether the passing of time causes heartbeats and elections.
    pub fn enable_timers(&self, enabled: bool) {
        self.raft.runtime_config().heartbeat(enabled);
        self.raft.runtime_config().elect(enabled);
    }

    pub fn advance(&self, time: Duration) {
        self.runtime.advance(time);
    }
}

/// Runs the tasks and completes their I/O. Returns the work that the schedule has delayed.
///
/// A write is flushed only when no task can go on, so that everything that the crate does not hold
/// back for it comes first in the journal.
fn run_tasks(
    runtime: &Runtime,
    journal: &Journal,
    delays_purge: bool,
    mut decide: impl FnMut(&str) -> bool,
) -> Vec<oneshot::Sender<()>> {
    let mut delayed = Vec::new();
    loop {
        runtime.run(async {});

        let begun = journal.take_work();
        if begun.is_empty() && !journal.flush_next(delays_purge) {
            return delayed;
        }

        for (work, permission) in begun {
            if decide(work.decision()) {
                delayed.push(permission);
            }
        }
    }
}
