//! Checks logs with a trace spec, which reads the log itself.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Mutex;

use modelfuzz_runner::{CommandError, Console, print_message, regular};
use modelfuzz_validate::{LogReport, check_log};

use super::output::Results;
use super::{ValidateArgs, check_each, words};
use crate::Ended;
use crate::spec_source::{SpecSource, inputs};

/// Runs the command for a trace spec. `text` is the text of its modules without comments.
pub(super) fn run(
    args: &ValidateArgs,
    source: &SpecSource,
    text: &str,
    console: &mut Console<'_>,
) -> Ended {
    check_options(args, &format!("{} reads the log itself", source.root))?;
    let inputs = inputs(&args.env, &args.allow_read)?;
    let log_variable = log_variable(text, inputs.variables())?;
    if args.input.logs.is_empty() {
        return Err(CommandError::usage(
            "no log given\nhelp: pass one or more files",
        ));
    }

    // The spec reads its log while it loads, so each log needs a spec of its own.
    let actions = Mutex::new(BTreeSet::new());
    let check = |log: &Path| -> Result<LogReport, CommandError> {
        regular(log)?;
        let inputs = inputs
            .clone()
            .with_path(log.to_owned())
            .with_variable(&log_variable, &log.to_string_lossy());
        let spec = source.load_with_inputs(inputs)?;

        actions
            .lock()
            .expect("no worker has panicked")
            .extend(spec.action_names());
        Ok(check_log(&spec, log, &|line| {
            print_message(format_args!("{line}\n"))
        }))
    };

    let mut results = Results::new(args);
    check_each(args, &|| Ok(Box::new(&check)), &mut |report| {
        results.add(report, console)
    })?;

    let mut actions = actions.into_inner().expect("no worker has panicked");
    let missing = |reports: &[LogReport]| {
        for report in reports {
            actions.retain(|action| !report.actions.contains_key(action));
        }
        actions.into_iter().collect()
    };
    results.finish(missing, console)?;
    Ok(results.exit().into())
}

/// Rejects event-related options. `reason` explains why they have no effect.
pub(super) fn check_options(args: &ValidateArgs, reason: &str) -> Result<(), CommandError> {
    let options = [
        ("--log-format", args.input.log_format.is_some()),
        ("--skip-event", !args.input.skip_event.is_empty()),
        ("--order", args.input.order.is_some()),
        ("--unlogged", args.input.unlogged > 0),
    ];

    for (option, is_given) in options {
        if is_given {
            return Err(CommandError::usage(format!(
                "'{option}' has no effect, because {reason}"
            )));
        }
    }
    Ok(())
}

/// Returns the environment variable from which the trace spec takes the path of the log.
fn log_variable(text: &str, given: &[(String, String)]) -> Result<String, CommandError> {
    // The candidates are the names after `IOEnv.` that `--env` does not set.
    let mut unset = Vec::new();
    for rest in text.split("IOEnv.").skip(1) {
        let name = words(rest).next().expect("a split has a part");
        let is_given = given.iter().any(|(given, _)| given == name);
        if !is_given && !unset.contains(&name) {
            unset.push(name);
        }
    }

    // `JSON` is the usual name in trace specs.
    if unset.is_empty() || unset.contains(&"JSON") {
        return Ok("JSON".to_owned());
    }
    if let [name] = unset[..] {
        return Ok(name.to_owned());
    }

    // If there are several candidates, prefer a name such as `TRACE_PATH`.
    let mut likely = unset.clone();
    likely.retain(|name| {
        let name = name.to_uppercase();
        name.contains("TRACE") || name.contains("LOG")
    });
    if let [name] = likely[..] {
        return Ok(name.to_owned());
    }

    Err(CommandError::usage(format!(
        "the trace spec reads the environment variables {}, so it is not clear which one is the \
         log\nhelp: set the others with --env NAME=VALUE",
        unset.join(", ")
    )))
}
