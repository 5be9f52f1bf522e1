//! State reports, from which the model infers the spec steps that a system has taken.

use std::fmt;
use std::sync::Arc;

use crate::node::NodeId;
use crate::operation::Request;
use crate::trace::{Event, Text, Value};

/// The longest `Debug` output of a message that the default `Node::describe` reads.
pub const MAX_DEBUG_BYTES: usize = 64 << 10;

/// The field that stands for the rest of a longer message.
pub const OMITTED: &str = "...";

/// The name of the events that carry a node's state. No action can have this name.
pub const STATE_EVENT: &str = "observe State";

/// What a system looks like after a step, and what it sent during the step.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct StateReport {
    /// The nodes that may have acted. All other nodes keep the state that they reported last.
    pub nodes: Vec<NodeState>,
    /// What triggered the step.
    pub trigger: Trigger,
    /// The messages that were sent, in order.
    pub sent: Vec<Message>,
    /// Whether the node may send more before its next input.
    pub waiting: Waiting,
}

/// Whether a node is waiting for its disk or has been interrupted, and so may still have to reply.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Waiting {
    /// It has finished all its steps.
    #[default]
    No,
    /// It has finished the steps of its earlier reports.
    SinceThisReport,
    /// It has not finished those either.
    SinceEarlierReport,
}

/// One node's part of the spec state.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct NodeState {
    /// The node. Logs may name it with a string or a number, or use [`Value::NIL`] for none.
    pub node: Value,
    /// The values by variable name. For a variable that is indexed by node, this is only the node's
    /// own entry.
    pub fields: Vec<(Text, Value)>,
    /// Whether `fields` is empty because the node has declared that it owns no variables, rather than
    /// because it has reported nothing.
    pub is_stateless: bool,
}

impl NodeState {
    /// Creates the state of a node that may own variables.
    pub fn new(node: Value, fields: Vec<(Text, Value)>) -> NodeState {
        NodeState {
            node,
            fields,
            is_stateless: false,
        }
    }
}

/// The reason for a [`StateReport`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub enum Trigger {
    /// The reason is unknown, as for a log line. The spec may take any action, including a fault.
    #[default]
    Unknown,
    /// A node started, or handled something that has no variant of its own, such as a disk sync.
    Local,
    /// A node received these messages.
    Received(Vec<Message>),
    /// The network lost these messages.
    Lost(Vec<Message>),
    /// The network duplicated these messages.
    Duplicated(Vec<Message>),
    /// A node crashed.
    Crash,
    /// A node restarted.
    Restart {
        /// How many of the node's last reports the crash may have undone, because their writes were
        /// not synced and their messages were not sent.
        unsynced: usize,
        /// Whether the crash has lost a write that came before a message.
        has_sent_early: bool,
    },
    /// A node handled a timeout, or one of its timers fired.
    Timeout,
    /// A node handled a tick of its clock.
    Tick,
    /// A node handled a client's call.
    Called(Box<Request>),
}

impl Trigger {
    /// Returns whether a node has acted without a message or a fault.
    pub fn is_local(&self) -> bool {
        matches!(
            self,
            Trigger::Local | Trigger::Timeout | Trigger::Tick | Trigger::Called(_)
        )
    }
}

/// A message in the spec's terms. One message in the code may stand for several, or for none.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Message {
    /// The sender.
    pub from: NodeId,
    /// The receiver.
    pub to: NodeId,
    /// The value to find in the spec's message variable.
    pub content: Value,
}

impl StateReport {
    /// Wraps the report in a [`STATE_EVENT`].
    pub fn into_event(self) -> Event {
        let fields = match &self.nodes[..] {
            [only] => vec![("i".into(), only.node.clone())],
            _ => Vec::new(),
        };
        Event {
            name: STATE_EVENT.into(),
            fields,
            after_sync: false,
            location: None,
            node: None,
            report: Some(Arc::new(self)),
        }
    }
}

/// Formats the states, as in `n1 reports term = 2, role = "Leader"`.
impl fmt::Display for StateReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, state) in self.nodes.iter().enumerate() {
            let separator = if index == 0 { "" } else { "; " };
            write!(f, "{separator}{} reports", state.node)?;

            for (index, (name, value)) in state.fields.iter().enumerate() {
                let separator = if index == 0 { "" } else { "," };
                write!(f, "{separator} {name} = {value}")?;
            }
        }
        Ok(())
    }
}

