//! Generates a candidate's successors, with the most promising actions first.

use std::rc::Rc;

use modelfuzz_core::state::{FaultAction, Trigger};
use modelfuzz_tla::fast::Word;
use modelfuzz_tla::hash::mix;
use modelfuzz_tla::{ActionId, EvalError};
use smallvec::SmallVec;

use super::actions::Action;
use super::arguments::Arguments;
use super::candidate::{Candidate, Omission, Sequel};
use super::deliveries::Evaluation;
use super::focus::Effort;
use super::history::Hint;
use super::history::HintedSteps;
use super::rating::StepKind;
use super::search::Inbox;
use super::search::{Search, Stage};

/// What evaluating an action has added to the search.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Added {
    Nothing,
    Steps,
    /// A step that only sends expected messages. The order of such steps does not matter.
    Send,
}

impl Search<'_, '_> {
    pub fn run_stage(&mut self, index: usize, stage: Stage) -> Result<(), EvalError> {
        match stage {
            Stage::Hint => self.take_hint(index, stage),
            Stage::Progress(first) => self.make_progress(index, first),
            Stage::Detours | Stage::EarlierMessages => self.take_detours(index, stage),
        }
    }

    fn take_hint(&mut self, index: usize, stage: Stage) -> Result<(), EvalError> {
        let hints = self.goal.hints;
        let Some(hint) = hints.get(hints.len() - self.candidates[index].hints_left) else {
            return Ok(());
        };

        let name = Rc::from(&*hint.event.name);
        for (action, arguments, mut kind) in self.hinted_steps(index, hint, stage.inbox())? {
            kind.is_hinted = true;
            self.expand(index, stage, (action, &name), &arguments, kind)?;
        }
        Ok(())
    }

    /// Returns the actions that a hint allows, with their arguments.
    pub fn hinted_steps(
        &mut self,
        index: usize,
        hint: &Hint,
        scope: Inbox,
    ) -> Result<Vec<(ActionId, Arguments, StepKind)>, EvalError> {
        let actions = match &hint.steps {
            HintedSteps::Actions(actions) => actions,
            HintedSteps::Operator(id, arguments) => {
                let arguments = Arguments(arguments[..].into());
                let kind = StepKind {
                    inspects_messages: true,
                    ..StepKind::default()
                };
                return Ok(vec![(*id, arguments, kind)]);
            }
        };

        let inbox = self.inbox(index, scope);
        let mut steps = Vec::new();
        for (number, pins) in actions {
            let action = &self.context.matcher.actions[*number];
            if !action.operations.is_empty() && !self.has_call_for(index, action) {
                continue;
            }

            let mut arguments = self.arguments(*number, inbox)?;
            for (parameter, literal) in pins {
                let reading = self.read_field(index, hint, &action.disjunct.parameters[*parameter]);
                arguments.pin(*parameter, reading.unwrap_or(*literal));
            }

            steps.push((action.disjunct.id, arguments, self.kind(action)));
        }
        Ok(steps)
    }

