//! `minimize`: shrinks a failing schedule. Given a directory, it groups the failures by bug.

mod directory;
mod turn;

use std::path::Path;
use std::time::Instant;

use modelfuzz_core::{Runtime, Target};
use modelfuzz_engine::rerun::FailedRun;
use modelfuzz_report::counted;

use crate::child::executions::ChildRunner;
use crate::input::Input;
use crate::json::{self, FailureEntry};
use crate::schedule_files::{
    has_text_name, text_path, write_repro_file, write_schedule, write_text_beside,
};
use crate::stored_failure::DOES_NOT_FAIL;
use crate::{
    Activity, CommandError, Console, Exit, MinimizeArgs, Outcome, is_descriptor, output,
    stored_failure,
};
pub(crate) use turn::{Isolation, Turn};

const INCOMPLETE_NOTE: &str = "note: stopped by a signal or at a limit; to continue, minimise the \
                               result, or raise --runs or --seconds";

/// Runs the command.
pub(super) fn run(target: &dyn Target, args: &MinimizeArgs, console: &mut Console<'_>) -> Outcome {
    if Path::new(&args.path).is_dir() {
        directory::run(target, args, console)
    } else {
        minimize_file(target, args, console)
    }
}

#[expect(clippy::disallowed_methods, reason = "the result shows the time")]
fn minimize_file(target: &dyn Target, args: &MinimizeArgs, console: &mut Console<'_>) -> Outcome {
    let mut input = Input::read(target, &args.path, &args.execution, console)?;
    let (path, out) = (&args.path, output_path(args)?);

    let activity = Activity::start("reproducing the failure");
    let mut failed = fatal_run(target, &input, args)?;
    let is_fatal = failed.is_some();
    let runner = &mut input.runner(target, console)?;

    if is_fatal {
        writeln!(
            console.err,
            "note: {path} crashes or hangs, so each execution runs in a child process"
        )?;
    } else {
        failed = runner.failed_run(&input.schedule, true)?;
        if failed.is_none() {
            match stored_failure::revisit(&mut input, runner, console)? {
                Exit::Success | Exit::Failure => {}
                exit => return Ok(exit),
            }
        }
    }
    drop(activity);

    let isolation = if is_fatal || args.in_child {
        Isolation::Children
    } else {
        Isolation::None
    };
    let (start, signature) = (Instant::now(), failed.map(|failed| failed.signature));
    let result = turn::with_minimizer(runner, &input.settings, args.limits, &isolation, |it| {
        if let (Some(work), Some(percent)) = (&mut it.budget.work, args.work_percent) {
            *work = work.saturating_mul(percent) / 100;
        }
        it.minimize(&input.schedule, signature.as_ref())
    })?;
    let minimized = result.ok_or_else(|| CommandError::usage(format!("{path} {DOES_NOT_FAIL}")))?;
    let file = &minimized.record.file;

    // Print the result first, so that it is not lost if the file cannot be written.
    if !file.schedule.0.is_empty() {
        let text = input.text_format.show_schedule(&file.schedule);
        writeln!(console.out, "{text}\n")?;
    }
    writeln!(console.out, "failure: {}", minimized.signature)?;
    write!(
        console.err,
        "{}",
        input.notes(Some(&minimized.signature), &file.schedule)
    )?;
    if !minimized.has_converged {
        console.explain(INCOMPLETE_NOTE)?;
    }

    if has_text_name(&out) {
        write_repro_file(out.as_ref(), file)?;
    } else {
        write_schedule(out.as_ref(), &file.schedule)?;
        write_text_beside(out.as_ref(), file)?;
    }

    json::add_failure(|| match &minimized.record.failure {
        Some(failure) => FailureEntry::new(failure, &file.schedule, &file.text_format, Some(&out)),
        None => FailureEntry::of_fatal(&minimized.signature, file, &out),
    });

    writeln!(
        console.out,
        "minimised from {} to {} in {}, {} ms\nreplay: {}",
        input.schedule.0.len(),
        counted(file.schedule.0.len(), "choice"),
        counted(minimized.spent.executions as usize, "execution"),
        start.elapsed().as_millis(),
        crate::command_for(&input.settings, target, "replay", &out)
    )?;
    Ok(Exit::Success)
}

/// Runs the schedule in a child process, and returns its failure if this one would not survive it.
fn fatal_run(
    target: &dyn Target,
    input: &Input,
    args: &MinimizeArgs,
) -> Result<Option<FailedRun>, CommandError> {
    // A server cannot harm this process, and a unit test has no program to start.
    if target.description().runtime == Runtime::Processes || cfg!(test) {
        return Ok(None);
    }

    let outcome =
        ChildRunner::new(target, &input.settings, args.limits.timeout).run(&input.schedule);
    let failure = outcome.map_err(|error| input.with_options(error))?.failure;
    Ok(failure.filter(|failure| failure.is_fatal))
}

/// Returns a path at which the result and its text file can be created.
fn output_path(args: &MinimizeArgs) -> Result<String, CommandError> {
    let input = &args.path;
    let out = match (&args.out, input.strip_suffix(".txt")) {
        (Some(out), _) => out.clone(),
        _ if is_descriptor(input) => {
            return Err(CommandError::usage(format!(
                "{input} is not a regular file; specify an output file with --out"
            )));
        }
        (None, Some(stem)) => output::unused_path(&format!("{stem}.min"), ".txt"),
        (None, None) => output::unused_path(&format!("{input}.min"), ""),
    };

    output::check_new(out.as_ref())?;
    let text = text_path(out.as_ref());
    if !has_text_name(&out) && text.symlink_metadata().is_ok() {
        output::check_new(&text)?;
    }
    Ok(out)
}
