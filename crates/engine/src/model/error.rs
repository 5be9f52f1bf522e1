//! Errors for events that do not fit the spec in any state.

use std::fmt;

use modelfuzz_bridge::UnknownConstant;

/// The reason why an event can never be a step of the spec.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MappingError {
    /// No action has the name of the event.
    NoAction {
        /// The names of the actions, or the reason why an operator is not an action.
        hint: String,
    },
    /// The event has no field for a parameter of its action.
    MissingField {
        /// The name of the action.
        action: String,
        /// The name of the parameter.
        parameter: String,
        /// The names of the fields of the event.
        fields: Vec<String>,
    },
    /// The configuration does not define a node or a constant of the event.
    UnknownConstant(UnknownConstant),
}

impl fmt::Display for MappingError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            MappingError::NoAction { hint } => {
                write!(f, "no action of the spec matches this event: {hint}")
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
