//! `minimize`: shrinks a failing schedule. Given a directory, it groups the failures by bug.

mod directory;
mod minimizer;
mod search;
mod turn;

use std::path::Path;

use modelfuzz_core::{Runtime, Target};
use modelfuzz_report::counted;

use crate::child::executions::ChildRunner;
use crate::input::Input;
use crate::schedule_files::{
    check_schedule_path, has_text_name, write_repro_file, write_schedule, write_text_beside,
};
use crate::stored_failure::DOES_NOT_FAIL;
use crate::{
    Activity, CommandError, Console, Exit, MinimizeArgs, Outcome, is_descriptor, stored_failure,
};
pub(crate) use minimizer::Isolation;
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
    check_schedule_path(out.as_ref())?;

    let activity = Activity::start("reproducing the failure");

    let isolation = probe(target, &input, args)?;
    if isolation == Isolation::All {
        writeln!(
            console.err,
            "note: {path} crashes or hangs, so each execution runs in a child process"
        )?;
    }

    let mut runner = input.runner(target, console)?;
    let mut failed = None;
    if isolation != Isolation::All {
        failed = runner.failed_run(&input.schedule)?;
        if failed.is_none() {
            match stored_failure::revisit(&mut input, &mut runner, console)? {
                Exit::Success | Exit::Failure => {}
                exit => return Ok(exit),
            }
        }
    }

    let mut minimizer = Minimizer {
        settings: &input.settings,
        limits: args.limits,
        runner,
        isolation,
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

    if has_text_name(&out) {
        write_repro_file(out.as_ref(), &file)?;
    } else {
        write_schedule(out.as_ref(), &minimized.schedule)?;
        write_text_beside(out.as_ref(), &file)?;
    }

    writeln!(
        console.out,
        "minimised from {} to {} in {}, {} ms\nreplay: {}",
        input.schedule.0.len(),
        counted(minimized.schedule.0.len(), "choice"),
        counted(minimized.executions as usize, "execution"),
        time.as_millis(),
        input.settings.command(target, "replay", &out)
    )?;
    Ok(Exit::Success)
}

/// Runs the schedule in a child process, to see whether this one would survive it.
fn probe(
    target: &dyn Target,
    input: &Input,
    args: &MinimizeArgs,
) -> Result<Isolation, CommandError> {
    // A server cannot harm this process, and a unit test has no program to start.
    if target.description().runtime != Runtime::Processes && !cfg!(test) {
        let child = ChildRunner::new(target, &input.settings, args.limits.timeout);
        let outcome = child.run(&input.schedule);
        if outcome.map_err(|error| input.with_options(error))?.died {
            return Ok(Isolation::All);
        }
    }

    Ok(if args.in_child {
        Isolation::Candidates
    } else {
        Isolation::None
    })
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
