//! The node interface, and a node's access to the simulation.

use std::fmt::Debug;
use std::rc::Rc;
use std::time::Duration;

use serde_core::Serialize;

use super::callback;
use super::clock::{Clock, Timer};
use super::directories::Directories;
use super::disk::{Disk, DiskSlot, Persistent};
use super::faults::{Faults, LastingFaults};
use modelfuzz_core::CheckError;
use modelfuzz_core::Owner;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::operation::{AdapterError, Request};
use modelfuzz_core::schedule::Unsynced;
use modelfuzz_core::trace::{Event, Value};

/// A node's access to the simulation while it handles an input. Use it to send messages, write to
/// disk, set timers, emit events and respond to clients.
pub struct Context<'a, N: Node> {
    pub(crate) disk: &'a mut DiskSlot,
    pub(crate) directories: Option<&'a dyn Directories>,
    pub(crate) owner: Owner,
    pub(crate) is_restarting: bool,
    pub(crate) is_twin: bool,
    pub(crate) id: NodeId,
    pub(crate) nodes: u8,
    pub(crate) clock: &'a mut Clock<N>,
    /// Whether the default implementation of a handler ran.
    pub(crate) lacks_method: bool,
    pub(crate) sent: &'a mut Vec<(NodeId, N::Message, SendWhen)>,
    pub(crate) trace: &'a mut Vec<Event>,
    pub(crate) declared_faults: &'a Faults,
    pub(crate) faults: &'a mut LastingFaults,
    /// A bit for each decision that a node has asked for.
    pub(crate) asked: &'a mut u64,
    /// The first adapter error in this execution.
    pub(crate) mistake: &'a mut Option<String>,
}

/// When a message leaves its node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SendWhen {
    Now,
    AfterSync,
}

impl<N: Node> Context<'_, N> {
    /// Returns this node's ID.
    pub fn id(&self) -> NodeId {
        self.id
    }

    /// Returns the number of nodes, including those that are down.
    pub fn nodes(&self) -> u8 {
        self.nodes
    }

    /// Returns whether this is the start function's call after a crash, rather than the node's first
    /// start. It is false in every method of [`Node`].
    pub fn is_restarting(&self) -> bool {
        self.is_restarting
    }

    /// Returns whether this is the second instance of a faulty node. It has the same identity as the first, so give it
    /// other inputs, such as another value to propose.
    pub fn is_twin(&self) -> bool {
        self.is_twin
    }

    /// Returns the node's disk, which is empty at the start of an execution.
    pub fn disk(&mut self) -> &mut Disk<N::Durable>
    where
        N: Persistent,
    {
        self.disk.get_mut()
    }

    /// Lists all other nodes, including those that are down.
    pub fn peers(&self) -> impl Iterator<Item = NodeId> + use<N> {
        let id = self.id;
        (0..self.nodes).map(NodeId).filter(move |peer| *peer != id)
    }

    /// Returns the simulated time since the start of the execution. All nodes share one clock,
    /// which crashes do not reset.
    ///
    /// Time does not pass while a node is running. It advances only when a timer fires or on a
    /// `tick` choice.
    pub fn now(&self) -> Duration {
        self.clock.now()
    }

    /// Advances the clock, because the node has blocked until this time.
    #[doc(hidden)]
    pub fn wait_until(&mut self, time: Duration) {
        self.clock.advance_to(time);
    }

    /// Sets a timer that calls `handler` once, after at least `delay`.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use modelfuzz_simulator::{Context, Node};
    /// fn heartbeat<N: Node<Message = &'static str> + 'static>(_: &mut N, cx: &mut Context<'_, N>) {
    ///     for peer in cx.peers() {
    ///         cx.send(peer, "alive");
    ///     }
    ///     cx.set_timer(Duration::from_millis(100), heartbeat);
    /// }
    /// ```
    ///
    /// The schedule decides when the timer fires, so it may be late, as it would be in a paused
    /// process. A `timeout` choice fires the node's earliest timer or, if the node has unsynced
    /// writes, syncs them instead. A crash cancels all of the node's timers.
    ///
    /// # Panics
    ///
    /// Panics if [`Node::HAS_TICKS`] is true: a system can use ticks or timers, but not both.
    pub fn set_timer(
        &mut self,
        delay: Duration,
        handler: impl FnOnce(&mut N, &mut Context<'_, N>) + Clone + 'static,
    ) -> Timer {
        assert!(!N::HAS_TICKS, "a node with `HAS_TICKS` cannot set timers");

        // A timer in a snapshot fires again in each execution that continues from the snapshot.
        let handler = move |node: &mut N, cx: &mut Context<'_, N>| handler.clone()(node, cx);
        self.clock.set(self.id, delay, Rc::new(handler))
    }

    /// Cancels a timer. Does nothing if it has already fired.
    pub fn cancel_timer(&mut self, timer: Timer) {
        self.clock.cancel(timer);
    }

    /// Sends a message without waiting for the disk. A message to the sender itself or to a
    /// nonexistent node is dropped, and makes the verdict "unknown".
    pub fn send(&mut self, to: NodeId, message: N::Message) {
        self.sent.push((to, message, SendWhen::Now));
    }

    /// Sends a message once all earlier writes are synced.
    ///
    /// Use this for messages that imply durability, such as votes. If the node crashes before the
    /// sync, the message is never sent.
    pub fn send_after_sync(&mut self, to: NodeId, message: N::Message) {
        let when = if self.disk.is_dirty() {
            SendWhen::AfterSync
        } else {
            SendWhen::Now
        };
        self.sent.push((to, message, when));
    }

    /// Emits an event, to be checked against the spec and shown in reports. [`Event::from_serde`]
    /// builds one from a struct or enum.
    #[track_caller]
    pub fn emit(&mut self, mut event: Event) {
        if self.owner == Owner::System {
            event.location.get_or_insert(std::panic::Location::caller());
        }

        event.node = Some(self.id);
        callback::flush(self.trace);
        self.trace.push(event);
    }

    /// Reports a problem with the test setup, which stops the run without a verdict.
    #[doc(hidden)]
    pub fn report_setup_error(&mut self, error: impl std::fmt::Display) {
        self.mistake.get_or_insert_with(|| error.to_string());
    }
}

