//! Runs a campaign as processes on this machine.

use std::process::{Command, Stdio};
use std::time::Duration;

use super::{Plan, Status, WORKER_SCRIPT, absolute, merge_seconds};
use crate::campaign::state::State;
use crate::campaign::{Campaign, merge, report};
use crate::child::{Event, Mailbox, Message, Supervisor};
use crate::fuzz::shutdown;
use crate::{CommandError, Console, Outcome, warn};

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
    let mut supervisor = Supervisor::default();

    for index in 0..plan.workers as usize {
        let mut command = Command::new("/bin/sh");
        command
            .args([&script, &index.to_string()])
            .stdin(Stdio::null())
            .stdout(Stdio::null());
        supervisor.start(index, command, Mailbox::create(None)?)?;
    }

    let mut status = Status::new();
    while let Some(event) = supervisor.next_event()? {
        if shutdown::is_requested() {
            supervisor.stop();
        }
        if let Event::Message(index, Message::Warning(text) | Message::Error(_, text)) = event {
            warn(format_args!("worker {index}: {text}"));
        }
        status.update(campaign, plan)?;
    }

    status.line.clear();
    Ok(())
}
