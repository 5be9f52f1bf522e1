//! Settings: the variables whose values each schedule chooses.
//!
//! ```toml
//! variables.snapshots = [100000, 5]
//! server.command = ["etcd", "--snapshot-count={var.snapshots}"]
//! ```
//!
//! A schedule that starts with `configure snapshots=5` runs on a cluster that was bootstrapped with
//! this value.

use modelfuzz_core::interned::permanent;
use modelfuzz_core::schedule::Configuration;
use modelfuzz_core::{Options, TargetOption};

use super::{ClusterFile, changes};

/// The keys, or starts of keys, whose placeholders are expanded for each configuration.
const KEYS: [&str; 7] = [
    "server.command",
    "server.upgrade_command",
    "server.environment.",
    "bootstrap.init_command",
    "bootstrap.requests",
    "bootstrap.async_requests",
    "client.command",
];

/// A variable with several values.
#[derive(Clone, Debug)]
pub(crate) struct Setting {
    pub name: String,
    /// The values, starting with the default.
    pub values: Vec<String>,
    /// Whether `--set` has chosen the value.
    pub is_pinned: bool,
}

impl Setting {
    /// Validates the setting at this index, or returns a message for the user.
    pub(crate) fn new(name: &str, values: Vec<String>, index: usize) -> Result<Setting, String> {
        let (count, limit) = (values.len(), Configuration::MAX_VALUES);
        if !(2..=limit).contains(&count) {
            return Err(format!(
                "the setting has {count} values: expected 2 to {limit}"
            ));
        }
        if index >= Configuration::MAX_OPTIONS {
            let limit = Configuration::MAX_OPTIONS;
            return Err(format!(
                "too many settings: at most {limit} variables can be arrays"
            ));
        }
        if name == crate::CLUSTER || changes::OPTIONS.iter().any(|option| option.name == name) {
            return Err(format!("`--{name}` is an option: rename the setting"));
        }

        // Schedules quote the value, and must not be able to add anything else to a command.
        let is_word = |value: &&String| {
            let is_plain = |c: char| c.is_ascii_alphanumeric() || "-_.,:/+".contains(c);
            !value.is_empty() && value.chars().all(is_plain)
        };
        if let Some(value) = values.iter().find(|value| !is_word(value)) {
            return Err(format!(
                "invalid value {value:?}: expected letters, digits and any of `-_.,:/+`"
            ));
        }

        Ok(Setting {
            name: name.to_owned(),
            values,
            is_pinned: false,
        })
    }

    pub(crate) fn option(&self, file: &ClusterFile) -> TargetOption {
        // A process reads its cluster file only a few times.
        let values = Vec::from_iter(self.values.iter().map(|value| permanent(value))).leak();

        let mut option = TargetOption::varying(permanent(&self.name), values, "");
        option.default = if self.is_pinned {
            permanent(&file.values.variables[&self.name])
        } else {
            Options::ANY
        };
        option
    }
}

/// Fails if the value of a key must be the same in every execution.
pub(super) fn check_use(name: &str, key: &str) -> Result<(), String> {
    let key = match Vec::from_iter(key.splitn(3, '.'))[..] {
        ["roles", _, key] => &format!("server.{key}"),
        _ => key,
    };

    // A request's jq filters and regular expression are compiled once.
    let is_compiled = match Vec::from_iter(key.splitn(4, '.'))[..] {
        ["bootstrap", _, field, ..] => field == "save" || field == "retry_until",
        _ => false,
    };
    if !is_compiled && KEYS.iter().any(|start| key.starts_with(start)) {
        return Ok(());
    }

    Err(format!(
        "the variable `{name}` has several values, but this key is the same in every execution\n\
         help: use it in a command, an environment variable, a copied file or a bootstrap request"
    ))
}

impl ClusterFile {
    /// Sets the values that a schedule has chosen, and returns all of them as `NAME=VALUE`.
    pub(crate) fn configure(&mut self, configuration: Configuration) -> String {
        let mut words = Vec::new();
        for (index, setting) in self.settings.iter().enumerate() {
            if !setting.is_pinned {
                let value = &setting.values[configuration.get(index) % setting.values.len()];
                self.values
                    .variables
                    .insert(setting.name.clone(), value.clone());
                words.push(format!("{}={value}", setting.name));
            }
        }
        words.join(" ")
    }
}
