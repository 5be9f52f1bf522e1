//! The interface to a whole system under test.

mod control;
mod functions;
mod output;
mod pending;
mod stable_check;

use std::path::Path;
use std::time::Duration;

pub use control::{Control, Controllable, WrongResult};
pub use functions::{FunctionCoverage, Package};
pub use output::log_template;
pub use pending::{Pending, PendingLinks};
pub use stable_check::{CHECKED, HealthyErrors, Patience, Progress, StableCheck};

use crate::node::{NodeId, NodeSet};
use crate::obligation::{Checked, Obligation};
use crate::schedule::{Call, Choice, Configuration};
use crate::trace::{Trace, Value};
use crate::{CheckError, Profile, TargetError};

/// The [dependency](Processes::dependencies) on the files that make requests and run tests. They are part of the
/// checks, so a change to them is no fix.
pub const CLIENT_FILES: &str = "set of client files";

/// The result of applying a choice.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Applied {
    /// The choice took effect. Its operands are resolved to the nodes and links that were affected.
    Done(Choice),
    /// The choice was not possible, and nothing changed.
    Skipped,
}

/// A step in a message's life, as drawn in execution diagrams.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Movement {
    /// The message number. Messages are numbered from 1 as they are sent or duplicated.
    pub message: u64,
    /// The sender.
    pub from: NodeId,
    /// The receiver.
    pub to: NodeId,
    /// What happened.
    pub what: Moved,
}

/// What can happen to a message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Moved {
    /// The message was sent.
    Sent {
        /// The message, as it appears in events.
        content: Value,
        /// A label to show in reports where `content` would be misleading.
        label: Option<String>,
        /// Whether the message waits until its sender's disk is synced.
        waits: bool,
    },
    /// The network created the message by duplicating another.
    Copied {
        /// The original message's number.
        of: u64,
    },
    /// The message was delivered.
    Delivered,
    /// The network dropped the message, or the receiver was down.
    Lost,
    /// The sender crashed while the message was waiting for the disk, so the message was never
    /// sent.
    Unsent,
}

/// What the stable phase needs to know about a running system.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Status {
    /// The nodes that are down.
    pub down: Vec<NodeId>,
    /// The nodes that have had a file corrupted or their disk replaced.
    pub damaged: Vec<NodeId>,
    /// The nodes in `damaged` that refuse to run. A restart may not help.
    pub refusing: Vec<NodeId>,
    /// The running servers that listened for clients at first, and have no waiver for not doing so now.
    pub closed: Vec<NodeId>,
    /// The nodes that were not initial members, and may still not have joined.
    pub new_nodes: Vec<NodeId>,
    /// One side of the current partition, as in [`Choice::Partition`].
    pub partition: Option<NodeSet>,
    /// How time advances.
    pub time: Time,
}

/// How time advances in a system.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Time {
    /// A `tick` choice advances one node's clock.
    Ticks,
    /// A `timeout` choice fires a node's earliest timer.
    Timers {
        /// The time since the start of the execution.
        now: Duration,
        /// The nodes that wait for their disks, and then those with timers, earliest deadline first.
        waiting: Vec<NodeId>,
    },
    /// Each tick runs all nodes for this long.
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
/// A system must be deterministic: the same choices must produce the same events and results in
/// every run and on every machine. The simulator's `Cluster` implements this trait for systems made
/// of `Node`s.
pub trait System {
    /// Returns the number of nodes.
    fn nodes(&self) -> u8;

    /// Resets the system to its initial state, with empty disks and an empty network, and appends
    /// the start-up events to `trace`.
    fn reset(&mut self, trace: &mut Trace);

    /// Like [`System::reset`], for a schedule with this configuration.
    fn reset_to(&mut self, configuration: Configuration, trace: &mut Trace) {
        let _ = configuration;
        self.reset(trace);
    }

    /// Runs a library's cleanup code at the end of an execution. The system must be reset
    /// before it is used again. If a destructor panics, call this again to drop the remaining
    /// nodes.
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

    /// Returns the ongoing faults and the state of the clock.
    fn status(&self) -> Status {
        Status::default()
    }

    /// Returns the simulated time since the start of the execution, for reports. If nodes have
    /// separate clocks, the one that has advanced furthest is used.
    fn elapsed(&self) -> Duration {
        Duration::ZERO
    }

