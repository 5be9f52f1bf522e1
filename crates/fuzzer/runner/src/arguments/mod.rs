//! The subcommands that every target binary provides.

mod campaign;
mod execution;

use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};
use modelfuzz_core::Runtime;
use serde::{Deserialize, Serialize};

pub use campaign::{CampaignArgs, Engine};
pub use execution::{ExecutionArgs, InvalidNumber, SearchArgs, positive};

/// A subcommand that operates on a target.
#[derive(Subcommand, Clone, Debug)]
pub enum TargetCommand {
    /// Fuzz with many workers, on one machine or a cluster, and write one report
    Campaign(CampaignArgs),
    /// Replay a schedule and show what happens
    Replay(ReplayArgs),
    /// Shrink a failing schedule, or triage a directory of failures
    #[command(visible_alias = "minimise")]
    Minimize(MinimizeArgs),
    /// Show the choice after which a failure became likely
    Causality(CausalityArgs),
    /// Report which spec actions, branches and states a corpus reaches
    Coverage(CoverageArgs),
    /// Merge or prune corpora
    Merge(MergeArgs),
    /// Check that a target is deterministic and matches its spec
    CheckTarget(CheckTargetArgs),
    /// Carry out a task for a parent process
    #[command(hide = true)]
    Task(TaskArgs),
}

const LIBFUZZER_FLAGS: &str = "\
libFuzzer flags, which take a single dash, are passed through. For example,
`-artifact_prefix=DIR/` stores failures in DIR, and `-help=1` lists all flags.";

/// libFuzzer stores its limits in an `int`.
const MAX_LIBFUZZER_LIMIT: i64 = i32::MAX as i64;

/// Arguments of `run`, apart from libFuzzer's single-dash flags.
#[derive(Args, Clone, Debug, Default)]
#[command(after_help = LIBFUZZER_FLAGS)]
pub struct FuzzArgs {
    /// Corpus directories; new schedules go into the first [default: fuzz/corpus/TARGET]
    pub corpus: Vec<PathBuf>,
    /// Stop after this many executions per job, including the corpus, which always runs in full
    #[arg(long, value_name = "N")]
    #[arg(value_parser = clap::value_parser!(u32).range(..=MAX_LIBFUZZER_LIMIT))]
    pub runs: Option<u32>,
    /// Stop searching after this many seconds
    #[arg(long, value_name = "N")]
    #[arg(value_parser = clap::value_parser!(u32).range(1..=MAX_LIBFUZZER_LIMIT))]
    pub seconds: Option<u32>,
    /// Random seed; the same seed and corpus reproduce a run
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    pub seed: Option<u32>,
    /// Show libFuzzer's output and counter statistics
    #[arg(long)]
    pub verbose: bool,
    /// Number of parallel workers, which share one corpus
    #[arg(long, value_name = "N", default_value_t = 1)]
    #[arg(value_parser = clap::value_parser!(u16).range(1..=256))]
    pub jobs: u16,
    /// Continue after a failure, and list each bug with a minimised schedule
    #[arg(long)]
    pub keep_going: bool,
    /// Skip the input with this SHA-1 hash, which has killed an earlier job
    #[arg(long, value_name = "HASH", hide = true)]
    pub fatal_input: Vec<String>,
    /// File to which this job appends the schedules that reach new features
    #[arg(long, value_name = "FILE", hide = true)]
    pub journal: Option<PathBuf>,
    /// Append coverage statistics to this file as JSON lines
    #[arg(long, value_name = "FILE")]
    pub log: Option<PathBuf>,
    /// Output format
    #[arg(long, value_enum, default_value_t)]
    pub format: ResultFormat,
    /// Project root; set by `modelfuzz run`
    #[arg(long, value_name = "DIR", hide = true)]
    pub project: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) search: SearchArgs,
}

/// An output format of `run`, `minimize` and `check-target`.
#[derive(ValueEnum, Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ResultFormat {
    /// Human-readable text
    #[default]
    Text,
    /// One JSON object; the text goes to standard error
    Json,
}

/// An output format of `replay`.
#[derive(ValueEnum, Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ReplayFormat {
    /// Every choice with its events and spec state changes
    #[default]
    Text,
    /// Like `text`, plus all messages and server output
    Verbose,
    /// One JSON object; the text goes to standard error
    Json,
    /// An HTML report with a sequence diagram
    Html,
    /// The events, one per line
    Events,
    /// The schedule's choices, one per line
    Schedule,
    /// The choices that took effect, as an entry for `dictionaries/TARGET.dict`
    Dictionary,
    /// The spec states in the Informal Trace Format (JSON)
    Itf,
    /// A directory with a trace spec, for checking the same events with TLC
    Tla,
    /// A directory with the servers' data files and core dumps
    Dump,
}

