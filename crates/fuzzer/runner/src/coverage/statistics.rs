//! Observers that count what executions do and what they reach in the spec.

use std::collections::{BTreeMap, BTreeSet};

use modelfuzz_core::schedule::{Choice, ChoiceKind};
use modelfuzz_core::system::Applied;
use modelfuzz_core::trace::Event;
use modelfuzz_engine::execution::{ApiVisit, Observer, Visit};
use modelfuzz_tla::fast::{FastEvaluator, Word};
use modelfuzz_tla::hash::{Map, Set, stable64};
use serde::Serialize;

/// Counts choices and events by kind.
#[derive(Debug, Default)]
pub(crate) struct Counts {
    choices: BTreeMap<ChoiceKind, (u64, u64)>,
    /// Event counts by name.
    pub events: BTreeMap<String, u64>,
    /// One event for each name and list of fields.
    examples: BTreeMap<(String, Vec<String>), Event>,
    /// Whether the current execution may name nodes that the spec of the usual cluster size lacks.
    pub has_other_size: bool,
}

impl Counts {
    /// Returns how many choices of this kind did and did not take effect.
    pub(crate) fn choices(&self, kind: ChoiceKind) -> (u64, u64) {
        self.choices.get(&kind).copied().unwrap_or_default()
    }

    /// Returns one event for each name and list of fields.
    pub(crate) fn examples(&self) -> impl Iterator<Item = &Event> {
        self.examples.values()
    }
}

impl Observer for Counts {
    fn choice(&mut self, _: usize, choice: Choice, applied: &Applied) {
        let (done, skipped) = self.choices.entry(choice.kind()).or_default();
        match applied {
            Applied::Done(_) => *done += 1,
            Applied::Skipped => *skipped += 1,
        }
    }

    fn event(&mut self, event: &Event) {
        *self.events.entry(event.name.to_string()).or_default() += 1;
        if self.has_other_size {
            return;
        }

        let fields = event
            .fields
            .iter()
            .map(|(name, _)| name.to_string())
            .collect();
        self.examples
            .entry((event.name.to_string(), fields))
            .or_insert_with(|| event.clone());
    }
}

/// The maximum number of values to list per variable.
const MAX_LISTED_VALUES: usize = 8;

/// The states and steps of a spec that executions reach.
#[derive(Debug, Default)]
pub(crate) struct SpecCoverage {
    /// Spec states.
    pub states: Seen,
    /// Steps between two states.
    pub transitions: Seen,
    /// States of the API spec.
    pub api_states: Seen,
    /// The spec's variables.
    pub variables: Vec<Variable>,
}

/// The values of a variable.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub(crate) struct Variable {
    /// The variable's name.
    pub name: String,
    /// The number of distinct values.
    pub distinct: usize,
    /// The values, if there are few.
    pub values: BTreeSet<String>,
    #[serde(skip)]
    seen: Set<u64>,
}

impl Variable {
    fn add(&mut self, evaluator: &FastEvaluator, value: Word) {
        if !self.seen.insert(evaluator.fingerprint(value)) {
            return;
        }

        self.distinct += 1;
        if self.distinct <= MAX_LISTED_VALUES {
            self.values.insert(evaluator.value(value).to_string());
        } else {
            self.values.clear();
        }
    }
}

impl SpecCoverage {
    /// Creates empty coverage for a spec with these variables.
    pub(crate) fn new(variables: Vec<String>) -> SpecCoverage {
        let variables = variables
            .into_iter()
            .map(|name| Variable {
                name,
                ..Variable::default()
            })
            .collect();
        SpecCoverage {
            variables,
            ..SpecCoverage::default()
        }
    }

    /// Finishes an execution.
    pub(crate) fn end_execution(&mut self) {
        for seen in [
            &mut self.states,
            &mut self.transitions,
            &mut self.api_states,
        ] {
            seen.end_execution();
        }
    }
}

impl Observer for SpecCoverage {
    fn api_visit(&mut self, visit: ApiVisit<'_>) {
        self.api_states.add(visit.fingerprint());
    }

    fn visit(&mut self, visit: Visit<'_>) {
        self.states.add(visit.to);
        for (variable, value) in self.variables.iter_mut().zip(visit.after.values()) {
            variable.add(visit.after.evaluator(), *value);
        }

        if visit.before.is_some() {
            let bytes = [
                &visit.from.to_le_bytes()[..],
                &visit.to.to_le_bytes(),
                visit.action.as_bytes(),
            ]
            .concat();
            self.transitions.add(stable64(&bytes));
        }
    }
}

