//! Plans and runs the schedules of a search, and decides which results are new failures.

use std::cell::{Cell, RefCell};

use modelfuzz_core::schedule::{Configuration, Schedule};
use modelfuzz_core::{Target, statics};
use modelfuzz_engine::execution::{SetUpError, ShortPhase};
use modelfuzz_engine::failure::{CRASH, Failure};
use modelfuzz_engine::panics;
use modelfuzz_engine::runner::Runner;
use modelfuzz_engine::search::{Input, Plan, Recorder, Request, Search};
use modelfuzz_engine::totals::Totals;
use modelfuzz_report::ReproFile;

use crate::helpers::Queue;
use crate::statics::SecondOpinion;
use crate::{Budget, Found, Helpers, Record, Reporter, Settings, Spent, determinism};

/// A running system, the search for its failures, and the evidence for the verdict.
#[expect(missing_debug_implementations, reason = "a target has nothing to show")]
pub struct Session<'t> {
    /// The system and its checks.
    pub runner: Runner<'t>,
    /// The stages, and the features so far.
    pub search: Search,
    /// The evidence so far.
    pub totals: Totals,
    /// The settings with which they have started.
    pub settings: Settings,
    /// A schedule file without choices.
    pub template: ReproFile,
    /// Whether [`Session::search`] repeats its first schedules, to see that the system is deterministic.
    pub checks_determinism: bool,
    /// Whether a mistake in the setup ends the search.
    needs_verdict: bool,
    /// The shortest version of the undecided schedule that the search is shortening.
    undecided: Option<Found>,
    /// Whether the last input has ended with a mismatch that may or may not be a bug.
    pub(crate) was_undecided: bool,
    second_opinion: SecondOpinion,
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
        let (search, totals) = new_search(&mut runner, &settings)?;

        Ok(Session {
            search,
            totals,
            template: settings.repro_file(&mut runner, &Schedule::default()),
            checks_determinism: false,
            needs_verdict: false,
            undecided: None,
            was_undecided: false,
            second_opinion: SecondOpinion::default(),
            runner,
            settings,
        })
    }

    /// Prepares a search that can end with a pass. It runs the negative controls, apart from those that an earlier
    /// process has `noticed` by dying, and stops at a mistake in the setup.
    ///
    /// # Errors
    ///
    /// Fails if such a mistake is known already.
    pub fn require_verdict(&mut self, noticed: &[String]) -> Result<(), SetUpError> {
        self.needs_verdict = true;
        self.search
            .add_controls(&mut self.runner, &mut self.totals, noticed);
        self.check_setup()
    }

    fn check_setup(&self) -> Result<(), SetUpError> {
        match self.needs_verdict.then(|| self.totals.ledger().mistake()) {
            Some(Some(mistake)) => Err(SetUpError::Options(mistake)),
            _ => Ok(()),
        }
    }

    /// Forgets all executions so far, so that a seed gives the same schedules as in a new session.
    pub(crate) fn restart(&mut self) -> Result<(), SetUpError> {
        (self.search, self.totals) = new_search(&mut self.runner, &self.settings)?;
        Ok(())
    }

    /// Runs new schedules until one fails or the budget is spent. The stages that serve the verdict may then go on,
    /// until the session `must_stop`. With `helpers`, the result does not depend on how many there are.
    ///
    /// # Errors
    ///
    /// Fails like [`Runner::run`].
    pub fn search(
        &mut self,
        budget: Budget,
        seed: u64,
        must_stop: &dyn Fn() -> bool,
        helpers: Option<&mut dyn Helpers>,
        reporter: &mut dyn Reporter,
    ) -> Result<Option<Box<Found>>, SetUpError> {
        // Without this factor, seed 1 would repeat most schedules of seed 0.
        let mut request = Request::new(seed.wrapping_mul(0x9e37_79b9_7f4a_7c15));
        let mut spent = Spent::default();
        let mut queue = helpers.map(|it| Queue::new(it, budget.deadline.is_some()));

        loop {
            // A slow start must not turn the search into one that passes without searching.
            let is_late = spent.executions > 0 && budget.is_late();
            request.has_ended = is_late || budget.is_used_up(spent) || self.has_finished();

            if let Some(queue) = &mut queue {
                if is_late {
                    queue.cancel();
                }
                if let Some(found) =
                    queue.settle(self, spent.executions, request.has_ended, reporter)?
                {
                    return Ok(Some(found));
                }
            }

            let Some(mut plan) = (!must_stop()).then(|| self.plan(request)).flatten() else {
                return Ok(None);
            };
            request.seed = request.seed.wrapping_add(u64::from(!plan.is_control()));
            if is_late && plan.is_shortening {
                continue;
            }

            reporter.starting(&plan, spent.executions);
            if let Some(queue) = &mut queue
                && let Some(ticket) = self.search.issue(&mut plan)
            {
                queue.push(ticket);
                spent.executions += 1;
                continue;
            }

            let mut outcome = self.run(Input::Planned(&mut plan), &mut |_, _| {}, reporter)?;
            if self.checks_determinism
                && matches!(outcome, Outcome::Passed)
                && plan.is_a_run()
                && spent.executions < determinism::REPEATED_SCHEDULES
                && let Some(failure) = determinism::check(&mut self.runner, plan.schedule())?
            {
                outcome = self.classify(failure, plan.schedule().clone(), reporter);
            }

            if let Outcome::Failed(found) = outcome {
                return Ok(Some(found));
            }
            spent.executions += u64::from(plan.is_a_run());
        }
    }

    /// Plans the next schedule, like [`Search::plan`].
    pub fn plan(&mut self, request: Request<'_>) -> Option<Plan> {
        self.search.plan(&self.runner, &mut self.totals, request)
    }

    /// Returns whether the search was to follow a trace, and has either done so or given up.
    pub fn has_finished(&self) -> bool {
        self.search.has_finished(&self.totals)
    }

    /// Runs an input. `before_choice` sees each choice before the system does.
    ///
    /// # Errors
    ///
    /// Fails like [`Runner::run`].
    pub fn run(
        &mut self,
        mut input: Input<'_>,
        before_choice: &mut Recorder<'_>,
        reporter: &mut dyn Reporter,
    ) -> Result<Outcome, SetUpError> {
        if matches!(&input, Input::Planned(plan) if !plan.is_shortening) {
            self.report_undecided(reporter);
        }

        // The execution may never return, so these say at any moment how far it has got.
        let (schedule, last) = (RefCell::new(input.schedule().clone()), Cell::new(0));
        let shared = RefCell::new(&mut *reporter);
        let record = &mut |index: usize, choice| {
            schedule.borrow_mut().0[index] = choice;
            last.set(index);
            before_choice(index, choice);
            shared.borrow_mut().choosing(index);
        };
        let locate = |mut failure: Failure| {
            if failure.signature.oracle == CRASH {
                failure.choice = Some(last.get());
            }
            failure
        };

        let is_control = matches!(&input, Input::Planned(plan) if plan.is_control());
        let last_words = |failure| {
            if !is_control {
                let found = Found::new(&self.template, locate(failure), schedule.take());
                shared.borrow_mut().found(&found);
            }
        };
        let failure = panics::with_last_words(&last_words, || {
            let (runner, totals) = (&mut self.runner, &mut self.totals);
            self.search.run(runner, totals, &mut input, record, &mut ())
        });

        // A static that only seemed constant may have carried a socket or a file into another life.
        let failure = match failure {
            Err(_) if statics::sharing().has_kept && statics::stop_keeping() => {
                self.runner.run(input.schedule(), &mut ())?
            }
            other => other?,
        };
        let (failure, schedule) = (failure.map(locate), input.schedule().clone());
        reporter.searched(self.search.statistics());

        self.was_undecided = self.runner.undecided().is_some();
        let failure = match failure {
            Some(failure) if failure.is_interruption() => Some(failure),
            _ if self.was_undecided => failure,
            _ => (self.second_opinion).check(&mut self.runner, &schedule, failure)?,
        };

        if let Some(failure) = failure {
            return Ok(self.classify(failure, schedule, reporter));
        }
        self.check_setup()?;

        if let Some(arrival) = self.search.take_arrival() {
            let destination = self.settings.direction.destination();
            let file = self.template.clone().with_schedule(arrival);
            reporter.reached(&destination.expect("the search has reached it"), &file);
        }

        if let Some(undecided) = self.search.take_undecided() {
            self.undecided = Some(Found {
                file: (self.settings).undecided_file(&mut self.runner, &undecided.schedule),
                failure: undecided.mismatch,
            });
        }
        Ok(if self.was_undecided {
            Outcome::Ignored
        } else {
            Outcome::Passed
        })
    }

    /// Raises the limit of choices, so that a stored schedule runs whole and its failure's file says so.
    pub fn allow(&mut self, schedule: &Schedule) {
        if schedule.0.len() > self.settings.options.max_choices {
            self.settings = self.settings.allowing(schedule);
            self.runner.allow_choices(schedule.0.len());
            self.template.options = self.settings.file_args(self.runner.target());
        }
    }

    /// Counts a known failure, or reports a new one.
    pub(crate) fn classify(
        &mut self,
        failure: Failure,
        schedule: Schedule,
        reporter: &mut dyn Reporter,
    ) -> Outcome {
        if failure.is_interruption() || self.totals.count_if_known(&failure) {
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

/// Creates a search and its totals, in a cluster of the usual size.
fn new_search(
    runner: &mut Runner<'_>,
    settings: &Settings,
) -> Result<(Search, Totals), SetUpError> {
    runner.resize(Configuration::default())?;
    let (mut search, mut totals) = (Search::new(runner, settings.coverage), runner.new_totals());
    search.direct(&settings.direction, runner, &mut totals)?;
    Ok((search, totals))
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
