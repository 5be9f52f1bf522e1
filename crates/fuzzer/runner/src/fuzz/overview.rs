//! Shows what a run's jobs report, and gives their verdict. A job without a parent has its own.

use std::collections::BTreeMap;

use modelfuzz_engine::search::Statistics;

use super::flags::CommandLine;
use super::status::Status;
use super::verdict::{self, Evidence};
use crate::child::Message;
use crate::log::Sample;
use crate::print_message;

/// The latest messages of each job.
#[expect(missing_debug_implementations, reason = "the methods show it")]
pub struct Overview<'a> {
    line: &'a CommandLine,
    status: Status,
    jobs: BTreeMap<usize, JobState>,
}

#[derive(Default)]
struct JobState {
    progress: Sample,
    work: u64,
    evidence: Option<Evidence>,
    summary: String,
}

impl<'a> Overview<'a> {
    /// Starts the run's clock.
    pub fn new(line: &'a CommandLine) -> Overview<'a> {
        Overview {
            line,
            status: Status::new(!line.is_quiet()),
            jobs: BTreeMap::new(),
        }
    }

    /// Takes note of a message about a job's search.
    pub fn receive(&mut self, number: usize, message: Message) {
        let job = self.jobs.entry(number).or_default();
        match message {
            Message::Progress(sample) => job.progress = sample,
            Message::Searched(work) => job.work = work,
            Message::Evidence(evidence) => job.evidence = Some(*evidence),
            Message::Summary(text) => job.summary.insert_str(0, &text),
            Message::Done => {}
            other => unreachable!("a job has sent {other:?}"),
        }
    }

    /// Returns the work of all searches so far.
    pub(crate) fn work(&self) -> u64 {
        self.jobs.values().map(|job| job.work).sum()
    }

    /// Updates the status line if that is due. `failures` counts each signature once.
    pub fn show_status(&mut self, failures: usize) {
        self.status.update(self.statistics(), failures);
    }

    fn statistics(&self) -> Statistics {
        let mut total = Statistics::default();
        for sample in self.jobs.values().map(|job| job.progress) {
            total.executions += sample.executions;
            total.checked += sample.checked;
            total.planned += sample.planned;
            total.selected += sample.selected;

            // Jobs have most of their features in common, so a sum would be far too high.
            total.features = total.features.max(sample.features as usize);
            total.views = total.views.max(sample.views as usize);
            total.counters = total.counters.max(sample.counters as usize);
        }
        total
    }

    /// Returns what the jobs have checked, unless none has reported.
    pub(crate) fn evidence(&self) -> Option<Evidence> {
        Evidence::combine(self.jobs.values().filter_map(|job| job.evidence.clone()))
    }

    /// Prints what a search has never reached.
    pub fn print_missing(&self) {
        if let Some(it) = self.evidence().filter(|_| self.line.directories.is_some()) {
            print_message(verdict::missing_text(
                &it.reached,
                &it.ledger,
                self.line.scope,
            ));
        }
    }

    /// Prints each job's summary, and the final statistics.
    pub fn print_totals(&mut self) {
        for (number, job) in self.jobs.iter().filter(|(_, job)| !job.summary.is_empty()) {
            if self.jobs.len() > 1 {
                print_message(format_args!("job {number}:\n"));
            }
            print_message(&job.summary);
        }
        if self.statistics().executions > 0 {
            self.status.finish(self.statistics());
        }
    }

    /// Explains why the jobs' evidence is not enough for a pass, if so.
    pub fn unknown(&self) -> Option<String> {
        let evidence = self.evidence()?;
        let unchecked = evidence.unchecked.unknown();
        if let Some(reason) = unchecked.filter(|_| self.line.answers_for_seeds()) {
            return Some(reason);
        }
        (evidence.ledger.unknown(self.line.scope?)).or_else(|| self.line.unverifiable_failure())
    }
}
