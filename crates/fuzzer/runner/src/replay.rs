//! `replay`: runs one schedule and shows the execution in one of several formats.

use modelfuzz_conformance::Model;
use modelfuzz_core::Target;
use modelfuzz_engine::failure::Failure;
use modelfuzz_tla::shorten;

use super::{Runner, dictionary, dump, replay_once, stored_failure};
use crate::input::Input;
use crate::json::{self, FailureEntry};
use crate::{
    Activity, CommandError, Console, ExecutionLog, Exit, Outcome, ReplayArgs, ReplayFormat, output,
};
use modelfuzz_report::{
    Explanation, TRACE_MODULE, html, itf, printable, quoted, text, text_with_output, trace_spec,
};

/// Runs the command.
pub(super) fn run(target: &dyn Target, args: &ReplayArgs, console: &mut Console<'_>) -> Outcome {
    let mut input = Input::read(target, &args.file, &args.execution, console)?;

    if args.at.is_some() && args.format != ReplayFormat::Dump {
        return Err(CommandError::usage("'--at' needs '--format=dump'"));
    }

    if args.runs_once() {
        if !args.is_plain() {
            return Err(CommandError::usage(
                "'--once' and '--break-at' print while the schedule runs; remove '--out', and any \
                 '--format' other than json",
            ));
        }
        let exit = replay_once::run(target, &input, args.break_at, console)?;
        return confirm(&input, exit);
    }

    let _activity = Activity::start("replaying");
    let needs_model = matches!(args.format, ReplayFormat::Tla | ReplayFormat::Itf);
    if needs_model && !input.settings.options.model {
        return Err(CommandError::usage(
            "this format shows spec states, so it cannot be used with '--no-model'",
        ));
    }

    let out = match args.format {
        ReplayFormat::Tla => {
            output::prepare_directory(out_directory(args)?).map(|_| args.out.as_deref())?
        }
        ReplayFormat::Dump => Some(out_directory(args)?),
        ReplayFormat::Json => {
            let out = output::check_out(args.out.as_deref())?;
            json::update(|results| results.out = out.map(Into::into));
            None
        }
        _ => output::check_out(args.out.as_deref())?,
    };
    let text = match args.format {
        ReplayFormat::Schedule if input.schedule.0.is_empty() => String::new(),
        ReplayFormat::Schedule => input.text_format.show_schedule(&input.schedule) + "\n",
        ReplayFormat::Dictionary => dictionary_entry(target, &input, console)?,
        _ => return execute(target, &mut input, args, out, console),
    };

    output::print_or_write(out, &text, console)?;
    Ok(Exit::Success)
}

/// Handles the formats that show an execution.
fn execute(
    target: &dyn Target,
    input: &mut Input,
    args: &ReplayArgs,
    out: Option<&str>,
    console: &mut Console<'_>,
) -> Outcome {
    let runner = &mut input.runner(target, console)?;
    let outcome = stored_failure::follow(input, runner)?;

    let exit = match args.format {
        ReplayFormat::Dump => dump::run(runner, input, out_directory(args)?, args.at, console)?,
        ReplayFormat::Tla => write_trace_spec(runner, input, out_directory(args)?, console)?,
        format => {
            let (text, exit) = match format {
                ReplayFormat::Events => print_events(runner, input, console)?,
                ReplayFormat::Verbose => print_steps(runner, input, text_with_output, console)?,
                ReplayFormat::Text | ReplayFormat::Json => {
                    print_steps(runner, input, text, console)?
                }
                ReplayFormat::Html => render(runner, input, html, console)?,
                ReplayFormat::Itf => render(runner, input, itf, console)?,
                _ => unreachable!("the other formats have been handled"),
            };
            output::print_or_write(out, &text, console)?;
            exit
        }
    };

    // Part of a schedule says nothing about its failure.
    if args.at.is_some() {
        return Ok(exit);
    }
    let exit = confirm(input, exit)?;
    stored_failure::conclude(input, outcome.as_ref(), exit, runner, console)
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
    runner: &mut Runner<'_>,
    input: &Input,
    format: fn(&Explanation) -> String,
    console: &mut Console<'_>,
) -> Result<(String, Exit), CommandError> {
    let explanation = input.settings.explain(runner, &input.schedule)?;
    write!(console.err, "{}", notes(input, &explanation.failure))?;

    let exit = exit(explanation.failure.as_ref());
    Ok((format(&explanation), exit))
}

