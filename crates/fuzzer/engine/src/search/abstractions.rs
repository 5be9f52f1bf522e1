//! Decides how much effort the states of each abstraction deserve.
//!
//! An abstraction maps spec states to a few abstract states. The user's `VIEW` is one, and so is each
//! quantity that has a [`Magnitude`]. The archive treats their states like other features, and continues
//! from the rare ones. That climbs a counter one value at a time.
//!
//! A penalty makes an abstraction's states count as more common, or as rarer, than they are:
//!
//! - A quantity *drifts* if it keeps growing in random schedules, as Raft's terms do. Its high values are
//!   rare only because schedules end, so they wait until little else is rare.
//! - A view with a dozen values must prevail over thousands of rare pairs, or it would not steer. One
//!   with thousands of values must not crowd out those pairs.

use modelfuzz_tla::hash::{Map, Set};

use super::archive::{Archive, HIGH_PENALTY};
use crate::features::{Feature, Magnitude, Place, Sink};

/// The index of the view among the abstractions. Quantities follow in the order of their discovery.
const VIEW: u16 = 0;

/// The cap on quantities. Only a spec that keeps generating field names reaches it.
const MAX_QUANTITIES: usize = 1 << 10;

/// The number of views at which each counts as much as any other feature.
const NEUTRAL_VIEWS: f64 = 256.0;

/// A smaller view gets no further priority.
const MIN_VIEWS: usize = 32;

/// A half of a random schedule.
#[derive(Clone, Copy, Debug)]
pub enum Half {
    First,
    Second,
}

/// What the search has learned about its abstractions.
#[derive(Debug, Default)]
pub struct Abstractions {
    quantities: Vec<Quantity>,
    /// The position in `quantities` of each [`Magnitude::quantity`].
    positions: Map<u64, usize>,
    /// The abstract states of the current execution.
    visited: Set<Feature>,
}

/// How many values a quantity first took in each half of a random schedule, summed over the schedules.
#[derive(Debug, Default)]
struct Quantity {
    early: u64,
    late: u64,
}

impl Quantity {
    /// A steadily growing quantity has as many late values as early ones. One that keeps falling back, or
    /// soon gets stuck, has few.
    fn penalty(&self) -> f64 {
        let drifts = 3 * self.late > self.early;
        if drifts { HIGH_PENALTY } else { 1.0 }
    }
}

impl Abstractions {
    /// Starts an execution, and updates the penalties. `views` is the number of distinct views so far.
    pub fn begin(&mut self, views: usize, archive: &mut Archive) {
        self.visited.clear();

        // A state's share of the picks falls with the square root of its penalty, so the view's total
        // share stays about the same as it grows.
        let size = views.max(MIN_VIEWS) as f64 / NEUTRAL_VIEWS;

        let mut penalties = vec![size * size];
        penalties.extend(self.quantities.iter().map(Quantity::penalty));
        archive.set_penalties(penalties);
    }

    /// Adds the view of the current state.
    pub fn add_view(&mut self, view: Feature, archive: &mut Archive) {
        if self.visited.insert(view) {
            archive.set_place(None);
            archive.add_state(view, VIEW);
        }
    }

    /// Adds a magnitude of the current state. `half` is `None` unless the whole schedule is random.
    pub fn add_magnitude(
        &mut self,
        magnitude: Magnitude,
        half: Option<Half>,
        archive: &mut Archive,
    ) {
        let state = Feature::from_hash(magnitude.hash());
        if !self.visited.insert(state) {
            return;
        }
        let Some(position) = self.position(magnitude.quantity) else {
            return;
        };

        match half {
            Some(Half::First) => self.quantities[position].early += 1,
            Some(Half::Second) => self.quantities[position].late += 1,
            None => {}
        }

        archive.set_place(magnitude.node.map(|node| Place { node, sender: None }));
        archive.add_state(state, VIEW + 1 + position as u16);
    }

    fn position(&mut self, quantity: u64) -> Option<usize> {
        if !self.positions.contains_key(&quantity) && self.quantities.len() < MAX_QUANTITIES {
            self.positions.insert(quantity, self.quantities.len());
            self.quantities.push(Quantity::default());
        }
        self.positions.get(&quantity).copied()
    }
}

#[cfg(test)]
mod tests {
    use modelfuzz_core::schedule::Choice;

    use super::*;

    /// Runs a random schedule of 40 choices in which a quantity takes these values.
    fn penalty_of(value_after: impl Fn(i64) -> i64) -> f64 {
        let (mut abstractions, mut archive) = (Abstractions::default(), Archive::new(16));
        for choices in 0..40 {
            let magnitude = Magnitude {
                quantity: 1,
                node: None,
                value: value_after(choices),
            };
            let half = if choices < 20 {
                Half::First
            } else {
                Half::Second
            };
            archive.add_prefix(&[], 0, |archive| {
                abstractions.add_magnitude(magnitude, Some(half), archive)
            });
        }
        abstractions.quantities[0].penalty()
    }

    #[test]
    fn only_a_quantity_that_keeps_moving_in_one_direction_drifts() {
        assert!(penalty_of(|choices| choices / 3) > 1.0);
        assert!(penalty_of(|choices| 50 - choices) > 1.0);

        assert!(penalty_of(|choices| choices % 7) <= 1.0);
        assert!(penalty_of(|choices| choices.min(5)) <= 1.0);
    }

    #[test]
    fn a_small_view_comes_before_equally_rare_features_and_a_large_one_after_them() {
        for (views, expected_length) in [(10, 2), (2000, 1)] {
            let (mut abstractions, mut archive) = (Abstractions::default(), Archive::new(16));
            abstractions.begin(views, &mut archive);

            archive.add_prefix(&[Choice::Heal], 1, |archive| {
                archive.add(Feature::from_hash(1));
            });
            archive.add_prefix(&[Choice::Heal; 2], 2, |archive| {
                abstractions.add_view(Feature::from_hash(2), archive);
            });

            for _ in 0..20 {
                assert_eq!(archive.pick().len(), expected_length);
            }
        }
    }
}
