//! Stores the workers' failures, and finds out which stored ones still occur.
//!
//! The first schedule with a signature is stored at once. A few more wait in the state for the
//! [minimiser](super::triage).

use std::collections::BTreeMap;

use modelfuzz_core::schedule::Schedule;
use modelfuzz_report::ReproFile;

use super::Campaign;
use super::directory::Directory;
use super::state::{State, StoredFailure};
use super::worker_directory::WorkerDirectory;
use crate::child_process::ChildRunner;
use crate::fuzz::keep_going::Failing;
use crate::fuzz::shutdown;
use crate::schedule_files::read_repro_file;
use crate::{CommandError, Needs};

/// The number of schedules with one signature that may wait for the minimiser.
pub(super) const MAX_WAITING: usize = 4;

/// Counts the workers' failures, and stores a schedule for each new signature.
pub(super) fn add(
    campaign: &Campaign<'_>,
    state: &mut State,
    workers: &[WorkerDirectory],
) -> Result<(), CommandError> {
    let round = state.next_round();
    let mut schedules: BTreeMap<String, Vec<Failing>> = BTreeMap::new();

    for worker in workers {
        let is_current = worker.version().is_none_or(|it| it == state.version);
        let (messages, lost) = worker.failures(&campaign.format)?;
        state.unrecorded_failures += lost;

        for message in messages {
            let sightings = state
                .signatures
                .entry(message.signature.clone())
                .or_default();
            sightings.count += message.failures;
            sightings.last_round = round;
            if is_current {
                sightings.recent_count += message.failures;
            }

            schedules
                .entry(message.signature)
                .or_default()
                .extend(message.failing);
        }
    }

    let template = template(campaign);
    for (signature, mut schedules) in schedules {
        // A schedule that lacks something that each stored one needs must fail in another way.
        let stored = Vec::from_iter(state.with_signature(&signature).cloned());
        schedules.sort_by_cached_key(|failing| {
            let is_covered = stored.iter().any(|it| failing.needs.includes(&it.needs));
            (is_covered, failing.needs.names().len(), failing.bytes.len())
        });
        schedules.dedup_by(|one, other| one.needs == other.needs);

        if !stored.iter().any(|failure| failure.reproduces) && !schedules.is_empty() {
            let first = schedules.remove(0);
            let file = template.clone().with_schedule(first.schedule());
            let file = file.with_signature(&signature);
            store(&campaign.directory, state, round, &file, first.needs)?;
        }

        let waiting = &mut state
            .signatures
            .get_mut(&signature)
            .expect("it was counted")
            .waiting;
        waiting.extend(spread(schedules));
        waiting.drain(..waiting.len().saturating_sub(MAX_WAITING));
    }
    Ok(())
}

/// Picks a few schedules from all over the list. Those at its end have the most faults, so they are
/// the likeliest to show a bug that needs more than a stored one.
fn spread(schedules: Vec<Failing>) -> Vec<Failing> {
    let step = schedules.len().div_ceil(MAX_WAITING).max(1);
    schedules.into_iter().step_by(step).collect()
}

/// Returns a text file without choices.
pub(super) fn template(campaign: &Campaign<'_>) -> ReproFile {
    let Campaign {
        target, settings, ..
    } = campaign;
    let mut file = ReproFile::new(*target, &settings.options, &Schedule::default());
    file.options = settings.file_args(*target);
    file
}

/// Writes a new failure's file, and adds it to the state.
pub(super) fn store<'a>(
    directory: &Directory,
    state: &'a mut State,
    round: usize,
    file: &ReproFile,
    needs: Needs,
) -> Result<&'a mut StoredFailure, CommandError> {
    state.last_id += 1;
    let failure = StoredFailure {
        id: state.last_id,
        signature: file.failure.clone().expect("the file has a signature"),
        needs,
        first_round: round,
        turns: 0,
        cause: None,
        reproduces: true,
        doubt: None,
        fixed_in: None,
    };

    directory.write(&failure.file(), file.text().as_bytes())?;

    // A flaky failure would otherwise get another entry in every round.
    state
        .failures
        .retain(|old| old.signature != failure.signature || old.reproduces || old.cause.is_some());
    state.failures.push(failure);
    Ok(state.failures.last_mut().expect("it was just added"))
}

/// Stores a schedule that has turned out to fail with another signature than expected, unless that
/// signature already has one. A change that only alters a bug's symptom has not fixed it.
pub(super) fn store_other_symptom(
    directory: &Directory,
    state: &mut State,
    file: &ReproFile,
) -> Result<(), CommandError> {
    let signature = file.failure.as_ref().expect("the file has a signature");
    if state
        .with_signature(signature)
        .any(|stored| stored.reproduces)
    {
        return Ok(());
    }

    let round = state.rounds.len();
    let sightings = state.signatures.entry(signature.clone()).or_default();
    sightings.count += 1;
    sightings.recent_count += 1;
    sightings.last_round = round;

    let needs = Needs::of(&file.schedule.0, &file.text_format);
    store(directory, state, round, file, needs).map(drop)
}

/// Finds out which stored schedules still fail.
pub(super) fn replay_all(campaign: &Campaign<'_>, state: &mut State) -> Result<(), CommandError> {
    // The user may have removed an operation that a schedule calls.
    let read = |failure: &StoredFailure| {
        read_repro_file(&campaign.directory.path(failure.file()), &campaign.format)
    };
    let stored = Vec::from_iter(state.failures.iter().map(read));
    let schedules = Vec::from_iter(stored.iter().flatten().map(|file| file.schedule.clone()));

    let outcomes = ChildRunner::new(campaign.target, &campaign.settings, None).run_all(&schedules);
    // Ctrl-C also reaches the child and its servers, so the outcomes mean nothing.
    if shutdown::is_requested() {
        return Ok(());
    }
    let Some(outcomes) = outcomes? else {
        let message = "the process that replays the stored failures did not start";
        return Err(CommandError::Internal(message.to_owned()));
    };

    let mut outcomes = outcomes.into_iter();
    let mut other_symptoms = Vec::new();
    for (failure, file) in state.failures.iter_mut().zip(stored) {
        let Some(file) = file else {
            failure.reproduces = false;
            failure.doubt = Some("its file is invalid for this setup".to_owned());
            continue;
        };
        let outcome = outcomes.next().expect("every schedule has an outcome");
        if outcome.was_killed {
            continue;
        }

        let signature = outcome.failure.map(|failed| failed.signature.to_string());
        failure.reproduces = signature.as_ref() == Some(&failure.signature);

        // An unrelated change can make a schedule miss its bug, so only `replay` can tell.
        let is_fixed = failure.fixed_in.as_ref() == Some(&state.version) && !state.is_outdated;
        failure.doubt = (!failure.reproduces && !is_fixed)
            .then(|| "the next `--merge` will check whether it is fixed".to_owned());

        if let Some(signature) = signature.filter(|_| !failure.reproduces) {
            let file = template(campaign).with_schedule(file.schedule);
            other_symptoms.push(file.with_signature(&signature));
        }
    }

    for file in other_symptoms {
        store_other_symptom(&campaign.directory, state, &file)?;
    }
    state.write(&campaign.directory)
}
