//! Everything that a campaign remembers between rounds, apart from its schedules.
//!
//! Only the merge changes the state. Replacing its file commits a round.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::directory::{Directory, FAILURES};
use super::worker_directory::Setup;
use crate::CommandError;
use crate::bugs::{BugStore, StoredFailure};
use crate::fuzz::verdict::Evidence;

const FILE: &str = "state.json";

/// The merged results of all rounds.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct State {
    pub rounds: Vec<Round>,
    /// The directories of the last round's workers, which may not have been removed yet.
    pub merged_workers: Vec<String>,
    /// Whether the last merge has waited for workers in vain.
    pub lacks_results: bool,
    /// The number of workers that the last merge has left to the next one.
    pub running_workers: usize,
    /// A hash of the code and the options in the last round.
    pub version: String,
    /// Whether the last merge has found other code than the last round has tested.
    pub is_outdated: bool,
    /// The setup of the workers with this version.
    pub setup: Setup,
    /// The corpus files that merges have added since the options last changed. Only these may be
    /// removed, because other options may reach fewer features.
    pub own_schedules: BTreeSet<String>,
    /// The number of failures with this version of which nothing but a trace is left.
    pub unrecorded_failures: usize,
    /// What the rounds with this version have checked.
    pub evidence: Option<Evidence>,
    /// Coverage growth, as `[milliseconds, features]` samples.
    pub growth: Vec<[u64; 2]>,
    /// The time that a worker needs to load one schedule, in microseconds.
    pub load_micros: u64,
    pub bugs: BugStore,
    /// When the workers have seen each signature.
    pub recent: BTreeMap<String, Recent>,
    /// What has become of each stored failure, by its ID.
    pub histories: BTreeMap<u32, History>,
    pub lost_workers: Vec<LostWorker>,
}

/// The totals of one round. The field names are also the keys in the JSON report.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Round {
    pub workers: usize,
    /// The time of the longest worker.
    pub millis: u64,
    pub executions: u64,
    /// The executions that did not just load the corpus.
    pub new_executions: u64,
    /// The number of features that the workers have reached with this version.
    pub features: usize,
    /// The number of schedules in the corpus.
    pub corpus: usize,
    /// Whether any worker reported what it has checked.
    pub has_evidence: bool,
    /// The number of workers that ended with an error.
    pub errors: usize,
}

#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Recent {
    /// The number of executions with the current version.
    pub count: u64,
    pub last_round: usize,
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct History {
    pub first_round: usize,
    /// Why the failure may remain even if its schedule does not reproduce it.
    pub doubt: Option<String>,
    /// The version in which a recheck has found it fixed.
    pub fixed_in: Option<String>,
}

/// A worker that did not finish its round. The field names are also the keys in the JSON report.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct LostWorker {
    pub round: usize,
    pub index: u32,
    pub reason: String,
}

impl State {
    pub(super) fn read(directory: &Directory) -> Result<State, CommandError> {
        directory.read_json(FILE)
    }

    /// Commits the state, after everything that it refers to.
    pub(super) fn write(&self, directory: &Directory) -> Result<(), CommandError> {
        directory.sync()?;
        directory.write_json(FILE, self)?;
        directory.sync()
    }

    /// Returns the number of the round that has not been merged yet, counting from 1.
    pub(super) fn next_round(&self) -> usize {
        self.rounds.len() + 1
    }

    /// Returns whether a failure is still there: its schedule reproduces it, or it has occurred with
    /// this version or in the last round, and no other schedule with its signature can explain that. If the
    /// code has changed since that round, only the schedule counts.
    pub(super) fn is_present(&self, failure: &StoredFailure) -> bool {
        let recent = self.recent.get(&failure.signature);
        let is_recent = recent.is_some_and(|it| it.count > 0 || it.last_round == self.rounds.len());
        let is_explained = self.bugs.reproducing(&failure.signature).next().is_some();
        failure.reproduces || is_recent && !is_explained && !self.is_outdated
    }

    /// Returns the version, unless the code has changed since the last round.
    pub(super) fn current_version(&self) -> Option<String> {
        (!self.is_outdated).then(|| self.version.clone())
    }
}

/// Returns the path of a failure's schedule in the campaign's directory.
pub(super) fn failure_file(failure: &StoredFailure) -> String {
    format!("{FAILURES}/{}.txt", failure.id)
}

/// Returns the path of its execution's HTML report in the report directory.
pub(super) fn replay_page(failure: &StoredFailure) -> String {
    format!("replay-{}.html", failure.id)
}
