//! The merge, which turns the results of all dead workers into the next round's state.
//!
//! It only adds files until the new state is durable, and deletes afterwards. A merge that is killed
//! or runs out of space can therefore simply run again.

use std::collections::BTreeSet;
use std::time::Duration;

use modelfuzz_core::Runtime;
use modelfuzz_engine::prune::default_budget;
use modelfuzz_pipeline::corpus::Unchecked;
use modelfuzz_report::{counted, join_options};

use super::corpus::CorpusMerge;
use super::directory::{CORPUS, DRAFTS, WORKERS};
use super::state::{LostWorker, Round, State};
use super::worker_directory::{Setup, WorkerDirectory, WorkerResults, hash_binary};
use super::{Campaign, failures, report};
use crate::fuzz::shutdown;
use crate::fuzz::verdict::{Evidence, hash_setup};
use crate::{Activity, CommandError, Console, Runner, log};

/// Merges a round with `expected` workers, minimises for at most `limit`, and writes the report.
pub(super) fn run(
    campaign: &Campaign<'_>,
    expected: Option<u32>,
    limit: Duration,
    console: &mut Console<'_>,
) -> Result<(), CommandError> {
    let directory = &campaign.directory;
    shutdown::defer_once();

    let Some(_lock) = directory.lock("merge.lock")? else {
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

    // Repeating a merge adds no round, but an earlier round must not pass for the expected one.
    state.lacks_results = dead.is_empty() && expected.is_some();
    state.running_workers = alive.len();
    if !dead.is_empty() {
        let _activity = Activity::start("merging");
        add_lost_workers(&mut state, &dead, &alive, expected.unwrap_or(0));
        add_round(campaign, &mut state, &dead)?;
    }

    state.is_outdated = is_outdated(campaign, &state)?;
    state.write(directory)?;

    // Minimising takes long, and the user should not have to wait for a first report.
    report::write(campaign, &state)?;
    let result = failures::triage(campaign, &mut state, limit);
    report::write(campaign, &state)?;
    result?;
    clean_up(campaign, &state)
}

/// Returns whether the evidence is about other code than a worker would test now.
fn is_outdated(campaign: &Campaign<'_>, state: &State) -> Result<bool, CommandError> {
    let Some(evidence) = &state.evidence else {
        return Ok(false);
    };
    let Campaign {
        target, settings, ..
    } = campaign;

    // Only a running server shows which programs it uses.
    let mut file = settings.template(*target);
    if target.description().runtime == Runtime::Processes {
        let mut runner = Runner::new(*target, &settings.options)?;
        file = settings.repro_file(&mut runner, &file.schedule);
    }

    let binary = hash_binary().map_err(|error| CommandError::Internal(error.to_string()))?;
    Ok(binary != state.setup.binary
        || hash_setup(&file, &campaign.profile) != evidence.setup
        || evidence.has_changed_file())
}

/// Removes what the last merge has committed or abandoned.
fn clean_up(campaign: &Campaign<'_>, state: &State) -> Result<(), CommandError> {
    let directory = &campaign.directory;
    for name in &state.merged_workers {
        directory.remove(&format!("{WORKERS}/{name}"))?;
    }

    directory.remove(DRAFTS)?;
    directory.create(DRAFTS).map(drop)
}

/// Checks that the merge would replay the failures as the workers have run them. Some workers may be
/// left over from an earlier start with other options.
fn check_options(campaign: &Campaign<'_>, workers: &[WorkerResults]) -> Result<(), CommandError> {
    let own = &campaign.replay_options;
    let setups = Vec::from_iter(workers.iter().flat_map(|worker| &worker.setup));

    match setups.last() {
        Some(other) if setups.iter().all(|it| it.replay_options != *own) => {
            Err(CommandError::usage(format!(
                "the workers ran with other options than this merge\n\
                 help: pass the same options: `{}`",
                join_options(&other.options)
            )))
        }
        _ => Ok(()),
    }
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
    let results = Vec::from_iter(workers.iter().map(|it| it.results(&campaign.format)));
    check_options(campaign, &results)?;

    let mut round = count_executions(workers);
    let mut corpus = CorpusMerge::new(directory)?;

    let evidence = state.evidence.as_ref();
    if let Some((version, setup)) = newest_version(campaign, &results)
        && (version != state.version || evidence.is_some_and(Evidence::has_changed_file))
    {
        start_version(state, version, setup);
        corpus.forget_features();
    }

    let is_uniform = results
        .iter()
        .all(|it| it.setup.as_ref() == Some(&state.setup));
    if is_uniform {
        corpus.removable.clone_from(&state.own_schedules);
    }

    for worker in workers {
        corpus.add_worker(worker)?;
        round.errors += usize::from(worker.has_error());
    }

    round.has_evidence = add_evidence(state, &results);
    failures::add(campaign, state, results)?;

    let start = state.rounds.iter().map(|round| round.millis).sum::<u64>();
    for [millis, features] in corpus.growth(round.millis) {
        state.growth.push([start + millis, features]);
    }

    // Until a worker has loaded the corpus, assume that this is twice as slow as searching.
    let average = (1000 * round.millis * workers.len() as u64).checked_div(round.executions);
    state.load_micros = match (corpus.load_micros(), state.load_micros) {
        (Some(measured), _) => measured,
        (None, 0) => 2 * average.unwrap_or(0),
        (None, earlier) => earlier,
    };

    let budget = default_budget(campaign.target.description().runtime);
    let merged = corpus.write(directory, budget)?;
    for name in &merged.redundant {
        state.own_schedules.remove(name);
    }
    state.own_schedules.extend(merged.added);

    round.features = merged.features;
    round.corpus = merged.schedules - merged.redundant.len();
    state.rounds.push(round);
    state.merged_workers = Vec::from_iter(workers.iter().map(|worker| worker.name.clone()));
    state.write(directory)?;

    for name in merged.redundant {
        directory.remove(&format!("{CORPUS}/{name}"))?;
    }
    clean_up(campaign, state)
}

/// Adds what the workers have checked with the current version, and returns whether there is any.
fn add_evidence(state: &mut State, workers: &[WorkerResults]) -> bool {
    if let Some(evidence) = &mut state.evidence {
        evidence.skipped_inputs.clear();
        evidence.unchecked = Unchecked::default();
    }

    let mut new = Vec::new();
    for worker in workers {
        if worker.version().as_ref() == Some(&state.version) {
            new.extend(worker.evidence.clone().filter(|it| !it.has_changed_file()));
        }
    }

    let has_new = !new.is_empty();
    state.evidence = Evidence::combine(state.evidence.take().into_iter().chain(new));
    has_new
}

/// Returns what the newest worker with the merge's options has tested. Older workers may be left over
/// from a campaign that was killed before the code changed.
fn newest_version(campaign: &Campaign<'_>, workers: &[WorkerResults]) -> Option<(String, Setup)> {
    let own = &campaign.replay_options;
    let mut workers = Vec::from_iter(workers);
    workers.sort_by_key(|worker| worker.start);

    workers.iter().rev().find_map(|worker| {
        let setup = worker
            .setup
            .clone()
            .filter(|it| it.replay_options == *own)?;
        Some((worker.version()?, setup))
    })
}

/// Discards the evidence about other code. The failures stay until they no longer reproduce.
fn start_version(state: &mut State, version: String, setup: Setup) {
    if setup.options != state.setup.options {
        state.own_schedules.clear();
    }

    (state.version, state.setup) = (version, setup);
    state.evidence = None;
    state.unrecorded_failures = 0;
    for history in state.histories.values_mut() {
        history.fixed_in = None;
    }
    for recent in state.recent.values_mut() {
        recent.count = 0;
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
