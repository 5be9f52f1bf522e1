//! Decides which steps of a long history the report shows first.

use std::collections::BTreeSet;

use modelfuzz_history::{CallPart, Explanation, Outcome};

use super::{LAST_STEPS, last_ended_before, state_before};

/// Returns all calls and items. The steps that explain the failure come first.
pub(super) fn by_importance(explanation: &Explanation) -> Vec<CallPart> {
    let order = &explanation.order;
    let cause = explanation.blocked[0].step;
    let mut steps = vec![cause];

    // The last change of the state is often the write that a read has missed.
    let last_change =
        (0..order.len()).rfind(|at| order[*at].state != *state_before(explanation, *at));
    for position in [last_ended_before(explanation, cause), last_change] {
        steps.extend(position.map(|position| order[position].step));
    }

    // An item needs its call.
    steps.push(CallPart {
        item: None,
        ..cause
    });

    let mut others = by_distance(explanation, cause);
    let is_source = |step: &&CallPart| explanation.passes_value(**step, cause);
    steps.extend(others.iter().find(is_source));

    steps.extend(order.iter().rev().take(LAST_STEPS / 2).map(|one| one.step));
    steps.extend(explanation.blocked.iter().map(|one| one.step));
    steps.extend(order.iter().rev().take(LAST_STEPS).map(|one| one.step));

    // Failed calls had no effect, so they come last.
    others.sort_by_key(|step| matches!(explanation.calls[step.call].outcome, Outcome::Failed(_)));
    steps.extend(others);

    let mut seen = BTreeSet::new();
    steps.retain(|step| seen.insert((step.call, step.item)));
    steps
}

/// Returns all steps, sorted by the distance of their starts from `cause`. Steps that start after
/// `cause` has ended come last.
fn by_distance(explanation: &Explanation, cause: CallPart) -> Vec<CallPart> {
    let mut steps = Vec::new();
    for (call, one) in explanation.calls.iter().enumerate() {
        steps.push(CallPart { call, item: None });
        steps.extend((0..one.items.len()).map(|item| CallPart {
            call,
            item: Some(item),
        }));
    }

    let (start, end) = times(explanation, cause);
    steps.sort_by_key(|step| {
        let (other, _) = times(explanation, *step);
        (end.is_some_and(|end| other > end), other.abs_diff(start))
    });
    steps
}

/// Returns the start and end of a step. A call with an unknown outcome has no end.
pub(super) fn times(explanation: &Explanation, step: CallPart) -> (u64, Option<u64>) {
    let call = &explanation.calls[step.call];
    match (step.item, &call.outcome) {
        (Some(item), _) => (call.items[item].time, Some(call.items[item].time)),
        (None, Outcome::Open | Outcome::Unknown(_)) => (call.called, None),
        (None, _) => (call.called, call.returned.or(Some(call.called))),
    }
}
