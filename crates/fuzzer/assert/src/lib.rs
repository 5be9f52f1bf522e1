//! Assertions that you embed in your system's code for modelfuzz to check.
//!
//! ```
//! use modelfuzz_assert::{assert_always, assert_sometimes, assert_unreachable};
//!
//! fn truncate(log: &mut Vec<u64>, length: usize, committed: usize) {
//!     assert_always!(length >= committed, "committed entries stay", "{length} < {committed}");
//!     assert_sometimes!(length < log.len(), "a follower removes entries");
//!
//!     if length > log.len() {
//!         assert_unreachable!("the log has a gap");
//!     }
//!     log.truncate(length);
//! }
//!
//! // Outside a simulation, a false assertion has no effect.
//! truncate(&mut vec![1, 2], 0, 1);
//! ```
//!
//! Every assertion is named by a string literal. Unlike [`assert!`], these macros never panic: they
//! record the outcome, and your code carries on. They are evaluated only on the thread that is
//! running a simulation, so they have no effect in production.

#[doc(hidden)]
pub mod recording;

#[doc(hidden)]
pub use inventory;

/// Asserts that a condition holds whenever this line is reached. If it is false, the execution
/// fails.
///
/// A run that never reaches the assertion has the verdict "unknown". In code that need not run, use
/// [`assert_unreachable!`] inside an `if` instead.
///
/// The name may be followed by a format string and arguments, which appear in the failure report.
#[macro_export]
macro_rules! assert_always {
    ($condition:expr, $name:literal $(,)?) => {
        $crate::assert_always!($condition, $name, "")
    };
    ($condition:expr, $name:literal, $($details:tt)+) => {{
        $crate::declare!(Always, $name);
        $crate::evaluate!(Always, $condition, $name, $($details)+)
    }};
}

/// Asserts that a condition holds at least once during a run.
///
/// Use it to confirm that the search reaches an interesting state. The run's summary lists every
/// such assertion that never held, including those that were never reached.
#[macro_export]
macro_rules! assert_sometimes {
    ($condition:expr, $name:literal $(,)?) => {{
        $crate::declare!(Sometimes, $name);
        $crate::evaluate!(Sometimes, $condition, $name, "")
    }};
}

/// Asserts that this line is never reached. If it is, the execution fails.
///
/// The name may be followed by a format string and arguments, which appear in the failure report.
#[macro_export]
macro_rules! assert_unreachable {
    ($name:literal $(,)?) => {
        $crate::assert_unreachable!($name, "")
    };
    ($name:literal, $($details:tt)+) => {
        $crate::evaluate!(Unreachable, false, $name, $($details)+)
    };
}

/// Makes an assertion known even if no execution reaches it.
#[doc(hidden)]
#[macro_export]
macro_rules! declare {
    ($claim:ident, $name:literal) => {
        $crate::inventory::submit!($crate::recording::Declared {
            name: $name,
            claim: $crate::recording::Claim::$claim,
        });
    };
}

/// Evaluates an assertion if this thread is running a simulation.
#[doc(hidden)]
#[macro_export]
macro_rules! evaluate {
    ($claim:ident, $condition:expr, $name:literal, $($details:tt)+) => {
        if $crate::recording::is_on() {
            let holds: bool = $condition;
            let site = {
                // The name keeps the nodes from getting copies of it.
                static MODELFUZZ_SITE: $crate::recording::Site =
                    $crate::recording::Site::new($crate::recording::Claim::$claim, $name);
                &MODELFUZZ_SITE
            };
            site.record(holds, || ::std::format!($($details)+));
        }
    };
}

#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
