//! `minimize`: shrinks a failing schedule. Given a directory, it groups the failures by bug.

mod directory;
mod minimizer;
mod search;
mod turn;

use std::path::Path;

use modelfuzz_core::{Runtime, Target};
use modelfuzz_report::counted;

use super::schedule_files::{self as files, Input};
use crate::child::executions::ChildRunner;
use crate::printed_command::shell_command;
use crate::stored_failure::DOES_NOT_FAIL;
use crate::{
    Activity, CommandError, Console, Exit, MinimizeArgs, Outcome, is_descriptor, stored_failure,
};
use minimizer::{Minimizer, Reproduction};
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
    let failed = if died {
        None
    } else {
        runner.failed_run(&input.schedule)?
    };
    if !died && failed.is_none() {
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
        child: in_child.then_some(child),
        is_fatal: died,
        writes_page: false,
    };
    drop(activity);

    let signature = failed.map(|failed| failed.signature);
    let result = minimizer.minimize(&input.schedule, signature.as_ref())?;
    let Some(Reproduction {
        minimized,
        time,
        file,
        ..
    }) = result
    else {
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
        files::write_repro_file(out.as_ref(), &file)?;
    } else {
        files::write_schedule(out.as_ref(), &minimized.schedule)?;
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
