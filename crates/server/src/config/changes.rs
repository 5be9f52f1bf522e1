//! The options of the command line that change a cluster file.
//!
//! ```text
//! --set=program=/opt/etcd,snapshots=5 --without='crash lose' --without=defragment --ignore='out of range'
//! ```

use modelfuzz_core::{Options, TargetOption};

pub(crate) const OPTIONS: [TargetOption; 3] = [
    TargetOption::new(
        "set",
        "",
        "values for the variables of the cluster file, such as program=/opt/etcd,size=5",
    )
    .list(),
    TargetOption::new(
        "without",
        "",
        "faults and operations to leave out, such as 'partition,crash lose'",
    )
    .list(),
    TargetOption::new(
        "ignore",
        "",
        "parts of the causes of known failures, separated by commas",
    )
    .list()
    .filter(),
];

/// The changes to a cluster file.
#[derive(Debug, Default)]
pub(crate) struct Changes {
    /// The names and values of variables.
    pub set: Vec<(String, String)>,
    /// Further entries for the key `without`.
    pub without: Vec<String>,
    /// Further entries for the key `ignore`.
    pub ignore: Vec<String>,
}

impl Changes {
    /// Reads the options.
    ///
    /// # Errors
    ///
    /// Returns a message for the user if an entry of `--set` has no value.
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

        let texts = |name| entries(name).map(str::to_owned).collect();
        Ok(Changes {
            set,
            without: texts("without"),
            ignore: texts("ignore"),
        })
    }
}
