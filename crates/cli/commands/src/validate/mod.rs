//! `modelfuzz validate`: checks the logs of running systems against a spec.

mod history;
mod itf;
mod logs;
mod output;
#[cfg(test)]
mod tests;
mod trace_spec;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc;
use std::thread;

use clap::{Args, ValueEnum, value_parser};
use modelfuzz_history::built_in;
use modelfuzz_report::create;
use modelfuzz_runner::{Activity, CommandError, Console, creatable};
use modelfuzz_spec::{LoadError, Spec};
use modelfuzz_tla::load_modules;
use modelfuzz_validate::{LogReport, Validator};

use crate::Ended;
use crate::check::unwritable;
use crate::spec_source::SpecSource;
use history::HistoryArgs;
use logs::{LogArgs, check_paths, open};
use output::Results;

/// Arguments of `validate`.
#[derive(Args, Clone, Debug)]
pub struct ValidateArgs {
    /// Root module in TLA+ or Quint: the spec, a mapping module, a trace spec or an API spec
    #[arg(value_name = "SPEC.tla")]
    spec: PathBuf,
    #[command(flatten)]
    input: LogArgs,
    /// Set an environment variable for a trace spec to read (repeatable)
    #[arg(long, value_name = "NAME=VALUE")]
    env: Vec<String>,
    /// Allow a trace spec to read this file or directory as well as the log (repeatable)
    #[arg(long, value_name = "PATH")]
    allow_read: Vec<PathBuf>,
    #[arg(long, value_name = "N", help = max_steps_help())]
    max_steps: Option<u64>,
    /// Output format
    #[arg(long, value_enum, default_value = "text")]
    format: Format,
    /// Write to this new file instead of standard output
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// Number of parallel workers, each checking one log at a time [default: one per core]
    #[arg(long, value_name = "N", value_parser = value_parser!(u16).range(1..=1024))]
    jobs: Option<u16>,
    #[command(flatten)]
    history: HistoryArgs,
}

fn max_steps_help() -> String {
    format!(
        "Give up with the verdict \"unknown\" after this many search steps\n\
         [default: {} for logs, {} for ITF traces, {} for histories]",
        modelfuzz_validate::Settings::default().search_limit,
        modelfuzz_validate::DEFAULT_ITF_LIMIT,
        modelfuzz_history::DEFAULT_LIMIT
    )
}

#[derive(ValueEnum, Clone, Copy, Debug, PartialEq, Eq)]
enum Format {
    /// Human-readable text
    Text,
    /// One JSON object
    Json,
    /// An HTML report that explains the violation
    Html,
}

/// A worker thread's stack size in bytes. The evaluation limits keep usage below half of this.
const STACK_SIZE: usize = 4 << 20;

/// Runs the command.
pub fn run(args: &ValidateArgs, console: &mut Console<'_>) -> Ended {
    // Validation can be slow, so report an unusable output path first.
    if let Some(path) = &args.out {
        creatable(path).map_err(|error| unwritable(path, &error))?;
    }

    if args.history.is_on() {
        return history::run(args, console);
    }
    if built_in::text(&args.spec.to_string_lossy()).is_some() {
        return Err(CommandError::usage(format!(
            "{} is an API spec, which describes histories\nhelp: add --history",
            args.spec.display()
        )));
    }

    let source = args.input.source(&args.spec)?;
    source.warn(console)?;

    let text = own_text(&source)?;
    if reads_log(&text) {
        return trace_spec::run(args, &source, &text, console);
    }
    if args.input.logs.iter().any(|log| itf::is_trace(log)) {
        return itf::run(args, &source, console);
    }

    check_paths(&args.input.logs)?;
    let log_format = args.input.format()?;
    let mut validator = args
        .input
        .validator(source.load()?, &log_format, args.max_steps)?;
    note_properties(validator.spec(), console)?;

    let mut results = Results::new(args);
    if args.input.logs.len() == 1 || args.input.order.is_some() {
        results.add(check_single(args, &mut validator)?, console)?;
    } else {
        // Threads cannot share a spec, so each thread loads its own.
        let new_checker = || -> Result<Checker<'_>, CommandError> {
            let mut validator =
                args.input
                    .validator(source.load()?, &log_format, args.max_steps)?;
            Ok(Box::new(move |path| {
                Ok(validator.check(vec![open(path)?], None, &mut |_| ()))
            }))
        };
        check_each(args, &new_checker, &mut |report| {
            results.add(report, console)
        })?;
    }

    results.finish(|reports| validator.missing_actions(reports), console)?;
    Ok(results.exit().into())
}

fn note_properties(spec: &Spec, console: &mut Console<'_>) -> Result<(), CommandError> {
    for name in spec.properties().liveness_names() {
        writeln!(
            console.err,
            "note: the liveness part of PROPERTY {name} is not checked against logs"
        )?;
    }
    Ok(())
}

