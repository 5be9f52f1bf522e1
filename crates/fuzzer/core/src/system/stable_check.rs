//! The checks that servers undergo in the stable phase without a spec.

use crate::obligation::Checked;
use crate::schedule::Choice;
use crate::without_numbers;

/// The event for a finished check. Its fields are `check`, and the `operations` that it has covered.
pub const CHECKED: &str = "observe Checked";

/// A check that the system carries out itself, while the stable phase lets time pass.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StableCheck {
    /// All replicas give the same answers.
    Replicas,
    /// Every node answers again.
    Availability,
    /// The final commands of a test directory succeed.
    Test,
    /// Restarting every node changes no answer.
    Restart,
}

impl StableCheck {
    /// Returns the name with which the check's failure signatures start.
    pub const fn name(self) -> &'static str {
        match self {
            StableCheck::Replicas => "replicas",
            StableCheck::Availability => "availability",
            StableCheck::Test => "test",
            StableCheck::Restart => "restart",
        }
    }
}

/// How long a check has waited, in rounds of the stable phase.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Patience {
    /// The number of rounds since the check began.
    pub round: usize,
    /// The round by which a healthy cluster should have recovered.
    pub expected: usize,
    /// The round in which the check must end.
    pub limit: usize,
}

/// The state of a check.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Progress {
    /// The check has found no violation. Lists what became of its obligations, by name.
    Done(Vec<(String, Checked)>),
    /// The check needs these choices, if any, and then another round.
    Waiting(Vec<Choice>),
    /// The check has failed. The first line is the signature, and the others explain it.
    Failed(String),
}

/// The errors that a call gets without any fault, which the stable phase must not blame.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HealthyErrors {
    /// Whether no node serves the call before anything is written, as when missing data is an error.
    pub fails_at_first: bool,
    /// The error of a node that has just served the same call, as when a key cannot be overwritten.
    pub on_repetition: Option<String>,
    /// Whether every node that gets calls serves it, even repeatedly.
    pub is_served_by_all: bool,
    /// The [expected errors](super::Processes::expected_error) that are the best reply to the call, or to its
    /// repetition.
    pub expected: Vec<String>,
}

impl HealthyErrors {
    /// Returns whether a healthy node refuses to repeat the call with this kind of error.
    pub fn refuses_repetition_with(&self, error: &str) -> bool {
        let mut usual = self.on_repetition.iter();
        usual.any(|usual| kind_of_error(usual) == kind_of_error(error))
    }

    /// Returns whether a healthy cluster gives this kind of expected error too.
    pub fn expects(&self, error: &str) -> bool {
        let mut usual = self.expected.iter();
        usual.any(|usual| kind_of_error(usual) == kind_of_error(error))
    }
}

/// Masks the numbers in an error, except for a status at its start.
fn kind_of_error(error: &str) -> String {
    let (first, rest) = error.split_once(' ').unwrap_or((error, ""));
    format!("{first} {}", without_numbers(rest))
}
