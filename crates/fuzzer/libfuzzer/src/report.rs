//! Reports the failure that ends a run, and stores its input.
//!
//! libFuzzer saves an input only after a crash, and would print the same stack trace for every
//! failure. This module writes the file itself, under the name libFuzzer would have chosen. A panic
//! hook on any thread may call it.

use std::path::Path;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};

use modelfuzz_core::Target;
use modelfuzz_core::schedule::Schedule;
use modelfuzz_engine::failure::{Failure, Signature};
use modelfuzz_report::ReproFile;
use modelfuzz_runner::bugs::Sighting;
use modelfuzz_runner::child::{Message, has_parent, send};
use modelfuzz_runner::fuzz::flags::CommandLine;
use modelfuzz_runner::fuzz::fork::{self, Report};
use modelfuzz_runner::{KnownBugs, next_commands, print_message, write_text_beside};

use crate::{input_recorder, signals, signature};

static CONTEXT: OnceLock<Context> = OnceLock::new();

/// The title of an [`alert`] about the verdict "unknown".
pub(crate) const UNKNOWN: &str = "unknown: the run checked too little";

/// The number of inputs that libFuzzer has passed to the target.
pub(crate) static INPUTS: AtomicU64 = AtomicU64::new(0);

/// The parts of a report that are the same for all failures.
struct Context {
    target: &'static str,
    options: Vec<String>,
    line: &'static CommandLine,
    /// A schedule file without choices.
    template: ReproFile,
    known_bugs: KnownBugs,
}

/// Sets the target and the settings of the run. Only the first call has an effect.
pub(crate) fn install(target: &dyn Target, line: &'static CommandLine, template: ReproFile) {
    CONTEXT.get_or_init(|| Context {
        target: target.name(),
        options: line.settings.replay_args(target),
        known_bugs: KnownBugs::of(target, &line.settings.options),
        line,
        template,
    });
}

fn context() -> &'static Context {
    CONTEXT
        .get()
        .expect("the context is installed before libFuzzer starts")
}

/// Returns the text file for an input that cannot run again.
pub(crate) fn unrecorded(input: &[u8], signature: &Signature) -> ReproFile {
    let Context { line, template, .. } = context();
    let schedule = Schedule::from_bytes(input, line.settings.options.max_choices);
    (template.clone().with_schedule(schedule)).with_signature(signature)
}

/// Saves an input and its text file, reports the failure and exits.
pub(crate) fn fail(failure: &Failure, input: &[u8], file: &ReproFile) -> ! {
    let context = context();
    let path = store("crash", input, file, &failure.to_string());
    let sighting = Sighting::first(failure, file, path.clone());

    let commands = next_commands(context.target, &path, &context.options);

    // ClusterFuzz and scripts expect these lines from libFuzzer.
    let mut lines = String::new();
    if !context.line.is_quiet() {
        lines = artifact_line(&path) + &signature::markers(&failure.signature);
        lines += &signature::lines(&failure.signature);
    }
    announce(sighting, &commands, &lines);

    if context.line.number::<i32>("print_final_stats").unwrap_or(0) != 0 {
        let inputs = INPUTS.load(Ordering::Relaxed);
        print_message(format_args!("stat::number_of_executed_units: {inputs}\n"));
    }
    signals::exit(context.line.failure_code())
}

/// Has a fuzzing service tell a person about an exit that is no failure, but no pass either. ClusterFuzz files it
/// with an empty input, and would discard it without these lines.
pub(crate) fn alert(title: &str) {
    if let Some(context) = CONTEXT.get() {
        alert_for(context.line, title);
    }
}

/// Like [`alert`], in a process that runs no inputs.
pub(crate) fn alert_for(line: &CommandLine, title: &str) {
    if line.has_service() {
        let (oracle, detail) = ("modelfuzz", title.to_owned());
        let signature = Signature { oracle, detail };
        print_message(signature::markers(&signature) + &signature::lines(&signature));
    }
}

/// Saves the input behind LeakSanitizer's report, or says why there is none, and exits.
pub(crate) fn leak(input: Result<Vec<u8>, String>) -> ! {
    let signature = Signature::memory_leak();
    let report = format!(
        "failure: {signature}\n  \
         note: only a build with a sanitizer detects this, so `replay` does not\n  \
         help: to ignore leaks, set ASAN_OPTIONS=detect_leaks=0\n"
    );

    match input {
        Ok(input) => {
            let file = unrecorded(&input, &signature);
            let path = store("leak", &input, &file, &report);
            let sighting = Sighting {
                report: Some(report),
                ..Sighting::fatal(&file, path.clone())
            };
            announce(sighting, "", &artifact_line(&path));
        }
        Err(error) => {
            input_recorder::discard();
            print_message(format_args!(
                "\n{report}  note: no input was saved: {error}\n"
            ));
        }
    }

    // ClusterFuzz tells leaks apart by their stack traces, so it needs no crash state from us.
    print_message(signature::token_line(&signature));
    signals::exit(context().line.failure_code())
}

/// Returns the path of a new artifact. If it cannot be written, prints the `report` and exits.
fn store(kind: &str, input: &[u8], file: &ReproFile, report: &str) -> String {
    let line = context().line;
    let path = line
        .artifacts
        .store(kind, input, file)
        .unwrap_or_else(|error| {
            // The recorder's file stays, so that the next run can recover the input.
            print_message(format_args!("\n{report}error: {error}\n"));
            signals::exit(line.failure_code())
        });
    input_recorder::discard();

    // While ClusterFuzz prunes a corpus, it takes every artifact for an input.
    let is_pruning = line.has_service() && line.number::<u8>("merge_inner").is_some();
    if !is_pruning && let Err(error) = write_text_beside(Path::new(&path), file) {
        print_message(format_args!("modelfuzz: {error}\n"));
    }
    path
}

/// Sends a failure to the parent, or else prints it with the commands to run next. The last `lines` are always printed.
fn announce(sighting: Sighting, commands: &str, lines: &str) {
    let text = format!("\n{}{commands}", sighting.text(&context().known_bugs));
    fork::report(|| Report::Failure(format!("{text}{lines}")));

    let sent = send(&Message::Failures(sighting)).and_then(|()| send(&Message::Done));
    if !has_parent() || sent.is_err() {
        print_message(text);
    }
    print_message(lines);
}

/// Names a new artifact in libFuzzer's words.
fn artifact_line(path: &str) -> String {
    let artifacts = &context().line.artifacts;
    if artifacts.files().iter().any(|file| file == Path::new(path)) {
        return String::new();
    }

    let prefix = artifacts.prefix();
    format!("artifact_prefix='{prefix}'; Test unit written to {path}\n")
}
