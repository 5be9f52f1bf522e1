//! The `main` function of every fuzz target.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::atomic::{AtomicPtr, Ordering};
use std::time::UNIX_EPOCH;

use modelfuzz_core::schedule::codec::CHOICE_BYTES;
use modelfuzz_core::{Owner, ScopedTarget, Target};
use modelfuzz_engine::verdict::Scope;
use modelfuzz_pipeline::Session;
use modelfuzz_report::{join_options, split_options};
use modelfuzz_runner::child::{self, has_parent};
use modelfuzz_runner::fuzz::flags::{CommandLine, OPTIONS_VARIABLE, Parsed, timeout_seconds};
use modelfuzz_runner::fuzz::seeds::Seeds;
use modelfuzz_runner::fuzz::{
    foreign_seeds, fork, minimize_crash, recorded_input, shutdown, standard_error, supervised,
};
use modelfuzz_runner::log::Log;
use modelfuzz_runner::{
    Activity, CommandError, Console, Exit, Settings, Stream, dictionary, directory,
    is_test_panic_requested, json, not_there, print_message, test_panic, warn,
};

use crate::corpus_filter::CorpusFilter;
use crate::job::Job;
use crate::{
    driver, engine, exit_hook, fmt, input_recorder, panic_handlers, report, signals,
    target_watchdog,
};

/// Keeps the target reachable after `main` returns, so that LeakSanitizer does not report it.
#[used]
static TARGET: AtomicPtr<()> = AtomicPtr::new(std::ptr::null_mut());

/// Runs the subcommand named by the first argument, or libFuzzer if there is none.
///
/// The binary must also contain [`define_callbacks!`](crate::define_callbacks).
///
/// Returns only after a subcommand or an error, because libFuzzer exits by itself.
pub fn run(target: &'static dyn Target) -> ExitCode {
    let _scope = Owner::Modelfuzz.enter();
    panic_handlers::continue_after_panic();
    modelfuzz_runner::detect_colour();
    modelfuzz_runner::detect_cli();

    // `TARGET run` is `modelfuzz run TARGET`, with the current directory as the project.
    let mut arguments: Vec<OsString> = std::env::args_os().collect();
    if arguments.get(1).is_some_and(|first| first == "run") {
        arguments[1] = "--project=.".into();

        if Path::new("run").exists() {
            warn(
                "'run' names the command; to use the path as an input, write \
                 './run'",
            );
        }
    }

    // `cargo fuzz run NAME -- merge INTO` passes a flag before the command, and its own corpus after it.
    if let [_, flag, command, ..] = &arguments[..]
        && flag.to_string_lossy().starts_with("-artifact_prefix=")
        && command == "merge"
    {
        arguments.remove(1);
    }

    let mut console = Console {
        out: &mut Stream::Stdout,
        err: &mut Stream::Stderr,
    };

    // Exit handlers still use the target.
    let target = Box::leak(Box::new(ScopedTarget {
        after_choice: is_test_panic_requested().then_some(test_panic),
        ..ScopedTarget::new(target)
    }));
    TARGET.store(std::ptr::from_mut(target).cast(), Ordering::Relaxed);

    match dispatch(target, &arguments, &mut console) {
        Ok(code) => code,
        Err(error) => console.conclude(Err(error)).into(),
    }
}

