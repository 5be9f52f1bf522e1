//! Assertions for the code of a system that modelfuzz tests.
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
//! // Outside of a simulation, a false assertion has no effect.
//! truncate(&mut vec![1, 2], 0, 1);
//! ```
//!
//! The name of an assertion is a string literal. An assertion never panics, and the code after the
//! assertion runs in each case. Only the thread that runs the simulation evaluates assertions.

#[doc(hidden)]
pub mod recording;

#[doc(hidden)]
pub use inventory;

/// Asserts that a condition holds each time that the system gets here. A false condition is a
/// failure of the execution.
///
/// A format string with its arguments may follow the name. The report of the failure shows this text.
#[macro_export]
macro_rules! assert_always {
    ($condition:expr, $name:literal $(,)?) => {
        $crate::assert_always!($condition, $name, "")
    };
    ($condition:expr, $name:literal, $($details:tt)+) => {
        $crate::evaluate!(Always, $condition, $name, $($details)+)
    };
}

/// Asserts that a condition holds at least once in a run. The run ends with a list of these
/// assertions that never held. The list includes assertions that the system never reached.
#[macro_export]
macro_rules! assert_sometimes {
    ($condition:expr, $name:literal $(,)?) => {{
        $crate::inventory::submit!($crate::recording::Declared($name));
        $crate::evaluate!(Sometimes, $condition, $name, "")
    }};
}

/// Asserts that the system never gets here. Otherwise, the execution fails.
///
/// A format string with its arguments may follow the name. The report of the failure shows this text.
#[macro_export]
macro_rules! assert_unreachable {
    ($name:literal $(,)?) => {
        $crate::assert_unreachable!($name, "")
    };
    ($name:literal, $($details:tt)+) => {
        $crate::evaluate!(Unreachable, false, $name, $($details)+)
    };
}

/// Evaluates an assertion if this thread runs a simulation.
#[doc(hidden)]
#[macro_export]
macro_rules! evaluate {
    ($claim:ident, $condition:expr, $name:literal, $($details:tt)+) => {
        if $crate::recording::is_on() {
            let holds: bool = $condition;
            let site = {
                static SITE: $crate::recording::Site =
                    $crate::recording::Site::new($crate::recording::Claim::$claim, $name);
                &SITE
            };
            site.record(holds, || ::std::format!($($details)+));
        }
    };
}

#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
