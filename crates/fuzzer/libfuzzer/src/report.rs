//! Reports the failure that ends a run, and stores its input.
//!
//! libFuzzer saves an input only after a crash, and would print the same stack trace for every
//! failure. This module writes the file itself, under the name libFuzzer would have chosen.

use std::io;
use std::path::Path;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};

use modelfuzz_core::Target;
use modelfuzz_core::schedule::Schedule;
use modelfuzz_engine::failure::{CRASH, Failure, Signature};
use modelfuzz_engine::regression::Script;
use modelfuzz_engine::search::Undecided;
use modelfuzz_report::{ExecutionLog, ReproFile};
use modelfuzz_runner::bugs::Sighting;
use modelfuzz_runner::child::{Message, has_parent, send};
use modelfuzz_runner::fuzz::artifacts::Artifacts;
use modelfuzz_runner::fuzz::flags::CommandLine;
use modelfuzz_runner::fuzz::{follow_up, shutdown};
use modelfuzz_runner::{
    CommandError, KnownBugs, Needs, next_commands, print_message, warn, write_text_beside,
};

use crate::{input_recorder, signals, signature};

static CONTEXT: OnceLock<Context> = OnceLock::new();

/// The number of inputs that libFuzzer has passed to the target.
pub(crate) static INPUTS: AtomicU64 = AtomicU64::new(0);

/// The parts of a report that are the same for all failures.
#[derive(Debug)]
struct Context {
    target: &'static str,
    options: Vec<String>,
    choices: usize,
    /// The template for a failure's text file, with no choices filled in.
    file: ReproFile,
    known_bugs: KnownBugs,
    artifacts: Artifacts,
    /// Whether to omit the lines meant for other tools.
    is_quiet: bool,
    follows_up: bool,
    prints_final_stats: bool,
    exit_code: i32,
}

/// Sets the target and the settings of the run. Only the first call has an effect.
pub(crate) fn install(target: &dyn Target, line: &CommandLine, file: ReproFile) {
    CONTEXT.get_or_init(|| Context {
        target: target.name(),
        options: line.settings.replay_args(target),
        choices: line.settings.options.max_choices,
        file,
        known_bugs: KnownBugs::of(target, &line.settings.options),
        artifacts: line.artifacts.clone(),
        is_quiet: line.is_quiet(),
        follows_up: line.follows_up && !has_parent(),
        prints_final_stats: line.number::<i32>("print_final_stats").unwrap_or(0) != 0,
        exit_code: line.failure_code(),
    });
}

fn context() -> &'static Context {
    CONTEXT
        .get()
        .expect("the context is installed before libFuzzer starts")
}

/// Stores and reports an input whose mismatch may or may not be a bug.
pub(crate) fn undecided(Undecided { schedule, mismatch }: Undecided) -> Result<(), CommandError> {
    let context = context();
    let path = context
        .artifacts
        .add_undecided(&context.file.clone().with_schedule(schedule))?;

    warn(format_args!(
        "{}\nnote: the schedule is in {path}",
        mismatch.reason
    ));
    Ok(())
}

/// Saves an input and its text file, prints the failure and exits. After a panic the text file
/// contains no events, because the system cannot be rerun.
pub(crate) fn fail(
    failure: &Failure,
    input: &[u8],
    log: &ExecutionLog,
    script: Option<Script>,
) -> ! {
    let context = context();

    let schedule = Schedule::from_bytes(input, context.choices);
    let mut file = context.file.clone().with_schedule(schedule);
    file.script = script;
    let file = if failure.signature.oracle == CRASH {
        file.with_signature(&failure.signature)
    } else {
        file.with_execution(log, Some(failure))
    };

    let path = match context.artifacts.store("crash", input, &file) {
        Ok(path) => path,
        Err(error) => {
            // Keep the recorder's file so that the next run can recover the input.
            print_message(format_args!("\n{failure}error: {error}\n"));
            signals::exit(context.exit_code)
        }
    };
    input_recorder::discard();

    let follows_up = context.follows_up && !shutdown::is_requested();
    let report = if follows_up {
        failure.to_string()
    } else {
        text(failure, context.target, &context.options, &path)
    };
    print_message(format_args!("\n{report}"));

    let choices = failure.choices_of(&file.schedule);
    let needs = Needs::of(choices, &context.file.text_format);
    for note in context
        .known_bugs
        .notes(&failure.signature.to_string(), &needs)
    {
        print_message(format_args!("  {note}\n"));
    }

    if let Err(error) = write_text_beside(Path::new(&path), &file) {
        print_message(format_args!("modelfuzz: {error}\n"));
    }

    print_lines_for_tools(context, failure, &path);
    tell_parent(Sighting::first(failure, &file, path.clone()));

    if follows_up {
        let error = follow_up::exec(&failure.signature, &path, &file.options, context.exit_code);
        warn(format_args!("could not minimise: {error}"));
        print_message(next_commands(context.target, &path, &context.options));
    }
    signals::exit(context.exit_code)
}

