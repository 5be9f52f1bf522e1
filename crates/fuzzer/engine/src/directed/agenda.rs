//! Decides which goals are worth a turn of the directed search.

use modelfuzz_conformance::planning::Goal;
use modelfuzz_core::schedule::Rng;

use super::Direction;
use crate::scheduler::one_of;

/// The number of surveys that only cross off common goals.
const FIRST_SURVEYS: u64 = 40;

/// Seeing a goal in an execution counts as much as this many witnesses.
const SIGHTING: u64 = 8;

/// The length of a schedule whose arrival counts as a whole sighting.
const SHALLOW_CHOICES: u64 = 20;

/// The count up to which a derived goal is rare. It grows by one after this many simulations without a witness.
const FIRST_QUOTA: u64 = 2 * SIGHTING;
const MISSES_PER_QUOTA: u64 = 8;

#[derive(Debug)]
pub struct Agenda {
    /// For each goal, how often it has been seen or aimed at. The user's goal has `None`.
    counts: Vec<Option<u64>>,
    /// The count below which the current turn aims at a goal.
    quota: u64,
    surveys: u64,
    misses: u64,
}

impl Agenda {
    pub fn new(goals: &[Goal], direction: &Direction) -> Agenda {
        let is_asked = direction.destination().is_some();
        Agenda {
            counts: goals.iter().map(|it| it.is_derived.then_some(0)).collect(),
            quota: SIGHTING,
            surveys: if is_asked { FIRST_SURVEYS } else { 0 },
            misses: 0,
        }
    }

    /// Counts a survey, and returns whether it should look for a witness.
    pub fn begin_turn(&mut self, rng: &mut Rng) -> bool {
        // The first goal that a walk reaches is an easy one, so most turns admit only those that were never reached.
        self.quota = one_of([SIGHTING, SIGHTING, SIGHTING, self.max_quota()], rng);
        self.surveys += 1;
        self.surveys > FIRST_SURVEYS
    }

    fn max_quota(&self) -> u64 {
        FIRST_QUOTA + self.misses / MISSES_PER_QUOTA
    }

    fn is_below(&self, goal: usize, quota: u64) -> bool {
        let count = self.counts.get(goal);
        count.is_some_and(|count| count.is_none_or(|count| count < quota))
    }

    /// Returns whether some turns may aim at a goal.
    pub fn is_rare(&self, goal: usize) -> bool {
        self.is_below(goal, self.max_quota())
    }

    /// Returns whether the current turn may.
    pub fn is_open(&self, goal: usize) -> bool {
        self.is_below(goal, self.quota)
    }

    fn add(&mut self, goal: usize, weight: u64) {
        if let Some(count) = &mut self.counts[goal] {
            *count += weight;
        }
    }

    pub fn count_sighting(&mut self, goal: usize) {
        self.add(goal, SIGHTING);
    }

    /// Counts a directed schedule with this many choices. The longer it is, the less likely the ordinary search is to
    /// explore the goal, so it deserves more turns.
    pub fn count_arrival(&mut self, goal: usize, choices: usize) {
        self.add(
            goal,
            (SIGHTING * SHALLOW_CHOICES / choices.max(1) as u64).min(SIGHTING),
        );
    }

    /// Counts a witness. A goal that the code cannot reach must not get all turns.
    pub fn count_witness(&mut self, goal: usize) {
        self.add(goal, 1);
    }

    pub fn count_miss(&mut self) {
        self.misses += 1;
    }
}
