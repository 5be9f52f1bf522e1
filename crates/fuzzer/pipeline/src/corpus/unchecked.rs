//! The files of a corpus that make a verdict unknown.

use std::collections::BTreeSet;

use modelfuzz_core::schedule::Schedule;
use modelfuzz_report::counted;
use serde::{Deserialize, Serialize};

use super::Entry;
use crate::Session;

/// The number of files that a verdict names.
const SHOWN: usize = 10;

/// A sentence about each file that has not run whole, or that a check could not decide.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Unchecked(BTreeSet<String>);

impl Unchecked {
    /// Adds a file. The reason continues a sentence that starts with its name.
    pub fn add(&mut self, entry: &Entry, reason: &str) {
        self.0.insert(format!("{} {reason}", entry.name()));
    }

    /// Adds the files of another job.
    pub fn merge(&mut self, other: Unchecked) {
        self.0.extend(other.0);
    }

    /// Returns the verdict, unless there are no such files.
    pub fn unknown(&self) -> Option<String> {
        let files = counted(self.0.len(), "file");
        let mut text = format!("unknown: the corpus has {files} that could not be checked\n");
        text.extend(self.0.iter().take(SHOWN).map(|line| format!("  {line}\n")));
        if self.0.len() > SHOWN {
            text += &format!("  and {} more\n", self.0.len() - SHOWN);
        }
        (!self.0.is_empty()).then_some(text)
    }
}

impl Session<'_> {
    /// Says why a stored schedule must not run, if it has a [disabled choice](modelfuzz_engine::search::Search::disabled_choice).
    pub fn objection(&self, schedule: &Schedule) -> Option<String> {
        let choice = self.search.disabled_choice(schedule)?;
        Some(format!(
            "contains the disabled choice `{}`; enable it, or delete the file",
            self.template.text_format.show(choice)
        ))
    }
}
