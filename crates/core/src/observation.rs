//! Observations: protocol-independent facts about logs, leaders and clients, which the built-in
//! oracles check without a spec.

use crate::node::NodeId;
use crate::trace::{Event, Fields, OBSERVATION, Text, Value};

/// A function that appends an event's observations to a list. Most events produce none.
///
/// ```
/// # mod modelfuzz {
/// #     pub use modelfuzz_core::node::NodeId;
/// #     pub use modelfuzz_core::observation;
/// #     pub use modelfuzz_core::trace::{Event, Fields, Value};
/// # }
/// use modelfuzz::observation::Observation;
/// use modelfuzz::{Event, Fields, NodeId, Value};
///
/// fn observe(event: &Event, observations: &mut Vec<Observation>) {
///     let fields = Fields(&event.fields);
///     if event.name == "BecomeLeader" {
///         let node = fields.node("i");
///         observations.push(Observation::Leader { node, term: fields.number("term") });
///     }
/// }
///
/// let event = Event::new("BecomeLeader")
///     .with("i", Value::Node(NodeId(0)))
///     .with("term", Value::Int(2));
///
/// let mut observations = Vec::new();
/// observe(&event, &mut observations);
/// assert_eq!(observations, [Observation::Leader { node: NodeId(0), term: 2 }]);
/// ```
pub type Observe = fn(&Event, &mut Vec<Observation>);

/// An entry in a replicated log. Entries are equal if both their fields are.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Entry {
    /// The term, view, ballot or round in which the entry was proposed. It is 0 in systems without
    /// terms.
    pub term: u64,
    /// The value that a client wrote, or 0 if the entry did not come from a client.
    pub value: u64,
}

/// Something that a system did, in terms that the oracles understand. Log indices start at 1.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Observation {
    /// A node stored an entry in its log.
    Stored {
        /// The node.
        node: NodeId,
        /// The index of the entry.
        index: u64,
        /// The entry.
        entry: Entry,
    },
    /// A node's log now ends at an index, and any later entries have been truncated.
    Ends {
        /// The node.
        node: NodeId,
        /// The last index, or 0 for an empty log.
        last: u64,
    },
    /// A node installed a snapshot that covers all entries up to an index.
    Installed {
        /// The node.
        node: NodeId,
        /// The index of the last entry in the snapshot.
        index: u64,
    },
    /// A node decided that its entries up to an index are committed, because a quorum stores them.
    Decided {
        /// The node.
        node: NodeId,
        /// The index of the last committed entry.
        index: u64,
        /// The voters. A majority of them must store the entries.
        voters: Vec<NodeId>,
    },
    /// A node knows that the entries up to an index are committed.
    Committed {
        /// The node.
        node: NodeId,
        /// The index of the last committed entry.
        index: u64,
    },
    /// A node applied an entry to its state machine.
    Applied {
        /// The node.
        node: NodeId,
        /// The index of the entry.
        index: u64,
        /// The entry.
        entry: Entry,
    },
    /// A node became the leader of a term, view or ballot.
    Leader {
        /// The node.
        node: NodeId,
        /// The term.
        term: u64,
    },
    /// A node restarted after it lost its memory.
    Restarted {
        /// The node.
        node: NodeId,
    },
    /// A client called an operation.
    Called {
        /// The call's number, which is unique within the execution.
        call: u64,
        /// The name of the operation.
        operation: Text,
        /// The node that received the call.
        node: Option<NodeId>,
        /// The client. By default, each node has one client.
        client: Option<Value>,
        /// The names and values of the arguments.
        arguments: Vec<(Text, Value)>,
    },
    /// A call succeeded.
    Returned {
        /// The call's number.
        call: u64,
        /// The result, or `Nil` if the operation has no result.
        result: Value,
        /// The client, if it was not known at the time of the call.
        client: Option<Value>,
    },
    /// A call failed and had no effect.
    Failed {
        /// The call's number.
        call: u64,
        /// The error that the client received.
        error: String,
    },
    /// A call has an unknown outcome. It may take effect at any later time, or never.
    Unknown {
        /// The call's number.
        call: u64,
        /// The error that the client received.
        error: String,
    },
    /// A client received the next item of a stream.
    Streamed {
        /// The number of the call that opened the stream.
        call: u64,
        /// The item.
        item: Value,
    },
}

