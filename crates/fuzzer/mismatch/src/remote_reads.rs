//! Recognises mismatches that arise because an action reads another node's current state.
//!
//! Code learns that state from a message, by which time it may have changed. Such a report fits the spec
//! at an earlier point, before some steps that the node cannot have known about. That proves neither a
//! bug nor conformance, since a stale read looks the same.

use std::collections::BTreeSet;

use modelfuzz_conformance::failure::{Doubt, Failure};
use modelfuzz_conformance::failures;
use modelfuzz_conformance::matching::focus::Effort;
use modelfuzz_conformance::matching::follower::{Observation, StateFollower};
use modelfuzz_conformance::matching::history::History;
use modelfuzz_conformance::matching::suspects::Causes;
use modelfuzz_conformance::variables::variable_names;
use modelfuzz_core::state::{Message, StateReport, Trigger};

use crate::FailedSearch;

/// The number of most recent points that are all tried. Before them, the distance doubles.
const RECENT: usize = 8;

const HELP: &str = "state matching needs actions that read only their node's state and a message; \
    replace the action in the configuration, or check results with an API spec";

impl FailedSearch<'_, '_, '_> {
    /// Describes the actions among the causes of a mismatch that use more than their node can know.
    pub fn remote_read(&self, causes: &Causes) -> Option<String> {
        let (matcher, reported) = (self.search.context.matcher, self.search.goal.reported);
        let own = self.search.goal.own_variables();
        let locked = reported
            .parts
            .iter()
            .filter(|part| self.search.goal.is_locked(part));
        let remote = locked.fold(0, |all, part| all | part.reads);
        let names = |variables| variable_names(self.search.context.spec, variables).join(", ");

        let mut reads = Vec::new();
        for (number, action) in matcher.actions.iter().enumerate() {
            let footprint = &action.disjunct.footprint;
            let shared = footprint.shared(reported.locality.per_node) & remote;
            let messages = footprint.sources(own) & matcher.message_bit();
            let is_queue = matcher
                .network
                .is_some_and(|it| it.has_routes || it.counts_copies || it.has_slots);

            if action.fault.is_some()
                || action.writes & causes.variables & (own | reported.transport) == 0
            {
                continue;
            }
            if shared != 0 {
                reads.push(format!(
                    "{} reads another node's {}",
                    action.name,
                    names(shared)
                ));
            } else if messages != 0 && !is_queue && causes.actions.contains(&number) {
                reads.push(format!(
                    "{} reads all of {}, including undelivered messages",
                    action.name,
                    names(messages)
                ));
            }
        }

        reads.dedup();
        (!reads.is_empty()).then(|| reads.join("; "))
    }
}

/// Makes a mismatch undecided if the reports conform in another order. `read` names the likely reason.
pub fn qualify(
    follower: &mut StateFollower<'_>,
    history: &History,
    seen: Observation<'_>,
    failure: Failure,
    read: &str,
) -> Failure {
    if inputs(seen.report).is_empty() {
        return failure;
    }

    let is_past = causal_past(history, seen.report);
    let mut concurrent = Vec::new();
    let mut after = &history.belief;
    for (position, entry) in history.entries.iter().enumerate().rev() {
        if !is_past[position]
            && entry.before.states[0].checked.state != after.states[0].checked.state
        {
            concurrent.push(position);
        }
        after = &entry.before;
    }

    for (age, position) in concurrent.iter().enumerate() {
        let is_tried = age < RECENT || age.is_power_of_two() || age + 1 == concurrent.len();
        if is_tried && fits_before(follower, history, *position, &is_past, seen) {
            let doubt = Doubt {
                limit: format!(
                    "{read}, and this step fits the spec only before steps that the node had not heard of"
                ),
                help: HELP.to_owned(),
            };
            return failures::undecided_execution(&failure, "remote-read", doubt);
        }
    }
    failure
}

/// Returns whether the reports conform if, from `position` on, the new one and its past come first.
fn fits_before(
    follower: &mut StateFollower<'_>,
    history: &History,
    position: usize,
    is_past: &[bool],
    seen: Observation<'_>,
) -> bool {
    let select = |past: bool| {
        let rest = history.entries.iter().zip(is_past).skip(position);
        let selected = rest.filter(move |(entry, is_past)| **is_past == past && !entry.is_undone);
        selected.map(|(entry, _)| entry.observation())
    };

    let size = follower.stepper.evaluator.size();
    follower.matcher.budget.reserve_for_explanation();

    let mut reordered = history.before(position);
    let mut order = select(true).chain([seen]).chain(select(false));
    let fits = order
        .all(|next| follower.advance(&mut reordered, next, Effort::Greedy, &mut ()) == Ok(true));

    follower.stepper.rejected = None;
    follower.stepper.evaluator.truncate(size);
    fits
}

/// Returns whether each entry happened before a report, in Lamport's sense.
fn causal_past(history: &History, report: &StateReport) -> Vec<bool> {
    let reports = Vec::from_iter(
        history
            .entries
            .iter()
            .map(|entry| &*entry.report)
            .chain([report]),
    );
    let mut is_past = vec![false; reports.len()];
    let mut nodes = BTreeSet::from_iter(report.nodes.iter().map(|state| &state.node));

    for (position, report) in reports.iter().enumerate().rev() {
        is_past[position] |= report.nodes.iter().any(|state| nodes.contains(&state.node));
        if !is_past[position] {
            continue;
        }

        nodes.extend(report.nodes.iter().map(|state| &state.node));
        for input in inputs(report) {
            if let Some(sender) = reports.iter().position(|other| other.sent.contains(input)) {
                is_past[sender] = true;
            }
        }
    }
    is_past
}

fn inputs(report: &StateReport) -> &[Message] {
    match &report.trigger {
        Trigger::Received(inputs) => inputs,
        _ => &[],
    }
}
