//! Tells `replay` and `minimize` what has become of the failure that a file records.

use modelfuzz_engine::failure::Signature;
use modelfuzz_engine::regression::{self, Verdict};

use crate::error::sanitize;
use crate::schedule_files::Input;
use crate::{CommandError, Console, Exit, Outcome, Runner};

/// Tries to reproduce the recorded failure, and replaces the input's schedule with the result.
/// Returns `None` if the schedule is to run as written.
pub(crate) fn follow(
    input: &mut Input,
    runner: &mut Runner<'_>,
) -> Result<Option<regression::Outcome>, CommandError> {
    let Some(file) = &input.recorded else {
        return Ok(None);
    };
    let Some(stored) = file.stored_failure() else {
        return Ok(None);
    };

    // A failure that the options cut off or leave unchecked is not fixed.
    let options = input.settings.file_args(runner.target());
    if input.schedule != file.schedule
        || input.disabled.is_some()
        || selected_checks(&options) != selected_checks(&file.options)
    {
        return Ok(None);
    }

    let outcome = regression::check(runner, stored)?;
    input.schedule = outcome.schedule.clone();
    input.settings.options.max_choices = runner.options().max_choices;
    Ok(Some(outcome))
}

/// Returns the options that turn checks on or off.
pub(crate) fn selected_checks(options: &[String]) -> Vec<&String> {
    let selects = |option: &&String| *option == "--no-model" || option.starts_with("--oracles");
    options.iter().filter(selects).collect()
}

/// Prints the verdict after a replay that ended with `exit`, and returns the final exit code.
pub(crate) fn conclude(
    input: &Input,
    outcome: Option<&regression::Outcome>,
    exit: Exit,
    runner: &mut Runner<'_>,
    console: &mut Console<'_>,
) -> Outcome {
    let Some(then) = input.text_file().filter(|file| file.failure.is_some()) else {
        return Ok(exit);
    };

    if exit == Exit::Success && then.failure == Some(Signature::memory_leak().to_string()) {
        writeln!(
            console.err,
            "unknown: the recorded failure is a memory leak, which this command does not check\n\
             help: pass the input to `cargo fuzz run`"
        )?;
        return Ok(Exit::Unknown);
    }

    let target = runner.target();
    let system = runner.execution_mut().system_mut();
    let now = input.settings.repro_file(target, system, &input.schedule);
    if exit == Exit::Success && then.differs_only_in_processor(&now) {
        writeln!(
            console.err,
            "no longer applies: the recorded failure did not reproduce, but only the processor has \
             changed, so the bug is probably still there\n\
             help: replay on the recorded processor, or search again with `modelfuzz run`"
        )?;
        return Ok(Exit::Differs);
    }

    let Some(outcome) = outcome else {
        if exit == Exit::Success {
            writeln!(
                console.err,
                "note: the recorded failure did not occur, but the bug may remain; modelfuzz can \
                 only tell from an unedited `.txt` file with a `# choices` line, replayed in full \
                 with the same checks"
            )?;
        }
        return Ok(exit);
    };

    let exit = match (outcome.verdict, exit) {
        (Verdict::StillFails | Verdict::FailsDifferently, Exit::Failure)
        | (Verdict::Fixed, Exit::Success) => exit,
        (Verdict::NoLongerApplies, Exit::Success) => Exit::Differs,
        (_, Exit::Success | Exit::Failure) => {
            writeln!(
                console.err,
                "the system is not deterministic: the same schedule both passed and failed"
            )?;
            return Ok(Exit::Differs);
        }
        // The replay itself has no verdict.
        _ => return Ok(exit),
    };
    writeln!(console.err, "{}", sanitize(&outcome.text))?;
    Ok(exit)
}
