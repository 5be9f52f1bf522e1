//! The verdict on each property, from the evidence of all workers.

use std::collections::{BTreeMap, BTreeSet};

use modelfuzz_core::oracle::OracleKind;
use modelfuzz_engine::failure::{ASSERTION, CHECK, CRASH, SPEC, Signature};

use super::bugs::Bug;
use crate::campaign::Campaign;
use crate::campaign::state::State;
use crate::coverage::verdicts::{Row, Verdict, Verdicts};
use crate::fuzz::verdict::Evidence;

/// Returns the verdicts, most urgent first.
pub(super) fn rows(campaign: &Campaign<'_>, state: &State, bugs: &[Bug]) -> Vec<Row> {
    let Some(evidence) = &state.evidence else {
        return Vec::new();
    };
    let (reached, options) = (&evidence.reached, &campaign.settings.options);

    let mut verdicts = Verdicts::of_run(options, reached.executions, evidence.properties());
    verdicts.failures = violations(state, bugs);

    let checked = if reached.has_step() {
        reached.executions
    } else {
        0
    };
    let mut rows = verdicts.rows(reached.needs_steps.then_some((checked, "execution")));

    let is_crash = |signature: &Signature| [CRASH, CHECK].contains(&signature.oracle);
    let verdict = verdicts.judge_check(is_crash, reached.executions, "execution");
    rows.push(Row::new(
        "the system does not crash or fail a check",
        "crash",
        verdict,
    ));

    let api = campaign.profile.api.as_ref();
    if api.is_some_and(|api| api.is_checked(options.oracles)) {
        rows.push(Row::new(
            "the API spec allows every result",
            "history",
            judge_histories(&verdicts, evidence),
        ));
    }

    for (name, has_held) in &reached.sometimes {
        let verdict = if *has_held {
            (Verdict::Passed, "true at least once".to_owned())
        } else {
            (Verdict::NeverHeld, "never true".to_owned())
        };
        rows.push(Row::new(name, "sometimes assertion", verdict));
    }

    rows.extend(other_rows(&verdicts, evidence));
    rows.sort_by_key(|row| row.verdict);
    rows
}

/// Counts the executions of each failure that is still present.
fn violations(state: &State, bugs: &[Bug]) -> BTreeMap<Signature, u64> {
    let mut violations = BTreeMap::new();
    let failures = bugs.iter().flat_map(|bug| &bug.failures);
    for failure in failures.filter(|it| it.status.is_failure()) {
        // A failure from an earlier version still counts if its schedule reproduces it.
        let sightings = state.signatures.get(&failure.signature);
        let count = sightings.map_or(1, |it| it.recent_count.max(1));
        violations.extend(Signature::parse(&failure.signature).map(|it| (it, count)));
    }
    violations
}

fn judge_histories(verdicts: &Verdicts, evidence: &Evidence) -> (Verdict, String) {
    let calls = checked_calls(evidence);
    let (verdict, text) = verdicts.judge_check(Signature::is_about_history, calls, "call");

    if verdict == Verdict::Passed && evidence.reached.is_always_undecided() {
        let reason = "the history checker always reached its limit";
        return (Verdict::Unknown, reason.to_owned());
    }
    (verdict, text)
}

fn checked_calls(evidence: &Evidence) -> u64 {
    if evidence.reached.lacks_results {
        return 0;
    }
    evidence.operations.values().map(|it| it.succeeded).sum()
}

/// Returns the checks of the stable phase, and the violated assertions and oracles. Workers do not
/// count how often the latter passed.
fn other_rows(verdicts: &Verdicts, evidence: &Evidence) -> Vec<Row> {
    let mut rows = Vec::new();
    let mut oracles = BTreeSet::from_iter(evidence.checks.keys().map(String::as_str));

    for signature in verdicts.failures.keys() {
        let has_row = [CRASH, CHECK, SPEC, OracleKind::Conformance.name()]
            .contains(&signature.oracle)
            || signature.is_violation()
            || signature.is_about_history();

        if signature.oracle == ASSERTION {
            let verdict = verdicts.judge_check(|other| other == signature, 0, "execution");
            rows.push(Row::new(&signature.detail, ASSERTION, verdict));
        } else if !has_row {
            oracles.insert(signature.oracle);
        }
    }

    for oracle in oracles {
        let count = evidence.checks.get(oracle).copied().unwrap_or(0);
        let verdict = verdicts.judge_check(|it| it.oracle == oracle, count, "execution");
        rows.push(Row::new(
            &format!("the {oracle} check passes"),
            oracle,
            verdict,
        ));
    }
    rows
}
