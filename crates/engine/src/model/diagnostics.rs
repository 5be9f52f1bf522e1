//! Information about the spec for reports. No verdict depends on this module.

use std::collections::BTreeSet;

use modelfuzz_core::trace::Event;
use modelfuzz_tla::State;
use modelfuzz_tla::source::Span;

use super::Model;
use super::mapping::Mapped;
use crate::failure;

/// A condition of an action, or another part of the spec.
pub struct Condition {
    /// The location in the spec.
    pub span: Span,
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
        for checked in self.frontier.states() {
            let state = self.evaluator.export(checked.state);
            let evaluator = self.evaluator.complete();
            let result = evaluator.successors(&self.spec, &state, &mut |name, _| {
                names.insert(name.to_owned());
            });

            // An incomplete list would suggest that the spec forbids the other actions.
            if result.is_err() {
                return BTreeSet::new();
            }
        }
        names
    }

    /// Returns the parts of the spec that the fast evaluator does not support.
    pub fn slow_parts(&self) -> Vec<Condition> {
        let spans = self.evaluator.unsupported(&self.spec);
        spans.into_iter().map(|span| self.condition(span)).collect()
    }

    /// Returns the actions that match events, with the conditions of each action.
    pub fn conditions(&self) -> Vec<(String, Vec<Condition>)> {
        let mut actions = Vec::new();
        for (name, action) in self.mapping.iter() {
            let spans = self.spec.conjuncts(action.id);
            let conditions = spans.into_iter().map(|span| self.condition(span));
            actions.push((name.to_owned(), conditions.collect()));
        }

        actions.sort_by(|(name, _), (other, _)| name.cmp(other));
        actions
    }

    /// Evaluates an event's action in a state. Returns the location of each condition that was
    /// evaluated, and whether the condition was ever false. The result is empty if the action
    /// cannot be evaluated.
    pub fn evaluated_conditions(&mut self, event: &Event, state: &State) -> Vec<(Span, bool)> {
        let Mapped::Action(action) = self.mapping.find(event) else {
            return Vec::new();
        };
        if self.read_arguments(event, action).is_err() {
            return Vec::new();
        }

        let args = self.argument_values();
        let action = self.mapping.action(action).id;
        self.evaluator
            .complete()
            .evaluated_conditions(&self.spec, action, state, &args)
            .unwrap_or_default()
    }

    fn condition(&self, span: Span) -> Condition {
        let sources = self.spec.sources();
        Condition {
            span,
            place: failure::place(span, sources),
            text: failure::one_line(sources.text(span)),
        }
    }
}
