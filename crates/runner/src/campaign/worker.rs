//! A worker: one job that searches from the campaign's corpus for one round.
//!
//! A worker writes only to its own directory, `workers/ROUND-INDEX-RANDOM`, and holds a lock on it
//! while it lives. Everything is appended or renamed, so a killed worker's results still count.

use std::ffi::OsString;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::ExitStatus;
use std::time::{Duration, Instant};

use modelfuzz_core::schedule::text::TextFormat;
use modelfuzz_core::schedule::{Rng, Schedule};
use modelfuzz_report::{file_name, printable};
use modelfuzz_tla::hash::stable64;

use super::Campaign;
use super::directory::{CORPUS, Directory, WORKERS, try_lock};
use super::state::State;
use crate::child_process::ChildRunner;
use crate::fuzz::flags::project_dictionary;
use crate::fuzz::jobs::{self, Job};
use crate::fuzz::keep_going::Failing;
use crate::fuzz::keep_going::shared::{self, Message};
use crate::fuzz::shutdown;
use crate::schedule_files::{files_in, profile};
use crate::{CommandError, Console, Exit, Outcome};

/// The file that a living worker has locked. It holds a hash of the target's binary.
const LOCK: &str = "lock";

/// The file that a worker writes last. It is empty, or says why the worker stopped early.
const ENDING: &str = "ending";

/// A worker spends at most this fraction of a round on loading the corpus.
const LOAD_SHARE: f64 = 0.25;

/// How often a worker starts its job, which ends if a library crashes or hangs.
const MAX_STARTS: u16 = 10;

const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// libFuzzer's exit codes for an input that ended the process, with a signature for each.
const FATAL_CODES: [(i32, &str); 3] = [
    (70, "crash: an execution timed out"),
    (71, "crash: the process ran out of memory"),
    (77, "crash: the process was terminated"),
];

/// A worker's directory.
#[derive(Debug)]
pub(super) struct WorkerDirectory {
    pub name: String,
    pub path: PathBuf,
    pub round: usize,
    pub index: u32,
}

impl WorkerDirectory {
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

    pub(super) fn binary_hash(&self) -> String {
        fs::read_to_string(self.path.join(LOCK)).unwrap_or_default()
    }

    /// Says why a dead worker did not finish its round, or returns `None` if it did.
    pub(super) fn loss(&self) -> Option<String> {
        match fs::read_to_string(self.path.join(ENDING)) {
            Ok(reason) => Some(reason).filter(|reason| !reason.is_empty()),
            Err(_) => Some("it was killed, lost its machine, or could not write".to_owned()),
        }
    }

    /// Returns the log of each of the worker's jobs. Their other files differ in the extension.
    pub(super) fn logs(&self) -> Vec<PathBuf> {
        let logs = (1..=MAX_STARTS).map(|number| jobs::log_path(&self.path, number));
        logs.take_while(|log| log.exists()).collect()
    }
}

/// Runs the worker with this index.
pub(super) fn run(campaign: &Campaign<'_>, index: u32, console: &mut Console<'_>) -> Outcome {
    shutdown::defer();
    let state = State::read(&campaign.directory)?;
    let round = state.next_round();

    // A worker that an engine restarts must not repeat its search.
    let mut earlier = WorkerDirectory::list(&campaign.directory, &state)?;
    earlier.retain(|other| (other.round, other.index) == (round, index));
    let key = format!("{} {round} {index} {}", campaign.args.seed, earlier.len());
    let mut rng = Rng::new(stable64(key.as_bytes()));

    let (path, _lock) = create_directory(&campaign.directory, round, index)?;
    let mut worker = Worker {
        campaign,
        seeds: select_seeds(campaign, &state, &mut rng)?,
        path,
        rng,
    };

    let result = worker.search();
    let reason = match &result {
        Ok(()) if shutdown::is_requested() => "a signal stopped it".to_owned(),
        Ok(()) => String::new(),
        Err(error) => error.to_string(),
    };
    let (draft, ending) = (worker.path.join("ending.draft"), worker.path.join(ENDING));
    let written = fs::write(&draft, reason).and_then(|()| fs::rename(&draft, &ending));

    result?;
    written.map_err(|error| CommandError::unwritable(&ending, error))?;
    writeln!(console.out, "worker {index} has ended round {round}")?;
    Ok(Exit::Success)
}

/// Creates a worker's directory. It gets its name only once it is locked, so that no merge takes it
/// for a dead worker's.
fn create_directory(
    directory: &Directory,
    round: usize,
    index: u32,
) -> Result<(PathBuf, File), CommandError> {
    let workers = directory.path(WORKERS);
    let create = || {
        let prefix = format!(".{round}-{index}-");
        let draft = tempfile::Builder::new()
            .prefix(&prefix)
            .tempdir_in(&workers)?;

        let lock = draft.path().join(LOCK);
        fs::write(&lock, file_name(&fs::read("/proc/self/exe")?))?;
        let lock = try_lock(&lock)?.expect("no other process knows the file");

        let path = workers.join(&crate::name(draft.path())[1..]);
        fs::rename(draft.keep(), &path)?;
        Ok::<_, std::io::Error>((path, lock))
    };
    create().map_err(|error| CommandError::unwritable(&workers, error))
}

