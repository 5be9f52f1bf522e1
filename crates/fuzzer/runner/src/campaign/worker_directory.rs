//! A worker's directory, `workers/ROUND-INDEX-RANDOM`.
//!
//! A worker writes nowhere else, and holds a lock while it lives. Everything is appended or renamed,
//! so a killed worker's results still count.

use std::fs::{self, File};
use std::path::PathBuf;
use std::time::SystemTime;

use modelfuzz_core::schedule::text::TextFormat;
use modelfuzz_report::file_name;
use modelfuzz_tla::hash::stable128;
use serde::{Deserialize, Serialize};

use super::Campaign;
use super::directory::{Directory, WORKERS, try_lock};
use super::state::State;
use crate::CommandError;
use crate::bugs::{Failing, Sighting};
use crate::child::{Mailbox, Message};
use crate::fuzz::jobs::{MAX_STARTS, job_file};
use crate::fuzz::verdict::Evidence;
use crate::schedule_files::{has_artifact_name, read_repro_file, text_path};

/// The file that a living worker has locked. It holds the worker's [`Setup`].
const LOCK: &str = "lock";

/// The file that a worker renames when it ends, which also works on a full disk.
const RUNNING: &str = "running";

/// The new name after a normal end. The file is empty, or says why the worker stopped early.
const ENDING: &str = "ending";

/// The new name after an error. The file holds the message, if there was space for it.
const ERROR: &str = "error";

/// What a worker tests.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Setup {
    /// A hash of the target's binary.
    pub binary: String,
    pub options: Vec<String>,
    /// The options that affect executions and their checks.
    pub replay_options: Vec<String>,
}

pub(super) fn hash_binary() -> std::io::Result<String> {
    Ok(format!("{:032x}", stable128(&fs::read("/proc/self/exe")?)))
}

pub(super) struct WorkerResults {
    pub start: Option<SystemTime>,
    /// `None` if the file is damaged.
    pub setup: Option<Setup>,
    /// What the worker has checked, if it got far enough to report that.
    pub evidence: Option<Evidence>,
    pub sightings: Vec<Sighting>,
    pub unrecorded_failures: usize,
}

impl WorkerResults {
    /// Returns a hash of the binary, the options, the cluster file, the specs and the programs under
    /// test, if the worker has reported them.
    pub(super) fn version(&self) -> Option<String> {
        let parts = (self.setup.as_ref()?, &self.evidence.as_ref()?.setup);
        Some(file_name(&serde_json::to_vec(&parts).ok()?))
    }
}

#[derive(Debug)]
pub(super) struct WorkerDirectory {
    pub name: String,
    pub path: PathBuf,
    pub round: usize,
    pub index: u32,
}

impl WorkerDirectory {
    /// Creates a worker's directory, and returns it with its lock. It gets its name only once it is
    /// locked, so that no merge takes it for a dead worker's.
    pub(super) fn create(
        campaign: &Campaign<'_>,
        round: usize,
        index: u32,
    ) -> Result<(WorkerDirectory, File), CommandError> {
        let workers = campaign.directory.path(WORKERS);
        let create = || {
            let prefix = format!(".{round}-{index}-");
            let draft = tempfile::Builder::new()
                .prefix(&prefix)
                .tempdir_in(&workers)?;

            let setup = Setup {
                binary: hash_binary()?,
                options: campaign.settings.to_args(campaign.target),
                replay_options: campaign.replay_options.clone(),
            };
            let lock = draft.path().join(LOCK);
            fs::write(&lock, serde_json::to_vec(&setup)?)?;
            fs::write(draft.path().join(RUNNING), "")?;
            let lock = try_lock(&lock)?.expect("no other process knows the file");

            let name = crate::name(draft.path())[1..].to_owned();
            let path = workers.join(&name);
            fs::rename(draft.keep(), &path)?;

            let worker = WorkerDirectory {
                name,
                path,
                round,
                index,
            };
            Ok::<_, std::io::Error>((worker, lock))
        };
        create().map_err(|error| CommandError::unwritable(&workers, error))
    }