fn dispatch(
    target: &'static dyn Target,
    arguments: &[OsString],
    console: &mut Console<'_>,
) -> Result<ExitCode, CommandError> {
    // SAFETY: this is the only thread.
    unsafe { child::connect() }?;
    modelfuzz_core::warning::redirect(|text| warn(text));

    let first = arguments.get(1).and_then(|first| first.to_str());
    let command = first.filter(|first| modelfuzz_runner::is_command(first));
    if !has_parent() && json::is_requested(command.unwrap_or("run"), arguments) {
        json::start()?;
    }

    // SAFETY: this program has one target, and runs its executions one at a time.
    unsafe { modelfuzz_pipeline::isolate(target) }?;

    if let Some(watchdog) = target.description().watchdog {
        target_watchdog::install(watchdog).map_err(|error| {
            CommandError::Internal(format!("could not start the target's watchdog: {error}"))
        })?;
    }

    if command.is_some() {
        return run_command(target, &arguments[1..], console);
    }
    first.map(reject_mistyped_command).transpose()?;

    let mut line = match CommandLine::parse(target, arguments, &inherited_options()?)? {
        Parsed::Run(line) => line,
        Parsed::Help(help) => return Ok(console.print_help(&help)?.into()),
    };
    if let Some(missing) = &line.missing {
        return Err(not_there(missing));
    }

    let formatted = variable(fmt::PATH_VARIABLE);
    if formatted.is_some() || line.minimizes() {
        line.allow_binary_files(target)?;
    }
    if let Some(path) = formatted {
        fmt::write(target, &line, Path::new(&path))?;

        // LeakSanitizer's exit handler would fail if the input leaks.
        signals::exit(0);
    }

    if !has_parent() {
        if let Some(file) = &line.options_file {
            print_message(file);
        }
        if line.minimizes() {
            return minimize_crash::run(target, &line);
        }
        let needs_parent = line.jobs > 1 || line.keep_going || line.prints_json;
        if needs_parent || line.follows_up && !line.has_children {
            choose_seed(&mut line);
            return supervised::run(target, &mut line, &arguments[1..]);
        }
        if line.forks() {
            return run_forked(&line, &arguments[1..]);
        }
    }

    // A job for a single file answers to its parent alone.
    if let Some(directory) = variable(fork::REPORTS_VARIABLE)
        && !line.forks()
        && line.artifacts.files().is_empty()
    {
        fork::begin_report(directory.as_ref())?;
    }
    if line.number::<u8>("close_fd_mask").is_some() {
        standard_error::keep();
    }

    choose_seed(&mut line);
    turn_off_value_profile(&mut line);
    Ok(engine::run(&prepare(target, line)?.arguments))
}

fn run_forked(line: &CommandLine, arguments: &[OsString]) -> Result<ExitCode, CommandError> {
    Ok(match fork::run(line, arguments)? {
        fork::Ending::Exited(code) => code.into(),
        fork::Ending::Unknown(reason) => {
            print_message(reason);
            report::alert_for(line, report::UNKNOWN);
            Exit::Unknown.into()
        }
    })
}

/// Reads options from the environment, falling back to `NAME.modelfuzz` next to the binary. In that
/// file, `$OUT` expands to the binary's directory.
pub(crate) fn inherited_options() -> Result<String, CommandError> {
    if let Some(options) = variable(OPTIONS_VARIABLE) {
        return Ok(options.to_string_lossy().into_owned());
    }

    let path = program()?.with_extension("modelfuzz");
    if !path.is_file() {
        return Ok(String::new());
    }

    let text =
        std::fs::read_to_string(&path).map_err(|error| CommandError::unreadable(&path, error))?;
    let options = split_options(&text)
        .ok_or_else(|| CommandError::usage(format!("unclosed quote in {}", path.display())))?;

    let out = directory(&path).to_string_lossy().into_owned();
    let options = options.iter().map(|option| option.replace("$OUT", &out));
    Ok(join_options(&Vec::from_iter(options)))
}

fn program() -> Result<PathBuf, CommandError> {
    modelfuzz_runner::this_program().map_err(|error| CommandError::Internal(error.to_string()))
}

/// Chooses and prints a seed if libFuzzer would otherwise pick one silently.
fn choose_seed(line: &mut CommandLine) {
    let has_seed = line.number::<i64>("seed").is_some_and(|seed| seed != 0);
    // All of libFuzzer's child processes would get the same seed.
    if has_seed || !line.is_quiet() || line.directories.is_none() || line.has_children {
        return;
    }

    let time = UNIX_EPOCH.elapsed().unwrap_or_default();
    let flag = format!("-seed={}", time.subsec_nanos() + std::process::id());
    print_message(format_args!("modelfuzz: running with -{flag}\n"));
    line.arguments.push(flag.into());
}

/// Overrides `-use_value_profile`, which ClusterFuzz passes to some runs. libFuzzer cannot tell the
/// system's comparisons from the evaluator's, which would make nearly every input look new.
fn turn_off_value_profile(line: &mut CommandLine) {
    if line.number::<i64>("use_value_profile").unwrap_or(0) != 0 {
        warn(
            "ignoring '-use_value_profile', which would mostly measure \
             modelfuzz itself",
        );
        line.arguments.push("-use_value_profile=0".into());
    }
}

fn to_utf8(arguments: &[OsString]) -> Result<Vec<String>, CommandError> {
    let mut words = Vec::new();
    for argument in arguments {
        let Some(word) = argument.to_str() else {
            return Err(CommandError::usage(
                "subcommand arguments must be valid UTF-8",
            ));
        };
        words.push(word.to_owned());
    }
    Ok(words)
}

/// Runs the command that the first argument names.
fn run_command(
    target: &dyn Target,
    arguments: &[OsString],
    console: &mut Console<'_>,
) -> Result<ExitCode, CommandError> {
    let words = to_utf8(arguments)?;

    if !words.iter().any(|word| word == child::WATCHED) {
        exit_hook::install(&words, timeout_seconds(target));
    }
    let exit = modelfuzz_runner::run(target, &words, console);
    exit_hook::remove();

    Ok(exit.expect("the first argument names a command").into())
}

