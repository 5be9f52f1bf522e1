//! The parts of a conformance failure that programs read. Values are in the syntax of TLA+.

use modelfuzz_bridge::{one_line, place};
use modelfuzz_tla::FailedCondition;
use modelfuzz_tla::source::SourceMap;

/// What the code did, and what the spec would have needed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Facts {
    /// The action that comes nearest to what the code did.
    pub action: Option<String>,
    /// The condition that disables it.
    pub guard: Option<Guard>,
    /// Each reported field, with its value in the code and in the nearest spec state.
    pub fields: Vec<ComparedField>,
}

/// A false condition of an action.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Guard {
    /// Its text, on one line.
    pub text: String,
    /// Its file, line and column.
    pub place: String,
    /// The bound names and the parts of the condition, each with its value.
    pub values: Vec<(String, String)>,
}

/// One field of a state report.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ComparedField {
    /// An expression such as `log[n2]`.
    pub name: String,
    /// The reported value.
    pub code: String,
    /// The spec's value.
    pub spec: String,
    /// Whether they differ.
    pub differs: bool,
}

impl Guard {
    /// Locates a false condition.
    pub fn new(condition: &FailedCondition, sources: &SourceMap) -> Guard {
        let bound = condition.bound.iter().map(|(name, it)| (&**name, it));
        let parts = condition.values.iter().map(|(text, it)| (&**text, it));
        let values = bound.chain(parts);

        Guard {
            values: Vec::from_iter(values.map(|(text, it)| (one_line(text), it.to_string()))),
            text: one_line(&condition.text),
            place: place(condition.span, sources),
        }
    }
}
