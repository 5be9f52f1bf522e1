//! `modelfuzz check`: explores a spec breadth first, as TLC does.

mod dot;
mod monitor;
mod output;
#[cfg(test)]
mod tests;
mod watchdog;

use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use clap::{Args, ValueEnum, value_parser};
use modelfuzz_checker::{
    CheckLimits, CheckResult, Limit, Progress, Simulation, Verdict, Workers, check_with,
    liveness_error, simulate, visit_steps,
};
use modelfuzz_report::create_with;
use modelfuzz_runner::{
    Activity, CommandError, Console, Exit, Stream, creatable, positive, print_message,
};
use modelfuzz_spec::{LoadError, Spec, itf};
use modelfuzz_tla::Limits;
use modelfuzz_tla::diagnostic::Diagnostic;

use crate::Ended;
use crate::spec_source::{SpecSource, inputs};
use monitor::Monitor;
use output::{Report, Shown, with_verdict};
use watchdog::Watchdog;

/// The default length of random behaviours.
const SIMULATED_DEPTH: usize = 100;

/// Arguments of `check`.
#[derive(Args, Clone, Debug)]
pub struct CheckArgs {
    /// Root module of the spec, in TLA+ or Quint
    #[arg(value_name = "SPEC.tla")]
    spec: PathBuf,
    /// TLC configuration [default: SPEC.cfg]
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Additional directory to search for TLA+ modules (repeatable)
    #[arg(long, value_name = "DIR")]
    module_path: Vec<PathBuf>,
    /// Set an environment variable for the spec to read (repeatable)
    #[arg(long, value_name = "NAME=VALUE")]
    env: Vec<String>,
    /// Allow the spec to read this file or directory (repeatable)
    #[arg(long, value_name = "PATH")]
    allow_read: Vec<PathBuf>,
    /// Number of parallel workers [default: one per core]
    #[arg(long, value_name = "N", value_parser = value_parser!(u16).range(1..=1024))]
    jobs: Option<u16>,
    /// Skip these checks (comma-separated, repeatable)
    #[arg(long, value_enum, value_name = "CHECK", value_delimiter = ',')]
    skip_check: Vec<Skipped>,
    /// Continue after a violation, and report one counterexample per violated property
    #[arg(long)]
    keep_going: bool,
    /// Simulate this many random behaviours instead of exploring every state
    #[arg(long, value_name = "N", value_parser = positive)]
    #[arg(conflicts_with_all = ["keep_going", "max_states"])]
    runs: Option<u64>,
    /// Random seed
    #[arg(long, value_name = "N", default_value_t = 0, requires = "runs")]
    seed: u64,
    /// Stop after this many distinct states
    #[arg(long, value_name = "N", value_parser = positive)]
    max_states: Option<u64>,
    #[arg(help = format!(
        "Maximum number of states in a behaviour [default with --runs: {SIMULATED_DEPTH}]"
    ))]
    #[arg(long, value_name = "N", value_parser = positive)]
    depth: Option<u64>,
    /// Stop searching after this many seconds
    #[arg(long, value_name = "N", value_parser = positive)]
    seconds: Option<u64>,
    /// Stop when the process uses this much memory, in MiB
    #[arg(long, value_name = "MIB", value_parser = positive)]
    memory: Option<u64>,
    /// Output format
    #[arg(long, value_enum, default_value = "text")]
    format: Format,
    /// Write the output to this new file; the text result is still printed
    #[arg(long, value_name = "FILE", required_if_eq_any = [("format", "itf"), ("format", "dot")])]
    out: Option<PathBuf>,
}

#[derive(ValueEnum, Clone, Copy, Debug, PartialEq, Eq)]
enum Skipped {
    /// Do not report states without a successor
    Deadlock,
    /// Check only the safety parts of properties
    Liveness,
}

#[derive(ValueEnum, Clone, Copy, Debug, PartialEq, Eq)]
enum Format {
    /// Human-readable text
    Text,
    /// One JSON object
    Json,
    /// The counterexample in the Informal Trace Format; requires --out
    Itf,
    /// The state graph for Graphviz; requires --out
    Dot,
}

