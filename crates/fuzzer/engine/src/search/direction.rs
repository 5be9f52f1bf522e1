//! Connects the search with the [directed search](crate::directed).

use modelfuzz_core::schedule::{Choice, Configuration, Rng, Schedule};

use super::budget::Strategy;
use super::{Plan, Recorder, Search};
use crate::directed::{Directed, Direction, Director, Stage, States, setup_error};
use crate::execution::{Execution, SetUpError};
use crate::failure::Failure;

impl Search {
    /// Lets the spec plan some of the schedules, if the user or the target asks for that.
    ///
    /// # Errors
    ///
    /// Fails if there is no spec, or no such goal in it.
    pub fn direct(
        &mut self,
        direction: &Direction,
        execution: &mut Execution,
    ) -> Result<(), SetUpError> {
        let director = Director::new(
            direction,
            self.feedback.counts_states,
            &self.factory,
            execution,
        );
        self.director = director.map_err(setup_error)?;
        self.record_goal(false);
        Ok(())
    }

    /// Removes the first schedule that has reached the user's goal, or the end of their trace.
    pub fn take_arrival(&mut self) -> Option<Schedule> {
        self.arrival.take()
    }

    /// Returns whether the search was to follow a trace, and has either done so or given up.
    pub fn has_finished(&self) -> bool {
        self.director.as_ref().is_some_and(|director| {
            let obligation = director.obligation.as_ref();
            director.has_finished(
                obligation.is_some_and(|it| self.totals.ledger().has_passed(&it.name)),
            )
        })
    }

    pub(super) fn plan_directed(&mut self, limit: usize, rng: &mut Rng) -> Option<Plan> {
        let configure = |rng: &mut Rng| {
            Configuration::draw(&self.varying, &self.options, self.mix.option_percents, rng)
        };
        let directed = self.director.as_mut()?.plan(limit, &configure, rng);
        self.record_goal(false);

        let (choices, strategy) = match directed? {
            Directed::Attempt(choices) => (choices, Strategy::Attempt),
            Directed::Arrival(choices) => (choices, Strategy::Arrival),
        };
        Some(Plan::fixed(0, choices, strategy, rng.clone()))
    }

    /// Runs an attempt. It is too short to be evidence of anything, so it counts as an execution only if it fails.
    pub(super) fn run_attempt(
        &mut self,
        execution: &mut Execution,
        plan: &mut Plan,
        record: &mut Recorder<'_>,
    ) -> Result<(), Failure> {
        self.used_prefix = 0;
        self.feedback.corpus.begin();

        let director = self.director.as_mut().expect("it has planned the attempt");
        let stage = &mut Stage {
            execution,
            choices: &mut plan.schedule.0,
            record,
            rng: &mut plan.rng,
        };
        director.run(stage).or_else(|failure| {
            self.begin(execution, false);
            self.totals.begin(0..plan.schedule.0.len());
            self.end(execution, &plan.schedule.0, Err(failure))
        })
    }

    /// Adds the features of the goals that a schedule's last choice has reached.
    pub(super) fn add_goals(
        &mut self,
        execution: &Execution,
        choices: &[Choice],
        states: States,
    ) -> Result<(), Failure> {
        let Some(director) = &mut self.director else {
            return Ok(());
        };
        let (features, is_reached) = director.features(execution, choices, states)?;
        director.offer(choices, 0);

        let feedback = &mut self.feedback;
        for feature in features {
            feedback.corpus.add(feature, choices.len());
        }
        feedback
            .corpus
            .store(choices, feedback.archive.new_prefixes());

        if self.record_goal(is_reached) {
            self.arrival = Some(Schedule(choices.to_vec()));
        }
        Ok(())
    }

    /// Updates the verdict on the user's goal, and returns whether it has just been reached.
    fn record_goal(&mut self, is_reached: bool) -> bool {
        let obligation = self.director.as_ref().and_then(|it| it.obligation.as_ref());
        obligation.is_some_and(|it| self.totals.record_goal(it, is_reached))
    }
}