    /// Evaluates actions until one gets closer, and leaves the others for later.
    fn make_progress(&mut self, index: usize, first: usize) -> Result<(), EvalError> {
        let matcher = self.context.matcher;
        let candidate = &self.candidates[index];
        let wanted = self.goal.wanted_variables(self.context, candidate);
        let has_input = candidate.unhandled > 0;
        let may_release = candidate.staged.expected != 0 || candidate.sequel == Sequel::Release;
        let inbox = self.inbox(index, Inbox::Current);

        // A node usually handles its input and updates its variables before it sends anything, and
        // state functions are slow to compare. It releases its outbox last.
        let direct = wanted & !self.goal.reported.hidden & !matcher.message_bit();
        let count = matcher.actions.len();
        let mut has_sent = false;
        for position in first..3 * count {
            let (pass, number) = (position / count, position % count);
            let action = &matcher.actions[number];
            let only_sends = action.only_sends(self.goal.reported);
            if has_sent && only_sends {
                continue;
            }

            let may_handle = has_input && (action.fault.is_some() || self.tests_messages(action));
            let is_due = if self.stands_for_resend(action) {
                pass == 2
            } else if may_handle || action.writes & direct != 0 {
                pass == 0
            } else if self.goal.reported.outbox.releases.contains(&number) {
                pass == 2 && may_release
            } else {
                pass == 1 && action.writes & wanted != 0
            };
            if !is_due {
                continue;
            }

            match self.take_action(index, Stage::Progress(first), number, inbox)? {
                Added::Nothing => {}
                // Otherwise the search would try every order of a broadcast's messages.
                Added::Send if !self.goal.has_hidden_steps() || self.effort == Effort::Greedy => {
                    // No thorough search follows if this one misses a way to handle the input.
                    if self.is_at_once && self.goal.reported.hidden != 0 {
                        self.schedule(index, Stage::Detours);
                    }
                    return Ok(());
                }
                // Another action may send the same message, and change hidden state as well.
                Added::Send => has_sent = true,
                Added::Steps => {
                    self.schedule(index, Stage::Progress(position + 1));
                    return Ok(());
                }
            }
        }

        let candidate = &self.candidates[index];
        if self.is_hopeless(candidate) {
            return Ok(());
        }

        if !candidate.is_match()
            || (self.effort == Effort::Thorough && candidate.extra_copies() != 0)
            || self.awaits_node_fault(candidate)
            || self.has_perishable_steps(candidate)
        {
            let skips_input = candidate.sequel == Sequel::Input && candidate.inputs.len() > 1;
            if matcher.network.is_some() && (candidate.sequel == Sequel::Any || skips_input) {
                self.schedule(index, Stage::EarlierMessages);
            }

            // The only steps left that use an input send something else than the code did. Without hidden
            // variables, that leads to the same state as losing the input, and it takes long to try.
            let reported = self.goal.reported;
            let has_hidden_variables = reported.hidden & !reported.transport != 0;
            if self.candidates[index].sequel != Sequel::Input || has_hidden_variables {
                self.schedule(index, Stage::Detours);
            }
        }
        Ok(())
    }

    /// Returns whether a path has sent another node a message that the code has not.
    fn is_hopeless(&self, candidate: &Candidate<'_>) -> bool {
        self.goal.reported.locality.destination.is_some()
            && candidate.omitted.iter().any(Omission::is_final)
    }

    /// Returns whether a crash or restart is still to come. Hidden steps that were postponed, such as
    /// flushing a buffer, must be tried before it.
    fn awaits_node_fault(&self, candidate: &Candidate<'_>) -> bool {
        self.effort == Effort::Thorough
            && candidate.unhandled > 0
            && self
                .goal
                .fault
                .is_some_and(|fault| !fault.affects_network())
    }

    /// Returns whether a hidden step that uses an input may still follow. Unlike other steps, it cannot be
    /// left to a later report.
    pub fn has_perishable_steps(&self, candidate: &Candidate<'_>) -> bool {
        let mut inputs = candidate.usable_inputs(self.context.matcher.counts_copies());
        self.effort == Effort::Thorough
            && self.goal.fault.is_none()
            && self.goal.has_hidden_steps()
            && (self.awaits_request(candidate)
                || inputs.any(|(position, _)| candidate.perishable & 1 << position != 0))
    }

    /// Returns whether the report's call has a request action, which the path has not taken.
    fn awaits_request(&self, candidate: &Candidate<'_>) -> bool {
        matches!(self.goal.report.trigger, Trigger::Called(_))
            && !candidate.has_request
            && !self.is_undeclared_call()
    }

    fn take_detours(&mut self, index: usize, stage: Stage) -> Result<(), EvalError> {
        let with_earlier = stage == Stage::EarlierMessages;
        if with_earlier {
            self.take_hint(index, stage)?;
        }

        let inbox = self.inbox(index, stage.inbox());
        for (number, action) in self.context.matcher.actions.iter().enumerate() {
            if (!with_earlier || action.disjunct.footprint.chooses_message)
                && self.is_worth_a_detour(index, action)
            {
                self.take_action(index, stage, number, inbox)?;
            }
        }
        Ok(())
    }

    /// Once there is a match, a costlier path matters only if its detours change hidden state.
    fn is_worth_a_detour(&self, index: usize, action: &Action) -> bool {
        let (candidate, focus) = (&self.candidates[index], self.goal.focus);
        let is_costlier = |cheapest| candidate.cost - candidate.hidden_cost >= cheapest;

        action.writes & self.goal.tracked() != 0
            || self.goal.tracks_held_messages()
            || !focus.foreseen.is_empty()
            || (candidate.unhandled > 0 && (action.fault.is_some() || self.tests_messages(action)))
            || !self.cheapest_match().is_some_and(is_costlier)
    }