/// The network's delivery guarantees. In every mode, messages may be delayed arbitrarily.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Links {
    /// Messages can be lost, duplicated and reordered, as with UDP.
    Unordered,
    /// Messages can be lost, but are never duplicated or reordered.
    Ordered,
    /// Each pair of nodes has a TCP-like connection, which delivers messages in order and without
    /// gaps. When it breaks or either node crashes, the messages in flight are lost, and
    /// [`Node::connected`] announces the next connection.
    Connections,
}

/// One node of the system under test: a deterministic state machine.
///
/// The same sequence of inputs must always have the same effects. The [`Cluster`](super::Cluster)
/// simulates everything around the node: links, message loss, duplication, partitions, crashes and
/// disks.
///
/// To give crashes the best chance of losing writes, the cluster syncs a node's disk as late as it
/// can: just before the node's next input, or before sending a message that is waiting for the
/// disk. [`Node::receive`], [`Node::timeout`], [`Node::tick`] and [`Node::call`] therefore start
/// with a synced disk, unless you enable `Simulation::slow_disks`. If [`Node::synced`] writes
/// again, the cluster syncs again, up to 16 times in a row.
///
/// A handler that you implement must be able to run, or the verdict is "unknown". To find out whether you have
/// implemented one that does not run, the cluster calls it once after an execution, and ignores its effects.
///
/// A node that stores anything on disk also implements [`Persistent`].
///
/// See the `modelfuzz` crate documentation for a complete example.
pub trait Node: Sized {
    /// The messages that nodes send to each other.
    type Message: Clone + Debug;

    /// Whether the system has a clock that advances in ticks. If not, [`Node::tick`] is never
    /// called.
    const HAS_TICKS: bool = false;

    /// Whether ticks drive the system's timers. Set this to `false` if they only advance its clock,
    /// so that the stable phase also calls [`Node::timeout`].
    const TICKS_FIRE_TIMERS: bool = Self::HAS_TICKS;

    /// The network's delivery guarantees. Defaults to [`Links::Unordered`].
    const LINKS: Links = Links::Unordered;

    /// Handles a new connection to a peer. Only used with [`Links::Connections`].
    ///
    /// It is called on both ends when the cluster first starts, when either node restarts, and
    /// after a `drop` choice breaks their connection. No message from an earlier connection arrives
    /// afterwards.
    fn connected(&mut self, peer: NodeId, cx: &mut Context<'_, Self>) {
        let _ = peer;
        cx.lacks_method = true;
    }

    /// Handles a message from another node.
    fn receive(&mut self, from: NodeId, message: Self::Message, cx: &mut Context<'_, Self>);

    /// Handles a timeout, for example by starting an election or resending a message.
    ///
    /// If the node has a pending timer from [`Context::set_timer`], the cluster fires that instead.
    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        cx.lacks_method = true;
    }

    /// Returns whether the node can handle a tick now.
    fn accepts_tick(&self) -> bool {
        Self::HAS_TICKS
    }

