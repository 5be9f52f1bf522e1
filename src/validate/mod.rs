//! `modelfuzz validate`: checks the logs of running systems against a spec.

mod output;
#[cfg(test)]
mod tests;
mod trace_spec;

use std::fs::File;
use std::io::BufReader;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc;
use std::thread;

use clap::{Args, ValueEnum, value_parser};
use modelfuzz_cli::{CommandError, Console, Progress};
use modelfuzz_tla::{LoadError, load_modules};
use modelfuzz_validate::{Log, LogFormat, LogReport, Order, Settings, Validator};

use crate::Ended;
use crate::spec_source::SpecSource;
use output::Results;

/// Arguments of `validate`.
#[derive(Args, Clone, Debug)]
pub struct ValidateArgs {
    /// File of the root module: the spec, a mapping module or a trace spec
    #[arg(value_name = "SPEC.tla")]
    spec: PathBuf,
    /// Logs to check, or `-` for standard input
    #[arg(value_name = "LOG")]
    logs: Vec<PathBuf>,
    /// Configuration [default: SPEC.cfg]
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Folder with further modules
    #[arg(long, value_name = "FOLDER")]
    library: Option<PathBuf>,
    /// Description of the log: its syntax, and names that differ from the spec
    #[arg(long, value_name = "FILE.toml")]
    log_format: Option<PathBuf>,
    /// Skip events with this name; `*` stands for any text
    #[arg(long, value_name = "EVENT")]
    ignore: Vec<String>,
    /// Merge the logs of several nodes in this order [default: each log is a run of its own]
    #[arg(long, value_enum)]
    order: Option<MergeOrder>,
    /// Allow this number of steps without a line before each line
    #[arg(long, value_name = "N", default_value_t = 0, value_parser = value_parser!(u16).range(..=100))]
    unlogged: u16,
    /// Stop if more states of the spec match the log
    #[arg(
        long,
        value_name = "N",
        default_value_t = 10_000,
        hide_short_help = true
    )]
    max_matching_states: usize,
    /// Set an environment variable that a trace spec reads
    #[arg(long, value_name = "NAME=VALUE")]
    env: Vec<String>,
    /// Allow a trace spec to read this file, or the files in this folder, besides the log
    #[arg(long, value_name = "PATH")]
    allow_read: Vec<PathBuf>,
    /// Form of the result
    #[arg(long, value_enum, default_value = "text")]
    format: Format,
    /// Write to this file instead of standard output
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// Number of logs to check at the same time [default: one for each core]
    #[arg(long, value_name = "N", value_parser = value_parser!(u16).range(1..=1024))]
    jobs: Option<u16>,
}

#[derive(ValueEnum, Clone, Copy, Debug, PartialEq, Eq)]
enum Format {
    /// Text for a terminal
    Text,
    /// One JSON object
    Json,
    /// A page with the accepted lines before a violation
    Html,
}

#[derive(ValueEnum, Clone, Copy, Debug, PartialEq, Eq)]
enum MergeOrder {
    /// By the time of each line
    Time,
    /// Any order in which messages are sent before they are received
    Causal,
}

/// The stack size of a thread that checks a log, in bytes. The limits on evaluation keep it within half of this.
const STACK_SIZE: usize = 4 << 20;