    /// Returns whether this node would currently accept a call to the operation, rather than leave
    /// it to another node.
    fn accepts_call(&self, node: NodeId, operation: &str) -> bool {
        let _ = (node, operation);
        true
    }

    /// Returns a message for the user if modelfuzz can no longer run the system correctly.
    ///
    /// This happens, for example, when a server makes an unsupported system call. The events are
    /// meaningless from that point on, so the command stops without a verdict.
    fn setup_error(&self) -> Option<String> {
        None
    }

    /// Lists the obligations that only running the system reveals, and whether each has held since the last reset.
    fn obligations(&self, _profile: &Profile) -> Vec<(Obligation, bool)> {
        Vec::new()
    }

    /// Hashes the complete system state, including disks, if the system supports it.
    ///
    /// modelfuzz uses it to detect nondeterminism.
    fn digest(&mut self) -> Option<u64> {
        None
    }

    /// Saves a snapshot of the current state, replacing any previous one. Returns whether a
    /// snapshot was taken.
    ///
    /// The search tries several tails after one prefix, and without a snapshot it replays the
    /// prefix for each. Return `false` if replaying the choices since the last reset would be
    /// cheaper. The decision must depend only on those choices.
    fn save_snapshot(&mut self) -> bool {
        false
    }

    /// Restores the snapshot. Subsequent choices must produce the same events and movements as they
    /// would have immediately after [`System::save_snapshot`].
    ///
    /// A snapshot can be restored several times, until the next [`System::reset`].
    fn restore_snapshot(&mut self) {
        panic!("a system that saves snapshots must implement `restore_snapshot`");
    }

    /// Fills an empty list with the links that have deliverable messages, ordered by sender and
    /// then by receiver.
    ///
    /// Schedulers use the list to avoid choices that would do nothing, and the stable phase
    /// delivers messages only on these links.
    fn pending(&self, links: &mut PendingLinks) {
        let _ = links;
    }

    /// Returns whether a library's nodes have used TCP since the last reset. One request then takes several
    /// deliveries, which the minimiser joins into a [`Choice::Exchange`].
    fn has_used_tcp(&self) -> bool {
        false
    }

    /// Enables or disables the recording of messages for [`System::take_movements`]. Describing
    /// every message takes time, so it is enabled only for observers that need the messages.
    fn watch_messages(&mut self, on: bool) {
        let _ = on;
    }

    /// Returns the spec messages that a faulty node would send with this choice, without sending them. This runs the
    /// adapter's code, so the system must be reset before its events count again.
    fn preview(&mut self, choice: Choice) -> Vec<Value> {
        let _ = choice;
        Vec::new()
    }

    /// Sets whether the network keeps copies of the messages that leave it. [`Choice::Redeliver`] has no effect
    /// without them. The setting lasts across resets.
    fn keep_past_messages(&mut self, on: bool) {
        let _ = on;
    }

    /// Makes a node report its state after each call of these operations, even if nothing has changed. The spec
    /// can take a request action only in such a report.
    #[doc(hidden)]
    fn report_calls(&mut self, operations: &[&'static str]) {
        let _ = operations;
    }

    /// Returns what happened to messages since the last call or reset, in order.
    ///
    /// Without this method, diagrams show each message as if it had been sent when it was
    /// delivered.
    fn take_movements(&mut self) -> Vec<Movement> {
        Vec::new()
    }

    /// Returns the interface for negative controls, if the system has any.
    fn controllable(&mut self) -> Option<&mut dyn Controllable> {
        None
    }

    /// Returns the processes of the system, if its nodes are processes.
    fn processes(&mut self) -> Option<&mut dyn Processes> {
        None
    }
}

/// The additional interface of a [`System`] whose nodes are processes.
pub trait Processes {
    /// Returns the complete lines that nodes have printed since the last call or reset, in order
    /// and without their line breaks. `replay` shows them beside the choices.
    ///
    /// Lines are recorded only while [`System::watch_messages`] is enabled. The ID after the last
    /// node's denotes the client.
    fn take_output(&mut self) -> Vec<(NodeId, String)>;

    /// Describes the clients' HTTP requests and replies since the last call or reset, one per line.
    /// They are recorded only while [`System::watch_messages`] is enabled.
    fn take_client_messages(&mut self) -> Vec<String> {
        Vec::new()
    }