/// Runs the command.
pub fn run(args: &CheckArgs, console: &mut Console<'_>) -> Ended {
    // A search can take hours, so report problems with the output file first.
    if let Some(file) = &args.out {
        creatable(file).map_err(|error| unwritable(file, &error))?;
    }

    if args.format == Format::Dot && args.runs.is_some() {
        return Err(CommandError::usage(
            "'--format=dot' needs all states, so it cannot be used with '--runs'",
        ));
    }
    if args.memory.is_some() && monitor::resident().is_none() {
        return Err(CommandError::usage(
            "'--memory' requires Linux's /proc; remove the option, or use '--max-states'",
        ));
    }

    let time = args.seconds.map(Duration::from_secs);
    let memory = args.memory.map(|mib| mib.saturating_mul(1 << 20));
    let _watchdog = Watchdog::start(time, memory);
    let monitor = Arc::new(Monitor::new(time, memory));

    let loading = Activity::start("loading the spec");
    let source = SpecSource::new(&args.spec, args.config.as_deref(), &args.module_path)?;
    let inputs = inputs(&args.env, &args.allow_read)?;
    let load = || source.load_with_inputs(inputs.clone());
    let spec = load()?;
    drop(loading);

    spec.check_behaviour()
        .map_err(|error| spec_error(&spec, error))?;
    source.warn(console)?;
    warn(&spec, console)?;
    check_liveness(args, &spec, console)?;

    let watching = monitor.clone();
    let cores = || std::thread::available_parallelism().map_or(1, usize::from);
    let workers = Workers {
        count: args.jobs.map_or_else(cores, usize::from),
        load: &|| load().ok(),
        // Standard output contains only the result.
        print: &|line| print_message(format_args!("{line}\n")),
        interrupt: Some(Arc::new(move || watching.is_over())),
    };

    let limits = limits(args, &spec);
    let found = search(args, &spec, limits, &workers, &monitor);
    monitor.clear();
    if matches!(found.verdict, Verdict::Ok) && found.generated == 0 && spec.init().is_some() {
        writeln!(
            console.err,
            "warning: no state satisfies the initial predicate; nothing was checked"
        )?;
    }

    let shown = Shown::new(&spec, &found.verdict);
    let result = Report {
        spec: &spec,
        found: &found,
        shown: &shown,
        memory: monitor.allowed(),
    };
    match (&args.out, args.format) {
        (None, Format::Json) => result.print_json(console.out)?,
        _ => result.print_text(console.out)?,
    }

    if let Some(file) = &args.out {
        match args.format {
            Format::Text => write_file(file, |out| result.print_text(out))?,
            Format::Json => write_file(file, |out| result.print_json(out))?,
            Format::Itf => write_itf(file, &result, console)?,
            Format::Dot => {
                // A second search visits the steps. It must not go deeper than the first search did.
                let depth = found.depth;
                write_dot(file, &spec, CheckLimits { depth, ..limits }, &workers)?;
            }
        }
    }

    Ok(exit(&found.verdict).into())
}

/// Checks all states, or random behaviours with `--runs`.
fn search(
    args: &CheckArgs,
    spec: &Spec,
    limits: CheckLimits,
    workers: &Workers<'_>,
    monitor: &Monitor,
) -> CheckResult {
    let watch = |progress: &Progress| monitor.poll(progress);
    let Some(behaviours) = args.runs else {
        return check_with(spec, limits, workers, &watch);
    };

    let simulation = Simulation {
        behaviours,
        depth: count_or(args.depth, SIMULATED_DEPTH),
        seed: args.seed,
    };
    simulate(spec, simulation, limits, workers, &watch)
}

fn spec_error(spec: &Spec, diagnostic: Diagnostic) -> CommandError {
    CommandError::from(LoadError {
        sources: spec.sources().clone(),
        diagnostics: vec![diagnostic],
    })
}

fn count_or(option: Option<u64>, default: usize) -> usize {
    match option {
        Some(count) => usize::try_from(count).unwrap_or(usize::MAX),
        None => default,
    }
}

fn limits(args: &CheckArgs, spec: &Spec) -> CheckLimits {
    let defaults = CheckLimits::default();
    let configured = spec.config().check_deadlock.map(|(check, _)| check);

    CheckLimits {
        states: count_or(args.max_states, defaults.states),
        depth: count_or(args.depth, defaults.depth),
        deadlock: !args.skip_check.contains(&Skipped::Deadlock) && configured.unwrap_or(true),
        liveness: !args.skip_check.contains(&Skipped::Liveness),
        all_violations: args.keep_going,
        evaluation: Limits {
            depth: Limits::MAIN_THREAD_DEPTH,
            ..defaults.evaluation
        },
    }
}

/// Prints the warnings about the configuration.
fn warn(spec: &Spec, console: &mut Console<'_>) -> io::Result<()> {
    for warning in spec.warnings() {
        let warning = warning.describe_styled(spec.sources(), Stream::Stderr.has_colour());
        writeln!(console.err, "warning: {}", warning.trim_end())?;
    }
    Ok(())
}