    fn take_action(
        &mut self,
        index: usize,
        stage: Stage,
        number: usize,
        mut inbox: Word,
    ) -> Result<Added, EvalError> {
        let action = &self.context.matcher.actions[number];
        if !self.allows(index, number) {
            return Ok(Added::Nothing);
        }

        if self.stands_for_resend(action) {
            // A duplicate is no detour, and trying it among them would try every order.
            if stage >= Stage::Detours {
                return Ok(Added::Nothing);
            }
            inbox = self.resent_messages(index);
        } else if self.ignored_guard.is_none()
            && action.lacks_message(self.context.comparer(), inbox)
        {
            return Ok(Added::Nothing);
        }

        let mut arguments = self.arguments(number, inbox)?;
        let kind = self.kind(action);

        let mut step = (action.disjunct.id, &action.name);
        if self.ignored_guard.is_some() {
            let relaxed = &self.context.matcher.relaxed[number].disjunct;
            let guards = &relaxed.footprint.guards;
            let ignored = (0..guards.len()).filter(|at| Some(guards[*at].0) == self.ignored_guard);
            arguments.skip_guards(self.context, ignored);
            step.0 = relaxed.id;
        }

        // The only state that a sending action reads may even be its receiver's.
        let only_sends = action.only_sends(self.goal.reported);
        if only_sends && stage == Stage::Detours && self.candidates[index].unstaged() != 0 {
            let kind = StepKind {
                must_send: true,
                ..kind
            };
            self.expand_wanted(
                index,
                Stage::Progress(0),
                action,
                step,
                arguments.clone(),
                kind,
            )?;
        }

        if kind.is_fault {
            self.pin_actor(number, &mut arguments);
        } else if stage >= Stage::Detours
            || self.effort == Effort::Greedy
            || !self.may_name_another_node(number)
        {
            self.pin_sole_actor(number, &mut arguments);
        }
        if stage < Stage::Detours || kind.is_fault {
            return self.expand_wanted(index, stage, action, step, arguments, kind);
        }

        let mut added = Added::Nothing;
        for pattern in self.detour_patterns(action) {
            arguments.set_pattern(pattern);
            added = added.max(self.expand(index, stage, step, &arguments, kind)?);
        }
        Ok(added)
    }

    /// Like [`Search::expand`], but an action that only sends a message must send one in the report.
    fn expand_wanted(
        &mut self,
        index: usize,
        stage: Stage,
        action: &Action,
        step: (ActionId, &Rc<str>),
        mut arguments: Arguments,
        kind: StepKind,
    ) -> Result<Added, EvalError> {
        if !self.takes_pattern(action) {
            return self.expand(index, stage, step, &arguments, kind);
        }

        let mut added = Added::Nothing;
        for pattern in self.wanted_patterns(index) {
            arguments.set_pattern(pattern);
            added = added.max(self.expand(index, stage, step, &arguments, kind)?);
            if added == Added::Send {
                break;
            }
        }
        Ok(added)
    }

    /// Returns whether an action may follow a candidate. The spec must not explain a bug with a
    /// fault that did not happen.
    pub fn allows(&self, index: usize, number: usize) -> bool {
        let (candidate, action) = (
            &self.candidates[index],
            &self.context.matcher.actions[number],
        );
        let is_sequel = match candidate.sequel {
            Sequel::Any => true,
            Sequel::Release => self.goal.reported.outbox.releases.contains(&number),
            Sequel::Receive | Sequel::Input => self.tests_messages(action),
        };
        if !is_sequel {
            return false;
        }

        match action.fault {
            _ if let Trigger::Unknown = self.goal.report.trigger => true,
            _ if !action.operations.is_empty() => self.has_call_for(index, action),
            _ if self.stands_for_resend(action) => candidate.extra_copies() != 0,
            None if self.awaits_node_fault(candidate) => true,
            None => matches!(self.goal.fault, None | Some(FaultAction::Restart)),
            fault => fault == self.goal.fault && candidate.unhandled > 0,
        }
    }

    /// Returns whether the report may have a call for a request action, which the path has not used up.
    fn has_call_for(&self, index: usize, action: &Action) -> bool {
        match &self.goal.report.trigger {
            Trigger::Called(call) => {
                action.operations.contains(&call.name()) && !self.candidates[index].has_request
            }
            other => *other == Trigger::Unknown,
        }
    }

