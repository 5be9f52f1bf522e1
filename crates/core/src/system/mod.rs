//! The interface of a whole system that executes choices.

mod output;
mod pending;

use std::path::Path;
use std::time::Duration;

pub use output::log_template;
pub use pending::{Pending, PendingLinks};

use crate::node::{NodeId, NodeSet};
use crate::schedule::{Choice, Configuration};
use crate::trace::{Trace, Value};
use crate::{CheckError, TargetError};

/// The result of applying a choice.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Applied {
    /// The system did something. The choice names exactly the nodes and links that were affected.
    Done(Choice),
    /// The choice was not possible, and nothing changed.
    Skipped,
}

/// Something that happened to a message. Diagrams of an execution show it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Movement {
    /// The number of the message: 1, 2, 3 and so on, in the order in which messages are sent and
    /// copied.
    pub message: u64,
    /// The sender.
    pub from: NodeId,
    /// The receiver.
    pub to: NodeId,
    /// The thing that happened.
    pub what: Moved,
}

/// The things that can happen to a message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Moved {
    /// The sender sent the message.
    Sent {
        /// The message, as it appears in events.
        content: Value,
        /// The text for reports, if `content` would mislead a reader.
        label: Option<String>,
        /// Whether the message waits until its sender's disk is synced.
        waits: bool,
    },
    /// The network made the message as a copy of another message.
    Copied {
        /// The number of the other message.
        of: u64,
    },
    /// The receiver received the message.
    Delivered,
    /// The network dropped the message, or the receiver was down.
    Lost,
    /// The sender crashed while the message was waiting for the disk, so the message was never
    /// sent.
    Unsent,
}

/// The facts about a running system that the stable phase needs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Status {
    /// The nodes that are down.
    pub down: Vec<NodeId>,
    /// The nodes that have got a damaged file or a new disk.
    pub damaged: Vec<NodeId>,
    /// The damaged nodes that refuse to work. A restart may not help.
    pub refusing: Vec<NodeId>,
    /// The nodes that were no members at the start, and may not be members now.
    pub new_nodes: Vec<NodeId>,
    /// One side of the current partition, as in [`Choice::Partition`].
    pub partition: Option<NodeSet>,
    /// The way in which time passes.
    pub time: Time,
}

/// The way in which time passes in a system.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Time {
    /// The choice `tick` advances the clock of one node.
    Ticks,
    /// The choice `timeout` fires the earliest timer of a node.
    Timers {
        /// The time since the start of the execution.
        now: Duration,
        /// The nodes that have set timers. The node with the earliest timer comes first.
        waiting: Vec<NodeId>,
    },
    /// Each tick lets all nodes run for this time.
    ClusterTicks(Duration),
}

/// Returns a clock without timers.
impl Default for Time {
    fn default() -> Time {
        Time::Timers {
            now: Duration::ZERO,
            waiting: Vec::new(),
        }
    }
}

/// A system under test that executes choices.
///
/// A system must be deterministic: the same choices give the same events and results in every run
/// and on every machine. The simulator's `Cluster` implements this trait for systems that consist
/// of `Node`s.
pub trait System {
    /// Returns the number of nodes.
    fn nodes(&self) -> u8;

    /// Resets the system to its initial state, with empty disks and an empty network. Appends the
    /// events of the start to `trace`.
    fn reset(&mut self, trace: &mut Trace);

    /// Resets the system like [`System::reset`], for a schedule that has this configuration.
    fn reset_to(&mut self, configuration: Configuration, trace: &mut Trace) {
        let _ = configuration;
        self.reset(trace);
    }

    /// Drops the nodes, if they must not outlive the thread of their execution. The system needs a
    /// reset afterwards. After a panic, another call drops the remaining nodes.
    fn stop(&mut self) {}

    /// Applies a choice and appends the events that it causes to `trace`.
    ///
    /// Implementations must resolve operands with
    /// [`NodeRef::resolve`](crate::schedule::NodeRef::resolve) and
    /// [`LinkRef::resolve`](crate::schedule::LinkRef::resolve), and limit counts with
    /// [`Choice::clamped`]. Applying only the returned choices, in order, must have the same
    /// effect.
    fn apply(&mut self, choice: Choice, trace: &mut Trace) -> Applied;

    /// Checks the system's own invariants and assertions. It is called after every choice.
    ///
    /// # Errors
    ///
    /// Returns the bug that the system found.
    fn check(&mut self) -> Result<(), CheckError> {
        Ok(())
    }

    /// Checks the conditions that must become true after the cluster has healed. The execution
    /// calls this method until it succeeds, and fires timers and delivers messages in between.
    ///
    /// # Errors
    ///
    /// Returns the condition that is still false.
    fn check_healed(&mut self) -> Result<(), CheckError> {
        Ok(())
    }

