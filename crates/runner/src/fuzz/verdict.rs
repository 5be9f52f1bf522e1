//! Reports what a fuzz run never reached, and decides whether its verdict is "unknown".
//!
//! Jobs do not reach a verdict themselves. Each writes what it reached to a file, and the parent
//! combines them.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use modelfuzz_engine::totals::Reached;
use serde::{Deserialize, Serialize};

use crate::CommandError;

/// The contents of a job's file.
#[derive(Serialize, Deserialize)]
struct JobFile(#[serde(with = "Fields")] Reached);

/// Mirrors [`Reached`]. The engine avoids depending on serde so that tests compile faster.
#[derive(Serialize, Deserialize)]
#[serde(remote = "Reached")]
struct Fields {
    executions: u64,
    suppressed: u64,
    explored: u64,
    has_calls: bool,
    has_success: bool,
    lacks_results: bool,
    missing_calls: Vec<String>,
    actions: Vec<(String, Vec<String>)>,
    inferable: BTreeSet<String>,
    needs_steps: bool,
    hides_actions: bool,
    taken: BTreeSet<String>,
    sometimes: BTreeMap<String, bool>,
    required: Vec<String>,
}

/// Lists the actions that never occurred and the assertions that never held.
pub fn missing_text(reached: &Reached) -> String {
    let lines = reached.missing_lines().into_iter();
    lines.map(|line| format!("modelfuzz: {line}\n")).collect()
}

/// Writes what a job reached to a file next to its log.
///
/// # Errors
///
/// Returns an error if the file cannot be written.
pub fn send(log: &Path, reached: &Reached) -> Result<(), CommandError> {
    let path = log.with_extension("reached");
    let text = serde_json::to_string(&JobFile(reached.clone())).expect("all keys are strings");
    fs::write(&path, text).map_err(|error| CommandError::unwritable(&path, error))
}

/// Combines what the jobs with these logs reached. Returns `None` if none of them reported.
pub(super) fn receive<'a>(logs: impl Iterator<Item = &'a Path>) -> Option<Reached> {
    let mut all: Option<Reached> = None;
    for log in logs {
        // A job that failed or was killed has no complete file.
        let text = fs::read_to_string(log.with_extension("reached")).unwrap_or_default();
        let Ok(JobFile(reached)) = serde_json::from_str(&text) else {
            continue;
        };

        match &mut all {
            Some(all) => all.merge(reached),
            None => all = Some(reached),
        }
    }
    all
}
