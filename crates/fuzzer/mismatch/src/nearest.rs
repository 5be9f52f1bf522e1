//! Describes a report that the spec cannot explain, as a diff against the nearest spec state.

use super::diff::{Diff, diff_lines, differs_only_in_tags, message_kind};
use modelfuzz_conformance::failure::{Facts, Failure};
use modelfuzz_conformance::failures;
use modelfuzz_conformance::matching::candidate::Candidate;
use modelfuzz_conformance::matching::compare::Difference;
use modelfuzz_conformance::matching::effects::describe_trigger;
use modelfuzz_conformance::matching::history::Belief;
use modelfuzz_conformance::matching::large_numbers::find_large_number;
use modelfuzz_conformance::matching::suspects::Causes;
use modelfuzz_core::state::{FaultAction, Message, Trigger};
use modelfuzz_core::trace::Value;
use modelfuzz_tla::EvalError;
use modelfuzz_tla::fast::Word;

use crate::FailedSearch;
use crate::reaction::occasion;
use crate::unmodelled::Blame;

/// The maximum number of steps that are listed, or searched for the cause of a mismatch.
pub const MAX_STEPS: usize = 20;

impl FailedSearch<'_, '_, '_> {
    /// Returns the candidate that comes closest to the report.
    pub fn nearest(&self) -> usize {
        let nearest = (0..self.search.candidates.len()).min_by_key(|index| {
            let candidate = &self.search.candidates[*index];

            // A path that overshoots in one variable to match another would make a confusing diff. But a request
            // action alone is what the call should have done.
            let is_request = candidate.has_request && self.search.path(*index).len() == 2;
            let overshot = (candidate.distances.iter())
                .filter(|(distance, smallest)| distance > smallest && *smallest > 0 && !is_request);

            // A wrong message counts once, although the right one is then missing as well.
            let has_surplus = candidate.staged.surplus > 0 || candidate.due().is_some();
            let cost = candidate.cost.saturating_sub(has_surplus.into());
            let replaced = self.replaced_messages(candidate);
            let mut mismatches = candidate.mismatches() - replaced + cost + 2 * overshot.count();
            if replaced == 0 && self.sends_unrelated_message(*index) {
                mismatches += 1;
            } else if replaced == 0 && candidate.missing() != 0 && candidate.due().is_some() {
                mismatches -= 1;
            }
            (
                candidate.hints_left,
                mismatches,
                cost,
                candidate.unhandled,
                candidate.step.is_none(),
                candidate.distance(),
            )
        });
        nearest.expect("the search starts from a state")
    }

    /// Returns whether a path goes on after the input, sends a message that the code has not, and still leaves a
    /// field wrong. It has then taken an action that only happens to move another field the right way.
    fn sends_unrelated_message(&self, index: usize) -> bool {
        let candidates = &self.search.candidates;
        let path = self.search.path(index);
        let last_without = path
            .iter()
            .map(|at| &candidates[*at])
            .take_while(|it| it.due().is_none())
            .last();

        candidates[index].due().is_some()
            && candidates[index]
                .distances
                .iter()
                .any(|(distance, _)| *distance > 0)
            && last_without.is_some_and(|it| it.unhandled < candidates[path[0]].unhandled)
    }

    /// Counts the code's messages in whose place a path has sent another of the same kind.
    fn replaced_messages(&self, candidate: &Candidate<'_>) -> usize {
        let is_replaced = |message: &Message| {
            let kind = message_kind(&message.content);
            let mut omitted = candidate.omitted.iter().filter(|it| it.is_due);
            omitted.any(|it| Some(&*it.kind) == kind.as_deref())
        };

        let sent = self.search.goal.sent.iter().enumerate();
        sent.filter(|(at, message)| candidate.missing() & 1 << at != 0 && is_replaced(message))
            .count()
    }

    /// Reports how far this failed search got.
    pub fn reject(&mut self, belief: &Belief, causes: &Causes) -> Result<Failure, EvalError> {
        self.search.context.matcher.budget.reserve_for_explanation();

        // Only a limit can keep the search from a path that handles the input instead of losing it.
        let nearest = self.nearest();
        self.search.gave_up |= self.search.candidates[nearest].mismatches() == 0;

        let mut failure = self.describe()?;
        if failure.is_setup_error() {
            return Ok(failure);
        }

        match self.blame_network(belief, causes)? {
            Some(Blame::Setup(mistake)) => return Ok(failures::undecided(&failure, &mistake)),
            Some(Blame::Note(note)) => failure.reason += &note,
            Some(Blame::Code(clearer)) => failure = *clearer,
            None => {}
        }

        // If the user accepts this difference, it does not matter whether it is real.
        if self
            .search
            .context
            .matcher
            .known
            .position(&failure.signature)
            .is_some()
        {
            return Ok(failure);
        }
        Ok(match self.search.doubt(belief, causes.variables) {
            Some(mut doubt) => {
                if let Some(help) = self.ambiguous_inputs() {
                    doubt.help = format!("{help}; otherwise {}", doubt.help);
                }
                failures::undecided_execution(&failure, "hidden-state", doubt)
            }
            None => failure,
        })
    }

    /// Describes the difference between the report and the nearest state.
    pub fn describe(&mut self) -> Result<Failure, EvalError> {
        let nearest = self.nearest();
        if self.search.candidates[nearest].hints_left > 0 {
            return self.explain_hint(nearest);
        }

        let is_first_report = self.search.history.is_empty() || self.search.is_start_up();
        let diff = self.diff(nearest, is_first_report)?;
        if !self.search.context.matcher.names.is_log
            && let Some(error) = self.unnamed_nodes(nearest)?.or(diff.type_error.clone())
        {
            return Ok(Failure::from_setup_error(error));
        }
        self.explain_diff(nearest, diff)
    }

    fn explain_diff(&mut self, nearest: usize, diff: Diff) -> Result<Failure, EvalError> {
        let mut reason = String::from("the spec cannot reach this state\n");
        for line in &diff.lines {
            reason += &format!("    {line}\n");
        }

        let path = self.search.path(nearest);
        let steps = path
            .iter()
            .filter_map(|index| Some(&*self.search.candidates[*index].step.as_ref()?.1));
        match Vec::from_iter(steps).as_slice() {
            [] => reason += "the nearest spec state is the current one\n",
            steps @ [.., last] if steps.len() > MAX_STEPS => {
                let count = steps.len();
                reason +=
                    &format!("the nearest spec state follows {count} steps, ending with {last}\n");
            }
            steps => reason += &format!("the nearest spec state follows {}\n", steps.join(", ")),
        }

        reason += &self.reactions(nearest)?;

        let mut detail = diff.subject.expect("a failed search leaves a difference");
        let mut summary = diff.summary;
        let mut facts = Facts {
            action: self.handler(nearest).map(str::to_owned),
            guard: None,
            fields: self.compared_fields(nearest)?,
        };

        let obstacle = self.find_obstacle(nearest)?;
        reason += obstacle.as_ref().map_or("", |it| &it.text);
        if let Some(cause) = obstacle.and_then(|it| it.cause) {
            (detail, summary) = (cause.signature, cause.summary);
            (facts.action, facts.guard) = (Some(cause.action), Some(cause.guard));
        } else {
            reason += &self.unreported_values(self.reaction(nearest).unwrap_or(nearest))?;
        }

        let has_cause = facts.guard.is_some() || self.search.candidates[nearest].due().is_some();
        if !has_cause {
            reason += &self.exceeded_sets(nearest)?;
        }
        reason += &self.notes();
        reason += &self.misdeclared_actions()?;

        let bound = self.search.context.matcher.max_detours;
        if !has_cause && self.was_cut_short(bound) {
            reason += &format!(
                "note: not every path with more than {bound} detours was tried; InternalSteps sets this bound\n"
            );
        }

        let event = describe_trigger(self.search.goal.report);
        let failure = Failure::new(failures::signature(detail), event, reason);
        Ok(failure.with_summary(&summary).with_facts(facts))
    }

    /// Returns whether the search has left a path beyond the bound that was not leading away from the report.
    fn was_cut_short(&self, bound: usize) -> bool {
        let mut beyond = self
            .search
            .candidates
            .iter()
            .filter(|next| next.cost > bound);
        beyond.any(|next| {
            let parent = next
                .step
                .as_ref()
                .map(|(parent, _)| &self.search.candidates[*parent]);
            parent.is_some_and(|parent| next.distance() <= parent.distance())
        })
    }

    /// Points out faults that the spec does not know about.
    fn notes(&self) -> String {
        let matcher = self.search.context.matcher;
        let mut notes = String::new();

        if self.search.goal.fault == Some(FaultAction::Restart) && !matcher.models_crashes() {
            notes += "note: the spec has no Crash or Restart action, so a node must recover all the \
                      state that it reports\n";
        }

        if let Trigger::Restart {
            has_sent_early: true,
            ..
        } = self.search.goal.report.trigger
        {
            notes += "note: the crash lost a write that a message did not wait for; if the message relies \
                      on it, write first and then call `send_after_sync`\n";
        }
        notes
    }

    fn diff(&mut self, nearest: usize, is_first_report: bool) -> Result<Diff, EvalError> {
        let mut diff = Diff {
            is_first_report,
            ..Diff::default()
        };
        let candidate = self.search.candidates[nearest].clone();
        let occasion = occasion(self.search.goal.report);
        let handlers = if occasion.is_empty() {
            String::new()
        } else {
            self.name_handlers(nearest)
        };

        for ((part, value), (distance, _)) in
            self.search.goal.fields.iter().zip(&candidate.distances)
        {
            if *distance > 0 {
                diff.subject.get_or_insert(format!(
                    "{} differs from the spec{occasion}{handlers}",
                    part.name
                ));
                self.search
                    .context
                    .read(part, candidate.state, |comparer, word| {
                        diff.add(comparer, &part.label(), value, word);
                    })?;
            }
        }

        // The messages of a broadcast usually share their mistake, so one is enough.
        let wrong = match candidate.unstaged() & candidate.missing() {
            0 => candidate.missing(),
            unstaged => unstaged,
        };
        if let Some(message) = self.search.goal.sent.get(wrong.trailing_zeros() as usize) {
            let Message { from, to, content } = message;
            let kind = message_kind(content).map_or_else(String::new, |kind| kind + " ");
            let mut subject = format!("the spec does not send this {kind}message{occasion}");
            diff.lines.push(format!(
                "{from} sent {to} a message that the spec does not: {content}"
            ));

            if let Some((action, word)) = self.nearest_message(nearest, message)? {
                let (comparer, first) = (self.search.context.comparer(), diff.lines.len());
                diff.add(comparer, "message", content, word);

                // The action and the field tell one bug in a kind of message from another.
                let action = &self.search.context.matcher.actions[action].disjunct.name;
                let differences = comparer.differences(content, word);
                let mut fields = differences.iter().filter_map(|it| it.field);
                if let Some(field) = fields.find(|it| comparer.names.fields.contains(*it)) {
                    subject += &format!(", whose {field} differs in {action}");
                }
                if let (Some(line), None) = (diff.lines.get(first), &diff.subject) {
                    diff.summary = line.clone();
                }
            }
            diff.subject.get_or_insert(subject);
            diff.check_field_names(self.search.context.comparer(), content);

            let mut sent = self.search.goal.sent.iter();
            if let Some(number) = sent.find_map(|it| find_large_number(&it.content)) {
                diff.type_error = Some(format!(
                    "a message contains {number}, but only numbers below 2^59 can be matched\n\
                     help: unless the number is a bug, report a smaller one or a string"
                ));
            }
        } else if let Some(omission) = candidate.due() {
            diff.subject.get_or_insert(omission.detail.to_string());

            let mut line = format!(
                "{} did not send a message that the spec does",
                omission.sender
            );
            let packets = self
                .search
                .sent_between(self.search.context.initial, candidate.state)?;
            if let Some(packet) = packets
                .iter()
                .find(|packet| omission.key == packet.key(self.search.context.evaluator))
            {
                line += &format!(": {}", self.search.show(packet.content));

                // A wrong message needs no step of its own if the node has sent it before.
                let comparer = self.search.context.comparer();
                let is_rival = |it: &&Message| {
                    packet.is_on_route(it)
                        && message_kind(&it.content).as_deref() == Some(&*omission.kind)
                };
                let rivals = self.search.goal.sent.iter().filter(is_rival);
                let differences =
                    |it: &&Message| comparer.differences(&it.content, packet.content).len();
                let receiver = self.search.goal.receiver(self.search.context, packet);
                let receiver = receiver.and_then(|word| comparer.node(word));
                if let Some(rival) = rivals
                    .filter(|it| receiver.is_none_or(|node| node == it.to))
                    .min_by_key(differences)
                    && differences(&rival) > 0
                {
                    let lines = diff_lines(comparer, "message", &rival.content, packet.content);
                    line += &format!(
                        "\n    it repeated an earlier one instead\n    {}",
                        lines.join("\n    ")
                    );
                }
            }
            diff.lines.push(line);
        } else if candidate.mismatches() == 0 {
            diff.subject = Some(format!("the code loses its input{occasion}"));
        }
        Ok(diff)
    }

    /// Returns the most similar message that the spec could have sent on the way to a candidate, with
    /// the index of its action.
    fn nearest_message(
        &mut self,
        nearest: usize,
        message: &Message,
    ) -> Result<Option<(usize, Word)>, EvalError> {
        let variables =
            self.search.goal.reported.transport | self.search.goal.reported.outbox.variables;

        let mut packets = Vec::new();
        for index in self.search.path(nearest).into_iter().rev().take(MAX_STEPS) {
            let before = self.search.candidates[index].state;
            for (action, state) in self.search.successors(index, variables)? {
                if self.search.context.is_spent() {
                    break;
                }
                if self
                    .search
                    .goal
                    .changed_lock(self.search.context, self.search.history, before, state)?
                    .is_none()
                {
                    let sent = self.search.sent_between(before, state)?;
                    packets.extend(sent.into_iter().map(|packet| (action, packet)));
                }
            }
        }

        // A message with other fields is of another kind, and its differences would mean nothing.
        let comparer = self.search.context.comparer();
        let is_comparable = |difference: &Difference<'_>| match difference.field {
            Some(name) => difference.spec.is_some() || !comparer.names.fields.contains(name),
            None => !difference.path.is_empty(),
        };

        let mut similar = Vec::new();
        for (action, packet) in packets
            .iter()
            .filter(|(_, packet)| packet.is_on_route(message))
        {
            let differences = comparer.differences(&message.content, packet.content);
            if differences.iter().all(is_comparable) || differs_only_in_tags(&differences) {
                let names = differences
                    .iter()
                    .filter(|found| matches!(found.reported, Some(Value::Node(_) | Value::Str(_))));
                similar.push((
                    (names.count(), differences.len()),
                    (*action, packet.content),
                ));
            }
        }
        Ok(similar
            .into_iter()
            .min_by_key(|(rank, _)| *rank)
            .map(|(_, found)| found))
    }
}
