//! Counts failures by signature, and decides which of their schedules to keep.
//!
//! The first schedule with a signature is stored at once. Several bugs can share a signature, so a few
//! more wait for the minimiser. They are stored only if they turn out to need something else.

use std::collections::BTreeMap;

use modelfuzz_core::schedule::text::TextFormat;
use modelfuzz_core::schedule::{Choice, Schedule};
use modelfuzz_engine::failure::Failure;
use modelfuzz_report::ReproFile;
use serde::{Deserialize, Serialize};

use super::{Cause, KnownBugs, Needs};
use crate::CommandError;
use crate::json::Details;

/// The number of schedules with one signature that may wait for the minimiser.
const MAX_WAITING: usize = 4;

/// The same limit while there is no minimised schedule to compare them with.
const MAX_UNCOMPARED: usize = 32;

/// A schedule that fails.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Failing {
    /// The schedule in binary form.
    pub bytes: Vec<u8>,
    /// The faults and operations before the failure.
    pub(crate) needs: Needs,
    /// Whether the failure ends the process that runs the schedule.
    pub is_fatal: bool,
    /// The number of times that the minimiser has started on it.
    pub(crate) turns: u32,
}

impl Failing {
    /// Describes a schedule, given the choices that actually ran.
    pub fn new(schedule: &Schedule, executed: &[Choice], format: &TextFormat) -> Failing {
        Failing {
            bytes: schedule.to_bytes(),
            needs: Needs::of(executed, format),
            is_fatal: false,
            turns: 0,
        }
    }

    /// Describes the schedule in a file.
    pub fn of(file: &ReproFile) -> Failing {
        Failing::new(&file.schedule, &file.schedule.0, &file.text_format)
    }

    pub(crate) fn schedule(&self) -> Schedule {
        Schedule::from_bytes(&self.bytes, usize::MAX)
    }
}

/// Some failures with the same signature.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Sighting {
    /// The first line of their reports, without `failure:`.
    pub signature: String,
    /// The number of executions.
    pub count: u64,
    /// One of their schedules, unless they all resemble earlier ones.
    pub failing: Option<Failing>,
    /// The path of that schedule, if it has been saved.
    pub file: Option<String>,
    /// The text that explains the failure. A process sends it once for each signature.
    pub report: Option<String>,
    /// The same for programs.
    pub details: Option<Box<Details>>,
    /// The choices that led to that failure, as text, with the nodes that have really acted.
    pub applied: Option<Vec<String>>,
}

impl Sighting {
    /// Describes one failure that has neither a file nor a report.
    pub(crate) fn new(signature: String, failing: Failing) -> Sighting {
        Sighting {
            signature,
            count: 1,
            failing: Some(failing),
            ..Sighting::default()
        }
    }

    /// Describes a failure whose schedule, `file`, has been saved at `path`.
    pub fn first(failure: &Failure, file: &ReproFile, path: String) -> Sighting {
        let executed = failure.choices_of(&file.schedule);
        let failing = Failing::new(&file.schedule, executed, &file.text_format);
        Sighting {
            file: Some(path),
            report: Some(failure.to_string()),
            details: Some(Box::new(Details::new(failure))),
            ..Sighting::new(failure.signature.to_string(), failing)
        }
    }

    /// Describes a failure that has ended its process, and whose `file` has been saved at `path`.
    pub fn fatal(file: &ReproFile, path: String) -> Sighting {
        let signature = signature_in(file).to_owned();
        let mut failing = Failing::of(file);
        failing.is_fatal = true;
        Sighting {
            file: Some(path),
            report: Some(format!("failure: {signature}\n")),
            ..Sighting::new(signature, failing)
        }
    }

    /// Returns the report, followed by notes on any known bug that resembles it.
    pub fn text(&self, known: &KnownBugs) -> String {
        let mut text = self.report.clone().unwrap_or_default();
        for note in (self.failing.iter()).flat_map(|it| known.notes(&self.signature, &it.needs)) {
            push_line!(text, "  {note}");
        }
        text
    }

    /// Returns the signature as a schedule file would record it.
    pub(crate) fn stored_signature(&self) -> String {
        signature_in(&ReproFile::default().with_signature(&self.signature)).to_owned()
    }
}

/// Signatures that were read from a file have no surrounding white space.
pub(super) fn signature_in(file: &ReproFile) -> &str {
    file.failure.as_deref().unwrap_or_default().trim()
}

