//! Minimises a store's failures in turns, within a budget.
//!
//! Each turn runs in a child process. The next one resumes from its result with twice the work,
//! so that it gets past the candidates already rejected. Every result is saved as it arrives.

use std::collections::BTreeSet;
use std::time::{Duration, Instant, UNIX_EPOCH};

use modelfuzz_core::Target;
use modelfuzz_pipeline::{Spent, default_work};
use modelfuzz_report::ReproFile;

use super::Sighting;
use super::store::signature_in;
use super::{BugStore, Cause, Failing, KnownBugs, Storage, sanitizer};
use crate::child::{Finished, Message, Task, TaskRunner, executions};
use crate::error::sanitize;
use crate::fuzz::shutdown;
use crate::json::Details;
use crate::minimize::{Isolation, Turn};
use crate::{Activity, CommandError, MinimizeLimits, Settings, warn};

/// In a run, a first turn gets the usual work divided by this.
const FIRST_TURNS_IN_LIMIT: u64 = 5;

/// The search's work that earns the minimiser one unit.
const SEARCH_WORK: u64 = 8;

/// How much a triage may do.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Policy {
    /// The limits for one schedule.
    pub limits: MinimizeLimits,
    /// The work of a run's search, which must keep most of the time. If it is `None`, each
    /// schedule gets its whole limit at once.
    ///
    /// Work rather than time sets this pace, so that a seed reproduces a run and its files.
    pub searched: Option<u64>,
    pub deadline: Option<Instant>,
    /// Whether to use all cores, which makes the order of the results depend on timing.
    pub is_parallel: bool,
    /// Whether to find the normal forms that group failures into bugs.
    pub normalizes: bool,
    pub writes_pages: bool,
}

impl Policy {
    #[expect(clippy::disallowed_methods, reason = "the user limits the time")]
    pub(crate) fn must_stop(&self) -> bool {
        self.deadline.is_some_and(|end| Instant::now() >= end) || shutdown::is_requested()
    }

    /// Returns the deadline in a form that another process understands.
    #[expect(clippy::disallowed_methods, reason = "the user limits the time")]
    fn unix_deadline(&self) -> Option<Duration> {
        let left = self.deadline?.saturating_duration_since(Instant::now());
        Some(UNIX_EPOCH.elapsed().ok()? + left)
    }

    pub(crate) fn processes(&self) -> usize {
        match std::thread::available_parallelism() {
            Ok(cores) if self.is_parallel => cores.get(),
            _ => 1,
        }
    }
}

/// A schedule that needs a turn.
struct Candidate {
    /// The stored failure, or `None` for a waiting schedule.
    id: Option<u32>,
    signature: String,
    failing: Failing,
}

/// What a turn has produced.
struct Minimized {
    file: ReproFile,
    report: Option<String>,
    details: Option<Box<Details>>,
    is_final: bool,
    has_converged: bool,
    cause: Option<Cause>,
    page: Option<String>,
}

pub(crate) struct Triage<'a> {
    target: &'a dyn Target,
    settings: &'a Settings,
    /// A schedule file without choices.
    pub template: ReproFile,
    pub known_bugs: KnownBugs,
    pub policy: Policy,
    /// What all turns have used so far.
    pub spent: Spent,
    /// The libFuzzer flags for failures that only a job detects.
    pub job_flags: Vec<String>,
    /// The schedules that get no further turn, because theirs has timed out or had an error.
    abandoned: BTreeSet<Vec<u8>>,
    /// The schedules for which a smaller one has killed or hung the minimiser.
    dangerous: BTreeSet<Vec<u8>>,
}

