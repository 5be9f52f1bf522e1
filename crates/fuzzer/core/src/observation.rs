//! Observations: protocol-independent facts about logs, leaders and clients, which the built-in
//! oracles check without a spec.

use crate::node::NodeId;
use crate::operation::AdapterError;
use crate::trace::{Event, Fields, OBSERVATION, Text, Value};

/// A function that appends an event's observations to a list. Most events produce none. An error,
/// such as a misspelt field, stops the run without a verdict.
///
/// ```
/// # mod modelfuzz {
/// #     pub use modelfuzz_core::node::NodeId;
/// #     pub use modelfuzz_core::observation;
/// #     pub use modelfuzz_core::operation::AdapterError;
/// #     pub use modelfuzz_core::trace::{Event, Fields, Value};
/// # }
/// use modelfuzz::observation::Observation;
/// use modelfuzz::{AdapterError, Event, Fields, NodeId, Value};
///
/// fn observe(event: &Event, observations: &mut Vec<Observation>) -> Result<(), AdapterError> {
///     let fields = Fields(&event.fields);
///     if event.name == "BecomeLeader" {
///         let node = fields.read("i")?;
///         observations.push(Observation::Leader { node, term: fields.read("term")? });
///     }
///     Ok(())
/// }
///
/// let event = Event::new("BecomeLeader")
///     .with("i", Value::Node(NodeId(0)))
///     .with("term", Value::Int(2));
///
/// let mut observations = Vec::new();
/// observe(&event, &mut observations).unwrap();
/// assert_eq!(observations, [Observation::Leader { node: NodeId(0), term: 2 }]);
/// ```
pub type Observe = fn(&Event, &mut Vec<Observation>) -> Result<(), AdapterError>;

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
/// `observe Applied`, and has the same fields as that variant. An entry's `term` or `value` may be left
/// out. Any extra fields of `observe Called` are the call's arguments.
#[doc(hidden)]
pub fn declared(event: &Event, observations: &mut Vec<Observation>) -> Result<(), AdapterError> {
    if let Some(name) = event.name.strip_prefix(OBSERVATION) {
        observations.extend(parse_observation(name, &Fields(&event.fields))?);
    }
    Ok(())
}

/// Returns whether [`Observation`] has a variant with this name.
#[doc(hidden)]
pub fn exists(name: &str) -> bool {
    parse_observation(name, &Fields(&[])) != Ok(None)
}

/// Creates the variant with this name, or returns `None` if there is no such variant.
fn parse_observation(name: &str, fields: &Fields<'_>) -> Result<Option<Observation>, AdapterError> {
    let node = || fields.read("node");
    let index = || fields.read("index");

    Ok(Some(match name {
        "Stored" => Observation::Stored {
            node: node()?,
            index: index()?,
            entry: parse_entry(fields)?,
        },
        "Ends" => Observation::Ends {
            node: node()?,
            last: fields.read("last")?,
        },
        "Installed" => Observation::Installed {
            node: node()?,
            index: index()?,
        },
        "Decided" => Observation::Decided {
            node: node()?,
            index: index()?,
            voters: fields.read("voters")?,
        },
        "Committed" => Observation::Committed {
            node: node()?,
            index: index()?,
        },
        "Applied" => Observation::Applied {
            node: node()?,
            index: index()?,
            entry: parse_entry(fields)?,
        },
        "Leader" => Observation::Leader {
            node: node()?,
            term: fields.read("term")?,
        },
        "Restarted" => Observation::Restarted { node: node()? },
        _ => return parse_call(name, fields),
    }))
}

fn parse_entry(fields: &Fields<'_>) -> Result<Entry, AdapterError> {
    // A misspelt name would make all entries equal.
    for (name, _) in fields.0 {
        if !matches!(&**name, "node" | "index" | "term" | "value") {
            return Err(AdapterError(format!(
                "unknown field `{name}`: expected `term` or `value`"
            )));
        }
    }

    Ok(Entry {
        term: fields.read_or("term", 0)?,
        value: fields.read_or("value", 0)?,
    })
}

/// Creates a variant that describes a call, or returns `None` if there is no such variant.
fn parse_call(name: &str, fields: &Fields<'_>) -> Result<Option<Observation>, AdapterError> {
    let call = || fields.read("call");
    let client = fields.get("client").cloned();
    let value = |name| fields.get(name).cloned().unwrap_or(Value::NIL);
    let text = |name| match fields.get(name) {
        Some(Value::Str(text)) => text.clone(),
        Some(other) => other.to_string().into(),
        None => Text::Borrowed(""),
    };

    Ok(Some(match name {
        "Called" => {
            let mut arguments = fields.0.to_vec();
            arguments.retain(|(name, _)| !matches!(&**name, "call" | "operation" | "client"));

            // A `node` field of any other type is an ordinary argument.
            let node = fields.get("node").and_then(Value::to_node);
            if node.is_some() {
                arguments.retain(|(name, _)| name != "node");
            }

            Observation::Called {
                call: call()?,
                operation: text("operation"),
                node,
                client,
                arguments,
            }
        }
        "Returned" => Observation::Returned {
            call: call()?,
            result: value("result"),
            client,
        },
        "Failed" => Observation::Failed {
            call: call()?,
            error: text("error").into_owned(),
        },
        "Unknown" => Observation::Unknown {
            call: call()?,
            error: text("error").into_owned(),
        },
        "Streamed" => Observation::Streamed {
            call: call()?,
            item: value("item"),
        },
        _ => return Ok(None),
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn observations(event: Event) -> Vec<Observation> {
        let mut observations = Vec::new();
        declared(&event, &mut observations).unwrap();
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