    /// Advances the node's clock by one tick.
    fn tick(&mut self, cx: &mut Context<'_, Self>) {
        cx.lacks_method = true;
    }

    /// Returns whether the node has restarted, but does not have its state back yet. It then still counts
    /// as failed in `Simulation::fault_budget`.
    fn is_recovering(&self) -> bool {
        false
    }

    /// Returns whether the node currently accepts calls to this operation. If not, the client tries
    /// another node.
    fn accepts_call(&self, operation: &str) -> bool {
        let _ = operation;
        true
    }

    /// Handles a client's call to one of the target's [operations](modelfuzz_core::operation).
    ///
    /// Report the outcome now or later, for example with [`Context::succeed`] or [`Context::fail`].
    ///
    /// The disk may have been synced since [`Node::accepts_call`] returned true, so the node's
    /// state may have changed.
    ///
    /// # Errors
    ///
    /// Return an error only for a bug in the adapter, such as a failed [`Request::argument`]
    /// lookup. It stops the run without a verdict.
    fn call(&mut self, request: Request, cx: &mut Context<'_, Self>) -> Result<(), AdapterError> {
        cx.lacks_method = true;
        Err(AdapterError(format!(
            "{}\nhelp: implement `Node::call`",
            request.unhandled()
        )))
    }

    /// Called after a sync, when all earlier writes are durable and the messages waiting for them
    /// have been sent.
    ///
    /// With `Simulation::slow_disks`, a sync covers only the oldest step that has pending writes.
    /// [`Disk::durable_writes`] tells how far it has got.
    ///
    /// This method is not called when the node crashes, even if its unsynced writes reach the disk.
    fn synced(&mut self, cx: &mut Context<'_, Self>) {
        cx.lacks_method = true;
    }

    /// Checks the node's own invariants after every choice.
    ///
    /// # Errors
    ///
    /// Return an error describing the violation to fail the execution.
    fn check(&mut self) -> Result<(), CheckError> {
        Ok(())
    }

    /// Called when the node crashes, so that it can release external resources. `unsynced`
    /// indicates whether its unsynced writes survive.
    ///
    /// The node may still emit events for steps that happened before the crash, but anything it
    /// sends or writes here is discarded.
    fn crash(self, unsynced: Unsynced, cx: &mut Context<'_, Self>) {
        let _ = (unsynced, cx);
    }

    /// Converts a message to the value shown in reports and events. Its kinds and numbers guide the
    /// search, even without a spec.
    ///
    /// The default reads the message's `Debug` output, so `Vote { term: 2 }` becomes
    /// `[type |-> "Vote", term |-> 2]`. [`Value::from_serde`] is faster, and can rename the fields
    /// to those of the spec.
    ///
    /// If the `Debug` output exceeds 64 KiB, the default keeps only the message's first fields.
    fn describe(message: &Self::Message) -> Value {
        super::from_debug(message)
    }

    /// Returns the node's state as a struct or map whose fields are named after spec variables:
    ///
    /// ```ignore
    /// #[derive(Serialize)]
    /// #[serde(rename_all = "camelCase")]
    /// struct State<'a> {
    ///     current_term: u64,
    ///     log: &'a [Entry],
    /// }
    ///
    /// fn state(&self) -> impl Serialize {
    ///     State { current_term: self.term, log: &self.log }
    /// }
    /// ```
    ///
    /// After every input, modelfuzz searches for spec steps that lead to this state, and fails the
    /// execution if there are none. On node `n2`, `log` is compared with `log[n2]` if the variable is
    /// indexed by node. Variables and record fields that you omit may have any value.
    ///
    /// The default, `None`, reports no state. If some nodes report their state, all
    /// must, and none may stop. A node that owns no variables returns a struct without fields, such as
    /// `struct Client {}`. The other nodes must then report all variables, or the verdict is unknown
    /// until you waive `conformance/state/NODE`.
    fn state(&self) -> impl Serialize {
        None::<()>
    }

    /// Translates a message to the spec's messages, for `Simulation::message_variable`. The default
    /// is the single value from [`Node::describe`].
    ///
    /// Return several values if the code batches what the spec sends one by one, or none if the spec
    /// does not model the message. Record fields that you omit may have any value.
    ///
    /// Include the sender and receiver if the spec's messages have them. Otherwise, the index of a
    /// per-node container may stand for either end of the link.
    fn spec_messages(from: NodeId, to: NodeId, message: &Self::Message) -> Vec<Value> {
        let _ = (from, to);
        vec![Self::describe(message)]
    }
}
