//! `replay`: runs one schedule and shows the execution in one of several formats.

use modelfuzz_core::Target;
use modelfuzz_engine::failure::Failure;
use modelfuzz_engine::model::Model;
use modelfuzz_tla::shorten;

use super::schedule_files::{self as files, Input};
use super::{Runner, dictionary, dump};
use crate::{
    Activity, CommandError, Console, ExecutionLog, Exit, Outcome, ReplayArgs, ReplayFormat,
};
use modelfuzz_report::{
    Explanation, Recording, Subject, TRACE_MODULE, html, itf, printable, quoted, text,
    text_with_output, trace_spec,
};

/// Runs the command.
pub(super) fn run(target: &dyn Target, args: &ReplayArgs, console: &mut Console<'_>) -> Outcome {
    let input = Input::read(target, &args.file, &args.execution, console)?;
    let _activity = Activity::start("replaying");

    if args.at.is_some() && args.format != ReplayFormat::Dump {
        return Err(CommandError::usage("'--at' needs '--format=dump'"));
    }
    if args.format == ReplayFormat::Dump {
        return dump::run(target, &input, out_directory(args)?, args.at, console);
    }

    let needs_model = matches!(args.format, ReplayFormat::Tla | ReplayFormat::Itf);
    if needs_model && !input.settings.options.model {
        return Err(CommandError::usage(
            "this format shows spec states, so it cannot be used with '--no-model'",
        ));
    }
    if args.format == ReplayFormat::Tla {
        return write_trace_spec(target, &input, out_directory(args)?, console);
    }

    let out = files::check_out(args.out.as_deref())?;
    let (text, exit) = match args.format {
        ReplayFormat::Schedule if input.schedule.0.is_empty() => (String::new(), Exit::Success),
        ReplayFormat::Schedule => (
            input.text_format.show_schedule(&input.schedule) + "\n",
            Exit::Success,
        ),
        ReplayFormat::Dictionary => (dictionary_entry(target, &input, console)?, Exit::Success),
        ReplayFormat::Events => print_events(target, &input, console)?,
        ReplayFormat::Verbose => print_steps(target, &input, text_with_output, console)?,
        ReplayFormat::Text => print_steps(target, &input, text, console)?,
        ReplayFormat::Html => render(target, &input, html, console)?,
        ReplayFormat::Itf => render(target, &input, itf, console)?,
        ReplayFormat::Tla | ReplayFormat::Dump => unreachable!("these formats write a directory"),
    };

    files::print_or_write(out, &text, console)?;
    match args.format {
        ReplayFormat::Schedule | ReplayFormat::Dictionary => Ok(exit),
        _ => confirm(&input, exit),
    }
}

/// Runs the schedule and formats the choices that took effect as a dictionary entry.
fn dictionary_entry(
    target: &dyn Target,
    input: &Input,
    console: &mut Console<'_>,
) -> Result<String, CommandError> {
    let mut runner = input.runner(target, console)?;
    let applied = runner.applied_choices(&input.schedule)?;

    if applied.0.is_empty() {
        return Err(CommandError::usage(format!(
            "no choice in {} has an effect, so the entry would be empty",
            input.path
        )));
    }
    Ok(dictionary::entry(&applied, &input.text_format))
}

/// Returns the output directory for a multi-file format.
fn out_directory(args: &ReplayArgs) -> Result<&str, CommandError> {
    args.out.as_deref().ok_or_else(|| {
        CommandError::usage("this format writes several files; specify a directory with --out")
    })
}

/// Turns success into an error if any choices were disabled, since they might have caused a
/// failure.
fn confirm(input: &Input, exit: Exit) -> Outcome {
    match &input.disabled {
        Some(disabled) if exit == Exit::Success => Err(CommandError::usage(format!(
            "there is no verdict for {}: {disabled}\n\
             help: re-enable these choices, or remove them from the schedule",
            input.path
        ))),
        _ => Ok(exit),
    }
}

/// Runs the schedule once and renders the execution in the requested format.
fn render(
    target: &dyn Target,
    input: &Input,
    format: fn(&Explanation) -> String,
    console: &mut Console<'_>,
) -> Result<(String, Exit), CommandError> {
    let mut runner = input.runner(target, console)?;
    let explanation = explain(target, input, &mut runner)?;
    write!(console.err, "{}", notes(input, &explanation.failure))?;

    let exit = verdict(input, explanation.failure.as_ref(), &mut runner, console)?;
    Ok((format(&explanation), exit))
}

fn notes(input: &Input, failure: &Option<Failure>) -> String {
    let signature = failure.as_ref().map(|failure| &failure.signature);
    input.notes(signature, &input.schedule)
}

/// Returns the exit code for a runner that has run only this schedule.
pub(super) fn exit(failure: Option<&Failure>, runner: &Runner<'_>) -> Exit {
    if failure.is_some() {
        Exit::Failure
    } else if runner.execution().undecided_histories() > 0 {
        Exit::Unknown
    } else {
        Exit::Success
    }
}

/// Works like [`exit`], but does not mistake a change of processor for a fix.
fn verdict(
    input: &Input,
    failure: Option<&Failure>,
    runner: &mut Runner<'_>,
    console: &mut Console<'_>,
) -> Outcome {
    let exit = exit(failure, runner);
    let Some(then) = input.text_file() else {
        return Ok(exit);
    };
    if exit != Exit::Success || then.failure.is_none() {
        return Ok(exit);
    }

    let target = runner.target();
    let system = runner.execution_mut().system_mut();
    let now = input.settings.repro_file(target, system, &input.schedule);
    if !then.differs_only_in_processor(&now) {
        return Ok(exit);
    }

    writeln!(
        console.err,
        "note: the recorded failure did not reproduce, but only the processor has changed, so the \
         bug is probably still there\n\
         help: replay on the recorded processor, or search again with `modelfuzz run`"
    )?;
    Ok(Exit::Differs)
}

