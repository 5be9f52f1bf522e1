//! The interface of a node, and the disk on which it stores its state.

use std::rc::Rc;
use std::time::Duration;

use super::callback;
use super::clock::{Clock, Timer};
use super::faults::{Faults, LastingFaults};
use modelfuzz_core::CheckError;
use modelfuzz_core::Owner;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::operation::{AdapterError, Request};
use modelfuzz_core::schedule::Unsynced;
use modelfuzz_core::trace::{Event, Value};

/// The contents of a node's disk.
///
/// Three types are ready to use: `()` stores nothing, `Option<T>` stores the last write, and
/// `Vec<T>` stores all writes in order.
pub trait Durable: Default {
    /// One write to the disk.
    type Write;

    /// Applies a write to the contents.
    fn apply(&mut self, write: &Self::Write);
}

impl Durable for () {
    type Write = ();

    fn apply(&mut self, (): &()) {}
}

impl<T: Clone> Durable for Option<T> {
    type Write = T;

    fn apply(&mut self, write: &T) {
        *self = Some(write.clone());
    }
}

impl<T: Clone> Durable for Vec<T> {
    type Write = T;

    fn apply(&mut self, write: &T) {
        self.push(write.clone());
    }
}

/// A simulated disk. A crash may lose all writes since the last sync.
///
/// ```
/// # mod modelfuzz {
/// #     pub use modelfuzz_simulator::{Disk, Durable};
/// # }
/// use modelfuzz::{Disk, Durable};
///
/// #[derive(Default)]
/// struct Term(u64);
///
/// impl Durable for Term {
///     type Write = u64;
///
///     fn apply(&mut self, term: &u64) {
///         self.0 = *term;
///     }
/// }
///
/// let mut disk: Disk<Term> = Disk::default();
/// disk.write(7);
/// assert_eq!(disk.contents().0, 0);
/// disk.sync();
/// assert_eq!(disk.contents().0, 7);
/// ```
#[derive(Clone, Debug)]
pub struct Disk<D: Durable> {
    synced: D,
    unsynced: Vec<D::Write>,
}

// A derived implementation would require that writes implement `Default`, too.
impl<D: Durable> Default for Disk<D> {
    fn default() -> Disk<D> {
        Disk {
            synced: D::default(),
            unsynced: Vec::new(),
        }
    }
}

impl<D: Durable> Disk<D> {
    /// Writes to the disk. The write is durable after the next sync.
    pub fn write(&mut self, write: D::Write) {
        self.unsynced.push(write);
    }

    /// Makes all writes durable.
    pub fn sync(&mut self) {
        for write in self.unsynced.drain(..) {
            self.synced.apply(&write);
        }
    }

    /// Returns whether the disk has writes that are not synced.
    pub fn is_dirty(&self) -> bool {
        !self.unsynced.is_empty()
    }

    /// Discards all writes since the last sync.
    pub fn lose_unsynced(&mut self) {
        self.unsynced.clear();
    }

    /// Empties the disk.
    pub(crate) fn wipe(&mut self) {
        self.synced = D::default();
        self.unsynced.clear();
    }

    /// Returns the synced contents.
    pub fn contents(&self) -> &D {
        &self.synced
    }
}

/// The environment of a node while it handles something. The node uses it to send messages, write
/// to its disk, set timers, report events and answer clients.
pub struct Context<'a, N: Node> {
    /// The node's disk.
    pub disk: &'a mut Disk<N::Durable>,
    pub(crate) id: NodeId,
    pub(crate) nodes: u8,
    pub(crate) clock: &'a mut Clock<N>,
    /// Whether the node has run the default of [`Node::timeout`].
    pub(crate) lacks_method: bool,
    pub(crate) sent: &'a mut Vec<(NodeId, N::Message, SendWhen)>,
    pub(crate) trace: &'a mut Vec<Event>,
    pub(crate) declared_faults: &'a Faults,
    pub(crate) faults: &'a mut LastingFaults,
    /// The first mistake of the adapter in this execution.
    pub(crate) mistake: &'a mut Option<String>,
}

/// The time at which a message leaves its node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SendWhen {
    Now,
    AfterSync,
}

