//! The simulated time and randomness that a node sees in place of the operating system's.
//!
//! The `modelfuzz` crate interposes several libc functions, which ask this module whether the
//! calling thread is running a node. Adapters do not use it directly.

use std::cell::Cell;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

use crate::schedule::Rng;

/// The number of independent random streams.
const SEQUENCES: usize = 67;

// These values must not have destructors, because a thread still calls libc during teardown.
thread_local! {
    static CLOCK: Cell<Option<Clock>> = const { Cell::new(None) };
    static HAS_READ_CLOCK: Cell<bool> = const { Cell::new(false) };
    static SEED: Cell<u8> = const { Cell::new(0) };
    static DRAWS: [Cell<u32>; SEQUENCES] = const { [const { Cell::new(0) }; SEQUENCES] };
    static UNSUPPORTED: Cell<Option<&'static str>> = const { Cell::new(None) };
    static IGNORES_PANICS: Cell<bool> = const { Cell::new(false) };
}

/// The clock that a node reads, with the time since the start of the execution.
#[derive(Clone, Copy, Debug)]
pub enum Clock {
    /// The clock that all nodes share.
    Cluster(Duration),
    /// A clock that the node advances itself.
    Own(Duration),
}

/// A guard that restores the previous environment when it is dropped.
#[derive(Debug)]
#[must_use]
pub struct Scope {
    outer: Option<Clock>,
}

impl Drop for Scope {
    #[inline]
    fn drop(&mut self) {
        CLOCK.set(self.outer);
    }
}

/// Enters the simulated environment with the given clock, or the real environment if it is `None`.
#[inline]
pub fn enter(clock: Option<Clock>) -> Scope {
    Scope {
        outer: CLOCK.replace(clock),
    }
}

/// Returns whether this thread is in the simulated environment.
#[inline]
pub fn is_simulated() -> bool {
    // The panic hook is not part of the node.
    CLOCK.get().is_some() && !std::thread::panicking()
}

/// Clears the state left by this thread's previous execution.
pub fn reset() {
    HAS_READ_CLOCK.set(false);
    UNSUPPORTED.set(None);
    SEED.set(0);
    DRAWS.with(|draws| {
        for count in draws {
            count.set(0);
        }
    });
}

/// Updates the time after the cluster's clock has changed.
pub fn set_time(now: Duration) {
    if let Some(Clock::Cluster(_)) = CLOCK.get() {
        CLOCK.set(Some(Clock::Cluster(now)));
    }
}

/// Returns the time since the start of the execution, or `None` in the real environment.
pub fn read_clock() -> Option<Duration> {
    match CLOCK.get()? {
        Clock::Cluster(now) => {
            HAS_READ_CLOCK.set(true);
            Some(now)
        }
        Clock::Own(now) => Some(now),
    }
}

/// Returns whether the system under test has read the simulated clock.
pub fn has_read_clock() -> bool {
    HAS_READ_CLOCK.get()
}

/// Reseeds the random streams for the rest of this execution.
pub fn set_seed(seed: u8) {
    SEED.set(seed);
}

/// Returns the source for a request of `length` random bytes.
///
/// Each length has its own stream, so a library that seeds itself only once per process does not
/// shift the seeds of `HashMap` and `rand`.
pub fn random_source(length: usize) -> Rng {
    let sequence = length % SEQUENCES;
    let count = DRAWS.with(|draws| draws[sequence].replace(draws[sequence].get() + 1));
    Rng::new(u64::from(SEED.get()) << 40 | (sequence as u64) << 32 | u64::from(count))
}

/// Records that a node did something that cannot be simulated, such as "starts a thread". This ends
/// the execution without a verdict.
pub fn report_unsupported(action: &'static str) {
    UNSUPPORTED.set(UNSUPPORTED.get().or(Some(action)));
}

/// Returns the error from this execution's first call to [`report_unsupported`].
pub fn error() -> Option<String> {
    let action = UNSUPPORTED.get()?;
    Some(format!(
        "a node {action}, which an in-process simulation cannot control\n\
         help: test the whole program in server mode, which simulates threads, sockets \
         and files: see docs/getting-started/server.md"
    ))
}

/// Runs destructors that a real crash would skip, without treating their panics as failures.
pub fn ignore_panics(destructors: impl FnOnce()) {
    let outer = IGNORES_PANICS.replace(true);
    let _ = catch_unwind(AssertUnwindSafe(destructors));
    IGNORES_PANICS.set(outer);
}

/// Returns whether a panic at this point could be an artefact of the simulation.
pub fn excuses_panic() -> bool {
    IGNORES_PANICS.get() || CLOCK.get().is_some() && UNSUPPORTED.get().is_some()
}
