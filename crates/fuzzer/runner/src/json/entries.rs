//! The parts of the JSON object. The field names are its keys, which `docs/reference/json.md` documents.

use std::collections::BTreeMap;

use modelfuzz_conformance::failure::{ComparedField, Failure, Guard, Signature};
use modelfuzz_core::schedule::Schedule;
use modelfuzz_core::schedule::text::TextFormat;
use modelfuzz_pipeline::Blocked;
use serde::{Deserialize, Serialize};

use crate::ReproFile;
use crate::bugs::StoredFailure;

/// A failure or an undecided mismatch, with its schedule.
#[derive(Debug, Serialize, Deserialize)]
pub struct FailureEntry {
    pub(super) signature: String,
    #[serde(flatten)]
    pub(super) details: Details,
    schedule: Vec<String>,
    pub(super) file: Option<String>,
}

/// What a [`Failure`] knows besides its signature. A process that the system has killed leaves none of it.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Details {
    pub(super) undecided: bool,
    choice: Option<usize>,
    in_stable_phase: bool,
    node: Option<String>,
    input: Option<String>,
    action: Option<String>,
    guard: Option<GuardEntry>,
    fields: Vec<FieldEntry>,
    reason: String,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct GuardEntry {
    text: String,
    place: String,
    values: BTreeMap<String, String>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct FieldEntry {
    name: String,
    code: String,
    spec: String,
    differs: bool,
}

/// The result of one of `check-target`'s checks.
#[derive(Debug, Serialize)]
pub(crate) struct CheckEntry {
    pub name: String,
    pub result: String,
    pub checked: String,
    pub problems: Vec<String>,
    pub notes: Vec<String>,
}

/// An action that has never occurred.
#[derive(Debug, Serialize)]
pub(crate) struct BlockedEntry {
    action: String,
    guard: Option<GuardEntry>,
    sampled_states: usize,
    enabled_states: usize,
    pub message: String,
}

impl FailureEntry {
    /// Describes the failure of a schedule, which may have been saved in a file.
    pub fn new(
        failure: &Failure,
        schedule: &Schedule,
        format: &TextFormat,
        file: Option<&str>,
    ) -> FailureEntry {
        FailureEntry {
            signature: title(failure),
            details: Details::new(failure),
            schedule: lines(schedule, format),
            file: file.map(str::to_owned),
        }
    }

    /// Describes a failure that ends its process.
    pub(crate) fn of_fatal(signature: &Signature, file: &ReproFile, path: &str) -> FailureEntry {
        FailureEntry {
            signature: signature.to_string(),
            details: Details::default(),
            schedule: lines(&file.schedule, &file.text_format),
            file: Some(path.to_owned()),
        }
    }

    pub(crate) fn of_stored(stored: &StoredFailure, format: &TextFormat) -> FailureEntry {
        FailureEntry {
            signature: stored.signature.clone(),
            details: stored.details.as_deref().cloned().unwrap_or_default(),
            schedule: lines(&stored.failing.schedule(), format),
            file: stored.file.clone(),
        }
    }
}

impl Details {
    pub(crate) fn new(failure: &Failure) -> Details {
        let facts = failure.facts.as_deref().cloned().unwrap_or_default();
        Details {
            undecided: failure.is_undecided(),
            choice: failure.choice.map(|index| index + 1),
            in_stable_phase: failure.is_in_stable_phase,
            node: failure.node.map(|node| node.to_string()),
            input: failure.has_event().then(|| failure.event.clone()),
            action: facts.action,
            guard: facts.guard.map(GuardEntry::from),
            fields: facts.fields.into_iter().map(FieldEntry::from).collect(),
            reason: failure.reason.trim_end().to_owned(),
        }
    }
}

/// Returns the signature, with a kind of its own for an undecided mismatch.
pub(crate) fn title(failure: &Failure) -> String {
    if failure.is_undecided() {
        format!("undecided: {}", failure.signature.detail)
    } else {
        failure.signature.to_string()
    }
}

fn lines(schedule: &Schedule, format: &TextFormat) -> Vec<String> {
    schedule
        .0
        .iter()
        .map(|choice| format.show(*choice))
        .collect()
}

impl From<Guard> for GuardEntry {
    fn from(guard: Guard) -> GuardEntry {
        GuardEntry {
            text: guard.text,
            place: guard.place,
            values: guard.values.into_iter().collect(),
        }
    }
}

impl From<ComparedField> for FieldEntry {
    fn from(field: ComparedField) -> FieldEntry {
        FieldEntry {
            name: field.name,
            code: field.code,
            spec: field.spec,
            differs: field.differs,
        }
    }
}

impl From<&Blocked> for BlockedEntry {
    fn from(blocked: &Blocked) -> BlockedEntry {
        BlockedEntry {
            action: blocked.action.clone(),
            guard: blocked.guard.clone().map(GuardEntry::from),
            sampled_states: blocked.states,
            enabled_states: blocked.enabled,
            message: blocked.to_string(),
        }
    }
}
