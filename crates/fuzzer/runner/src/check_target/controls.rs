//! Reports whether a setup notices a negative control.

use modelfuzz_core::Target;
use modelfuzz_core::schedule::Schedule;
use modelfuzz_engine::controls::{ATTEMPTS, Attempt, EXTRA_ATTEMPTS, Group, attempt};
use modelfuzz_report::counted;

use super::{CheckResult, Severity};
use crate::{Activity, CommandError, Runner, Settings};

/// Runs schedules with the variants of a control, until one is noticed. Returns `None` if the control does not apply.
pub(super) fn check_control(
    target: &dyn Target,
    settings: &Settings,
    group: &Group,
    schedules: &[Schedule],
) -> Result<Option<CheckResult>, CommandError> {
    let _activity = Activity::start("running a negative control");
    let mut runner = Runner::new(target, &settings.options)?;
    let mut totals = runner.new_totals();

    let needed = if group.is_of_library {
        EXTRA_ATTEMPTS
    } else {
        ATTEMPTS
    };
    let schedules = &schedules[..schedules.len().min(needed)];
    let (name, mut attempts) = (&group.obligation.name, 0);

    for (position, schedule) in schedules.iter().enumerate() {
        if group.is_conditional() && attempts == 0 && position == ATTEMPTS {
            break;
        }
        if group.is_of_library
            && (runner
                .run_counted(schedule, &mut totals, &mut ())?
                .is_some()
                || !group.is_suited(&totals))
        {
            continue;
        }

        let trial = group.trial(attempts);
        attempts += 1;
        let oracle = match attempt(&mut runner, trial, schedule)? {
            Attempt::Noticed(oracle) => oracle,
            // A system without a disk loses its writes through the control's crashes alone.
            Attempt::Failed(longer, failure)
                if longer != *schedule && failure.signature.is_about_history() =>
            {
                failure.signature.oracle
            }
            Attempt::Broken(error) => {
                return Err(CommandError::usage(format!(
                    "in a negative control, {error}"
                )));
            }
            Attempt::Missed | Attempt::Failed(..) => continue,
        };

        let checked = format!("noticed that {} ({oracle})", trial.control);
        return Ok(Some(CheckResult::new(name, checked)));
    }
    if group.is_conditional() && attempts == 0 {
        return Ok(None);
    }

    let (control, count) = (group.trial(0).control, counted(schedules.len(), "schedule"));
    let mut result = CheckResult::new(name, format!("did not notice in {count} that {control}"));
    result.severity = Severity::Unknown;

    // A schedule that fails has no attempt, and another check reports it.
    let has_failed = !totals.ledger().has_passed("executions") && group.is_of_library;
    let waivers = &runner.execution().profile().waivers;
    if let Some(waiver) = waivers.iter().find(|it| it.covers(name)) {
        result.otherwise = "waived";
        result.notes.push(waiver.reason.clone());
    } else if has_failed {
        result.otherwise = "unsure";
    } else if schedules.len() < needed {
        result.otherwise = "unsure";
        result.notes.push(format!("raise --runs to {needed}"));
    } else {
        let help = &group.obligation.help;
        result
            .problems
            .push(format!("help: {help}, or waive `{name}`"));
    }
    Ok(Some(result))
}
