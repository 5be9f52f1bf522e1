//! What a passing test has checked.

use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;

use modelfuzz_pipeline::{Session, bottleneck, warnings_about_statics};
use modelfuzz_report::print_message;
use serde::{Deserialize, Serialize};

use super::corpus::Corpus;
use super::stored::Replayed;

/// Statistics from a test that found no failure. `Display` shows the table of calls, the warnings and
/// the waivers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Summary {
    /// The number of stored schedules that passed.
    pub replayed: usize,
    /// The stored failures that are fixed: their recorded scenarios pass, as do variations of them.
    pub fixed: Vec<PathBuf>,
    /// The number of schedules from `corpus/NAME` and `fuzz/corpus/NAME` that passed.
    pub corpus: usize,
    /// The number of new schedules that passed.
    pub executions: u64,
    /// The number of distinct features that the new schedules reached.
    pub features: usize,
    /// The outcomes of each operation's calls, without those of the stable phase.
    pub calls: BTreeMap<String, Calls>,
    /// The spec's actions that no new schedule took.
    pub missing_actions: Vec<String>,
    /// Signs that the test checked less than it appears to, such as an operation that almost never
    /// succeeds. Their wording may change.
    pub warnings: Vec<String>,
    table: String,
    /// Lines on the corpus, on what was not checked, and on what took the time.
    notes: Vec<String>,
}

/// The number of an operation's calls with each outcome.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Calls {
    /// Calls that returned a result.
    pub succeeded: u64,
    /// Calls that definitely had no effect.
    pub failed: u64,
    /// Calls that may or may not have taken effect.
    pub unknown: u64,
}

impl Summary {
    pub(super) fn new(replayed: Replayed, corpus: Corpus, session: &Session<'_>) -> Summary {
        let (statistics, totals) = (session.search.statistics(), &session.totals);

        let mut calls = BTreeMap::new();
        for operation in totals.operations() {
            let outcomes = Calls {
                succeeded: operation.succeeded,
                failed: operation.failed,
                unknown: operation.called - operation.succeeded - operation.failed,
            };
            calls.insert(operation.name, outcomes);
        }

        let mut notes = corpus.notes;
        if statistics.executions > 0 {
            notes.extend(totals.reached().missing_lines());
            notes.extend(totals.ledger().notes());
        }
        notes.extend(bottleneck(&session.runner));

        let missing_actions = totals.reached().missing_actions();
        Summary {
            replayed: replayed.count,
            // A job sends its summary as JSON.
            fixed: (replayed
                .fixed
                .iter()
                .map(|it| it.to_string_lossy().into_owned().into()))
            .collect(),
            corpus: corpus.count,
            executions: statistics.executions,
            features: statistics.features,
            calls,
            missing_actions: missing_actions.into_iter().map(str::to_owned).collect(),
            warnings: [totals.warnings(), warnings_about_statics()].concat(),
            table: totals.text(),
            notes,
        }
    }

    pub(super) fn print(&self, name: &str) {
        // `cargo test` would hide `eprintln!` output from a passing test.
        for warning in &self.warnings {
            print_message(format_args!("modelfuzz: warning: {name}: {warning}\n"));
        }
        for line in &self.notes {
            print_message(format_args!("modelfuzz: {name}: {line}\n"));
        }
        for path in &self.fixed {
            println!("modelfuzz: {name}: fixed: {}", path.display());
        }
        print!("{}", self.table);
        println!(
            "modelfuzz: {name} passed {} stored and {} new schedules, with {} features \
             (distinct situations)",
            self.replayed, self.executions, self.features
        );
    }
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.table)?;
        for warning in &self.warnings {
            writeln!(f, "warning: {warning}")?;
        }
        f.write_str(&self.notes.join("\n"))
    }
}
