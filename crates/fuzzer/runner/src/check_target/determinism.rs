//! Checks that the same schedule always produces the same execution.

use modelfuzz_core::Target;
use modelfuzz_core::schedule::Schedule;
use modelfuzz_core::system::System;
use modelfuzz_engine::execution::Observer;
use modelfuzz_engine::failure::Failure;
use modelfuzz_engine::totals::Totals;
use modelfuzz_pipeline::{bottleneck, explain_requirements};
use sha1_smol::Sha1;

use super::{CheckResult, Severity, run_logged};
use crate::child::{Finished, Message, send};
use crate::coverage::Counts;
use crate::json::{self, FailureEntry};
use crate::printed_command::shell_command;
use crate::{Activity, CommandError, ExecutionLog, Runner, Settings};

/// The kinds of [`Observations`].
const KINDS: [&str; 5] = ["choice", "event", "spec state", "failure", "system hash"];

/// The hash of the system's final state, if it provides one.
#[derive(Default)]
struct Digest(Option<u64>);

impl Observer for Digest {
    fn before_stop(&mut self, system: &mut dyn System) {
        self.0 = system.digest();
    }
}

/// Everything observable about an execution, as text.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Observations {
    /// Each observation's kind and one-line description.
    lines: Vec<(String, String)>,
}

impl Observations {
    fn new(log: &ExecutionLog, failure: Option<&Failure>, digest: Option<u64>) -> Observations {
        let [choice, event, state, failed, hash] = KINDS;
        let mut lines = Vec::new();
        for (number, step) in log.steps.iter().enumerate() {
            // Step 0 is the start of the system, which has no choice.
            if let Some(applied) = step.choice {
                lines.push((choice, applied.to_string()));
            } else if number > 0 {
                lines.push((choice, "no effect".to_owned()));
            }

            for text in &step.events {
                lines.push((event, text.clone()));
            }
            for fingerprint in &step.states {
                lines.push((state, format!("{fingerprint:016x}")));
            }
        }

        let signature = failure.map_or_else(
            || "none".to_owned(),
            |failure| failure.signature.to_string(),
        );
        lines.push((failed, signature.replace(['\n', '\r'], " ")));
        if let Some(digest) = digest {
            lines.push((hash, format!("{digest:016x}")));
        }

        let lines = lines
            .into_iter()
            .map(|(kind, text)| (kind.to_owned(), text))
            .collect();
        Observations { lines }
    }

    /// Runs a schedule and records all observations.
    fn record(runner: &mut Runner<'_>, schedule: &Schedule) -> Result<Observations, CommandError> {
        let mut digest = Digest::default();
        let (log, failure) = run_logged(runner, schedule, &mut digest)?;
        Ok(Observations::new(&log, failure.as_ref(), digest.0))
    }

    /// Describes the first difference of each kind.
    pub(super) fn difference(&self, other: &Observations) -> Option<String> {
        if self == other {
            return None;
        }

        let mut differences = Vec::new();
        for kind in KINDS {
            let first = self.of_kind(kind);
            let second = other.of_kind(kind);
            if first == second {
                continue;
            }

            let index = first
                .iter()
                .zip(&second)
                .take_while(|(a, b)| a == b)
                .count();
            differences.push(format!(
                "{kind} {}\n  first execution:  {}\n  second execution: {}",
                index + 1,
                first.get(index).unwrap_or(&"(none)"),
                second.get(index).unwrap_or(&"(none)")
            ));
        }
        Some(differences.join("\n"))
    }

    fn of_kind(&self, kind: &str) -> Vec<&str> {
        self.lines
            .iter()
            .filter(|(other, _)| *other == kind)
            .map(|(_, text)| text.as_str())
            .collect()
    }
}

/// Runs every schedule three times: twice on the same system, and once on a new one. Returns the
/// first observations, and the totals of the first executions.
pub(super) fn check_repetition(
    target: &dyn Target,
    settings: &Settings,
    schedules: &[Schedule],
    counts: &mut Counts,
) -> Result<(Vec<CheckResult>, Vec<Observations>, Totals), CommandError> {
    let count = schedules.len();
    let mut same = CheckResult::new(
        "same system",
        format!("{count} schedules ran twice on one system"),
    );
    let mut observations = Vec::new();
    let mut failures = Vec::new();
    let mut undecided = 0;

    let activity = Activity::for_schedules("checking determinism", count);
    let mut runner = Runner::new(target, &settings.options)?;
    let mut totals = runner.new_totals();
    totals.sample_states();
    for (run, schedule) in schedules.iter().enumerate() {
        activity.set_count(run as u64);
        let mut log = ExecutionLog::default();
        let mut digest = Digest::default();
        counts.has_other_size = runner.has_other_size(&schedule.0);
        let observer = &mut (&mut (&mut log, &mut digest), &mut *counts);
        let failure = runner.run_counted(schedule, &mut totals, observer)?;
        undecided += usize::from(runner.undecided().is_some());
        let first = Observations::new(&log, failure.as_ref(), digest.0);
        same.compare(run, &first, &Observations::record(&mut runner, schedule)?);
        observations.push(first);

        if let Some(failure) = failure.filter(|failure| !totals.count_if_known(failure)) {
            let format = runner.execution().text_format();
            json::add_failure(|| FailureEntry::new(&failure, schedule, format, None));
            failures.push(failure);
        }
    }
    explain_requirements(&mut runner, &mut totals);
    let slow = bottleneck(&runner);

    // Only one system exists at a time, because nodes may own resources such as files.
    drop(runner);
    drop(activity);

    let activity = Activity::for_schedules("checking a fresh system", count);
    let mut new = CheckResult::new(
        "new system",
        format!("{count} schedules ran again on a new system"),
    );
    let mut runner = Runner::new(target, &settings.options)?;
    for (run, (first, schedule)) in observations.iter().zip(schedules).enumerate() {
        activity.set_count(run as u64);
        new.compare(run, first, &Observations::record(&mut runner, schedule)?);
    }

    let mut executions = check_failures(target, settings, &failures, count);
    if undecided > 0 {
        executions.notes.push(format!(
            "{undecided} ended in a mismatch that could not be decided"
        ));
    }

    let mut results = vec![executions];
    results.extend(check_totals(&totals, slow));
    results.extend([same, new]);
    Ok((results, observations, totals))
}