/// Counts how many executions reach each item, such as a spec state.
#[derive(Debug, Default)]
pub(crate) struct Seen {
    executions: Map<u64, u32>,
    current: Set<u64>,
    /// For each execution, the items it was the first to reach.
    new_items: Vec<Vec<u64>>,
}

impl Seen {
    /// Adds an item to the current execution.
    fn add(&mut self, item: u64) {
        self.current.insert(item);
    }

    fn end_execution(&mut self) {
        let mut new = Vec::new();
        for item in self.current.drain() {
            let executions = self.executions.entry(item).or_default();
            *executions += 1;
            if *executions == 1 {
                new.push(item);
            }
        }
        self.new_items.push(new);
    }

    fn distinct(&self) -> u64 {
        self.executions.len() as u64
    }

    /// Estimates what the next execution would add.
    pub(crate) fn estimate(&self) -> Estimate {
        let seen_in = |times: u32| {
            self.executions
                .values()
                .filter(|executions| **executions == times)
                .count() as u64
        };

        // If an execution with a unique item had been the last one, it would have shown something
        // new.
        let is_unique = |item: &u64| self.executions[item] == 1;
        let unique = self
            .new_items
            .iter()
            .filter(|new| new.iter().any(is_unique))
            .count() as u64;

        Estimate::new(
            self.new_items.len() as u64,
            self.distinct(),
            seen_in(1),
            seen_in(2),
            unique,
        )
    }
}

/// How many items have been seen, with estimates of how many remain.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub(crate) struct Estimate {
    /// The number of distinct items.
    pub distinct: u64,
    /// The number of items seen in exactly one execution.
    pub once: u64,
    /// The expected number of new items in the next execution (Good, 1953).
    pub expected_new: Option<f64>,
    /// The probability that the next execution reaches a new item.
    pub chance_of_new: Option<f64>,
    /// A lower bound on the total number of items (bias-corrected Chao2; Chao, 1987).
    pub at_least: Option<f64>,
}

impl Estimate {
    /// Computes the estimates from five counts: executions, distinct items, items seen once, items
    /// seen twice, and executions that contain a unique item.
    fn new(executions: u64, distinct: u64, once: u64, twice: u64, unique: u64) -> Estimate {
        if executions == 0 {
            return Estimate {
                distinct,
                once,
                expected_new: None,
                chance_of_new: None,
                at_least: None,
            };
        }

        let total = executions as f64;
        let single = once as f64;
        let double = twice as f64;
        // Chao2: the more items were seen only once, the more are likely to be unseen.
        let unseen =
            (total - 1.0) / total * single * (single - 1.0).max(0.0) / (2.0 * (double + 1.0));

        Estimate {
            distinct,
            once,
            expected_new: Some(single / total),
            chance_of_new: Some(unique as f64 / total),
            at_least: Some(distinct as f64 + unseen),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn items_of_one_execution_are_counted() {
        let mut seen = Seen::default();
        for execution in [&[1, 2, 2][..], &[1, 3], &[1], &[3, 1]] {
            for item in execution {
                seen.add(*item);
            }
            seen.end_execution();
        }

        assert_eq!(seen.estimate(), Estimate::new(4, 3, 1, 1, 1));
    }

    /// Chao2, computed by hand: 8 + 0.9 * 3 * 2 / 6.
    #[test]
    fn estimates_are_as_computed_by_hand() {
        let estimate = Estimate::new(10, 8, 3, 2, 2);
        assert_eq!(
            (estimate.expected_new, estimate.chance_of_new),
            (Some(0.3), Some(0.2))
        );
        assert!((estimate.at_least.unwrap() - 8.9).abs() < 1e-12);

        let none = Estimate::new(0, 0, 0, 0, 0);
        assert_eq!((none.expected_new, none.at_least), (None, None));
    }

    /// Compares with a model of 1,000 items whose probabilities are known.
    #[test]
    fn the_estimate_is_close_to_the_true_value() {
        let chances: Vec<f64> = (1..=1000).map(|rank| 0.5 / f64::from(rank)).collect();
        let expected: f64 = chances
            .iter()
            .map(|chance| chance * (1.0 - chance).powi(200))
            .sum();
        let once: f64 = chances
            .iter()
            .map(|chance| 200.0 * chance * (1.0 - chance).powi(199))
            .sum();

        let estimate = Estimate::new(200, 0, once.round() as u64, 0, 0);
        assert!((estimate.expected_new.unwrap() / expected - 1.0).abs() < 0.01);
    }
}