/// Rejects a first argument that is neither a flag nor a corpus and looks like a mistyped
/// subcommand.
fn reject_mistyped_command(name: &str) -> Result<(), CommandError> {
    if name.starts_with('-') || Path::new(name).exists() {
        return Ok(());
    }

    match modelfuzz_runner::similar_command(name) {
        Some(similar) => Err(CommandError::usage(format!(
            "no such file, directory or command: {name}; a command with a similar name exists: \
             '{similar}'"
        ))),
        None => Ok(()),
    }
}

/// Installs everything that libFuzzer calls.
fn prepare(
    target: &'static dyn Target,
    mut line: Box<CommandLine>,
) -> Result<&'static CommandLine, CommandError> {
    let settings = &line.settings.clone();
    let log = match &line.log {
        Some(path) => Some(Log::append(&path.to_string_lossy())?),
        None => None,
    };

    // SAFETY: the only other thread is the filter watchdog, which does not read the environment.
    unsafe { std::env::set_var(OPTIONS_VARIABLE, join_options(&settings.to_args(target))) };

    // The system may install handlers that chain to ours; for example, the runtime for Go programs
    // handles SIGILL to report panics. This call must therefore precede both the system's start-up
    // and `Target::profile`, which may load the system.
    let failed =
        |error| CommandError::Internal(format!("could not install signal handlers: {error}"));
    signals::install().map_err(failed)?;

    // Only fuzzing runs have output directories. In other runs, the inputs are already on disk.
    if let Some(directories) = &line.directories {
        directories.check()?;

        // A parent needs the recorded inputs of its dead jobs.
        if !has_parent() {
            let recovered =
                recorded_input::recover(line.artifacts.prefix(), &settings.template(target))?;
            print_message(recovered.concat());
        }
        warn_about_disabled_choices(target, settings);
    }

    let mut seeds = Seeds::read(target, &mut line)?;
    let is_alone = !has_parent() && line.answers_for_seeds();
    if is_alone && foreign_seeds::find_failure(target, &line, &mut seeds)? {
        signals::exit(line.failure_code());
    }
    seeds.hand_over(&mut line)?;

    let (line, runtime) = (&*Box::leak(line), target.description().runtime);
    let mut session = start(target, line)?;

    // Files that the user has named run as they would in `replay`.
    if line.artifacts.files().is_empty() {
        seeds.note_objections(&session);
    }
    shutdown::set_timeout_for(runtime);
    let mut job = Job::new(line, runtime, log, seeds)?;

    let mut filter = CorpusFilter::default();
    if let Some(path) = &line.dictionary {
        let mut entries = dictionary::read(path)?;
        entries.retain(|entry| filter.admits(entry, &session, &mut job));
        session.search.set_dictionary(entries);
    }

    if line.directories.is_some() || has_parent() {
        let capacity = (line.settings.options.max_choices).saturating_mul(CHOICE_BYTES);
        input_recorder::install(line.artifacts.clone(), capacity, session.template.text());
    }
    report::install(target, line, session.template.clone());

    // If no panic can be a known failure, the first one ends the run wherever it happens.
    let known = session.totals.known_failures().entries();
    if !line.keep_going && known.iter().all(|entry| entry.is_tolerated) {
        panic_handlers::exit_after_panic();
    }

    driver::install(session, job, filter);
    Ok(line)
}

fn start(
    target: &'static dyn Target,
    line: &CommandLine,
) -> Result<Session<'static>, CommandError> {
    let _activity = (line.follows_up).then(|| Activity::start("starting the system"));
    let mut session = Session::new(target, line.settings.clone())?;

    let has_verdict =
        matches!(line.scope, Some(Scope::Sample | Scope::Search)) || line.is_fork_child();
    if has_verdict {
        session.require_verdict(&[])?;
    }

    // A campaign judges even the shortest job.
    if has_verdict || line.keep_going && line.directories.is_some() {
        session.search.add_missing_faults(&mut session.runner);
    }
    Ok(session)
}

fn warn_about_disabled_choices(target: &dyn Target, settings: &Settings) {
    // Errors in the profile are reported when the execution starts.
    let disabled = target
        .profile(&settings.options)
        .unwrap_or_default()
        .disabled;
    if !disabled.is_empty() {
        warn(format_args!(
            "the target disables these choices, so bugs that need them \
             cannot be found: {disabled}"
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
