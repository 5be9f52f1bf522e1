//! `check-target`: checks that a target is deterministic and matches its spec.
//!
//! Exits with 3 on nondeterminism, 1 on other problems or failures, and 0 otherwise. Notes flag
//! behaviour that may be intentional and do not affect the exit code.

mod determinism;
mod restarts;
mod spec;

use modelfuzz_core::Target;
use modelfuzz_core::schedule::Schedule;
use modelfuzz_engine::execution::Observer;
use modelfuzz_engine::failure::Failure;
use modelfuzz_tla::shorten;

use self::determinism::{Observations, check_other_process, check_repetition, print_observations};
use self::restarts::check_restarts;
use self::spec::check_spec;
use crate::coverage::Counts;
use crate::random::RandomSchedules;
use crate::{
    Activity, CheckTargetArgs, CommandError, Console, ExecutionLog, Exit, Outcome, Runner, Settings,
};

/// The result of one check.
struct CheckResult {
    name: &'static str,
    /// The first word of the result if there are problems.
    problem: &'static str,
    /// A description of what was checked.
    checked: String,
    /// A table of measurements.
    table: String,
    /// Problems, in one or more lines each.
    problems: Vec<String>,
    /// Remarks on behaviour that may be intentional.
    notes: Vec<String>,
    /// Whether the check found nondeterminism.
    differs: bool,
}

impl CheckResult {
    fn new(name: &'static str, checked: String) -> CheckResult {
        CheckResult {
            name,
            problem: "PROBLEM",
            checked,
            table: String::new(),
            problems: Vec::new(),
            notes: Vec::new(),
            differs: false,
        }
    }

    /// Compares two executions of the same schedule. Only the first difference of a check is
    /// reported.
    fn compare(&mut self, run: usize, one: &Observations, other: &Observations) {
        if self.differs {
            return;
        }
        if let Some(difference) = one.difference(other) {
            self.differs = true;
            self.problems.push(format!(
                "two executions of the same schedule differ (run {run})\n{difference}"
            ));
        }
    }

    fn print(&self, console: &mut Console<'_>) -> Result<(), CommandError> {
        let word = if self.problems.is_empty() {
            "ok"
        } else {
            self.problem
        };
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
    let settings = Settings::from_args(target, &args.execution.to_search_args())?;
    let mut random = RandomSchedules::new(target, &settings.options, args.seed)?;
    let schedules: Vec<Schedule> = (0..args.runs).map(|run| random.draw(run)).collect();
    if args.print_observations {
        return print_observations(target, &settings, &schedules, console);
    }

    let mut counts = Counts::default();
    let (mut results, observations, totals) =
        check_repetition(target, &settings, &schedules, &mut counts)?;
    results.push(check_other_process(target, &settings, args, &observations)?);
    results.push(check_restarts(target, &settings, &schedules)?);

    let _activity = Activity::start("checking the spec and settings");
    let mut runner = Runner::new(target, &settings.options)?;
    results.extend(check_spec(target, &settings, &counts, &totals, &mut runner));
    results.extend(propose_settings(&mut runner));

    for result in &results {
        result.print(console)?;
    }

    Ok(if results.iter().any(|result| result.differs) {
        Exit::Differs
    } else if results.iter().any(|result| !result.problems.is_empty()) {
        Exit::Failure
    } else {
        Exit::Success
    })
}

/// Asks the system to suggest settings by experiment. Only servers support this.
fn propose_settings(runner: &mut Runner<'_>) -> Option<CheckResult> {
    let mut result = CheckResult::new("settings", "settings suggested by experiments".to_owned());

    for proposal in runner
        .execution_mut()
        .system_mut()
        .processes()?
        .propose_settings()
    {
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
