//! What a failure needs, which tells bugs apart better than its signature does.

use std::collections::BTreeSet;

use modelfuzz_core::schedule::Choice;
use modelfuzz_core::schedule::text::TextFormat;
use modelfuzz_pipeline::minimize::NormalForm;
use serde::{Deserialize, Serialize};

/// The faults and operations in a schedule.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Needs {
    faults: BTreeSet<String>,
    operations: BTreeSet<String>,
}

impl Needs {
    /// Collects the names of the faults and operations among some choices.
    pub fn of(choices: &[Choice], format: &TextFormat) -> Needs {
        let mut needs = Needs::default();
        for &choice in choices {
            let names = match choice {
                Choice::Call { .. } => &mut needs.operations,
                _ => &mut needs.faults,
            };
            names.extend(format.name(choice).map(str::to_owned));
        }
        needs
    }

    /// Returns all names in alphabetical order.
    pub(crate) fn names(&self) -> Vec<&str> {
        let names = self.faults.union(&self.operations);
        names.map(String::as_str).collect()
    }

    /// Lists the names that `other` lacks.
    pub(crate) fn beyond(&self, other: &Needs) -> Vec<&str> {
        let mut names = self.names();
        names.retain(|name| !other.faults.contains(*name) && !other.operations.contains(*name));
        names
    }

    /// Lists the faults that `other` lacks.
    pub(crate) fn faults_beyond<'a>(&'a self, other: &'a Needs) -> Vec<&'a str> {
        let faults = self.faults.difference(&other.faults);
        faults.map(String::as_str).collect()
    }

    /// Returns whether this schedule uses every fault and operation that `other` does.
    pub(crate) fn includes(&self, other: &Needs) -> bool {
        other.beyond(self).is_empty()
    }

    pub(crate) fn has_same_faults(&self, other: &Needs) -> bool {
        self.faults == other.faults
    }

    /// Returns whether a minimised schedule with these needs probably shows the same bug as `known`,
    /// which has the same signature.
    ///
    /// Another operation may just be another way to prepare or observe the data. Another fault
    /// points at other code.
    pub(crate) fn is_explained_by(&self, known: &Needs) -> bool {
        self.has_same_faults(known) && self.includes(known)
    }
}

/// A failure's normal form. Failures with the same cause are reported as one bug.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Cause {
    /// The signature of the simplest symptom, or `None` for any wrong answer.
    pub symptom: Option<String>,
    /// The faults and operations that it needs.
    pub needs: BTreeSet<String>,
}

impl From<NormalForm> for Cause {
    fn from(form: NormalForm) -> Cause {
        Cause {
            symptom: form.signature.map(|signature| signature.to_string()),
            needs: form.needs,
        }
    }
}

/// Formats the needs of a [`Cause`], as in `crash, put`.
pub(crate) fn list(needs: &BTreeSet<String>) -> String {
    if needs.is_empty() {
        return "no fault or operation".to_owned();
    }
    Vec::from_iter(needs.iter().map(String::as_str)).join(", ")
}
