//! `modelfuzz validate --history`: checks the calls of clients against an API spec.

use std::path::Path;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::Duration;

use clap::Args;
use modelfuzz_core::{Api, ApiSpec, Consistency};
use modelfuzz_history::shipped;
use modelfuzz_report::printable;
use modelfuzz_runner::{CommandError, Console, Progress};
use modelfuzz_validate::{HistorySettings, HistoryValidator, Log, LogReport};

use super::logs::{check_paths, open};
use super::output::Results;
use super::{Checker, ValidateArgs, check_each};
use crate::Ended;

/// The time before the first progress line, and between updates in a terminal.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(2);

/// The longest time between two progress lines in other output.
const MAX_PROGRESS_INTERVAL: Duration = Duration::from_secs(30);

/// Arguments of `validate` for histories.
#[derive(Args, Clone, Debug)]
#[command(next_help_heading = "Histories")]
pub struct HistoryArgs {
    /// Read histories of clients, and check that they are linearizable (default) or sequential
    #[arg(
        long,
        value_name = "CONSISTENCY",
        num_args = 0..=1,
        require_equals = true,
        default_missing_value = "linearizable",
        conflicts_with_all = [
            "library", "log_format", "order", "unlogged", "max_matching_states", "env", "allow_read"
        ]
    )]
    history: Option<Consistency>,
    /// Operation that is linearizable although the consistency is sequential
    #[arg(long, value_name = "OPERATION", requires = "history")]
    linearizable: Vec<String>,
    /// Check an operation with an action that has another name
    #[arg(long, value_name = "OPERATION=ACTION", requires = "history", value_parser = parse_action)]
    action: Vec<(String, String)>,
    /// Read each value of a Jepsen history as a pair of a key and a value
    #[arg(long, requires = "history")]
    independent: bool,
}

impl HistoryArgs {
    /// Returns whether the logs are histories.
    pub fn is_on(&self) -> bool {
        self.history.is_some()
    }
}

fn parse_action(text: &str) -> Result<(String, String), &'static str> {
    let (operation, action) = text.split_once('=').ok_or("expected OPERATION=ACTION")?;
    Ok((operation.replace('-', "_"), action.to_owned()))
}

/// Runs the command for histories.
pub(super) fn run(args: &ValidateArgs, console: &mut Console<'_>) -> Ended {
    let options = &args.history;
    let mut api = Api::new(find_spec(&args.spec, args.input.config.as_deref())?);
    api.consistency = options.history.expect("the user has passed --history");
    if api.consistency == Consistency::Linearizable && !options.linearizable.is_empty() {
        return Err(CommandError::usage(
            "'--linearizable' needs '--history=sequential'",
        ));
    }

    api.actions.extend(options.action.iter().cloned());
    for operation in &options.linearizable {
        api.linearizable.insert(operation.replace('-', "_"));
    }

    let settings = HistorySettings {
        is_independent: options.independent,
        ignored: args.input.ignore.clone(),
        search_limit: args.limit,
    };
    let new_checker = || -> Result<Checker<'_>, CommandError> {
        let mut validator = HistoryValidator::new(&api, settings.clone())
            .map_err(|error| CommandError::usage(error.to_string()))?;

        // A typo would silently weaken the check.
        if let Some(name) = api
            .linearizable
            .iter()
            .find(|name| !validator.has_action(name))
        {
            return Err(CommandError::usage(format!(
                "invalid value '{name}' for '--linearizable': the spec has no action for this \
                 operation"
            )));
        }
        Ok(Box::new(move |path| {
            Ok(check_with_progress(&mut validator, open(path)?))
        }))
    };

    check_paths(&args.input.logs)?;
    let mut results = Results::new(args);
    check_each(args, &new_checker, &mut |report| {
        results.add(report, console)
    })?;

    results.finish(|_| Vec::new(), console)?;
    Ok(results.exit().into())
}

/// Checks a history. Another thread shows the progress, because a single step of a spec can be slow.
fn check_with_progress(validator: &mut HistoryValidator, log: Log<'_>) -> LogReport {
    let name = printable(&log.name).to_string();
    let work = validator.work();
    let earlier_work = work.get();

    thread::scope(|scope| {
        // Dropping the sender ends the thread, even after a panic.
        let (_sender, receiver) = mpsc::channel::<()>();

        scope.spawn(move || {
            let mut progress = Progress::new();
            let mut interval = PROGRESS_INTERVAL;
            while receiver.recv_timeout(interval) == Err(RecvTimeoutError::Timeout) {
                let steps = work.get() - earlier_work;
                progress.update(&format!(
                    "{name}: still checking, {steps} search steps so far"
                ));

                if !progress.is_terminal() {
                    interval = MAX_PROGRESS_INTERVAL.min(2 * interval);
                }
            }
        });
        validator.check(log)
    })
}

/// Returns the spec in a file, or the shipped spec with this name.
fn find_spec(spec: &Path, config: Option<&Path>) -> Result<ApiSpec, CommandError> {
    if spec.extension().is_some() {
        return modelfuzz_quint::read_api(spec, config)
            .map_err(|error| CommandError::usage(error.to_string()));
    }

    let name = spec.to_string_lossy();
    if shipped::text(&name).is_none() {
        let names: Vec<&str> = shipped::names().collect();
        return Err(CommandError::usage(format!(
            "no spec `{name}` comes with modelfuzz\nhelp: name a file SPEC.tla, or one of: {}",
            names.join(", ")
        )));
    }
    if config.is_some() {
        return Err(CommandError::usage(format!(
            "'--config' has no effect, because {name} comes with modelfuzz\nhelp: write a module \
             that extends {name}"
        )));
    }
    Ok(ApiSpec::shipped(&name))
}