/// Arguments of `replay`.
#[derive(Args, Clone, Debug)]
pub struct ReplayArgs {
    /// Schedule file, in binary or text form, or a corpus to check until a schedule fails
    pub file: String,
    /// Output format
    #[arg(long, value_enum, default_value_t)]
    pub format: ReplayFormat,
    /// Write to this new file or directory instead of standard output
    #[arg(long, value_name = "PATH")]
    pub out: Option<String>,
    /// Take the dump after this many choices instead of at the failure or the end
    #[arg(long, value_name = "N")]
    pub at: Option<usize>,
    /// Run the schedule exactly once, with the system's own output under each choice
    #[arg(long)]
    pub once: bool,
    /// Like --once, but stop in the debugger before choice N
    #[arg(long, value_name = "N", value_parser = positive)]
    pub break_at: Option<u64>,
    #[command(flatten)]
    pub(crate) execution: ExecutionArgs,
}

impl ReplayArgs {
    /// Returns whether the schedule is to run exactly once.
    pub(crate) fn runs_once(&self) -> bool {
        self.once || self.break_at.is_some()
    }

    /// Returns whether the command prints only its usual text, and perhaps JSON.
    pub(crate) fn is_plain(&self) -> bool {
        matches!(self.format, ReplayFormat::Text | ReplayFormat::Json) && self.out.is_none()
    }
}

/// Limits for minimising one schedule.
#[derive(Args, Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct MinimizeLimits {
    /// Stop after this many executions, instead of a fixed amount of work
    #[arg(long, value_name = "N")]
    pub runs: Option<u64>,
    /// Stop searching after this many seconds, and keep the shortest schedule so far
    #[arg(long, value_name = "N", value_parser = positive)]
    pub seconds: Option<u64>,
    /// Treat an execution as hung after this many seconds without progress
    #[arg(long, value_name = "SECONDS", value_parser = positive)]
    pub timeout: Option<u64>,
}

impl MinimizeLimits {
    /// Returns the default `--timeout` for system startup and for each choice, in seconds.
    pub(crate) fn default_timeout(runtime: Runtime) -> u64 {
        if runtime.detects_hangs() {
            // On a busy machine, a cluster of JVMs can need minutes to start.
            1200
        } else if runtime.is_slow() {
            60
        } else {
            5
        }
    }
}

/// Arguments of `minimize`.
#[derive(Args, Clone, Debug)]
pub struct MinimizeArgs {
    /// A failing schedule, or a directory of schedules to group by bug
    #[arg(value_name = "FILE|DIR")]
    pub path: String,
    /// Output file (text if it ends in .txt), or directory when triaging [default: FILE.min]
    #[arg(long, value_name = "PATH")]
    pub out: Option<String>,
    /// Output format
    #[arg(long, value_enum, default_value_t)]
    pub format: ResultFormat,
    /// Run every schedule in a child process, because a candidate has crashed or hung
    #[arg(long, hide = true)]
    pub in_child: bool,
    /// Use only this percentage of the usual work for a file, as the benchmarks do
    #[arg(long, hide = true, value_name = "N", value_parser = positive)]
    pub work_percent: Option<u64>,
    #[command(flatten)]
    pub(crate) limits: MinimizeLimits,
    #[command(flatten)]
    pub(crate) execution: ExecutionArgs,
}

/// Arguments of `causality`.
#[derive(Args, Clone, Debug)]
pub struct CausalityArgs {
    /// A failing schedule, preferably minimised
    pub file: String,
    /// Number of random branches from each prefix
    #[arg(long, value_name = "N", value_parser = positive)]
    pub runs: Option<u64>,
    /// Random seed
    #[arg(long, value_name = "N", default_value_t = 1)]
    pub seed: u64,
    /// Output format
    #[arg(long, value_enum, default_value_t)]
    pub format: ReportFormat,
    /// Write to this new file instead of standard output
    #[arg(long, value_name = "FILE")]
    pub out: Option<String>,
    #[command(flatten)]
    pub(crate) execution: ExecutionArgs,
}

/// An output format of `coverage` and `causality`.
#[derive(ValueEnum, Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ReportFormat {
    /// Human-readable text
    #[default]
    Text,
    /// One JSON object
    Json,
    /// An HTML report with charts
    Html,
}