fn notes(input: &Input, failure: &Option<Failure>) -> String {
    let signature = failure.as_ref().map(|failure| &failure.signature);
    input.notes(signature, &input.schedule)
}

/// Adds the failure or the undecided mismatch of the runner's last execution to the result.
pub(super) fn add_to_json(input: &Input, failure: Option<&Failure>, runner: &Runner<'_>) {
    if let Some(failure) = failure.or(runner.undecided()) {
        let (format, file) = (&input.text_format, Some(&*input.path));
        json::add_failure(|| FailureEntry::new(failure, &input.schedule, format, file));
    }
}

/// Returns the exit code for an execution. [`stored_failure::conclude`] still weighs its evidence.
pub(super) fn exit(failure: Option<&Failure>) -> Exit {
    if failure.is_some() {
        Exit::Failure
    } else {
        Exit::Success
    }
}

/// Prints the events and a hash of everything that was observed, so that two processes can be
/// compared.
fn print_events(
    runner: &mut Runner<'_>,
    input: &Input,
    console: &mut Console<'_>,
) -> Result<(String, Exit), CommandError> {
    let mut log = ExecutionLog::default();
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
    Ok((text, exit(failure.as_ref())))
}

/// Shows the execution step by step. Runs the schedule twice to see whether the system is
/// deterministic, and compares the execution with the recorded one.
fn print_steps(
    runner: &mut Runner<'_>,
    input: &Input,
    format: fn(&Explanation) -> String,
    console: &mut Console<'_>,
) -> Result<(String, Exit), CommandError> {
    let record = input.settings.record(runner, &input.schedule, true)?;
    let (first, failure, now) = (record.log, record.failure, record.file);
    let explanation = record.explanation.expect("it was asked for");
    add_to_json(input, explanation.failure.as_ref(), runner);

    let mut second = ExecutionLog::default();
    let second_failure = runner.run(&input.schedule, &mut second)?;

    let mut text = format(&explanation) + &notes(input, &failure);

    // The details of a hang can differ, because real time decides where the system stops.
    let identity = |failure: &Failure| (failure.signature.clone(), failure.choice);
    if first != second || failure.as_ref().map(identity) != second_failure.as_ref().map(identity) {
        let difference = first.difference(&second);
        json::explain(&difference);
        text += &format!("\n{difference}");
        return Ok((text, Exit::Differs));
    }

    let exit = exit(failure.as_ref());
    let Some(then) = &input.recorded else {
        return Ok((text, exit));
    };
    for change in then.changes(&now) {
        writeln!(console.err, "note: {change}")?;
    }

    // The steps of an adapted schedule do not line up with the recorded ones.
    let is_as_written = then.schedule.0.starts_with(&input.schedule.0);
    let Some(difference) = then.difference(&now).filter(|_| is_as_written) else {
        return Ok((text, exit));
    };
    console.explain(format_args!(
        "note: the execution differs from the recorded one {}",
        printable(&shorten(&difference))
    ))?;

    // A stored failure is meant to outlive changes to the code.
    if then.failure.is_some() {
        Ok((text, exit))
    } else {
        Ok((text, Exit::Differs))
    }
}

/// Writes a spec that lets TLC check the execution's events.
fn write_trace_spec(
    runner: &mut Runner<'_>,
    input: &Input,
    out: &str,
    console: &mut Console<'_>,
) -> Outcome {
    let explanation = input.settings.explain(runner, &input.schedule)?;

    let spec = runner
        .execution()
        .model()
        .map(Model::spec)
        .expect("this format rejects --no-model");
    let spec_files = runner.target().spec(&input.settings.options)?;
    let trace_files = trace_spec(&explanation, &spec_files, spec)
        .map_err(|error| CommandError::usage(format!("--format=tla: {error}")))?;

    for (name, text) in &trace_files {
        output::write_text(&std::path::Path::new(out).join(name), text)?;
    }

    writeln!(
        console.err,
        "wrote {out}\n\
         To check it with TLC: cd {} && java -cp tla2tools.jar tlc2.TLC {TRACE_MODULE}",
        quoted(out)
    )?;
    Ok(exit(explanation.failure.as_ref()))
}
