//! `modelfuzz validate --history`: checks client histories against an API spec.

use std::path::Path;

use clap::Args;
use modelfuzz_core::{Api, ApiSpec, Consistency};
use modelfuzz_history::built_in;
use modelfuzz_report::printable;
use modelfuzz_runner::{Activity, CommandError, Console};
use modelfuzz_validate::{HistorySettings, HistoryValidator, Log, LogReport};

use super::logs::{check_paths, open};
use super::output::Results;
use super::{Checker, ValidateArgs, check_each};
use crate::Ended;

/// Arguments of `validate` for histories.
#[derive(Args, Clone, Debug)]
#[command(next_help_heading = "Histories")]
pub struct HistoryArgs {
    /// Treat the inputs as client histories; check `linearizable` (default) or `sequential`
    #[arg(
        long,
        value_name = "CONSISTENCY",
        num_args = 0..=1,
        require_equals = true,
        default_missing_value = "linearizable",
        conflicts_with_all = [
            "module_path", "log_format", "order", "unlogged", "max_matching_states", "env", "allow_read"
        ]
    )]
    history: Option<Consistency>,
    /// With --history=sequential, still require this operation to be linearizable
    #[arg(long, value_name = "OPERATION", requires = "history")]
    linearizable: Vec<String>,
    /// Map an operation to a spec action with a different name (repeatable)
    #[arg(long, value_name = "OPERATION=ACTION", requires = "history", value_parser = parse_action)]
    action: Vec<(String, String)>,
    /// Read Jepsen values as key-value pairs, as written by `jepsen.independent`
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
        ignored: args.input.skip_event.clone(),
        search_limit: args.max_steps,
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

    let _activity = Activity::counting(move |_| {
        let steps = work.get() - earlier_work;
        format!("{name}: still checking, {steps} search steps so far")
    });
    validator.check(log)
}

/// Returns the spec in a file, or the built-in spec with this name.
fn find_spec(spec: &Path, config: Option<&Path>) -> Result<ApiSpec, CommandError> {
    if spec.extension().is_some() {
        return modelfuzz_quint::read_api(spec, config)
            .map_err(|error| CommandError::usage(error.to_string()));
    }

    let name = spec.to_string_lossy();
    if built_in::text(&name).is_none() {
        let names: Vec<&str> = built_in::names().collect();
        return Err(CommandError::usage(format!(
            "there is no built-in spec `{name}`\nhelp: pass a SPEC.tla file, or one of: {}",
            names.join(", ")
        )));
    }
    if config.is_some() {
        return Err(CommandError::usage(format!(
            "'--config' has no effect, because {name} is a built-in spec\nhelp: write a module \
             that extends {name}"
        )));
    }
    Ok(ApiSpec::built_in(&name))
}
