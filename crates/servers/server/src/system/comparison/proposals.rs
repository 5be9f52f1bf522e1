//! Proposes entries for `check.ignore` and `check.sort`, from the answers that differ after random
//! calls without any fault.
//!
//! A bug that needs no fault looks the same, so each proposal shows its evidence and the user decides.

use std::collections::{BTreeMap, BTreeSet};

use modelfuzz_core::operation::{Domain, Habits};
use modelfuzz_core::schedule::{Call, Choice, NodeRef, Rng};
use modelfuzz_core::system::System;
use modelfuzz_core::trace::Trace;

use super::difference::{Disagreement, show_value};
use crate::system::Servers;

/// The number of executions for each group of operations, and the minimum for all of them.
const TRIALS_PER_GROUP: usize = 6;
const MIN_TRIALS: usize = 12;

/// The number of calls in each execution.
const CALLS: usize = 40;

/// The number of long ticks in which the cluster converges or restarts.
const ROUNDS: usize = 4;

/// The number of operations with the same differing path that share one entry.
const SHARED_OPERATIONS: usize = 3;

/// The maximum length of a value in an example, in characters.
const MAX_VALUE_CHARS: usize = 50;

/// The executions in which a part has differed, and an example.
#[derive(Default)]
struct Evidence {
    trials: BTreeSet<usize>,
    example: String,
}

/// The evidence by key in `[check]`, path and operation.
type Findings = BTreeMap<(&'static str, String), BTreeMap<String, Evidence>>;

/// Returns a proposal for each of the two keys that needs entries.
pub(in crate::system) fn propose_tolerances(servers: &mut Servers) -> Vec<String> {
    if !servers.file.compares() {
        return Vec::new();
    }

    let plans = servers.file.plans.clone();
    let groups = BTreeSet::from_iter(
        plans
            .operations
            .iter()
            .map(|operation| operation.group.as_deref()),
    );
    let trials = MIN_TRIALS.max(TRIALS_PER_GROUP * groups.len());

    let mut findings = Findings::new();
    for (trial, group) in groups.iter().cycle().take(trials).enumerate() {
        make_calls(servers, *group, &mut Rng::new(trial as u64));
        for disagreement in compare(servers) {
            record(&disagreement, trial, &mut findings);
        }
    }

    let check = &servers.file.check;
    let keys = [("ignore", &check.ignore), ("sort", &check.sort)];
    Vec::from_iter(
        keys.iter()
            .filter_map(|(key, known)| describe(key, known, &findings, trials)),
    )
}

fn make_calls(servers: &mut Servers, group: Option<&str>, rng: &mut Rng) {
    let operations = servers.file.plans.operations.clone();
    let weights = operations.iter().map(|operation| {
        let is_used = operation.group.is_none() || operation.group.as_deref() == group;
        operation.weight * u32::from(is_used)
    });

    servers.reset(&mut Trace::new());
    for _ in 0..CALLS {
        let Some(position) = rng.weighted(weights.clone()) else {
            return;
        };

        let mut call = Call::of(position);
        for (bytes, _, domain) in operations[position].chosen_arguments() {
            let code = match domain {
                Domain::Request(grammar) => grammar.draw(&mut Habits::default(), rng),
                _ => rng.byte().into(),
            };
            call.set_argument(&bytes, code);
        }

        let node = NodeRef(rng.byte());
        apply(servers, [Choice::Call { node, call }, Choice::INSTANT]);
    }
}

/// Applies choices until a server fails. The other checks of `check-target` report that.
fn apply(servers: &mut Servers, choices: impl IntoIterator<Item = Choice>) {
    for choice in choices {
        if servers.check().is_ok() {
            servers.apply(choice, &mut Trace::new());
        }
    }
}

fn compare(servers: &mut Servers) -> Vec<Disagreement> {
    let wait = [Choice::Tick {
        node: NodeRef(0),
        count: Choice::MAX_COUNT,
    }; ROUNDS];
    let trace = &mut Trace::new();
    let mut disagreements = Vec::new();

    servers.disconnect_clients(trace);
    apply(servers, wait);
    if servers.file.check.replicas {
        disagreements.extend(servers.compare_replicas(trace).disagreements);
    }

    if servers.file.check.restart.is_some() && servers.check().is_ok() {
        let mut choices = servers.prepare_restart();
        choices.extend(servers.cluster.ids().map(|id| Choice::Restart {
            node: NodeRef::to(id),
        }));
        apply(servers, choices.into_iter().chain(wait));

        if servers.reference.is_some() {
            disagreements.extend(servers.compare_with_reference(trace).disagreements);
        }
    }

    disagreements.retain(|_| servers.cluster.failure.is_none());
    disagreements
}

fn record(disagreement: &Disagreement, trial: usize, findings: &mut Findings) {
    for difference in &disagreement.differences {
        let key = if difference.is_order {
            "sort"
        } else {
            "ignore"
        };
        let operations = findings.entry((key, difference.path.clone())).or_default();
        let evidence = operations
            .entry(disagreement.read.name.to_string())
            .or_default();

        evidence.trials.insert(trial);
        evidence.example = example(
            difference
                .values
                .each_ref()
                .map(|it| show_value(it.as_ref())),
        );
    }
}

/// Shows two values. If they are long, it shows the parts around their first difference.
fn example(values: [String; 2]) -> String {
    let pairs = values[0].chars().zip(values[1].chars());
    let common = pairs.take_while(|(one, other)| one == other).count();
    let start = common.saturating_sub(MAX_VALUE_CHARS / 2);

    let [one, other] = values.map(|value| {
        let part = String::from_iter(value.chars().skip(start).take(MAX_VALUE_CHARS));
        let before = if start > 0 { "..." } else { "" };
        let is_cut = value.chars().count() > start + MAX_VALUE_CHARS;
        format!("{before}{part}{}", if is_cut { "..." } else { "" })
    });
    format!("{one} and {other}")
}

fn is_within_ignored_part(operation: &str, path: &str, findings: &Findings) -> bool {
    findings.iter().any(|((key, outer), operations)| {
        let rest = path.strip_prefix(outer).unwrap_or_default();
        *key == "ignore" && rest.starts_with(['.', '[']) && operations.contains_key(operation)
    })
}

/// Formats a key with its `known` entries and the new ones. Returns `None` if there are none.
fn describe(key: &str, known: &[String], findings: &Findings, trials: usize) -> Option<String> {
    let mut lines = Vec::new();
    let mut add = |entry: String, evidence: &[&Evidence]| {
        let count = BTreeSet::from_iter(evidence.iter().flat_map(|found| &found.trials)).len();
        let example = &evidence[0].example;
        lines.push(format!(
            "  {entry:?}, # in {count} of {trials} trials, such as {example}"
        ));
    };

    for ((_, path), operations) in findings.iter().filter(|((of, _), _)| *of == key) {
        if operations.len() >= SHARED_OPERATIONS && path.contains('.') {
            add(format!(".[]{path}"), &Vec::from_iter(operations.values()));
        } else {
            for (operation, evidence) in operations {
                if !is_within_ignored_part(operation, path, findings) {
                    add(format!(".{operation}{path}"), &[evidence]);
                }
            }
        }
    }
    if lines.is_empty() {
        return None;
    }

    let known = String::from_iter(known.iter().map(|entry| format!("  {entry:?},\n")));
    Some(format!(
        "check.{key} = [\n{known}{}\n]\n\
         these answers differed without any fault; keep only the entries that are not bugs",
        lines.join("\n")
    ))
}
