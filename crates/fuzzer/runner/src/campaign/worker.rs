//! A worker: one job that searches from the campaign's corpus for one round.

use std::ffi::OsString;
use std::fs;

use modelfuzz_core::schedule::Rng;
use modelfuzz_pipeline::corpus::{Contents, Entry, Rank, Reader};
use modelfuzz_tla::hash::stable64;

use super::Campaign;
use super::directory::CORPUS;
use super::state::State;
use super::worker_directory::WorkerDirectory;
use crate::child::Message;
use crate::files::no_temporary;
use crate::fuzz::artifacts::Artifacts;
use crate::fuzz::flags::project_dictionary;
use crate::fuzz::foreign_seeds::{self, Checked};
use crate::fuzz::jobs::{JobEvent, Jobs, Plan};
use crate::fuzz::shutdown;
use crate::schedule_files::list_corpus;
use crate::{CommandError, Console, Exit, Outcome};

/// A worker spends at most this fraction of a round on loading the corpus.
const LOAD_SHARE: f64 = 0.25;

/// Runs the worker with this index.
pub(super) fn run(campaign: &Campaign<'_>, index: u32, console: &mut Console<'_>) -> Outcome {
    shutdown::defer();
    let state = State::read(&campaign.directory)?;
    let round = state.next_round();

    // A worker that an engine restarts must not repeat its search.
    let mut earlier = WorkerDirectory::list(&campaign.directory, &state)?;
    earlier.retain(|other| (other.round, other.index) == (round, index));
    let key = format!("{} {round} {index} {}", campaign.args.seed, earlier.len());
    let mut rng = Rng::new(stable64(key.as_bytes()));

    let (directory, _lock) = WorkerDirectory::create(campaign, round, index)?;
    let result = select_seeds(campaign, &state, &mut rng)
        .and_then(|seeds| search(campaign, &directory, &seeds, &mut rng));
    result.inspect_err(|error| directory.end_with_error(error))?;

    if shutdown::is_requested() {
        directory.end(Some("a signal stopped it"))?;
        writeln!(console.out, "worker {index} was stopped in round {round}")?;
        return Ok(Exit::Interrupted);
    }

    directory.end(None)?;
    writeln!(console.out, "worker {index} has finished round {round}")?;
    Ok(Exit::Success)
}

/// Picks the schedules to load. If there are too many, each worker gets a sample of its own.
fn select_seeds(
    campaign: &Campaign<'_>,
    state: &State,
    rng: &mut Rng,
) -> Result<Vec<String>, CommandError> {
    let mut seeds = list_corpus(campaign.directory.argument(CORPUS))?;
    if let Some(root) = &campaign.args.project {
        let own = root.join("corpus").join(campaign.target.name());
        if own.is_dir() {
            seeds.extend(list_corpus(own)?);
        }
    }

    if let Some(name) = seeds.iter().map(Entry::name).find(|it| it.contains(',')) {
        return Err(CommandError::usage(format!(
            "libFuzzer cannot load the seed {name}; remove the comma from its name"
        )));
    }

    // The user's own schedules always run.
    let (mut seeds, own): (Vec<_>, Vec<_>) = seeds.into_iter().partition(|it| it.rank != Rank::Own);

    let micros = f64::from(campaign.args.seconds) * 1e6 * LOAD_SHARE;
    let limit = (micros / state.load_micros as f64).max(1.0) as usize;
    while seeds.len() > limit {
        seeds.swap_remove(rng.below(seeds.len()));
    }
    let paths = own.iter().chain(&seeds).map(|it| it.path.to_string_lossy());
    Ok(paths.map(String::from).collect())
}

/// Runs a job until the time is up. Its results stay in the worker's directory for the merge.
fn search(
    campaign: &Campaign<'_>,
    directory: &WorkerDirectory,
    seeds: &[String],
    rng: &mut Rng,
) -> Result<(), CommandError> {
    check_foreign_seeds(campaign, seeds)?;

    let arguments = job_arguments(campaign, directory, seeds)?;
    let mut jobs = Jobs::start(Plan {
        target: campaign.target,
        settings: &campaign.settings,
        artifacts: Artifacts::from_arguments(&arguments),
        arguments,
        count: 1,
        seed: Some(rng.within(1, i32::MAX as usize) as u32),
        seconds: Some(campaign.args.seconds),
        keeps_going: true,
        directory: Some(directory.path.clone()),
        writes_journals: true,
    })?;

    let mut result = Ok(());
    while let Some(event) = jobs.next_event()? {
        match event {
            JobEvent::Message(_, Message::Error(exit, text)) => {
                result = Err(CommandError::of_child(exit, text));
            }
            JobEvent::Lost(_, status) => {
                result = Err(CommandError::Internal(format!(
                    "the search ended with {status}"
                )));
            }
            JobEvent::Message(..) | JobEvent::Idle => {}
        }
    }
    result
}

/// Runs the seeds that ask for other settings. A campaign's bugs all share its own, so a failure here is an error.
fn check_foreign_seeds(campaign: &Campaign<'_>, seeds: &[String]) -> Result<(), CommandError> {
    let (target, settings) = (campaign.target, &campaign.settings);
    for entry in seeds.iter().map(Entry::new) {
        let Contents::Schedule(file) = (Reader { target, settings }).read(&entry)? else {
            continue;
        };
        let Some(own) = &file.own_settings else {
            continue;
        };

        let artifacts = tempfile::tempdir().map_err(no_temporary)?;
        let prefix = format!("{}/", artifacts.path().display());
        let reason = match foreign_seeds::check(target, &entry, own, &prefix)? {
            Checked::Passed => continue,
            Checked::Unknown(reason) => reason,
            Checked::Failed(it, _) => format!("fails with `{}`; replay it", it.signature),
        };
        return Err(CommandError::usage(format!("{} {reason}", entry.name())));
    }
    Ok(())
}

fn job_arguments(
    campaign: &Campaign<'_>,
    directory: &WorkerDirectory,
    seeds: &[String],
) -> Result<Vec<OsString>, CommandError> {
    let mut arguments = campaign.settings.to_args(campaign.target);
    arguments.extend([
        "--keep-going".to_owned(),
        format!("-artifact_prefix={}/", directory.path.display()),
        "-verbosity=0".to_owned(),
    ]);

    if let Some(runs) = campaign.args.runs {
        // libFuzzer also counts the empty input and the seeds, or a seed of its own.
        let loaded = 1 + seeds.len().max(1);
        arguments.push(format!("--runs={}", runs as usize + loaded));
    }
    if !seeds.is_empty() {
        let list = directory.path.join("seeds");
        fs::write(&list, seeds.join(","))
            .map_err(|error| CommandError::unwritable(&list, error))?;
        arguments.push(format!("-seed_inputs=@{}", list.display()));
    }

    let mut arguments = Vec::from_iter(arguments.into_iter().map(OsString::from));
    if let Some(root) = &campaign.args.project {
        arguments.extend(project_dictionary(root, campaign.target.name()));
    }
    Ok(arguments)
}
