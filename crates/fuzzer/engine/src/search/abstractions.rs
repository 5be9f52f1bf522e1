//! Finds the abstract states that show progress.
//!
//! An abstraction maps spec states to a few abstract states. The user's `VIEW` is one, and so is each
//! quantity that has a [`Magnitude`]. The archive treats their states like other features, and continues
//! from the rare ones. That climbs a counter one value at a time.
//!
//! Climbing pays only for some abstractions:
//!
//! - A quantity *drifts* if it keeps growing in new schedules, as Raft's terms do. Its high values are
//!   rare only because schedules end. One that falls back or gets stuck measures progress.
//! - So does a view with a dozen values, but not one with thousands.
//!
//! The archive prefers the states of these. A tail that reaches a new one sets a *record*, which earns guidance a
//! larger share.

use modelfuzz_core::node::NodeId;
use modelfuzz_tla::hash::Map;

use super::archive::Archive;
use crate::features::{Feature, Magnitude};

/// The cap on quantities. Only a spec that keeps generating field names reaches it.
const MAX_QUANTITIES: usize = 1 << 10;

/// The number of views at which each counts as much as any other feature. A larger view sets no records.
const NEUTRAL_VIEWS: u64 = 256;

/// The factor for the hit counts of the states that the archive prefers most.
const LEAST_PENALTY: f64 = 1.0 / 64.0;

/// The number of new schedules that show what blind ones reach. Until then, there are no records.
const SAMPLES: u64 = 24;

/// The guided executions that a record earns for each state by which tails lead, and their greatest number.
const REWARD: u64 = 50;
const MAX_REWARD: u64 = 500;

/// Where a choice comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Origin {
    /// A half of a new schedule.
    FirstHalf,
    SecondHalf,
    Tail,
    /// A stored or mutated schedule.
    Stored,
}

/// An abstract state.
#[derive(Clone, Copy, Debug)]
pub struct State {
    pub feature: Feature,
    /// The [`Magnitude::quantity`], or `None` for the view.
    quantity: Option<u64>,
    node: Option<NodeId>,
}

impl State {
    pub fn of_view(feature: Feature) -> State {
        State {
            feature,
            quantity: None,
            node: None,
        }
    }
}

impl From<Magnitude> for State {
    fn from(magnitude: Magnitude) -> State {
        State {
            feature: Feature::from_hash(magnitude.hash()),
            quantity: Some(magnitude.quantity),
            node: magnitude.node,
        }
    }
}

/// What the search has learned about its abstractions.
#[derive(Debug, Default)]
pub struct Abstractions {
    all: Vec<Abstraction>,
    /// The position in `all` of each [`State::quantity`].
    positions: Map<Option<u64>, u16>,
    /// The states so far, and whether a new schedule has reached each.
    states: Map<Feature, bool>,
    /// The number of new schedules so far.
    samples: u64,
    /// The number of guided executions that the current execution's records earn.
    pub reward: u64,
}

#[derive(Debug, Default)]
struct Abstraction {
    is_view: bool,
    /// How many states it first took in each half of a new schedule, summed over the schedules. The state with which
    /// a schedule starts does not count.
    early: u64,
    late: u64,
    /// The last new schedule that had any of its states.
    sample: u64,
    /// The number of all its states so far, and of those that new schedules have reached.
    states: u64,
    blind: u64,
}

impl Abstraction {
    /// A steadily growing quantity has as many late values as early ones. One that keeps falling back, or
    /// soon gets stuck, has few.
    fn shows_progress(&self) -> bool {
        if self.is_view {
            self.states <= NEUTRAL_VIEWS
        } else {
            3 * self.late <= self.early
        }
    }

    fn penalty(&self, views: usize) -> f64 {
        // A state's share of the picks falls with the square root of its penalty, so the view's total
        // share stays about the same as it grows.
        let size = views as f64 / NEUTRAL_VIEWS as f64;
        match (self.is_view, self.shows_progress()) {
            (true, _) => LEAST_PENALTY.max(size * size),
            (_, true) => LEAST_PENALTY,
            (_, false) => 1.0,
        }
    }
}

impl Abstractions {
    /// Starts an execution, and updates the archive's penalties. `views` is the number of distinct views so far.
    pub fn begin(&mut self, origin: Origin, views: usize, archive: &mut Archive) {
        self.samples += u64::from(origin == Origin::FirstHalf);
        archive.set_penalties(self.all.iter().map(|it| it.penalty(views)).collect());
    }

