//! Decides which executions the model checks.
//!
//! An execution with the model is slower than without. So a fuzz run executes each schedule without
//! the model first. If all [event patterns](EventPatterns) are known, the spec has most likely
//! checked the same situations before, and other schedules are a better use of the time.

use std::fmt;
use std::str::FromStr;

use crate::UnknownName;
use crate::observer::Observer;
use crate::event_patterns::EventPatterns;
use modelfuzz_adapter::trace::Event;

/// The model also checks one of this many executions without new event patterns, because some bugs have no pattern of
/// their own. Compared with the best setting for each kind of bug, 4 needs at most twice the time.
const CHECK_INTERVAL: u32 = 4;

/// Selects the executions that the model checks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum CheckMode {
    /// `New` in fuzz runs with model coverage, otherwise `All`.
    #[default]
    Auto,
    /// Executions with new event patterns, and one in four of the others.
    New,
    /// All executions.
    All,
}

impl CheckMode {
    const ALL: [CheckMode; 3] = [CheckMode::Auto, CheckMode::New, CheckMode::All];

    fn name(self) -> &'static str {
        match self {
            CheckMode::Auto => "auto",
            CheckMode::New => "new",
            CheckMode::All => "all",
        }
    }
}

impl fmt::Display for CheckMode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for CheckMode {
    type Err = UnknownName;

    fn from_str(text: &str) -> Result<CheckMode, UnknownName> {
        let found = CheckMode::ALL.into_iter().find(|mode| mode.name() == text);
        found.ok_or_else(|| UnknownName { expected: CheckMode::ALL.map(CheckMode::name).to_vec() })
    }
}

/// Observes executions without the model and selects those that the model checks.
#[derive(Clone, Debug, Default)]
pub struct NoveltyFilter {
    patterns: EventPatterns,
    /// Whether the current execution has a new pattern.
    is_new: bool,
    /// The number of executions without a new pattern, modulo [`CHECK_INTERVAL`].
    repeats: u32,
}

impl NoveltyFilter {
    /// Starts an execution without the model.
    pub fn begin(&mut self) {
        self.is_new = false;
    }

    /// Ends the execution. Returns whether the model should check the same schedule.
    ///
    /// If the execution `failed`, the model always checks it, because it may explain the failure better.
    pub fn admits(&mut self, failed: bool) -> bool {
        if failed || self.is_new {
            return true;
        }

        self.repeats = (self.repeats + 1) % CHECK_INTERVAL;
        self.repeats == 0
    }
}

impl Observer for NoveltyFilter {
    fn event(&mut self, event: &Event) {
        self.is_new |= self.patterns.add(event);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn new_patterns_are_checked_and_one_in_four_others() {
        let mut filter = NoveltyFilter::default();
        let mut admitted = |name: &'static str, failed| {
            filter.begin();
            filter.event(&Event::new(name));
            filter.admits(failed)
        };

        assert!(admitted("A", false) && admitted("B", false));
        assert_eq!((0..64).filter(|_| admitted("A", false)).count(), 16);
        assert!(admitted("A", true), "it failed");
    }

    #[test]
    fn names_are_parsed_again() {
        for mode in CheckMode::ALL {
            assert_eq!(mode.to_string().parse(), Ok(mode));
        }

let error = "some".parse::<CheckMode>().unwrap_err();
assert_eq!(error.expected, ["auto", "new", "all"]);
    }
}
