//! Tells `replay` and `minimize` what has become of the failure that a file records.

use modelfuzz_engine::verdict::{Ledger, Scope};
use modelfuzz_report::regression::{self, Unrecorded, Verdict};

use crate::error::sanitize;
use crate::input::Input;
use crate::schedule_files::is_unrecorded_artifact;
use crate::{CommandError, Console, Exit, Outcome, ReproFile, Runner};

/// Follows the name of a schedule that should fail, but passes.
pub(crate) const DOES_NOT_FAIL: &str =
    "does not fail with these options; pass the options with which the failure was found";

/// Decides what `replay` would say about a schedule that passes as written. If its recorded failure
/// occurs in a variation, that replaces the input's schedule.
pub(crate) fn revisit(
    input: &mut Input,
    runner: &mut Runner<'_>,
    console: &mut Console<'_>,
) -> Outcome {
    let outcome = follow(input, runner)?;
    let exit = crate::replay::exit(runner.run(&input.schedule, &mut ())?.as_ref());
    conclude(input, outcome.as_ref(), exit, runner, console)
}

/// Sends the result of [`revisit`] to a campaign's merge.
#[cfg(target_os = "linux")]
pub(crate) fn send_recheck(
    target: &dyn modelfuzz_core::Target,
    args: &crate::ExecutionArgs,
    path: &str,
    recorded_options: Vec<String>,
    console: &mut Console<'_>,
) -> Result<(), CommandError> {
    use crate::child::{Message, send};

    let mut input = Input::read(target, path, args, console)?;
    input
        .recorded
        .as_mut()
        .expect("the merge writes text")
        .options = recorded_options;
    let runner = &mut input.runner(target, console)?;
    let exit = revisit(&mut input, runner, console)?;

    let mut failing = None;
    if exit == Exit::Failure {
        failing = Some(
            input
                .settings
                .record(runner, &input.schedule, false)?
                .file
                .text(),
        );
    }
    send(&Message::Rechecked(exit, failing))
}

/// Tries to reproduce the recorded failure, and replaces the input's schedule with the result.
/// Returns `None` if the schedule is to run as written.
pub(crate) fn follow(
    input: &mut Input,
    runner: &mut Runner<'_>,
) -> Result<Option<regression::Outcome>, CommandError> {
    let Some(file) = input.text_file() else {
        return Ok(None);
    };
    let Some(mut stored) = file.stored_failure() else {
        return Ok(None);
    };

    // A failure that the options cut off is not fixed.
    let format = &input.text_format;
    if !format.are_equivalent(&input.schedule, &file.schedule) || input.disabled.is_some() {
        return Ok(None);
    }

    let now = input.settings.repro_file(runner, &input.schedule);
    stored.setup.has_same_system = file.has_same_system(&now);
    stored.setup.has_other_clients = file.has_other_clients(&now);

    let outcome = regression::check(runner, stored)?;
    input.schedule = outcome.schedule.clone();
    input.settings.options.max_choices = runner.options().max_choices;
    Ok(Some(outcome))
}

/// Prints the verdict after a replay that ended with `exit`, and returns the final exit code.
pub(crate) fn conclude(
    input: &Input,
    outcome: Option<&regression::Outcome>,
    exit: Exit,
    runner: &mut Runner<'_>,
    console: &mut Console<'_>,
) -> Outcome {
    let then = input.text_file().filter(|file| file.failure.is_some());
    if exit == Exit::Success
        && let Some(then) = then
        && then.differs_only_in_processor(&input.settings.repro_file(runner, &input.schedule))
    {
        console.explain(
            "no longer applies: the recorded failure did not reproduce, but only the processor has \
             changed, so the bug is probably still there\n\
             help: replay on the recorded processor, or search again with `modelfuzz run`",
        )?;
        return Ok(Exit::Differs);
    }

    let Some(outcome) = outcome else {
        if exit == Exit::Success
            && let Some(text) = missing_evidence(input, runner)?
        {
            console.explain(text)?;
            return Ok(Exit::Unknown);
        }
        if exit == Exit::Success
            && input
                .recorded
                .as_ref()
                .is_some_and(ReproFile::is_hand_written)
            && let Some(problem) = runner.impossible_choice(&input.schedule)?
        {
            let path = &input.path;
            return Err(CommandError::usage(format!(
                "there is no verdict for {path}: {problem}"
            )));
        }
        return Ok(exit);
    };

    let exit = match (outcome.verdict, exit) {
        (Verdict::StillFails | Verdict::FailsDifferently, Exit::Failure)
        | (Verdict::Fixed, Exit::Success) => exit,
        (Verdict::NoLongerApplies, Exit::Success) => Exit::Differs,
        (Verdict::Unchecked, Exit::Success) => Exit::Unknown,
        (_, Exit::Success | Exit::Failure) => {
            console.explain(
                "the system is not deterministic: the same schedule both passed and failed",
            )?;
            return Ok(Exit::Differs);
        }
        // The replay itself has no verdict.
        _ => return Ok(exit),
    };
    console.explain(sanitize(&outcome.text))?;
    Ok(exit)
}

/// Explains why a schedule that has passed as written proves nothing, if that is so.
fn missing_evidence(
    input: &Input,
    runner: &mut Runner<'_>,
) -> Result<Option<String>, CommandError> {
    Ok(match flaw_of_file(input) {
        Some(flaw) => Some(flaw),
        None => runner.evidence(&input.schedule)?.unknown(Scope::Schedules),
    })
}

/// Like [`missing_evidence`], for the only execution of a schedule.
pub(crate) fn missing_evidence_once(input: &Input, ledger: &Ledger) -> Option<String> {
    if input.text_file().is_some_and(|file| file.failure.is_some()) {
        let text = "unknown: the recorded failure does not occur in this execution\n\
                    help: to look for evidence of a fix, replay without --once and --break-at";
        return Some(text.to_owned());
    }
    flaw_of_file(input).or_else(|| ledger.unknown(Scope::Schedules))
}

/// Explains why no passing execution of this file would prove anything, if that is so.
fn flaw_of_file(input: &Input) -> Option<String> {
    let then = input.text_file().filter(|file| file.failure.is_some());

    // A text file means all its choices, whereas a fuzz run also ignores the end of a long input.
    let written = input.text_file().map_or(0, |file| file.schedule.0.len());
    let is_cut_off = input.schedule.0.len() < written || then.is_some() && input.disabled.is_some();

    let is_artifact = is_unrecorded_artifact(input.path.as_ref(), input.text_file().is_some());

    if is_cut_off {
        Some("unknown: the options keep a part of the schedule from running\n".to_owned())
    } else if then.is_some() {
        Some(Unrecorded::Finding.explanation())
    } else if input.has_outdated_recording {
        let text = "unknown: the input no longer decodes to the schedule that failed\n\
                    help: replay the text file beside it\n";
        Some(text.to_owned())
    } else if is_artifact {
        Some(Unrecorded::Artifact.explanation())
    } else {
        None
    }
}