impl<'a> Triage<'a> {
    pub(crate) fn new(
        target: &'a dyn Target,
        settings: &'a Settings,
        policy: Policy,
    ) -> Triage<'a> {
        Triage {
            target,
            settings,
            template: settings.template(target),
            known_bugs: KnownBugs::of(target, &settings.options),
            policy,
            spent: Spent::default(),
            job_flags: Vec::new(),
            abandoned: BTreeSet::new(),
            dangerous: BTreeSet::new(),
        }
    }

    /// Stores some failures, and [runs](Triage::run) on them.
    pub(crate) fn examine(
        &mut self,
        sightings: Vec<Sighting>,
        storage: &mut dyn Storage,
    ) -> Result<BugStore, CommandError> {
        let mut store = BugStore::default();
        for sighting in sightings {
            store.add(sighting, &self.template, storage)?;
        }

        self.run(&mut store, storage)?;
        Ok(store)
    }

    /// Takes all turns that the budget allows.
    pub(crate) fn run(
        &mut self,
        store: &mut BugStore,
        storage: &mut dyn Storage,
    ) -> Result<(), CommandError> {
        let policy = self.policy;
        let must_stop = || policy.must_stop();
        let mut runner = TaskRunner::new(self.target, self.settings);
        (runner.processes, runner.must_stop) = (policy.processes(), &must_stop);

        loop {
            let mut candidates = self.candidates(store);
            if candidates.is_empty() || must_stop() {
                return Ok(());
            }
            if !policy.is_parallel {
                candidates.truncate(1);
            }

            let _activity = Activity::start("minimising");
            let tasks = Vec::from_iter(candidates.iter().map(|it| self.task(it)));
            runner.run_all(&tasks, |index, child| {
                self.accept(&candidates[index], child, store, storage)?;
                storage.commit(store)
            })?;
        }
    }

    /// Lists the schedules that may take a turn now, with the most urgent first.
    fn candidates(&self, store: &BugStore) -> Vec<Candidate> {
        let mut all = Vec::new();
        let mut add = |id, signature: &String, failing: &Failing| {
            if !self.abandoned.contains(&failing.bytes) && self.can_afford(failing, id) {
                all.push(Candidate {
                    id,
                    signature: signature.clone(),
                    failing: failing.clone(),
                });
            }
        };

        for failure in &store.failures {
            if failure.reproduces && !failure.is_minimized {
                add(Some(failure.id), &failure.signature, &failure.failing);
            }
        }

        // A waiting schedule can only be compared with minimised ones.
        for (signature, failing) in store.waiting() {
            if store.reproducing(signature).all(|it| it.is_minimized) {
                add(None, signature, failing);
            }
        }

        all.sort_by_key(|it| {
            let explanation = self
                .known_bugs
                .explanation(&it.signature, &it.failing.needs);
            (it.id.is_none(), explanation.is_some(), it.failing.turns)
        });
        all
    }

    fn can_afford(&self, failing: &Failing, id: Option<u32>) -> bool {
        let Some(searched) = self.policy.searched else {
            return true;
        };

        // Even a short run should produce a minimised schedule, so one turn is held in reserve for
        // the next new signature.
        let free_turns = if id.is_some() && failing.turns == 0 {
            2
        } else {
            1
        };
        let allowed = free_turns * self.work(0) + searched / SEARCH_WORK;

        // A fatal failure needs a process for each execution, and a hang also needs a timeout.
        !failing.is_fatal && self.spent.work + self.work(failing.turns) <= allowed
    }

    /// Returns the work for a schedule that has had some turns.
    fn work(&self, turns: u32) -> u64 {
        let limit = default_work(self.target.description().runtime);
        match self.policy.searched {
            Some(_) => limit.min((limit / FIRST_TURNS_IN_LIMIT) << turns),
            None => limit,
        }
    }

    fn isolation(&self, candidate: &Candidate) -> Isolation {
        if sanitizer::needs_job(&candidate.signature) {
            Isolation::Jobs(self.job_flags.clone())
        } else if candidate.failing.is_fatal || self.dangerous.contains(&candidate.failing.bytes) {
            Isolation::Children
        } else {
            Isolation::None
        }
    }

    /// Returns the work for a turn, unless it is a schedule's last one.
    fn short_turn(&self, turns: u32) -> Option<u64> {
        Some(self.work(turns)).filter(|work| *work < self.work(turns + 1))
    }

    fn task(&self, candidate: &Candidate) -> Task {
        let failing = &candidate.failing;
        Task::Minimize(Turn {
            schedule: failing.bytes.clone(),
            signature: candidate.signature.clone(),
            view: self.settings.options.view.clone(),
            deadline: self.policy.unix_deadline(),
            limits: self.policy.limits,
            work: self.short_turn(failing.turns),
            isolation: self.isolation(candidate),
            normalizes: self.policy.normalizes,
            writes_page: self.policy.writes_pages,
        })
    }

    /// Applies the result of a turn to the store.
    fn accept(
        &mut self,
        candidate: &Candidate,
        mut child: Finished,
        store: &mut BugStore,
        storage: &mut dyn Storage,
    ) -> Result<(), CommandError> {
        let Candidate {
            signature, failing, ..
        } = candidate;
        let error = match child.error.take() {
            Some(error @ CommandError::Internal(_)) => return Err(error),
            error => error,
        };
        let has_passed = child
            .messages
            .iter()
            .any(|it| matches!(it, Message::Ended(None)));

        match self.read(failing, std::mem::take(&mut child.messages)) {
            Some(minimized) if signature_in(&minimized.file) == signature => {
                return candidate.replace(minimized, store, storage);
            }
            // Ctrl-C also reaches the minimiser's children, and their death looks like another symptom.
            _ if self.policy.must_stop() => {}
            Some(other) => {
                candidate.withdraw(store);
                store.add_other_symptom(&other.file, failing.is_fatal, storage)?;
            }
            None if has_passed => candidate.withdraw(store),
            None if error.is_none() && self.isolation(candidate) == Isolation::None => {
                self.dangerous.insert(failing.bytes.clone());
            }
            None => {
                let reason = error.map_or_else(|| executions::ending(&child), |it| it.to_string());
                warn(sanitize(&format!(
                    "could not minimise `{signature}`: {reason}"
                )));
                self.abandoned.insert(failing.bytes.clone());
            }
        }
        Ok(())
    }

    /// Collects a turn's results, and counts its work. A stopped turn may lack the later parts.
    fn read(&mut self, failing: &Failing, messages: Vec<Message>) -> Option<Minimized> {
        let mut result: Option<Minimized> = None;
        let mut may_continue = false;

        for message in messages {
            match message {
                Message::Minimized {
                    file,
                    report,
                    details,
                    spent: [executions, work],
                    is_final,
                    has_converged,
                } => {
                    self.spent.executions += executions;
                    self.spent.work += work;
                    may_continue =
                        !is_final && self.short_turn(failing.turns).is_some_and(|it| work >= it);

                    result = Some(Minimized {
                        file: self.parse(&file)?,
                        report,
                        details,
                        is_final: is_final && !self.policy.normalizes,
                        has_converged,
                        cause: None,
                        page: None,
                    });
                }
                Message::Normalized(cause, work) => {
                    let result = result.as_mut()?;
                    self.spent.work += work;
                    (result.cause, result.is_final) = (Some(cause), true);
                }
                Message::Page(html) => result.as_mut()?.page = Some(html),
                _ => {}
            }
        }

        let result = result?;
        if !result.is_final && !may_continue {
            self.abandoned.insert(result.file.schedule.to_bytes());
        }
        Some(result)
    }

    /// The child reads the setup again, which the user may have edited meanwhile.
    fn parse(&self, text: &str) -> Option<ReproFile> {
        let file = ReproFile::parse(text, &self.template.text_format);
        if let Err(error) = &file {
            let text = format!("could not read a minimised schedule: {error}");
            warn(sanitize(&text));
        }
        file.ok()
    }
}