/// How a system's state reports relate to its spec.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Matching {
    /// The spec variables that hold the messages.
    pub message_variables: Vec<&'static str>,
    /// The nodes that may be Byzantine.
    pub faulty: Vec<NodeId>,
    /// The actions that a node must take as soon as they are enabled.
    pub urgent: Vec<&'static str>,
    /// The actions that model faults, in addition to those with a conventional name.
    pub fault_actions: Vec<(FaultAction, &'static str)>,
    /// The operations, each with an action that only its calls can cause.
    pub request_actions: Vec<(&'static str, &'static str)>,
    /// The kinds of message to which the default rules do not apply.
    pub exceptions: Vec<(Exception, Text)>,
    /// Whether the user gives these settings on the command line, rather than in Rust.
    pub has_options: bool,
}

/// A way in which the code may treat a kind of message differently from the default.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Exception {
    /// A node may handle such a message at any time after its delivery, or never.
    Buffered,
    /// A node need not send such a message, unless it has received one and sends nothing at all. If it does
    /// not, no other node can handle it.
    Unsent,
}

/// Formats the adjective, as in `buffered`.
impl fmt::Display for Exception {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Exception::Buffered => "buffered",
            Exception::Unsent => "unsent",
        })
    }
}

impl Matching {
    /// Tells the user to change a setting, either with a method or with an option.
    pub fn advise(&self, call: &str, option: &str) -> String {
        if self.has_options {
            format!("pass {option}")
        } else {
            format!("call `{call}`")
        }
    }

    /// Returns the fault that the action with this name models.
    pub fn fault_of(&self, action: &str) -> Option<FaultAction> {
        match self.fault_actions.iter().find(|(_, name)| *name == action) {
            Some((fault, _)) => Some(*fault),
            None => FaultAction::from_name(action),
        }
    }
}

/// A fault that a spec models with an action of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum FaultAction {
    /// A node crashes.
    Crash,
    /// A node restarts.
    Restart,
    /// The network loses a message.
    Loss,
    /// The network duplicates a message.
    Duplication,
}

impl FaultAction {
    /// Recognises names such as `Restart`, `CrashNode`, `LoseMsg` and `duplicate_message`.
    ///
    /// Any other word makes the action part of the protocol, as in `DropStaleResponse`.
    #[doc(hidden)]
    pub fn from_name(name: &str) -> Option<FaultAction> {
        let mut verb = name.to_lowercase();
        for noun in [
            "_", "message", "msg", "packet", "network", "node", "server", "replica", "process",
        ] {
            verb = verb.replace(noun, "");
        }

        match verb.as_str() {
            "crash" | "crashed" | "crashes" => Some(FaultAction::Crash),
            "restart" | "restarted" | "restarts" | "reboot" | "crashrestart"
            | "crashandrestart" => Some(FaultAction::Restart),
            "drop" | "lose" | "loss" | "lost" => Some(FaultAction::Loss),
            "duplicate" | "duplication" | "dup" => Some(FaultAction::Duplication),
            _ => None,
        }
    }

    /// Recognises names that only suggest a crash or restart, such as `RestartFollower` and `Recover`.
    #[doc(hidden)]
    pub fn suggested_by(name: &str) -> Option<FaultAction> {
        let name = name.to_lowercase();
        if name.contains("restart") || name.contains("reboot") || name == "recover" {
            Some(FaultAction::Restart)
        } else if name.contains("crash") || name == "fail" {
            Some(FaultAction::Crash)
        } else {
            None
        }
    }

    /// Returns the fault that a report is about.
    #[doc(hidden)]
    pub fn from_trigger(trigger: &Trigger) -> Option<FaultAction> {
        match trigger {
            Trigger::Crash => Some(FaultAction::Crash),
            Trigger::Restart { .. } => Some(FaultAction::Restart),
            Trigger::Lost(_) => Some(FaultAction::Loss),
            Trigger::Duplicated(_) => Some(FaultAction::Duplication),
            _ => None,
        }
    }

    /// Returns whether the fault hits a message rather than a node.
    #[doc(hidden)]
    pub fn affects_network(self) -> bool {
        matches!(self, FaultAction::Loss | FaultAction::Duplication)
    }
}
