//! Checks logs with a trace spec, which reads the log itself.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::{Mutex, PoisonError};

use modelfuzz_cli::{CommandError, Console, print_message, regular};
use modelfuzz_tla::checker::next_actions;
use modelfuzz_validate::{LogReport, check_log};

use super::output::Results;
use super::{ValidateArgs, check_each};
use crate::Ended;
use crate::spec_source::{SpecSource, inputs};

/// Runs the command for a trace spec. `text` is the text of its modules without comments.
pub(super) fn run(
    args: &ValidateArgs,
    source: &SpecSource,
    text: &str,
    console: &mut Console<'_>,
) -> Ended {
    let options = [
        ("--log-format", args.log_format.is_some()),
        ("--ignore", !args.ignore.is_empty()),
    ];
    let options = options.into_iter().chain([
        ("--order", args.order.is_some()),
        ("--unlogged", args.unlogged > 0),
    ]);
    if let Some((option, _)) = options.into_iter().find(|(_, is_given)| *is_given) {
        let name = &source.root;
        return Err(CommandError::usage(format!(
            "'{option}' has no effect, because {name} reads the log itself"
        )));
    }
    let inputs = inputs(&args.env, &args.allow_read)?;
    let log_variable = log_variable(text, inputs.variables().unwrap_or_default())?;
    if args.logs.is_empty() {
        return Err(CommandError::usage(
            "no log given\nhelp: name one or more files",
        ));
    }
    let actions = Mutex::new(BTreeSet::new());
    let check = |log: &Path| -> Result<LogReport, CommandError> {
        regular(log)?;
        let inputs = inputs
            .clone()
            .with_path(log.to_owned())
            .with_variable(&log_variable, &log.to_string_lossy());
        let spec = source.load_with_inputs(inputs);
        let spec = spec.map_err(|error| CommandError::Usage(error.render()))?;
        actions
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .extend(next_actions(&spec));
        Ok(check_log(&spec, log, &|line| {
            print_message(format_args!("{line}\n"))
        }))
    };
    let mut results = Results::new(args);
    check_each(args, &|| Some(Box::new(&check)), &mut |report| {
        results.add(report, console)
    })?;
    let missing = |reports: &[LogReport]| {
        let actions = actions.lock().unwrap_or_else(PoisonError::into_inner);
        let is_missing = |action: &&String| {
            !reports
                .iter()
                .any(|report| report.actions.contains_key(*action))
        };
        actions.iter().filter(is_missing).cloned().collect()
    };
    results.finish(missing, console)?;
    Ok(results.exit().into())
}

/// Returns the environment variable from which the trace spec takes the path of the log.
fn log_variable(text: &str, known: &[(String, String)]) -> Result<String, CommandError> {
    let mut names: Vec<&str> = Vec::new();
    for rest in text.split("IOEnv.").skip(1) {
        let name = rest
            .split(|c: char| !c.is_alphanumeric() && c != '_')
            .next()
            .unwrap_or_default();
        if !names.contains(&name) && !known.iter().any(|(known, _)| known == name) {
            names.push(name);
        }
    }
    let is_log =
        |name: &&&str| name.to_uppercase().contains("TRACE") || name.to_uppercase().contains("LOG");
    match names.as_slice() {
        [] => Ok("JSON".to_owned()),
        [name] => Ok((*name).to_owned()),
        names if names.contains(&"JSON") => Ok("JSON".to_owned()),
        names => match names.iter().filter(is_log).collect::<Vec<_>>().as_slice() {
            [name] => Ok((**name).to_owned()),
            _ => Err(CommandError::usage(format!(
                "the trace spec reads the environment variables {}, so it is not clear which one is the log\n\
                 help: set the others with --env NAME=VALUE",
                names.join(", ")
            ))),
        },
    }
}
