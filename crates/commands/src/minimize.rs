//! `minimize`: makes the schedule of a failure smaller. `triage`: groups failures by cause and minimises one of each
//! group.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use super::child_process::{ChildOutcome, ChildRunner};
use super::repro_file::ReproFile;
use super::schedule_files::{self as files, Input};
use super::{Runner, replay_command};
use crate::Settings;
use modelfuzz_adapter::Target;
use modelfuzz_adapter::schedule::Schedule;
use modelfuzz_cli::{
    CommandError, Console, Exit, MinimizeArgs, Outcome, SearchLimits, TriageArgs, is_descriptor,
};
use modelfuzz_engine::minimize::{self, FailedRun, Minimized};
use modelfuzz_engine::oracle::Class;

/// Runs the command `minimize`.
pub(super) fn run(target: &dyn Target, args: &MinimizeArgs, console: &mut Console<'_>) -> Outcome {
    let input = Input::read(target, &args.file, &args.execution, console)?;
    let Input {
        path,
        settings,
        schedule,
        ..
    } = &input;
    let out = PathBuf::from(args.out.clone().map_or_else(|| default_out(path), Ok)?);
    files::check_schedule_path(&out)?;
    let child = ChildRunner::new(target, settings, args.limits.timeout);
    let outcomes = child
        .run_all(std::slice::from_ref(schedule))
        .map_err(|error| input.with_options(error))?;
    let died = outcomes.is_some_and(|outcomes| outcomes.iter().any(|outcome| outcome.died));
    if died {
        writeln!(
            console.err,
            "note: {path} crashes or hangs, so each execution runs in a child process"
        )?;
    }
    let mut runner = input.runner(target)?;
    let found = match died {
        true => minimise_within(args.limits, |schedule| child.failed_run(schedule), schedule)?,
        false => minimise_within(
            args.limits,
            |schedule| runner.failed_run(schedule),
            schedule,
        )?,
    };
    let Some((minimised, time)) = found else {
        return Err(CommandError::usage(format!(
            "{path} does not fail with these options; pass the options with which the failure was found"
        )));
    };
    // Print the result first, so that it is not lost if the file cannot be written.
    if !minimised.schedule.0.is_empty() {
        writeln!(console.out, "{}\n", minimised.schedule)?;
    }
    writeln!(console.out, "failure: {}", minimised.class)?;
    if !minimised.complete {
        writeln!(
            console.err,
            "note: a limit was reached; --executions and --seconds raise the limits"
        )?;
    }
    files::write_schedule(&out, &minimised.schedule)?;
    let file = match died {
        true => ReproFile::new(target, settings, &minimised.schedule).with_class(&minimised.class),
        false => runner.repro_file(settings, &minimised.schedule)?,
    };
    files::write_text_beside(&out, &file)?;
    let (before, after, executions) = (
        schedule.0.len(),
        minimised.schedule.0.len(),
        minimised.executions,
    );
    writeln!(
        console.out,
        "minimised from {before} to {after} choices in {executions} executions, {} ms",
        time.as_millis()
    )?;
    writeln!(
        console.out,
        "replay: {}",
        replay_command(target.name(), &out.to_string_lossy(), &file.options)
    )?;
    Ok(Exit::Success)
}

/// Returns the path of the result for users who name none.
fn default_out(path: &str) -> Result<String, CommandError> {
    match is_descriptor(path) {
        true => Err(CommandError::usage(format!(
            "{path} is not a regular file; name a file for the result with --out"
        ))),
        false => Ok(format!("{path}.min")),
    }
}

/// Minimises the schedule of a failure. Returns the result and the time, or `None` if the schedule does not fail.
fn minimise_within(
    limits: SearchLimits,
    run: impl FnMut(&Schedule) -> Result<Option<FailedRun>, CommandError>,
    schedule: &Schedule,
) -> Result<Option<(Minimized, Duration)>, CommandError> {
    #[expect(
        clippy::disallowed_methods,
        reason = "the user sets a limit in seconds"
    )]
    let start = Instant::now();
    let mut runner = LimitedRunner {
        run,
        start,
        limit: Duration::from_secs(limits.seconds),
    };
    let minimised = minimize::minimize(&mut runner, schedule, limits.executions)?;
    Ok(minimised.map(|minimised| (minimised, start.elapsed())))
}

/// Runs schedules until a time limit is reached.
struct LimitedRunner<F> {
    run: F,
    start: Instant,
    limit: Duration,
}

