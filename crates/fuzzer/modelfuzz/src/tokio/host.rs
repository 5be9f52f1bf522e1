//! The handle through which a node's tasks access the simulation.

use std::fmt;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use modelfuzz_simulator::{Instance, callback};
use serde_core::Serialize;
use tokio::sync::Notify;

use super::channel::Mailboxes;
use super::decisions;
use super::disk::Cache;
use crate::replaced::files;
use crate::{Event, NodeId, Options, Value};

/// A handle to the simulated machine that a node runs on. Clone it to share it between tasks.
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
    /// Events emitted while a condition was being evaluated. They are reported with the next input.
    pub late_events: Vec<Event>,
    /// The last value passed to [`Host::set_state`].
    pub reported: Value,
    /// The last argument of [`Host::set_recovering`].
    pub is_recovering: bool,
    has_yielded: bool,
}

impl Host {
    pub(super) fn new(id: NodeId, restarts: u64, options: Arc<Options>, disk: Cache) -> Host {
        let state = State {
            mailboxes: Mailboxes::new(id, restarts),
            disk,
            late_events: Vec::new(),
            reported: Value::NIL,
            is_recovering: false,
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

    /// Returns this node's ID.
    pub fn id(&self) -> NodeId {
        self.0.id
    }

    /// Lists all other nodes, including those that are down.
    pub fn peers(&self) -> impl Iterator<Item = NodeId> + use<> {
        let id = self.id();
        let nodes = (0..self.options().nodes).map(NodeId);
        nodes.filter(move |peer| *peer != id)
    }

    /// Returns how many times this node has restarted in the current execution.
    pub fn restarts(&self) -> u64 {
        self.0.restarts
    }

    /// Returns this node's directory, which is empty at the start of an execution and survives restarts. A power failure
    /// discards or tears whatever was not synced in it. The directory is in `/dev/shm`, and is removed even if the test is killed.
    ///
    /// ```ignore
    /// let database = redb::Database::create(host.directory().join("data.redb"))?;
    /// ```
    pub fn directory(&self) -> PathBuf {
        files::path(Instance {
            node: self.id(),
            is_twin: false,
        })
    }

    /// Returns the run's options, such as the cluster size and the injected bug.
    pub fn options(&self) -> &Options {
        &self.0.options
    }

    /// Emits an event, which must be a valid step of the spec.
    #[track_caller]
    pub fn emit(&self, mut event: Event) {
        event.location.get_or_insert(std::panic::Location::caller());

        if callback::running_node().is_some() {
            callback::emit(event);
        } else {
            self.state().late_events.push(event);
        }
    }

    /// Sets the node's state, a struct or map whose fields are named after spec variables:
    ///
    /// ```ignore
    /// host.set_state(&State { term, log: &log });
    /// ```
    ///
    /// Call this when the node starts and after every change. Once the node's tasks are all waiting,
    /// the latest value is checked like [`Node::state`](crate::Node::state).
    pub fn set_state(&self, state: &impl Serialize) {
        self.state().reported = Value::from_serde(state);
    }

    /// Says whether the node is still getting its state back after a restart. It then counts as failed in
    /// [`Simulation::fault_budget`](crate::Simulation::fault_budget).
    pub fn set_recovering(&self, is_recovering: bool) {
        self.state().is_recovering = is_recovering;
    }

    pub(super) fn state(&self) -> MutexGuard<'_, State> {
        self.0.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Yields to all other tasks if the schedule calls for it.
    pub(super) async fn take_turn(&self) {
        tokio::task::coop::consume_budget().await;

        if decisions::must_yield() {
            self.state().has_yielded = true;
            self.0.after_yield.notified().await;
        }
    }

    /// Wakes the task that yielded, and returns whether there was one.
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
