//! Input logs and the options for reading them.

use std::fs::File;
use std::io::BufReader;
use std::path::{Path, PathBuf};

use clap::{Args, ValueEnum, value_parser};
use modelfuzz_runner::CommandError;
use modelfuzz_spec::Spec;
use modelfuzz_validate::{Log, LogFormat, Order, Settings, Validator};

use crate::spec_source::SpecSource;

/// The input files and how to read them.
#[derive(Args, Clone, Debug)]
pub struct LogArgs {
    /// Input files, or `-` for standard input
    #[arg(value_name = "LOG")]
    pub logs: Vec<PathBuf>,
    /// TLC configuration [default: SPEC.cfg]
    #[arg(long, value_name = "FILE")]
    pub config: Option<PathBuf>,
    /// Additional directory to search for TLA+ modules (repeatable)
    #[arg(long, value_name = "DIR")]
    pub module_path: Vec<PathBuf>,
    /// File that describes the log's syntax and maps its names to the spec's
    #[arg(long, value_name = "FILE.toml")]
    pub log_format: Option<PathBuf>,
    /// Skip input events or operations with this name; `*` is a wildcard (repeatable)
    #[arg(long, value_name = "EVENT")]
    pub skip_event: Vec<String>,
    /// Merge per-node logs in this order instead of treating each log as a separate run
    #[arg(long, value_enum)]
    pub order: Option<MergeOrder>,
    /// Allow up to this many unlogged spec steps before each log line
    #[arg(long, value_name = "N", default_value_t = 0, value_parser = value_parser!(u16).range(..=100))]
    pub unlogged: u16,
    /// Maximum number of candidate spec states to track at once; beyond it, search depth-first
    #[arg(
        long,
        value_name = "N",
        default_value_t = Settings::default().max_matching_states,
        hide_short_help = true
    )]
    pub max_matching_states: usize,
}

#[derive(ValueEnum, Clone, Copy, Debug, PartialEq, Eq)]
pub enum MergeOrder {
    /// By timestamp
    Time,
    /// Any order in which messages are sent before they are received
    Causal,
}

impl LogArgs {
    /// Finds a spec's files.
    pub fn source(&self, spec: &Path) -> Result<SpecSource, CommandError> {
        SpecSource::new(spec, self.config.as_deref(), &self.module_path)
    }

    /// Reads the log format file.
    pub fn format(&self) -> Result<LogFormat, CommandError> {
        let mut format = match &self.log_format {
            None => LogFormat::default(),
            Some(path) => {
                let text = std::fs::read_to_string(path)
                    .map_err(|error| CommandError::unreadable(path, error))?;
                LogFormat::parse(&text)
                    .map_err(|error| CommandError::usage(format!("{}: {error}", path.display())))?
            }
        };

        for event in &self.skip_event {
            format.ignore(event);
        }
        Ok(format)
    }

    /// Returns the order in which the logs are merged, if they belong to one run.
    pub fn order(&self) -> Option<Order> {
        self.order.map(|order| match order {
            MergeOrder::Time => Order::Time,
            MergeOrder::Causal => Order::Causal,
        })
    }

    /// Creates a validator with these options. `limit` caps the number of depth-first search steps.
    pub fn validator(
        &self,
        spec: Spec,
        format: &LogFormat,
        limit: Option<u64>,
    ) -> Result<Validator, CommandError> {
        let settings = Settings {
            unlogged: self.unlogged.into(),
            max_matching_states: self.max_matching_states,
            search_limit: limit.unwrap_or(Settings::default().search_limit),
        };
        Validator::new(spec, format, settings).map_err(CommandError::from)
    }
}

/// Checks that there are logs and that all of them exist, before any work starts.
pub fn check_paths(logs: &[PathBuf]) -> Result<(), CommandError> {
    if logs.is_empty() {
        return Err(CommandError::usage(
            "no log given\nhelp: pass one or more files, or `-` for standard input",
        ));
    }

    // A second reader would deadlock on the standard input lock.
    if logs.iter().filter(|log| is_stdin(log)).count() > 1 {
        return Err(CommandError::usage(
            "`-` is given more than once\nhelp: standard input can be read only once",
        ));
    }

    for log in logs.iter().filter(|log| !is_stdin(log)) {
        let metadata = log
            .metadata()
            .map_err(|error| CommandError::unreadable(log, error))?;
        if metadata.is_dir() {
            let message = format!("{} is a directory, expected a file", log.display());
            return Err(CommandError::usage(message));
        }
    }
    Ok(())
}

pub fn is_stdin(path: &Path) -> bool {
    path == Path::new("-")
}

/// Opens a log.
pub fn open(path: &Path) -> Result<Log<'static>, CommandError> {
    if is_stdin(path) {
        return Ok(Log {
            name: "standard input".to_owned(),
            text: Box::new(std::io::stdin().lock()),
        });
    }

    let file = File::open(path).map_err(|error| CommandError::unreadable(path, error))?;
    Ok(Log {
        name: path.display().to_string(),
        text: Box::new(BufReader::with_capacity(1 << 16, file)),
    })
}