/// Prints the events and a hash of everything that was observed, so that two processes can be
/// compared.
fn print_events(
    target: &dyn Target,
    input: &Input,
    console: &mut Console<'_>,
) -> Result<(String, Exit), CommandError> {
    let mut log = ExecutionLog::default();
    let mut runner = input.runner(target, console)?;
    let failure = runner.run(&input.schedule, &mut log)?;
    if let Some(failure) = &failure {
        write!(console.err, "{failure}")?;
    }
    write!(console.err, "{}", notes(input, &failure))?;

    let events: String = log.events().map(|event| format!("{event}\n")).collect();
    let text = format!(
        "{events}{} events, hash {:032x}\n",
        log.events().count(),
        log.hash()
    );
    Ok((
        text,
        verdict(input, failure.as_ref(), &mut runner, console)?,
    ))
}

/// Shows the execution step by step. Runs the schedule twice to see whether the system is
/// deterministic, and compares the execution with the recorded one.
fn print_steps(
    target: &dyn Target,
    input: &Input,
    format: fn(&Explanation) -> String,
    console: &mut Console<'_>,
) -> Result<(String, Exit), CommandError> {
    let mut runner = input.runner(target, console)?;
    let mut recording = Recording::new(input.schedule.0.len(), &input.text_format);
    let mut first = ExecutionLog::default();
    let mut second = ExecutionLog::default();
    let failure = runner.run(&input.schedule, &mut (&mut recording, &mut first))?;
    let second_failure = runner.run(&input.schedule, &mut second)?;

    let mut explanation = Explanation::new(
        subject(target, input, &runner),
        &input.schedule,
        recording,
        failure.clone(),
    );
    explanation.is_undecided = runner.execution().undecided_histories() > 0;
    let mut text = format(&explanation) + &notes(input, &failure);

    // The details of a hang can differ, because real time decides where the system stops.
    let identity = |failure: &Failure| (failure.signature.clone(), failure.choice);
    if first != second || failure.as_ref().map(identity) != second_failure.as_ref().map(identity) {
        text += &format!("\n{}", first.difference(&second));
        return Ok((text, Exit::Differs));
    }

    let exit = verdict(input, failure.as_ref(), &mut runner, console)?;
    let Some(then) = &input.recorded else {
        return Ok((text, exit));
    };
    let now = input
        .settings
        .repro_file(target, runner.execution_mut().system_mut(), &input.schedule)
        .with_execution(&first, failure.as_ref());
    for change in then.changes(&now) {
        writeln!(console.err, "note: {change}")?;
    }

    match then.difference(&now) {
        // The execution of a regression test changes when its bug is fixed.
        Some(difference) if then.failure.is_some() && exit == Exit::Success => {
            writeln!(
                console.err,
                "note: the recorded failure no longer happens; the execution differs {}",
                printable(&shorten(&difference))
            )?;
            Ok((text, exit))
        }
        Some(difference) => {
            text += &format!(
                "\nthe execution differs from the recorded one {}\n",
                printable(&shorten(&difference))
            );

            // A different executable or processor explains the difference, and the bug is still
            // there.
            let is_same_bug = now.failure.is_some() && now.failure == then.failure;
            if is_same_bug && !then.changed_dependencies(&now).is_empty() {
                Ok((text, Exit::Failure))
            } else {
                Ok((text, Exit::Differs))
            }
        }
        None => Ok((text, exit)),
    }
}

fn subject(target: &dyn Target, input: &Input, runner: &Runner<'_>) -> Subject {
    Subject {
        target: target.name().to_owned(),
        options: input.settings.to_args(target),
        nodes: runner.execution().nodes(),
        variables: runner.execution().variables().to_vec(),
    }
}

fn explain(
    target: &dyn Target,
    input: &Input,
    runner: &mut Runner<'_>,
) -> Result<Explanation, CommandError> {
    let mut recording = Recording::new(input.schedule.0.len(), &input.text_format);
    let failure = runner.run(&input.schedule, &mut recording)?;

    let subject = subject(target, input, runner);
    let mut explanation = Explanation::new(subject, &input.schedule, recording, failure);
    explanation.is_undecided = runner.execution().undecided_histories() > 0;
    Ok(explanation.with_history(runner.execution().explanation()))
}

/// Writes a spec that lets TLC check the execution's events.
fn write_trace_spec(
    target: &dyn Target,
    input: &Input,
    out: &str,
    console: &mut Console<'_>,
) -> Outcome {
    let mut runner = input.runner(target, console)?;
    let explanation = explain(target, input, &mut runner)?;

    let spec = runner
        .execution()
        .model()
        .map(Model::spec)
        .expect("this format rejects --no-model");
    let spec_files = target
        .spec(&input.settings.options)
        .map_err(|error| CommandError::usage(error.to_string()))?;
    let trace_files = trace_spec(&explanation, &spec_files, spec)
        .map_err(|error| CommandError::usage(format!("--format=tla: {error}")))?;

    let directory = files::create_directory(out)?;
    for (name, text) in &trace_files {
        files::write_text(&directory.join(name), text)?;
    }

    writeln!(
        console.err,
        "wrote {out}\n\
         To check it with TLC: cd {} && java -cp tla2tools.jar tlc2.TLC {TRACE_MODULE}",
        quoted(out)
    )?;
    let exit = verdict(input, explanation.failure.as_ref(), &mut runner, console)?;
    confirm(input, exit)
}
