//! State reports, from which the model infers the spec steps that a system has taken.

use std::fmt;
use std::sync::Arc;

use crate::node::NodeId;
use crate::trace::{Event, Text, Value};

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
    /// A node started, or handled a timer, a call or a disk sync.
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
    },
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
        let mut event = Event::new(STATE_EVENT);
        if let [only] = &self.nodes[..] {
            event = event.with("i", only.node.clone());
        }

        event.report = Some(Arc::new(self));
        event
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
