//! Passes the workers' failures to the bug store, and finds out which stored ones still occur.

use std::time::{Duration, Instant};

use modelfuzz_core::Runtime;
use modelfuzz_report::ReproFile;

use super::Campaign;
use super::directory::{DRAFTS, REPORT};
use super::state::{History, State, failure_file, replay_page};
use super::worker_directory::WorkerResults;
use crate::bugs::triage::{Policy, Triage};
use crate::bugs::{BugStore, Failing, Sighting, Storage, StoredFailure};
use crate::child::executions::ChildRunner;
use crate::child::{Finished, Message, Task, TaskRunner};
use crate::fuzz::shutdown;
use crate::schedule_files::read_repro_file;
use crate::{Activity, CommandError, Exit};

const NOT_RECHECKED: &str = "the next `--merge` will check whether it is fixed";

/// Counts the workers' failures, and stores a schedule for each new signature.
pub(super) fn add(
    campaign: &Campaign<'_>,
    state: &mut State,
    workers: Vec<WorkerResults>,
) -> Result<(), CommandError> {
    let round = state.next_round();
    let mut all = Vec::new();

    for worker in workers {
        let is_current = worker.version().is_none_or(|it| it == state.version);
        state.unrecorded_failures += worker.unrecorded_failures;

        for sighting in worker.sightings {
            let recent = state.recent.entry(sighting.stored_signature()).or_default();
            recent.last_round = round;
            if is_current {
                recent.count += sighting.count;
            }

            // The worker's files are about to be removed.
            all.push(Sighting {
                file: None,
                ..sighting
            });
        }
    }

    // The first schedule with a signature is stored, so it should come with an explanation.
    let size = |failing: &Failing| (failing.needs.names().len(), failing.bytes.len());
    all.sort_by_cached_key(|sighting| {
        (
            sighting.report.is_none(),
            sighting.failing.as_ref().map(size),
        )
    });

    let template = campaign.settings.template(campaign.target);
    let mut store = state.bugs.clone();
    let mut files = Files {
        campaign,
        state,
        round,
    };
    for sighting in all {
        store.add(sighting, &template, &mut files)?;
    }
    state.bugs = store;
    Ok(())
}

/// Replays the stored failures, and minimises with all cores until `limit` has passed.
#[expect(clippy::disallowed_methods, reason = "the user limits the time")]
pub(super) fn triage(
    campaign: &Campaign<'_>,
    state: &mut State,
    limit: Duration,
) -> Result<(), CommandError> {
    if state.bugs.failures.is_empty() || shutdown::is_requested() {
        return Ok(());
    }

    let mut store = state.bugs.clone();
    let round = state.rounds.len();
    let mut files = Files {
        campaign,
        state,
        round,
    };

    let activity = Activity::start("replaying the stored failures");
    files.replay_all(&mut store)?;
    let policy = Policy {
        deadline: Some(Instant::now() + limit),
        is_parallel: true,
        normalizes: true,
        writes_pages: true,
        ..Policy::default()
    };
    files.recheck_all(&mut store, policy)?;
    drop(activity);

    Triage::new(campaign.target, &campaign.settings, policy).run(&mut store, &mut files)
}

/// The `failures` directory, and the state that describes it.
struct Files<'a> {
    campaign: &'a Campaign<'a>,
    state: &'a mut State,
    /// The round to which new failures belong.
    round: usize,
}

impl Storage for Files<'_> {
    fn save(&mut self, failure: &mut StoredFailure, file: &ReproFile) -> Result<(), CommandError> {
        self.history(failure);
        self.campaign
            .directory
            .write_durably(&failure_file(failure), file.text().as_bytes())
    }

    fn save_page(&mut self, failure: &mut StoredFailure, html: &str) -> Result<(), CommandError> {
        let name = format!("{REPORT}/{}", replay_page(failure));
        self.campaign.directory.write(&name, html.as_bytes())
    }

    fn commit(&mut self, store: &BugStore) -> Result<(), CommandError> {
        self.state.bugs.clone_from(store);
        self.state.write(&self.campaign.directory)
    }
}

