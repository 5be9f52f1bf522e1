//! Validates `known_failures`, and recognises the entries that let an execution continue.

use std::collections::BTreeMap;

use modelfuzz_core::KnownFailure;
use regex_lite::Regex;

use super::Source;
use super::tables::KnownFailureTable;
use crate::workload::parse_pattern;

/// Server behaviour that a known failure can tolerate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Symptom {
    Exit,
    Abort,
    Exception,
}

/// The known failures of a cluster.
#[derive(Debug, Default)]
pub(crate) struct Suppressions {
    pub entries: Vec<KnownFailure>,
    /// The log patterns of the tolerated entries, each with its index in `entries`.
    patterns: Vec<(usize, Symptom, Regex)>,
}

impl Suppressions {
    pub(super) fn read(
        tables: &BTreeMap<String, KnownFailureTable>,
        source: &Source,
    ) -> Result<Suppressions, String> {
        let mut suppressions = Suppressions::default();
        for (name, table) in tables {
            suppressions
                .add(table)
                .map_err(|error| source.error(&format!("known_failures.{name}"), error))?;
        }
        Ok(suppressions)
    }

    fn add(&mut self, table: &KnownFailureTable) -> Result<(), String> {
        if table.reason.trim().is_empty() {
            return Err("`reason` is empty: say why this failure is acceptable".to_owned());
        }

        let keys = (
            &table.signature,
            &table.exit_after,
            &table.abort_after,
            &table.exception,
        );
        let (text, symptom) = match keys {
            (Some(text), None, None, None) => (text, None),
            (None, Some(text), None, None) => (text, Some(Symptom::Exit)),
            (None, None, Some(text), None) => (text, Some(Symptom::Abort)),
            (None, None, None, Some(text)) => (text, Some(Symptom::Exception)),
            _ => {
                let keys = "`signature`, `exit_after`, `abort_after` and `exception`";
                return Err(format!("expected exactly one of {keys}"));
            }
        };

        let mut matches_everything = text.trim().is_empty();
        if let Some(symptom) = symptom {
            let pattern = parse_pattern(text)?;
            matches_everything |= pattern.is_match("");
            self.patterns.push((self.entries.len(), symptom, pattern));
        }
        if matches_everything {
            return Err(format!(
                "{text:?} matches an empty line, so it would hide unrelated failures"
            ));
        }

        self.entries.push(KnownFailure {
            pattern: text.clone(),
            reason: table.reason.clone(),
            is_tolerated: symptom.is_some(),
        });
        Ok(())
    }

    /// Returns the index of the first entry that tolerates a symptom because of this log line.
    pub(crate) fn find(&self, symptom: Symptom, line: &str) -> Option<usize> {
        self.patterns
            .iter()
            .find(|(_, tolerated, pattern)| *tolerated == symptom && pattern.is_match(line))
            .map(|(index, ..)| *index)
    }
}
