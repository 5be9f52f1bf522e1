//! What a job has checked, and whether the verdict of a run is "unknown".
//!
//! Jobs do not reach a verdict themselves. Each writes its evidence to a file, and the parent or
//! the campaign's merge combines them.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use modelfuzz_core::interned::permanent;
use modelfuzz_core::{ApiSpec, Profile};
use modelfuzz_engine::execution::Execution;
use modelfuzz_engine::failure::LIVENESS;
use modelfuzz_engine::model::{Model, Property, PropertyKind, PropertyStatus};
use modelfuzz_engine::totals::{Reached, Totals};
use modelfuzz_report::{ReproFile, file_name};
use serde::{Deserialize, Serialize};

use crate::CommandError;

/// The extension of a job's file.
const EXTENSION: &str = "evidence";

/// What one or more jobs have checked.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Evidence {
    /// A hash of the options, the cluster file, the specs and the programs under test.
    pub(crate) setup: String,
    #[serde(with = "ReachedFields")]
    pub(crate) reached: Reached,
    pub(crate) operations: BTreeMap<String, Calls>,
    /// How often each check of the stable phase was complete.
    pub(crate) checks: BTreeMap<String, u64>,
    properties: Vec<Evaluations>,
}

/// The calls of one operation.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Calls {
    pub called: u64,
    pub succeeded: u64,
    /// One job's most frequent error.
    pub error: Option<String>,
}

/// Mirrors [`Property`].
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Evaluations {
    name: String,
    #[serde(with = "Kind")]
    kind: PropertyKind,
    /// The number of evaluations, or the reason why there are none.
    count: Result<u64, String>,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "PropertyKind")]
enum Kind {
    Invariant,
    Initial,
    Always,
    Action,
    Liveness,
}

/// Mirrors [`Reached`]. The engine avoids depending on serde so that tests compile faster.
#[derive(Serialize, Deserialize)]
#[serde(remote = "Reached")]
struct ReachedFields {
    executions: u64,
    suppressed: u64,
    explored: u64,
    // An older campaign's state lacks these three fields.
    #[serde(default)]
    undecided: u64,
    #[serde(default)]
    has_decided_history: bool,
    #[serde(default)]
    unfinished: u64,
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

fn hash_setup(file: &ReproFile, profile: &Profile) -> String {
    // The workers of one campaign may have different processors.
    let header = file.text();
    let lines = header.lines();
    let mut text = String::from_iter(lines.filter(|it| !it.starts_with("# uses processor")));

    text += &profile.source_text;
    if let Some(api) = &profile.api
        && let ApiSpec::Files(spec) = &api.spec
    {
        for (_, contents) in &spec.files {
            text += contents;
        }
    }
    file_name(text.as_bytes())
}

impl Evidence {
    /// Collects a job's evidence. `file` describes the run.
    pub fn new(file: &ReproFile, totals: &Totals, execution: &Execution) -> Evidence {
        let mut operations = BTreeMap::new();
        for operation in totals.operations() {
            let calls = Calls {
                called: operation.called,
                succeeded: operation.succeeded,
                error: operation.error,
            };
            operations.insert(operation.name, calls);
        }

        let properties = execution.model().map(Model::properties);
        let properties = properties
            .unwrap_or_default()
            .into_iter()
            .map(|property| Evaluations {
                name: property.name,
                kind: property.kind,
                count: match property.status {
                    PropertyStatus::Evaluated(count) => Ok(count),
                    PropertyStatus::Unchecked(reason) => Err(reason.to_owned()),
                },
            });

        let liveness = execution.complete_stable_phases();
        let checks = totals
            .complete_checks()
            .chain(liveness.map(|count| (LIVENESS, count)));
        Evidence {
            setup: hash_setup(file, execution.profile()),
            reached: totals.reached().clone(),
            operations,
            checks: checks.map(|(name, count)| (name.into(), count)).collect(),
            properties: properties.collect(),
        }
    }

    /// Writes the evidence to a file next to the job's log, replacing any earlier version.
    ///
    /// # Errors
    ///
    /// Returns an error if the file cannot be written.
    pub fn send(&self, log: &Path) -> Result<(), CommandError> {
        let (draft, path) = (log.with_extension("draft"), log.with_extension(EXTENSION));
        let text = serde_json::to_string(self).expect("all keys are strings");

        let written = fs::write(&draft, text).and_then(|()| fs::rename(&draft, &path));
        written.map_err(|error| CommandError::unwritable(&path, error))
    }

    /// Combines the evidence of the jobs with these logs. Returns `None` if none of them reported.
    pub(crate) fn receive<'a>(logs: impl Iterator<Item = &'a Path>) -> Option<Evidence> {
        let mut all: Option<Evidence> = None;
        for log in logs {
            // A job that failed or was killed early has no file.
            let text = fs::read_to_string(log.with_extension(EXTENSION)).unwrap_or_default();
            let Ok(evidence) = serde_json::from_str(&text) else {
                continue;
            };

            match &mut all {
                Some(all) => all.merge(evidence),
                None => all = Some(evidence),
            }
        }
        all
    }

    /// Adds the evidence of other jobs with the same setup.
    pub(crate) fn merge(&mut self, other: Evidence) {
        self.reached.merge(other.reached);

        for (name, calls) in other.operations {
            let all = self.operations.entry(name).or_default();
            all.called += calls.called;
            all.succeeded += calls.succeeded;
            all.error = all.error.take().or(calls.error);
        }
        for (name, count) in other.checks {
            *self.checks.entry(name).or_default() += count;
        }
        for (own, other) in self.properties.iter_mut().zip(other.properties) {
            if let (Ok(total), Ok(count)) = (&mut own.count, other.count) {
                *total += count;
            }
        }
    }

    /// Returns the spec's invariants and properties.
    pub(crate) fn properties(&self) -> Vec<Property> {
        let properties = self.properties.iter().map(|property| Property {
            name: property.name.clone(),
            kind: property.kind,
            status: match &property.count {
                Ok(count) => PropertyStatus::Evaluated(*count),
                Err(reason) => PropertyStatus::Unchecked(permanent(reason)),
            },
        });
        properties.collect()
    }
}
