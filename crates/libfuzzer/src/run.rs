//! The `main` function of every fuzz target.

use std::ffi::OsString;
use std::io::{stderr, stdout};
use std::path::Path;
use std::process::ExitCode;

use modelfuzz_adapter::Target;
use modelfuzz_adapter::schedule::Schedule;
use modelfuzz_adapter::schedule::codec::CHOICE_BYTES;
use modelfuzz_cli::{CommandError, Console, Exit, not_there, print_message};
use modelfuzz_commands::log::Log;
use modelfuzz_commands::{ReproFile, Settings};
use modelfuzz_engine::mutate::Mutator;

use crate::driver::{self, DEBUG_PATH_VARIABLE, Driver};
use crate::flags::{CommandLine, OPTIONS_VARIABLE};
use crate::{engine, exit_hook, input_recorder, jobs, report, shutdown, signals};

/// Runs the binary of a target: a command if the first argument names one, otherwise libFuzzer.
///
/// The function returns after a command or an error. libFuzzer ends the process itself.
pub fn run(target: &'static dyn Target) -> ExitCode {
    let arguments: Vec<OsString> = std::env::args_os().collect();
    let (mut out, mut err) = (stdout().lock(), stderr());
    let mut console = Console {
        out: &mut out,
        err: &mut err,
    };
    if let Err(error) = follow_parent() {
        return console.conclude(Err(error)).into();
    }
    if let Some(exit) = run_command(target, &arguments, &mut console) {
        return exit.into();
    }
    let inherited = variable(OPTIONS_VARIABLE).unwrap_or_default();
    let line = match CommandLine::parse(target, &arguments, &inherited.to_string_lossy()) {
        Ok(Ok(line)) => line,
        Ok(Err(help)) => {
            let printed = write!(console.out, "{help}")
                .map(|()| Exit::Success)
                .map_err(CommandError::from);
            return console.conclude(printed).into();
        }
        Err(error) => return console.conclude(Err(error)).into(),
    };
    if line.jobs > 1 {
        let ended = run_jobs(&line, &arguments, &mut console);
        return ended.unwrap_or_else(|error| console.conclude(Err(error)).into());
    }
    match prepare(target, line, &arguments) {
        Ok(line) => {
            drop(out);
            engine::run(&line.arguments)
        }
        Err(error) => console.conclude(Err(error)).into(),
    }
}

/// Starts several processes of this binary and waits for them.
fn run_jobs(
    line: &CommandLine,
    arguments: &[OsString],
    console: &mut Console<'_>,
) -> Result<ExitCode, CommandError> {
    if line.log.is_some() {
        return Err(CommandError::usage(
            "the argument '--log' cannot be used with '--jobs': each job has a log of its own",
        ));
    }
    if let Some(missing) = &line.missing {
        return Err(not_there(missing));
    }
    let binary = std::env::current_exe();
    let binary = binary
        .map_err(|error| CommandError::Internal(format!("could not find this program: {error}")))?;
    let is_jobs = |place: usize| {
        let text = |place: usize| {
            arguments
                .get(place)
                .and_then(|argument| argument.to_str())
                .unwrap_or_default()
        };
        text(place).starts_with("--jobs") || place > 0 && text(place - 1) == "--jobs"
    };
    let own: Vec<OsString> = (1..arguments.len())
        .filter(|place| !is_jobs(*place))
        .map(|place| arguments[place].clone())
        .collect();
    jobs::run(&binary, &own, line.jobs, line.artifacts.prefix(), console)
}

/// Lets this process end with its parent, if the parent asks for it.
fn follow_parent() -> Result<(), CommandError> {
    let Some(parent) = variable(jobs::PARENT_VARIABLE) else {
        return Ok(());
    };
    // SAFETY: this is the only thread, so no other one reads the environment.
    unsafe {
        // This process is the parent of the processes that it starts.
        std::env::remove_var(jobs::PARENT_VARIABLE);
    }
    match parent
        .to_str()
        .and_then(|parent| parent.parse().ok())
        .is_none_or(shutdown::follow_parent)
    {
        true => Ok(()),
        false => Err(CommandError::Internal(
            "the parent process has ended".to_owned(),
        )),
    }
}

