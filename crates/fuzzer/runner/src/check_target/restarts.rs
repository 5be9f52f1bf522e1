//! Checks that a node restarts in the same state if it loses no writes.

use modelfuzz_core::Runtime;
use modelfuzz_core::Target;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::{Choice, NodeRef, Schedule, Unsynced};
use modelfuzz_engine::failure::{Failure, KnownFailures, LIVENESS};
use modelfuzz_report::LoggedStep;

use super::{CheckResult, run_logged};
use crate::child::{Finished, Message};
use crate::{Activity, CommandError, ExecutionLog, Runner, Settings};

/// Events that complete calls. Only the first restart can complete calls that were already pending.
const OUTCOMES: [&str; 3] = ["observe Returned", "observe Failed", "observe Unknown"];

/// The number of choices that [`with_restarts`] adds.
const ADDED_CHOICES: usize = 5;

/// Crashes and restarts one node twice in the middle of every schedule, and compares the restarts. Returns a
/// [`Message::Restarted`], since a child process may do this.
pub(crate) fn try_restarts(
    target: &dyn Target,
    settings: &Settings,
    schedules: &[Schedule],
) -> Result<Message, CommandError> {
    let activity = Activity::for_schedules("checking restarts", schedules.len());
    let mut runner = Runner::new(target, &settings.options)?;
    let profile = runner.execution().profile().clone();
    let known = KnownFailures::of(&profile);
    let (mut restarted, mut problems) = (0, Vec::new());

    // A server sees different random numbers after every restart, so any of its events may differ.
    let is_server = target.description().runtime == Runtime::Processes;
    let is_compared = |name: &str| !is_server && !profile.ignored_events.contains(&name);

    for (run, schedule) in schedules.iter().enumerate() {
        activity.set_count(run as u64);

        // The sizes take turns, and so do the nodes of each size.
        let turn = run / settings.options.sizes().len();
        let node = NodeId((turn % usize::from(runner.nodes_for(&schedule.0))) as u8);
        let (schedule, first) = with_restarts(schedule, settings.options.max_choices, node);
        let (log, failure) = run_logged(&mut runner, &schedule, &mut ())?;
        if failure
            .as_ref()
            .is_some_and(|failure| known.entry(&failure.signature).is_some())
        {
            continue;
        }

        let Some(compared) = compare_restarts(&log, failure.as_ref(), first, node, &is_compared)
        else {
            continue;
        };

        restarted += 1;
        if let Err(problem) = compared
            && problems.is_empty()
        {
            problems.push(format!("{problem} (run {run})"));
        }
    }
    Ok(Message::Restarted(restarted, problems))
}

/// Describes the result of [`try_restarts`], or the child that has ended without one.
pub(super) fn check_restarts(outcome: Result<Message, Finished>) -> CheckResult {
    let mut result = CheckResult::new("restart", "nodes crashed and restarted twice".to_owned());
    match outcome {
        Ok(Message::Restarted(count, problems)) => {
            (result.checked, result.problems) = (format!("{count} {}", result.checked), problems);
            (result.notes)
                .extend((count == 0).then(|| "no node could crash and restart".to_owned()));
        }
        Ok(other) => unreachable!("{other:?} is not about restarts"),
        Err(child) => result.add_ending(&child),
    }
    result
}

/// Returns the first half of a schedule with two crashes and restarts, and the index of the first
/// crash.
fn with_restarts(schedule: &Schedule, max_choices: usize, node: NodeId) -> (Schedule, usize) {
    let mut choices = schedule.0.clone();
    choices.truncate((choices.len() / 2).min(max_choices.saturating_sub(ADDED_CHOICES)));

    // Target-specific faults could persist into the restarts and make them differ.
    choices.retain(|choice| !matches!(choice, Choice::Fault(_)));

    // The first half may have left the node down.
    let node = NodeRef::to(node);
    choices.push(Choice::Restart { node });

    let first = choices.len();
    for _ in 0..2 {
        choices.extend([
            Choice::Crash {
                node,
                unsynced: Unsynced::Kept,
            },
            Choice::Restart { node },
        ]);
    }
    (Schedule(choices), first)
}

/// Compares the events of two restarts, except ignored ones, such as the lines of a log. Returns
/// `None` if the node did not restart twice.
fn compare_restarts(
    log: &ExecutionLog,
    failure: Option<&Failure>,
    first: usize,
    node: NodeId,
    is_compared: &dyn Fn(&str) -> bool,
) -> Option<Result<(), String>> {
    if let Some(failure) = failure {
        // Only failures during the two crashes and restarts matter here. A stable-phase failure is
        // also attributed to the last choice, so exclude it explicitly.
        let is_after_schedule = failure.is_in_stable_phase || failure.signature.oracle == LIVENESS;
        if !(first..first + 4).contains(&failure.choice?) || is_after_schedule {
            return None;
        }
        return Some(Err(format!(
            "{node} failed after a crash and restart that lost no writes:\n{failure}"
        )));
    }

    // The log's first step is system startup.
    let steps = log.steps.get(first + 1..)?.first_chunk::<4>()?;
    if steps.iter().any(|step| step.choice.is_none()) {
        return None;
    }

    let [crash, restart, second_crash, second_restart] = steps;
    let once = compared_events(restart, is_compared).join("\n");
    let twice = compared_events(second_restart, is_compared).join("\n");

    // Before the first crash, the node may also report what it did until then.
    let last_event = |step| compared_events(step, is_compared).pop();
    if last_event(crash) == last_event(second_crash) && once == twice {
        return Some(Ok(()));
    }
    Some(Err(format!(
        "{node} restarted twice without losing writes, but reported\n{once}\nand then\n{twice}"
    )))
}

/// Returns the events of a step whose names `is_compared` accepts.
fn compared_events(step: &LoggedStep, is_compared: &dyn Fn(&str) -> bool) -> Vec<String> {
    let mut events = step.events.clone();
    events.retain(|event| {
        // A state report is not printed as a call.
        let name = event.split_once('(').map_or("", |(name, _)| name);
        is_compared(name.trim()) && !OUTCOMES.contains(&name.trim())
    });
    events
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stable_phase_failure_is_not_blamed_on_the_restart() {
        let mut failure = modelfuzz_engine::failure::wrong("lost");
        failure.choice = Some(3);

        let log = ExecutionLog { steps: Vec::new() };
        let compare = |failure| compare_restarts(&log, Some(failure), 0, NodeId(0), &|_| true);
        assert!(matches!(compare(&failure), Some(Err(_))));

        let later = Failure {
            is_in_stable_phase: true,
            ..failure.clone()
        };
        assert_eq!(compare(&later), None);
    }

    #[test]
    fn restarts_may_differ_in_ignored_events_and_in_outcomes() {
        let step = |events: &[&str]| LoggedStep {
            choice: Some(Choice::Heal),
            events: events.iter().map(|event| (*event).to_owned()).collect(),
            ..LoggedStep::default()
        };
        let restarts = [
            &["Log(id = 1)", "Recover()", "observe Unknown(call = 3)"][..],
            &["Log(id = 2)", "Recover()"],
        ];
        let [once, twice] = restarts.map(step);
        let log = ExecutionLog {
            steps: vec![
                LoggedStep::default(),
                step(&["Crash()"]),
                once,
                step(&["Crash()"]),
                twice,
            ],
        };

        let compare = |ignored: &[&str]| {
            compare_restarts(&log, None, 0, NodeId(0), &|name| !ignored.contains(&name)).unwrap()
        };
        assert_eq!(compare(&["Log"]), Ok(()));
        assert!(compare(&[]).is_err());
    }
}
