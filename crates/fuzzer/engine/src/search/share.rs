//! Divides the work between blind schedules and everything else.
//!
//! On protocols such as Raft, no guidance that we have tried finds bugs sooner than blind schedules do. With a tenth of
//! the work, it can make the search at most 11 % slower. It earns more in two ways:
//!
//! - Where progress is a number or a view, tails reach states that new schedules never do. Each such record gives
//!   guidance most of the work for a while.
//! - A corpus is worth as much as the search that has built it. A search therefore *matures* within minutes, or at once
//!   if it loads a corpus.
//!
//! The share counts [work](crate::runner::Runner::work) rather than time, so that a seed reproduces a run.

use modelfuzz_core::Runtime;

use crate::prune::default_budget;

/// The percentages of the work for guidance: in a young search, in a mature one, and after a record.
const YOUNG: u64 = 10;
const MATURE: u64 = 50;
pub const LEADING: u64 = 90;

/// The number of [corpus replays](default_budget) whose work a search stays young for. It matures over twice as many.
const YOUTH: u64 = 12;

/// What guidance may spend.
#[derive(Debug)]
pub struct Share {
    /// The work that guidance may still do.
    credit: i64,
    /// The work of all stages, and that at which the search starts to mature.
    work: u64,
    youth: u64,
    /// The percentage below which the share does not fall.
    least: u64,
    /// The number of guided executions for which the last records have paid.
    earned: u64,
}

impl Share {
    pub fn new(runtime: Runtime) -> Share {
        Share {
            credit: 0,
            work: 0,
            youth: YOUTH * default_budget(runtime),
            // A server's tail starts from a snapshot, which saves starting the cluster.
            least: if runtime == Runtime::Processes {
                MATURE
            } else {
                YOUNG
            },
            earned: 0,
        }
    }

    pub fn mature(&mut self) {
        self.work = self.work.max(3 * self.youth);
    }

    pub fn is_mature(&self) -> bool {
        self.work >= 3 * self.youth
    }

    /// Gives guidance at least this percentage from now on.
    pub fn raise(&mut self, percent: u64) {
        self.least = self.least.max(percent);
    }

    /// Gives guidance most of the work, for this many of its executions.
    pub fn reward(&mut self, executions: u64) {
        self.earned = self.earned.max(executions);
    }

    fn percent(&self) -> u64 {
        let age = self.work.clamp(self.youth, 3 * self.youth) - self.youth;
        let usual = match self.earned {
            0 => MATURE * age / (2 * self.youth),
            _ => LEADING,
        };
        usual.max(self.least)
    }

    /// Returns whether the next turn is a guided one.
    pub fn is_due(&self) -> bool {
        self.credit > 0
    }

    pub fn count_blind(&mut self, work: u64) {
        // Credit that no stage had a use for must not keep blind schedules waiting later.
        let percent = self.percent();
        self.credit = self.credit.min(0) + (work * percent).div_ceil(100 - percent) as i64;
        self.work += work;
    }

    pub fn count_guided(&mut self, work: u64) {
        self.credit -= work as i64;
        self.work += work;
        self.earned = self.earned.saturating_sub(1);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns guidance's percentage of some work, in which its executions cost five times as much as blind ones.
    fn percent_of(share: &mut Share, all: u64) -> u64 {
        let (mut guided, mut blind) = (0, 0);
        while guided + blind < all {
            if share.is_due() {
                share.count_guided(500);
                guided += 500;
            } else {
                share.count_blind(100);
                blind += 100;
            }
        }
        (100 * guided + all / 2) / all
    }

    #[test]
    fn guidance_starts_with_a_tenth_of_the_work_and_gains_with_records_and_with_time() {
        let share = &mut Share::new(Runtime::Native);
        assert!((10..=11).contains(&percent_of(share, 1_000_000)));

        share.reward(1000);
        assert_eq!(percent_of(share, 500_000), LEADING);
        percent_of(share, 100_000);
        assert!((10..=11).contains(&percent_of(share, 1_000_000)));

        percent_of(share, 3 * share.youth);
        assert!(share.is_mature());
        assert_eq!(percent_of(share, 1_000_000), MATURE);
    }
}
