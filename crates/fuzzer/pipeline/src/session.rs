//! Plans and runs the schedules of a search, and decides which results are new failures.

use std::cell::{Cell, RefCell};

use modelfuzz_core::Target;
use modelfuzz_core::schedule::Schedule;
use modelfuzz_engine::controls::Controls;
use modelfuzz_engine::execution::{SetUpError, ShortPhase};
use modelfuzz_engine::failure::{CRASH, Failure};
use modelfuzz_engine::missing_faults::MissingFaults;
use modelfuzz_engine::panics;
use modelfuzz_engine::runner::Runner;
use modelfuzz_engine::search::{Plan, Recorder, Search};
use modelfuzz_report::ReproFile;

use crate::corpus::Rank;
use crate::{Found, Record, Reporter, Settings};

/// The number of executions after which the negative controls run, unless the search ends earlier. Only a
/// pass needs them, but a job that is killed must have reported them. Those that are missed run again
/// whenever the number has doubled.
const FIRST_CONTROLS: u64 = 500;

/// A running system, and the search for its failures.
#[expect(missing_debug_implementations, reason = "a target has nothing to show")]
pub struct Session<'t> {
    /// The system and its checks.
    pub runner: Runner<'t>,
    /// The plans, the features and the evidence so far.
    pub search: Search,
    /// The settings with which both have started.
    pub settings: Settings,
    /// A schedule file without choices.
    pub template: ReproFile,
    /// The negative controls, and the number of executions at which they are due.
    controls: Option<(Controls, u64)>,
    missing_faults: Option<MissingFaults>,
    /// The shortest version of the undecided schedule that the search is shortening.
    undecided: Option<Found>,
}