    /// Returns whether an action duplicates messages, in a report in which only the code can have done that.
    fn stands_for_resend(&self, action: &Action) -> bool {
        action.fault == Some(FaultAction::Duplication) && self.goal.resent != 0
    }

    pub(super) fn tests_messages(&self, action: &Action) -> bool {
        let footprint = &action.disjunct.footprint;
        (footprint.tested | footprint.inspected) & self.context.matcher.message_bit() != 0
    }

    pub fn kind(&self, action: &Action) -> StepKind {
        let footprint = &action.disjunct.footprint;
        let is_protocol = action.fault.is_none();
        StepKind {
            is_fault: !is_protocol && action.fault == self.goal.fault,
            commutes: (footprint.tested | footprint.inspected) & self.goal.reported.transport == 0,
            is_request: !action.operations.is_empty(),
            must_send: self.stands_for_resend(action),
            chooses_message: is_protocol && footprint.chooses_message,
            inspects_messages: is_protocol
                && footprint.inspected & self.context.matcher.message_bit() != 0,
            ..StepKind::default()
        }
    }

    /// Evaluates an action, and adds the successors that belong to this stage.
    fn expand(
        &mut self,
        index: usize,
        stage: Stage,
        (action, name): (ActionId, &Rc<str>),
        arguments: &Arguments,
        kind: StepKind,
    ) -> Result<Added, EvalError> {
        let Candidate {
            state: before,
            cost,
            ..
        } = self.candidates[index];
        let size = self.context.evaluator.size();
        let evaluation = Evaluation {
            candidate: index,
            action,
            arguments,
            kind,
        };
        let successors = self.informed_steps(evaluation, stage.inbox())?;

        let mut added = Added::Nothing;
        let mut readings = SmallVec::<(u128, usize, u64), 4>::new();
        let mut first_sent = 0;
        for (state, kind) in successors {
            if self.is_exhausted() {
                self.gave_up = true;
                break;
            }
            if self.is_locked(kind, before, state)? {
                continue;
            }

            let Some(step) =
                self.goal
                    .rate(self.context, &self.candidates[index], (name, state), kind)?
            else {
                continue;
            };

            let mut next = step.candidate;
            if self.is_at_once && next.strays_from(&self.candidates[index]) {
                continue;
            }
            // A path without a future only serves to explain a mismatch.
            if self.is_hopeless(&next) && self.cheapest_match().is_some() {
                continue;
            }
            if stage == Stage::EarlierMessages && next.cost == cost {
                next.cost += 1;
                next.hidden_cost += 1;
            }

            // Of several messages, send one now and the others in the following steps.
            let is_postponed = added == Added::Send
                && readings
                    .iter()
                    .all(|(unsent, ..)| *unsent != next.unstaged());

            // Detours try the other orders too, unless sending one message cannot affect another.
            let sent = self.candidates[index].unstaged() & !next.unstaged();
            if step.only_sends && kind.commutes && next.hints_left == 0 && !kind.is_hinted {
                if first_sent == 0 {
                    first_sent = sent;
                } else if sent & first_sent == 0 {
                    continue;
                }
            }

            if stage < Stage::Detours && (next.cost > cost || is_postponed)
                || !self.may_differ(&next)
            {
                continue;
            }

            // If the code's message fits several in the spec, only later reports can tell which.
            let mut rivals = readings.iter().filter(|(unsent, unhandled, _)| {
                (*unsent, *unhandled) == (next.unstaged(), next.unhandled)
            });
            if rivals
                .next()
                .is_some_and(|(.., reading)| *reading != step.reading)
            {
                next.variant = mix(next.variant, step.reading);
            }
            readings.push((next.unstaged(), next.unhandled, step.reading));

            // The input may have arrived only now, after steps that no report shows.
            if self.effort == Effort::Thorough && next.is_quiet && next.may_lose < next.lost() {
                next.may_lose = next.may_lose.max(self.fewest_lost(&next)?);
            }

            next.uses_earlier |= kind.uses_earlier;
            next.step = Some((index, name.clone()));
            if self.add_if_new(next) {
                let is_send = step.only_sends && self.candidates[index].hints_left == 0;
                added = added.max(if is_send { Added::Send } else { Added::Steps });
            }
        }

        if added == Added::Nothing {
            self.context.evaluator.truncate(size);
        }
        Ok(added)
    }
}