    /// Returns the faults that last, and the state of the clock.
    fn status(&self) -> Status {
        Status::default()
    }

    /// Returns the simulated time since the start of the execution, for reports. If each node has
    /// its own clock, the clock that has advanced most counts.
    fn elapsed(&self) -> Duration {
        Duration::ZERO
    }

    /// Returns whether a call of an operation would go to this node now, and not to another node.
    fn accepts_call(&self, node: NodeId, operation: &str) -> bool {
        let _ = (node, operation);
        true
    }

    /// Returns a message for the user if modelfuzz can no longer run the system correctly.
    ///
    /// For example, a server made a system call that modelfuzz does not simulate. The events then
    /// say nothing about the system, so the command stops without a verdict.
    fn setup_error(&self) -> Option<String> {
        None
    }

    /// Returns a hash of the complete state of the system, including its disks, if the system
    /// supports it.
    ///
    /// modelfuzz uses it to detect systems that are not deterministic.
    fn digest(&mut self) -> Option<u64> {
        None
    }

    /// Saves the current state as a snapshot, which replaces the previous snapshot. Returns whether
    /// the system saved the state.
    ///
    /// The search tries several tails after one prefix. Without a snapshot, the system repeats the
    /// prefix for each tail. So return `false` if repeating the choices since the last reset is
    /// cheaper. The result must depend only on these choices.
    fn save_snapshot(&mut self) -> bool {
        false
    }

    /// Returns to the snapshot. Later choices have the same events and movements as they would have
    /// directly after [`System::save_snapshot`].
    ///
    /// A snapshot can be restored several times, until the next [`System::reset`].
    fn restore_snapshot(&mut self) {
        panic!("a system that saves snapshots must implement `restore_snapshot`");
    }

    /// Adds the links that can deliver messages now to an empty list, ordered by sender and then by
    /// receiver.
    ///
    /// Schedulers use the links to avoid choices without effect. The stable phase delivers only
    /// the messages of these links.
    fn pending(&self, links: &mut PendingLinks) {
        let _ = links;
    }

    /// Enables or disables the recording of messages for [`System::take_movements`]. Describing
    /// every message takes time, so it is enabled only for observers that need the messages.
    fn watch_messages(&mut self, on: bool) {
        let _ = on;
    }

    /// Returns what happened to messages since the last call or reset, in order.
    ///
    /// Without this method, diagrams show each message as if it had been sent when it was
    /// delivered.
    fn take_movements(&mut self) -> Vec<Movement> {
        Vec::new()
    }

    /// Returns the processes of the system, if its nodes are processes.
    fn processes(&mut self) -> Option<&mut dyn Processes> {
        None
    }
}

/// The things that a [`System`] has only if its nodes are processes.
pub trait Processes {
    /// Returns the complete lines that nodes have printed since the last call or reset, in order
    /// and without their line breaks. `replay` shows them beside the choices.
    ///
    /// A system records lines only while [`System::watch_messages`] is on. The number after the
    /// last node stands for the client.
    fn take_output(&mut self) -> Vec<(NodeId, String)>;

    /// Looks for a thread that still spins after the stable phase, and adds its stack to the
    /// [notes](Processes::notes). Without a failure to report, the system prints a warning.
    ///
    /// The execution cannot continue afterwards.
    fn report_spinning_thread(&mut self, has_failed: bool) {
        let _ = has_failed;
    }

    /// Returns sentences for the report of a failure, such as the name of a damaged file.
    fn notes(&self) -> Vec<String> {
        Vec::new()
    }

    /// Lists the known failures that the current execution has tolerated, as indices into the
    /// profile's `known_failures`.
    fn tolerated_failures(&self) -> Vec<usize> {
        Vec::new()
    }

    /// Returns the lines that nodes printed before the state to which [`System::reset`] returns.
    fn start_output(&self) -> &[(NodeId, String)] {
        &[]
    }

    /// Lists the things outside of the target on which executions depend, each with a name and a
    /// version, such as `("program etcd", "1:8f3d0c5b7a9e1f24")`.
    ///
    /// A stored failure records the list, and `replay` warns if a version differs.
    fn dependencies(&self) -> Vec<(String, String)>;

    /// Measures the system and proposes values for its settings, for `check-target`. The first line
    /// of each text has a proposal, and the other lines say how it was found.
    ///
    /// The system needs a reset afterwards.
    fn propose_settings(&mut self) -> Vec<String>;

    /// Creates a directory, and writes the current files and memory of all nodes to it. Returns the
    /// commands that open the memory in a debugger, each as a list of words.
    ///
    /// # Errors
    ///
    /// Fails if the directory exists or cannot be written.
    fn dump(&mut self, directory: &Path) -> Result<Vec<Vec<String>>, TargetError>;
}
