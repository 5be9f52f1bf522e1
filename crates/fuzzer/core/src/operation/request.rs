//! A call as a system receives it, with typed access to its arguments.

use std::fmt;

use crate::node::NodeId;
use crate::trace::{Event, Fields, FromValue, Text, Value};

/// A client's call to an operation, with concrete argument values.
///
/// ```
/// # mod modelfuzz {
/// #     pub use modelfuzz_core::operation::{AdapterError, Request};
/// # }
/// use modelfuzz::{AdapterError, Request};
///
/// fn to_command(request: &Request) -> Result<String, AdapterError> {
///     let key: String = request.argument("key")?;
///     match request.name() {
///         "get" => Ok(format!("GET {key}")),
///         "put" => Ok(format!("SET {key} {}", request.argument::<u64>("value")?)),
///         _ => Err(request.unhandled()),
///     }
/// }
/// ```
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Request {
    pub(super) number: u64,
    /// The name of the operation.
    pub operation: Text,
    /// The names and values of the arguments.
    pub arguments: Vec<(Text, Value)>,
}

impl Request {
    /// Creates a request that no client has made, to see whether a node handles any.
    #[doc(hidden)]
    pub fn without_operation() -> Request {
        Request {
            number: 0,
            operation: "".into(),
            arguments: Vec::new(),
        }
    }

    /// Returns the call number, which you need to report the outcome. Numbers are unique within an
    /// execution, but do not necessarily increase.
    pub fn number(&self) -> u64 {
        self.number
    }

    /// Returns the name of the operation.
    pub fn name(&self) -> &str {
        &self.operation
    }

    /// Returns an argument as an integer, a `bool`, a `String`, a [`NodeId`] or a [`Value`].
    /// Ask for an `Option` to read `Nil` as `None`.
    ///
    /// # Errors
    ///
    /// Fails if the operation has no such argument, or if its value cannot be converted to `T`.
    pub fn argument<T: FromValue>(&self, name: &str) -> Result<T, AdapterError> {
        let operation = &self.operation;
        let Some(value) = Fields(&self.arguments).get(name) else {
            let names = Vec::from_iter(self.arguments.iter().map(|(name, _)| name.as_ref()));
            let expected = if names.is_empty() {
                "the operation has no arguments".to_owned()
            } else {
                format!("the operation has only {}", names.join(", "))
            };
            return Err(AdapterError(format!(
                "the adapter reads the argument `{name}` of `{operation}`, but {expected}"
            )));
        };

        T::from_value(value).ok_or_else(|| {
            AdapterError(format!(
                "the adapter reads the argument `{name}` of `{operation}` as {}, but its value is \
                 {value}",
                T::DESCRIPTION
            ))
        })
    }

    /// Returns the error for an operation that the adapter does not handle.
    pub fn unhandled(&self) -> AdapterError {
        AdapterError(format!(
            "the target declares the operation `{}`, but the adapter does not handle its calls",
            self.operation
        ))
    }

    /// Returns the event that records a client sending this request to a node.
    pub fn event(&self, node: NodeId) -> Event {
        let mut event = Event::new("observe Called")
            .with("call", self.number())
            .with("operation", Value::Str(self.operation.clone()))
            .with("node", node);
        event.fields.extend(self.arguments.iter().cloned());
        event
    }
}

/// A bug in the adapter, such as a misspelt argument name.
///
/// It says nothing about the system under test, so modelfuzz stops with an error instead of
/// reporting a failure.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AdapterError(pub String);

impl fmt::Display for AdapterError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for AdapterError {}

#[cfg(test)]
mod tests {
    use super::*;

    fn request() -> Request {
        let arguments = [
            ("key", Value::str("a")),
            ("delta", Value::Int(-1)),
            ("to", Value::Node(NodeId(2))),
            ("force", Value::Bool(true)),
            ("expected", Value::NIL),
        ];
        Request {
            number: 1,
            operation: "move".into(),
            arguments: arguments.map(|(name, value)| (name.into(), value)).into(),
        }
    }

    #[test]
    fn arguments_have_types() {
        let request = request();
        assert_eq!(request.argument("key"), Ok("a".to_owned()));
        assert_eq!(request.argument("to"), Ok(NodeId(2)));
        assert_eq!(request.argument("force"), Ok(true));
        assert_eq!(request.argument("delta"), Ok(Some(-1_i64)));
        assert_eq!(request.argument("expected"), Ok(None::<i64>));
    }

    #[test]
    fn errors_name_the_operation_and_the_argument() {
        let error = |name| request().argument::<u64>(name).unwrap_err().0;

        assert_eq!(
            error("kye"),
            "the adapter reads the argument `kye` of `move`, but the operation has only key, \
             delta, to, force, expected"
        );
        assert_eq!(
            error("delta"),
            "the adapter reads the argument `delta` of `move` as an integer (u64), but its value \
             is -1"
        );
    }
}