/// Saves the input behind LeakSanitizer's report, or says why there is none, and exits.
pub(crate) fn leak(input: io::Result<Vec<u8>>) -> ! {
    let context = context();
    let signature = Signature::memory_leak();
    print_message(format_args!(
        "\nfailure: {signature}\n  \
         note: only a build with a sanitizer detects this, so `replay` does not\n  \
         help: to ignore leaks, set ASAN_OPTIONS=detect_leaks=0\n"
    ));

    match input.map(|input| store_leak(context, &input)) {
        Ok(Ok(path)) => print_artifact(context, &path),
        Ok(Err(error)) => print_message(format_args!("error: {error}\n")),
        Err(error) => print_message(format_args!("  note: no input was saved: {error}\n")),
    }

    // ClusterFuzz tells leaks apart by their stack traces, so it needs no crash state from us.
    print_message(signature::token_line(&signature));
    input_recorder::discard();
    signals::exit(context.exit_code)
}

fn store_leak(context: &Context, input: &[u8]) -> Result<String, CommandError> {
    let schedule = Schedule::from_bytes(input, context.choices);
    let file = context.file.clone().with_schedule(schedule);
    let file = file.with_signature(&Signature::memory_leak());

    let path = context.artifacts.store("leak", input, &file)?;
    write_text_beside(Path::new(&path), &file)?;

    tell_parent(Sighting::fatal(&file, path.clone()));
    Ok(path)
}

/// Sends the failure that ends a job. If that does not work, the parent goes by the exit code.
fn tell_parent(sighting: Sighting) {
    let _ = send(&Message::Failures(sighting)).and_then(|()| send(&Message::Done));
}

/// Names a new artifact in libFuzzer's words.
fn print_artifact(context: &Context, path: &str) {
    let (prefix, files) = (context.artifacts.prefix(), context.artifacts.files());
    if !files.iter().any(|file| file == Path::new(path)) {
        print_message(format_args!(
            "artifact_prefix='{prefix}'; Test unit written to {path}\n"
        ));
    }
}

/// Prints the lines that ClusterFuzz and scripts expect from libFuzzer.
fn print_lines_for_tools(context: &Context, failure: &Failure, path: &str) {
    if !context.is_quiet {
        print_artifact(context, path);
        print_message(signature::lines(&failure.signature));
    }

    if context.prints_final_stats {
        let inputs = INPUTS.load(Ordering::Relaxed);
        print_message(format_args!("stat::number_of_executed_units: {inputs}\n"));
    }
}

fn text(failure: &Failure, target: &str, options: &[String], path: &str) -> String {
    format!("{failure}{}", next_commands(target, path, options))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_end_with_the_next_commands() {
        let signature = Signature {
            oracle: "conformance",
            detail: "Vote needs term".to_owned(),
        };
        let failure = Failure::new(
            signature,
            "Vote(i = n1)".to_owned(),
            "why\nin detail".to_owned(),
        );
        let failure = Failure {
            choice: Some(4),
            ..failure
        };

        let expected = "\
failure: conformance: Vote needs term
  at choice 5 of the schedule
  event: Vote(i = n1)
  why
  in detail
  replay: modelfuzz replay toy 'my files/crash-1' --nodes=5 --inject=bad
  minimise: modelfuzz minimize toy 'my files/crash-1' --nodes=5 --inject=bad
";
        let options = ["--nodes=5".to_owned(), "--inject=bad".to_owned()];
        assert_eq!(
            text(&failure, "toy", &options, "my files/crash-1"),
            expected
        );
    }
}
