//! Information about the spec for reports. No verdict depends on this module.

use std::collections::BTreeSet;

use modelfuzz_spec::{Disjunct, DisjunctOptions};
use modelfuzz_tla::State;
use modelfuzz_tla::hash::Set as HashSet;
use modelfuzz_tla::source::Span;

use super::properties::{Property, PropertyKind, PropertyStatus};
use super::{Model, failure};

/// A part of the spec.
pub struct Excerpt {
    /// The human-readable file, line and column.
    pub place: String,
    /// The source text on one line.
    pub text: String,
}

impl Model {
    /// Returns the names of the actions that the next-state relation allows in the states that
    /// match the events so far. The result is empty if the relation cannot be evaluated.
    pub fn enabled(&mut self) -> BTreeSet<String> {
        let mut names = BTreeSet::new();
        for checked in self.stepper.frontier.states() {
            let state = self.stepper.evaluator.export(checked.state);
            let evaluator = self.stepper.evaluator.complete();
            let result = evaluator.successors(&self.stepper.spec, &state, &mut |name, _| {
                names.insert(name.to_owned());
            });

            // An incomplete list would suggest that the spec forbids the other actions.
            if result.is_err() {
                return BTreeSet::new();
            }
        }
        names
    }

    /// Compiles the disjuncts of the next-state relation for a caller's own evaluator. The result is empty if
    /// that is impossible.
    pub fn disjuncts(&mut self) -> Vec<Disjunct> {
        let spec = &mut self.stepper.spec;
        let options = DisjunctOptions {
            splits_branches: spec.is_pluscal(),
            ..DisjunctOptions::default()
        };
        spec.disjuncts(options).unwrap_or_default()
    }

    /// Returns the parts of the spec that the fast evaluator does not support.
    pub fn slow_parts(&self) -> Vec<Excerpt> {
        let spans = self.stepper.evaluator.unsupported(&self.stepper.spec);
        spans.into_iter().map(|span| self.excerpt(span)).collect()
    }

    fn excerpt(&self, span: Span) -> Excerpt {
        let sources = self.stepper.spec.sources();
        Excerpt {
            place: failure::place(span, sources),
            text: failure::one_line(sources.text(span)),
        }
    }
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

impl Model {
    /// Returns the variable that contributes the most values to the view, and their number. Returns
    /// `None` if no variable changes the view on its own.
    ///
    /// Each variable takes its values from `samples`, while the others keep those of the last sample.
    /// Counting a variable's own values would blame a log of which the view uses only the length.
    pub fn finest_view_variable(&mut self, samples: &[State]) -> Option<(String, usize)> {
        let base = samples.last()?.values();

        let mut finest = None;
        let mut most_views = 1;
        for variable in 0..base.len() {
            let mut views = HashSet::default();
            for sample in samples {
                let mut values = base.to_vec();
                values[variable] = sample.values()[variable].clone();
                views.extend(self.view_of(&State::new(values)));
            }

            if views.len() > most_views {
                most_views = views.len();
                finest = Some(self.stepper.spec.variables()[variable].to_string());
            }
        }
        Some((finest?, most_views))
    }

    /// Hashes the view of a state that may be unreachable. Returns `None` if it is undefined there.
    fn view_of(&mut self, state: &State) -> Option<u64> {
        let Some(view) = self.stepper.checker.view_expression() else {
            return Some(state.fingerprint());
        };

        let value = self
            .stepper
            .evaluator
            .complete()
            .eval(&self.stepper.spec, view, state);
        Some(value.ok()?.fingerprint())
    }
}