    /// Lists the workers whose results have not been merged.
    pub(super) fn list(
        directory: &Directory,
        state: &State,
    ) -> Result<Vec<WorkerDirectory>, CommandError> {
        let mut workers = Vec::new();
        for name in directory.list(WORKERS)? {
            if let [round, index, _] = Vec::from_iter(name.split('-'))[..]
                && let (Ok(round), Ok(index)) = (round.parse(), index.parse())
                && !state.merged_workers.contains(&name)
            {
                workers.push(WorkerDirectory {
                    path: directory.path(WORKERS).join(&name),
                    name,
                    round,
                    index,
                });
            }
        }

        workers.sort_by_key(|worker| (worker.round, worker.index));
        Ok(workers)
    }

    pub(super) fn is_alive(&self) -> bool {
        matches!(try_lock(&self.path.join(LOCK)), Ok(None))
    }

    /// Reads what a dead worker has left.
    pub(super) fn results(&self, format: &TextFormat) -> WorkerResults {
        let (mut evidence, mut sightings) = (Vec::new(), Vec::new());
        for number in 1..=MAX_STARTS {
            let mut latest = None;
            let messages = Mailbox::read(&job_file(&self.path, number, "messages"));
            for message in messages.unwrap_or_default() {
                match message {
                    Message::Evidence(evidence) => latest = Some(*evidence),
                    Message::Failures(sighting) => sightings.push(sighting),
                    _ => {}
                }
            }
            evidence.extend(latest);
        }

        let lock = self.path.join(LOCK);
        WorkerResults {
            start: lock.metadata().and_then(|it| it.modified()).ok(),
            setup: serde_json::from_slice(&fs::read(lock).unwrap_or_default()).ok(),
            evidence: Evidence::combine(evidence.into_iter()),
            unrecorded_failures: self.add_unsent(&mut sightings, format),
            sightings,
        }
    }

    /// Records the end of the worker. `early` says why it stopped before its time was up.
    pub(super) fn end(&self, early: Option<&str>) -> Result<(), CommandError> {
        let (running, ending) = (self.path.join(RUNNING), self.path.join(ENDING));
        fs::write(&running, early.unwrap_or_default())
            .and_then(|()| fs::rename(&running, &ending))
            .map_err(|error| CommandError::unwritable(&ending, error))
    }

    /// Records as much of an error as the disk allows. The caller also prints it.
    pub(super) fn end_with_error(&self, error: &CommandError) {
        let running = self.path.join(RUNNING);
        let _ = fs::write(&running, error.to_string());
        let _ = fs::rename(&running, self.path.join(ERROR));
    }

    pub(super) fn has_error(&self) -> bool {
        self.path.join(ERROR).exists()
    }

    /// Says why a dead worker did not finish its round, or returns `None` if it did.
    pub(super) fn loss(&self) -> Option<String> {
        let read = |name| fs::read_to_string(self.path.join(name)).ok();
        match (read(ENDING), read(ERROR)) {
            (Some(reason), _) => Some(reason).filter(|reason| !reason.is_empty()),
            (None, Some(error)) if error.is_empty() => Some("it could not write".to_owned()),
            (None, Some(error)) => Some(error),
            (None, None) => Some("it was killed, or lost its machine".to_owned()),
        }
    }

    /// Returns the log of each of the worker's jobs. Their other files differ in the extension.
    pub(super) fn logs(&self) -> Vec<PathBuf> {
        let logs = (1..=MAX_STARTS).map(|number| job_file(&self.path, number, "log"));
        logs.take_while(|log| log.exists()).collect()
    }

    /// Lists the failing inputs that the worker's jobs have stored, as `KIND-HASH`.
    fn artifacts(&self) -> Vec<PathBuf> {
        let mut artifacts = Vec::new();
        for entry in self.path.read_dir().into_iter().flatten().flatten() {
            let path = entry.path();
            if has_artifact_name(&path) && path.extension().is_none() {
                artifacts.push(path);
            }
        }

        artifacts.sort();
        artifacts
    }

    /// Adds the stored failures whose messages a kill or a full disk has prevented. Returns the number of
    /// those that lack even a signature.
    fn add_unsent(&self, sightings: &mut Vec<Sighting>, format: &TextFormat) -> usize {
        let mut unsent = self.artifacts();
        for file in sightings.iter().flat_map(|sighting| &sighting.file) {
            unsent.retain(|artifact| crate::name(artifact) != crate::name(file.as_ref()));
        }

        let mut lost = 0;
        for artifact in unsent {
            let file = read_repro_file(&text_path(&artifact), format).unwrap_or_default();
            match file.failure.clone() {
                Some(signature) => sightings.push(Sighting::new(signature, Failing::of(&file))),
                None => lost += 1,
            }
        }
        lost
    }
}
