//! Reports whether the setup of a cluster notices a negative control.

use modelfuzz_core::Target;
use modelfuzz_core::schedule::Schedule;
use modelfuzz_core::system::Control;
use modelfuzz_engine::controls::{ATTEMPTS, Attempt, attempt};
use modelfuzz_report::counted;

use super::{CheckResult, Severity};
use crate::{Activity, CommandError, Runner, Settings};

/// Runs schedules with the variants of a control, until one fails because of it.
pub(super) fn check_control(
    target: &dyn Target,
    settings: &Settings,
    variants: &[Control],
    schedules: &[Schedule],
) -> Result<CheckResult, CommandError> {
    let _activity = Activity::start("running a negative control");
    let mut runner = Runner::new(target, &settings.options)?;
    let schedules = &schedules[..schedules.len().min(ATTEMPTS)];

    for (schedule, &control) in schedules.iter().zip(variants.iter().cycle()) {
        let oracle = match attempt(&mut runner, control, schedule)? {
            Attempt::Noticed(oracle) => oracle,
            // A server without a disk loses its writes through the control's crashes alone.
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

        let checked = format!("noticed that {control} ({oracle})");
        return Ok(CheckResult::new(control.name(), checked));
    }

    let (control, count) = (variants[0], counted(schedules.len(), "schedule"));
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
        let (help, name) = (control.help(), control.name());
        result
            .problems
            .push(format!("help: {help}, or add \"{name}\" to `waivers`"));
    }
    Ok(result)
}
