//! Errors for events that cannot match the spec in any state.

use std::fmt;

use modelfuzz_bridge::UnknownConstant;
use modelfuzz_spec::{LoadError, Spec};
use modelfuzz_tla::diagnostic::Diagnostic;
use modelfuzz_tla::nearest;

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
    /// The action has no parameter for a field of the event.
    UnusedField {
        /// The action with its parameters.
        action: String,
        /// The field name.
        field: String,
        /// How to have the field checked.
        help: String,
    },
    /// A field does not have the type that the next-state relation passes to the action.
    WrongType {
        /// The field name.
        field: String,
        /// The parameter's type, such as `an integer`.
        expected: &'static str,
    },
    /// The event uses a node or constant that the configuration does not define.
    UnknownConstant(UnknownConstant),
}

impl fmt::Display for MappingError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            MappingError::NoAction { hint } => {
                write!(
                    f,
                    "no spec action matches this event: {hint}\n\
                     help: define an action with this name whose parameters are the event's \
                     fields, or list the event in `Simulation::ignore_events`"
                )
            }
            MappingError::MissingField {
                action,
                parameter,
                fields,
            } => {
                write!(
                    f,
                    "the action {action} has a parameter `{parameter}`, but the event has no such \
                     field\nhelp: "
                )?;
                match nearest(parameter, fields.iter().map(String::as_str)) {
                    Some(field) => write!(f, "rename the field `{field}` to `{parameter}`"),
                    None => f.write_str(
                        "add the field, or define an operator without it in the mapping module",
                    ),
                }
            }
            MappingError::UnusedField {
                action,
                field,
                help,
            } => write!(
                f,
                "the field `{field}` is not a parameter of {action}, so the spec does not check it\n\
                 help: {help}\n\
                 help: if it is only for reports or oracles, call `.ignore_fields(&[\"{field}\"])`, \
                 or pass --ignore-fields={field} to `shared_library`"
            ),
            MappingError::WrongType { field, expected } => write!(
                f,
                "the field `{field}` has the wrong type: the spec expects {expected}\n\
                 help: convert the value before you emit the event"
            ),
            MappingError::UnknownConstant(error) => error.fmt(f),
        }
    }
}

impl std::error::Error for MappingError {}

pub(crate) fn load_error(spec: &Spec, diagnostic: Diagnostic) -> LoadError {
    LoadError {
        sources: spec.sources().clone(),
        diagnostics: vec![diagnostic],
    }
}
