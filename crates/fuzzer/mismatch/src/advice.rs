//! The advice to declare an [exception](Exception) for a kind of message, or to accept a failure.

use std::collections::BTreeSet;
use std::rc::Rc;

use modelfuzz_conformance::failure::Failure;
use modelfuzz_conformance::matching::candidate::Addressee;
use modelfuzz_conformance::matching::exceptions::by_exception;
use modelfuzz_conformance::matching::follower::{Observation, StateFollower};
use modelfuzz_conformance::matching::history::History;
use modelfuzz_conformance::matching::rating::StepKind;
use modelfuzz_conformance::matching::search::Inbox;
use modelfuzz_core::state::{Exception, FaultAction, Trigger};
use modelfuzz_core::trace::Text;
use modelfuzz_tla::EvalError;

use crate::FailedSearch;

impl FailedSearch<'_, '_, '_> {
    /// Returns the kinds of the messages that some path has sent although the code has not, and that may be
    /// meant for their own sender or for a process that the simulation lacks.
    pub fn omitted_kinds(&self) -> BTreeSet<Rc<str>> {
        let mut kinds = BTreeSet::new();
        for omission in self
            .search
            .candidates
            .iter()
            .flat_map(|it| it.omitted.iter())
        {
            if omission.is_due && omission.addressee == Addressee::Anyone {
                kinds.insert(omission.kind.clone());
            }
        }
        kinds
    }

    /// Returns help if a delivered message has matched several of the spec's, because it omits a field.
    pub fn ambiguous_inputs(&self) -> Option<String> {
        let (network, comparer) = (
            self.search.context.matcher.network?,
            self.search.context.comparer(),
        );
        let evaluator = comparer.evaluator;

        for entry in self.search.history.iter().rev() {
            let Trigger::Received(inputs) = &entry.report.trigger else {
                continue;
            };
            let mut packets = network.packets(comparer, entry.before.states[0].checked.state);
            packets.retain(|packet| {
                inputs
                    .first()
                    .is_some_and(|it| packet.matches(comparer, it))
            });

            for pair in packets.windows(2) {
                let [one, other] = [pair[0].content, pair[1].content];
                let mut parts = evaluator.parts(one).iter().zip(evaluator.parts(other));
                if let Some(at) = parts.position(|(one, other)| !evaluator.same(*one, *other))
                    && let Some(field) = evaluator.text(evaluator.key(one, at))
                {
                    let kind = pair[0].kind(evaluator);
                    return Some(format!(
                        "add the field `{field}` to each {kind}, which now matches several of the spec's"
                    ));
                }
            }
        }
        None
    }

    /// Points out each action that would explain the report if it were declared differently.
    pub fn misdeclared_actions(&mut self) -> Result<String, EvalError> {
        let (matcher, goal) = (self.search.context.matcher, self.search.goal);
        let is_restart = goal.fault == Some(FaultAction::Restart) && !matcher.models_crashes();

        let mut help = BTreeSet::new();
        for (number, action) in matcher.actions.iter().enumerate() {
            let name = &action.name;
            let is_withheld = !action.operations.is_empty() && !self.search.allows(0, number);
            if action.fault.is_some()
                || !(is_restart || is_withheld)
                || !self.explains_alone(number)?
            {
                continue;
            }

            help.insert(if is_withheld {
                format!(
                    "note: {name} would lead to this state, but it is the request action of {}, and there is no such call\n",
                    action.operations.join(" and ")
                )
            } else {
                let advice = matcher.settings.advise(
                    &format!(".fault_action(FaultAction::Restart, {name:?})"),
                    &format!("--fault-actions=restart={name}"),
                );
                format!("help: {name} leads to this state; if it models a restart, {advice}\n")
            });
        }
        Ok(help.into_iter().collect())
    }

    /// Returns whether a first step of an action leads to the report, whichever messages it reads.
    fn explains_alone(&mut self, number: usize) -> Result<bool, EvalError> {
        let action = &self.search.context.matcher.actions[number];
        let inbox = self.search.inbox(0, Inbox::Current);
        let mut arguments = self.search.arguments(number, inbox)?;
        self.search.pin_actor(number, &mut arguments);

        let (start, kind) = (self.search.candidates[0].clone(), StepKind::default());
        let states = (self.search.context).step(action.disjunct.id, start.state, &arguments.0);
        for state in states.unwrap_or_default() {
            if !self.search.is_locked(kind, start.state, state)?
                && let Some(step) = (self.search.goal).rate(
                    self.search.context,
                    &start,
                    (&action.name, state),
                    kind,
                )?
                && step.candidate.explains_more_than(&start)
                && self.search.leads_to_match(step.candidate, None)
            {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

/// Returns help that names the declarations with which a mismatch disappears, if there are any.
pub fn suggest_exceptions(
    follower: &mut StateFollower<'_>,
    history: &History,
    seen: Observation<'_>,
    omitted: &BTreeSet<Rc<str>>,
) -> Option<String> {
    let delivered = delivered_kinds(follower, history);
    let delivered = delivered.iter().map(|it| (Exception::Buffered, &**it));
    let omitted = omitted.iter().map(|it| (Exception::Unsent, &**it));

    let mut needed = Vec::new();
    for (exception, kind) in delivered.chain(omitted) {
        if !follower.matcher.has_exception(exception, kind) {
            needed.push((exception, Text::from(kind.to_owned())));
        }
    }

    if needed.is_empty() || !conforms_with(follower, history, seen, &needed) {
        return None;
    }
    for position in (0..needed.len()).rev() {
        let removed = needed.remove(position);
        if needed.is_empty() || !conforms_with(follower, history, seen, &needed) {
            needed.insert(position, removed);
        }
    }

    let mut help = String::new();
    for (exception, kinds) in by_exception(&needed) {
        let condition = match exception {
            Exception::Buffered => "a node is meant to ignore or postpone some",
            Exception::Unsent => "a node is meant to keep to itself some",
        };
        let advice = follower.matcher.settings.advise(
            &format!(".{exception}_messages(&{kinds:?})"),
            &format!("--{exception}-messages={}", kinds.join(",")),
        );
        help += &format!(
            "help: if {condition} {}, {advice}\n",
            describe_kinds(&kinds)
        );
    }
    Some(help + "note: otherwise this is a bug, which the declaration would hide\n")
}

fn delivered_kinds(follower: &mut StateFollower<'_>, history: &History) -> BTreeSet<String> {
    let Some(network) = follower.matcher.network else {
        return BTreeSet::new();
    };
    let context = follower.matcher.context(follower.stepper);

    let mut kinds = BTreeSet::new();
    for entry in &history.entries {
        if let Trigger::Received(inputs) = &entry.report.trigger {
            let packets = network.packets(context.comparer(), entry.before.states[0].checked.state);
            let find = |input| {
                packets
                    .iter()
                    .find(|it| it.matches(context.comparer(), input))
            };
            kinds.extend(
                inputs
                    .iter()
                    .filter_map(find)
                    .map(|it| it.kind(context.evaluator).into_owned()),
            );
        }
    }
    kinds
}

/// Returns whether all reports conform with these further exceptions.
fn conforms_with(
    follower: &mut StateFollower<'_>,
    history: &History,
    seen: Observation<'_>,
    exceptions: &[(Exception, Text)],
) -> bool {
    let declared = &follower.matcher.settings.exceptions;
    follower
        .matcher
        .exceptions
        .replace([declared, exceptions].concat());

    let (size, rejected) = (
        follower.stepper.evaluator.size(),
        follower.stepper.rejected.take(),
    );
    let mut trial = history.before(0);
    let earlier = history.entries.iter().map(|entry| entry.observation());
    let conforms = follower.matcher.budget.attempt(|| {
        let mut reports = earlier.chain([seen]);
        reports.all(|next| matches!(follower.extend(&mut trial, next, &mut ()), Ok(None)))
    });

    follower.stepper.evaluator.truncate(size);
    follower.stepper.rejected = rejected;
    follower.matcher.exceptions.replace(declared.clone());
    conforms
}

/// Returns help for the omission of a message without a receiver, if that is the failure.
pub fn suggest_acceptance(failure: &Failure, omitted: &BTreeSet<Rc<str>>) -> Option<String> {
    let mut parts = omitted.iter().map(|kind| format!("omits the {kind} "));
    let part = parts.find(|part| failure.signature.detail.contains(part))?;
    Some(format!(
        "help: if it is meant for a process that the simulation lacks, call `.known_failure({:?}, REASON)`\n",
        part.trim_end()
    ))
}

fn describe_kinds(kinds: &[&str]) -> String {
    match kinds {
        ["message"] => "messages".to_owned(),
        _ => format!("{} messages", kinds.join(" and ")),
    }
}
