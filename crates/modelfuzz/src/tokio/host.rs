//! The handle with which the tasks of a node reach the simulation.

use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use modelfuzz_simulator::callback;
use tokio::sync::Notify;

use super::channel::Mailboxes;
use super::decisions;
use super::disk::Cache;
use crate::{Event, NodeId, Options};

/// The machine on which a node runs. Each task can have a clone.
#[derive(Clone)]
pub struct Host(Arc<Shared>);

struct Shared {
    id: NodeId,
    restarts: u64,
    options: Arc<Options>,
    state: Mutex<State>,
    after_yield: Notify,
}

/// The data that the tasks exchange with the cluster.
pub(super) struct State {
    pub mailboxes: Mailboxes,
    pub disk: Cache,
    /// The events of tasks that ran for a condition. The next input reports them.
    pub late_events: Vec<Event>,
    has_yielded: bool,
}

impl Host {
    pub(super) fn new(id: NodeId, restarts: u64, options: Arc<Options>, disk: Cache) -> Host {
        let state = State {
            mailboxes: Mailboxes::new(id, restarts),
            disk,
            late_events: Vec::new(),
            has_yielded: false,
        };

        Host(Arc::new(Shared {
            id,
            restarts,
            options,
            state: Mutex::new(state),
            after_yield: Notify::new(),
        }))
    }

    /// Returns the number of this node.
    pub fn id(&self) -> NodeId {
        self.0.id
    }

    /// Lists all other nodes, including those that are down.
    pub fn peers(&self) -> impl Iterator<Item = NodeId> + use<> {
        let id = self.id();
        let nodes = (0..self.options().nodes).map(NodeId);
        nodes.filter(move |peer| *peer != id)
    }

    /// Returns how often this node has restarted in the execution.
    pub fn restarts(&self) -> u64 {
        self.0.restarts
    }

    /// Returns the options of the run, such as the number of nodes and the injected bug.
    pub fn options(&self) -> &Options {
        &self.0.options
    }

    /// Reports an event, which must be a step of the spec.
    pub fn emit(&self, event: Event) {
        if callback::running_node().is_some() {
            callback::emit(event);
        } else {
            self.state().late_events.push(event);
        }
    }

    pub(super) fn state(&self) -> MutexGuard<'_, State> {
        self.0.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Lets all other tasks run first, if the schedule has decided so.
    pub(super) async fn take_turn(&self) {
        tokio::task::coop::consume_budget().await;

        if decisions::must_yield() {
            self.state().has_yielded = true;
            self.0.after_yield.notified().await;
        }
    }

    /// Wakes the task that has yielded. Returns whether there was such a task.
    pub(super) fn end_yield(&self) -> bool {
        self.0.after_yield.notify_waiters();
        std::mem::take(&mut self.state().has_yielded)
    }
}

impl fmt::Debug for Host {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Host({})", self.id())
    }
}