impl<F: FnMut(&Schedule) -> Result<Option<FailedRun>, CommandError>> minimize::Runner
    for LimitedRunner<F>
{
    type Error = CommandError;

    fn run(&mut self, schedule: &Schedule) -> Result<Option<FailedRun>, CommandError> {
        (self.run)(schedule)
    }

    fn may_go_on(&mut self) -> bool {
        self.start.elapsed() < self.limit
    }
}

/// Failures with the same cause.
struct Group {
    files: usize,
    /// The schedule with the fewest choices, and its file.
    smallest: (Schedule, String),
    /// Whether the schedules crash or hang.
    died: bool,
}

/// The settings and runners of `triage`.
struct Triage<'a> {
    target: &'a dyn Target,
    settings: Settings,
    limits: SearchLimits,
    out: Option<PathBuf>,
    runner: Runner<'a>,
    child: ChildRunner,
}

/// Runs the command `triage`.
pub(super) fn triage(target: &dyn Target, args: &TriageArgs, console: &mut Console<'_>) -> Outcome {
    let (settings, limits) = (Settings::from_args(target, &args.execution)?, args.limits);
    let out = args.out.as_deref().map(files::create_folder).transpose()?;
    let paths = files::files_in(&args.folder)?;
    let mut schedules = Vec::new();
    for path in &paths {
        schedules.push(files::read_schedule(
            target,
            path,
            settings.options.choices,
            console,
        )?);
    }
    let child = ChildRunner::new(target, &settings, limits.timeout);
    let runner = Runner::new(target, &settings.options)?;
    let mut triage = Triage {
        target,
        settings,
        limits,
        out,
        runner,
        child,
    };
    let mut groups: BTreeMap<Class, Group> = BTreeMap::new();
    let mut passed = 0;
    let outcomes = triage.run_all(&schedules)?;
    for ((path, schedule), outcome) in paths.into_iter().zip(schedules).zip(outcomes) {
        let Some(failure) = outcome.failure else {
            passed += 1;
            continue;
        };
        let this = (schedule, path);
        let group = Group {
            files: 0,
            smallest: this.clone(),
            died: outcome.died,
        };
        let group = groups.entry(failure.class).or_insert(group);
        group.files += 1;
        if this.0.0.len() < group.smallest.0.0.len() {
            group.smallest = this;
        }
    }
    for (class, group) in &groups {
        triage.minimise_group(class, group, console)?;
    }
    writeln!(
        console.out,
        "{} causes; {passed} files do not fail with these options",
        groups.len()
    )?;
    Ok(if groups.is_empty() {
        Exit::Success
    } else {
        Exit::Failure
    })
}

impl Triage<'_> {
    /// Runs schedules in a child process, if this program can start one.
    fn run_all(&mut self, schedules: &[Schedule]) -> Result<Vec<ChildOutcome>, CommandError> {
        if let Some(outcomes) = self.child.run_all(schedules)? {
            return Ok(outcomes);
        }
        let runs = schedules
            .iter()
            .map(|schedule| self.runner.failed_run(schedule));
        runs.map(|failure| {
            failure.map(|failure| ChildOutcome {
                failure,
                died: false,
            })
        })
        .collect()
    }

    /// Minimises the smallest schedule of a group, prints it, and writes it to the folder that the user named.
    fn minimise_group(
        &mut self,
        class: &Class,
        group: &Group,
        console: &mut Console<'_>,
    ) -> Result<(), CommandError> {
        let (schedule, path) = &group.smallest;
        let found = match group.died {
            true => minimise_within(
                self.limits,
                |schedule| self.child.failed_run(schedule),
                schedule,
            )?,
            false => minimise_within(
                self.limits,
                |schedule| self.runner.failed_run(schedule),
                schedule,
            )?,
        };
        let Some((minimised, _)) = found.filter(|(minimised, _)| minimised.class == *class) else {
            return Err(CommandError::Internal(format!(
                "{path} does not fail in the same way each time; `modelfuzz replay` shows where the executions differ"
            )));
        };
        let choices = &minimised.schedule.0;
        writeln!(
            console.out,
            "{class}\n  {} files, such as {path}; minimised to {} choices:",
            group.files,
            choices.len()
        )?;
        for choice in choices {
            writeln!(console.out, "    {choice}")?;
        }
        if let Some(folder) = &self.out {
            let file = match group.died {
                true => ReproFile::new(self.target, &self.settings, &minimised.schedule)
                    .with_class(class),
                false => self
                    .runner
                    .repro_file(&self.settings, &minimised.schedule)?,
            };
            writeln!(
                console.out,
                "  wrote {}",
                files::write_failure(folder, &file)?.display()
            )?;
        }
        Ok(writeln!(console.out)?)
    }
}
