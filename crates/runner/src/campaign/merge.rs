//! The merge, which turns the results of all dead workers into the next round's state.
//!
//! It only adds files until the new state is durable, and deletes afterwards. A merge that is killed
//! or runs out of space can therefore simply run again.

use std::collections::BTreeSet;
use std::time::Duration;

use modelfuzz_report::counted;

use super::corpus::CorpusMerge;
use super::directory::{DRAFTS, WORKERS, try_lock};
use super::state::{LostWorker, Round, State};
use super::worker::WorkerDirectory;
use super::{Campaign, report, triage};
use crate::fuzz::shutdown;
use crate::fuzz::verdict::Evidence;
use crate::{Activity, CommandError, Console, log};

/// Merges a round with `expected` workers, minimises for at most `limit`, and writes the report.
pub(super) fn run(
    campaign: &Campaign<'_>,
    expected: Option<u32>,
    limit: Duration,
    console: &mut Console<'_>,
) -> Result<(), CommandError> {
    let directory = &campaign.directory;
    shutdown::defer_once();

    let path = directory.path("merge.lock");
    let lock = try_lock(&path).map_err(|error| CommandError::unwritable(&path, error))?;
    let Some(_lock) = lock else {
        return Err(CommandError::usage(format!(
            "another merge is running in {}; wait for it to finish",
            directory.root().display()
        )));
    };

    let mut state = State::read(directory)?;
    clean_up(campaign, &state)?;

    let (alive, dead): (Vec<_>, Vec<_>) = WorkerDirectory::list(directory, &state)?
        .into_iter()
        .partition(WorkerDirectory::is_alive);
    if !alive.is_empty() {
        let count = counted(alive.len(), "running worker");
        writeln!(console.err, "note: leaving {count} to the next merge")?;
    }

    // A round whose workers never started must show up as well.
    if !dead.is_empty() || expected.is_some() && alive.is_empty() {
        let _activity = Activity::start("merging");
        add_lost_workers(&mut state, &dead, &alive, expected.unwrap_or(0));
        add_round(campaign, &mut state, &dead)?;
    }

    // Minimising takes long, and the user should not have to wait for a first report.
    report::write(campaign, &state)?;
    let result = triage::run(campaign, &mut state, limit);
    report::write(campaign, &state)?;
    result?;
    clean_up(campaign, &state)
}

/// Removes what the last merge has committed or abandoned.
fn clean_up(campaign: &Campaign<'_>, state: &State) -> Result<(), CommandError> {
    let directory = &campaign.directory;
    for name in &state.merged_workers {
        directory.remove(&format!("{WORKERS}/{name}"))?;
    }

    directory.remove(DRAFTS)?;
    let drafts = directory.path(DRAFTS);
    std::fs::create_dir_all(&drafts).map_err(|error| CommandError::unwritable(&drafts, error))
}

fn add_lost_workers(
    state: &mut State,
    dead: &[WorkerDirectory],
    alive: &[WorkerDirectory],
    expected: u32,
) {
    let round = state.next_round();
    for worker in dead {
        state
            .lost_workers
            .extend(worker.loss().map(|reason| LostWorker {
                round,
                index: worker.index,
                reason,
            }));
    }

    let started = BTreeSet::from_iter(dead.iter().chain(alive).map(|worker| worker.index));
    for index in (0..expected).filter(|index| !started.contains(index)) {
        state.lost_workers.push(LostWorker {
            round,
            index,
            reason: "it never started, or its results did not arrive".to_owned(),
        });
    }
}

/// Merges the workers' results, and commits them.
fn add_round(
    campaign: &Campaign<'_>,
    state: &mut State,
    workers: &[WorkerDirectory],
) -> Result<(), CommandError> {
    let directory = &campaign.directory;
    let mut round = count_executions(workers);
    let mut corpus = CorpusMerge::new(directory)?;

    let logs = Vec::from_iter(workers.iter().flat_map(WorkerDirectory::logs));
    if let Some(evidence) = Evidence::receive(logs.iter().map(|log| &**log)) {
        let binary = workers.last().map(WorkerDirectory::binary_hash);
        let version = format!("{} {}", binary.unwrap_or_default(), evidence.setup);
        if version != state.version {
            start_version(state, version);
            corpus.forget_features();
        }

        round.has_evidence = true;
        match &mut state.evidence {
            Some(all) => all.merge(evidence),
            None => state.evidence = Some(evidence),
        }
    }

    for worker in workers {
        corpus.add_worker(worker)?;
    }
    triage::add_failures(campaign, state, workers)?;

    let start = state.rounds.iter().map(|round| round.millis).sum::<u64>();
    for [millis, features] in corpus.growth(round.millis) {
        state.growth.push([start + millis, features]);
    }

    // Until a worker has loaded the corpus, assume that this is three times as slow as searching.
    let average = (1000 * round.millis * workers.len() as u64).checked_div(round.executions);
    state.load_micros = match (corpus.load_micros(), state.load_micros) {
        (Some(measured), _) => measured,
        (None, 0) => 3 * average.unwrap_or(0),
        (None, earlier) => earlier,
    };

    let merged = corpus.write(directory)?;
    (round.features, round.corpus) = (merged.features, merged.schedules);
    state.rounds.push(round);
    state.merged_workers = Vec::from_iter(workers.iter().map(|worker| worker.name.clone()));
    state.write(directory)?;

    for name in merged.redundant {
        directory.remove(&name)?;
    }
    clean_up(campaign, state)
}

/// Discards the evidence about other code. The failures stay until they no longer reproduce.
fn start_version(state: &mut State, version: String) {
    state.version = version;
    state.evidence = None;
    for sightings in state.signatures.values_mut() {
        sightings.recent_count = 0;
    }
}

/// Sums up the last log entries of all workers.
pub(super) fn count_executions(workers: &[WorkerDirectory]) -> Round {
    let mut round = Round {
        workers: workers.len(),
        ..Round::default()
    };

    for worker in workers {
        let mut millis = 0;
        for sample in worker.logs().iter().filter_map(|it| log::last_sample(it)) {
            millis += sample.millis;
            round.executions += sample.executions;
            round.new_executions += sample.planned;
        }
        round.millis = round.millis.max(millis);
    }
    round
}
