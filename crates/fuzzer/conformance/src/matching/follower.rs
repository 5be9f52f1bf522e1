//! Follows an execution's reports, and goes back when an earlier explanation turns out to be wrong.
//!
//! That can happen in two ways. A greedy search may have guessed the wrong value for something that
//! is not reported, or a power failure may have undone steps whose writes were not synced.

use std::cell::RefCell;
use std::rc::Rc;
use std::sync::Arc;

use modelfuzz_core::state::{FaultAction, MAX_DEBUG_BYTES, Message, OMITTED, StateReport, Trigger};
use modelfuzz_core::trace::{Event, Value};
use modelfuzz_tla::EvalError;

use super::Matcher;
use super::candidate::MAX_SENT;
use super::explainer::{Explainer, Mismatch};
use super::focus::Effort;
use super::focus::Focus;
use super::goal::Goal;
use super::history::Hint;
use super::history::{Belief, Entry, History, Hypotheses, Hypothesis, Path, Paths};
use super::reported::Reported;
use super::search::Search;
use crate::failure::Failure;
use crate::failures;
use crate::observer::StepObserver;
use crate::stepper::Stepper;
use crate::variables::differing_variables;
use crate::variables::variable_names;

/// The memory, in 8-byte words, that a search must allocate before freeing its rejected states pays off.
const MIN_COMPACTED: usize = 1 << 12;

/// A report, and the events that have led up to it.
#[derive(Clone, Copy)]
pub struct Observation<'r> {
    pub report: &'r Arc<StateReport>,
    pub hints: &'r [Hint],
}

impl Entry {
    pub fn observation(&self) -> Observation<'_> {
        Observation {
            report: &self.report,
            hints: &self.hints,
        }
    }
}

/// What follows from a failed search.
enum Setback {
    /// An earlier guess within this focus may have been wrong.
    Reconsider(Focus),
    /// No alternative is left to try.
    Mismatch(Mismatch),
}

impl Search<'_, '_> {
    fn setback(
        &mut self,
        belief: &Belief,
        explainer: &dyn Explainer,
    ) -> Result<Setback, EvalError> {
        let causes = self.causes()?;
        let focus = self.widened_focus(&causes);

        if self.context.is_spent() {
            self.gave_up = true;
        } else if self.effort == Effort::Greedy || focus != *self.goal.focus {
            return Ok(Setback::Reconsider(focus));
        }

        Ok(Setback::Mismatch(explainer.reject(self, belief, &causes)?))
    }
}

fn is_shortened(message: &Message) -> bool {
    matches!(&message.content, Value::Record(fields) if fields.last().is_some_and(|it| it.0 == OMITTED))
}

/// Extends a [`History`].
pub struct StateFollower<'m> {
    pub stepper: &'m mut Stepper,
    pub matcher: &'m Matcher,
    pub explainer: &'static dyn Explainer,
}

