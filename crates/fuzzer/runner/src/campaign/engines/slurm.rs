//! Submits a campaign to Slurm: a job array and a merge for each round, chained by dependencies.
//!
//! All rounds are submitted at once, so the campaign does not depend on this process.

use std::process::Command;
use std::time::Duration;

use modelfuzz_report::{counted, printable, quoted};

use super::{MERGE_SCRIPT, PLAN, Plan, Status, WORKER_SCRIPT, absolute};
use crate::campaign::state::State;
use crate::campaign::{Campaign, report};
use crate::fuzz::shutdown;
use crate::{CommandError, Console, Exit, Outcome};

/// The directory for the output of the jobs.
const OUTPUT: &str = "slurm";

/// The interval between two queries doubles up to this, to spare the controller.
const MAX_POLL_INTERVAL: Duration = Duration::from_secs(30);

const SLEEP_INTERVAL: Duration = Duration::from_millis(100);

/// Submits the remaining rounds and waits for them.
pub(super) fn run(campaign: &Campaign<'_>, mut plan: Plan, console: &mut Console<'_>) -> Outcome {
    let directory = &campaign.directory;
    directory.create(OUTPUT)?;

    let rounds = plan.last_round - State::read(directory)?.rounds.len();
    if let Err(error) = submit(campaign, &mut plan, rounds) {
        // Half a chain would search without ever merging.
        if !plan.slurm_jobs.is_empty() {
            call(Command::new("scancel").args(&plan.slurm_jobs))?;
        }
        return Err(error);
    }

    writeln!(
        console.err,
        "submitted {} of {}; Ctrl-C only stops watching\nto cancel: scancel {}",
        counted(rounds, "round"),
        counted(plan.workers as usize, "worker"),
        plan.slurm_jobs.join(" ")
    )?;
    watch(campaign, &plan, console)
}

fn submit(campaign: &Campaign<'_>, plan: &mut Plan, rounds: usize) -> Result<(), CommandError> {
    let output = absolute(campaign, OUTPUT)?;
    let worker = quoted(&absolute(campaign, WORKER_SCRIPT)?);
    let merge = quoted(&absolute(campaign, MERGE_SCRIPT)?);

    let worker_options = vec![
        "--job-name=modelfuzz-worker".to_owned(),
        format!("--array=0-{}", plan.workers - 1),
        format!("--output={output}/worker-%A-%a.txt"),
        format!("--wrap=exec {worker} \"$SLURM_ARRAY_TASK_ID\""),
    ];
    let merge_options = vec![
        "--job-name=modelfuzz-merge".to_owned(),
        format!("--output={output}/merge-%j.txt"),
        format!("--wrap=exec {merge}"),
    ];

    for _ in 0..rounds {
        for options in [&worker_options, &merge_options] {
            let mut command = Command::new("sbatch");
            command.arg("--parsable").args(options);

            // `afterany` continues after a lost worker or a killed merge.
            if let Some(previous) = plan.slurm_jobs.last() {
                command.arg(format!("--dependency=afterany:{previous}"));
            }

            // In a federation, the cluster's name follows the ID.
            let answer = call(&mut command)?;
            let (id, _) = answer.split_once(';').unwrap_or((&answer, ""));
            plan.slurm_jobs.push(id.trim().to_owned());
            campaign.directory.write_json(PLAN, plan)?;
        }
    }
    Ok(())
}

/// Returns whether any job of a plan is waiting or running.
pub(super) fn has_jobs(plan: &Plan) -> Result<bool, CommandError> {
    if plan.slurm_jobs.is_empty() {
        return Ok(false);
    }

    // Asking for the IDs themselves would fail once Slurm has forgotten them. `--all` includes hidden partitions.
    let queue = call(Command::new("squeue").args(["--me", "--all", "--noheader", "--format=%F"]))?;
    let mut ids = queue.split_whitespace();
    Ok(ids.any(|id| plan.slurm_jobs.iter().any(|own| own == id)))
}

/// Shows progress until the plan's jobs have left the queue.
pub(super) fn watch(campaign: &Campaign<'_>, plan: &Plan, console: &mut Console<'_>) -> Outcome {
    shutdown::defer_once();
    let mut status = Status::new();

    let longest = Duration::from_secs(campaign.args.seconds.into()).min(MAX_POLL_INTERVAL);
    let mut interval = SLEEP_INTERVAL;
    while !shutdown::is_requested() && has_jobs(plan)? {
        status.update(campaign, plan)?;

        interval = (2 * interval).min(longest);
        for _ in 0..interval.div_duration_f64(SLEEP_INTERVAL) as u32 {
            if !shutdown::is_requested() {
                std::thread::sleep(SLEEP_INTERVAL);
            }
        }
    }
    status.line.clear();

    if shutdown::is_requested() {
        writeln!(
            console.err,
            "the jobs continue; repeat the command to watch them again"
        )?;
        return Ok(Exit::Interrupted);
    }

    let merged = State::read(&campaign.directory)?.rounds.len();
    if merged < plan.last_round {
        return Err(CommandError::usage(format!(
            "Slurm's jobs have ended after {merged} of {} rounds, because a merge failed or was \
             cancelled; see {}\n\
             help: no result is lost. Repeat the command to resume",
            plan.last_round,
            campaign.directory.argument(OUTPUT)
        )));
    }
    report::conclude(campaign, console)
}

/// Runs one of Slurm's commands, and returns its output.
fn call(command: &mut Command) -> Result<String, CommandError> {
    let program = command.get_program().display().to_string();
    let output = command.output().map_err(|error| {
        CommandError::usage(format!(
            "could not run `{program}`: {error}\n\
             help: run the command on a machine from which you can submit Slurm jobs"
        ))
    })?;

    if !output.status.success() {
        let message = printable(&String::from_utf8_lossy(&output.stderr));
        return Err(CommandError::usage(format!(
            "`{program}` failed: {message}"
        )));
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}
