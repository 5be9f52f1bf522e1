//! `check-target`: checks that a target is deterministic and matches its spec.
//!
//! Exits with 3 on nondeterminism, 1 on other problems or failures, 5 if the setup cannot meet an
//! obligation, and 0 otherwise. Notes flag behaviour that may be intentional and do not affect the exit code.

mod controls;
mod determinism;
mod restarts;
mod spec;
mod survey;

use modelfuzz_core::schedule::Schedule;
use modelfuzz_core::{Target, environment};
use modelfuzz_engine::execution::Observer;
use modelfuzz_engine::failure::Failure;
use modelfuzz_engine::verdict::{Ledger, Scope, Verdict};
use modelfuzz_tla::shorten;

use self::controls::check_control;
pub(crate) use self::determinism::send_observations;
use self::determinism::{Observations, check_other_process, check_repetition};
use self::restarts::check_restarts;
pub(crate) use self::restarts::try_restarts;
use self::spec::check_spec;
use self::survey::survey;
use crate::child::{Finished, Message, Task, TaskRunner, executions};
use crate::coverage::Counts;
use crate::json::{self, CheckEntry};
use crate::random::RandomSchedules;
use crate::{
    Activity, CheckTargetArgs, CommandError, Console, ExecutionLog, Exit, Outcome, Runner, Settings,
};

/// What a check's problems mean, in ascending order of urgency.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Severity {
    /// The setup cannot meet an obligation.
    Unknown,
    Problem,
    Failure,
    Nondeterminism,
}

/// The number of schedules for the other checks if the system differs from its spec.
const RUNS_AFTER_DIFFERENCES: u64 = 10;

/// The result of one check.
struct CheckResult {
    name: String,
    severity: Severity,
    /// The first word of the result if there are no problems.
    otherwise: &'static str,
    /// A description of what was checked.
    checked: String,
    /// A table of measurements.
    table: String,
    /// Problems, in one or more lines each.
    problems: Vec<String>,
    /// Remarks on behaviour that may be intentional.
    notes: Vec<String>,
}

impl CheckResult {
    fn new(name: &str, checked: String) -> CheckResult {
        CheckResult {
            name: name.to_owned(),
            severity: Severity::Problem,
            otherwise: "ok",
            checked,
            table: String::new(),
            problems: Vec::new(),
            notes: Vec::new(),
        }
    }

    /// Compares two executions of the same schedule. Only the first difference of a check is
    /// reported.
    fn compare(&mut self, run: usize, one: &Observations, other: &Observations) {
        if self.problems.is_empty()
            && let Some(difference) = one.difference(other)
        {
            self.severity = Severity::Nondeterminism;
            self.problems.push(format!(
                "two executions of the same schedule differ (run {run})\n{difference}"
            ));
        }
    }

    fn add_ending(&mut self, child: &Finished) {
        let (ending, output) = (executions::ending(child), child.output.trim_end());
        (self.problems).push(format!("the other process failed ({ending}):\n{output}"));
    }

    fn print(&self, console: &mut Console<'_>) -> Result<(), CommandError> {
        let word = match self.severity {
            _ if self.problems.is_empty() => self.otherwise,
            Severity::Unknown => "UNKNOWN",
            Severity::Problem | Severity::Nondeterminism => "PROBLEM",
            Severity::Failure => "FAILURE",
        };
        json::update(|results| {
            results.checks.push(CheckEntry {
                name: self.name.clone(),
                result: word.to_lowercase(),
                checked: self.checked.clone(),
                problems: self.problems.clone(),
                notes: self.notes.clone(),
            });
        });
        if !self.problems.is_empty() {
            json::explain(format_args!("{}: {}", self.name, self.checked));
        }

        writeln!(console.out, "{word:<8}{}: {}", self.name, self.checked)?;
        for line in self.table.lines() {
            writeln!(console.out, "        {line}")?;
        }

        for (word, texts) in [("", &self.problems), ("note: ", &self.notes)] {
            for text in texts {
                let mut indent = word;
                for line in text.lines() {
                    writeln!(console.out, "        {indent}{}", shorten(line))?;
                    indent = "  ";
                }
            }
        }
        Ok(())
    }
}

