//! Starts a campaign's workers and merges on an engine, and shows their progress.
//!
//! Every engine runs the same two scripts in the campaign's directory: `worker INDEX` and `merge`.

mod kubernetes;
mod local;
mod slurm;

use std::fs::{File, Permissions};
use std::io::{self, Write};
use std::num::NonZeroUsize;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use modelfuzz_report::{counted, join_options, quoted};
use serde::{Deserialize, Serialize};

use super::Campaign;
use super::merge::count_executions;
use super::state::State;
use super::worker_directory::WorkerDirectory;
use crate::{
    Activity, BUILT_IN_VARIABLE, CommandError, Console, Engine, Outcome, Progress, Runner,
};

const PLAN: &str = "plan.json";

/// The campaign's copy of the target's binary, which the user may rebuild in the meantime.
const BINARY: &str = "target";

const WORKER_SCRIPT: &str = "worker";
const MERGE_SCRIPT: &str = "merge";

/// A merge minimises for a quarter of a round, but for at least this many seconds.
const MIN_MERGE_SECONDS: u32 = 60;

/// The time between two progress lines, unless they go to a terminal.
const LINE_INTERVAL: Duration = Duration::from_secs(60);

/// The shortest time between two readings of the campaign's progress.
const READ_INTERVAL: Duration = Duration::from_millis(250);

/// What the last command has asked for.
#[derive(Debug, Default, Serialize, Deserialize)]
struct Plan {
    /// The number of the round with which the campaign ends.
    last_round: usize,
    workers: u32,
    /// The IDs of the submitted Slurm jobs.
    slurm_jobs: Vec<String>,
}

/// Runs or resumes a campaign.
pub(super) fn run(campaign: &Campaign<'_>, console: &mut Console<'_>) -> Outcome {
    let Campaign {
        args, directory, ..
    } = campaign;

    let Some(_lock) = directory.lock("plan.lock")? else {
        return Err(CommandError::usage(format!(
            "another command is running the campaign in {}; wait for it, or stop it",
            directory.root().display()
        )));
    };

    let mut plan: Plan = directory.read_json(PLAN)?;
    if slurm::has_jobs(&plan)? {
        writeln!(console.err, "the campaign is still in Slurm's queue")?;
        return slurm::watch(campaign, &plan, console);
    }

    // A mistake in the setup should not have to be found in the output of a thousand workers.
    let activity = Activity::start("starting the system");
    drop(Runner::new(campaign.target, &campaign.settings.options)?);
    drop(activity);

    let state = State::read(directory)?;
    if state.rounds.len() < plan.last_round {
        let (next, last) = (state.next_round(), plan.last_round);
        writeln!(console.err, "resuming with round {next} of {last}")?;
    } else {
        plan.last_round = state.rounds.len() + args.rounds as usize;
    }

    let cores = std::thread::available_parallelism().map_or(1, NonZeroUsize::get);
    plan.workers = args.jobs.unwrap_or(cores as u32);
    plan.slurm_jobs.clear();
    write_scripts(campaign, &plan)?;
    directory.write_json(PLAN, &plan)?;

    match args.engine {
        Engine::Local => local::run(campaign, &plan, console),
        Engine::Slurm => slurm::run(campaign, plan, console),
        Engine::Kubernetes => kubernetes::write(campaign, &plan, console),
    }
}

fn merge_seconds(campaign: &Campaign<'_>) -> u32 {
    (campaign.args.seconds / 4).max(MIN_MERGE_SECONDS)
}

fn current_directory() -> Result<PathBuf, CommandError> {
    std::env::current_dir().map_err(|error| CommandError::unreadable(".".as_ref(), error))
}

/// Returns the path under which other machines find a file of the campaign.
fn absolute(campaign: &Campaign<'_>, name: &str) -> Result<String, CommandError> {
    let path = current_directory()?.join(campaign.directory.path(name));
    Ok(path.display().to_string())
}

