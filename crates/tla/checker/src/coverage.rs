//! The number of states that each action generates.

use std::sync::Mutex;

use modelfuzz_spec::Spec;
use modelfuzz_tla::hash::Map;

use super::sync::lock;

/// The maximum number of actions that are counted separately. The last number stands for all
/// others.
const MAX_ACTIONS: usize = 256;

/// The name that stands for the initial predicate.
pub(super) const INIT: &str = "Init";

/// The number of states that one action generated.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Coverage {
    /// The name of the action in the next-state relation, or `Init` for the initial predicate.
    pub action: String,
    /// The number of states first discovered through this action.
    pub distinct: u64,
    /// The number of states that the action generated.
    pub generated: u64,
}

/// Numbers the actions of a spec. All workers share these numbers.
pub(super) struct ActionNames {
    names: Mutex<Vec<String>>,
}

impl ActionNames {
    /// Collects the actions of the next-state relation, so that the coverage also lists those that
    /// never occur.
    pub(super) fn from_spec(spec: &Spec) -> ActionNames {
        let mut names = vec![INIT.to_owned()];
        names.extend(spec.action_names());
        names.truncate(MAX_ACTIONS - 1);
        ActionNames {
            names: Mutex::new(names),
        }
    }

    /// Returns the number of an action, and adds the action if it is new.
    fn number(&self, name: &str) -> u8 {
        let mut names = lock(&self.names);
        if let Some(at) = names.iter().position(|known| known == name) {
            return at as u8;
        }

        // If the list is full, the new action shares the number of the last action.
        if names.len() < MAX_ACTIONS - 1 {
            names.push(name.to_owned());
        }
        (names.len() - 1) as u8
    }

    /// Returns the counts with the names of the actions.
    pub(super) fn coverage(&self, counts: &ActionCounts) -> Vec<Coverage> {
        let mut coverage = Vec::new();
        for (action, count) in lock(&self.names).iter().zip(&counts.0) {
            coverage.push(Coverage {
                action: action.clone(),
                distinct: count.distinct,
                generated: count.generated,
            });
        }
        coverage
    }
}

/// One worker's cache of action numbers. Its key is the address of the name in the worker's spec.
pub(super) struct ActionNumbers<'s> {
    names: &'s ActionNames,
    by_address: Map<usize, u8>,
    /// The address and the number of the last action. Successors from the same action are
    /// consecutive.
    last: (usize, u8),
}

impl<'s> ActionNumbers<'s> {
    pub(super) fn new(names: &'s ActionNames) -> ActionNumbers<'s> {
        ActionNumbers {
            names,
            by_address: Map::default(),
            last: (0, 0),
        }
    }

    /// Returns the number of an action. The name must belong to the worker's spec.
    pub(super) fn number(&mut self, name: &str) -> u8 {
        let address = name.as_ptr() as usize;
        let (last_address, last_number) = self.last;
        if last_address == address {
            return last_number;
        }

        let entry = self.by_address.entry(address);
        let number = *entry.or_insert_with(|| self.names.number(name));
        self.last = (address, number);
        number
    }
}

/// Distinct and generated state counts for each action.
#[derive(Clone)]
pub(super) struct ActionCounts(Box<[Count]>);

#[derive(Clone, Default)]
struct Count {
    distinct: u64,
    generated: u64,
}

impl Default for ActionCounts {
    fn default() -> ActionCounts {
        ActionCounts(vec![Count::default(); MAX_ACTIONS].into_boxed_slice())
    }
}

impl ActionCounts {
    pub(super) fn count_distinct(&mut self, action: u8) {
        self.0[usize::from(action)].distinct += 1;
    }

    pub(super) fn count_generated(&mut self, action: u8) {
        self.0[usize::from(action)].generated += 1;
    }

    pub(super) fn add(&mut self, other: &ActionCounts) {
        for (sum, part) in self.0.iter_mut().zip(other.0.iter()) {
            sum.distinct += part.distinct;
            sum.generated += part.generated;
        }
    }
}
