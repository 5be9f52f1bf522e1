//! The controls of servers, each of which must make some check fail.

use modelfuzz_core::schedule::Schedule;
use modelfuzz_core::system::{Control, StableCheck};

use super::{Attempt, counts, crashes_and_restarts, with_control};
use crate::execution::{SetUpError, ShortPhase};
use crate::runner::Runner;

pub(super) fn attempt(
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
    match with_control(runner, control, |it| it.run(schedule, &mut ())) {
        Ok(Some(failure)) if counts(&failure, runner) => Attempt::Noticed(failure.signature.oracle),
        Ok(_) => Attempt::Missed,
        Err(error) => Attempt::Broken(format!("when {control}: {error}")),
    }
}

/// Takes all nodes down together in the middle of a schedule, and restarts them.
fn crash_all_nodes(schedule: &mut Schedule, runner: &Runner<'_>) {
    // The stable phase makes up for restarts that do not fit.
    let limit = runner.options().max_choices;
    let room = limit.saturating_sub(runner.execution().nodes().into());
    let middle = schedule.0.len().div_ceil(2).min(room);

    let added = crashes_and_restarts(runner.execution()).concat();
    schedule.0.splice(middle..middle, added);
    schedule.0.truncate(limit);
}
