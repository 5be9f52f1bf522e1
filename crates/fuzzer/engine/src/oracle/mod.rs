//! Oracles that need no spec. They check [`Observation`]s, which a target derives from its events.
//! A [`Selection`] switches oracles on.

mod replication;

use modelfuzz_core::observation::Observation;
use modelfuzz_core::oracle::{OracleKind, Selection};
use modelfuzz_core::trace::Event;

use crate::failure::{Failure, Signature};
use replication::{Agreement, Commit, Durability, Leaders, Quorum};

/// A violation that an oracle without a spec found.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Violation {
    /// The violation's name. It must not include node numbers, indices or terms, so that the same
    /// bug always has the same name.
    pub name: &'static str,
    /// An explanation for the user.
    pub reason: String,
}

impl Violation {
    pub(super) fn new(name: &'static str, reason: String) -> Violation {
        Violation { name, reason }
    }

    fn into_failure(self, oracle: OracleKind, event: &Event) -> Failure {
        let signature = Signature {
            oracle: oracle.name(),
            detail: self.name.to_owned(),
        };
        Failure::new(signature, event.to_string(), self.reason)
    }
}

/// Checks observations, one execution at a time.
pub(super) trait Oracle {
    /// Resets for a new execution.
    fn begin(&mut self, nodes: u8);

    /// Returns whether the oracle checks this observation, rather than just remembering or ignoring it.
    fn checks(&self, observation: &Observation) -> bool;

    /// Checks the next observation.
    fn observe(&mut self, observation: &Observation) -> Result<(), Violation>;
}

/// The selected oracles that need no spec.
#[expect(missing_debug_implementations, reason = "oracles have nothing to show")]
pub struct Oracles {
    all: Vec<(OracleKind, Box<dyn Oracle>)>,
    /// The oracles that have checked an observation in this execution.
    active: Selection,
}

impl Oracles {
    /// Creates the oracles of a selection.
    pub fn new(selection: Selection) -> Oracles {
        let mut all = Vec::new();
        for kind in selection.iter() {
            if let Some(oracle) = create_oracle(kind) {
                all.push((kind, oracle));
            }
        }
        Oracles {
            all,
            active: Selection::NONE,
        }
    }

    /// Returns whether no oracle is selected.
    pub fn is_empty(&self) -> bool {
        self.all.is_empty()
    }

    /// Lists the oracles, each with whether it has checked anything in this execution.
    pub(crate) fn activity(&self) -> impl Iterator<Item = (OracleKind, bool)> {
        self.all
            .iter()
            .map(|(kind, _)| (*kind, self.active.has(*kind)))
    }

    /// Starts an execution.
    pub fn begin(&mut self, nodes: u8) {
        self.active = Selection::NONE;
        for (_, oracle) in &mut self.all {
            oracle.begin(nodes);
        }
    }

    /// Checks an observation derived from `event`.
    ///
    /// # Errors
    ///
    /// Returns the violation that the first oracle reports.
    pub fn observe(&mut self, observation: &Observation, event: &Event) -> Result<(), Failure> {
        for (kind, oracle) in &mut self.all {
            if let Err(violation) = oracle.observe(observation) {
                return Err(violation.into_failure(*kind, event));
            }
            if oracle.checks(observation) {
                self.active = self.active.with(*kind);
            }
        }
        Ok(())
    }
}

fn create_oracle(kind: OracleKind) -> Option<Box<dyn Oracle>> {
    Some(match kind {
        // The model, the API spec and the execution make these checks.
        OracleKind::Conformance | OracleKind::Linearizability | OracleKind::Liveness => {
            return None;
        }
        OracleKind::Agreement => Box::new(Agreement::default()),
        OracleKind::Quorum => Box::new(Quorum::default()),
        OracleKind::Commit => Box::new(Commit::default()),
        OracleKind::Leader => Box::new(Leaders::default()),
        OracleKind::Durability => Box::new(Durability::default()),
    })
}

#[cfg(test)]
mod tests;