    /// Continues a check in the stable phase, and appends the resulting events to `trace`. It is
    /// called again after every round, until the check is done or has failed. The list has the nodes
    /// that must serve clients, as far as the spec and the faults are concerned.
    fn continue_check(
        &mut self,
        _: StableCheck,
        _: Patience,
        _: &[NodeId],
        _: &mut Trace,
    ) -> Progress {
        Progress::Done(Vec::new())
    }

    /// Lists what became of the obligations that need the whole execution, after it has passed.
    fn check_at_end(&mut self) -> Vec<(String, Checked)> {
        Vec::new()
    }

    /// Restarts the servers so that they record which functions run.
    ///
    /// # Errors
    ///
    /// Fails if the servers do not start again.
    fn trace_functions(&mut self) -> Result<(), TargetError> {
        Ok(())
    }

    /// Returns the functions that have run since [`Processes::trace_functions`].
    fn function_coverage(&self) -> FunctionCoverage {
        FunctionCoverage::default()
    }

    /// Looks for a thread that is still busy-waiting after the stable phase, and adds its stack
    /// trace to the [notes](Processes::notes). If there is no failure to report, prints a warning
    /// instead.
    ///
    /// The execution cannot continue afterwards.
    fn report_spinning_thread(&mut self, has_failed: bool) {
        let _ = has_failed;
    }

    /// Names the part of one of the system's own checks that has failed in this execution, if any.
    fn violated_obligation(&self) -> Option<&str> {
        None
    }

    /// Returns notes for the failure report, such as the name of a corrupted file.
    fn notes(&self) -> Vec<String> {
        Vec::new()
    }

    /// Returns an operation's results from the trial calls on the healthy cluster, which precede
    /// all executions. The list is empty if no call succeeded, and `None` if none was tried.
    fn healthy_results(&self, operation: &str) -> Option<&[Value]> {
        let _ = operation;
        None
    }

    /// Explains that an optional part of an operation's `result` filter found nothing in the trial calls, if so.
    fn doubtful_filter(&self, operation: &str) -> Option<&str> {
        let _ = operation;
        None
    }

    /// Makes a call repeatedly in a copy of the healthy cluster. The current execution is not affected.
    fn healthy_errors(&mut self, call: Call) -> HealthyErrors {
        let _ = call;
        HealthyErrors::default()
    }

    /// Returns the reply to the call with this number, if it is an error that the setup turns into a result. A
    /// read's "Not Found" does not count.
    fn expected_error(&self, call: u64) -> Option<&str> {
        let _ = call;
        None
    }

    /// Returns whether a node may have a reason to refuse calls that it served at first, such as its removal.
    fn may_have_new_roles(&self) -> bool {
        true
    }

    /// Lists the operations that were called although nothing checks them. Each may have removed a node.
    fn unchecked_calls(&self) -> Vec<String> {
        Vec::new()
    }

    /// Explains how the type of a result differs from that of the operation's
    /// [healthy results](Processes::healthy_results), if it does.
    fn type_mismatch(&self, operation: &str, result: &Value) -> Option<String> {
        let _ = (operation, result);
        None
    }

    /// Lists the known failures that the current execution has tolerated, as indices into the
    /// profile's `known_failures`.
    fn tolerated_failures(&self) -> Vec<usize> {
        Vec::new()
    }

    /// Returns the nodes' start-up output, up to the state that [`System::reset`] restores.
    fn start_output(&self) -> &[(NodeId, String)] {
        &[]
    }

    /// Lists the external dependencies that affect executions, as `(name, version)` pairs such as
    /// `("program etcd", "1:8f3d0c5b7a9e1f24")`.
    ///
    /// A stored failure records the list, and `replay` warns if a version differs.
    fn dependencies(&self) -> Vec<(String, String)>;

    /// Lists the host's files that only executions have read, which the dependencies do not cover.
    fn files_read_later(&self) -> Vec<std::path::PathBuf> {
        Vec::new()
    }

    /// Measures the system and suggests settings, for `check-target`. Each string has a suggestion
    /// on its first line, followed by the evidence for it.
    ///
    /// The system must be reset afterwards.
    fn propose_settings(&mut self) -> Vec<String>;

    /// Writes every node's files and core dumps to a new directory. Returns the debugger commands
    /// that open the core dumps, as argument lists.
    ///
    /// # Errors
    ///
    /// Fails if the directory exists or cannot be written.
    fn dump(&mut self, directory: &Path) -> Result<Vec<Vec<String>>, TargetError>;
}
