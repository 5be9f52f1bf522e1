//! Limits how long a search or the minimiser goes on.

use std::time::Instant;

use modelfuzz_core::Runtime;

/// Returns the minimiser's usual limit, in the units of
/// [`Runner::work`](modelfuzz_engine::runner::Runner::work). Unlike a time limit, it gives the same
/// result on every machine.
pub fn default_work(runtime: Runtime) -> u64 {
    match runtime {
        Runtime::Native => 1_500_000,
        Runtime::WebAssembly => 350_000,
        Runtime::Processes => 40_000,
    }
}

/// The limits of some work. The default has none.
#[derive(Clone, Copy, Debug, Default)]
pub struct Budget {
    /// The number of executions.
    pub executions: Option<u64>,
    /// See [`default_work`].
    pub work: Option<u64>,
    /// The time at which to stop.
    pub deadline: Option<Instant>,
    /// Returns whether the user has asked to stop.
    pub is_cancelled: Option<fn() -> bool>,
}

/// What has been used of a [`Budget`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[expect(missing_docs, reason = "see `Budget`")]
pub struct Spent {
    pub executions: u64,
    pub work: u64,
}

impl Budget {
    /// Returns whether another execution may start.
    pub fn allows(&self, spent: Spent) -> bool {
        !self.is_used_up(spent) && !self.is_late()
    }

    /// Returns whether one of the limits that do not depend on the machine has been reached.
    pub fn is_used_up(&self, spent: Spent) -> bool {
        self.executions.is_some_and(|all| spent.executions >= all)
            || self.work.is_some_and(|all| spent.work >= all)
    }

    /// Returns whether the time is up, or the user has asked to stop.
    #[expect(clippy::disallowed_methods, reason = "the user limits the time")]
    pub fn is_late(&self) -> bool {
        self.deadline.is_some_and(|end| Instant::now() >= end)
            || self.is_cancelled.is_some_and(|is_cancelled| is_cancelled())
    }
}
