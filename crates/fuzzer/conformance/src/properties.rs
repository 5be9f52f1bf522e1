//! Lists a spec's invariants and properties, and whether the model checks them.

use std::fmt;

use super::Model;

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

impl Model {
    /// Lists the configuration's invariants and properties. A property such as
    /// `Init /\ [][Next]_vars` has one entry for each kind of conjunct.
    pub fn properties(&self) -> Vec<Property> {
        let mut properties: Vec<Property> = Vec::new();

        // The parts of a property are adjacent.
        let parts = Vec::from_iter(self.stepper.checker.evaluated());
        for group in parts.chunk_by(|a, b| (a.0, a.1) == (b.0, b.1)) {
            let (name, kind, _) = group[0];
            let total = group.iter().map(|(_, _, count)| count).sum();
            properties.push(Property {
                name: name.to_owned(),
                kind,
                status: PropertyStatus::Evaluated(total),
            });
        }

        for name in self.stepper.spec.properties().liveness_names() {
            let status = match self.liveness_evaluations(name) {
                Some(count) => PropertyStatus::Evaluated(count),
                None => PropertyStatus::Unchecked("the `liveness` oracle is not enabled"),
            };
            properties.push(Property {
                name: name.to_owned(),
                kind: PropertyKind::Liveness,
                status,
            });
        }
        properties
    }
}
