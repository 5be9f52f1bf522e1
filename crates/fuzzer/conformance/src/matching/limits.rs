//! The limits of matching.

use std::cell::Cell;

use modelfuzz_tla::fast::FastEvaluator;

/// The work that an execution may do at once, which takes about a second, and what each report adds.
/// The unit is one action evaluation or one successor state.
const MAX_WORK: usize = 1_000_000;
const WORK_PER_REPORT: usize = 5_000;

/// The work that remains for describing a mismatch after the rest has been spent.
const WORK_FOR_EXPLANATION: usize = 50_000;

/// The number of allocated words that counts as one unit of work.
const WORDS_PER_WORK: usize = 256;

/// The memory for an execution's spec states, in 8-byte words. That is 128 MiB.
const MAX_MEMORY: usize = 1 << 24;

/// The memory for the successors of one action. Beyond it, some may be missing.
pub(super) const MAX_STEP_MEMORY: usize = MAX_MEMORY / 4;

/// What an execution has used up.
#[derive(Clone, Copy, Debug, Default)]
pub struct Allowance {
    work: usize,
    memory: usize,
}

/// Limits the searches for one report. It counts work instead of time, so that verdicts reproduce.
#[derive(Default)]
pub struct Budget {
    work: Cell<usize>,
    /// The size of the memory that does not belong to this execution.
    base: Cell<usize>,
    /// The work for all reports so far.
    pub total: Cell<u64>,
    /// Whether each search gets only the work that one report adds.
    pub is_hasty: Cell<bool>,
}

impl Budget {
    pub fn open(&self, used: Allowance, evaluator: &FastEvaluator) {
        let work = if self.is_hasty.get() {
            MAX_WORK
        } else {
            used.work
        };
        self.work.set(work.saturating_sub(WORK_PER_REPORT));
        self.base.set(evaluator.size().saturating_sub(used.memory));
    }

    pub fn close(&self, evaluator: &FastEvaluator) -> Allowance {
        Allowance {
            work: self.work.get(),
            memory: evaluator.size() - self.base.get(),
        }
    }

    /// Counts one action evaluation. An incomplete one spends all that is left.
    pub fn spend(&self, successors: usize, words: usize) {
        let for_words = if words > MAX_STEP_MEMORY {
            MAX_WORK
        } else {
            words / WORDS_PER_WORK
        };
        self.work.update(|work| work + 1 + successors + for_words);

        let done = 1 + successors + words / WORDS_PER_WORK;
        self.total.update(|total| total + done as u64);
    }

    pub fn is_spent(&self, evaluator: &FastEvaluator) -> bool {
        self.work.get() > MAX_WORK || evaluator.size() > self.base.get() + MAX_MEMORY
    }

    /// Runs an attempt that gets just the work for describing a mismatch, whatever is left of the rest.
    pub fn attempt<T>(&self, run: impl FnOnce() -> T) -> T {
        let work = self.work.replace(MAX_WORK - WORK_FOR_EXPLANATION);
        let result = run();
        self.work.set(work);
        result
    }

    pub fn reserve_for_explanation(&self) {
        let reserve = if self.is_hasty.get() {
            WORK_PER_REPORT
        } else {
            WORK_FOR_EXPLANATION
        };
        self.work.update(|work| work.min(MAX_WORK - reserve));
    }
}
