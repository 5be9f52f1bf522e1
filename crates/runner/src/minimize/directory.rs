//! `minimize DIR`: minimises one failure for each signature, and groups the results by bug.

use std::collections::BTreeMap;
use std::path::Path;

use modelfuzz_core::Target;
use modelfuzz_engine::failure::{KnownFailures, Signature};
use modelfuzz_report::counted;

use super::{Minimizer, revisit};
use crate::child_process::ChildRunner;
use crate::needs::Cause;
use crate::schedule_files::{self as files, Input};
use crate::{
    Activity, CommandError, Console, Exit, KnownBugs, MinimizeArgs, Needs, Outcome, Runner,
    Settings,
};

struct FailingFile {
    input: Input,
    /// Whether the schedule must be minimised in child processes.
    in_child: bool,
}

/// What has become of the files.
#[derive(Default)]
struct Results {
    failing: BTreeMap<Signature, Vec<FailingFile>>,
    /// The exit code that `replay` would have for each of the other files.
    others: Vec<Exit>,
}

pub(super) fn run(target: &dyn Target, args: &MinimizeArgs, console: &mut Console<'_>) -> Outcome {
    let settings = Settings::from_args(target, &args.execution.to_search_args())?;
    let known = KnownFailures::of(&files::profile(target, &settings.options)?);
    let out = args
        .out
        .as_deref()
        .map(files::create_directory)
        .transpose()?;

    // Each file runs with the options that it records.
    let mut batches: BTreeMap<Vec<String>, Vec<Input>> = BTreeMap::new();
    for path in files::files_in(&args.path)? {
        let input = Input::read(target, &path, &args.execution, console)?;
        batches
            .entry(input.settings.to_args(target))
            .or_default()
            .push(input);
    }

    let mut results = Results::default();
    for inputs in batches.into_values() {
        results.add(target, args, inputs, console)?;
    }

    let mut exits = results.others.clone();
    let mut signatures = 0;
    let mut bugs: BTreeMap<Cause, Vec<&Signature>> = BTreeMap::new();
    for (signature, group) in &results.failing {
        if let Some(entry) = known.entry(signature) {
            let count = counted(group.len(), "file");
            writeln!(
                console.out,
                "{signature}\n  {count}; known failure: {}\n",
                entry.reason
            )?;

            for FailingFile { input, .. } in group {
                let recorded = input
                    .text_file()
                    .and_then(|it| it.failure.as_deref())
                    .and_then(Signature::parse);
                if recorded.is_some_and(|recorded| known.entry(&recorded).is_none()) {
                    writeln!(
                        console.err,
                        "unknown: a known failure now hides the one in {}",
                        input.path
                    )?;
                    exits.push(Exit::Unknown);
                }
            }
            continue;
        }

        signatures += 1;
        let (exit, cause) =
            minimize_group(target, args, signature, group, out.as_deref(), console)?;
        exits.push(exit);
        if let Some(cause) = cause {
            bugs.entry(cause).or_default().push(signature);
        }
    }

    for (cause, signatures) in bugs.iter().filter(|(_, signatures)| signatures.len() > 1) {
        let needs = crate::needs::list(&cause.needs);
        writeln!(console.out, "probably one bug, which needs {needs}:")?;
        for signature in signatures {
            writeln!(console.out, "  {signature}")?;
        }
        writeln!(console.out)?;
    }
    writeln!(
        console.out,
        "{}; {} did not fail with these options",
        counted(signatures, "signature"),
        counted(results.others.len(), "file")
    )?;

    let mut by_urgency = [Exit::Failure, Exit::Differs, Exit::Unknown].into_iter();
    Ok(by_urgency
        .find(|exit| exits.contains(exit))
        .unwrap_or(Exit::Success))
}

fn start<'a>(
    target: &'a dyn Target,
    args: &MinimizeArgs,
    settings: &'a Settings,
) -> Result<Minimizer<'a>, CommandError> {
    Ok(Minimizer {
        target,
        settings,
        limits: args.limits,
        runner: Runner::new(target, &settings.options)?,
        child: ChildRunner::new(target, settings, args.limits.timeout),
    })
}

