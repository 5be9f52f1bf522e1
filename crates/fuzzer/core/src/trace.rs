//! Events, which a system reports while it executes a schedule, and the values that they contain.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::panic::Location;
use std::sync::Arc;

pub use crate::fields::{Fields, FromValue};
use crate::interned::intern;
use crate::node::NodeId;
use crate::state::{STATE_EVENT, StateReport};

/// The name prefix that marks an event as an observation, as in `observe Applied`.
///
/// No action can have such a name, and the model ignores these events. See
/// [`declared`](crate::observation::declared).
pub const OBSERVATION: &str = "observe ";

/// The names of the events that the simulator itself emits for library nodes.
pub const SIMULATOR_EVENTS: [&str; 3] = ["DropMessage", "DuplicateMessage", "Crash"];

/// The events of one execution, in order.
pub type Trace = Vec<Event>;

/// A protocol step reported by the system.
///
/// An event corresponds to the action of the same name in the spec or its mapping module. Its
/// fields are matched by name to the action's parameters. Any other field is a setup error, unless
/// it is listed in `Simulation::ignore_fields` or is the acting node, `i`.
///
/// ```
/// # mod modelfuzz {
/// #     pub use modelfuzz_core::node::NodeId;
/// #     pub use modelfuzz_core::trace::{Event, Value};
/// # }
/// use modelfuzz::{Event, NodeId, Value};
///
/// let event = Event::new("Timeout")
///     .with("i", NodeId(0))
///     .with("term", 2);
/// assert_eq!(event.to_string(), "Timeout(i = n1, term = 2)");
/// assert_eq!(event.field("term"), Some(&Value::Int(2)));
/// ```
#[derive(Clone, Debug, Eq)]
#[non_exhaustive]
pub struct Event {
    /// The name shared by the event and its action.
    pub name: Text,
    /// The fields as `(name, value)` pairs, in display order.
    pub fields: Vec<(Text, Value)>,
    /// Whether the event was emitted on a disk sync, completing an earlier choice. It affects only
    /// reports, and is ignored when comparing events.
    #[doc(hidden)]
    pub after_sync: bool,
    /// The Rust code that emitted the event. It is ignored when comparing events.
    #[doc(hidden)]
    pub location: Option<&'static Location<'static>>,
    /// The node that emitted the event, if it is known. It is ignored when comparing events.
    #[doc(hidden)]
    pub node: Option<NodeId>,
    /// The state after the event, if the system reports its state.
    #[doc(hidden)]
    pub report: Option<Arc<StateReport>>,
}

impl Event {
    /// Creates an event without fields.
    pub fn new(name: impl AsRef<str>) -> Event {
        Event {
            name: intern(name.as_ref()),
            fields: Vec::new(),
            after_sync: false,
            location: None,
            node: None,
            report: None,
        }
    }

    /// Adds a field.
    #[must_use]
    #[inline(always)]
    pub fn with(mut self, name: impl AsRef<str>, value: impl Into<Value>) -> Event {
        self.fields.push((intern(name.as_ref()), value.into()));
        self
    }

    /// Returns the value of a field.
    pub fn field(&self, name: &str) -> Option<&Value> {
        Fields(&self.fields).get(name)
    }
}

impl PartialEq for Event {
    fn eq(&self, other: &Event) -> bool {
        same_text(&self.name, &other.name)
            && same_fields(&self.fields, &other.fields)
            && self.report == other.report
    }
}

/// Hashes the event name and field values, but not the field names: see [`Value`].
impl Hash for Event {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.name.hash(state);
        for (_, value) in &self.fields {
            value.hash(state);
        }
        if let Some(report) = &self.report {
            report.hash(state);
        }
    }
}

impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(report) = &self.report
            && self.name == STATE_EVENT
        {
            return report.fmt(f);
        }

        write!(f, "{}(", self.name)?;
        for (index, (name, value)) in self.fields.iter().enumerate() {
            let separator = if index == 0 { "" } else { ", " };
            write!(f, "{separator}{name} = {value}")?;
        }
        f.write_str(")")
    }
}

/// A name or string value. Common names are borrowed to avoid allocating.
pub type Text = Cow<'static, str>;

