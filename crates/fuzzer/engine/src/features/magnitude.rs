//! Magnitudes: the abstract states that a spec has without a `VIEW`.
//!
//! `Len(queue[n2]) = 17` gives the abstract state "some node's queue has 17 items". Each number, length
//! and size is considered alone, because their combinations would make every execution look new.

use modelfuzz_core::node::NodeId;

use super::mix;

/// Larger values are rounded, so that timestamps and random numbers have few magnitudes.
const MAX_EXACT: u64 = 64;
const SIGNIFICANT_BITS: u32 = 4;

/// The value above which all magnitudes are the same.
const MAX_VALUE: u64 = 1 << 16;

/// The current value of a number, length or size in the spec state.
#[derive(Clone, Copy, Debug)]
pub struct Magnitude {
    /// Identifies what was measured, such as `Len(queue[i])`. It is equal for all nodes.
    pub quantity: u64,
    pub node: Option<NodeId>,
    pub value: i64,
}

impl Magnitude {
    /// Returns the hash of the abstract state, which is the same in every process.
    pub fn hash(self) -> u64 {
        let mut size = self.value.unsigned_abs().min(MAX_VALUE);
        if size > MAX_EXACT {
            let dropped_bits = size.ilog2() + 1 - SIGNIFICANT_BITS;
            size = size >> dropped_bits << dropped_bits;
        }

        mix(mix(self.quantity, size), u64::from(self.value < 0))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    fn count_states(values: impl Iterator<Item = i64>) -> usize {
        let magnitude = |value| Magnitude {
            quantity: 1,
            node: None,
            value,
        };
        BTreeSet::from_iter(values.map(|value| magnitude(value).hash())).len()
    }

    #[test]
    fn small_values_are_exact_and_large_ones_have_eight_states_per_doubling() {
        assert_eq!(count_states(-64..=64), 129);
        assert_eq!(count_states(1024..4096), 16);
        assert_eq!(
            count_states([1 << 16, 1 << 40, i64::MAX, i64::MIN].into_iter()),
            2
        );
    }
}