/// What a session runs.
#[derive(Debug)]
pub enum Input<'a> {
    /// A result of [`Search::plan`], whose schedule the execution completes.
    Planned(&'a mut Plan),
    /// A schedule from elsewhere.
    Stored(&'a Schedule),
    /// One that an earlier search has passed. Like a plan, it only sometimes gets a stable phase.
    Loaded(&'a Schedule),
}

/// What has come of an input.
#[derive(Debug)]
pub enum Outcome {
    /// All checks have held, so a corpus may keep the input for its [features](Search::features).
    Passed,
    /// A known failure, an undecided mismatch or an interruption has ended the execution.
    Ignored,
    /// The system has failed a check.
    Failed(Box<Found>),
}

impl<'t> Session<'t> {
    /// Starts a system for a target.
    ///
    /// # Errors
    ///
    /// Fails like [`Runner::new`].
    pub fn new(target: &'t dyn Target, settings: Settings) -> Result<Session<'t>, SetUpError> {
        let mut runner = Runner::new(target, &settings.options)?;
        let mut search = runner.new_search(settings.coverage);
        search.direct(&settings.direction, runner.execution_mut())?;

        Ok(Session {
            search,
            template: settings.repro_file(&mut runner, &Schedule::default()),
            controls: None,
            missing_faults: None,
            undecided: None,
            runner,
            settings,
        })
    }

    /// Makes the verdict depend on the system's negative controls, if it has any.
    pub fn require_controls(&mut self) {
        let controls = Controls::new(&mut self.runner, self.search.totals_mut());
        self.controls = (!controls.is_empty()).then_some((controls, FIRST_CONTROLS));
    }

    /// Lets [`Session::plan_missing_fault`] cause the enabled faults that the search has not come across.
    pub fn require_faults(&mut self) {
        self.missing_faults = Some(MissingFaults::new(self.runner.execution()));
    }

    /// Runs an input. `before_choice` sees each choice before the system does.
    ///
    /// # Errors
    ///
    /// Fails like [`Runner::run`].
    pub fn run(
        &mut self,
        input: Input<'_>,
        before_choice: &mut Recorder<'_>,
        reporter: &mut dyn Reporter,
    ) -> Result<Outcome, SetUpError> {
        if !self.search.is_shortening() {
            self.report_undecided(reporter);
        }

        // The execution may never return, so these say at any moment how far it has got.
        let (schedule, last) = match &input {
            Input::Planned(plan) => (RefCell::new(plan.schedule().clone()), Cell::new(0)),
            Input::Stored(schedule) | Input::Loaded(schedule) => {
                (RefCell::new((*schedule).clone()), Cell::new(0))
            }
        };
        let record = &mut |index: usize, choice| {
            schedule.borrow_mut().0[index] = choice;
            last.set(index);
            before_choice(index, choice);
        };
        let locate = |mut failure: Failure| {
            if failure.signature.oracle == CRASH {
                failure.choice = Some(last.get());
            }
            failure
        };

        let shared = RefCell::new(&mut *reporter);
        let last_words = |failure| {
            let found = Found::new(&self.template, locate(failure), schedule.take());
            shared.borrow_mut().found(&found);
        };
        let failure = panics::with_last_words(&last_words, || {
            self.runner.run_with(|execution| match input {
                Input::Planned(plan) => self.search.run(execution, plan, record),
                Input::Stored(schedule) => self.search.add(execution, schedule, record),
                Input::Loaded(schedule) => self.search.load(execution, schedule, record),
            })
        })?;
        let (failure, schedule) = (failure.map(locate), schedule.take());
        reporter.searched(self.search.statistics());

        if let Some(failure) = failure {
            return Ok(self.classify(failure, schedule, reporter));
        }

        if let Some(arrival) = self.search.take_arrival() {
            let destination = self.settings.direction.destination();
            let file = self.template.clone().with_schedule(arrival);
            reporter.reached(&destination.expect("the search has reached it"), &file);
        }

        let is_undecided = self.runner.undecided().is_some();
        if let Some(undecided) = self.search.take_undecided() {
            self.undecided = Some(Found {
                file: (self.settings).undecided_file(&mut self.runner, &undecided.schedule),
                failure: undecided.mismatch,
            });
        }
        if is_undecided {
            return Ok(Outcome::Ignored);
        }
        if let Some((controls, _)) = &mut self.controls {
            controls.offer(&schedule, self.search.totals());
        }
        if let Some(faults) = &mut self.missing_faults {
            faults.offer(schedule);
        }
        Ok(Outcome::Passed)
    }

    /// Checks a schedule of a corpus for a regression, as quickly as its rank allows. Returns `None` if it has a
    /// [disabled choice](Search::disabled_choice).
    ///
    /// # Errors
    ///
    /// Fails like [`Runner::run`].
    pub fn replay(
        &mut self,
        mut schedule: Schedule,
        rank: Rank,
        reporter: &mut dyn Reporter,
    ) -> Result<Option<Outcome>, SetUpError> {
        schedule.0.truncate(self.settings.options.max_choices);
        if self.search.disabled_choice(&schedule).is_some() {
            return Ok(None);
        }

        let mut plan = Plan::replay(schedule, rank == Rank::Own);
        let outcome = self.run(Input::Planned(&mut plan), &mut |_, _| {}, reporter)?;
        Ok(Some(outcome))
    }

    /// Counts a known failure, or reports a new one.
    pub fn classify(
        &mut self,
        failure: Failure,
        schedule: Schedule,
        reporter: &mut dyn Reporter,
    ) -> Outcome {
        if failure.is_interruption() || self.search.count_if_known(&failure) {
            return Outcome::Ignored;
        }

        let found = Found::new(&self.template, failure, schedule);
        reporter.found(&found);
        Outcome::Failed(Box::new(found))
    }

    /// Reports the undecided schedule that the search has been shortening. This runs nothing, so an exit handler may
    /// call it.
    pub fn report_undecided(&mut self, reporter: &mut dyn Reporter) {
        if let Some(found) = self.undecided.take() {
            reporter.undecided(found);
        }
    }

    /// Plans a schedule with an enabled fault that lacks evidence. A search that has reached its limit goes on until
    /// there is none.
    pub fn plan_missing_fault(&mut self) -> Option<Plan> {
        let faults = self.missing_faults.as_mut()?;
        let schedule = faults.next(self.runner.execution(), self.search.totals())?;
        Some(Plan::replay(schedule, true))
    }

    /// Runs the negative controls that lack evidence, if they are due or the search `has_ended`. They may
    /// come across a real failure.
    ///
    /// # Errors
    ///
    /// Fails like [`Runner::run`].
    pub fn run_controls(
        &mut self,
        has_ended: bool,
        must_stop: &dyn Fn() -> bool,
        reporter: &mut dyn Reporter,
    ) -> Result<Outcome, SetUpError> {
        let executions = self.search.statistics().executions;
        let Some((controls, due)) = &mut self.controls else {
            return Ok(Outcome::Passed);
        };
        if executions >= *due {
            *due = 2 * executions;
        } else if !has_ended {
            return Ok(Outcome::Passed);
        }

        let failed = controls.run(&mut self.runner, self.search.totals_mut(), must_stop)?;
        Ok(match failed {
            Some((schedule, failure)) => self.classify(failure, schedule, reporter),
            None => Outcome::Passed,
        })
    }

    /// Records a failure as it was found. If it does not recur, the file still has its signature.
    ///
    /// # Errors
    ///
    /// Fails like [`Runner::run`].
    pub fn record(&mut self, found: &Found) -> Result<Record, SetUpError> {
        let (schedule, signature) = (&found.file.schedule, &found.failure.signature);
        let record = |runner: &mut Runner<'_>| self.settings.record(runner, schedule, false);
        self.runner.interrupt_when(None);

        // The failure is established, and its file omits the stable phase, so it need not wait again.
        for phase in ShortPhase::all_for(signature) {
            let short = self.runner.with_short_phase(Some(phase), record)?;
            if short.shows(signature) {
                return Ok(short);
            }
        }

        let mut full = record(&mut self.runner)?;
        full.file = full.file.with_execution(&full.log, Some(&found.failure));
        Ok(full)
    }
}

impl Found {
    /// Combines a failure and its schedule with a file that describes the setup.
    pub fn new(template: &ReproFile, failure: Failure, schedule: Schedule) -> Found {
        let file = template.clone().with_schedule(schedule);
        Found {
            file: file.with_signature(&failure.signature),
            failure,
        }
    }
}