/// Checks one log, or several logs that are merged.
fn check_single(args: &ValidateArgs, validator: &mut Validator) -> Result<LogReport, CommandError> {
    let mut logs = Vec::new();
    for path in &args.input.logs {
        logs.push(open(path)?);
    }

    let activity = Activity::counting(|events| format!("validating: {events} events so far"));
    Ok(validator.check(logs, args.input.order(), &mut |events| {
        activity.set_count(events)
    }))
}

/// Checks one log. Each thread has its own checker.
type Checker<'c> = Box<dyn FnMut(&Path) -> Result<LogReport, CommandError> + 'c>;

/// Checks the logs independently and in parallel, passing the reports to `add` in input order.
fn check_each<'c>(
    args: &ValidateArgs,
    new_checker: &(dyn Fn() -> Result<Checker<'c>, CommandError> + Sync),
    add: &mut dyn FnMut(LogReport) -> Result<(), CommandError>,
) -> Result<(), CommandError> {
    let cores = thread::available_parallelism().map_or(1, usize::from);
    let jobs = args
        .jobs
        .map_or(cores, usize::from)
        .min(args.input.logs.len());
    let next = AtomicUsize::new(0);

    // History checks report their own, more detailed progress.
    let total = args.input.logs.len();
    let describe = move |done| format!("validating: {done} of {total} files");
    let activity = (!args.history.is_on()).then(|| Activity::counting(describe));

    // Each worker takes the next log until none is left.
    let work = |sender: &mpsc::Sender<_>| -> Result<(), CommandError> {
        let mut check = new_checker()?;
        loop {
            let index = next.fetch_add(1, Ordering::Relaxed);
            let Some(path) = args.input.logs.get(index) else {
                return Ok(());
            };
            if sender.send((index, check(path))).is_err() {
                // The command has already failed.
                return Ok(());
            }
        }
    };

    thread::scope(|scope| {
        let (sender, receiver) = mpsc::channel();
        let mut workers = Vec::new();
        for _ in 0..jobs {
            let sender = sender.clone();
            let builder = thread::Builder::new().stack_size(STACK_SIZE);
            workers.push(builder.spawn_scoped(scope, move || work(&sender))?);
        }

        // The loop below ends when all senders are dropped, so only the workers may keep one.
        drop(sender);

        // A report waits until the reports of all earlier logs have arrived.
        let mut waiting = BTreeMap::new();
        let mut added = 0;
        for (index, report) in receiver {
            waiting.insert(index, report);
            while let Some(report) = waiting.remove(&added) {
                add(report?)?;
                added += 1;
            }
            if let Some(activity) = &activity {
                activity.set_count((added + waiting.len()) as u64);
            }
        }

        for worker in workers {
            worker.join().expect("a worker does not panic")?;
        }
        Ok(())
    })
}

/// Operators with which a trace spec reads its log.
const READERS: [&str; 6] = [
    "ndJsonDeserialize",
    "JsonDeserialize",
    "CSVRead",
    "CSVRecords",
    "IODeserialize",
    "IOEnv",
];

/// Returns whether a spec reads a log itself.
fn reads_log(text: &str) -> bool {
    words(text).any(|word| READERS.contains(&word))
}

/// Splits text at every character that cannot appear in a TLA+ name.
fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_alphanumeric() && c != '_')
}

/// Returns the source of a spec and the modules it uses, excluding comments and standard modules.
fn own_text(source: &SpecSource) -> Result<String, CommandError> {
    let loaded =
        load_modules(&*source.loader, &source.root).map_err(|(sources, diagnostics)| {
            CommandError::from(LoadError {
                sources,
                diagnostics,
            })
        })?;

    let mut text = String::new();
    for module in loaded.modules.iter().filter(|module| !module.standard) {
        text += &without_comments(loaded.sources.code(module.span));
    }
    Ok(text)
}

/// Strips a module's comments, including nested block comments.
fn without_comments(text: &str) -> String {
    let mut result = String::new();
    let mut depth = 0;

    let mut chars = text.chars().peekable();
    while let Some(c) = chars.next() {
        match (c, chars.peek()) {
            ('(', Some('*')) => {
                chars.next();
                depth += 1;
            }
            ('*', Some(')')) if depth > 0 => {
                chars.next();
                depth -= 1;
            }
            _ if depth > 0 => {}
            // The rest of the line is a comment.
            ('\\', Some('*')) => while chars.next_if(|c| *c != '\n').is_some() {},
            _ => result.push(c),
        }
    }
    result
}

/// Writes a result to the `--out` file or standard output.
fn write_result(
    args: &ValidateArgs,
    text: &str,
    console: &mut Console<'_>,
) -> Result<(), CommandError> {
    match &args.out {
        None => Ok(console.out.write_all(text.as_bytes())?),
        Some(path) => create(path, text.as_bytes()).map_err(|error| unwritable(path, &error)),
    }
}
