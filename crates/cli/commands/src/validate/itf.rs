//! Checks ITF traces, which contain states rather than events.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use modelfuzz_runner::{CommandError, Console};
use modelfuzz_validate::{LogReport, check_itf};

use super::logs::{check_paths, open};
use super::output::Results;
use super::trace_spec::check_options;
use super::{Checker, ValidateArgs, check_each, note_properties};
use crate::Ended;
use crate::spec_source::SpecSource;

/// Returns whether a file looks like an ITF trace, judging by its name or first bytes.
pub(super) fn is_trace(path: &Path) -> bool {
    if path.to_string_lossy().ends_with(".itf.json") {
        return true;
    }

    // A pipe can be read only once.
    if !path.is_file() {
        return false;
    }

    // An unreadable file is reported later, when it is checked as a log.
    let mut start = Vec::new();
    let result = File::open(path).and_then(|file| file.take(64).read_to_end(&mut start));
    start.retain(|byte| !byte.is_ascii_whitespace());
    result.is_ok() && start.starts_with(b"{\"#meta\":")
}

/// Runs the command for traces.
pub(super) fn run(args: &ValidateArgs, source: &SpecSource, console: &mut Console<'_>) -> Ended {
    check_options(args, "an ITF trace contains states rather than events")?;
    check_paths(&args.input.logs)?;

    let spec = source.load()?;
    note_properties(&spec, console)?;

    // Threads cannot share a spec, so each thread loads its own.
    let new_checker = || -> Result<Checker<'_>, CommandError> {
        let spec = source.load()?;
        Ok(Box::new(move |path| {
            Ok(check_itf(&spec, open(path)?, args.max_steps))
        }))
    };
    let mut results = Results::new(args);
    check_each(args, &new_checker, &mut |report| {
        results.add(report, console)
    })?;

    let missing = |reports: &[LogReport]| {
        let mut actions = spec.action_names();
        for report in reports {
            actions.retain(|action| !report.actions.contains_key(action));
        }
        actions
    };
    results.finish(missing, console)?;
    Ok(results.exit().into())
}
