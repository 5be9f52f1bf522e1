//! `modelfuzz check`: explores a spec breadth first, as TLC does.

mod dot;
mod monitor;
mod output;
#[cfg(test)]
mod tests;
mod watchdog;

use std::fs::File;
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use clap::{Args, ValueEnum, value_parser};
use modelfuzz_cli::{CommandError, Console, Exit, creatable, positive, print_message};
use modelfuzz_tla::checker::{
    CheckLimits, CheckResult, Limit, Progress, Simulation, Verdict, Workers, check_with,
    liveness_error, simulate, visit_steps,
};
use modelfuzz_tla::{Spec, itf};

use crate::Ended;
use crate::spec_source::{SpecSource, inputs};
use monitor::Monitor;
use output::{Report, Shown, with_loop};
use watchdog::Watchdog;

/// The default length of random behaviours.
const SIMULATED_DEPTH: usize = 100;

/// Arguments of `check`.
#[derive(Args, Clone, Debug)]
pub struct CheckArgs {
    /// File of the root module
    #[arg(value_name = "SPEC.tla")]
    spec: PathBuf,
    /// Configuration [default: SPEC.cfg]
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Folder with additional modules
    #[arg(long, value_name = "FOLDER")]
    library: Option<PathBuf>,
    /// Set an environment variable that the spec reads
    #[arg(long, value_name = "NAME=VALUE")]
    env: Vec<String>,
    /// Allow the spec to read this file, or the files in this folder
    #[arg(long, value_name = "PATH")]
    allow_read: Vec<PathBuf>,
    /// Number of threads [default: one for each core]
    #[arg(long, value_name = "N", value_parser = value_parser!(u16).range(1..=1024))]
    workers: Option<u16>,
    /// Do not report deadlocks
    #[arg(long)]
    no_deadlock: bool,
    /// Check only the safety parts of properties
    #[arg(long)]
    skip_liveness: bool,
    /// Continue after a violation, and report one counterexample for each violated condition
    #[arg(long = "continue")]
    all_violations: bool,
    /// Check this number of random behaviours instead of all states
    #[arg(long, value_name = "N", value_parser = positive)]
    #[arg(conflicts_with_all = ["all_violations", "states", "dot"])]
    simulate: Option<u64>,
    /// Seed of the random behaviours
    #[arg(long, value_name = "N", default_value_t = 0, requires = "simulate")]
    seed: u64,
    /// Stop after this number of distinct states
    #[arg(long, value_name = "N", value_parser = positive)]
    states: Option<u64>,
    /// Maximum number of states on a path [default: 100 with --simulate]
    #[arg(long, value_name = "N", value_parser = positive)]
    depth: Option<u64>,
    /// Stop after this number of seconds
    #[arg(long, value_name = "N", value_parser = positive)]
    seconds: Option<u64>,
    /// Stop when the process uses this much memory, in MiB
    #[arg(long, value_name = "MIB", value_parser = positive)]
    memory: Option<u64>,
    /// Do not print the number of states for each action
    #[arg(long)]
    no_coverage: bool,
    /// Write a counterexample to this new file, in the Informal Trace Format
    #[arg(long, value_name = "FILE")]
    itf: Option<PathBuf>,
    /// Write the graph of all states to this new file, in the format of Graphviz
    #[arg(long, value_name = "FILE")]
    dot: Option<PathBuf>,
    /// Output format
    #[arg(long, value_enum, default_value = "text")]
    format: Format,
}

#[derive(ValueEnum, Clone, Copy, Debug, PartialEq, Eq)]
enum Format {
    /// Human-readable text
    Text,
    /// One JSON object
    Json,
}