/// Runs a command if the first argument names one. Returns an error if the argument is similar to a command.
fn run_command(
    target: &dyn Target,
    arguments: &[OsString],
    console: &mut Console<'_>,
) -> Option<Exit> {
    let name = arguments.get(1)?.to_str()?;
    let text: Option<Vec<String>> = arguments[1..]
        .iter()
        .map(|argument| argument.to_str().map(str::to_owned))
        .collect();
    let similar = modelfuzz_commands::similar_command(name);
    // The parent process of `verdict` reports how it ends.
    if similar.as_deref() == Some(name) && name != "verdict" {
        exit_hook::install();
    }
    let exit = text.and_then(|text| modelfuzz_commands::run(target, &text, console));
    exit_hook::remove();
    if exit.is_some() {
        return exit;
    }
    let similar = similar.filter(|_| !name.starts_with('-') && !Path::new(name).exists())?;
    let message = match similar == name {
        true => "the arguments of commands must be UTF-8".to_owned(),
        false => format!(
            "no such file, folder or command: {name}; a command with a similar name exists: '{similar}'"
        ),
    };
    Some(console.conclude(Err(CommandError::usage(message))))
}

/// Installs everything that libFuzzer calls.
fn prepare(
    target: &'static dyn Target,
    line: CommandLine,
    arguments: &[OsString],
) -> Result<CommandLine, CommandError> {
    if let Some(missing) = &line.missing {
        return Err(not_there(missing));
    }
    let settings = &line.settings;
    let log = line
        .log
        .as_ref()
        .map(|path| Log::append(&path.to_string_lossy()))
        .transpose()?;
    let coverage = settings.coverage;
    if coverage.needs_code() && !cfg!(fuzzing) {
        return Err(CommandError::usage(format!(
            "'--coverage={coverage}' needs a binary with code coverage; build one with `cargo fuzz build -s none {}`",
            target.name()
        )));
    }
    // SAFETY: this is the only thread, so no other one reads the environment.
    unsafe { std::env::set_var(OPTIONS_VARIABLE, settings.to_args(target).join(" ")) };
    if let Some(folders) = &line.folders {
        folders.check()?;
        input_recorder::recover(line.artifacts.prefix())?
            .iter()
            .for_each(|message| print_message(format_args!("{message}")));
        let file = ReproFile::new(target, settings, &Schedule::default());
        let capacity = settings.options.choices.saturating_mul(CHOICE_BYTES);
        input_recorder::install(line.artifacts.clone(), capacity, file.text());
        warn_about_left_out_choices(target, settings);
    }
    driver::install(
        Driver::new(target, settings, variable(DEBUG_PATH_VARIABLE), log)?,
        line.folders.clone(),
    );
    engine::install_mutator(
        Mutator::new(settings.options.choices),
        !arguments.iter().any(changes_inputs),
    );
    report::install(target, settings, line.artifacts.clone());
    report::install_panic_hook();
    let failed =
        |error| CommandError::Internal(format!("could not install signal handlers: {error}"));
    signals::install().map_err(failed)?;
    #[cfg(not(any(fuzzing, sanitized)))]
    crate::sanitizer::install(&line.arguments);
    Ok(line)
}

/// Returns whether libFuzzer changes mutated inputs because of this flag. An execution must not replace their choices
/// then.
fn changes_inputs(argument: &OsString) -> bool {
    let flags = ["-only_ascii=", "-focus_function=", "-data_flow_trace="];
    argument
        .to_str()
        .is_some_and(|argument| flags.iter().any(|flag| argument.starts_with(flag)))
}

fn warn_about_left_out_choices(target: &dyn Target, settings: &Settings) {
    let left_out: Vec<&str> = target
        .left_out_choices(&settings.options)
        .iter()
        .map(|kind| kind.word())
        .collect();
    if !left_out.is_empty() {
        print_message(format_args!(
            "modelfuzz: warning: the target leaves out these choices, so bugs that need them are not found: {}\n",
            left_out.join(", ")
        ));
    }
}

#[expect(
    clippy::disallowed_methods,
    reason = "cargo-fuzz and parent processes set environment variables"
)]
fn variable(name: &str) -> Option<OsString> {
    std::env::var_os(name)
}
