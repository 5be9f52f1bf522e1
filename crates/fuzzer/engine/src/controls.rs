//! Runs negative controls, which show that a setup's checks are able to fail.
//!
//! A control repeats a passing schedule with a planted defect, and holds if the schedule then fails. Only servers
//! have controls.

use modelfuzz_core::Disabled;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::oracle::OracleKind;
use modelfuzz_core::schedule::{Choice, NodeRef, Schedule, Unsynced};
use modelfuzz_core::system::{Control, StableCheck};

use crate::execution::{SetUpError, ShortPhase};
use crate::failure::{Failure, KnownFailures};
use crate::runner::Runner;

/// The number of schedules after which a control counts as missed.
pub const ATTEMPTS: usize = 20;

/// The outcome of repeating a schedule with a control.
#[derive(Debug)]
pub enum Attempt {
    /// The oracle with this name has rejected the schedule, which passes without the control.
    Noticed(&'static str),
    /// No check has objected, or a known failure has ended the execution.
    Missed,
    /// The defect has caused this setup error.
    Broken(String),
    /// This schedule fails even without the control. It may have more choices than the original.
    Failed(Schedule, Box<Failure>),
}

/// Lists the variants of each control. There are none if the options turn off a check.
pub fn list(runner: &mut Runner<'_>) -> Vec<Vec<Control>> {
    let execution = runner.execution_mut();
    let lacks_api = execution.profile().api.is_some() && execution.calls.is_none();
    if lacks_api || !execution.selection.has(OracleKind::Liveness) {
        return Vec::new();
    }

    let has_stable_calls = execution.has_stable_calls();
    let processes = execution.system_mut().processes();
    let controls = processes.map_or_else(Vec::new, |it| it.controls(has_stable_calls));

    let groups = controls.chunk_by(|one, other| one.name() == other.name());
    groups.map(<[Control]>::to_vec).collect()
}

/// Repeats a schedule with a control.
///
/// # Errors
///
/// Fails like [`Runner::run`] if the setup is invalid even without the control.
pub fn attempt(
    runner: &mut Runner<'_>,
    control: Control,
    original: &Schedule,
) -> Result<Attempt, SetUpError> {
    // The restart check takes the nodes down by itself, and an earlier wipe would leave nothing to lose.
    let mut obligations = runner.execution().profile().obligations.iter();
    let has_restart_check = obligations.any(|it| it.name == StableCheck::Restart.name());

    let mut schedule = original.clone();
    if control == Control::Wipe && !has_restart_check {
        crash_all_nodes(&mut schedule, runner);
    }

    // A failing wait is slow, so a short one comes first. It may also blame a slow recovery.
    let needs_restart = matches!(control, Control::Wipe | Control::LateSync);
    let short = Some(ShortPhase::impatient(needs_restart));

    let outcome = runner.with_short_phase(short, |it| run_with_control(it, control, &schedule));
    if matches!(outcome, Attempt::Missed)
        || runner
            .with_short_phase(short, |it| it.run(&schedule, &mut ()))?
            .is_none()
    {
        return Ok(outcome);
    }

    Ok(match runner.run(&schedule, &mut ())? {
        None => run_with_control(runner, control, &schedule),
        Some(failure) if counts(&failure, runner) => Attempt::Failed(schedule, Box::new(failure)),
        Some(_) => Attempt::Missed,
    })
}

fn run_with_control(runner: &mut Runner<'_>, control: Control, schedule: &Schedule) -> Attempt {
    set_control(runner, Some(control));
    let result = runner.run(schedule, &mut ());
    set_control(runner, None);

    match result {
        Ok(Some(failure)) if counts(&failure, runner) => Attempt::Noticed(failure.signature.oracle),
        Ok(_) => Attempt::Missed,
        Err(error) => Attempt::Broken(format!("when {control}: {error}")),
    }
}

/// Returns whether a search would report a failure.
fn counts(failure: &Failure, runner: &Runner<'_>) -> bool {
    let known = KnownFailures::of(runner.execution().profile());
    !failure.is_interruption() && known.entry(&failure.signature).is_none()
}

fn set_control(runner: &mut Runner<'_>, control: Option<Control>) {
    let processes = runner.execution_mut().system_mut().processes();
    processes
        .expect("only servers have controls")
        .set_control(control);
}

/// Takes all nodes down together in the middle of a schedule, and restarts them.
fn crash_all_nodes(schedule: &mut Schedule, runner: &Runner<'_>) {
    let execution = runner.execution();
    let nodes = (0..execution.nodes()).map(|index| NodeRef::to(NodeId(index)));

    let unsynced = roughest_crash(&execution.profile().disabled);
    let crashes = nodes.clone().map(|node| Choice::Crash { node, unsynced });
    let restarts = nodes.map(|node| Choice::Restart { node });

    // The stable phase makes up for restarts that do not fit.
    let limit = runner.options().max_choices;
    let room = limit.saturating_sub(execution.nodes().into());
    let middle = schedule.0.len().div_ceil(2).min(room);

    schedule.0.splice(middle..middle, crashes.chain(restarts));
    schedule.0.truncate(limit);
}

fn roughest_crash(disabled: &Disabled) -> Unsynced {
    let power_failure = Choice::Crash {
        node: NodeRef(0),
        unsynced: Unsynced::Lost,
    };

    if disabled.contains(power_failure) {
        Unsynced::Kept
    } else {
        Unsynced::Lost
    }
}