/// Extracts the observations that a system reports directly as events.
///
/// Such an event is named [`OBSERVATION`] followed by an [`Observation`] variant, as in
/// `observe Applied`, and has the same fields as that variant. Missing fields default to zero or
/// empty. Any extra fields of `observe Called` are the call's arguments.
pub fn declared(event: &Event, observations: &mut Vec<Observation>) {
    if let Some(name) = event.name.strip_prefix(OBSERVATION) {
        observations.extend(parse_observation(name, &Fields(&event.fields)));
    }
}

/// Returns whether [`Observation`] has a variant with this name.
pub fn exists(name: &str) -> bool {
    parse_observation(name, &Fields(&[])).is_some()
}

/// Creates the variant with this name, or returns `None` if there is no such variant.
fn parse_observation(name: &str, fields: &Fields<'_>) -> Option<Observation> {
    // Missing fields have defaults, so the common fields can be read for every variant.
    let node: NodeId = fields.node("node");
    let index = fields.number("index");
    let entry = Entry {
        term: fields.number("term"),
        value: fields.number("value"),
    };

    Some(match name {
        "Stored" => Observation::Stored { node, index, entry },
        "Ends" => Observation::Ends {
            node,
            last: fields.number("last"),
        },
        "Installed" => Observation::Installed { node, index },
        "Decided" => {
            let voters = fields
                .items("voters")
                .iter()
                .filter_map(Value::to_node)
                .collect();
            Observation::Decided {
                node,
                index,
                voters,
            }
        }
        "Committed" => Observation::Committed { node, index },
        "Applied" => Observation::Applied { node, index, entry },
        "Leader" => Observation::Leader {
            node,
            term: entry.term,
        },
        "Restarted" => Observation::Restarted { node },
        _ => return parse_call(name, fields),
    })
}

/// Creates a variant that describes a call, or returns `None` if there is no such variant.
fn parse_call(name: &str, fields: &Fields<'_>) -> Option<Observation> {
    let call = fields.number("call");
    let client = fields.get("client").cloned();
    let value = |name| fields.get(name).cloned().unwrap_or(Value::NIL);
    let text = |name| match fields.get(name) {
        Some(Value::Str(text)) => text.clone(),
        Some(other) => other.to_string().into(),
        None => Text::Borrowed(""),
    };

    Some(match name {
        "Called" => {
            let mut arguments = fields.0.to_vec();
            arguments.retain(|(name, _)| !matches!(&**name, "call" | "operation" | "client"));

            // A `node` field of any other type is an ordinary argument.
            let node = fields.get("node").and_then(Value::to_node);
            if node.is_some() {
                arguments.retain(|(name, _)| name != "node");
            }

            Observation::Called {
                call,
                operation: text("operation"),
                node,
                client,
                arguments,
            }
        }
        "Returned" => Observation::Returned {
            call,
            result: value("result"),
            client,
        },
        "Failed" => Observation::Failed {
            call,
            error: text("error").into_owned(),
        },
        "Unknown" => Observation::Unknown {
            call,
            error: text("error").into_owned(),
        },
        "Streamed" => Observation::Streamed {
            call,
            item: value("item"),
        },
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn observations(event: Event) -> Vec<Observation> {
        let mut observations = Vec::new();
        declared(&event, &mut observations);
        observations
    }

    #[test]
    fn events_named_after_an_observation_are_translated() {
        let event = Event::new("observe Applied")
            .with("node", Value::Node(NodeId(1)))
            .with("index", Value::Int(3))
            .with("term", Value::Int(2))
            .with("value", Value::Int(7));
        let entry = Entry { term: 2, value: 7 };

        assert_eq!(
            observations(event),
            [Observation::Applied {
                node: NodeId(1),
                index: 3,
                entry
            }]
        );
        assert_eq!(observations(Event::new("Applied")), []);
    }
}