impl Candidate {
    /// Records that the schedule does not fail with its signature, or removes it if it was waiting.
    fn withdraw(&self, store: &mut BugStore) {
        let waiting = &mut store.symptom_mut(&self.signature).waiting;
        waiting.retain(|other| other.bytes != self.failing.bytes);

        if let Some(failure) = self.id.and_then(|id| store.failure_mut(id)) {
            failure.reproduces = false;
        }
    }

    /// Replaces the schedule with a smaller one.
    fn replace(
        &self,
        minimized: Minimized,
        store: &mut BugStore,
        storage: &mut dyn Storage,
    ) -> Result<(), CommandError> {
        let failing = Failing {
            turns: self.failing.turns + 1,
            is_fatal: self.failing.is_fatal,
            ..Failing::of(&minimized.file)
        };

        let failure = if let Some(id) = self.id {
            store
                .failure_mut(id)
                .expect("a failure stays while it reproduces")
        } else {
            self.withdraw(store);
            let is_duplicate = store.reproducing(&self.signature).any(|stored| {
                stored.cause == minimized.cause
                    || failing.needs.is_explained_by(&stored.failing.needs)
            });

            if is_duplicate {
                return Ok(());
            }
            if !minimized.is_final {
                store
                    .symptom_mut(&self.signature)
                    .waiting
                    .insert(0, failing);
                return Ok(());
            }
            store.insert(&self.signature, failing.clone())
        };

        storage.save(failure, &minimized.file)?;
        (failure.failing, failure.page) = (failing, None);
        (failure.report, failure.applied) = (minimized.report, None);
        failure.details = minimized.details;
        (failure.is_minimized, failure.cause) = (minimized.is_final, minimized.cause);
        failure.is_unfinished = !minimized.has_converged;
        if let Some(html) = minimized.page {
            storage.save_page(failure, &html)?;
        }

        store.prune(&self.signature);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::bugs::store::tests::failing;
    use crate::toy::Toy;

    #[test]
    fn the_search_must_run_before_the_minimiser_goes_on() {
        let settings = Settings::defaults(&Toy);
        let mut triage = Triage::new(&Toy, &settings, Policy::default());
        let turn = default_work(Toy.description().runtime) / FIRST_TURNS_IN_LIMIT;

        let mut search_needed = |used, turns, id| {
            triage.spent.work = used * turn;
            let failing = Failing {
                turns,
                ..failing("heal")
            };
            (0..1000).find(|&searched| {
                triage.policy.searched = Some(searched * turn);
                triage.can_afford(&failing, id)
            })
        };

        // In units of a first turn. After one, only a new signature gets a turn at once.
        assert_eq!(search_needed(1, 0, Some(1)), Some(0));
        assert_eq!(search_needed(1, 0, None), Some(8));
        assert_eq!(search_needed(1, 1, Some(1)), Some(16));
        assert_eq!(search_needed(2, 0, Some(1)), Some(8));
    }
}
