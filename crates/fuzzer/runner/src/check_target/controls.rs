//! Plants defects in a cluster of servers, and checks that its setup notices them.

use modelfuzz_core::Target;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::{Choice, NodeRef, Schedule, Unsynced};
use modelfuzz_core::system::{Control, StableCheck};
use modelfuzz_engine::failure::KnownFailures;
use modelfuzz_report::counted;

use super::{CheckResult, Severity};
use crate::{Activity, CommandError, Runner, Settings};

/// The number of schedules after which a control counts as missed.
const ATTEMPTS: usize = 20;

/// Lists the controls for a system. Only servers have any.
pub(super) fn controls_of(runner: &mut Runner<'_>) -> Vec<Control> {
    let has_stable_calls = runner.execution().has_stable_calls();
    let processes = runner.execution_mut().system_mut().processes();
    processes.map_or_else(Vec::new, |it| it.controls(has_stable_calls))
}

/// Runs schedules with a control until one fails because of it.
pub(super) fn check_control(
    target: &dyn Target,
    settings: &Settings,
    control: Control,
    schedules: &[Schedule],
) -> Result<CheckResult, CommandError> {
    let _activity = Activity::start("running a negative control");
    let mut runner = Runner::new(target, &settings.options)?;
    let schedules = &schedules[..schedules.len().min(ATTEMPTS)];

    for schedule in schedules {
        if let Some(how) = notices(&mut runner, control, schedule)? {
            return Ok(CheckResult::new(
                control.name(),
                format!("noticed that {control} ({how})"),
            ));
        }
    }

    let count = counted(schedules.len(), "schedule");
    let mut result = CheckResult::new(
        control.name(),
        format!("did not notice in {count} that {control}"),
    );
    result.severity = Severity::Unknown;

    let waivers = &runner.execution().profile().waivers;
    if let Some(waiver) = waivers.iter().find(|it| it.covers(control.name())) {
        result.otherwise = "waived";
        result.notes.push(waiver.reason.clone());
    } else if schedules.len() < ATTEMPTS {
        result.otherwise = "unsure";
        result.notes.push(format!("raise --runs to {ATTEMPTS}"));
    } else {
        let (help, name) = (help(control), control.name());
        result
            .problems
            .push(format!("help: {help}, or add \"{name}\" to `waivers`"));
    }
    Ok(result)
}

/// Returns the oracle that rejects a schedule with the control, if the schedule passes without it.
fn notices(
    runner: &mut Runner<'_>,
    control: Control,
    original: &Schedule,
) -> Result<Option<&'static str>, CommandError> {
    // The restart check takes the nodes down by itself, and an earlier wipe would leave nothing to lose.
    let mut obligations = runner.execution().profile().obligations.iter();
    let has_restart_check = obligations.any(|it| it.name == StableCheck::Restart.name());

    let mut schedule = original.clone();
    if control == Control::Wipe && !has_restart_check {
        crash_all_nodes(&mut schedule, runner);
    }

    set_control(runner, None);
    if let Some(failure) = runner.run(&schedule, &mut ())? {
        // A server without a disk loses its writes through the added crashes alone.
        let loses_writes = schedule != *original
            && failure.signature.is_about_history()
            && runner.run(original, &mut ())?.is_none();
        if !loses_writes {
            return Ok(None);
        }
    }

    set_control(runner, Some(control));
    let known = KnownFailures::of(runner.execution().profile());
    let failure = runner.run(&schedule, &mut ()).map_err(|error| {
        CommandError::usage(format!(
            "{error}\nnote: this happened in a negative control, in which {control}"
        ))
    })?;

    let signature = failure.map(|failure| failure.signature);
    Ok(signature
        .filter(|it| known.entry(it).is_none())
        .map(|it| it.oracle))
}

fn set_control(runner: &mut Runner<'_>, control: Option<Control>) {
    let processes = runner.execution_mut().system_mut().processes();
    processes
        .expect("only servers have controls")
        .set_control(control);
}

/// Crashes and restarts all nodes together in the middle of a schedule.
fn crash_all_nodes(schedule: &mut Schedule, runner: &Runner<'_>) {
    let nodes = (0..runner.execution().nodes()).map(|index| NodeRef::to(NodeId(index)));
    let unsynced = Unsynced::Kept;
    let crashes = nodes.clone().map(|node| Choice::Crash { node, unsynced });
    let restarts = nodes.map(|node| Choice::Restart { node });

    let middle = schedule.0.len().div_ceil(2);
    schedule.0.splice(middle..middle, crashes.chain(restarts));
}

fn help(control: Control) -> &'static str {
    match control {
        Control::Wipe => "check a read that shows the written data",
        Control::Freeze(_) => "compare a read that shows each node's own data",
        Control::Mute(_) => "compare a read, or list one in `check.stable_calls`",
        Control::FailTest => "make sure that the drivers finish, so that the final commands run",
    }
}
