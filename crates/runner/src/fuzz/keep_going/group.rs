//! The failures of one signature, and the schedules that a run keeps for them.
//!
//! Several bugs can have one signature. A schedule may show another bug if it lacks a fault or an
//! operation of each kept schedule. This test works best after these schedules were minimised, so
//! such a schedule waits in memory until then.

use std::collections::BTreeSet;

use modelfuzz_core::schedule::text::TextFormat;
use modelfuzz_core::schedule::{Choice, Schedule};
use serde::{Deserialize, Serialize};

use super::minimizer::Progress;
use crate::KnownBugs;

/// The maximum number of listed schedules for one signature.
const MAX_LISTED: usize = 5;

/// The maximum number of stored schedules for one signature, including duplicates.
const MAX_STORED: usize = 20;

/// A schedule that fails.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Failing {
    /// The bytes of the schedule.
    pub bytes: Vec<u8>,
    /// The faults and operations before the failure.
    pub faults_and_operations: BTreeSet<String>,
}

impl Failing {
    /// Describes a schedule, of which the choices `executed` ran.
    pub(super) fn new(schedule: &Schedule, executed: &[Choice], format: &TextFormat) -> Failing {
        Failing {
            bytes: schedule.to_bytes(),
            faults_and_operations: format.faults_and_operations(executed),
        }
    }

    pub(super) fn schedule(&self) -> Schedule {
        Schedule::from_bytes(&self.bytes, usize::MAX)
    }

    /// Returns whether this schedule has all faults and operations of another schedule.
    fn includes(&self, other: &Failing) -> bool {
        self.faults_and_operations
            .is_superset(&other.faults_and_operations)
    }
}

/// A failing schedule that is in a file.
#[derive(Debug)]
pub(super) struct Stored {
    /// The file with the schedule that the search has found.
    original: String,
    /// The file with the smallest schedule so far.
    pub path: String,
    /// The smallest schedule so far.
    pub failing: Failing,
    /// The path of the HTML report, once it has been written.
    pub html_report: Option<String>,
    pub progress: Progress,
    /// The lines that compare the failure with the known bugs.
    pub notes: Vec<String>,
    /// Whether a known bug explains the failure.
    pub is_known: bool,
    /// Whether the minimiser has shown that the schedule fails like another schedule.
    pub is_duplicate: bool,
}

impl Stored {
    pub(super) fn new(path: String, failing: Failing) -> Stored {
        Stored {
            original: path.clone(),
            path,
            failing,
            progress: Progress::default(),
            html_report: None,
            notes: Vec::new(),
            is_known: false,
            is_duplicate: false,
        }
    }

    /// Returns whether another schedule probably fails in the same way.
    fn covers(&self, other: &Failing) -> bool {
        // The stable phase has added calls to a duplicate, so its own choices prove less.
        if self.is_duplicate {
            other.faults_and_operations == self.failing.faults_and_operations
        } else {
            other.includes(&self.failing)
        }
    }

    /// Compares the smallest schedule so far with the known bugs.
    pub(super) fn compare(&mut self, signature: &str, known_bugs: &KnownBugs) {
        let names = &self.failing.faults_and_operations;
        self.notes = known_bugs.notes(signature, names);
        self.is_known = known_bugs.explain(signature, names);
    }

    /// Returns the path for the result of the next turn. The user may already work with the result
    /// of an earlier turn, so each turn writes a new file.
    pub(super) fn next_path(&self) -> String {
        match self.progress.turns {
            0 => format!("{}.min", self.original),
            turns => format!("{}.{}.min", self.original, turns + 1),
        }
    }

    /// Returns a line such as `a schedule of length 4 with crash, put`.
    pub(super) fn title(&self) -> String {
        let mut title = format!("a schedule of length {}", self.failing.schedule().0.len());

        let names = Vec::from_iter(
            self.failing
                .faults_and_operations
                .iter()
                .map(String::as_str),
        );
        if !names.is_empty() {
            title += &format!(" with {}", names.join(", "));
        }
        title
    }
}

/// All failures with the same first line.
#[derive(Debug, Default)]
pub(super) struct FailureGroup {
    /// The first line, without `failure:`.
    pub signature: String,
    /// The number of failures. A job counts only those that it has not sent yet.
    pub failures: u64,
    /// The report of the first failure, until it is printed.
    pub report: Option<String>,
    pub stored: Vec<Stored>,
    /// The further schedules. None of them includes another one.
    waiting: Vec<Failing>,
}

impl FailureGroup {
    pub(super) fn new(text: &str) -> FailureGroup {
        FailureGroup {
            signature: text.to_owned(),
            ..FailureGroup::default()
        }
    }

    /// Returns the stored schedules that are no duplicates.
    pub(super) fn listed(&self) -> impl Iterator<Item = &Stored> {
        self.stored.iter().filter(|stored| !stored.is_duplicate)
    }

