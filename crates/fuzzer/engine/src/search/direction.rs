//! Connects the search with the [directed search](crate::directed).

use modelfuzz_core::schedule::{Choice, Rng, Schedule};

use super::plan::{Mode, Plan};
use super::share::LEADING;
use super::stages::{Context, Payer, Stage};
use super::{Recorder, Search};
use crate::directed::{self, Direction, Director, States, setup_error};
use crate::execution::{Execution, SetUpError};
use crate::failure::Failure;
use crate::runner::Runner;
use crate::totals::Totals;

/// The number of executions before derived goals get any work. By then, the search has found most shallow bugs.
const HEAD_START: u64 = 500;

/// The least share of guidance in a search with derived goals, in percent.
const DERIVED_SHARE: u64 = 67;

/// The stage's weight, which gives it nearly all of that share.
const WEIGHT: u64 = 200;

/// The stage that leads the code to goals.
struct Directed {
    /// Whether the user has named a goal or a trace.
    is_asked: bool,
}

impl Directed {
    fn plan(cx: &mut Context<'_>, may_begin: bool) -> Option<Plan> {
        let director = cx.director.as_mut()?;
        let configure = |rng: &mut Rng| cx.drawer.configuration(cx.mix, rng);
        let limit = cx.request.limit.min(cx.drawer.options.usual_choices());
        let planned = director.plan(may_begin, limit, &configure, &mut cx.rng);
        record_goal(director, cx.totals, false);

        let plan = match planned? {
            directed::Directed::Attempt(choices) => Plan::fixed(choices, Mode::Attempt),
            directed::Directed::Arrival(choices) => Plan::fixed(choices, Mode::Arrival),
        };
        let rng = cx.rng.clone();
        Some(Plan { rng, ..plan })
    }
}

impl Stage for Directed {
    fn begin_turn(&mut self, cx: &mut Context<'_>) -> Option<Plan> {
        if !self.is_asked && cx.statistics.executions < HEAD_START {
            return None;
        }
        cx.share.raise(DERIVED_SHARE);
        Directed::plan(cx, true)
    }

    fn continue_turn(&mut self, cx: &mut Context<'_>) -> Option<Plan> {
        Directed::plan(cx, false)
    }
}

impl Search {
    /// Lets the spec plan some of the schedules, if the user or the target asks for that.
    ///
    /// # Errors
    ///
    /// Fails if there is no spec, or no such goal in it.
    pub fn direct(
        &mut self,
        direction: &Direction,
        runner: &mut Runner<'_>,
        totals: &mut Totals,
    ) -> Result<(), SetUpError> {
        let (is_guided, factory) = (self.feedback.counts_states, &self.clusters[0].factory);
        let director = Director::new(direction, is_guided, factory, runner.execution_mut());
        let Some(director) = director.map_err(setup_error)? else {
            return Ok(());
        };

        let is_asked = direction.destination().is_some();
        if is_asked {
            self.share.raise(LEADING);
        }
        record_goal(&director, totals, false);
        self.director = Some(director);
        self.add_stage(Directed { is_asked }, Payer::Guidance(WEIGHT));
        Ok(())
    }

    /// Removes the first schedule that has reached the user's goal, or the end of their trace.
    pub fn take_arrival(&mut self) -> Option<Schedule> {
        self.arrival.take()
    }

    /// Returns whether the search was to follow a trace, and has either done so or given up.
    pub fn has_finished(&self, totals: &Totals) -> bool {
        self.director.as_ref().is_some_and(|director| {
            let obligation = director.obligation.as_ref();
            director.has_finished(obligation.is_some_and(|it| totals.ledger().has_passed(&it.name)))
        })
    }

    pub(super) fn run_attempt(
        &mut self,
        execution: &mut Execution,
        plan: &mut Plan,
        record: &mut Recorder<'_>,
    ) -> Result<(), Failure> {
        let director = self.director.as_mut().expect("it has planned the attempt");
        director.run(&mut directed::Stage {
            execution,
            choices: &mut plan.schedule.0,
            record,
            rng: &mut plan.rng,
        })
    }

    /// Adds the features of the goals that a schedule's last choice has reached.
    pub(super) fn add_goals(
        &mut self,
        execution: &Execution,
        totals: &mut Totals,
        choices: &[Choice],
        states: States,
    ) -> Result<(), Failure> {
        let Some(director) = self.director.as_mut().filter(|_| !totals.has_other_size) else {
            return Ok(());
        };

        let (features, is_reached) = director.features(execution, choices, states)?;
        for feature in features {
            self.feedback.seen.add(feature);
        }
        if record_goal(director, totals, is_reached) {
            self.arrival = Some(Schedule(choices.to_vec()));
        }
        Ok(())
    }
}

/// Updates the verdict on the user's goal, and returns whether it has just been reached.
fn record_goal(director: &Director, totals: &mut Totals, is_reached: bool) -> bool {
    let obligation = director.obligation.as_ref();
    obligation.is_some_and(|it| totals.record_goal(it, is_reached))
}