#[expect(
    clippy::disallowed_methods,
    reason = "the scripts must select the same built-in target"
)]
fn write_scripts(campaign: &Campaign<'_>, plan: &Plan) -> Result<(), CommandError> {
    let Campaign {
        args, directory, ..
    } = campaign;
    write_executable(campaign, BINARY, |file| {
        io::copy(&mut File::open("/proc/self/exe")?, file).map(drop)
    })?;

    let current = current_directory()?;
    let mut start = format!(
        "#!/bin/sh\ncd {} || exit 2\n",
        quoted(&current.to_string_lossy())
    );
    if let Ok(name) = std::env::var(BUILT_IN_VARIABLE) {
        push_line!(start, "export {BUILT_IN_VARIABLE}={}", quoted(&name));
    }

    let mut words = vec![absolute(campaign, BINARY)?, "campaign".to_owned()];
    words.extend(campaign.settings.to_args(campaign.target));
    words.extend(
        args.project
            .iter()
            .map(|it| format!("--project={}", it.display())),
    );
    let (command, root) = (
        join_options(&words),
        quoted(&directory.root().to_string_lossy()),
    );

    let mut worker = format!(
        "--seconds={} --seed={} --worker=\"$1\"",
        args.seconds, args.seed
    );
    if let Some(runs) = args.runs {
        worker += &format!(" --runs={runs}");
    }

    let merge = format!(
        "--seconds={} --jobs={} --merge",
        merge_seconds(campaign),
        plan.workers
    );
    for (name, options) in [(WORKER_SCRIPT, worker), (MERGE_SCRIPT, merge)] {
        let text = format!("{start}exec {command} {options} -- {root}\n");
        write_executable(campaign, name, |file| file.write_all(text.as_bytes()))?;
    }
    Ok(())
}

fn write_executable(
    campaign: &Campaign<'_>,
    name: &str,
    fill: impl FnOnce(&mut File) -> io::Result<()>,
) -> Result<(), CommandError> {
    campaign.directory.replace(name, |file| {
        fill(file)?;

        // Whoever may read the file may also run it.
        let mode = file.metadata()?.permissions().mode();
        file.set_permissions(Permissions::from_mode(mode | (mode & 0o444) >> 2))
    })
}

/// The status line of a running campaign.
struct Status {
    line: Progress,
    start: Instant,
    next_read: Duration,
    next_line: Duration,
    round: usize,
}

impl Status {
    #[expect(clippy::disallowed_methods, reason = "lines are printed at intervals")]
    fn new() -> Status {
        Status {
            line: Progress::new(),
            start: Instant::now(),
            next_read: Duration::ZERO,
            next_line: Duration::ZERO,
            round: 0,
        }
    }

    fn update(&mut self, campaign: &Campaign<'_>, plan: &Plan) -> Result<(), CommandError> {
        if self.start.elapsed() < self.next_read {
            return Ok(());
        }
        self.next_read = self.start.elapsed() + READ_INTERVAL;

        let state = State::read(&campaign.directory)?;
        let round = state.next_round();

        let is_due = self.start.elapsed() >= self.next_line || round != self.round;
        if !is_due && !self.line.is_terminal() {
            return Ok(());
        }
        self.next_line = self.start.elapsed() + LINE_INTERVAL;
        self.round = round;

        if round > plan.last_round {
            self.line
                .update("minimising the failures of the last round");
            return Ok(());
        }

        let workers = WorkerDirectory::list(&campaign.directory, &state)?;
        let merged = state.rounds.iter().map(|round| round.executions);
        let executions = merged.sum::<u64>() + count_executions(&workers).executions;
        self.line.update(&format!(
            "round {round} of {}: {} of {} started, {}, {} merged",
            plan.last_round,
            workers.len().min(plan.workers as usize),
            counted(plan.workers as usize, "worker"),
            counted(executions as usize, "execution"),
            counted(state.bugs.symptoms.len(), "failure signature"),
        ));
        Ok(())
    }
}
