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
//! - A view with a dozen values must prevail over thousands of rare features, or it would not steer. One
//!   with thousands of values must not crowd them out.

use modelfuzz_tla::hash::Map;

use super::archive::Archive;
use crate::features::{Feature, Magnitude};

/// The index of the view among the abstractions. Quantities follow in the order of their discovery.
pub const VIEW: u16 = 0;

/// The cap on quantities. Only a spec that keeps generating field names reaches it.
const MAX_QUANTITIES: usize = 1 << 10;

/// The penalty of a quantity that drifts.
const DRIFT_PENALTY: f64 = 16.0;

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
        if drifts { DRIFT_PENALTY } else { 1.0 }
    }
}

impl Abstractions {
    /// Updates the archive's penalties. `views` is the number of distinct views so far.
    pub fn set_penalties(&self, views: usize, archive: &mut Archive) {
        // A state's share of the picks falls with the square root of its penalty, so the view's total
        // share stays about the same as it grows.
        let size = views.max(MIN_VIEWS) as f64 / NEUTRAL_VIEWS;

        let mut penalties = vec![size * size];
        penalties.extend(self.quantities.iter().map(Quantity::penalty));
        archive.set_penalties(penalties);
    }

    /// Adds a magnitude of the current state. `half` is `None` unless the whole schedule is random.
    pub fn add_magnitude(
        &mut self,
        magnitude: Magnitude,
        half: Option<Half>,
        archive: &mut Archive,
    ) {
        let Some(position) = self.position(magnitude.quantity) else {
            return;
        };

        let (state, abstraction) = (
            Feature::from_hash(magnitude.hash()),
            VIEW + 1 + position as u16,
        );
        if !archive.add(state, magnitude.node, Some(abstraction)) {
            return;
        }

        match half {
            Some(Half::First) => self.quantities[position].early += 1,
            Some(Half::Second) => self.quantities[position].late += 1,
            None => {}
        }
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
        let (mut abstractions, mut archive) = (Abstractions::default(), Archive::default());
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
            let mut archive = Archive::default();
            Abstractions::default().set_penalties(views, &mut archive);

            archive.add_prefix(&[Choice::Heal], 1, |archive| {
                archive.add(Feature::from_hash(1), None, None);
            });
            archive.add_prefix(&[Choice::Heal; 2], 2, |archive| {
                archive.add(Feature::from_hash(2), None, Some(VIEW));
            });

            for _ in 0..20 {
                assert_eq!(archive.pick().unwrap().len(), expected_length);
            }
        }
    }
}
