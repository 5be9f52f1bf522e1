//! Failures that share a signature, and the schedules kept for them.
//!
//! Several bugs can share a signature. A schedule may reveal a different bug if every kept schedule
//! uses some fault or operation that it does not. That test works best on minimised schedules, so
//! candidates wait in memory until the kept ones have been minimised.
//!
//! A bug may also need a fault on top of those of a kept schedule. Only minimising can tell, so a
//! few such schedules are sampled.

use modelfuzz_core::schedule::text::TextFormat;
use modelfuzz_core::schedule::{Choice, Schedule};
use serde::{Deserialize, Serialize};

use super::minimizer::Progress;
use crate::{KnownBugs, Needs};

/// The maximum number of listed schedules for one signature.
const MAX_LISTED: usize = 5;

/// The maximum number of stored schedules for one signature, including duplicates.
const MAX_STORED: usize = 20;

/// The number of failures after which sampling begins.
const FIRST_SAMPLE: u64 = 8;

/// A schedule that fails.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Failing {
    /// The schedule's bytes.
    pub bytes: Vec<u8>,
    /// The faults and operations before the failure.
    pub needs: Needs,
    /// Whether the schedule was kept although it includes another one.
    is_sample: bool,
}

impl Failing {
    /// Describes a schedule, given the choices that actually ran.
    pub(crate) fn new(schedule: &Schedule, executed: &[Choice], format: &TextFormat) -> Failing {
        Failing {
            bytes: schedule.to_bytes(),
            needs: Needs::of(executed, format),
            is_sample: false,
        }
    }

    pub(crate) fn schedule(&self) -> Schedule {
        Schedule::from_bytes(&self.bytes, usize::MAX)
    }

    /// Returns whether this schedule uses every fault and operation that `other` does.
    fn includes(&self, other: &Failing) -> bool {
        self.needs.includes(&other.needs)
    }
}

/// A failing schedule that has been saved to a file.
#[derive(Debug)]
pub(super) struct Stored {
    /// The path of the schedule as originally found.
    original: String,
    /// The path of the smallest schedule so far.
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
        // A duplicate relies on calls added by the stable phase, so its own choices are weaker
        // evidence.
        if self.is_duplicate {
            other.needs == self.failing.needs
        } else if other.is_sample {
            other.needs.is_explained_by(&self.failing.needs)
        } else {
            other.includes(&self.failing)
        }
    }

    /// Compares the smallest schedule so far with the known bugs.
    pub(super) fn compare(&mut self, signature: &str, known_bugs: &KnownBugs) {
        let needs = &self.failing.needs;
        self.notes = known_bugs.notes(signature, needs);
        self.is_known = known_bugs.explanation(signature, needs).is_some();
    }

    /// Returns the output path for the next turn. Every turn writes a new file, because the user
    /// may already be working with an earlier result.
    pub(super) fn next_path(&self) -> String {
        match self.progress.turns {
            0 => format!("{}.min", self.original),
            turns => format!("{}.{}.min", self.original, turns + 1),
        }
    }

    /// Returns a line such as `a schedule of length 4 with crash, put`.
    pub(super) fn title(&self) -> String {
        let mut title = format!("a schedule of length {}", self.failing.schedule().0.len());

        let names = self.failing.needs.names();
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
    /// Additional schedules, none of which includes another.
    waiting: Vec<Failing>,
    /// The number of schedules that were offered.
    offered: u64,
}

impl FailureGroup {
    pub(super) fn new(text: &str) -> FailureGroup {
        FailureGroup {
            signature: text.to_owned(),
            ..FailureGroup::default()
        }
    }

    /// Returns the stored schedules, excluding duplicates.
    pub(super) fn listed(&self) -> impl Iterator<Item = &Stored> {
        self.stored.iter().filter(|stored| !stored.is_duplicate)
    }

    fn is_full(&self) -> bool {
        self.listed().count() >= MAX_LISTED || self.stored.len() >= MAX_STORED
    }

    /// Replaces a stored schedule with its minimised form, unless that is a duplicate.
    ///
    /// A schedule may lack an operation merely because the stable phase calls it instead. The
    /// minimiser adds such calls to the schedule.
    pub(super) fn set_minimized(&mut self, index: usize, path: String, minimized: Failing) {
        let mut earlier = self.stored[..index].iter();
        let is_duplicate = earlier.any(|other| {
            !other.is_duplicate && minimized.needs.is_explained_by(&other.failing.needs)
        });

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
        if self.is_full() {
            return false;
        }

        self.offered += 1;
        if is_stored || is_waiting {
            return self.sample(failing);
        }

        self.waiting
            .retain(|other| other.is_sample || !other.includes(failing));
        self.waiting.push(failing.clone());
        true
    }

    /// Keeps the 8th, 16th, 32nd and so on of the offered schedules, if it has other faults than
    /// all kept ones.
    fn sample(&mut self, failing: &Failing) -> bool {
        let stored = self.stored.iter().map(|stored| &stored.failing);
        let mut kept = stored.chain(&self.waiting);

        let is_due = self.offered >= FIRST_SAMPLE && self.offered.is_power_of_two();
        if !is_due || kept.any(|other| other.needs.has_same_faults(&failing.needs)) {
            return false;
        }

        self.waiting.push(Failing {
            is_sample: true,
            ..failing.clone()
        });
        true
    }

    /// Returns whether the minimiser has had a turn for each stored schedule.
    pub(super) fn is_ready_for_more(&self) -> bool {
        // One job's first schedule can arrive after another job's additional schedules.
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

        let size = |index: &usize| self.waiting[*index].needs.names().len();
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
    fn an_additional_schedule_must_differ_from_every_minimised_one() {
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
    fn a_bug_without_faults_does_not_hide_one_that_needs_a_crash() {
        let mut group = FailureGroup::new("lost");
        group.stored = vec![stored("call n1 write")];

        let with_crash = failing("call n1 write; crash n1 lose");
        let kept = (0..FIRST_SAMPLE).filter(|_| group.offer(&with_crash));
        assert_eq!(kept.count(), 1);

        let sample = group.take_waiting().unwrap();
        group.stored.push(Stored::new(String::new(), sample));
        group.set_minimized(1, "second".to_owned(), with_crash);
        assert_eq!(group.listed().count(), 2);
    }

    #[test]
    fn the_number_of_stored_schedules_has_a_limit() {
        let mut group = FailureGroup::new("lost");
        assert!(group.offer(&failing("call n1 read")));

        group.stored = Vec::from_iter((0..MAX_LISTED).map(|_| stored("call n1 write")));
        assert!(group.take_waiting().is_none());
    }
}