impl Files<'_> {
    /// Returns a failure's history, and starts it if the failure is new.
    fn history(&mut self, failure: &StoredFailure) -> &mut History {
        self.state
            .histories
            .entry(failure.id)
            .or_insert_with(|| History {
                first_round: self.round,
                doubt: Some(NOT_RECHECKED.to_owned()),
                fixed_in: None,
            })
    }

    /// Returns `None` if the user has removed the file, or an operation that it calls.
    fn read(&self, failure: &StoredFailure) -> Option<ReproFile> {
        let path = self.campaign.directory.path(failure_file(failure));
        read_repro_file(&path, &self.campaign.format)
    }

    /// Returns whether the last round has found a failure with the current code, and nothing has touched
    /// its schedule since.
    fn is_fresh(&mut self, failure: &StoredFailure) -> bool {
        let recent = self.state.recent.get(&failure.signature);
        let is_current = !self.state.is_outdated && recent.is_some_and(|it| it.count > 0);

        let format = &self.campaign.format;
        let is_untouched = failure.failing.turns == 0
            && self.read(failure).is_some_and(|file| {
                format.are_equivalent(&file.schedule, &failure.failing.schedule())
            });

        is_current
            && is_untouched
            && failure.reproduces
            && self.history(failure).first_round == self.round
    }

    /// Finds out which stored schedules still fail as they are written.
    fn replay_all(&mut self, store: &mut BugStore) -> Result<(), CommandError> {
        let Campaign {
            target, settings, ..
        } = self.campaign;

        // A server's failure can take minutes, and the minimiser is about to confirm the new ones.
        let mut failures = Vec::from_iter(&mut store.failures);
        if target.description().runtime == Runtime::Processes {
            failures.retain(|failure| !self.is_fresh(failure));
        }

        let stored = Vec::from_iter(failures.iter().map(|it| self.read(it)));
        let schedules = Vec::from_iter(stored.iter().flatten().map(|file| file.schedule.clone()));

        let outcomes = ChildRunner::new(*target, settings, None).run_all(&schedules);
        // Ctrl-C also reaches the child and its servers, so the outcomes mean nothing.
        if shutdown::is_requested() {
            return Ok(());
        }

        let version = self.state.current_version();
        let template = settings.template(*target);
        let mut outcomes = outcomes?.into_iter();
        let mut other_symptoms = Vec::new();

        for (failure, file) in failures.into_iter().zip(stored) {
            let history = self.history(failure);
            let Some(file) = file else {
                failure.reproduces = false;
                history.doubt = Some("its file is invalid for this setup".to_owned());
                continue;
            };
            let outcome = outcomes.next().expect("every schedule has an outcome");
            if outcome.was_killed {
                continue;
            }

            // The binary form changes with the order of the operations.
            failure.failing.bytes = file.schedule.to_bytes();
            failure.failing.is_fatal = outcome.failure.as_ref().is_some_and(|it| it.is_fatal);
            failure.reproduces = false;

            if let Some(failed) = outcome.failure {
                let now = template.clone().with_schedule(file.schedule);
                let now = now.with_signature(&failed.signature);
                failure.reproduces = failure.is_in(&now);
                history.fixed_in = None;
                other_symptoms.push((now, failed.is_fatal));
            }

            // An unrelated change can make a schedule miss its bug, so only a recheck can tell.
            let is_fixed = version.is_some() && history.fixed_in == version;
            history.doubt = (!is_fixed).then(|| NOT_RECHECKED.to_owned());
        }

        for (file, is_fatal) in other_symptoms {
            store.add_other_symptom(&file, is_fatal, self)?;
        }
        self.commit(store)
    }

    /// Decides, as `replay` would, whether the failures that no longer reproduce are fixed.
    fn recheck_all(&mut self, store: &mut BugStore, policy: Policy) -> Result<(), CommandError> {
        let campaign = self.campaign;
        let (mut tasks, mut subjects) = (Vec::new(), Vec::new());

        for failure in store.failures.iter().filter(|it| !it.reproduces) {
            if self.history(failure).doubt.is_some()
                && let Some(mut file) = self.read(failure)
            {
                let draft = format!("{DRAFTS}/{}", failure.id);
                let recorded_options = std::mem::take(&mut file.options);
                campaign.directory.write(&draft, file.text().as_bytes())?;

                tasks.push(Task::Recheck {
                    path: campaign.directory.argument(&draft),
                    choices: file.schedule.0.len(),
                    recorded_options,
                });
                subjects.push((failure.id, file));
            }
        }

        // This search cannot be resumed, so with a deadline it might never finish on a slow server.
        let mut runner = TaskRunner::new(campaign.target, &campaign.settings);
        (runner.processes, runner.must_stop) = (policy.processes(), &shutdown::is_requested);

        runner.run_all(&tasks, |index, child| {
            if shutdown::is_requested() {
                return Ok(());
            }
            let (id, file) = &subjects[index];
            self.accept_recheck(store, *id, file, child)?;
            self.commit(store)
        })
    }

    /// Records a recheck's result. A variation that still fails replaces the schedule.
    fn accept_recheck(
        &mut self,
        store: &mut BugStore,
        id: u32,
        recorded: &ReproFile,
        mut child: Finished,
    ) -> Result<(), CommandError> {
        if let Some(error @ CommandError::Internal(_)) = child.error {
            return Err(error);
        }
        let (exit, found) = match child.messages.pop() {
            Some(Message::Rechecked(exit, found)) => (Some(exit), found),
            _ => (None, None),
        };
        let Some(failure) = store.failure_mut(id) else {
            return Ok(());
        };

        let version = self.state.current_version();
        let history = self.history(failure);
        history.doubt = doubt(recorded, exit).map(str::to_owned);
        history.fixed_in = version.filter(|_| history.doubt.is_none());

        let found = found.and_then(|text| ReproFile::parse(&text, &self.campaign.format).ok());
        match found {
            Some(file) if failure.is_in(&file) => {
                (failure.failing, failure.reproduces) = (Failing::of(&file), true);
                (failure.is_minimized, failure.cause) = (false, None);
                (failure.report, failure.applied) = (None, None);
                self.save(failure, &file)
            }
            Some(file) if file.failure.is_some() => store.add_other_symptom(&file, false, self),
            _ => Ok(()),
        }
    }
}

/// Translates the exit code of `replay` for [`History::doubt`].
fn doubt(file: &ReproFile, exit: Option<Exit>) -> Option<&'static str> {
    Some(match exit {
        Some(Exit::Success) if file.script.is_some() => return None,
        Some(Exit::Success | Exit::Unknown) if file.script.is_none() => {
            "its schedule passes, but has no recording to follow"
        }
        Some(Exit::Failure) => "its schedule now fails in another way",
        Some(Exit::Differs) => "its scenario no longer takes place",
        Some(Exit::Unknown) => "its check or its settings have changed",
        _ => "its schedule could not be replayed",
    })
}