/// Picks the schedules to load. If there are too many, each worker gets a sample of its own.
fn select_seeds(
    campaign: &Campaign<'_>,
    state: &State,
    rng: &mut Rng,
) -> Result<Vec<String>, CommandError> {
    let mut seeds = files_in(&campaign.directory.argument(CORPUS))?;
    if let Some(root) = &campaign.args.project {
        let own = root.join("corpus").join(campaign.target.name());
        if own.is_dir() {
            seeds.extend(files_in(&own.to_string_lossy())?);
        }
    }

    let micros = f64::from(campaign.args.seconds) * 1e6 * LOAD_SHARE;
    let limit = (micros / state.load_micros as f64).max(1.0) as usize;
    while seeds.len() > limit {
        seeds.swap_remove(rng.below(seeds.len()));
    }
    Ok(seeds)
}

struct Worker<'a> {
    campaign: &'a Campaign<'a>,
    path: PathBuf,
    seeds: Vec<String>,
    rng: Rng,
}

impl Worker<'_> {
    /// Runs jobs until the time is up.
    #[expect(clippy::disallowed_methods, reason = "the user limits the time")]
    fn search(&mut self) -> Result<(), CommandError> {
        let start = Instant::now();

        for number in 1..=MAX_STARTS {
            let total = u64::from(self.campaign.args.seconds);
            let seconds = total.saturating_sub(start.elapsed().as_secs());
            if seconds == 0 || shutdown::is_requested() {
                break;
            }

            let Some(status) = self.run_job(number, seconds)? else {
                break;
            };
            let fatal = FATAL_CODES.iter().find(|it| Some(it.0) == status.code());
            match (fatal, self.last_artifact(number)) {
                (Some((_, signature)), Some(input)) => self.report(number, signature, &input)?,
                _ => return Err(self.describe_exit(number, status)),
            }
        }
        Ok(())
    }

    /// Runs one job, and returns its status unless it ended normally.
    fn run_job(&mut self, number: u16, seconds: u64) -> Result<Option<ExitStatus>, CommandError> {
        let campaign = self.campaign;
        let journal = jobs::log_path(&self.path, number).with_extension("journal");

        let mut arguments = campaign.settings.to_args(campaign.target);
        arguments.extend([
            "--keep-going".to_owned(),
            format!("--journal={}", journal.display()),
            format!("--seconds={seconds}"),
            format!("--seed={}", self.rng.within(1, i32::MAX as usize)),
            format!("-artifact_prefix={}/{number}-", self.path.display()),
            "-verbosity=0".to_owned(),
        ]);

        if !self.seeds.is_empty() {
            let list = self.path.join("seeds");
            fs::write(&list, self.seeds.join(","))
                .map_err(|error| CommandError::unwritable(&list, error))?;
            arguments.push(format!("-seed_inputs=@{}", list.display()));
        }

        let mut arguments = Vec::from_iter(arguments.into_iter().map(OsString::from));
        if let Some(root) = &campaign.args.project {
            arguments.extend(project_dictionary(root, campaign.target.name()));
        }

        // The file may have been replaced by a newer build since this process started.
        let mut job = Job::start(Path::new("/proc/self/exe"), &arguments, number, &self.path)?;
        while job.poll()?.is_none() {
            if shutdown::is_requested() {
                job.stop();
            }
            std::thread::sleep(POLL_INTERVAL);
        }
        Ok(job.failure())
    }

    /// Returns the input that libFuzzer has stored last for a job.
    fn last_artifact(&self, number: u16) -> Option<Vec<u8>> {
        let mut artifacts = Vec::new();
        for entry in self.path.read_dir().ok()?.flatten() {
            let name = entry.file_name().to_string_lossy().into_owned();
            let is_kind = |kind| name.starts_with(&format!("{number}-{kind}-"));
            if ["crash", "timeout", "oom"].into_iter().any(is_kind) && !name.contains('.') {
                artifacts.push((entry.metadata().ok()?.modified().ok()?, entry.path()));
            }
        }
        fs::read(artifacts.into_iter().max()?.1).ok()
    }

    /// Records an input that has ended a job. `fallback` is its signature if it does not fail again.
    fn report(&mut self, number: u16, fallback: &str, input: &[u8]) -> Result<(), CommandError> {
        let Campaign {
            target, settings, ..
        } = self.campaign;
        let schedule = Schedule::from_bytes(input, settings.options.max_choices);
        let failed = ChildRunner::new(*target, settings, None).failed_run(&schedule)?;

        let format = TextFormat::new(*target, &profile(*target, &settings.options)?);
        let message = Message {
            signature: failed.map_or(fallback.to_owned(), |it| it.signature.to_string()),
            failures: 1,
            failing: Some(Failing::new(&schedule, &schedule.0, &format)),
            first: None,
        };

        // The next job would otherwise end on the same seed.
        self.seeds
            .retain(|seed| fs::read(seed).is_ok_and(|bytes| bytes != input));
        shared::send(&self.path, number.into(), &message)
    }

    /// Returns the error of a job that has ended for a reason other than a failure.
    fn describe_exit(&self, number: u16, status: ExitStatus) -> CommandError {
        let output = fs::read(jobs::output_path(&self.path, number)).unwrap_or_default();
        let output = String::from_utf8_lossy(&output);

        let start = output
            .rfind("error: ")
            .or_else(|| output.rfind("panicked at"));
        let details = printable(start.map_or("", |start| &output[start..]));
        let message = format!("the search ended with {status}\n{details}");

        if status.code() == Some(Exit::Usage as i32) {
            CommandError::Usage(message)
        } else {
            CommandError::Internal(message)
        }
    }
}
