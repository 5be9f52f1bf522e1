//! Groups the stored failures into bugs, and tells new bugs from known ones.

use std::collections::{BTreeMap, BTreeSet};

use modelfuzz_engine::failure::{KnownFailures, Signature};
use modelfuzz_report::{ReproFile, counted};
use serde::Serialize;

use crate::KnownBugs;
use crate::campaign::Campaign;
use crate::campaign::directory::REPORT;
use crate::campaign::state::{State, StoredFailure};
use crate::printed_command::shell_command;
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
}

#[derive(Debug, Serialize)]
pub(super) struct Failure {
    pub signature: String,
    pub status: Status,
    /// Why the failure is ignored or unverified, or else the comparison with the known bugs.
    pub notes: Vec<String>,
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
    if state.failures.is_empty() {
        return Vec::new();
    }

    // A failure without a normal form is a group of its own.
    let mut groups: BTreeMap<_, Vec<&StoredFailure>> = BTreeMap::new();
    for failure in &state.failures {
        let key = failure.cause.as_ref().ok_or(failure.id);
        groups.entry(key).or_default().push(failure);
    }

    let options = &campaign.settings.options;
    let reader = Reader {
        campaign,
        state,
        known_bugs: KnownBugs::of(campaign.target, options),
    };

    let mut bugs = Vec::from_iter(groups.values().map(|group| reader.bug(group)));
    bugs.sort_by_key(|bug| {
        (
            bug.status,
            bug.needs.is_none(),
            std::cmp::Reverse(bug.count),
        )
    });
    bugs
}

struct Reader<'a> {
    campaign: &'a Campaign<'a>,
    state: &'a State,
    known_bugs: KnownBugs,
}

impl Reader<'_> {
    /// Describes a group of failures, which are in the order of their IDs.
    fn bug(&self, group: &[&StoredFailure]) -> Bug {
        let mut failures = Vec::from_iter(group.iter().map(|stored| self.failure(stored)));
        failures.sort_by_key(|failure| (failure.status, failure.schedule.len()));

        let signatures = BTreeSet::from_iter(group.iter().map(|stored| &stored.signature));
        let sightings = Vec::from_iter(
            signatures
                .iter()
                .filter_map(|it| self.state.signatures.get(*it)),
        );
        let all = self.state.failures.iter();
        let with_same_signature = all.filter(|other| signatures.contains(&other.signature));

        Bug {
            title: failures[0].signature.clone(),
            status: failures[0].status,
            needs: group[0].cause.as_ref().map(|cause| cause.needs.clone()),
            count: sightings.iter().map(|it| it.count).sum(),
            shares_count: with_same_signature.count() > group.len(),
            first_round: group[0].first_round,
            last_round: sightings.iter().map(|it| it.last_round).fold(0, usize::max),
            page: format!("bug-{}.html", group[0].id),
            failures,
        }
    }

    fn failure(&self, stored: &StoredFailure) -> Failure {
        let Campaign {
            target,
            settings,
            directory,
            format,
            ..
        } = self.campaign;

        let file = directory.argument(&stored.file());
        let recorded = read_repro_file(file.as_ref(), format);
        let reason = self.reason_to_ignore(stored, recorded.as_ref());

        // A long schedule contains the needs of almost any known bug.
        let is_minimized = stored.cause.is_some();
        let explanation = self
            .known_bugs
            .explanation(&stored.signature, &stored.needs);
        let doubt = stored
            .doubt
            .clone()
            .filter(|_| !self.state.is_present(stored));
        let status = if reason.is_some() {
            Status::Ignored
        } else if doubt.is_some() {
            Status::Unverified
        } else if !self.state.is_present(stored) {
            Status::NoLongerSeen
        } else if is_minimized && explanation.is_some() {
            Status::Known
        } else {
            Status::New
        };

        let notes = match reason.or(doubt) {
            Some(reason) => vec![reason],
            None => self.known_bugs.notes(&stored.signature, &stored.needs),
        };
        let choices = recorded.unwrap_or_default().schedule.0.into_iter();
        let mut settings = settings.clone();
        settings.options.max_choices = settings.options.max_choices.max(choices.len());
        let page = stored.replay_page();

        Failure {
            signature: stored.signature.clone(),
            status,
            notes,
            is_minimized,
            reproduces: stored.reproduces,
            schedule: choices.map(|choice| format.show(choice)).collect(),
            replay: shell_command(
                "replay",
                target.name(),
                &[&file],
                &settings.replay_args(*target),
            ),
            file,
            replay_page: directory.path(REPORT).join(&page).exists().then_some(page),
        }
    }

    /// Says why a failure does not count, although it may not be fixed.
    fn reason_to_ignore(
        &self,
        stored: &StoredFailure,
        recorded: Option<&ReproFile>,
    ) -> Option<String> {
        let Campaign {
            directory,
            profile,
            format,
            ..
        } = self.campaign;

        let known = KnownFailures::of(profile);
        if let Some(entry) = Signature::parse(&stored.signature).and_then(|it| known.entry(&it)) {
            return Some(format!("suppressed as a known failure: {}", entry.reason));
        }
        if self.state.is_present(stored) {
            return None;
        }

        if !directory.path(stored.file()).exists() {
            return Some("its file was removed".to_owned());
        }

        let choices = &recorded?.schedule.0;
        let disabled = choices.iter().find(|it| profile.disabled.contains(**it))?;
        Some(format!(
            "its schedule has the disabled choice `{}`",
            format.show(*disabled)
        ))
    }
}

impl Bug {
    /// Returns a phrase such as `needs crash, put`.
    pub(super) fn needs_text(&self) -> String {
        match &self.needs {
            Some(needs) => format!("needs {}", crate::needs::list(needs)),
            None if self.failures[0].reproduces => "not minimised yet".to_owned(),
            None => "its schedule does not reproduce it".to_owned(),
        }
    }

    /// Returns a phrase such as `12 executions with 3 signatures`.
    pub(super) fn count_text(&self) -> String {
        let mut text = counted(self.count as usize, "execution");

        let signatures = BTreeSet::from_iter(self.failures.iter().map(|it| &it.signature));
        if signatures.len() > 1 {
            text += &format!(" with {} signatures", signatures.len());
        }
        if self.shares_count {
            text += ", shared with another bug";
        }
        text
    }
}
