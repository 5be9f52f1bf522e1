//! The facts about a target that do not depend on options.

use crate::schedule::Configuration;
use crate::schedule::fault::FaultTable;
use crate::{Options, Owner};

/// The result of [`Target::description`](crate::Target::description).
#[derive(Clone, Debug, Default)]
pub struct Description {
    /// The defaults of the options that all targets have.
    pub defaults: Options,
    /// The options that only this target has.
    pub options: Vec<TargetOption>,
    /// The bugs that [`Options::injected_bug`] may name, as pairs of name and description.
    pub injected_bugs: &'static [(&'static str, &'static str)],
    /// The faults that only this kind of system has. Schedulers draw each fault that is not unused.
    pub faults: FaultTable,
    /// The way in which the nodes run.
    pub runtime: Runtime,
    /// The side that is responsible for a panic in the target or in its system.
    pub owner: Owner,
}

impl Description {
    /// Lists the [varying](TargetOption::varying) options.
    pub fn varying_options(&self) -> Vec<TargetOption> {
        let options = self.options.iter().copied();
        options.filter(|option| !option.values.is_empty()).collect()
    }

    /// Returns whether the line `# options` of a schedule may set an option of the target.
    pub fn schedule_may_set(&self, name: &str) -> bool {
        let mut options = self.options.iter();
        options.any(|option| option.name == name && option.schedule_may_set)
    }
}

/// An option on the command line that only one target has, such as `--pre-vote`.
///
/// A stored failure records its options, and users replay the failures of strangers. So a schedule
/// must not set an option that names code or a file, or that weakens a sandbox.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TargetOption {
    /// The name, without dashes at the start.
    pub name: &'static str,
    /// The value that applies if the user sets none.
    pub default: &'static str,
    /// One line of help.
    pub help: &'static str,
    /// Whether a schedule may set the option. If not, the user must pass the option again to replay
    /// the schedule.
    #[doc(hidden)]
    pub schedule_may_set: bool,
    /// Whether the value is a list with commas. The user can then repeat the option.
    #[doc(hidden)]
    pub is_list: bool,
    /// Whether the option changes only the failures that a run reports, and no execution. Schedules
    /// do not record such an option, and `replay` does not have it.
    #[doc(hidden)]
    pub is_filter: bool,
    /// Whether the option can make the checks accept more executions. Only the command line, or a
    /// schedule that the user names, may set such an option.
    #[doc(hidden)]
    pub weakens_checks: bool,
    /// The values from which a schedule chooses. The list is empty unless the option varies.
    pub values: &'static [&'static str],
}

impl TargetOption {
    /// Creates an option that only the command line may set.
    pub const fn new(name: &'static str, default: &'static str, help: &'static str) -> Self {
        TargetOption {
            name,
            default,
            help,
            schedule_may_set: false,
            is_list: false,
            is_filter: false,
            weakens_checks: false,
            values: &[],
        }
    }

    /// Creates an option that is `off` by default. `--NAME` is short for `--NAME=on`. A schedule
    /// may set the option.
    pub const fn switch(name: &'static str, help: &'static str) -> Self {
        TargetOption::new(name, "off", help).allow_in_schedules()
    }

    /// Creates an option whose value the schedule chooses for each execution, so one run covers all
    /// values. Put the simplest value first. A value consists of letters, digits and hyphens.
    ///
    /// The default is `any`. If the user sets another value, all executions have this value.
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
            "an option that varies needs 2 to 16 values"
        );
        TargetOption {
            values,
            ..TargetOption::new(name, Options::ANY, help).allow_in_schedules()
        }
    }

    /// Lets a schedule set the option.
    #[must_use]
    pub const fn allow_in_schedules(mut self) -> Self {
        self.schedule_may_set = true;
        self
    }

    /// Lets the user repeat the option. `--NAME=a --NAME=b` has the value `a,b`.
    #[must_use]
    pub const fn list(mut self) -> Self {
        self.is_list = true;
        self
    }

    /// Declares that the option changes only the failures that a run reports.
    #[must_use]
    pub const fn filter(mut self) -> Self {
        self.is_filter = true;
        self
    }

    /// Declares that the option can make the checks accept more executions.
    #[must_use]
    pub const fn weakening_checks(mut self) -> Self {
        self.weakens_checks = true;
        self
    }
}

/// The way in which the nodes of a system run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Runtime {
    /// The nodes are machine code in the process of modelfuzz.
    #[default]
    Native,
    /// The nodes are WebAssembly programs in the process of modelfuzz.
    WebAssembly,
    /// The nodes are unmodified servers in their own processes.
    Processes,
}

impl Runtime {
    /// Returns whether the system takes longer than its model.
    ///
    /// If so, the search computes features after each choice of each schedule, because they take
    /// little of the time.
    pub fn is_slow(self) -> bool {
        self != Runtime::Native
    }

    /// Returns whether a tick lets the whole cluster run and exchange messages.
    ///
    /// If so, the search draws more ticks, and lets crashes and partitions last longer.
    pub fn ticks_deliver_messages(self) -> bool {
        self == Runtime::Processes
    }

    /// Returns whether the system reports its own hangs as failures.
    ///
    /// If so, libFuzzer and the commands get long timeouts. These timeouts count real time, so a
    /// busy machine could otherwise make a correct system fail.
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