impl<N: Node> Context<'_, N> {
    /// Returns the number of this node.
    pub fn id(&self) -> NodeId {
        self.id
    }

    /// Lists all other nodes, including those that are down.
    pub fn peers(&self) -> impl Iterator<Item = NodeId> + use<N> {
        let id = self.id;
        (0..self.nodes).map(NodeId).filter(move |peer| *peer != id)
    }

    /// Returns the time since the start of the execution. All nodes share the clock, and a crash
    /// does not reset it.
    ///
    /// The clock stands still while a node runs. It advances when a timer fires, and in the choice
    /// `tick`.
    pub fn now(&self) -> Duration {
        self.clock.now()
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
    /// The schedule decides when the timer fires: the choice `timeout` fires the earliest timer of
    /// a node. If the node has unsynced writes, the choice only syncs them. So a timer can be late,
    /// as in a process that pauses. A crash cancels all timers of the node.
    ///
    /// # Panics
    ///
    /// Panics if the node has [`Node::HAS_TICKS`]. A system uses either ticks or timers.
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

    /// Cancels a timer. The call has no effect if the timer has already fired.
    pub fn cancel_timer(&mut self, timer: Timer) {
        self.clock.cancel(timer);
    }

    /// Sends a message immediately. A message from a node to itself, or to a node that does not
    /// exist, is lost.
    pub fn send(&mut self, to: NodeId, message: N::Message) {
        self.sent.push((to, message, SendWhen::Now));
    }

    /// Sends a message after everything written so far is synced.
    ///
    /// Use it for messages that promise something about the disk, for example a vote. If the node
    /// crashes before the sync, the message is never sent.
    pub fn send_after_sync(&mut self, to: NodeId, message: N::Message) {
        let when = if self.disk.is_dirty() {
            SendWhen::AfterSync
        } else {
            SendWhen::Now
        };
        self.sent.push((to, message, when));
    }

    /// Reports an event. [`Event::from_serde`] makes an event from a struct or an enum.
    pub fn emit(&mut self, event: Event) {
        callback::flush(self.trace);
        self.trace.push(event);
    }

    /// Ends the test or the command without a verdict.
    #[doc(hidden)]
    pub fn report_setup_error(&mut self, error: impl std::fmt::Display) {
        self.mistake.get_or_insert_with(|| error.to_string());
    }
}

/// The reason for which a node starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Boot {
    /// The node starts for the first time in an execution. Its disk is empty.
    First,
    /// The node restarts after a crash, with the contents of its disk.
    Restart,
}

/// The promises of a network. In each network, a message can take any time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Links {
    /// Messages can be lost, duplicated and reordered, as with UDP.
    Unordered,
    /// Messages can be lost, but the others arrive once and in order.
    Ordered,
    /// Each pair of nodes has a connection, as with TCP. A connection delivers its messages in order
    /// and without gaps, until it breaks or a node crashes. Then its remaining messages are lost,
    /// and [`Node::connected`] announces a new connection.
    Connections,
}

/// One node of the system under test: a deterministic state machine.
///
/// Equal calls must always have equal effects. The [`Cluster`](super::Cluster) simulates links,
/// message loss, duplicates, partitions, crashes and disks.
///
/// The cluster syncs the disk as late as possible, so that a crash can lose as many writes as
/// possible. It syncs before the node handles the next message, timeout, tick or request, and
/// before it sends a message that waits for the disk. So [`Node::receive`], [`Node::timeout`],
/// [`Node::tick`] and [`Node::call`] always start with a synced disk. If [`Node::synced`] writes
/// again, the cluster syncs again, at most 16 times in a row. With `Simulation::slow_disks`, an
/// input may also come before the sync.
///
/// The documentation of the crate `modelfuzz` has a complete example.
pub trait Node: Sized {
    /// The messages that nodes send to each other.
    type Message: Clone;
    /// The contents of a node's disk.
    type Durable: Durable;
    /// The settings that all nodes of a cluster share.
    type Options;

    /// Whether the system has a clock that advances in ticks. If not, [`Node::tick`] is never
    /// called.
    const HAS_TICKS: bool = false;

    /// Whether ticks fire the timers of the system. If they only advance its clock, the stable
    /// phase also calls [`Node::timeout`].
    const TICKS_FIRE_TIMERS: bool = Self::HAS_TICKS;

    /// The promises of the network between the nodes.
    const LINKS: Links = Links::Unordered;

    /// The side that is responsible for a panic in the node. Only the nodes for C and Go change it.
    #[doc(hidden)]
    const OWNER: Owner = Owner::System;

    /// Whether the choice `timeout` goes on until a timer has a visible effect. Only async nodes
    /// change it, because tokio has many timers of its own.
    #[doc(hidden)]
    const SKIPS_SILENT_TIMERS: bool = false;

