//! `minimize`: shrinks a failing schedule. Given a directory, it groups the failures by bug.

mod directory;
mod turn;

use std::path::Path;
use std::time::{Duration, Instant};

use modelfuzz_core::schedule::Schedule;
use modelfuzz_core::{Runtime, Target};
use modelfuzz_engine::minimize::{self, FailedRun, Minimized};
use modelfuzz_report::counted;

use super::Runner;
use super::schedule_files::{self as files, Input};
use crate::bugs::Cause;
use crate::child::executions::ChildRunner;
use crate::fuzz::shutdown;
use crate::printed_command::shell_command;
use crate::stored_failure::DOES_NOT_FAIL;
use crate::{
    Activity, CommandError, Console, Exit, MinimizeArgs, MinimizeLimits, Outcome, ReproFile,
    Settings, is_descriptor, stored_failure,
};
pub(crate) use turn::Turn;

const INCOMPLETE_NOTE: &str = "note: stopped by a signal or at the --runs or --seconds limit; \
                               minimise the result again to continue";

/// Runs the command.
pub(super) fn run(target: &dyn Target, args: &MinimizeArgs, console: &mut Console<'_>) -> Outcome {
    if Path::new(&args.path).is_dir() {
        directory::run(target, args, console)
    } else {
        minimize_file(target, args, console)
    }
}

fn minimize_file(target: &dyn Target, args: &MinimizeArgs, console: &mut Console<'_>) -> Outcome {
    let mut input = Input::read(target, &args.path, &args.execution, console)?;
    let path = &args.path;
    let out = output_path(args)?;
    files::check_schedule_path(out.as_ref())?;

    let activity = Activity::start("reproducing the failure");

    // The first execution shows whether this process would survive the schedule. A server cannot harm
    // it, and a unit test has no program to start.
    let child = ChildRunner::new(target, &input.settings, args.limits.timeout);
    let is_safe = target.description().runtime == Runtime::Processes || cfg!(test);
    let died = !is_safe
        && child
            .run(&input.schedule)
            .map_err(|error| input.with_options(error))?
            .died;
    let in_child = died || args.in_child;
    if died {
        writeln!(
            console.err,
            "note: {path} crashes or hangs, so each execution runs in a child process"
        )?;
    }

    let mut runner = input.runner(target, console)?;
    if !died && runner.failed_run(&input.schedule)?.is_none() {
        match stored_failure::revisit(&mut input, &mut runner, console)? {
            Exit::Success | Exit::Failure => {}
            exit => return Ok(exit),
        }
    }

    let mut minimizer = Minimizer {
        target,
        settings: &input.settings,
        limits: args.limits,
        runner,
        child,
    };
    drop(activity);

    let Some((minimized, time)) = minimizer.minimize(&input.schedule, in_child)? else {
        return Err(CommandError::usage(format!("{path} {DOES_NOT_FAIL}")));
    };

    // Print the result first, so that it is not lost if the file cannot be written.
    if !minimized.schedule.0.is_empty() {
        let text = input.text_format.show_schedule(&minimized.schedule);
        writeln!(console.out, "{text}\n")?;
    }
    writeln!(console.out, "failure: {}", minimized.signature)?;
    write!(
        console.err,
        "{}",
        input.notes(Some(&minimized.signature), &minimized.schedule)
    )?;
    if !minimized.complete {
        writeln!(console.err, "{INCOMPLETE_NOTE}")?;
    }

    if files::has_text_name(&out) {
        let file = minimizer.repro_file(&minimized, died)?;
        files::write_repro_file(out.as_ref(), &file)?;
    } else {
        files::write_schedule(out.as_ref(), &minimized.schedule)?;
        let file = minimizer.repro_file(&minimized, died)?;
        files::write_text_beside(out.as_ref(), &file)?;
    }

    writeln!(
        console.out,
        "minimised from {} to {} in {}, {} ms\nreplay: {}",
        input.schedule.0.len(),
        counted(minimized.schedule.0.len(), "choice"),
        counted(minimized.executions as usize, "execution"),
        time.as_millis(),
        shell_command(
            "replay",
            target.name(),
            &[&out],
            &input.settings.replay_args(target)
        )
    )?;
    Ok(Exit::Success)
}

fn output_path(args: &MinimizeArgs) -> Result<String, CommandError> {
    let input = &args.path;
    match &args.out {
        Some(out) => Ok(out.clone()),
        None if is_descriptor(input) => Err(CommandError::usage(format!(
            "{input} is not a regular file; specify an output file with --out"
        ))),
        None => match input.strip_suffix(".txt") {
            Some(stem) => Ok(format!("{stem}.min.txt")),
            None => Ok(format!("{input}.min")),
        },
    }
}