impl StateFollower<'_> {
    /// Learns the fields of a report that is still to come.
    pub fn expect(&mut self, history: &mut History, report: &StateReport) -> Result<(), Failure> {
        history.belief.reported = self.resolve(history, report)?;
        Ok(())
    }

    /// Follows a state report, or keeps an event as a hint for the next report.
    ///
    /// # Errors
    ///
    /// Fails if no spec steps explain the report, if a step violates a property, or if a limit
    /// prevents a verdict.
    pub fn follow(
        &mut self,
        history: &mut History,
        event: &Event,
        observer: &mut dyn StepObserver,
    ) -> Result<(), Failure> {
        let Some(report) = &event.report else {
            history
                .hints
                .extend(self.stepper.hint(self.matcher, event)?);
            return Ok(());
        };
        if self.matcher.network.is_some() && report.sent.len() > MAX_SENT {
            return Err(Failure::from_setup_error(format!(
                "a node sent {} spec messages in one step, but at most {MAX_SENT} can be matched\n\
                 help: limit the size of its batches",
                report.sent.len()
            )));
        }

        if self.matcher.network.is_some() && report.sent.iter().any(is_shortened) {
            return Err(Failure::from_setup_error(format!(
                "a message's `Debug` output is longer than {} KiB, so it cannot be matched\n\
                 help: implement `Node::describe`, and leave out the payload",
                MAX_DEBUG_BYTES >> 10
            )));
        }

        let hints = &std::mem::take(&mut history.hints);
        self.matcher
            .budget
            .open(history.allowance, &self.stepper.evaluator);
        let seen = Observation { report, hints };
        let result = match self.extend(history, seen, observer) {
            Ok(Some(mismatch)) => self.judge(history, seen, mismatch, observer),
            other => other.map(drop),
        };
        let result = result.and_then(|()| self.check_urgency(history, report));
        history.allowance = self.matcher.budget.close(&self.stepper.evaluator);

        let states = &history.belief.states;
        self.stepper
            .frontier
            .replace(states.iter().map(|state| &state.checked));
        self.stepper.path.follow(&states[0].checked);

        match self.matcher.flaw.take() {
            Some(flaw) => Err(Failure::from_setup_error(flaw.explanation().to_owned())),
            None => result,
        }
    }

    /// Turns a mismatch into a failure with the help that it calls for, unless a last attempt resolves it.
    fn judge(
        &mut self,
        history: &mut History,
        seen: Observation<'_>,
        mismatch: Mismatch,
        observer: &mut dyn StepObserver,
    ) -> Result<(), Failure> {
        let (mut failure, explainer) = (mismatch.failure, self.explainer);
        if failure.is_setup_error() || self.matcher.known.position(&failure.signature).is_some() {
            return Err(failure);
        }

        let mut context = self.matcher.context(self.stepper);
        let reported = &history.belief.reported;
        let unreported = reported.hidden | !reported.observed;
        if let Some(variable) = context.unnamed_variable(&seen.report.sent, unreported) {
            let name = &self.stepper.spec.variables()[variable];
            return Err(Failure::from_setup_error(format!(
                "a node sends a message that the spec keeps in `{name}`, which is not a message variable\n\
                 help: {}, or skip such messages in `Node::spec_messages`",
                (self.matcher.settings).advise(
                    &format!(".message_variable(\"{name}\")"),
                    &format!("--message-variable={name}")
                )
            )));
        }

        if let Some(read) = mismatch.remote_read {
            failure = explainer.qualify(self, history, seen, failure, &read);
        }
        if failure.is_undecided() {
            return Err(failure);
        }

        if self.reconsider_held_messages(history, seen, observer)? {
            return Ok(());
        }

        if let Some(help) = explainer.advise(self, history, seen, &failure, &mismatch.omitted) {
            failure.reason = format!("{}\n{help}", failure.reason.trim_end());
        }
        Err(failure)
    }

    /// Explains a report, and goes back if necessary. Returns the mismatch if nothing helps.
    pub fn extend(
        &mut self,
        history: &mut History,
        seen: Observation<'_>,
        observer: &mut dyn StepObserver,
    ) -> Result<Option<Mismatch>, Failure> {
        let mut effort = Effort::Greedy;
        loop {
            if self.undo_unsynced(history, seen, effort, observer)? {
                return Ok(None);
            }

            let (mut setback, explainer) = (None, self.explainer);
            let examine = |search: &mut Search<'_, '_>, belief: &Belief| {
                setback = Some(search.setback(belief, explainer)?);
                Ok(())
            };
            if self.advance_or(history, seen, effort, observer, examine)? {
                return Ok(None);
            }

            match setback.expect("the search has failed") {
                Setback::Reconsider(focus) => self.reconsider(history, focus)?,
                Setback::Mismatch(mismatch) => return Ok(Some(mismatch)),
            }
            effort = Effort::Thorough;
        }
    }

    /// Tries to explain all reports with other messages in the acting node's hands. It may have sent one to
    /// itself long before it needed it, or kept one that the spec could discard. A spec often allows endless
    /// such steps, so this is a last attempt with a small budget.
    fn reconsider_held_messages(
        &mut self,
        history: &mut History,
        seen: Observation<'_>,
        observer: &mut dyn StepObserver,
    ) -> Result<bool, Failure> {
        let (Some(_), [state]) = (self.matcher.network, &seen.report.nodes[..]) else {
            return Ok(false);
        };

        let mut focus = Focus::clone(&history.focus);
        focus.holder = state.node.to_node();
        let mut trial = history.restarted(focus);

        let size = self.stepper.evaluator.size();
        let conforms = self.matcher.budget.attempt(|| {
            Ok(
                self.replay(&mut trial, history, &[], Effort::Thorough) == Ok(true)
                    && self.advance(&mut trial, seen, Effort::Thorough, observer)?,
            )
        });

        if conforms? {
            // A later mismatch starts again from the cheaper focus.
            (trial.focus, trial.reconsidered) = (history.focus.clone(), 0);
            *history = trial;
            return Ok(true);
        }

        self.stepper.evaluator.truncate(size);
        Ok(false)
    }

    /// Tries to explain a restart as if the node had never taken its last steps, because the spec has no
    /// step that forgets a write.
    fn undo_unsynced(
        &mut self,
        history: &mut History,
        seen: Observation<'_>,
        effort: Effort,
        observer: &mut dyn StepObserver,
    ) -> Result<bool, Failure> {
        let unsynced = history.unsynced_entries(seen.report);
        for kept in 0..unsynced.len() {
            let size = self.stepper.evaluator.size();
            let mut undone = history.before(unsynced[kept]);
            if self.replay(&mut undone, history, &unsynced[kept..], effort)?
                && self.advance(&mut undone, seen, effort, observer)?
            {
                *history = undone;
                return Ok(true);
            }
            self.stepper.evaluator.truncate(size);
        }
        Ok(false)
    }

    /// Explains all reports again, this time keeping every state that fits them and differs within `focus`.
    fn reconsider(&mut self, history: &mut History, focus: Focus) -> Result<(), Failure> {
        if focus != *history.focus {
            (history.focus, history.reconsidered) = (Rc::new(focus), 0);
        }

        let mut thorough = match history.reconsidered {
            0 => history.restarted(Focus::clone(&history.focus)),
            position => history.before(position),
        };

        let size = self.stepper.evaluator.size();
        if self.replay(&mut thorough, history, &[], Effort::Thorough)? {
            *history = thorough;
            return Ok(());
        }

        let is_spent = self.matcher.budget.is_spent(&self.stepper.evaluator);
        self.stepper.evaluator.truncate(size);

        // The one explanation that is known to work was among the discarded ones.
        let mut focus = Focus::clone(&history.focus);
        if !is_spent && focus.variables != u64::MAX {
            focus.variables = u64::MAX;
            return self.reconsider(history, focus);
        }

        let hidden = history.belief.reported.hidden & focus.all_variables();
        history.belief.discarded = thorough.belief.discarded.or(Some(hidden));
        self.matcher.budget.reserve_for_explanation();
        Ok(())
    }

    /// Extends a prefix of `original` with its remaining reports, except those at `undone`. Returns
    /// false if one of them can no longer be explained.
    fn replay(
        &mut self,
        prefix: &mut History,
        original: &History,
        undone: &[usize],
        effort: Effort,
    ) -> Result<bool, Failure> {
        let entries = original.entries.iter().enumerate();
        for (position, entry) in entries.skip(prefix.entries.len()) {
            if entry.is_undone || undone.contains(&position) {
                prefix.reconsidered += usize::from(prefix.reconsidered == position);
                prefix.entries.push(Rc::new(Entry {
                    before: prefix.belief.clone(),
                    is_undone: true,
                    fates: RefCell::default(),
                    ..Entry::clone(entry)
                }));
            } else if !self.advance(prefix, entry.observation(), effort, &mut ())? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Explains a report from the current states. Returns false, and changes nothing, if that fails.
    pub fn advance(
        &mut self,
        history: &mut History,
        seen: Observation<'_>,
        effort: Effort,
        observer: &mut dyn StepObserver,
    ) -> Result<bool, Failure> {
        self.advance_or(history, seen, effort, observer, |_, _| Ok(()))
    }

    /// Like [`StateFollower::advance`], but shows a failed search to `examine`.
    fn advance_or(
        &mut self,
        history: &mut History,
        seen: Observation<'_>,
        effort: Effort,
        observer: &mut dyn StepObserver,
        examine: impl FnOnce(&mut Search<'_, '_>, &Belief) -> Result<(), EvalError>,
    ) -> Result<bool, Failure> {
        let Observation { report, hints } = seen;
        self.admit_forgeries(&mut history.belief, report)?;

        let mut after = Belief {
            states: Hypotheses::new(),
            reported: self.resolve(history, report)?,
            unsent: history.belief.unsent.clone(),
            ..history.belief
        };

        let (position, mut extra_copies) = (history.entries.len(), 0);
        let fault = FaultAction::from_trigger(&report.trigger);
        if fault.is_some_and(|fault| fault.affects_network() && !self.matcher.models(fault))
            && hints.is_empty()
        {
            after.states = history.belief.states.clone();
        } else {
            let mut resent = 0;
            if self.matcher.counts_copies() {
                history.sent.truncate(position);
                resent = history.sent.add(position, &report.sent);
            }

            let paths = self.find_paths(history, (seen, resent), effort, &mut after, examine);
            let paths = paths.map_err(|error| self.faulty(report, &error))?;
            let Some(first) = paths.first() else {
                return Ok(false);
            };

            for (name, was_sent) in after.unsent.evidence.drain(..) {
                *history.unsent.entry(name).or_default() |= was_sent;
            }
            self.take_note(history, report, first);
            extra_copies = first.extra_copies;
            after.states = self.check_paths(&history.belief, paths, report, observer)?;
        }

        if effort == Effort::Thorough && history.reconsidered == history.entries.len() {
            history.reconsidered += 1;
        }
        history.entries.push(Rc::new(Entry {
            report: report.clone(),
            hints: hints.to_vec(),
            reported: after.reported.clone(),
            before: std::mem::replace(&mut history.belief, after),
            is_undone: false,
            extra_copies,
            fates: RefCell::default(),
        }));
        Ok(true)
    }

    /// Returns the paths to keep, with the most likely one first.
    fn find_paths(
        &mut self,
        history: &History,
        (seen, resent): (Observation<'_>, u128),
        effort: Effort,
        after: &mut Belief,
        examine: impl FnOnce(&mut Search<'_, '_>, &Belief) -> Result<(), EvalError>,
    ) -> Result<Paths, EvalError> {
        let limit = match effort {
            Effort::Greedy => history.belief.states.len(),
            Effort::Thorough => self.stepper.max_frontier.max(history.belief.states.len()),
        };

        let size = self.stepper.evaluator.size();
        let mut context = self.matcher.context(self.stepper);
        let mut goal = Goal::new(
            &context,
            seen.report,
            &after.reported,
            seen.hints,
            &history.focus,
        );
        goal.resent = resent;
        if effort == Effort::Greedy
            && let Some(path) = goal.direct_path(&mut context, history)?
        {
            return Ok(self.compact(size, Paths::from([path])));
        }

        let mut search = Search::new(&mut context, &goal, &history.entries, effort);
        let matches = search.run(&history.belief.states)?;

        match matches.first() {
            Some(best) => search.track_unsent(*best, &mut after.unsent)?,
            None => examine(&mut search, &history.belief)?,
        }

        if effort == Effort::Thorough {
            after.cut_hidden_steps |= search.cut_hidden_steps;
            after.unseen_choices = search.unseen_choices(&matches, after.unseen_choices);
            let has_new_choice = after.unseen_choices != history.belief.unseen_choices;
            if (has_new_choice || matches.len() > history.belief.states.len())
                && search.is_undeclared_call()
            {
                after.guessed_call.get_or_insert(history.entries.len());
            }
            if matches.len() > limit || search.gave_up || search.has_guessed(&matches) {
                let states = matches.iter().map(|index| search.candidates[*index].state);
                let differing = differing_variables(search.context.evaluator, states);
                let tracked = !after.reported.hidden | history.focus.all_variables();
                after
                    .discarded
                    .get_or_insert(differing & after.reported.relevant & tracked);
            }
        }

        let mut paths =
            Paths::from_iter(matches.iter().take(limit).map(|index| search.steps(*index)));
        if let Some(first) = paths.first_mut() {
            first.handled = search.handled_kinds(matches[0], &history.handled);
        }
        Ok(self.compact(size, paths))
    }

    /// Frees the memory beyond `size` that the paths do not need.
    fn compact(&mut self, size: usize, mut paths: Paths) -> Paths {
        let evaluator = &mut self.stepper.evaluator;
        if evaluator.size() > size + MIN_COMPACTED {
            let steps = paths.iter_mut().flat_map(|path| &mut path.steps);
            evaluator.compact(size, &mut Vec::from_iter(steps.map(|(_, state)| state)));
        }
        paths
    }

    /// Checks the properties along each path. The observer sees only the first one.
    fn check_paths(
        &mut self,
        before: &Belief,
        paths: Paths,
        report: &StateReport,
        observer: &mut dyn StepObserver,
    ) -> Result<Hypotheses, Failure> {
        let mut states = Hypotheses::new();
        for path in paths {
            let from = before.states[path.source].checked.clone();
            let observer = if states.is_empty() {
                &mut *observer
            } else {
                &mut ()
            };
            states.push(Hypothesis {
                checked: self
                    .stepper
                    .check_steps(from, &path.steps, report, observer)?,
                variant: path.variant,
                held: path.held,
                omitted: path.omitted,
            });
        }
        Ok(states)
    }

    /// Records what the verdict must say about an explanation.
    fn take_note(&mut self, history: &mut History, report: &StateReport, path: &Path) {
        history
            .tolerated
            .extend(path.omitted.iter().filter_map(|it| it.accepted));

        for (kind, handled) in &path.handled {
            history
                .handled
                .entry(kind.clone())
                .or_default()
                .add(*handled);
        }

        let source = history.belief.states[path.source].checked.state;
        let state = path.steps.last().map_or(source, |(_, state)| *state);
        let mut context = self.matcher.context(self.stepper);
        let vanished = context.vanished_fields(history, report, state);
        history.vanished.extend(vanished);
        context.note_omitted_fields(report, state);

        // Nothing tells such a report's faults from its other steps.
        if report.trigger == Trigger::Unknown {
            return;
        }

        // After a power failure, ordinary steps may repeat the writes that have survived.
        let is_recovery = matches!(report.trigger, Trigger::Restart { unsynced: 0, .. })
            && history.reverts_a_field(report)
            && !self.matcher.models_crashes()
            && !path
                .steps
                .iter()
                .any(|(name, _)| self.matcher.fault_like.contains(name));
        for (position, (name, _)) in path.steps.iter().enumerate() {
            if (is_recovery && position == 0) || self.matcher.fault_like.contains(name) {
                history.undeclared_faults.insert(name.clone());
            }
        }
    }

    fn resolve(
        &mut self,
        history: &History,
        report: &StateReport,
    ) -> Result<Rc<Reported>, Failure> {
        let mut context = self.matcher.context(self.stepper);
        context.resolve(&history.belief.reported, report)
    }

    pub(super) fn faulty(&self, report: &StateReport, error: &EvalError) -> Failure {
        failures::faulty(&report.to_string(), error, self.stepper.spec.sources())
    }
}

/// Liveness.
impl StateFollower<'_> {
    /// Turns a liveness failure into a setup error if it may be due to a step or a value that the
    /// reports do not show.
    pub fn confirm_liveness_failure(&mut self, mut history: History, failure: Failure) -> Failure {
        self.matcher
            .budget
            .open(history.allowance, &self.stepper.evaluator);

        match self.uncertain_variables(&mut history) {
            Ok(0) => failure,
            Ok(variables) => {
                let names = variable_names(&self.stepper.spec, variables).join(", ");
                let doubt = format!(
                    "the reports do not determine {names}\n\
                     help: report more state, or remove the liveness property or fairness condition"
                );
                failures::undecided(&failure, &doubt)
            }
            Err(error) => error,
        }
    }

    fn uncertain_variables(&mut self, history: &mut History) -> Result<u64, Failure> {
        let mut focus = Focus::clone(&history.focus);
        (focus.variables, focus.observed) = (u64::MAX, history.belief.reported.observed);
        self.reconsider(history, focus)?;

        let belief = &history.belief;
        let states = belief.states.iter().map(|state| state.checked.state);
        let mut uncertain =
            differing_variables(&self.stepper.evaluator, states) | belief.discarded.unwrap_or(0);

        // The search postpones a step that no report shows, although the system may have taken it.
        let report = StateReport {
            trigger: Trigger::Local,
            ..StateReport::default()
        };
        let mut context = self.matcher.context(self.stepper);
        let goal = Goal::new(&context, &report, &belief.reported, &[], &history.focus);
        let mut search = Search::new(&mut context, &goal, &history.entries, Effort::Greedy);
        let successors = search
            .run(&belief.states)
            .and_then(|_| search.successors(0, !belief.reported.transport));

        let first = belief.states[0].checked.state;
        for (_, state) in successors.map_err(|error| self.faulty(&report, &error))? {
            let changed = self.stepper.evaluator.changed_variables(first, state);
            if changed & (belief.reported.observed | belief.reported.transport) == 0 {
                uncertain |= changed;
            }
        }
        Ok(uncertain & belief.reported.relevant)
    }
}
