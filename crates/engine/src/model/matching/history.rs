//! Follows an execution's reports, and goes back when an earlier explanation turns out to be wrong.
//!
//! That can happen in two ways. A greedy search may have guessed the wrong value for something that
//! is not reported, or a power failure may have undone steps whose writes were not synced.

use std::rc::Rc;
use std::sync::Arc;

use modelfuzz_core::state::{StateReport, Trigger};
use modelfuzz_core::trace::Value;
use modelfuzz_tla::EvalError;
use modelfuzz_tla::fast::StateRef;

use super::actions::FaultAction;
use super::fields::{Part, Reported};
use super::goal::Goal;
use super::hints::Hint;
use super::search::{Effort, Search};
use super::{Matcher, limits};
use crate::failure::Failure;
use crate::model::frontier::CheckedState;
use crate::model::{Model, failures};
use crate::observer::Observer;

/// The spec states that explain the reports up to some point.
#[derive(Clone, Debug, Default)]
pub(super) struct Belief {
    pub states: Vec<CheckedState>,
    pub reported: Rc<Reported>,
    /// If a limit has discarded some states, the variables in which they differed.
    pub discarded: Option<u64>,
    /// Whether more hidden steps than the bound allows would have led to further states.
    pub cut_hidden_steps: bool,
}

/// A report that has been explained.
#[derive(Clone, Debug)]
pub(super) struct Entry {
    pub report: Arc<StateReport>,
    pub hints: Vec<Hint>,
    pub before: Belief,
    /// Whether a power failure has undone the report's steps.
    pub is_undone: bool,
}

impl Entry {
    /// Returns the value that was reported for a part, unless the report has been undone.
    pub fn value(&self, part: &Part) -> Option<&Value> {
        let state = self
            .report
            .nodes
            .iter()
            .find(|state| state.node == part.node)?;
        let (_, value) = state.fields.iter().find(|(name, _)| *name == part.name)?;
        (!self.is_undone).then_some(value)
    }
}

/// The reports of one execution.
#[derive(Clone, Debug, Default)]
pub struct History {
    pub(super) entries: Vec<Rc<Entry>>,
    pub(super) belief: Belief,
    pub(super) effort: Effort,
    /// The variables that had been observed when the reports were last reconsidered.
    pub(super) considered: u64,
    /// The events since the last report.
    pub(super) hints: Vec<Hint>,
}

/// The steps from one of a belief's states, given by its index, to a state that explains a report.
pub(super) type Path = (usize, Vec<(Rc<str>, StateRef)>);

impl Search<'_, '_> {
    /// Returns the steps that lead to a candidate.
    pub fn steps(&self, index: usize) -> Path {
        let path = self.path(index);
        let candidates = path.iter().map(|index| &self.candidates[*index]);
        let steps = candidates.filter_map(|next| Some((next.step.clone()?.1, next.state)));
        (path[0], steps.collect())
    }
}

impl History {
    /// Returns the history as it was before the entry at `position`.
    fn before(&self, position: usize) -> History {
        let entry = self.entries.get(position);
        History {
            entries: self.entries[..position].to_vec(),
            belief: entry.map_or(&self.belief, |entry| &entry.before).clone(),
            effort: self.effort,
            considered: self.considered,
            hints: Vec::new(),
        }
    }

    /// Lists the entries that the crash before a restart may have undone, oldest first.
    fn unsynced_entries(&self, restart: &StateReport) -> Vec<usize> {
        let (Trigger::Restart { unsynced }, [state]) = (&restart.trigger, &restart.nodes[..])
        else {
            return Vec::new();
        };

        let is_own = |position: &usize| {
            let report = &self.entries[*position].report;
            report.trigger != Trigger::Crash
                && report.nodes.iter().any(|own| own.node == state.node)
        };
        let mut positions =
            Vec::from_iter((0..self.entries.len()).rev().filter(is_own).take(*unsynced));
        positions.reverse();
        positions
    }
}

impl Model {
    /// Adds a report to the history.
    ///
    /// # Errors
    ///
    /// Fails if no spec steps explain the report, if a step violates a property, or if a limit
    /// prevents a verdict.
    pub(super) fn extend_history(
        &mut self,
        matcher: &Matcher,
        history: &mut History,
        report: &Arc<StateReport>,
        observer: &mut dyn Observer,
    ) -> Result<(), Failure> {
        let hints = std::mem::take(&mut history.hints);

        loop {
            // The spec has no step that forgets a write, so pretend that the node never acted.
            let unsynced = history.unsynced_entries(report);
            for kept in 0..unsynced.len() {
                let mut undone = history.before(unsynced[kept]);
                if self.replay(matcher, &mut undone, history, &unsynced[kept..])?
                    && self.advance(matcher, &mut undone, report, &hints, Some(observer))?
                {
                    *history = undone;
                    return Ok(());
                }
            }

            if self.advance(matcher, history, report, &hints, Some(observer))? {
                return Ok(());
            }

            let reported = self
                .context(matcher)
                .resolve(&history.belief.reported, report)?;
            if !self.reconsider(matcher, history, reported.observed)? {
                return Err(self.reject(matcher, history, report, &hints));
            }
        }
    }