    fn is_full(&self) -> bool {
        self.listed().count() >= MAX_LISTED || self.stored.len() >= MAX_STORED
    }

    /// Replaces a stored schedule by its minimised form, unless this form is a duplicate.
    ///
    /// A schedule can lack an operation only because the stable phase calls it. The minimiser adds
    /// such calls to the schedule.
    pub(super) fn set_minimized(&mut self, index: usize, path: String, minimized: Failing) {
        let mut earlier = self.stored[..index].iter();
        let is_duplicate =
            earlier.any(|other| !other.is_duplicate && minimized.includes(&other.failing));

        // A duplicate keeps its old faults and operations, so that no similar schedule is stored.
        let stored = &mut self.stored[index];
        stored.is_duplicate = is_duplicate;
        if !is_duplicate {
            stored.path = path;
            stored.failing = minimized;
        }
    }

    /// Keeps a schedule in memory if it differs from the others. Returns whether it differs.
    pub(super) fn offer(&mut self, failing: &Failing) -> bool {
        let is_stored = self.stored.iter().any(|stored| stored.covers(failing));
        let is_waiting = self.waiting.iter().any(|other| failing.includes(other));
        if self.is_full() || is_stored || is_waiting {
            return false;
        }

        self.waiting.retain(|other| !other.includes(failing));
        self.waiting.push(failing.clone());
        true
    }

    /// Returns whether the minimiser has had a turn for each stored schedule.
    pub(super) fn is_ready_for_more(&self) -> bool {
        // The first schedule of a job can arrive after the further schedules of another job.
        let has_had_turn = |stored: &Stored| stored.progress.turns > 0;
        !self.stored.is_empty() && self.stored.iter().all(has_had_turn)
    }

    /// Removes the next schedule that the run should store.
    pub(super) fn take_waiting(&mut self) -> Option<Failing> {
        if self.is_full() {
            return None;
        }

        // The minimiser may have removed the faults in which the schedules differed.
        for stored in &self.stored {
            self.waiting.retain(|waiting| !stored.covers(waiting));
        }

        let size = |index: &usize| self.waiting[*index].faults_and_operations.len();
        let smallest = (0..self.waiting.len()).min_by_key(size)?;
        Some(self.waiting.remove(smallest))
    }
}

#[cfg(test)]
mod tests {
    use modelfuzz_core::operation::{Operation, Operations};

    use super::*;

    fn failing(text: &str) -> Failing {
        let format =
            TextFormat::from(Operations::new([Operation::write(), Operation::read()]).unwrap());
        let schedule = format.parse(&text.replace("; ", "\n")).unwrap();
        Failing::new(&schedule, &schedule.0, &format)
    }

    fn stored(text: &str) -> Stored {
        Stored::new(String::new(), failing(text))
    }

    #[test]
    fn a_further_schedule_lacks_something_of_each_minimised_schedule() {
        let mut group = FailureGroup::new("lost");
        group.stored = vec![stored("call n1 write; call n1 read; crash n1 lose")];

        assert!(!group.offer(&failing(
            "crash n2 lose; call n3 read; heal; call n2 write x4"
        )));
        assert!(group.offer(&failing("call n1 write; crash n1 lose")));
        assert!(group.offer(&failing("call n1 write; partition {n1}; call n1 read")));
        assert!(group.offer(&failing("call n1 write; partition {n1}")));

        // The minimiser shows that the first failure needs no read.
        group.stored = vec![stored("call n1 write; crash n1 lose")];

        let next = group.take_waiting().unwrap();
        assert_eq!(next.schedule().to_string(), "call n1 0\npartition {n1}");
        assert!(group.take_waiting().is_none());
    }

    #[test]
    fn a_schedule_that_is_minimised_to_an_earlier_one_is_not_listed() {
        let mut group = FailureGroup::new("stale");
        group.stored = vec![
            stored("call n1 write; call n2 read"),
            stored("call n1 write; partition {n1}"),
            stored("call n1 read; crash n1 lose; partition {n1}"),
        ];

        group.set_minimized(
            1,
            "second".to_owned(),
            failing("call n2 write; call n1 read"),
        );
        group.set_minimized(
            2,
            "third".to_owned(),
            failing("call n1 read; crash n1 lose"),
        );

        let paths = Vec::from_iter(group.listed().map(|stored| stored.path.as_str()));
        assert_eq!(paths, ["", "third"]);
        assert!(!group.offer(&failing("call n3 write; partition {n2}")));
        assert!(group.offer(&failing("call n3 write; partition {n2}; crash n1 lose")));
    }

    #[test]
    fn the_number_of_stored_schedules_has_a_limit() {
        let mut group = FailureGroup::new("lost");
        assert!(group.offer(&failing("call n1 read")));

        group.stored = Vec::from_iter((0..MAX_LISTED).map(|_| stored("call n1 write")));
        assert!(group.take_waiting().is_none());
    }
}