/// Arguments of `coverage`.
#[derive(Args, Clone, Debug)]
pub struct CoverageArgs {
    /// Corpus directories or schedule files; if omitted, random schedules are used
    pub corpus: Vec<String>,
    /// Number of random schedules to execute
    #[arg(long, value_name = "N", value_parser = positive, conflicts_with = "corpus")]
    #[arg(default_value_t = 1000)]
    pub runs: u64,
    /// Random seed
    #[arg(long, value_name = "N", default_value_t = 1)]
    pub seed: u64,
    /// Output format
    #[arg(long, value_enum, default_value_t)]
    pub format: ReportFormat,
    /// Write to this new file instead of standard output
    #[arg(long, value_name = "FILE")]
    pub out: Option<String>,
    /// Write the servers' function coverage to this new file, in LCOV format
    #[arg(long, value_name = "FILE")]
    pub lcov: Option<String>,
    /// Include the coverage statistics that `run --log` wrote to this file
    #[arg(long, value_name = "FILE")]
    pub log: Option<String>,
    #[command(flatten)]
    pub(crate) instrumentation: InstrumentationArgs,
    #[command(flatten)]
    pub(crate) search: SearchArgs,
}

/// The arguments for a library's source coverage. `modelfuzz coverage` sets the hidden ones.
#[derive(Args, Clone, Debug)]
pub(crate) struct InstrumentationArgs {
    /// List every function of this Cargo package that never ran (repeatable)
    #[arg(long, value_name = "NAME")]
    pub package: Vec<String>,
    /// The file in which this process keeps its counters
    #[arg(long, value_name = "FILE", hide = true)]
    pub counters: Option<PathBuf>,
    /// The directory with llvm-cov and llvm-profdata
    #[arg(long, value_name = "DIR", hide = true)]
    pub llvm_tools: Option<PathBuf>,
    /// A package to report, and the directory with its sources
    #[arg(long = "source", value_name = "NAME=DIR", hide = true, value_parser = source)]
    pub sources: Vec<(String, PathBuf)>,
    /// The compiled library of a package to report
    #[arg(long = "rlib", value_name = "FILE", hide = true)]
    pub rlibs: Vec<PathBuf>,
}

fn source(text: &str) -> Result<(String, PathBuf), &'static str> {
    let (name, directory) = text.split_once('=').ok_or("expected NAME=DIR")?;
    Ok((name.to_owned(), directory.into()))
}

/// Arguments of `merge`.
#[derive(Args, Clone, Debug)]
pub struct MergeArgs {
    /// Destination corpus; created if it does not exist
    pub into: String,
    /// Source corpora; the files that you have named are copied, and the best of the others
    #[arg(required = true)]
    pub from: Vec<String>,
    /// Select at most this many schedules [default: as many as replay in a few seconds]
    #[arg(long, value_name = "N", value_parser = positive)]
    pub max_schedules: Option<u64>,
    #[command(flatten)]
    pub(crate) search: SearchArgs,
}

/// Arguments of `check-target`.
#[derive(Args, Clone, Debug)]
pub struct CheckTargetArgs {
    /// Number of random schedules to execute
    #[arg(long, value_name = "N", default_value_t = 100, value_parser = positive)]
    pub runs: u64,
    /// Random seed
    #[arg(long, value_name = "N", default_value_t = 1)]
    pub seed: u64,
    /// Output format
    #[arg(long, value_enum, default_value_t)]
    pub format: ResultFormat,
    /// Project root; set by `modelfuzz check-target`
    #[arg(long, value_name = "DIR", hide = true)]
    pub project: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) execution: ExecutionArgs,
}

/// Arguments of the hidden `task` command.
#[derive(Args, Clone, Debug)]
pub struct TaskArgs {
    /// Leave crashes and hangs to the parent process
    #[arg(long)]
    pub watched: bool,
    #[command(flatten)]
    pub(crate) execution: ExecutionArgs,
}

impl TargetCommand {
    /// Returns the execution options.
    pub fn execution_mut(&mut self) -> &mut ExecutionArgs {
        match self {
            TargetCommand::Campaign(args) => &mut args.search.execution,
            TargetCommand::Causality(args) => &mut args.execution,
            TargetCommand::Replay(args) => &mut args.execution,
            TargetCommand::Minimize(args) => &mut args.execution,
            TargetCommand::Coverage(args) => &mut args.search.execution,
            TargetCommand::Merge(args) => &mut args.search.execution,
            TargetCommand::CheckTarget(args) => &mut args.execution,
            TargetCommand::Task(args) => &mut args.execution,
        }
    }
}