/// All failures with one signature.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Symptom {
    /// The number of executions.
    pub count: u64,
    /// Schedules that may show another bug, with the most promising first.
    pub waiting: Vec<Failing>,
}

/// A failure whose schedule has a file.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct StoredFailure {
    pub id: u32,
    pub signature: String,
    /// The smallest schedule so far.
    pub failing: Failing,
    /// The text that explains its failure, if that is known.
    pub report: Option<String>,
    /// The same for programs.
    #[serde(skip)]
    pub details: Option<Box<Details>>,
    /// The [readable form](Sighting::applied) of a schedule that has had no turn yet.
    pub applied: Option<Vec<String>>,
    /// The paths of its file and its HTML report. A campaign derives them from the ID instead, because its
    /// directory may move.
    #[serde(skip)]
    pub file: Option<String>,
    #[serde(skip)]
    pub page: Option<String>,
    /// Whether the schedule needs no further turn.
    pub is_minimized: bool,
    /// Whether a limit or a signal has ended its last turn.
    #[serde(default)]
    pub is_unfinished: bool,
    /// The normal form, if it is known.
    pub cause: Option<Cause>,
    /// Whether the schedule failed with its signature when it last ran.
    pub reproduces: bool,
}

impl StoredFailure {
    /// Returns whether a file records this failure's signature.
    pub(crate) fn is_in(&self, file: &ReproFile) -> bool {
        signature_in(file) == self.signature
    }
}

/// Where a command keeps its failures.
pub(crate) trait Storage {
    /// Writes a failure's first or next schedule file.
    fn save(&mut self, failure: &mut StoredFailure, file: &ReproFile) -> Result<(), CommandError>;

    /// Writes the HTML report of a failure's current schedule.
    fn save_page(&mut self, _: &mut StoredFailure, _html: &str) -> Result<(), CommandError> {
        unreachable!("the policy asks for no pages")
    }

    /// Makes the store durable after each of the minimiser's results, if the command can resume.
    fn commit(&mut self, _: &BugStore) -> Result<(), CommandError> {
        Ok(())
    }
}

/// The failures of a run, a campaign or a directory.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct BugStore {
    pub symptoms: BTreeMap<String, Symptom>,
    pub failures: Vec<StoredFailure>,
    last_id: u32,
}

impl BugStore {
    /// Counts some failures, and stores their schedule or lets it wait. `template` describes the setup.
    pub(crate) fn add(
        &mut self,
        sighting: Sighting,
        template: &ReproFile,
        storage: &mut dyn Storage,
    ) -> Result<(), CommandError> {
        let signature = &sighting.stored_signature();
        self.symptom_mut(signature).count += sighting.count;
        let Some(failing) = sighting.failing else {
            return Ok(());
        };

        if self.reproducing(signature).next().is_some() {
            self.symptom_mut(signature).waiting.push(failing);
            self.prune(signature);
            return Ok(());
        }

        let file = template.clone().with_schedule(failing.schedule());
        let failure = self.insert(signature, failing);
        (failure.report, failure.applied) = (sighting.report, sighting.applied);
        (failure.file, failure.details) = (sighting.file, sighting.details);
        if failure.file.is_none() {
            storage.save(failure, &file.with_signature(signature))?;
        }
        Ok(())
    }

    /// Stores a schedule that has turned out to fail with another signature than expected, unless that
    /// signature already has one. A change that only alters a bug's symptom has not fixed it.
    pub(crate) fn add_other_symptom(
        &mut self,
        file: &ReproFile,
        is_fatal: bool,
        storage: &mut dyn Storage,
    ) -> Result<(), CommandError> {
        let signature = signature_in(file);
        if self.reproducing(signature).next().is_some() {
            return Ok(());
        }

        self.symptom_mut(signature).count += 1;
        let failing = Failing {
            is_fatal,
            ..Failing::of(file)
        };
        storage.save(self.insert(signature, failing), file)
    }

    /// Adds a failure, which the caller must save.
    pub(super) fn insert(&mut self, signature: &str, failing: Failing) -> &mut StoredFailure {
        // A flaky failure would otherwise get another entry each time.
        self.failures
            .retain(|old| old.signature != signature || old.reproduces || old.is_minimized);

        self.last_id += 1;
        self.failures.push(StoredFailure {
            id: self.last_id,
            signature: signature.to_owned(),
            failing,
            report: None,
            details: None,
            applied: None,
            file: None,
            page: None,
            is_minimized: false,
            is_unfinished: false,
            cause: None,
            reproduces: true,
        });
        self.failures.last_mut().expect("it was just added")
    }

