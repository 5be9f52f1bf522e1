//! What the spec implies about the fields of each event.

use std::rc::Rc;

use modelfuzz_tla::hash::Map;

/// The parameter types that are checked. Other sets, such as `{v1, v2}`, are often placeholders for
/// whatever values the system uses.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Type {
    Boolean,
    Integer,
    Node,
}

impl Type {
    pub fn description(self) -> &'static str {
        match self {
            Type::Boolean => "a boolean",
            Type::Integer => "an integer",
            Type::Node => "a node, such as n1",
        }
    }
}

pub struct FieldRules {
    pub ignored: Vec<String>,
    /// The parameters whose type follows from the next-state relation, by action name.
    pub types: Map<Rc<str>, Vec<(Rc<str>, Type)>>,
}
