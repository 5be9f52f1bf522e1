//! The reads whose answers `check.replicas` and `check.restart` compare.

use modelfuzz_core::operation::{Domain, Habits, Operation};
use modelfuzz_core::schedule::{Call, Rng};

use super::Plans;
use crate::config::{ClusterFile, REPLICAS, RESTART, suggestion};

/// The maximum number of values that a comparison tries for each of a read's arguments.
const MAX_KEYS: usize = 8;

/// The maximum number of combinations of these values.
const MAX_COMBINATIONS: usize = 32;

/// The number of further requests that are drawn from a read's grammar.
const DRAWN_REQUESTS: usize = 2;

/// Lists the calls with which a comparison reads through the operation at this position. `typical`
/// has the typical requests of its grammar.
///
/// The list does not depend on the schedule, so that the minimiser can remove any other call.
pub(super) fn calls(
    operation: &Operation,
    position: usize,
    typical: &[u128],
    is_stream: bool,
) -> Result<Vec<Call>, String> {
    if is_stream || operation.has_fresh_argument() {
        return Err("`compare` needs a read with a single reply and no fresh argument".to_owned());
    }

    let mut combinations = vec![Call::of(position)];
    for (bytes, _, domain) in operation.chosen_arguments() {
        let Domain::OneOf(values) = domain else {
            continue;
        };

        let earlier = combinations.clone();
        for index in 1..values.len().min(MAX_KEYS) {
            for mut call in earlier.iter().copied() {
                call.set_argument(&bytes, index as u128);
                combinations.push(call);
            }
        }
        combinations.truncate(MAX_COMBINATIONS);
    }

    let mut requests = Vec::from_iter(typical.iter().copied().take(MAX_KEYS));
    if let Some((_, grammar)) = operation.grammar() {
        let rng = &mut Rng::new(0);
        requests.extend((0..DRAWN_REQUESTS).map(|_| grammar.draw(&mut Habits::default(), rng)));
    }

    let mut calls = Vec::new();
    for mut call in combinations {
        match operation.grammar() {
            Some((bytes, _)) => calls.extend(requests.iter().map(|request| {
                call.set_argument(&bytes, *request);
                call
            })),
            None => calls.push(call),
        }
    }
    Ok(calls)
}

/// Fails if the comparisons would check nothing.
pub(super) fn check(file: &ClusterFile, plans: &Plans) -> Result<(), String> {
    let key = if file.check.replicas {
        REPLICAS
    } else {
        RESTART
    };
    let mut reads = plans.calls.iter().filter(|plan| !plan.reads.is_empty());
    if file.compares() && reads.all(|plan| plans.tolerances.ignores(&plan.name)) {
        let message = "there is no read to compare\nhelp: add `compare = true` to the reads";
        return Err(file.source.error(key, message));
    }

    if let Some(name) = &file.check.shard
        && plans.operations.position(name).is_none()
    {
        let help = suggestion(name, &Vec::from_iter(file.operations.keys()));
        let message = format!("unknown operation `{name}`\nhelp: {help}");
        return Err(file.source.error("check.shard", message));
    }
    Ok(())
}