    /// Explains all reports again, this time keeping every state that fits them. Returns false if
    /// that has already been done for these observed variables.
    pub(super) fn reconsider(
        &mut self,
        matcher: &Matcher,
        history: &mut History,
        observed: u64,
    ) -> Result<bool, Failure> {
        if history.effort == Effort::Thorough && history.considered == observed {
            return Ok(false);
        }
        history.effort = Effort::Thorough;
        history.considered = observed;

        // A variable that is reported late must not count as a history variable until then.
        let mut thorough = history.before(0);
        thorough.belief.reported = Rc::new(Reported {
            parts: thorough.belief.reported.parts.clone(),
            observed,
            ..Reported::default()
        });

        if self.replay(matcher, &mut thorough, history, &[])? {
            *history = thorough;
        } else {
            // The one explanation that is known to work was among the discarded ones.
            let hidden = history.belief.reported.hidden;
            history.belief.discarded = thorough.belief.discarded.or(Some(hidden));
        }
        Ok(true)
    }

    /// Extends a prefix of `original` with its remaining reports, except those at `undone`. Returns
    /// false if one of them can no longer be explained.
    fn replay(
        &mut self,
        matcher: &Matcher,
        prefix: &mut History,
        original: &History,
        undone: &[usize],
    ) -> Result<bool, Failure> {
        for (position, entry) in original
            .entries
            .iter()
            .enumerate()
            .skip(prefix.entries.len())
        {
            if entry.is_undone || undone.contains(&position) {
                prefix.entries.push(Rc::new(Entry {
                    before: prefix.belief.clone(),
                    is_undone: true,
                    ..Entry::clone(entry)
                }));
            } else if !self.advance(matcher, prefix, &entry.report, &entry.hints, None)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Explains a report from the current states. Returns false, and changes nothing, if that fails.
    fn advance(
        &mut self,
        matcher: &Matcher,
        history: &mut History,
        report: &Arc<StateReport>,
        hints: &[Hint],
        mut observer: Option<&mut (dyn Observer + '_)>,
    ) -> Result<bool, Failure> {
        let mut after = Belief {
            states: Vec::new(),
            reported: self
                .context(matcher)
                .resolve(&history.belief.reported, report)?,
            ..history.belief
        };

        let fault = FaultAction::from_trigger(&report.trigger);
        if fault.is_some_and(|fault| fault.affects_network() && !matcher.models(fault))
            && hints.is_empty()
        {
            after.states = history.belief.states.clone();
        } else {
            let paths = self.find_paths(matcher, history, report, hints, &mut after);
            let paths = paths.map_err(|error| {
                failures::faulty(&report.to_string(), &error, self.spec.sources())
            })?;

            for (path, variant) in paths {
                // Observers see only the most likely explanation.
                let last =
                    self.check_path(&history.belief.states, &path, report, observer.take())?;
                after.states.push(CheckedState { variant, ..last });
            }
        }
        if after.states.is_empty() {
            return Ok(false);
        }

        history.entries.push(Rc::new(Entry {
            report: report.clone(),
            hints: hints.to_vec(),
            before: std::mem::replace(&mut history.belief, after),
            is_undone: false,
        }));
        Ok(true)
    }

    /// Returns the paths to keep, each with its [`CheckedState::variant`].
    fn find_paths(
        &mut self,
        matcher: &Matcher,
        history: &History,
        report: &StateReport,
        hints: &[Hint],
        after: &mut Belief,
    ) -> Result<Vec<(Path, u64)>, EvalError> {
        let limit = match history.effort {
            Effort::Greedy => history.belief.states.len(),
            Effort::Thorough => self.max_frontier.max(history.belief.states.len()),
        };

        let size = self.evaluator.size();
        let mut context = self.context(matcher);
        let goal = Goal::new(&context, report, &after.reported, hints);
        let mut search = Search::new(&mut context, &goal, &history.entries, history.effort);
        let matches = search.run(&history.belief.states)?;

        if history.effort == Effort::Thorough
            && (matches.len() > limit || search.gave_up || search.has_guessed(&matches))
        {
            let states = matches.iter().map(|index| search.candidates[*index].state);
            let differing = limits::differing_variables(search.context.evaluator, states);
            after
                .discarded
                .get_or_insert(differing & after.reported.relevant);
        }

        after.cut_hidden_steps |= history.effort == Effort::Thorough && search.cut_hidden_steps;

        let mut paths = Vec::new();
        for index in matches.into_iter().take(limit) {
            paths.push((search.steps(index), search.candidates[index].variant));
        }

        if paths.is_empty() {
            self.evaluator.truncate(size);
        }
        Ok(paths)
    }

    /// Checks the properties after every step of a path, and returns its last state.
    pub(super) fn check_path(
        &mut self,
        sources: &[CheckedState],
        (source, steps): &Path,
        report: &StateReport,
        mut observer: Option<&mut (dyn Observer + '_)>,
    ) -> Result<CheckedState, Failure> {
        let actor = report.nodes.first().and_then(|state| state.node.to_node());

        let mut from = sources[*source].clone();
        for (action, state) in steps {
            let mut to = self.check_state(*state, Some(&from), action)?;
            if let Some(observer) = &mut observer {
                observer.inferred(action, actor);
                observer.visit(self.visit(action, &from, &to));
            }
            if !self.requirements.is_empty() {
                to.last_step = Some(self.path.add_step(&from));
            }
            from = to;
        }
        Ok(from)
    }
}
