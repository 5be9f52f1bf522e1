//! Lists a spec's invariants and properties, and whether the model checks them.

use std::fmt;

/// An invariant, or all parts of a `PROPERTY` that are of the same kind.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Property {
    /// The name in the configuration.
    pub name: String,
    /// The form of the formula, which determines when it is checked.
    pub kind: PropertyKind,
    /// Whether and how often it was checked.
    pub status: PropertyStatus,
}

/// The forms of invariants and properties.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PropertyKind {
    /// An `INVARIANT`.
    Invariant,
    /// A predicate without temporal operators, which applies to the initial states.
    Initial,
    /// `[]P`, which applies to every state.
    Always,
    /// `[][A]_v`, which applies to every step.
    Action,
    /// Any other temporal formula. It is checked in the stable phase.
    Liveness,
}

impl fmt::Display for PropertyKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            PropertyKind::Invariant => "invariant",
            PropertyKind::Initial => "initial predicate",
            PropertyKind::Always => "state property",
            PropertyKind::Action => "action property",
            PropertyKind::Liveness => "liveness property",
        })
    }
}

/// Whether the model checks a property.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PropertyStatus {
    /// Its parts were evaluated this many times in total. A step that changes none of a part's
    /// variables needs no evaluation.
    Evaluated(u64),
    /// It is not checked, for this reason.
    Unchecked(&'static str),
}
