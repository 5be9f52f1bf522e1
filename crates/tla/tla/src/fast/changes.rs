//! The difference between a state and its successor. Most steps change few variables, so only these
//! are hashed.

use super::{FastEvaluator, StateRef};
use crate::value::fingerprint;

/// The fingerprint of a state, and the variables that a step to this state has changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Changes {
    /// The [fingerprint of all values](fingerprint_of_values).
    pub fingerprint: u64,
    /// The [bits](bit) of the changed variables.
    variables: u64,
}

impl Changes {
    /// Returns whether a step changes a variable. May return a false positive for variable 63 and
    /// above.
    #[inline]
    pub fn contains(self, variable: usize) -> bool {
        self.variables & bit(variable) != 0
    }
}

/// Returns the bit of a variable in a set of variables. Variable 63 and all later ones share the
/// last bit.
#[inline]
pub fn bit(variable: usize) -> u64 {
    1 << variable.min(63)
}

/// Combines value fingerprints into a state fingerprint. The result is the same as fingerprinting
/// these values as a sequence.
pub fn fingerprint_of_values(values: impl Iterator<Item = u64>) -> u64 {
    let terms = values
        .enumerate()
        .map(|(at, value)| fingerprint::at(at as u64 + 1, value));
    terms.fold(fingerprint::SEQ, u64::wrapping_add)
}

impl FastEvaluator {
    /// Returns the variables whose values differ in two states, as a set of [bits](bit).
    pub fn changed_variables(&self, before: StateRef, after: StateRef) -> u64 {
        let pairs = self.values(before).iter().zip(self.values(after));

        let mut changed = 0;
        for (variable, (old, new)) in pairs.enumerate() {
            if !self.same(*old, *new) {
                changed |= bit(variable);
            }
        }
        changed
    }

    /// Returns the [fingerprint of all values](fingerprint_of_values) of a state.
    pub fn fingerprint_of_values(&self, state: StateRef) -> u64 {
        fingerprint_of_values(
            self.values(state)
                .iter()
                .map(|value| self.fingerprint(*value)),
        )
    }

    /// Returns the changes that lead to an initial state, in which every variable counts as
    /// changed.
    pub fn all_changes(&self, state: StateRef) -> Changes {
        Changes {
            fingerprint: self.fingerprint_of_values(state),
            variables: u64::MAX,
        }
    }

    /// Returns the changes made by a step. `fingerprint` is that of all values before the step.
    #[inline]
    pub fn changes(&self, before: StateRef, fingerprint: u64, after: StateRef) -> Changes {
        let mut changes = Changes {
            fingerprint,
            variables: 0,
        };

        let pairs = self.values(before).iter().zip(self.values(after));
        for (at, (old, new)) in pairs.enumerate() {
            if old == new {
                continue;
            }

            // Different words can refer to equal values.
            let (old, new) = (self.fingerprint(*old), self.fingerprint(*new));
            if old != new {
                // The fingerprint is a sum with one term for each variable. Positions count from 1.
                let term = |value| fingerprint::at(at as u64 + 1, value);
                changes.fingerprint = changes
                    .fingerprint
                    .wrapping_sub(term(old))
                    .wrapping_add(term(new));
                changes.variables |= bit(at);
            }
        }

        changes
    }
}
