//! Gives each bug its status, and describes it for the report.

use std::collections::BTreeSet;

use modelfuzz_engine::failure::{KnownFailures, Signature};
use modelfuzz_report::ReproFile;
use serde::Serialize;

use crate::bugs::{StoredFailure, summary};
use crate::campaign::Campaign;
use crate::campaign::directory::REPORT;
use crate::campaign::state::{State, failure_file, replay_page};
use crate::schedule_files::read_repro_file;

/// What the user should do about a bug, in order of urgency.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Status {
    New,
    /// The `findings` directory explains the failure.
    Known,
    /// The schedule no longer shows the failure, but there is no evidence of a fix.
    Unverified,
    /// The user has suppressed the failure, disabled one of its choices, or removed its file.
    Ignored,
    /// `replay` finds the failure fixed, and no worker has seen it with the current code.
    NoLongerSeen,
}

impl Status {
    /// Returns whether the bug makes the campaign fail.
    pub(super) fn is_failure(self) -> bool {
        matches!(self, Status::New | Status::Known)
    }

    pub(super) fn label(self) -> &'static str {
        match self {
            Status::New => "new",
            Status::Known => "known",
            Status::Unverified => "unverified",
            Status::Ignored => "ignored",
            Status::NoLongerSeen => "no longer seen",
        }
    }
}

/// Failures with the same normal form. The field names are also the JSON keys.
#[derive(Debug, Serialize)]
pub(super) struct Bug {
    /// The signature of the first failure.
    pub title: String,
    /// The most urgent status of any failure, so that a known one cannot hide a new one.
    pub status: Status,
    /// The faults and operations of the normal form, or `None` if there is none yet.
    pub needs: Option<BTreeSet<String>>,
    /// The number of executions that failed with one of the signatures.
    pub count: u64,
    /// Whether another bug has one of the signatures, so that `count` includes its executions.
    pub shares_count: bool,
    pub first_round: usize,
    pub last_round: usize,
    /// The name of the bug's page in the report directory.
    pub page: String,
    /// The failures, with the most urgent and shortest first.
    pub failures: Vec<Failure>,
    #[serde(skip)]
    pub needs_text: String,
    #[serde(skip)]
    pub count_text: String,
}

#[derive(Debug, Serialize)]
pub(super) struct Failure {
    pub signature: String,
    pub status: Status,
    /// Why the failure is ignored or unverified, or else the comparison with the known bugs.
    pub notes: Vec<String>,
    /// The text that explains the failure, if it is known.
    pub report: Option<String>,
    pub is_minimized: bool,
    pub reproduces: bool,
    /// The choices, as text.
    pub schedule: Vec<String>,
    /// The path of the schedule file.
    pub file: String,
    pub replay: String,
    /// The name of the execution's page in the report directory, if it has one.
    pub replay_page: Option<String>,
}

/// Returns the bugs, with the most urgent first.
pub(super) fn group(campaign: &Campaign<'_>, state: &State) -> Vec<Bug> {
    let groups = state.bugs.bugs(&campaign.known_bugs);
    let mut bugs = Vec::from_iter(
        groups
            .iter()
            .map(|group| campaign.describe_bug(state, group)),
    );
    bugs.sort_by_key(|bug| (bug.status, bug.needs.is_none()));
    bugs
}

impl Campaign<'_> {
    fn describe_bug(&self, state: &State, group: &summary::Bug<'_>) -> Bug {
        let mut failures = Vec::from_iter(
            group
                .failures
                .iter()
                .map(|stored| self.describe_failure(state, stored)),
        );
        failures.sort_by_key(|failure| failure.status);

        let oldest = group
            .failures
            .iter()
            .min_by_key(|it| it.id)
            .expect("a bug has a failure");
        let first_round = state.histories[&oldest.id].first_round;
        let recent = group
            .signatures
            .iter()
            .filter_map(|it| state.recent.get(*it));

        Bug {
            title: failures[0].signature.clone(),
            status: failures[0].status,
            needs: oldest.cause.as_ref().map(|cause| cause.needs.clone()),
            count: group.count,
            shares_count: group.shares_count,
            first_round,
            last_round: recent.map(|it| it.last_round).fold(first_round, usize::max),
            page: format!("bug-{}.html", oldest.id),
            failures,
            needs_text: group.needs_text(),
            count_text: group.count_text("execution"),
        }
    }

    fn describe_failure(&self, state: &State, stored: &StoredFailure) -> Failure {
        let file = self.directory.argument(&failure_file(stored));
        let recorded = read_repro_file(file.as_ref(), &self.format);
        let reason = self.reason_to_ignore(state, stored, recorded.as_ref());

        let doubt = state.histories[&stored.id]
            .doubt
            .clone()
            .filter(|_| !state.is_present(stored));
        let status = if reason.is_some() {
            Status::Ignored
        } else if doubt.is_some() {
            Status::Unverified
        } else if !state.is_present(stored) {
            Status::NoLongerSeen
        } else if stored.is_known(&self.known_bugs) {
            Status::Known
        } else {
            Status::New
        };

        let mut notes = match reason.or(doubt) {
            Some(reason) => vec![reason],
            None => self
                .known_bugs
                .notes(&stored.signature, &stored.failing.needs),
        };
        let schedule = recorded.unwrap_or_default().schedule;
        let settings = self.settings.allowing(&schedule);
        let choices = schedule.0.iter().map(|it| self.format.show(*it)).collect();
        let page = replay_page(stored);

        // The next merge continues with the other unfinished failures.
        if stored.is_minimized && stored.is_unfinished {
            let command = crate::command_for(&settings, self.target, "minimize", &file);
            notes.push(format!(
                "{}; to continue, run `{command}`",
                summary::UNFINISHED
            ));
        }

        Failure {
            signature: stored.signature.clone(),
            status,
            notes,
            is_minimized: stored.is_minimized,
            reproduces: stored.reproduces,
            report: stored.report.clone(),
            schedule: stored.applied.clone().unwrap_or(choices),
            replay: crate::command_for(&settings, self.target, "replay", &file),
            file,
            replay_page: self
                .directory
                .path(REPORT)
                .join(&page)
                .exists()
                .then_some(page),
        }
    }

    /// Says why a failure does not count, although it may not be fixed.
    fn reason_to_ignore(
        &self,
        state: &State,
        stored: &StoredFailure,
        recorded: Option<&ReproFile>,
    ) -> Option<String> {
        let known = KnownFailures::of(&self.profile);
        if let Some(entry) = Signature::parse(&stored.signature).and_then(|it| known.entry(&it)) {
            return Some(format!("suppressed as a known failure: {}", entry.reason));
        }
        if state.is_present(stored) {
            return None;
        }

        if !self.directory.path(failure_file(stored)).exists() {
            return Some("its file was removed".to_owned());
        }

        let choices = &recorded?.schedule.0;
        let disabled = choices
            .iter()
            .find(|it| self.profile.disabled.contains(**it))?;
        Some(format!(
            "its schedule has the disabled choice `{}`",
            self.format.show(*disabled)
        ))
    }
}