/// Shows the calls and any known failures. What `run` would warn about is only a note here, because
/// a few random schedules may never reach a state in which an operation succeeds.
fn check_totals(totals: &Totals, bottleneck: Option<String>) -> Option<CheckResult> {
    let mut result = CheckResult::new(
        "totals",
        "the first execution of each schedule counts".to_owned(),
    );
    result.table = totals.text();
    result.notes = totals.warnings();
    result.notes.extend(bottleneck);

    let is_empty = result.table.is_empty() && result.notes.is_empty();
    (!is_empty).then_some(result)
}

/// Reports the executions that ended in a failure. The target may still be deterministic and fit
/// its spec.
fn check_failures(
    target: &dyn Target,
    settings: &Settings,
    failures: &[Failure],
    count: usize,
) -> CheckResult {
    let mut result = CheckResult::new(
        "executions",
        format!("{count} schedules ran without a failure"),
    );
    let Some(example) = failures.first() else {
        return result;
    };

    result.severity = Severity::Failure;
    result.checked = format!("{} of {count} schedules ended in a failure", failures.len());

    let command = shell_command("run", target.name(), &[], &settings.to_args(target));
    result.problems = vec![
        format!("for example, {}", example.signature),
        format!("run `{command}` to find and minimise a failure"),
    ];
    if failures.len() == count {
        result
            .problems
            .push("fix this first: the other checks stop at the point of failure".to_owned());
    }
    result
}

/// Carries out [`Task::Observe`](crate::child::Task::Observe) in the child process.
pub(crate) fn send_observations(
    target: &dyn Target,
    settings: &Settings,
    schedules: &[Schedule],
) -> Result<(), CommandError> {
    let mut runner = Runner::new(target, &settings.options)?;
    for schedule in schedules {
        send(&Message::Observed(
            Observations::record(&mut runner, schedule)?.lines,
        ))?;
    }
    Ok(())
}

/// Returns a short hash with which to compare the executions of different users or machines.
fn hash_of(observations: &[Observations]) -> String {
    let mut hasher = Sha1::new();
    for (kind, text) in observations.iter().flat_map(|it| &it.lines) {
        hasher.update(format!("{kind}: {text}\n").as_bytes());
    }
    hasher.digest().to_string()[..12].to_owned()
}

/// Compares the executions with those of [another process](send_observations), where addresses and hash seeds differ.
pub(super) fn check_other_process(child: Finished, observations: &[Observations]) -> CheckResult {
    let checked = format!(
        "{} schedules ran again in another process (hash {})",
        observations.len(),
        hash_of(observations)
    );
    let mut result = CheckResult::new("other process", checked);
    if !child.is_success() {
        result.add_ending(&child);
        return result;
    }

    let mut others = Vec::new();
    for message in child.messages {
        if let Message::Observed(lines) = message {
            others.push(Observations { lines });
        }
    }

    // A missing execution counts as a difference.
    others.resize_with(observations.len(), Observations::default);
    for (run, (first, other)) in observations.iter().zip(&others).enumerate() {
        result.compare(run, first, other);
    }
    result
}

#[cfg(test)]
mod tests {
    use modelfuzz_core::schedule::Choice;

    use super::*;
    use modelfuzz_report::LoggedStep;

    fn observations(events: &[&str]) -> Observations {
        let events = events.iter().map(|event| (*event).to_owned()).collect();
        let step = LoggedStep {
            choice: Some(Choice::Heal),
            events,
            states: vec![1],
            ..LoggedStep::default()
        };
        let log = ExecutionLog {
            steps: vec![LoggedStep::default(), step, LoggedStep::default()],
        };
        Observations::new(&log, None, Some(7))
    }

    #[test]
    fn the_first_difference_of_each_kind_is_described() {
        let difference =
            observations(&["A()", "B()"]).difference(&observations(&["A()", "C()", "D()"]));
        assert_eq!(
            difference.unwrap(),
            "event 2\n  first execution:  B()\n  second execution: C()"
        );
        assert_eq!(
            observations(&["A()"]).difference(&observations(&["A()"])),
            None
        );
    }
}