/// Runs the command.
pub fn run(args: &ValidateArgs, console: &mut Console<'_>) -> Ended {
    let source = SpecSource::new(&args.spec, args.config.as_deref(), args.library.as_deref())?;
    let text = own_text(&source)?;
    if reads_log(&text) {
        return trace_spec::run(args, &source, &text, console);
    }
    check_paths(&args.logs)?;
    let log_format = log_format(args)?;
    let validator = new_validator(args, &source, &log_format);
    let mut validator = validator.map_err(|error| CommandError::Usage(error.render()))?;
    for property in &validator.spec().config().properties {
        writeln!(
            console.err,
            "note: PROPERTY {} is not checked against logs",
            property.name
        )?;
    }
    let mut results = Results::new(args);
    if args.logs.len() == 1 || args.order.is_some() {
        results.add(check_single(args, &mut validator)?, console)?;
    } else {
        let new_checker = || -> Option<Checker<'_>> {
            let mut validator = new_validator(args, &source, &log_format).ok()?;
            Some(Box::new(move |path| {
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

/// Checks that there are logs and that all of them exist, before any work starts.
fn check_paths(logs: &[PathBuf]) -> Result<(), CommandError> {
    if logs.is_empty() {
        return Err(CommandError::usage(
            "no log given\nhelp: name one or more files, or `-` for standard input",
        ));
    }
    for log in logs.iter().filter(|log| *log != Path::new("-")) {
        match log.metadata() {
            Ok(found) if found.is_dir() => {
                return Err(CommandError::usage(format!(
                    "{} is a folder, expected a file",
                    log.display()
                )));
            }
            Ok(_) => {}
            Err(error) => {
                return Err(CommandError::usage(format!(
                    "could not read {}: {error}",
                    log.display()
                )));
            }
        }
    }
    Ok(())
}

fn new_validator(
    args: &ValidateArgs,
    source: &SpecSource,
    format: &LogFormat,
) -> Result<Validator, LoadError> {
    let settings = Settings {
        unlogged: args.unlogged.into(),
        max_matching_states: args.max_matching_states,
    };
    Validator::new(source.load()?, format, settings)
}

/// Checks one log, or several logs that are merged.
fn check_single(args: &ValidateArgs, validator: &mut Validator) -> Result<LogReport, CommandError> {
    let logs = args
        .logs
        .iter()
        .map(|path| open(path))
        .collect::<Result<Vec<Log<'_>>, CommandError>>()?;
    let order = args.order.map(|order| match order {
        MergeOrder::Time => Order::Time,
        MergeOrder::Causal => Order::Causal,
    });
    let mut progress = Progress::new();
    let report = validator.check(logs, order, &mut |events| {
        if progress.is_terminal() {
            progress.count(events, || format!("{events} events, no violation"));
        }
    });
    progress.clear();
    Ok(report)
}

/// Checks one log. Each thread has its own checker.
type Checker<'c> = Box<dyn FnMut(&Path) -> Result<LogReport, CommandError> + 'c>;

/// Checks each log by itself, several at the same time. Passes the reports to `add` in the order of the logs.
fn check_each<'c>(
    args: &ValidateArgs,
    new_checker: &(dyn Fn() -> Option<Checker<'c>> + Sync),
    add: &mut dyn FnMut(LogReport) -> Result<(), CommandError>,
) -> Result<(), CommandError> {
    let cores = thread::available_parallelism().map_or(1, usize::from);
    let jobs = args.jobs.map_or(cores, usize::from).min(args.logs.len());
    let next = AtomicUsize::new(0);
    let (sender, receiver) = mpsc::channel();
    thread::scope(|scope| {
        for _ in 0..jobs {
            let (sender, next) = (sender.clone(), &next);
            let work = move || {
                let Some(mut check) = new_checker() else {
                    return;
                };
                while let Some(path) = args.logs.get(next.fetch_add(1, Ordering::Relaxed)) {
                    if sender.send((path, check(path))).is_err() {
                        return;
                    }
                }
            };
            thread::Builder::new()
                .stack_size(STACK_SIZE)
                .spawn_scoped(scope, work)?;
        }
        drop(sender);
        let mut waiting = Vec::new();
        for path in &args.logs {
            let report = loop {
                if let Some(position) = waiting.iter().position(|(other, _)| *other == path) {
                    break waiting.swap_remove(position).1?;
                }
                let lost = |_| {
                    CommandError::Internal("a thread that checked logs has ended early".to_owned())
                };
                waiting.push(receiver.recv().map_err(lost)?);
            };
            add(report)?;
        }
        Ok(())
    })
}

/// Opens a log.
fn open(path: &Path) -> Result<Log<'static>, CommandError> {
    if path == Path::new("-") {
        return Ok(Log {
            name: "standard input".to_owned(),
            text: Box::new(std::io::stdin().lock()),
        });
    }
    let name = path.display().to_string();
    match File::open(path) {
        Ok(file) => Ok(Log {
            name,
            text: Box::new(BufReader::with_capacity(1 << 16, file)),
        }),
        Err(error) => Err(CommandError::usage(format!(
            "could not read {name}: {error}"
        ))),
    }
}

/// Reads the description of the logs.
fn log_format(args: &ValidateArgs) -> Result<LogFormat, CommandError> {
    let mut format = match &args.log_format {
        None => LogFormat::default(),
        Some(path) => {
            let error = |error: String| CommandError::usage(format!("{}: {error}", path.display()));
            let text = std::fs::read_to_string(path)
                .map_err(|problem| error(format!("could not read the file: {problem}")))?;
            LogFormat::parse(&text).map_err(|problem| error(problem.to_string()))?
        }
    };
    args.ignore.iter().for_each(|event| format.ignore(event));
    Ok(format)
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
    text.split(|c: char| !c.is_alphanumeric() && c != '_')
        .any(|word| READERS.contains(&word))
}

/// Returns the text of a spec and of the modules that it uses, without comments and without standard modules.
fn own_text(source: &SpecSource) -> Result<String, CommandError> {
    let loaded = load_modules(&source.loader, &source.root);
    let loaded = loaded.map_err(|(sources, diagnostics)| {
        CommandError::Usage(
            LoadError {
                sources,
                diagnostics,
            }
            .render(),
        )
    })?;
    let own = loaded.modules.iter().filter(|module| !module.standard);
    Ok(own
        .map(|module| without_comments(loaded.sources.text(module.span)))
        .collect())
}

/// Removes the comments of a module. Comments in parentheses can be nested.
fn without_comments(text: &str) -> String {
    let mut kept = String::new();
    for line in text.lines() {
        kept.push_str(line.split("\\*").next().unwrap_or_default());
        kept.push('\n');
    }
    let mut depth = 0_usize;
    let mut result = String::new();
    let mut rest = kept.as_str();
    while let Some(c) = rest.chars().next() {
        let (step, change) = match rest {
            _ if rest.starts_with("(*") => (2, 1),
            _ if rest.starts_with("*)") => (2, -1),
            _ => (c.len_utf8(), 0),
        };
        if depth == 0 && change == 0 {
            result.push(c);
        }
        depth = depth.saturating_add_signed(change);
        rest = rest.get(step..).unwrap_or_default();
    }
    result
}

/// Writes a result to the file of `--out`, or to standard output.
fn write_result(
    args: &ValidateArgs,
    text: &str,
    console: &mut Console<'_>,
) -> Result<(), CommandError> {
    match &args.out {
        None => console
            .out
            .write_all(text.as_bytes())
            .map_err(CommandError::from),
        Some(path) => std::fs::write(path, text).map_err(|error| {
            CommandError::usage(format!("could not write {}: {error}", path.display()))
        }),
    }
}