/// Runs the command.
pub fn run(args: &CheckArgs, console: &mut Console<'_>) -> Ended {
    // A search can take hours, so report problems with the output files first.
    for file in args.itf.iter().chain(&args.dot) {
        creatable(file).map_err(|error| unwritable(file, &error))?;
    }

    if args.memory.is_some() && monitor::resident().is_none() {
        return Err(CommandError::usage(
            "'--memory' needs the folder /proc of Linux; remove the option, or use '--states'",
        ));
    }

    let time = args.seconds.map(Duration::from_secs);
    let memory = args.memory.map(|mib| mib.saturating_mul(1 << 20));
    let _watchdog = Watchdog::start(time, memory);
    let monitor = Arc::new(Monitor::new(time, memory));

    let source = SpecSource::new(&args.spec, args.config.as_deref(), args.library.as_slice())?;
    let inputs = inputs(&args.env, &args.allow_read)?;
    let load = || source.load_with_inputs(inputs.clone());
    let spec = load().map_err(|error| CommandError::Usage(error.render()))?;

    spec.check_behaviour()
        .map_err(|error| CommandError::Usage(error.render(spec.sources())))?;
    warn(&spec, console)?;
    check_liveness(args, &spec, console)?;

    let watching = monitor.clone();
    let cores = || std::thread::available_parallelism().map_or(1, usize::from);
    let workers = Workers {
        count: args.workers.map_or_else(cores, usize::from),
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
    match args.format {
        Format::Text => result.print_text(!args.no_coverage, console.out)?,
        Format::Json => result.print_json(console.out)?,
    }

    if let Some(file) = &args.itf {
        write_itf(file, &result, console)?;
    }
    if let Some(file) = &args.dot {
        // A second search visits the steps. It must not go deeper than the first search did.
        let depth = found.depth;
        write_dot(file, &spec, CheckLimits { depth, ..limits }, &workers)?;
    }

    Ok(exit(&found.verdict, args.memory.is_some()).into())
}

/// Checks all states, or random behaviours with `--simulate`.
fn search(
    args: &CheckArgs,
    spec: &Spec,
    limits: CheckLimits,
    workers: &Workers<'_>,
    monitor: &Monitor,
) -> CheckResult {
    let watch = |progress: &Progress| monitor.poll(progress);
    let Some(behaviours) = args.simulate else {
        return check_with(spec, limits, workers, &watch);
    };

    let simulation = Simulation {
        behaviours,
        depth: count_or(args.depth, SIMULATED_DEPTH),
        seed: args.seed,
    };
    simulate(spec, simulation, limits, workers, &watch)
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
        states: count_or(args.states, defaults.states),
        depth: count_or(args.depth, defaults.depth),
        deadlock: !args.no_deadlock && configured.unwrap_or(true),
        liveness: !args.skip_liveness,
        all_violations: args.all_violations,
        ..defaults
    }
}

/// Prints the warnings about the configuration.
fn warn(spec: &Spec, console: &mut Console<'_>) -> io::Result<()> {
    for warning in spec.warnings() {
        let warning = warning
            .render(spec.sources())
            .replacen("error: ", "warning: ", 1);
        writeln!(console.err, "{}", warning.trim_end())?;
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

    if args.skip_liveness || args.simulate.is_some() {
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
            "help: `--skip-liveness` checks invariants and the parts []P and [][A]_v of properties",
        );
        return Err(CommandError::Usage(error.render(spec.sources())));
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

/// Returns the exit code. A limit that the user sets is no error; a search that ends early for
/// another reason is one.
fn exit(verdict: &Verdict, is_memory_limited: bool) -> Exit {
    match verdict {
        Verdict::Ok => Exit::Success,
        Verdict::LimitReached(Limit::Memory) if !is_memory_limited => Exit::Internal,
        Verdict::LimitReached(Limit::InternalError | Limit::Successors) => Exit::Internal,
        Verdict::LimitReached(_) => Exit::Success,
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

/// Writes the graph of the states that the search has found.
fn write_dot(
    file: &Path,
    spec: &Spec,
    limits: CheckLimits,
    workers: &Workers<'_>,
) -> Result<(), CommandError> {
    let write_error = |error| unwritable(file, &error);
    let mut out = io::BufWriter::new(File::create_new(file).map_err(write_error)?);

    // The visitor cannot return an error, so it keeps the first error and writes nothing more.
    let mut written = dot::start(&mut out);
    let visited = visit_steps(spec, limits, workers, &mut |step| {
        if written.is_ok() {
            written = dot::step(spec, step, &mut out);
        }
    });
    written.map_err(write_error)?;

    dot::end(&mut out).map_err(write_error)?;
    out.flush().map_err(write_error)?;
    visited.map_err(|error| CommandError::Usage(error.to_diagnostic().render(spec.sources())))
}

/// Writes the counterexample, if there is one.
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
    let trace = with_loop(
        itf::trace(&names, path, &result.found.actions),
        &result.found.verdict,
    );
    if let Some(cut) = itf::cut(&trace) {
        writeln!(console.err, "note: {}: {cut}", file.display())?;
    }

    // Another process may have created the file during the search.
    let written = File::create_new(file)
        .and_then(|mut created| created.write_all(format!("{trace:#}\n").as_bytes()));
    written.map_err(|error| unwritable(file, &error))
}