impl Results {
    /// Runs some files with the same options.
    fn add(
        &mut self,
        target: &dyn Target,
        args: &MinimizeArgs,
        inputs: Vec<Input>,
        console: &mut Console<'_>,
    ) -> Result<(), CommandError> {
        let _activity = Activity::start("grouping the schedules by signature");
        let settings = inputs[0].settings.clone();
        let mut minimizer = start(target, args, &settings)?;

        let schedules = Vec::from_iter(inputs.iter().map(|input| input.schedule.clone()));
        for (mut input, mut outcome) in inputs.into_iter().zip(minimizer.run_all(&schedules)?) {
            if let Some(disabled) = &input.disabled {
                writeln!(console.err, "warning: {}: {disabled}", input.path)?;
            }

            if outcome.failure.is_none() {
                let exit = revisit_file(&mut input, &mut minimizer.runner, console)?;
                if exit != Exit::Failure {
                    self.others.push(exit);
                    continue;
                }
                outcome.failure = minimizer.runner.failed_run(&input.schedule)?;
            }

            let Some(failure) = outcome.failure else {
                self.others.push(report_flaky(&input, console)?);
                continue;
            };
            let in_child = outcome.died || args.in_child;
            self.failing
                .entry(failure.signature)
                .or_default()
                .push(FailingFile { input, in_child });
        }
        Ok(())
    }
}

/// Like [`revisit`], but names the file before anything that is printed about it.
fn revisit_file(input: &mut Input, runner: &mut Runner<'_>, console: &mut Console<'_>) -> Outcome {
    let mut messages = Vec::new();
    let buffered = &mut Console {
        out: &mut *console.out,
        err: &mut messages,
    };
    let exit = revisit(input, runner, buffered)?;

    if !messages.is_empty() {
        write!(
            console.err,
            "{}:\n{}",
            input.path,
            String::from_utf8_lossy(&messages)
        )?;
    }
    Ok(exit)
}

fn report_flaky(input: &Input, console: &mut Console<'_>) -> Outcome {
    writeln!(
        console.err,
        "{} does not fail in the same way each time; `modelfuzz replay` shows where the executions \
         differ",
        input.path
    )?;
    Ok(Exit::Differs)
}

/// Minimises a group's shortest schedule, prints the result, and writes it to the `out` directory.
/// Returns the group's exit code and normal form.
fn minimize_group(
    target: &dyn Target,
    args: &MinimizeArgs,
    signature: &Signature,
    group: &[FailingFile],
    out: Option<&Path>,
    console: &mut Console<'_>,
) -> Result<(Exit, Option<Cause>), CommandError> {
    let shortest = group.iter().min_by_key(|file| file.input.schedule.0.len());
    let FailingFile { input, in_child } = shortest.expect("a group has a file");

    let mut minimizer = start(target, args, &input.settings)?;
    let minimized = match minimizer.minimize(&input.schedule, *in_child)? {
        Some((minimized, _)) if minimized.signature == *signature => minimized,
        _ => return Ok((report_flaky(input, console)?, None)),
    };

    let choices = &minimized.schedule.0;
    writeln!(
        console.out,
        "{signature}\n  {}, such as {}; minimised to {}:",
        counted(group.len(), "file"),
        input.path,
        counted(choices.len(), "choice")
    )?;
    for choice in choices {
        writeln!(console.out, "    {}", input.text_format.show(*choice))?;
    }

    let known = KnownBugs::read(target, minimizer.runner.execution().profile());
    for note in known.notes(
        &signature.to_string(),
        &Needs::of(choices, &input.text_format),
    ) {
        writeln!(console.out, "  {note}")?;
    }

    if let Some(directory) = out {
        let file = minimizer.repro_file(&minimized, *in_child)?;
        let written = files::write_failure(directory, &file)?;
        writeln!(console.out, "  wrote {}", written.display())?;
    }
    writeln!(console.out)?;
    Ok((Exit::Failure, minimizer.cause(&minimized, *in_child)?))
}
