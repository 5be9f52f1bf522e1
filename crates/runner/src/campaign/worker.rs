//! A worker: one job that searches from the campaign's corpus for one round.

use std::ffi::OsString;
use std::fs;
use std::process::ExitStatus;
use std::time::{Duration, Instant};

use modelfuzz_core::schedule::{Rng, Schedule};
use modelfuzz_report::printable;
use modelfuzz_tla::hash::stable64;

use super::Campaign;
use super::directory::CORPUS;
use super::state::State;
use super::worker_directory::{MAX_STARTS, WorkerDirectory};
use crate::child_process::ChildRunner;
use crate::fuzz::flags::project_dictionary;
use crate::fuzz::jobs::{self, Job};
use crate::fuzz::keep_going::Failing;
use crate::fuzz::keep_going::shared::{self, Message};
use crate::fuzz::shutdown;
use crate::schedule_files::{files_in, parse_text};
use crate::{CommandError, Console, Exit, Outcome};

/// A worker spends at most this fraction of a round on loading the corpus.
const LOAD_SHARE: f64 = 0.25;

const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// libFuzzer's exit codes for an input that ended the process, with a signature for each.
const FATAL_CODES: [(i32, &str); 3] = [
    (70, "crash: an execution timed out"),
    (71, "crash: the process ran out of memory"),
    (77, "crash: the process was terminated"),
];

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

    let (directory, _lock) = WorkerDirectory::create(campaign, round, index)?;
    let result = select_seeds(campaign, &state, &mut rng).and_then(|seeds| {
        let mut worker = Worker {
            campaign,
            directory: &directory,
            seeds,
            rng,
        };
        worker.search()
    });
    result.inspect_err(|error| directory.end_with_error(error))?;

    if shutdown::is_requested() {
        directory.end(Some("a signal stopped it"))?;
        writeln!(console.out, "worker {index} was stopped in round {round}")?;
        return Ok(Exit::Interrupted);
    }

    directory.end(None)?;
    writeln!(console.out, "worker {index} has finished round {round}")?;
    Ok(Exit::Success)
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

    // Searches name their schedules by their SHA-1 hashes. The user's own schedules always run.
    let is_hash = |name: String| name.len() == 40 && name.bytes().all(|it| it.is_ascii_hexdigit());
    let (mut seeds, own): (Vec<_>, Vec<_>) = seeds
        .into_iter()
        .partition(|path| is_hash(crate::name(path.as_ref())));

    let micros = f64::from(campaign.args.seconds) * 1e6 * LOAD_SHARE;
    let limit = (micros / state.load_micros as f64).max(1.0) as usize;
    while seeds.len() > limit {
        seeds.swap_remove(rng.below(seeds.len()));
    }
    Ok([own, seeds].concat())
}

struct Worker<'a> {
    campaign: &'a Campaign<'a>,
    directory: &'a WorkerDirectory,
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
        let journal = jobs::log_path(&self.directory.path, number).with_extension("journal");

        let mut arguments = campaign.settings.to_args(campaign.target);
        arguments.extend([
            "--keep-going".to_owned(),
            format!("--journal={}", journal.display()),
            format!("--seconds={seconds}"),
            format!("--seed={}", self.rng.within(1, i32::MAX as usize)),
            format!(
                "-artifact_prefix={}/{number}-",
                self.directory.path.display()
            ),
            "-verbosity=0".to_owned(),
        ]);

        if let Some(runs) = campaign.args.runs {
            // libFuzzer also counts the empty input and the seeds, or a seed of its own.
            let loaded = 1 + self.seeds.len().max(1);
            arguments.push(format!("--runs={}", runs as usize + loaded));
        }
        if !self.seeds.is_empty() {
            let list = self.directory.path.join("seeds");
            fs::write(&list, self.seeds.join(","))
                .map_err(|error| CommandError::unwritable(&list, error))?;
            arguments.push(format!("-seed_inputs=@{}", list.display()));
        }

        let mut arguments = Vec::from_iter(arguments.into_iter().map(OsString::from));
        if let Some(root) = &campaign.args.project {
            arguments.extend(project_dictionary(root, campaign.target.name()));
        }

        let program =
            crate::this_program().map_err(|error| CommandError::Internal(error.to_string()))?;
        let mut job = Job::start(&program, &arguments, number, &self.directory.path)?;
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
        let mut artifacts = self.directory.artifacts();
        artifacts.retain(|path| crate::name(path).starts_with(&format!("{number}-")));
        artifacts.sort_by_cached_key(|path| path.metadata().and_then(|it| it.modified()).ok());
        fs::read(artifacts.last()?).ok()
    }

    /// Records an input that has ended a job. `fallback` is its signature if it does not fail again.
    fn report(&mut self, number: u16, fallback: &str, input: &[u8]) -> Result<(), CommandError> {
        let Campaign {
            target,
            settings,
            format,
            ..
        } = self.campaign;
        let schedule = Schedule::from_bytes(input, settings.options.max_choices);
        let failed = ChildRunner::new(*target, settings, None).failed_run(&schedule)?;

        let message = Message {
            signature: failed.map_or(fallback.to_owned(), |it| it.signature.to_string()),
            failures: 1,
            failing: Some(Failing::new(&schedule, &schedule.0, format)),
            first: None,
        };

        // The next job would otherwise end on the same seed.
        self.seeds.retain(|seed| {
            fs::read(seed).is_ok_and(|bytes| match parse_text(seed, &bytes, format) {
                Ok(Some(file)) => file.schedule.to_bytes() != input,
                _ => bytes != input,
            })
        });
        shared::send(&self.directory.path, number.into(), &message)
    }

    /// Returns the error of a job that has ended for a reason other than a failure.
    fn describe_exit(&self, number: u16, status: ExitStatus) -> CommandError {
        let output = fs::read(jobs::output_path(&self.directory.path, number)).unwrap_or_default();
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