/// The settings and runners of the command.
struct Minimizer<'a> {
    target: &'a dyn Target,
    settings: &'a Settings,
    limits: MinimizeLimits,
    runner: Runner<'a>,
    child: ChildRunner,
}

impl Minimizer<'_> {
    /// Minimises a schedule. Returns the result and elapsed time, or `None` if it does not fail.
    fn minimize(
        &mut self,
        schedule: &Schedule,
        in_child: bool,
    ) -> Result<Option<(Minimized, Duration)>, CommandError> {
        let default = minimize::default_limit(self.target.description().runtime);
        let max_executions = self.limits.runs.unwrap_or(default);
        let format = self.runner.execution().text_format().clone();

        let activity = Activity::counting(move |done| {
            format!("minimising: {done} of at most {max_executions} executions")
        });
        let mut search = Search::new(self, in_child, activity);

        // Ctrl-C and `kill` end the search, rather than discard its progress.
        #[cfg(not(test))]
        shutdown::defer_once();

        let mut minimized = minimize::minimize(&mut search, schedule, &format, max_executions)?;
        if let Some(minimized) = &mut minimized
            && search.is_out_of_time
        {
            minimized.complete = false;
            minimized.executions = search.executions;
        }
        Ok(minimized.map(|minimized| (minimized, search.start.elapsed())))
    }

    /// Returns the normal form of a minimised schedule and the number of executions, unless time runs out.
    fn cause(
        &mut self,
        minimized: &Minimized,
        in_child: bool,
    ) -> Result<Option<(Cause, u64)>, CommandError> {
        let format = self.runner.execution().text_format().clone();
        let mut search = Search::new(self, in_child, Activity::start("normalising"));

        let Minimized {
            schedule,
            signature,
            ..
        } = minimized;
        let form = minimize::normalize(&mut search, schedule, signature, &format)?;
        Ok((!search.is_out_of_time).then(|| (form.into(), search.executions)))
    }

    /// Describes a minimised schedule. The events are known only if the schedule can run in this
    /// process.
    fn repro_file(
        &mut self,
        minimized: &Minimized,
        is_fatal: bool,
    ) -> Result<ReproFile, CommandError> {
        if is_fatal {
            let file = self.settings.repro_file(
                self.target,
                self.runner.execution_mut().system_mut(),
                &minimized.schedule,
            );
            return Ok(file.with_signature(&minimized.signature));
        }
        self.settings.record(&mut self.runner, &minimized.schedule)
    }
}

/// One search for a smaller schedule.
struct Search<'a, 'b> {
    minimizer: &'a mut Minimizer<'b>,
    in_child: bool,
    start: Instant,
    executions: u64,
    is_out_of_time: bool,
    activity: Activity,
}

impl<'a, 'b> Search<'a, 'b> {
    #[expect(clippy::disallowed_methods, reason = "the user limits the time")]
    fn new(minimizer: &'a mut Minimizer<'b>, in_child: bool, activity: Activity) -> Self {
        Search {
            minimizer,
            in_child,
            start: Instant::now(),
            executions: 0,
            is_out_of_time: false,
            activity,
        }
    }

    /// Counts an execution, or returns false once time is up. All remaining candidates are then
    /// rejected without running, which leaves the minimiser with its best schedule so far.
    fn begin_execution(&mut self) -> bool {
        let limit = self.minimizer.limits.seconds;
        let is_late = limit.is_some_and(|seconds| self.start.elapsed().as_secs() >= seconds);

        // The first execution establishes that the schedule fails at all.
        if self.executions > 0 && (is_late || shutdown::is_requested()) {
            self.is_out_of_time = true;
            return false;
        }

        self.activity.set_count(self.executions);
        self.executions += 1;
        true
    }
}

impl minimize::Runner for Search<'_, '_> {
    type Error = CommandError;

    fn run(&mut self, schedule: &Schedule) -> Result<Option<FailedRun>, CommandError> {
        if !self.begin_execution() {
            Ok(None)
        } else if self.in_child {
            Ok(self.minimizer.child.run(schedule)?.failure)
        } else {
            Ok(self.minimizer.runner.failed_run(schedule)?)
        }
    }

    fn run_choices(&mut self, schedule: &Schedule) -> Result<Option<FailedRun>, CommandError> {
        if self.in_child {
            self.run(schedule)
        } else if !self.begin_execution() {
            Ok(None)
        } else {
            Ok(self.minimizer.runner.failed_choices(schedule)?)
        }
    }

    fn max_choices(&self) -> usize {
        self.minimizer.runner.options().max_choices
    }
}
