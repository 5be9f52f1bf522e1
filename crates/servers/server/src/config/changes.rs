//! The options of the command line that change a cluster file.
//!
//! ```text
//! --set=program=/opt/etcd,snapshots=5 --disable='crash lose' --known-failure='out of range -- issue 12'
//! ```

use modelfuzz_core::{KnownFailure, Options, TargetOption};

pub(crate) const OPTIONS: [TargetOption; 3] = [
    TargetOption::new(
        "set",
        "",
        "values for the cluster file's variables, such as program=/opt/etcd,size=5",
    )
    .list(),
    TargetOption::new(
        "disable",
        "",
        "faults to disable, such as 'partition'; servers also accept operations and variants such as 'crash lose'",
    )
    .list(),
    TargetOption::new(
        "known-failure",
        "",
        "suppress failures whose signature contains TEXT, written as 'TEXT -- REASON'",
    )
    .list()
    .filter(),
];

/// The changes to a cluster file.
#[derive(Debug, Default)]
pub(crate) struct Changes {
    /// The names and values of variables.
    pub set: Vec<(String, String)>,
    /// Further entries for `faults.disable`.
    pub disable: Vec<String>,
    /// Further entries for `known_failures`.
    pub known_failures: Vec<KnownFailure>,
}

impl Changes {
    /// Reads the options.
    ///
    /// # Errors
    ///
    /// Returns a message for the user if an entry is malformed.
    pub(crate) fn new(options: &Options) -> Result<Changes, String> {
        let entries = |name| {
            let entries = options.extra_or(name, "").split(',');
            entries.filter(|entry| !entry.is_empty())
        };

        let mut set = Vec::new();
        for entry in entries("set") {
            let Some((name, value)) = entry.split_once('=') else {
                return Err(format!(
                    "invalid value '{entry}' for '--set': expected NAME=VALUE"
                ));
            };
            set.push((name.to_owned(), value.to_owned()));
        }

        let mut known_failures = Vec::new();
        for entry in entries("known-failure") {
            let (signature, reason) = entry.split_once(" -- ").unwrap_or_default();
            if signature.trim().is_empty() || reason.trim().is_empty() {
                return Err(format!(
                    "invalid value '{entry}' for '--known-failure': expected 'TEXT -- REASON'\n\
                     help: commas separate entries, so neither part can contain one"
                ));
            }
            known_failures.push(KnownFailure::signature(signature, reason));
        }

        Ok(Changes {
            set,
            disable: entries("disable").map(str::to_owned).collect(),
            known_failures,
        })
    }
}
