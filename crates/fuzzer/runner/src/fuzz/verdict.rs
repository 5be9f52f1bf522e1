//! What a job has checked, and whether the verdict of a run is "unknown".
//!
//! Jobs do not reach a verdict themselves. Each sends its evidence, and the parent or
//! the campaign's merge combines them.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use modelfuzz_core::Profile;
use modelfuzz_engine::totals::Reached;
use modelfuzz_engine::verdict::{Ledger, Scope};
use modelfuzz_pipeline::Session;
use modelfuzz_pipeline::corpus::Unchecked;
use modelfuzz_report::{ReproFile, file_name};
use serde::{Deserialize, Serialize};

/// What one or more jobs have checked.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Evidence {
    /// A hash of the cluster file, the specs and the programs under test.
    pub(crate) setup: String,
    /// The hash of each file that the servers read only after their startup, by its path.
    later_files: BTreeMap<String, String>,
    pub(crate) reached: Reached,
    pub(crate) operations: BTreeMap<String, Calls>,
    pub(crate) ledger: Ledger,
    /// The warnings about inputs that did not run.
    pub skipped_inputs: BTreeSet<String>,
    /// The files among them that the user relies on.
    #[serde(default)]
    pub unchecked: Unchecked,
}

/// The calls of one operation.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Calls {
    pub called: u64,
    pub succeeded: u64,
    /// One job's most frequent error.
    pub error: Option<String>,
}

/// Lists what never happened and what is waived. A run that may pass with gaps also lists those, and
/// one without gaps says how much evidence it has.
pub fn missing_text(reached: &Reached, ledger: &Ledger, scope: Option<Scope>) -> String {
    let mut lines = reached.missing_lines();
    lines.extend(ledger.notes());
    if scope != Some(Scope::Search) {
        lines.extend(ledger.remaining());
    } else if ledger.gaps(Scope::Search).is_empty() {
        lines.extend(ledger.basis());
    }
    lines
        .iter()
        .map(|line| format!("modelfuzz: {line}\n"))
        .collect()
}

/// Returns the value of [`Evidence::setup`].
pub(crate) fn hash_setup(file: &ReproFile, profile: &Profile) -> String {
    // The options are compared separately, and workers may have different processors.
    let mut file = file.clone();
    (file.options, file.nodes) = (Vec::new(), None);
    let header = file.text();
    let lines = header.lines();
    let mut text = String::from_iter(lines.filter(|it| !it.starts_with("# uses processor")));

    text += &file_name(&profile.source);
    file_name(text.as_bytes())
}

fn hash_file(path: &Path) -> Option<String> {
    crate::regular(path).ok()?;
    Some(file_name(&std::fs::read(path).ok()?))
}

impl Evidence {
    /// Collects a job's evidence.
    pub fn new(session: &mut Session<'_>) -> Evidence {
        let (totals, execution) = (&session.totals, session.runner.execution_mut());
        let mut later_files = BTreeMap::new();
        let processes = execution.system_mut().processes();
        for path in processes.iter().flat_map(|it| it.files_read_later()) {
            later_files.extend(hash_file(&path).map(|hash| (path.display().to_string(), hash)));
        }

        let mut operations = BTreeMap::new();
        for operation in totals.operations() {
            let calls = Calls {
                called: operation.called,
                succeeded: operation.succeeded,
                error: operation.error,
            };
            operations.insert(operation.name, calls);
        }

        Evidence {
            setup: hash_setup(&session.template, execution.profile()),
            reached: totals.reached().clone(),
            later_files,
            operations,
            ledger: totals.ledger().clone(),
            skipped_inputs: BTreeSet::new(),
            unchecked: Unchecked::default(),
        }
    }

    /// Returns whether a file that `setup` does not cover has other contents now. A merge may run on a
    /// machine that lacks some of them.
    pub(crate) fn has_changed_file(&self) -> bool {
        let mut files = self.later_files.iter();
        files.any(|(path, then)| hash_file(path.as_ref()).is_some_and(|now| now != *then))
    }

    /// Combines the evidence of several jobs. Returns `None` if none of them has reported.
    pub(crate) fn combine(jobs: impl Iterator<Item = Evidence>) -> Option<Evidence> {
        jobs.reduce(|mut all, other| {
            all.merge(other);
            all
        })
    }

    /// Adds the evidence of other jobs with the same setup.
    fn merge(&mut self, other: Evidence) {
        self.later_files.extend(other.later_files);
        self.reached.merge(other.reached);
        self.ledger.merge(other.ledger);
        self.skipped_inputs.extend(other.skipped_inputs);
        self.unchecked.merge(other.unchecked);

        for (name, calls) in other.operations {
            let all = self.operations.entry(name).or_default();
            all.called += calls.called;
            all.succeeded += calls.succeeded;
            all.error = all.error.take().or(calls.error);
        }
    }
}