/// A TLA+ value, as used in events, messages, arguments and results.
///
/// Values print in TLA+ notation:
///
/// ```
/// # mod modelfuzz {
/// #     pub use modelfuzz_core::trace::Value;
/// # }
/// use modelfuzz::Value;
///
/// let entry = Value::record([("term", Value::Int(3)), ("value", Value::constant("Nil"))]);
/// assert_eq!(Value::Seq(vec![entry]).to_string(), "<<[term |-> 3, value |-> Nil]>>");
///
/// let sets = vec![std::collections::BTreeSet::from([2, 1])];
/// assert_eq!(Value::from(sets).to_string(), "<<{1, 2}>>");
/// ```
#[derive(Clone, Debug, Eq, PartialOrd, Ord)]
// With a smaller tag, the compiler emits slow unaligned copies.
#[repr(u64)]
#[non_exhaustive]
pub enum Value {
    /// `TRUE` or `FALSE`.
    Bool(bool),
    /// An integer.
    Int(i64),
    /// A string.
    Str(Text),
    /// A node, which maps to the spec's model value of the same name: `n1`, `n2` and so on.
    Node(NodeId),
    /// A constant or model value of the spec, such as `Nil`.
    Constant(Text),
    /// A sequence.
    Seq(Vec<Value>),
    /// A set. The model ignores order and duplicates.
    Set(Vec<Value>),
    /// A record. The model ignores field order.
    Record(Vec<(Text, Value)>),
}

impl Value {
    /// The constant `Nil`, which stands for a missing value.
    pub const NIL: Value = Value::Constant(Cow::Borrowed("Nil"));

    /// Creates a constant.
    pub fn constant(name: impl AsRef<str>) -> Value {
        Value::Constant(intern(name.as_ref()))
    }

    /// Creates a string.
    pub fn str(text: impl AsRef<str>) -> Value {
        Value::Str(intern(text.as_ref()))
    }

    /// Creates a record.
    pub fn record<'a>(fields: impl IntoIterator<Item = (&'a str, Value)>) -> Value {
        Value::Record(
            fields
                .into_iter()
                .map(|(name, value)| (intern(name), value))
                .collect(),
        )
    }

    /// Creates an integer, saturating at `i64::MAX`.
    pub fn uint(number: u64) -> Value {
        Value::Int(i64::try_from(number).unwrap_or(i64::MAX))
    }

    /// Returns the node, or `None` if the value is not a node.
    pub fn to_node(&self) -> Option<NodeId> {
        match self {
            Value::Node(node) => Some(*node),
            _ => None,
        }
    }
}

impl From<bool> for Value {
    fn from(truth: bool) -> Value {
        Value::Bool(truth)
    }
}

impl From<NodeId> for Value {
    fn from(node: NodeId) -> Value {
        Value::Node(node)
    }
}

impl From<&str> for Value {
    fn from(text: &str) -> Value {
        Value::str(text)
    }
}

impl From<&String> for Value {
    fn from(text: &String) -> Value {
        Value::str(text)
    }
}

impl From<String> for Value {
    fn from(text: String) -> Value {
        Value::Str(text.into())
    }
}

/// Converts `()` to `Nil`.
impl From<()> for Value {
    fn from((): ()) -> Value {
        Value::NIL
    }
}

/// Converts `None` to `Nil`, and `Some(x)` to `x`.
impl<T: Into<Value>> From<Option<T>> for Value {
    fn from(option: Option<T>) -> Value {
        option.map_or(Value::NIL, Into::into)
    }
}

/// Converts a list to a sequence.
impl<T: Into<Value>> From<Vec<T>> for Value {
    fn from(items: Vec<T>) -> Value {
        Value::Seq(items.into_iter().map(Into::into).collect())
    }
}

impl<T: Into<Value>> From<BTreeSet<T>> for Value {
    fn from(items: BTreeSet<T>) -> Value {
        Value::Set(items.into_iter().map(Into::into).collect())
    }
}

macro_rules! from_integers {
    ($($type:ty),*) => {$(
        /// Converts an integer. Values that do not fit in an `i64` become strings, so that they
        /// stay distinct.
        impl From<$type> for Value {
            #[inline]
            fn from(number: $type) -> Value {
                match TryInto::<i64>::try_into(number).ok() {
                    Some(number) => Value::Int(number),
                    None => number.to_string().into(),
                }
            }
        }
    )*};
}

