//! Target properties that are independent of the options.

use crate::schedule::Configuration;
use crate::schedule::fault::FaultTable;
use crate::{Options, Owner, Watchdog};

/// The result of [`Target::description`](crate::Target::description).
#[derive(Clone, Debug, Default)]
pub struct Description {
    /// Defaults for the options that all targets share.
    pub defaults: Options,
    /// Target-specific options.
    pub options: Vec<TargetOption>,
    /// The valid values of [`Options::injected_bug`], as `(name, description)` pairs.
    pub injected_bugs: &'static [(&'static str, &'static str)],
    /// Faults specific to this kind of system. Schedulers draw all of them except those marked as
    /// unused.
    pub faults: FaultTable,
    /// How the nodes run.
    pub runtime: Runtime,
    /// Who is blamed for a panic in the target or its system.
    pub owner: Owner,
    /// What keeps a hang or crash in the target's own code from being blamed on the system.
    pub watchdog: Option<Watchdog>,
    /// Whose statics this program has, if the nodes are written in Rust.
    pub statics: Option<crate::statics::Owners>,
}

impl Description {
    /// Lists the [varying](TargetOption::varying) options.
    pub fn varying_options(&self) -> Vec<TargetOption> {
        let options = self.options.iter().copied();
        options.filter(|option| !option.values.is_empty()).collect()
    }

    /// Returns whether a schedule's `# options` line may set this target option.
    pub fn schedule_may_set(&self, name: &str) -> bool {
        let mut options = self.options.iter();
        options.any(|option| option.name == name && option.schedule_may_set)
    }
}

/// A target-specific command-line option, such as `--pre-vote`.
///
/// Stored failures record their options, and may come from untrusted sources. Never allow a
/// schedule to set an option that refers to code or a file, or that weakens a sandbox.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct TargetOption {
    /// The name, without leading dashes.
    pub name: &'static str,
    /// The default value.
    pub default: &'static str,
    /// A one-line description for `--help`.
    pub help: &'static str,
    /// Whether a schedule may set the option. If not, the user must pass the option again to replay
    /// the schedule.
    #[doc(hidden)]
    pub schedule_may_set: bool,
    /// Whether the value is a comma-separated list, in which case the option is repeatable.
    #[doc(hidden)]
    pub is_list: bool,
    /// Whether the option only filters the reported failures, without affecting executions. Filters
    /// are not recorded in schedules, and `replay` does not accept them.
    #[doc(hidden)]
    pub is_filter: bool,
    /// Whether the option can make the checks more permissive. If so, only the command line or a
    /// schedule that the user passes explicitly may set it.
    #[doc(hidden)]
    pub weakens_checks: bool,
    /// Whether the values are only random seeds, so that a run need not try all of them.
    #[doc(hidden)]
    pub is_seed: bool,
    /// Whether the value is the path of a file.
    #[doc(hidden)]
    pub is_file: bool,
    /// The values that a schedule chooses from. Empty unless the option varies.
    pub values: &'static [&'static str],
}

impl TargetOption {
    /// Creates an option that can be set only on the command line.
    pub const fn new(name: &'static str, default: &'static str, help: &'static str) -> Self {
        TargetOption {
            name,
            default,
            help,
            schedule_may_set: false,
            is_list: false,
            is_filter: false,
            weakens_checks: false,
            is_seed: false,
            is_file: false,
            values: &[],
        }
    }

    /// Creates an on/off option that defaults to `off` and that schedules may set. `--NAME` is
    /// short for `--NAME=on`.
    pub const fn switch(name: &'static str, help: &'static str) -> Self {
        TargetOption::new(name, "off", help).allow_in_schedules()
    }

    /// Creates an option whose value is chosen by each schedule, so that a single run explores all
    /// of them.
    ///
    /// List the simplest value first, because the search often varies only a few options and leaves
    /// the others at their first values. Values may contain letters, digits and hyphens.
    ///
    /// The default is `any`. Passing a specific value pins the option for every execution.
    ///
    /// # Panics
    ///
    /// Panics unless there are 2 to 16 values.
    pub const fn varying(
        name: &'static str,
        values: &'static [&'static str],
        help: &'static str,
    ) -> Self {
        assert!(
            2 <= values.len() && values.len() <= Configuration::MAX_VALUES,
            "a varying option needs 2 to 16 values"
        );
        TargetOption {
            values,
            ..TargetOption::new(name, Options::ANY, help).allow_in_schedules()
        }
    }

    /// Sets [`TargetOption::is_file`].
    #[doc(hidden)]
    #[must_use]
    pub const fn file(mut self) -> Self {
        self.is_file = true;
        self
    }

    /// Sets [`TargetOption::is_seed`].
    #[doc(hidden)]
    #[must_use]
    pub const fn seed(mut self) -> Self {
        self.is_seed = true;
        self
    }

    /// Returns whether the schedule chooses the value, because `options` does not pin it.
    #[doc(hidden)]
    pub fn is_free(&self, options: &Options) -> bool {
        options.extra_or(self.name, self.default) == Options::ANY
    }

    /// Allows schedules to set the option.
    #[must_use]
    pub const fn allow_in_schedules(mut self) -> Self {
        self.schedule_may_set = true;
        self
    }

    /// Makes the option repeatable: `--NAME=a --NAME=b` is equivalent to `--NAME=a,b`.
    #[must_use]
    pub const fn list(mut self) -> Self {
        self.is_list = true;
        self
    }

    /// Marks the option as one that only filters the reported failures.
    #[must_use]
    pub const fn filter(mut self) -> Self {
        self.is_filter = true;
        self
    }

    /// Marks the option as one that can make the checks more permissive.
    ///
    /// When cargo-fuzz runs a single input, such an option is not restored from the input's text file.
    #[must_use]
    pub const fn weakening_checks(mut self) -> Self {
        self.weakens_checks = true;
        self
    }
}

/// How a system's nodes run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Runtime {
    /// The nodes run as native code inside the modelfuzz process.
    #[default]
    Native,
    /// The nodes run as WebAssembly inside the modelfuzz process.
    WebAssembly,
    /// The nodes are unmodified servers in their own processes.
    Processes,
}

impl Runtime {
    /// Returns whether running the system costs more than evaluating its model.
    ///
    /// If so, features are comparatively cheap, and the search computes them after every choice of
    /// every schedule.
    pub fn is_slow(self) -> bool {
        self != Runtime::Native
    }

    /// Returns whether a tick lets the whole cluster run and exchange messages.
    pub fn ticks_deliver_messages(self) -> bool {
        self == Runtime::Processes
    }

    /// Returns whether the system reports its own hangs as failures.
    ///
    /// If so, libFuzzer and the subcommands use generous timeouts. These measure wall-clock time,
    /// so a busy machine could otherwise make a correct system fail.
    pub fn detects_hangs(self) -> bool {
        self == Runtime::Processes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_schedule_may_not_set_options_with_text_by_default() {
        let description = Description {
            options: vec![
                TargetOption::switch("pre-vote", ""),
                TargetOption::new("batch", "8", "").allow_in_schedules(),
                TargetOption::new("program", "", ""),
                TargetOption::new("plugin", "none", ""),
            ],
            ..Description::default()
        };

        for option in ["pre-vote", "batch"] {
            assert!(description.schedule_may_set(option), "{option}");
        }
        for option in ["program", "plugin", "unknown"] {
            assert!(!description.schedule_may_set(option), "{option}");
        }
    }
}
