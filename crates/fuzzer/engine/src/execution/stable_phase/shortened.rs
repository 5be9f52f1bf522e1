//! Short stable phases, which repeat a known failure at a fraction of its cost.
//!
//! A failing wait takes minutes of simulated time, whereas most recoveries take seconds. A short phase
//! would blame a slow recovery, so its failures count only once a full phase has shown them too.

use modelfuzz_core::system::StableCheck;

use super::PATIENCE;
use crate::failure::Signature;

/// How many times shorter the waits are, in the order in which to try them.
const DIVISORS: [usize; 2] = [16, 4];

/// The restart check takes this many rounds to get to its first comparison.
const MIN_ROUNDS: usize = 2;

/// A stable phase that gives up early.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct ShortPhase {
    divisor: usize,
    pub(super) has_restart_check: bool,
}

impl ShortPhase {
    /// Lists the phases that may show a failure, starting with the shortest. There are none unless one of
    /// the stable phase's own checks has failed.
    pub fn all_for(signature: &Signature) -> Vec<ShortPhase> {
        if !signature.needs_stable_phase() {
            return Vec::new();
        }

        // This check is the last and the slowest.
        let has_restart_check = signature.oracle == StableCheck::Restart.name();
        Vec::from(DIVISORS.map(|divisor| ShortPhase {
            divisor,
            has_restart_check,
        }))
    }

    /// Returns the phase that waits only as long as a recovery is expected to take.
    pub(crate) fn impatient(has_restart_check: bool) -> ShortPhase {
        ShortPhase {
            divisor: PATIENCE,
            has_restart_check,
        }
    }

    /// Returns the phase that has the usual waits, but no restart check.
    pub(crate) fn without_restart_check() -> ShortPhase {
        ShortPhase {
            divisor: 1,
            has_restart_check: false,
        }
    }

    /// Returns the number of rounds after which a wait fails, given that of a full phase.
    pub(super) fn limit(self, full: usize) -> usize {
        (full / self.divisor).max(MIN_ROUNDS).min(full)
    }
}