/// Rejects liveness properties that cannot be checked. Warns if the answer may be wrong.
fn check_liveness(
    args: &CheckArgs,
    spec: &Spec,
    console: &mut Console<'_>,
) -> Result<(), CommandError> {
    if spec.properties().liveness.is_empty() {
        return Ok(());
    }

    if args.skip_check.contains(&Skipped::Liveness) || args.runs.is_some() {
        for part in &spec.properties().liveness {
            writeln!(
                console.err,
                "skipped: the liveness formula in the property {}",
                part.name.name
            )?;
        }
        return Ok(());
    }

    if let Some(error) = liveness_error(spec) {
        let error = error.note(
            "help: `--skip-check=liveness` checks invariants and the []P and [][A]_v parts of \
             properties",
        );
        return Err(spec_error(spec, error));
    }

    let mut constraints = spec.constraints().iter().chain(spec.action_constraints());
    if let Some((name, _)) = constraints.next() {
        writeln!(
            console.err,
            "warning: the constraint {name} removes behaviours, \
             so violations of liveness properties may be missed"
        )?;
    }
    if spec.view().is_some() {
        writeln!(
            console.err,
            "warning: states with the same VIEW count as one, \
             so the result for liveness properties may be wrong"
        )?;
    }
    if spec.symmetry().is_some() {
        writeln!(
            console.err,
            "note: SYMMETRY does not reduce the states for liveness properties"
        )?;
    }
    Ok(())
}

/// Returns the exit code. Hitting a limit is not a success, since unexplored states may contain a
/// violation.
fn exit(verdict: &Verdict) -> Exit {
    match verdict {
        Verdict::Ok => Exit::Success,
        Verdict::LimitReached(Limit::InternalError) => Exit::Internal,
        Verdict::LimitReached(_) => Exit::Unknown,
        Verdict::Error { .. } => Exit::Usage,
        Verdict::Invariant { .. }
        | Verdict::Property { .. }
        | Verdict::Liveness { .. }
        | Verdict::Impossible { .. }
        | Verdict::Assumption { .. }
        | Verdict::Postcondition { .. }
        | Verdict::Deadlock { .. } => Exit::Failure,
    }
}

/// Creates the error for an output file that exists or cannot be written.
pub(crate) fn unwritable(file: &Path, error: &io::Error) -> CommandError {
    match error.kind() {
        ErrorKind::AlreadyExists => {
            CommandError::usage(format!("the file {} already exists", file.display()))
        }
        _ => CommandError::unwritable(file, error),
    }
}

/// Writes the explored state graph.
fn write_dot(
    file: &Path,
    spec: &Spec,
    limits: CheckLimits,
    workers: &Workers<'_>,
) -> Result<(), CommandError> {
    let _activity = Activity::start("writing the state graph");
    let mut visited = Ok(());
    write_file(file, |out| {
        // The visitor cannot return an error, so it keeps the first error and writes nothing more.
        let mut out = io::BufWriter::new(out);
        let mut written = dot::start(&mut out);
        visited = visit_steps(spec, limits, workers, &mut |step| {
            if written.is_ok() {
                written = dot::step(spec, step, &mut out);
            }
        });
        written
            .and_then(|()| dot::end(&mut out))
            .and_then(|()| out.flush())
    })?;
    visited.map_err(|error| spec_error(spec, error.to_diagnostic()))
}

/// Writes the counterexample, if any.
fn write_itf(
    file: &Path,
    result: &Report<'_>,
    console: &mut Console<'_>,
) -> Result<(), CommandError> {
    let path = result.found.verdict.path();
    if path.is_empty() {
        return Ok(());
    }

    let names: Vec<&str> = result
        .spec
        .variables()
        .iter()
        .map(|name| name.as_str())
        .collect();
    let trace = with_verdict(
        itf::trace(&names, path, &result.found.actions),
        &result.found.verdict,
    );
    if let Some(cut) = itf::cut(&trace) {
        writeln!(console.err, "note: {}: {cut}", file.display())?;
    }

    write_file(file, |out| writeln!(out, "{trace:#}"))
}

fn write_file(
    file: &Path,
    write: impl FnOnce(&mut dyn Write) -> io::Result<()>,
) -> Result<(), CommandError> {
    // Another process may have created the file during the search.
    let written = create_with(file, |created| write(created));
    written.map_err(|error| unwritable(file, &error))
}