/// Runs the command.
pub(super) fn run(
    target: &dyn Target,
    args: &CheckTargetArgs,
    console: &mut Console<'_>,
) -> Outcome {
    let settings = args.execution.to_search_args().settings(target)?;

    let mut differences = survey(target, &settings, args, console)?;

    // The later checks can take minutes, so each result is printed when it is known.
    let mut worst = None;
    let mut report = |new: Vec<CheckResult>| {
        for result in new {
            result.print(console)?;
            if !result.problems.is_empty() {
                worst = worst.max(Some(result.severity));
            }
        }
        Ok::<(), CommandError>(())
    };

    // Most long schedules would end in one of the differences, so a few are enough.
    let mut runs = args.runs;
    if let Some(result) = differences.as_mut().filter(|it| !it.problems.is_empty()) {
        runs = runs.min(RUNS_AFTER_DIFFERENCES);
        result.notes.push(format!("while differences remain, the other checks use at most {RUNS_AFTER_DIFFERENCES} schedules"));
    }
    report(Vec::from_iter(differences))?;

    let mut random = RandomSchedules::new(target, &settings.options, args.seed)?;
    let schedules: Vec<Schedule> = (0..runs).map(|run| random.draw(run)).collect();

    let mut may_overlap = may_overlap(target, &settings, &schedules)?;
    let ([other_process, restarts], counts, (repetition, observations, totals)) = loop {
        let children = [Task::Observe, Task::Restart].map(|task| {
            let task = task(schedules.iter().map(Schedule::to_bytes).collect());
            TaskRunner::new(target, &settings).defer(task, may_overlap)
        });

        let mut counts = Counts::default();
        let results = check_repetition(target, &settings, &schedules, &mut counts)?;
        if !(may_overlap && environment::has_changed_any_file()) {
            break (children, counts, results);
        }

        // The processes may have disturbed each other after all.
        drop(children.map(|wait| wait()));
        may_overlap = false;
    };

    report(repetition)?;
    report(vec![check_obligations(totals.ledger())])?;

    let activity = Activity::start("checking determinism across processes");
    let child = other_process()?;
    drop(activity);
    report(vec![check_other_process(child, &observations)])?;

    let restarts = if may_overlap {
        let mut child = restarts()?;
        let is_result = |it: &mut Message| matches!(it, Message::Restarted(..));
        child.messages.pop_if(is_result).ok_or(child)
    } else {
        Ok(try_restarts(target, &settings, &schedules)?)
    };
    report(vec![check_restarts(restarts)])?;

    let activity = Activity::start("checking the spec and settings");
    let mut runner = Runner::new(target, &settings.options)?;
    let controls = modelfuzz_engine::controls::list(runner.execution_mut());
    report(check_spec(target, &settings, &counts, &totals, &mut runner))?;
    report(Vec::from_iter(propose_settings(&mut runner)))?;
    drop((runner, activity));

    for group in controls {
        report(Vec::from_iter(check_control(
            target, &settings, &group, &schedules,
        )?))?;
    }

    Ok(match worst {
        None => Exit::Success,
        Some(Severity::Unknown) => Exit::Unknown,
        Some(Severity::Problem | Severity::Failure) => Exit::Failure,
        Some(Severity::Nondeterminism) => Exit::Differs,
    })
}

/// Returns whether several processes can run the system at once. Rust nodes show whether they write to a file that all
/// would share.
fn may_overlap(
    target: &dyn Target,
    settings: &Settings,
    schedules: &[Schedule],
) -> Result<bool, CommandError> {
    let has_cores = std::thread::available_parallelism().is_ok_and(|cores| cores.get() > 1);
    let Some(first) = schedules
        .first()
        .filter(|_| has_cores && target.description().statics.is_some())
    else {
        return Ok(false);
    };

    Runner::new(target, &settings.options)?.run(first, &mut ())?;
    Ok(!environment::has_changed_any_file())
}

fn check_obligations(ledger: &Ledger) -> CheckResult {
    let tallies = ledger.tallies.values();
    let passed = tallies.filter(|it| it.verdict() == Verdict::Passed).count();

    let checked = format!("{passed} of {} have evidence", ledger.tallies.len());
    let mut result = CheckResult::new("obligations", checked);
    result.severity = Severity::Unknown;
    let unknown = ledger.unknown(Scope::Sample).unwrap_or_default();
    result.problems.extend(unknown.lines().map(str::to_owned));

    result.notes = ledger.notes();
    if result.problems.is_empty() {
        result.notes.extend(ledger.remaining());
    }
    result
}

/// Asks the system to suggest settings by experiment. Only servers support this.
fn propose_settings(runner: &mut Runner<'_>) -> Option<CheckResult> {
    let mut result = CheckResult::new("settings", "settings suggested by experiments".to_owned());

    let processes = runner.execution_mut().system_mut().processes()?;
    for proposal in processes.propose_settings() {
        push_line!(result.table, "{}", proposal.replace('\n', "\n  "));
    }
    (!result.table.is_empty()).then_some(result)
}

fn run_logged(
    runner: &mut Runner<'_>,
    schedule: &Schedule,
    observer: &mut dyn Observer,
) -> Result<(ExecutionLog, Option<Failure>), CommandError> {
    let mut log = ExecutionLog::default();
    let failure = runner.run(schedule, &mut (&mut log, observer))?;
    Ok((log, failure))
}
