//! Reads the fields of events and records as Rust types.

use crate::node::NodeId;
use crate::operation::AdapterError;
use crate::trace::{Text, Value};

/// Typed access to the fields of an event or record.
///
/// ```
/// # use modelfuzz_core::trace as modelfuzz;
/// use modelfuzz::{Event, Fields};
///
/// let event = Event::new("Timeout").with("term", 2);
/// assert_eq!(Fields(&event.fields).read("term"), Ok(2));
/// assert!(Fields(&event.fields).read::<u64>("trem").is_err());
/// ```
#[derive(Clone, Copy, Debug)]
pub struct Fields<'a>(pub &'a [(Text, Value)]);

impl<'a> Fields<'a> {
    /// Returns the value of a field.
    pub fn get(&self, name: &str) -> Option<&'a Value> {
        self.0
            .iter()
            .find(|(field, _)| field == name)
            .map(|(_, value)| value)
    }

    /// Returns a field as an integer, a `bool`, a `String`, a [`NodeId`], or a `Vec` of these.
    ///
    /// # Errors
    ///
    /// Fails if the field is missing or has another type.
    pub fn read<T: FromValue>(&self, name: &str) -> Result<T, AdapterError> {
        self.convert(name, T::DESCRIPTION, T::from_value)
    }

    /// Like [`Fields::read`], for a field that may be missing.
    ///
    /// # Errors
    ///
    /// Fails if the field has another type.
    pub fn read_or<T: FromValue>(&self, name: &str, default: T) -> Result<T, AdapterError> {
        match self.get(name) {
            Some(_) => self.read(name),
            None => Ok(default),
        }
    }

    /// Returns the fields of the record in a field.
    ///
    /// # Errors
    ///
    /// Fails if the field is missing or has another type.
    pub fn record(&self, name: &str) -> Result<Fields<'a>, AdapterError> {
        self.convert(name, "a record", as_record)
    }

    /// Returns the fields of each record in a sequence or set.
    ///
    /// # Errors
    ///
    /// Fails if the field is missing or has another type.
    pub fn records(&self, name: &str) -> Result<Vec<Fields<'a>>, AdapterError> {
        self.convert(name, "a sequence or set of records", |value| match value {
            Value::Seq(items) | Value::Set(items) => items.iter().map(as_record).collect(),
            _ => None,
        })
    }

    fn convert<T>(
        &self,
        name: &str,
        expected: &str,
        convert: fn(&'a Value) -> Option<T>,
    ) -> Result<T, AdapterError> {
        let Some(value) = self.get(name) else {
            return Err(AdapterError(format!("the field `{name}` is missing")));
        };

        convert(value).ok_or_else(|| {
            AdapterError(format!(
                "the field `{name}` is {value}: expected {expected}"
            ))
        })
    }
}

fn as_record(value: &Value) -> Option<Fields<'_>> {
    match value {
        Value::Record(fields) => Some(Fields(fields)),
        _ => None,
    }
}

/// A type that [`Fields::read`] and [`Request::argument`](crate::operation::Request::argument) can return.
pub trait FromValue: Sized {
    /// How error messages describe the type, such as `a string`.
    const DESCRIPTION: &'static str;

    /// Converts a value, or returns `None` if it has a different type or is out of range.
    fn from_value(value: &Value) -> Option<Self>;
}

impl FromValue for Value {
    const DESCRIPTION: &'static str = "a value";

    fn from_value(value: &Value) -> Option<Value> {
        Some(value.clone())
    }
}

impl FromValue for bool {
    const DESCRIPTION: &'static str = "a Boolean";

    fn from_value(value: &Value) -> Option<bool> {
        match value {
            Value::Bool(truth) => Some(*truth),
            _ => None,
        }
    }
}

impl FromValue for String {
    const DESCRIPTION: &'static str = "a string";

    fn from_value(value: &Value) -> Option<String> {
        match value {
            Value::Str(text) => Some(text.to_string()),
            _ => None,
        }
    }
}

impl FromValue for NodeId {
    const DESCRIPTION: &'static str = "a node";

    fn from_value(value: &Value) -> Option<NodeId> {
        value.to_node()
    }
}

/// Converts `Nil`, such as the result of reading a missing key, to `None`.
impl<T: FromValue> FromValue for Option<T> {
    const DESCRIPTION: &'static str = T::DESCRIPTION;

    fn from_value(value: &Value) -> Option<Option<T>> {
        if *value == Value::NIL {
            return Some(None);
        }
        T::from_value(value).map(Some)
    }
}

impl<T: FromValue> FromValue for Vec<T> {
    const DESCRIPTION: &'static str = "a sequence or set whose elements have the requested type";

    fn from_value(value: &Value) -> Option<Vec<T>> {
        match value {
            Value::Seq(items) | Value::Set(items) => items.iter().map(T::from_value).collect(),
            _ => None,
        }
    }
}

macro_rules! from_integer_values {
    ($($type:ty),*) => {$(
        impl FromValue for $type {
            const DESCRIPTION: &'static str = concat!("an integer (", stringify!($type), ")");

            fn from_value(value: &Value) -> Option<$type> {
                match value {
                    Value::Int(number) => TryInto::<$type>::try_into(*number).ok(),
                    _ => None,
                }
            }
        }
    )*};
}

from_integer_values!(i32, i64, u8, u16, u32, u64, usize);