    /// Whether the node simulates TCP. It then gets [`Node::network_changed`], and can close its
    /// connections in [`Node::crash`]. Only async nodes change it.
    #[doc(hidden)]
    const HAS_KERNEL: bool = false;

    /// Starts a node from the contents of its disk, `cx.disk.contents()`.
    fn start(
        id: NodeId,
        nodes: u8,
        options: &Self::Options,
        boot: Boot,
        cx: &mut Context<'_, Self>,
    ) -> Self;

    /// Handles a new connection to a peer, if the node has [`Links::Connections`].
    ///
    /// The cluster calls this method on both nodes: after the first start, after a restart of one
    /// of them, and when the choice `drop` has broken their connection. Nothing from an earlier
    /// connection arrives afterwards.
    fn connected(&mut self, peer: NodeId, cx: &mut Context<'_, Self>) {
        let _ = (peer, cx);
    }

    /// Handles a message.
    fn receive(&mut self, from: NodeId, message: Self::Message, cx: &mut Context<'_, Self>);

    /// Tells the sender and the receiver that a message is lost. Only async nodes use this method,
    /// to break the connection of the message.
    #[doc(hidden)]
    fn lost(&mut self, message: &Self::Message, cx: &mut Context<'_, Self>) {
        let _ = (message, cx);
    }

    /// Tells the node that a peer is about to restart. Only async nodes use this method.
    #[doc(hidden)]
    fn peer_restarts(&mut self, peer: NodeId, cx: &mut Context<'_, Self>) {
        let _ = (peer, cx);
    }

    /// Tells the node that a partition has changed, or that a node has crashed or restarted.
    /// `cut_off` lists the nodes behind the partition. Only async nodes use this method.
    #[doc(hidden)]
    fn network_changed(&mut self, cut_off: &[NodeId], cx: &mut Context<'_, Self>) {
        let _ = (cut_off, cx);
    }

    /// Returns whether the network may clone a message. Only async nodes use this method.
    #[doc(hidden)]
    fn can_duplicate(message: &Self::Message) -> bool {
        let _ = message;
        true
    }

    /// Lets the node act as if it had waited long enough, for example to start an election or to
    /// send a message again.
    ///
    /// If the node has a timer from [`Context::set_timer`], the cluster fires that timer instead.
    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        cx.lacks_method = true;
    }

    /// Returns whether the node can handle a tick now.
    fn accepts_tick(&self) -> bool {
        Self::HAS_TICKS
    }

    /// Advances the node's clock by one tick.
    fn tick(&mut self, cx: &mut Context<'_, Self>) {
        let _ = cx;
    }

    /// Returns whether the node accepts calls of an operation now. If not, the client calls another
    /// node.
    fn accepts_call(&self, operation: &str) -> bool {
        let _ = operation;
        true
    }

    /// Handles a call of one of the [operations](modelfuzz_core::operation) of the target.
    ///
    /// Report the outcome now or later, for example with [`Context::succeed`] or [`Context::fail`].
    ///
    /// The node accepted the call when the cluster selected it. Since then, its disk may have been
    /// synced.
    ///
    /// # Errors
    ///
    /// Returns a mistake in the adapter, such as an error of [`Request::argument`]. The test or the
    /// command then stops without a verdict.
    fn call(&mut self, request: Request, cx: &mut Context<'_, Self>) -> Result<(), AdapterError> {
        let _ = cx;
        Err(AdapterError(format!(
            "{}\nhelp: implement `Node::call`",
            request.unhandled()
        )))
    }

    /// Continues after a sync: everything written before is durable, and the messages that waited
    /// for the disk are sent.
    ///
    /// This method is not called when the node crashes, even if its unsynced writes reach the disk.
    fn synced(&mut self, cx: &mut Context<'_, Self>) {
        let _ = cx;
    }

    /// Checks the node's own invariants. It is called after every choice.
    ///
    /// # Errors
    ///
    /// Returns the bug that the node found.
    fn check(&mut self) -> Result<(), CheckError> {
        Ok(())
    }

    /// Releases resources outside of this process when the node crashes. `unsynced` is the fate of
    /// its unsynced writes.
    ///
    /// The node can still report events that happened before the crash. Its messages and writes are
    /// discarded.
    fn crash(self, unsynced: Unsynced, cx: &mut Context<'_, Self>) {
        let _ = (unsynced, cx);
    }

    /// Returns the message as it appears in reports and events, usually as the record that the spec
    /// uses. [`Value::from_serde`] converts most messages.
    ///
    /// The kinds and the numbers in the result guide the search, even without a spec.
    fn describe(message: &Self::Message) -> Value;
}