    /// Returns whether too few new schedules have had features to tell what blind ones reach.
    pub fn needs_samples(&self) -> bool {
        self.samples < SAMPLES
    }

    /// Adds a state of the current execution.
    pub fn add(&mut self, state: State, origin: Origin, archive: &mut Archive) {
        let Some(position) = self.position(state.quantity) else {
            return;
        };
        if !archive.add(state.feature, state.node, Some(position)) {
            return;
        }

        let is_blind = matches!(origin, Origin::FirstHalf | Origin::SecondHalf);
        let (is_new, has_samples) = (
            !self.states.contains_key(&state.feature),
            !self.needs_samples(),
        );
        let was_blind = self.states.entry(state.feature).or_default();

        let abstraction = &mut self.all[usize::from(position)];
        abstraction.states += u64::from(is_new);
        abstraction.blind += u64::from(is_blind && !std::mem::replace(was_blind, true));

        match origin {
            Origin::FirstHalf if abstraction.sample < self.samples => {
                abstraction.sample = self.samples
            }
            Origin::FirstHalf => abstraction.early += 1,
            Origin::SecondHalf => abstraction.late += 1,
            Origin::Tail if is_new && has_samples && abstraction.shows_progress() => {
                let lead = abstraction.states - abstraction.blind;
                self.reward = self.reward.max(MAX_REWARD.min(REWARD * lead));
            }
            Origin::Tail | Origin::Stored => {}
        }
    }

    fn position(&mut self, quantity: Option<u64>) -> Option<u16> {
        if !self.positions.contains_key(&quantity) && self.all.len() < MAX_QUANTITIES {
            self.positions.insert(quantity, self.all.len() as u16);
            self.all.push(Abstraction {
                is_view: quantity.is_none(),
                ..Abstraction::default()
            });
        }
        self.positions.get(&quantity).copied()
    }
}

#[cfg(test)]
mod tests {
    use modelfuzz_core::schedule::Choice;

    use super::*;

    /// Returns the reward for a tail that reaches a value, after new schedules of 40 choices with these values.
    fn reward(samples: u64, value_after: impl Fn(i64) -> i64, tail: i64) -> u64 {
        let (mut abstractions, mut archive) = (Abstractions::default(), Archive::default());
        let mut run = |states: &[(Origin, i64)]| {
            archive.begin();
            abstractions.begin(states[0].0, 0, &mut archive);
            for &(origin, value) in states {
                let (quantity, node) = (1, None);
                let state = Magnitude {
                    quantity,
                    node,
                    value,
                }
                .into();
                archive.add_prefix(&[], 0, |archive| abstractions.add(state, origin, archive));
            }
        };

        let halves = [Origin::FirstHalf, Origin::SecondHalf];
        let blind = Vec::from_iter((0..40).map(|it| (halves[it as usize / 20], value_after(it))));
        (0..samples).for_each(|_| run(&blind));
        run(&[(Origin::Tail, tail)]);
        abstractions.reward
    }

    #[test]
    fn a_record_is_a_value_beyond_the_blind_ones_of_a_quantity_that_does_not_drift() {
        assert_eq!(reward(SAMPLES, |choices| choices % 7, 60), REWARD);
        assert_eq!(reward(SAMPLES, |choices| choices.min(5), 60), REWARD);

        assert_eq!(reward(SAMPLES, |choices| choices.min(5), 5), 0);
        assert_eq!(reward(1, |choices| choices.min(5), 60), 0);
        assert_eq!(reward(SAMPLES, |choices| choices / 3, 60), 0);
        assert_eq!(reward(SAMPLES, |choices| 50 - choices, 60), 0);
    }

    #[test]
    fn a_small_view_comes_before_equally_rare_features_and_a_large_one_after_them() {
        for (views, expected_length) in [(10, 2), (2000, 1)] {
            let (mut abstractions, mut archive) = (Abstractions::default(), Archive::default());
            archive.add_prefix(&[Choice::Heal], 1, |archive| {
                archive.add(Feature::from_hash(1), None, None);
            });
            archive.add_prefix(&[Choice::Heal; 2], 2, |archive| {
                abstractions.add(
                    State::of_view(Feature::from_hash(2)),
                    Origin::Stored,
                    archive,
                );
            });
            abstractions.begin(Origin::Tail, views, &mut archive);

            for _ in 0..20 {
                assert_eq!(archive.pick().unwrap().len(), expected_length);
            }
        }
    }
}