from_integers!(
    i8, i16, i32, i64, i128, isize, u8, u16, u32, u64, u128, usize
);

/// Compares names, with a fast path for the common case of identical addresses.
#[doc(hidden)]
#[inline]
pub fn same_text(a: &Text, b: &Text) -> bool {
    a.len() == b.len() && (std::ptr::eq(a.as_ptr(), b.as_ptr()) || a == b)
}

impl PartialEq for Value {
    fn eq(&self, other: &Value) -> bool {
        match (self, other) {
            (Value::Bool(a), Value::Bool(b)) => a == b,
            (Value::Int(a), Value::Int(b)) => a == b,
            (Value::Str(a), Value::Str(b)) | (Value::Constant(a), Value::Constant(b)) => {
                same_text(a, b)
            }
            (Value::Node(a), Value::Node(b)) => a == b,
            (Value::Seq(a), Value::Seq(b)) | (Value::Set(a), Value::Set(b)) => a == b,
            (Value::Record(a), Value::Record(b)) => same_fields(a, b),
            _ => false,
        }
    }
}

/// Returns whether two lists have the same names and values in the same order.
fn same_fields(a: &[(Text, Value)], b: &[(Text, Value)]) -> bool {
    if a.len() != b.len() {
        return false;
    }

    std::iter::zip(a, b).all(|((name_a, a), (name_b, b))| {
        // Compare numbers and nodes inline, since they make up most fields.
        let is_same_value = match (a, b) {
            (Value::Int(a), Value::Int(b)) => a == b,
            (Value::Node(a), Value::Node(b)) => a == b,
            _ => a == b,
        };
        is_same_value && same_text(name_a, name_b)
    })
}

/// Skips record field names for speed: events with the same name have the same fields anyway.
impl Hash for Value {
    fn hash<H: Hasher>(&self, state: &mut H) {
        match self {
            Value::Bool(bool) => state.write_u8(u8::from(*bool)),
            Value::Int(number) => state.write_i64(*number),
            Value::Str(text) | Value::Constant(text) => text.hash(state),
            Value::Node(node) => state.write_u8(node.0),
            Value::Seq(items) | Value::Set(items) => items.hash(state),
            Value::Record(fields) => {
                for (_, value) in fields {
                    value.hash(state);
                }
            }
        }
    }
}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Value::Bool(true) => f.write_str("TRUE"),
            Value::Bool(false) => f.write_str("FALSE"),
            Value::Int(number) => write!(f, "{number}"),
            Value::Str(text) => write!(f, "{text:?}"),
            Value::Node(node) => write!(f, "{node}"),
            Value::Constant(name) => f.write_str(name),
            Value::Seq(items) => write_items(f, "<<", items, ">>"),
            Value::Set(items) => write_items(f, "{", items, "}"),
            Value::Record(fields) => write_record(f, fields),
        }
    }
}

fn write_items(
    f: &mut fmt::Formatter<'_>,
    open: &str,
    items: &[Value],
    close: &str,
) -> fmt::Result {
    f.write_str(open)?;
    for (index, item) in items.iter().enumerate() {
        let separator = if index == 0 { "" } else { ", " };
        write!(f, "{separator}{item}")?;
    }
    f.write_str(close)
}

fn write_record(f: &mut fmt::Formatter<'_>, fields: &[(Text, Value)]) -> fmt::Result {
    f.write_str("[")?;
    for (index, (name, value)) in fields.iter().enumerate() {
        let separator = if index == 0 { "" } else { ", " };
        write!(f, "{separator}{name} |-> {value}")?;
    }
    f.write_str("]")
}

/// Returns the number of the call that an event such as `observe Returned` refers to.
///
/// Calls start at 1. The result is 0 only for a malformed event, which the execution rejects as a
/// setup error.
pub fn call_number(event: &Event) -> u64 {
    Fields(&event.fields).read("call").unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_and_strings_can_be_borrowed_for_a_short_time() {
        let key = String::from("k");
        let event = Event::new(&key)
            .with(&key, &key)
            .with("r", Value::record([(&*key, key.as_str().into())]))
            .with("s", vec![Value::str(&key), Value::constant(&key)]);
        drop(key);

        assert_eq!(
            event.to_string(),
            r#"k(k = "k", r = [k |-> "k"], s = <<"k", k>>)"#
        );
    }
}
