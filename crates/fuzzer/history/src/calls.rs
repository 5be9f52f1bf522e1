//! Client histories: calls with their times and outcomes.

use std::fmt;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::observation::{Observation, declared};
use modelfuzz_core::trace::{Event, Text, Value};

/// The calls made during an execution or a recorded test.
///
/// ```
/// use modelfuzz_core::trace::Event;
/// use modelfuzz_history::History;
///
/// let history = History::from_events(&[
///     Event::new("observe Called").with("call", 1).with("operation", "get").with("key", "a"),
///     Event::new("observe Returned").with("call", 1).with("result", 5),
/// ]);
/// assert_eq!(history.calls[0].to_string(), r#"get(key = "a") returned 5"#);
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct History {
    /// The calls, in any order, since each carries its own timestamps.
    pub calls: Vec<Call>,
}

/// One invocation of an operation.
///
/// Only the relative order of timestamps matters. If one call returns at the same time as another
/// begins, they overlap unless they belong to the same client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Call {
    /// An identifier that is unique within the history.
    pub number: u64,
    /// The client. A call without a client is independent of all other calls.
    pub client: Option<Value>,
    /// The node that received the call.
    pub node: Option<NodeId>,
    /// The operation name.
    pub operation: Text,
    /// The names and values of the arguments.
    pub arguments: Vec<(Text, Value)>,
    /// When the call began.
    pub called: u64,
    /// When the client learned the outcome. Required only for successful calls.
    pub returned: Option<u64>,
    /// The outcome.
    pub outcome: Outcome,
    /// The stream items, oldest first.
    pub items: Vec<Item>,
}

/// How a call ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The client has no answer yet. The checker treats the outcome as unknown.
    Open,
    /// The call took effect and had this result.
    Success(Value),
    /// The call had no effect. Holds the error message.
    Failed(String),
    /// The call may take effect at any later time, or never. Holds the error message.
    Unknown(String),
}

/// A stream item.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Item {
    /// When the client received the item.
    pub time: u64,
    /// The item.
    pub value: Value,
}

impl History {
    /// Collects the calls from events such as `observe Called`. The time of an event is its index.
    pub fn from_events<'a>(events: impl IntoIterator<Item = &'a Event>) -> History {
        let mut history = History::default();
        let mut observations = Vec::new();

        for (time, event) in (0..).zip(events) {
            // A malformed event has ended its execution with a setup error.
            if declared(event, &mut observations).is_err() {
                break;
            }
            for observation in observations.drain(..) {
                history.observe(time, &observation);
            }
        }
        history
    }

    /// Records an observation. Returns the index of the call that is new or has changed.
    ///
    /// The first success or definite failure of a call counts, and later outcomes are ignored.
    pub fn observe(&mut self, time: u64, observation: &Observation) -> Option<usize> {
        match observation {
            Observation::Called {
                call,
                operation,
                node,
                client,
                arguments,
            } => {
                self.calls.push(Call {
                    client: client.clone().or(node.map(Value::Node)),
                    node: *node,
                    arguments: arguments.clone(),
                    ..Call::new(*call, operation.clone(), time)
                });
                Some(self.calls.len() - 1)
            }
            Observation::Returned {
                call,
                result,
                client,
            } => {
                let index = self.finish(*call, time, Outcome::Success(result.clone()))?;
                if client.is_some() {
                    self.calls[index].client.clone_from(client);
                }
                Some(index)
            }
            Observation::Failed { call, error } => {
                self.finish(*call, time, Outcome::Failed(error.clone()))
            }
            Observation::Unknown { call, error } => {
                self.finish(*call, time, Outcome::Unknown(error.clone()))
            }
            Observation::Streamed { call, item } => {
                let index = self.position(*call)?;
                let value = item.clone();
                self.calls[index].items.push(Item { time, value });
                Some(index)
            }
            _ => None,
        }
    }

    fn finish(&mut self, number: u64, time: u64, outcome: Outcome) -> Option<usize> {
        let index = self.position(number)?;
        let call = &mut self.calls[index];
        if matches!(call.outcome, Outcome::Success(_) | Outcome::Failed(_)) {
            return None;
        }

        call.outcome = outcome;
        call.returned = Some(time);
        Some(index)
    }

    fn position(&self, number: u64) -> Option<usize> {
        // Most outcomes belong to recent calls.
        self.calls.iter().rposition(|call| call.number == number)
    }
}

impl Call {
    /// Creates an open call without a client and without arguments.
    pub fn new(number: u64, operation: impl Into<Text>, called: u64) -> Call {
        Call {
            number,
            client: None,
            node: None,
            operation: operation.into(),
            arguments: Vec::new(),
            called,
            returned: None,
            outcome: Outcome::Open,
            items: Vec::new(),
        }
    }

    /// Returns the value of an argument.
    pub fn argument(&self, name: &str) -> Option<&Value> {
        let (_, value) = self.arguments.iter().find(|(known, _)| known == name)?;
        Some(value)
    }

    /// Returns the operation with its arguments, such as `put(key = "a", value = 7)`.
    pub fn request(&self) -> String {
        let mut event = Event::new(&self.operation);
        event.fields.clone_from(&self.arguments);
        event.to_string()
    }

    /// Describes the call with its outcome, or with the item that has this index.
    pub fn describe(&self, item: Option<usize>) -> String {
        match item {
            Some(index) => format!("{} streamed {}", self.request(), self.items[index].value),
            None => self.to_string(),
        }
    }
}

impl fmt::Display for Call {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let request = self.request();
        match &self.outcome {
            Outcome::Open => write!(f, "{request} has no answer"),
            Outcome::Success(result) => write!(f, "{request} returned {result}"),
            Outcome::Failed(error) => write!(f, "{request} failed: {error}"),
            Outcome::Unknown(error) => write!(f, "{request} has an unknown outcome: {error}"),
        }
    }
}
