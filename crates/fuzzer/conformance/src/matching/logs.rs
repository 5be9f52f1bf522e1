//! Matches the states in a log.
//!
//! A log may be endless, so there is no history to go back to. Instead, every search is thorough and
//! all its matches join the frontier, which the caller may trim or replace between lines.

use std::rc::Rc;

use modelfuzz_core::state::{NodeState, StateReport};
use modelfuzz_core::trace::Event;
use modelfuzz_tla::EvalError;
use modelfuzz_tla::fast::{StateRef, bit};

use super::Matcher;
use super::explainer::Explainer;
use super::focus::Effort;
use super::focus::Focus;
use super::goal::Goal;
use super::history::{Belief, Hypothesis};
use super::limits::Allowance;
use super::reported::{Observable, Part, Reported};
use super::search::Search;
use crate::failure::{Doubt, Failure};
use crate::failures;
use crate::stepper::Stepper;

/// What the earlier lines of a log imply, apart from the frontier.
#[derive(Clone, Debug, Default)]
pub struct Log {
    /// The parts that have been logged, each with the last node that did so.
    parts: Vec<Part>,
    /// The first limit that may have kept a matching state out of the frontier.
    pub doubt: Option<Doubt>,
}

impl Log {
    fn add(&mut self, parts: &[Part]) {
        for part in parts {
            self.parts.retain(|known| !overlap(known, part));
            self.parts.push(part.clone());
        }
    }
}

/// Follows the lines of a [`Log`] that have a state.
pub(crate) struct LogFollower<'m> {
    pub stepper: &'m mut Stepper,
    pub matcher: &'m Matcher,
    pub explainer: &'static dyn Explainer,
    pub log: &'m mut Log,
}

