//! Matches the states in a log.
//!
//! A log may be endless, so there is no history to go back to. Instead, every search is thorough and
//! all its matches join the frontier, which the caller may trim or replace between lines.

use std::rc::Rc;

use modelfuzz_core::state::{NodeState, STATE_EVENT, StateReport};
use modelfuzz_core::trace::Event;
use modelfuzz_tla::fast::{StateRef, bit};

use super::Matcher;
use super::fields::{Observable, Part, Reported};
use super::goal::Goal;
use super::history::{Belief, History};
use super::mismatch::diff_lines;
use super::search::{Effort, Search};
use crate::failure::Failure;
use crate::model::{Model, failures};

/// What the earlier lines of a log imply, apart from the frontier.
#[derive(Default)]
pub struct Logged {
    /// The parts that have been logged, each with the last node that did so.
    parts: Vec<Part>,
    doubt: Option<String>,
}

impl Logged {
    fn add(&mut self, parts: &[Part]) {
        for part in parts {
            self.parts.retain(|known| !overlap(known, part));
            self.parts.push(part.clone());
        }
    }
}

impl Model {
    /// Follows a log line. A [`STATE_EVENT`] takes any steps that lead to its report. Any other event
    /// takes only its own step, which must lead to its report if it has one.
    ///
    /// # Errors
    ///
    /// Fails like [`Model::step`]. See also [`Model::log_doubt`].
    pub fn follow_line(&mut self, line: &Event) -> Result<(), Failure> {
        if line.name != STATE_EVENT {
            return self.advance_frontier(line, &mut ());
        }

        self.add_internal_steps(&mut ())?;
        self.skipped = None;
        self.infer_next_states(line)?;
        if !self.next.states().is_empty() {
            return self.enter_next_states(line);
        }
        if let Some(violation) = self.skipped.take() {
            return Err(violation);
        }

        let matcher = self.log_matcher()?;
        let history = History {
            belief: self.belief_before(line)?,
            ..History::default()
        };
        Err(Failure {
            event: line.to_string(),
            ..self.reject(&matcher, &history, report(line), &[])
        })
    }

    /// Announces a later line, so that no other node's line can change the state that it logs.
    ///
    /// # Errors
    ///
    /// Fails if a state function in the line cannot be evaluated.
    pub fn expect_line(&mut self, line: &Event) -> Result<(), Failure> {
        if line.name == STATE_EVENT {
            self.resolve_line(line, self.initial[0])?;
        }
        Ok(())
    }

    /// Describes the limit, if any, that may have kept matching states out of the frontier. A line
    /// that fails afterwards may still be correct.
    pub fn log_doubt(&self) -> Option<&str> {
        self.logged.as_ref()?.doubt.as_deref()
    }

    /// Fills `self.next` with the states that explain a line without an event.
    pub(in crate::model) fn infer_next_states(&mut self, line: &Event) -> Result<(), Failure> {
        let matcher = self.log_matcher()?;
        let belief = self.belief_before(line)?;

        let mut context = self.context(&matcher);
        let goal = Goal::new(&context, report(line), &belief.reported, &[]);
        let mut search = Search::new(&mut context, &goal, &[], Effort::Thorough);
        let matches = search.run(&belief.states).map_err(|error| {
            failures::faulty(&line.to_string(), &error, search.context.spec.sources())
        })?;

        let after = Belief {
            discarded: search
                .has_guessed(&matches)
                .then_some(belief.reported.hidden),
            ..Belief::default()
        };
        let paths = Vec::from_iter(matches.into_iter().map(|index| search.steps(index)));
        if let Some(doubt) = search.doubt(&after) {
            self.logged().doubt.get_or_insert(doubt);
        }

        self.next.clear();
        for path in paths {
            match self.check_path(&belief.states, &path, report(line), None) {
                Ok(last) => _ = self.next.add(&self.evaluator, last),
                Err(failure) if self.may_skip(&failure) => self.skipped = Some(failure),
                Err(failure) => return Err(failure),
            }
        }
        Ok(())
    }

    /// Returns the frontier with a line's parts, and the other nodes' parts that it must not change.
    fn belief_before(&mut self, line: &Event) -> Result<Belief, Failure> {
        let mut parts = self.resolve_line(line, self.initial[0])?;
        let others = self.logged().parts.iter();
        parts.extend(others.filter(|part| part.node != state(line).node).cloned());

        // A later line may log any variable, so none can be treated as a history variable.
        let relevant = (0..self.spec.variables().len()).fold(0, |all, index| all | bit(index));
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
            states: self.frontier.states().to_vec(),
            reported: Rc::new(reported),
            ..Belief::default()
        })
    }

    /// Keeps the states in `self.next` that match an event's report, if it has one. If none does,
    /// returns the differences from the nearest.
    pub(in crate::model) fn retain_logged_state(
        &mut self,
        line: &Event,
    ) -> Result<Option<Vec<String>>, Failure> {
        if line.report.is_none() {
            return Ok(None);
        }

        let mut matching = Vec::new();
        let mut nearest: Option<Vec<String>> = None;
        for position in 0..self.next.states().len() {
            let checked = self.next.states()[position].clone();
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

        self.next.replace(&matching);
        Ok(nearest.filter(|_| matching.is_empty()))
    }

    fn compare_line(&mut self, line: &Event, after: StateRef) -> Result<Vec<String>, Failure> {
        let matcher = self.log_matcher()?;
        let parts = self.resolve_line(line, after)?;

        let mut differences = Vec::new();
        for (part, (name, value)) in parts.iter().zip(&state(line).fields) {
            let compared = self.context(&matcher).read(part, after, |comparer, word| {
                if !comparer.matches(value, word) {
                    differences.extend(diff_lines(comparer, &part.label(), value, word));
                }
            });
            compared.map_err(|error| failures::faulty(name, &error, self.spec.sources()))?;
        }
        Ok(differences)
    }

    /// Resolves and remembers a line's fields. `sample` shows which variables are indexed by node.
    fn resolve_line(&mut self, line: &Event, sample: StateRef) -> Result<Vec<Part>, Failure> {
        let matcher = self.log_matcher()?;
        let mut context = self.context(&matcher);
        context.initial = sample;

        let NodeState { node, fields, .. } = state(line);
        let mut parts = Vec::new();
        for (name, value) in fields {
            parts.push(context.resolve_field(node, name, value)?);
        }

        self.logged().add(&parts);
        Ok(parts)
    }

    fn logged(&mut self) -> &mut Logged {
        self.logged.get_or_insert_default()
    }

    /// Returns the matcher, after recording that its values come from a log.
    fn log_matcher(&mut self) -> Result<Rc<Matcher>, Failure> {
        self.logged();
        self.matcher()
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
