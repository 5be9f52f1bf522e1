//! Names the action or property that takes most of a run's time. It counts work, so every machine names the same one.

use std::collections::BTreeMap;

use modelfuzz_conformance::WORK_PER_EVALUATION;
use modelfuzz_engine::runner::Runner;

/// Less work than this takes no noticeable time.
const MIN_WORK: u64 = 1_000_000;

/// Returns a line for the run's summary, if one part of the spec needs more work than the system and all other parts.
pub fn bottleneck(runner: &Runner<'_>) -> Option<String> {
    let mut costs = BTreeMap::<String, u64>::new();
    for (part, work) in runner.execution().model()?.costs() {
        *costs.entry(part).or_default() += work;
    }

    let of_spec: u64 = costs.values().sum();
    let of_system = runner.work_of_system() * WORK_PER_EVALUATION;
    let (part, work) = costs.into_iter().max_by_key(|(_, work)| *work)?;

    (work >= MIN_WORK && 2 * work > of_spec + of_system).then(|| {
        format!(
            "the {part} slows this run down, with {} % of the work of evaluating the spec",
            100 * work / of_spec
        )
    })
}