impl LogFollower<'_> {
    /// Finds the next states after a line without an event, and fails if there are none.
    pub fn take_state(&mut self, line: &Event) -> Result<(), Failure> {
        self.stepper.add_internal_steps(&mut ())?;
        self.stepper.skipped = None;
        self.infer_next_states(line)?;
        if !self.stepper.next.states().is_empty() {
            return Ok(());
        }
        if let Some(violation) = self.stepper.skipped.take() {
            return Err(violation);
        }

        let belief = self.belief_before(line)?;
        let explainer = self.explainer;
        let mut failure = self.search(line, &belief, |search, _| {
            let causes = search.causes()?;
            Ok(explainer.reject(search, &belief, &causes)?.failure)
        })?;
        failure.event = line.to_string();
        Err(failure)
    }

    /// Learns the fields of a later line.
    pub fn expect(&mut self, line: &Event) -> Result<(), Failure> {
        self.resolve_line(line, self.stepper.initial[0]).map(drop)
    }

    /// Fills [`Stepper::next`] with the states that explain a line without an event.
    pub fn infer_next_states(&mut self, line: &Event) -> Result<(), Failure> {
        let belief = self.belief_before(line)?;
        let (paths, doubt) = self.search(line, &belief, |search, matches| {
            let after = Belief {
                discarded: search
                    .has_guessed(matches)
                    .then_some(belief.reported.hidden),
                ..Belief::default()
            };
            let paths = Vec::from_iter(matches.iter().map(|index| search.steps(*index)));
            Ok((paths, search.doubt(&after, u64::MAX)))
        })?;
        self.log.doubt = self.log.doubt.take().or(doubt);

        let stepper = &mut *self.stepper;
        stepper.next.clear();
        for path in paths {
            let from = belief.states[path.source].checked.clone();
            match stepper.check_steps(from, &path.steps, report(line), &mut ()) {
                Ok(last) => _ = stepper.next.add(&stepper.evaluator, last),
                Err(failure) if stepper.may_skip(&failure) => stepper.skipped = Some(failure),
                Err(failure) => return Err(failure),
            }
        }
        Ok(())
    }

    /// Searches for a line's state with a budget of its own, and passes the matches to `read`.
    fn search<T>(
        &mut self,
        line: &Event,
        belief: &Belief,
        read: impl FnOnce(&mut Search<'_, '_>, &[usize]) -> Result<T, EvalError>,
    ) -> Result<T, Failure> {
        self.matcher
            .budget
            .open(Allowance::default(), &self.stepper.evaluator);

        let focus = Focus::on_everything();
        let mut context = self.matcher.context(self.stepper);
        let goal = Goal::new(&context, report(line), &belief.reported, &[], &focus);
        let mut search = Search::new(&mut context, &goal, &[], Effort::Thorough);

        let result = search
            .run(&belief.states)
            .and_then(|matches| read(&mut search, &matches));
        result.map_err(|error| {
            failures::faulty(&line.to_string(), &error, self.stepper.spec.sources())
        })
    }

    /// Returns the frontier with a line's parts, and the other nodes' parts that it must not change.
    fn belief_before(&mut self, line: &Event) -> Result<Belief, Failure> {
        let mut parts = self.resolve_line(line, self.stepper.initial[0])?;
        let others = self.log.parts.iter();
        parts.extend(others.filter(|part| part.node != state(line).node).cloned());

        // A later line may log any variable, so none can be treated as a history variable.
        let relevant =
            (0..self.stepper.spec.variables().len()).fold(0, |all, index| all | bit(index));
        let (mut observed, mut hidden) = (0, relevant);
        for part in &parts {
            observed |= part.reads;
            if let Observable::Variable(_) = part.observable {
                hidden &= !part.reads;
            }
        }

        let reported = Reported {
            parts,
            observed,
            relevant,
            hidden,
            ..Reported::default()
        };
        Ok(Belief {
            states: self
                .stepper
                .frontier
                .states()
                .iter()
                .map(Hypothesis::new)
                .collect(),
            reported: Rc::new(reported),
            ..Belief::default()
        })
    }

    /// Keeps the states in [`Stepper::next`] that match an event's report. If none does, returns the
    /// differences from the nearest.
    pub fn retain_matching_states(&mut self, line: &Event) -> Result<Option<Vec<String>>, Failure> {
        let mut matching = Vec::new();
        let mut nearest: Option<Vec<String>> = None;
        for position in 0..self.stepper.next.states().len() {
            let checked = self.stepper.next.states()[position].clone();
            let differences = self.compare_line(line, checked.state)?;
            if differences.is_empty() {
                matching.push(checked);
            } else if nearest
                .as_ref()
                .is_none_or(|known| differences.len() < known.len())
            {
                nearest = Some(differences);
            }
        }

        self.stepper.next.replace(&matching);
        Ok(nearest.filter(|_| matching.is_empty()))
    }

    fn compare_line(&mut self, line: &Event, after: StateRef) -> Result<Vec<String>, Failure> {
        let parts = self.resolve_line(line, after)?;

        let (mut differences, explainer) = (Vec::new(), self.explainer);
        for (part, (name, value)) in parts.iter().zip(&state(line).fields) {
            let compared =
                self.matcher
                    .context(self.stepper)
                    .read(part, after, |comparer, word| {
                        if !comparer.matches(value, word) {
                            differences.extend(explainer.differences(
                                comparer,
                                &part.label(),
                                value,
                                word,
                            ));
                        }
                    });
            compared
                .map_err(|error| failures::faulty(name, &error, self.stepper.spec.sources()))?;
        }
        Ok(differences)
    }

    /// Resolves and remembers a line's fields. `sample` shows which variables are indexed by node.
    fn resolve_line(&mut self, line: &Event, sample: StateRef) -> Result<Vec<Part>, Failure> {
        let mut context = self.matcher.context(self.stepper);
        context.initial = sample;

        let NodeState { node, fields, .. } = state(line);
        let mut parts = Vec::new();
        for (name, value) in fields {
            parts.push(context.resolve_field(node, name, value)?);
        }

        self.log.add(&parts);
        Ok(parts)
    }
}

fn report(line: &Event) -> &StateReport {
    line.report.as_ref().expect("the line logs a state")
}

fn state(line: &Event) -> &NodeState {
    &report(line).nodes[0]
}

fn overlap(one: &Part, other: &Part) -> bool {
    let are_separate_entries = one.is_entry && other.is_entry && one.node != other.node;
    one.observable == other.observable && !are_separate_entries
}
