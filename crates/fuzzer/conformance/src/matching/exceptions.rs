//! The [exceptions](Exception) that users declare for kinds of message, and the advice to declare one.

use std::collections::BTreeSet;
use std::rc::Rc;

use modelfuzz_core::state::{Exception, Trigger};
use modelfuzz_core::trace::Text;

use super::follower::{Observation, StateFollower};
use super::history::History;
use super::network::Packet;
use super::omissions::Addressee;
use super::search::Search;
use super::{Context, Matcher};
use crate::failure::Failure;

impl Matcher {
    pub(super) fn has_exception(&self, exception: Exception, kind: &str) -> bool {
        let declared = self.exceptions.borrow();
        declared
            .iter()
            .any(|it| it.0 == exception && *it.1 == *kind)
    }

    /// Returns lines such as `buffered messages: Promise, Vote`.
    pub fn describe_exceptions(&self) -> Vec<String> {
        let mut lines = Vec::new();
        for (exception, kinds) in by_exception(&self.settings.exceptions) {
            lines.push(format!("{exception} messages: {}", kinds.join(", ")));
        }
        lines
    }
}

impl Context<'_> {
    pub fn is_declared(&self, exception: Exception, packet: &Packet) -> bool {
        !self.matcher.exceptions.borrow().is_empty()
            && self
                .matcher
                .has_exception(exception, &packet.kind(self.evaluator))
    }
}

impl Search<'_, '_> {
    /// Returns the kinds of the messages that some path has sent although the code has not, and that may be
    /// meant for their own sender or for a process that the simulation lacks.
    pub fn omitted_kinds(&self) -> BTreeSet<Rc<str>> {
        let mut kinds = BTreeSet::new();
        for omission in self.candidates.iter().flat_map(|it| it.omitted.iter()) {
            if omission.is_due && omission.addressee == Addressee::Anyone {
                kinds.insert(omission.kind.clone());
            }
        }
        kinds
    }
}

impl StateFollower<'_> {
    /// Returns help that names the declarations with which a mismatch disappears, if there are any.
    pub(super) fn suggest_exceptions(
        &mut self,
        history: &History,
        seen: Observation<'_>,
        omitted: &BTreeSet<Rc<str>>,
    ) -> Option<String> {
        let delivered = self.delivered_kinds(history);
        let delivered = delivered.iter().map(|it| (Exception::Buffered, &**it));
        let omitted = omitted.iter().map(|it| (Exception::Unsent, &**it));

        let mut needed = Vec::new();
        for (exception, kind) in delivered.chain(omitted) {
            if !self.matcher.has_exception(exception, kind) {
                needed.push((exception, Text::from(kind.to_owned())));
            }
        }

        if needed.is_empty() || !self.conforms_with(history, seen, &needed) {
            return None;
        }
        for position in (0..needed.len()).rev() {
            let removed = needed.remove(position);
            if needed.is_empty() || !self.conforms_with(history, seen, &needed) {
                needed.insert(position, removed);
            }
        }

        let mut help = String::new();
        for (exception, kinds) in by_exception(&needed) {
            let condition = match exception {
                Exception::Buffered => "a node is meant to ignore or postpone some",
                Exception::Unsent => "a node is meant to keep to itself some",
            };
            let advice = self.matcher.settings.advise(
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

    fn delivered_kinds(&mut self, history: &History) -> BTreeSet<String> {
        let Some(network) = self.matcher.network else {
            return BTreeSet::new();
        };
        let context = self.matcher.context(self.stepper);

        let mut kinds = BTreeSet::new();
        for entry in &history.entries {
            if let Trigger::Received(inputs) = &entry.report.trigger {
                let packets =
                    network.packets(context.comparer(), entry.before.states[0].checked.state);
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
        &mut self,
        history: &History,
        seen: Observation<'_>,
        exceptions: &[(Exception, Text)],
    ) -> bool {
        let declared = &self.matcher.settings.exceptions;
        self.matcher
            .exceptions
            .replace([declared, exceptions].concat());

        let (size, rejected) = (self.stepper.evaluator.size(), self.stepper.rejected.take());
        let mut trial = history.before(0);
        let earlier = history.entries.iter().map(|entry| entry.observation());
        let conforms = self.matcher.budget.attempt(|| {
            let mut reports = earlier.chain([seen]);
            reports.all(|next| matches!(self.extend(&mut trial, next, &mut ()), Ok(None)))
        });

        self.stepper.evaluator.truncate(size);
        self.stepper.rejected = rejected;
        self.matcher.exceptions.replace(declared.clone());
        conforms
    }
}

/// Returns help for the omission of a message without a receiver, if that is the failure.
pub(super) fn suggest_acceptance(failure: &Failure, omitted: &BTreeSet<Rc<str>>) -> Option<String> {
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

fn by_exception(declared: &[(Exception, Text)]) -> Vec<(Exception, Vec<&str>)> {
    let mut groups = Vec::new();
    for exception in [Exception::Buffered, Exception::Unsent] {
        let own = declared.iter().filter(|it| it.0 == exception);
        let kinds = Vec::from_iter(own.map(|(_, kind)| &**kind));
        if !kinds.is_empty() {
            groups.push((exception, kinds));
        }
    }
    groups
}
