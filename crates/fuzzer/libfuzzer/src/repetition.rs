//! Runs a failing schedule again, because the search records no events.

use modelfuzz_core::Runtime;
use modelfuzz_core::schedule::{Choice, Schedule};
use modelfuzz_engine::execution::{SetUpError, ShortPhase};
use modelfuzz_engine::failure::Failure;
use modelfuzz_engine::minimize::AppliedChoices;
use modelfuzz_engine::regression::{Recorder, Script};
use modelfuzz_engine::runner::Runner;
use modelfuzz_report::ExecutionLog;

/// The second execution of a schedule.
pub(crate) struct Repetition {
    pub result: Result<Option<Failure>, SetUpError>,
    pub log: ExecutionLog,
    pub script: Option<Script>,
    /// The choices that had an effect.
    pub applied: Vec<Choice>,
}

impl Repetition {
    /// Repeats a schedule whose first execution has ended with `first`.
    pub fn of(runner: &mut Runner<'_>, schedule: &Schedule, first: &Failure) -> Repetition {
        // The failure is established, and its file omits the stable phase, so servers need not wait again.
        if runner.target().description().runtime == Runtime::Processes {
            for phase in ShortPhase::all_for(&first.signature) {
                let short = runner.with_short_phase(Some(phase), |runner| {
                    Repetition::run(runner, schedule, first)
                });
                if short.warning(first).is_none() {
                    return short;
                }
            }
        }
        Repetition::run(runner, schedule, first)
    }

    fn run(runner: &mut Runner<'_>, schedule: &Schedule, first: &Failure) -> Repetition {
        let mut log = ExecutionLog::default();
        let mut recorder = Recorder::default();
        let mut applied = AppliedChoices::default();
        let result = runner.run(
            schedule,
            &mut (&mut (&mut log, &mut recorder), &mut applied),
        );

        Repetition {
            // The script of a passing execution would make a flaky failure look fixed.
            script: matches!(result, Ok(Some(_))).then(|| recorder.into_script(schedule)),
            applied: applied.failed_run(schedule, first.signature.clone()).done,
            result,
            log,
        }
    }

    /// Returns a warning if the execution has not reproduced the failure.
    pub fn warning(&self, first: &Failure) -> Option<String> {
        repetition_warning(first, self.result.as_ref().ok()?.as_ref())
    }
}

fn repetition_warning(first: &Failure, second: Option<&Failure>) -> Option<String> {
    let result = match second {
        Some(second) if second.signature == first.signature => return None,
        Some(second) => format!("failed with `{}`", second.signature),
        None => "passed".to_owned(),
    };

    Some(format!(
        "a schedule failed with `{}`, but its second execution {result}; run \
         `modelfuzz check-target` to see whether the target is deterministic",
        first.signature
    ))
}

#[cfg(test)]
mod tests {
    use modelfuzz_engine::failure::wrong;

    use super::*;

    #[test]
    fn an_unreproducible_failure_causes_a_warning() {
        let (lost, stale) = (wrong("lost"), wrong("stale"));

        assert_eq!(repetition_warning(&lost, Some(&lost)), None);
        assert!(repetition_warning(&lost, None).unwrap().contains("passed"));
        assert!(
            repetition_warning(&lost, Some(&stale))
                .unwrap()
                .contains("stale")
        );
    }
}
