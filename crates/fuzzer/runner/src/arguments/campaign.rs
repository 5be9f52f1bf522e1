//! The arguments of `campaign`.

use std::path::PathBuf;

use clap::{Args, ValueEnum};

use super::{MAX_LIBFUZZER_LIMIT, SearchArgs};

/// The system that starts a campaign's workers.
#[derive(ValueEnum, Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Engine {
    /// Processes on this machine
    #[default]
    Local,
    /// A Slurm job array for each round
    Slurm,
    /// Only write Kubernetes manifests, and a script that applies them
    Kubernetes,
}

/// Arguments of `campaign`.
#[derive(Args, Clone, Debug)]
pub struct CampaignArgs {
    /// Directory for the corpus, the bugs and the report; reuse it to continue
    pub directory: PathBuf,
    /// Where the workers run
    #[arg(long, value_enum, default_value_t, conflicts_with_all = ["worker", "merge"])]
    pub engine: Engine,
    /// Number of parallel workers in each round [default: the number of cores]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=100_000))]
    pub jobs: Option<u32>,
    /// Number of rounds; the results are merged after each
    #[arg(long, value_name = "N", default_value_t = 1, conflicts_with_all = ["worker", "merge"])]
    #[arg(value_parser = clap::value_parser!(u32).range(1..=1000))]
    pub rounds: u32,
    /// Length of a round; with `--merge`, the time limit for minimising
    #[arg(long, value_name = "N", default_value_t = 600)]
    #[arg(value_parser = clap::value_parser!(u32).range(1..=MAX_LIBFUZZER_LIMIT))]
    pub seconds: u32,
    /// End a worker's round early after this many new executions without a fatal crash
    #[arg(long, value_name = "N", conflicts_with = "merge")]
    #[arg(value_parser = clap::value_parser!(u32).range(1..=1_000_000_000))]
    pub runs: Option<u32>,
    /// Random seed, from which each worker derives its own in each round
    #[arg(long, value_name = "N", default_value_t = 1)]
    pub seed: u32,
    /// Only run the worker with this index, counting from 0, for one round
    #[arg(long, value_name = "INDEX", conflicts_with = "merge")]
    pub worker: Option<u32>,
    /// Only merge the workers' results, minimise new failures and write the report
    #[arg(long)]
    pub merge: bool,
    /// Project root; set by `modelfuzz campaign`
    #[arg(long, value_name = "DIR", hide = true)]
    pub project: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) search: SearchArgs,
}
