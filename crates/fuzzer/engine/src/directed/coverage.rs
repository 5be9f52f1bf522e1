//! Finds out which goals some schedules reach, and whether the spec can reach the others.

use modelfuzz_conformance::Model;
use modelfuzz_conformance::planning::{Goal, Planner};
use modelfuzz_core::schedule::Rng;
use modelfuzz_tla::State;

use super::attempt::Seen;
use super::{Direction, States};
use crate::execution::{Execution, Observer, SetUpError};
use crate::failure::Failure;

/// The evaluations after which the remaining goals have no witness.
const SIMULATION_WORK: u64 = 2_000_000;

/// The evaluations after which a sample leaves out a schedule's other states. Each has many if it holds many messages.
const WORK_PER_SAMPLE: u64 = 30_000;

/// The most steps in a witness.
const MAX_STEPS: usize = 100;

/// The number of states from the schedules in which witnesses may begin.
const MAX_STARTS: usize = 100;

/// What has become of a goal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GoalStatus {
    /// It has held in an execution.
    Exercised,
    /// It has held only in a simulation of the spec.
    NotFollowed,
    /// It has never held.
    NoWitness,
}

/// The goals of a search, and their status so far.
#[expect(
    missing_debug_implementations,
    reason = "an evaluator has nothing to show"
)]
pub struct GoalCoverage {
    planner: Planner,
    statuses: Vec<GoalStatus>,
    states: States,
    starts: Vec<(State, usize)>,
}

impl GoalCoverage {
    /// Returns `None` if a search with this direction has no goals.
    ///
    /// # Errors
    ///
    /// Fails if there is no spec, or no such goal in it.
    pub fn new(
        direction: &Direction,
        execution: &mut Execution,
    ) -> Result<Option<GoalCoverage>, SetUpError> {
        let planner = direction.planner(true, execution).map_err(setup_error)?;
        Ok(planner.map(|planner| GoalCoverage {
            statuses: vec![GoalStatus::NoWitness; planner.goals().len()],
            planner,
            states: States::default(),
            starts: Vec::new(),
        }))
    }

    /// Returns the observer for the next execution.
    pub fn begin(&mut self) -> &mut dyn Observer {
        self.states = States::of(0..usize::MAX);
        &mut self.states
    }

    /// Looks for goals in the states of that execution.
    ///
    /// # Errors
    ///
    /// Fails if the user's goal cannot be evaluated.
    pub fn end(&mut self, model: &Model) -> Result<(), SetUpError> {
        let states = std::mem::take(&mut self.states).finish();

        for seen in &states {
            if let Some(goal) = self.planner.goal_of_enabled(&seen.action) {
                self.statuses[goal] = GoalStatus::Exercised;
            }
        }

        // The goals of the action that follows a state are the likeliest, and much cheaper than all.
        self.sample(model, &states, |goal, seen| *goal.action == *seen.action)?;
        self.sample(model, &states, |_, _| true)?;

        if self.starts.len() < MAX_STARTS {
            let some = [states.first(), states.get(states.len() / 2)];
            self.starts.extend(
                some.into_iter()
                    .flatten()
                    .map(|seen| (seen.state.clone(), MAX_STEPS)),
            );
        }
        Ok(())
    }

    /// Looks for some goals in as many of an execution's states as the budget allows.
    fn sample(
        &mut self,
        model: &Model,
        states: &[Seen],
        is_included: fn(&Goal, &Seen) -> bool,
    ) -> Result<(), SetUpError> {
        let end = self.planner.work + WORK_PER_SAMPLE;
        let rng = &mut Rng::new(self.planner.work);

        let mut unseen = Vec::from_iter(states);
        while let Some(last) = unseen.last().filter(|_| self.planner.work < end) {
            // The search's own schedules reach their goals at the end.
            let is_end = last.length == states[states.len() - 1].length;
            let at = if is_end {
                unseen.len() - 1
            } else {
                rng.below(unseen.len())
            };
            let seen = unseen.remove(at);

            let goals = self.planner.goals().iter().zip(&self.statuses);
            let is_open =
                Vec::from_iter(goals.map(|(goal, status)| {
                    *status == GoalStatus::NoWitness && is_included(goal, seen)
                }));
            let wanted = &|goal| is_open.get(goal) == Some(&true);
            let found = self.planner.goals_in(model, &seen.state, wanted);
            for goal in found.map_err(setup_error)? {
                self.statuses[goal] = GoalStatus::Exercised;
            }
        }
        Ok(())
    }

    /// Looks for witnesses of the other goals, and lists all.
    ///
    /// # Errors
    ///
    /// Fails if the user's goal cannot be evaluated.
    pub fn finish(mut self, model: &Model) -> Result<Vec<(Goal, GoalStatus)>, SetUpError> {
        self.starts
            .extend(model.initial_state().map(|it| (it.to_state(), MAX_STEPS)));
        let rng = &mut Rng::new(0);

        while self.statuses.contains(&GoalStatus::NoWitness) && !self.starts.is_empty() {
            let wanted = &|goal| self.statuses.get(goal) == Some(&GoalStatus::NoWitness);
            let found =
                self.planner
                    .find_witness(model, &self.starts, wanted, (SIMULATION_WORK, rng));
            match found.map_err(setup_error)? {
                Some(witness) => self.statuses[witness.goal] = GoalStatus::NotFollowed,
                None => break,
            }
        }
        Ok(self
            .planner
            .goals()
            .iter()
            .cloned()
            .zip(self.statuses)
            .collect())
    }
}

pub(crate) fn setup_error(failure: Failure) -> SetUpError {
    SetUpError::Options(failure.reason)
}