    /// Keeps only the waiting schedules that are most likely to show another bug.
    pub(super) fn prune(&mut self, signature: &str) {
        let mut waiting = std::mem::take(&mut self.symptom_mut(signature).waiting);
        let stored = || self.reproducing(signature).map(|it| &it.failing.needs);
        waiting.retain(|failing| !stored().any(|needs| failing.needs.is_explained_by(needs)));

        // A schedule that lacks something that each stored one needs must fail in another way.
        waiting.sort_by_cached_key(|failing| {
            let is_covered = stored().any(|needs| failing.needs.includes(needs));
            (
                is_covered,
                failing.needs.names().len(),
                failing.needs.clone(),
                failing.bytes.len(),
            )
        });
        waiting.dedup_by(|one, other| one.needs == other.needs);

        // A bug may also need a fault on top of a stored one's, and the last schedule has the most.
        let can_compare = self.reproducing(signature).any(|it| it.is_minimized);
        let limit = if can_compare {
            MAX_WAITING
        } else {
            MAX_UNCOMPARED
        };
        if waiting.len() > limit {
            waiting.drain(limit - 1..waiting.len() - 1);
        }
        self.symptom_mut(signature).waiting = waiting;
    }

    pub(super) fn symptom_mut(&mut self, signature: &str) -> &mut Symptom {
        self.symptoms.entry(signature.to_owned()).or_default()
    }

    /// Returns `None` if a schedule that reproduces the failure has replaced it.
    pub(crate) fn failure_mut(&mut self, id: u32) -> Option<&mut StoredFailure> {
        self.failures.iter_mut().find(|failure| failure.id == id)
    }

    /// Lists the stored failures that reproduce a signature.
    pub(crate) fn reproducing(&self, signature: &str) -> impl Iterator<Item = &StoredFailure> {
        let failures = self.failures.iter();
        failures.filter(move |failure| failure.reproduces && failure.signature == signature)
    }

    /// Lists the waiting schedules with their signatures.
    pub(crate) fn waiting(&self) -> impl Iterator<Item = (&String, &Failing)> {
        let symptoms = self.symptoms.iter();
        symptoms.flat_map(|(signature, it)| std::iter::repeat(signature).zip(&it.waiting))
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use modelfuzz_core::operation::{Operation, Operations};

    use super::*;

    pub(crate) fn failing(text: &str) -> Failing {
        let format =
            TextFormat::from(Operations::new([Operation::write(), Operation::read()]).unwrap());
        let schedule = format.parse(&text.replace("; ", "\n")).unwrap();
        Failing::new(&schedule, &schedule.0, &format)
    }

    /// Returns the needs of the schedules that keep waiting beside a minimised one.
    fn waiting(minimized: &str, offered: &[&str]) -> Vec<String> {
        let mut store = BugStore::default();
        store.insert("lost", failing(minimized)).is_minimized = true;
        store.symptom_mut("lost").waiting = offered.iter().copied().map(failing).collect();

        store.prune("lost");
        store
            .waiting()
            .map(|(_, it)| it.needs.names().join(" "))
            .collect()
    }

    #[test]
    fn a_schedule_waits_only_if_it_may_show_another_bug() {
        let offered = [
            "crash n2 lose; call n3 read; call n2 write x4",
            "call n1 write; crash n1 lose; partition {n1}",
            "call n1 write; call n1 read; partition {n1}",
            "call n2 read; call n2 write; partition {n2}",
        ];
        assert_eq!(
            waiting("call n1 write; crash n1 lose", &offered),
            ["partition read write", "crash partition write"]
        );
    }

    #[test]
    fn simple_schedules_do_not_displace_the_one_with_the_most_faults() {
        let offered = [
            "call n1 write; crash n1 lose; partition {n1}",
            "call n1 read",
            "crash n1 lose",
            "partition {n1}",
            "call n1 read; crash n1 lose",
        ];
        let waiting = waiting("call n1 write", &offered);
        assert_eq!(waiting[MAX_WAITING - 1..], ["crash partition write"]);
    }
}
