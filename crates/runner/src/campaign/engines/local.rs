//! Runs a campaign as processes on this machine.

use std::process::{Child, Command, Stdio};
use std::time::Duration;

use super::{Plan, Status, WORKER_SCRIPT, absolute, merge_seconds};
use crate::campaign::state::State;
use crate::campaign::{Campaign, merge, report};
use crate::fuzz::jobs::PARENT_VARIABLE;
use crate::fuzz::shutdown;
use crate::{CommandError, Console, Outcome};

const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// Runs the remaining rounds. After Ctrl-C, the current round is cut short and merged.
pub(super) fn run(campaign: &Campaign<'_>, plan: &Plan, console: &mut Console<'_>) -> Outcome {
    let limit = Duration::from_secs(merge_seconds(campaign).into());
    let done = State::read(&campaign.directory)?.rounds.len();

    for _ in done..plan.last_round {
        shutdown::defer();
        run_workers(campaign, plan)?;
        merge::run(campaign, Some(plan.workers), limit, console)?;

        if shutdown::is_requested() {
            break;
        }
    }
    report::conclude(campaign, console)
}

fn run_workers(campaign: &Campaign<'_>, plan: &Plan) -> Result<(), CommandError> {
    let script = absolute(campaign, WORKER_SCRIPT)?;
    let mut workers: Vec<Child> = Vec::new();

    for index in 0..plan.workers {
        let worker = Command::new("/bin/sh")
            .args([&script, &index.to_string()])
            .env(PARENT_VARIABLE, std::process::id().to_string())
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .spawn();
        workers.push(worker.map_err(|error| {
            CommandError::usage(format!("could not start worker {index}: {error}"))
        })?);
    }

    let mut status = Status::new();
    let mut is_stopping = false;
    while !workers.is_empty() {
        std::thread::sleep(POLL_INTERVAL);
        workers.retain_mut(|worker| matches!(worker.try_wait(), Ok(None)));

        if shutdown::is_requested() && !std::mem::replace(&mut is_stopping, true) {
            for worker in &workers {
                shutdown::stop_job(worker.id());
            }
        }
        status.update(campaign, plan)?;
    }

    status.line.clear();
    Ok(())
}
