//! Information about the spec for reports. No verdict depends on this module.

use std::collections::BTreeSet;

use modelfuzz_tla::source::Span;

use super::Model;
use crate::failure;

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
