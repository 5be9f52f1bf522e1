//! Errors for events that cannot match the spec in any state.

use std::fmt;

use modelfuzz_bridge::UnknownConstant;

/// Why an event can never be a spec step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MappingError {
    /// No action has the name of the event.
    NoAction {
        /// The names of the actions, or the reason an operator is not an action.
        hint: String,
    },
    /// The event has no field for a parameter of its action.
    MissingField {
        /// The action name.
        action: String,
        /// The parameter name.
        parameter: String,
        /// The names of the event's fields.
        fields: Vec<String>,
    },
    /// The event uses a node or constant that the configuration does not define.
    UnknownConstant(UnknownConstant),
}

impl fmt::Display for MappingError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            MappingError::NoAction { hint } => {
                write!(f, "no spec action matches this event: {hint}")
            }
            MappingError::MissingField {
                action,
                parameter,
                fields,
            } => write!(
                f,
                "the action {action} has a parameter {parameter}, but the event's fields are {}",
                fields.join(", ")
            ),
            MappingError::UnknownConstant(error) => error.fmt(f),
        }
    }
}

impl std::error::Error for MappingError {}
