//! Obligations for each value of a cluster file's settings.
//!
//! A setting can make a check blind, for example by requiring a login. Every basic obligation must therefore also
//! hold with each value, under a name such as `restart/read-after-write/auth=on`.

use modelfuzz_core::obligation::{Need, Obligation};
use modelfuzz_core::schedule::{Choice, Configuration};
use modelfuzz_core::{Options, TargetOption};

use crate::execution::Execution;
use crate::verdict::obligations::{EXECUTIONS, with_value};

/// The settings that schedules choose, each with its index in a configuration.
#[derive(Clone, Debug, Default)]
pub(crate) struct Settings(Vec<(usize, TargetOption)>);

impl Settings {
    pub fn new(options: &Options, execution: &Execution) -> Settings {
        let declared = &execution.profile().settings;
        let mut all = Vec::from_iter(execution.text_format().varying.iter().copied().enumerate());
        all.retain(|(_, option)| {
            option.is_free(options) && declared.iter().any(|it| it.name == option.name)
        });
        Settings(all)
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Lists a schedule's values, as `NAME=VALUE`.
    pub fn values_of(&self, choices: &[Choice]) -> Vec<String> {
        let configuration = Configuration::of(choices);

        let mut values = Vec::new();
        for (index, option) in &self.0 {
            let value = option.values[configuration.get(*index) % option.values.len()];
            values.push(format!("{}={value}", option.name));
        }
        values
    }

    /// Lists an obligation's counterpart for each value, if it is a basic one.
    pub fn counterparts(&self, obligation: &Obligation) -> Vec<Obligation> {
        // `setting/NAME/VALUE` already asks for an execution.
        if obligation.need != Need::Soon || obligation.name == EXECUTIONS {
            return Vec::new();
        }

        let mut all = Vec::new();
        for (_, option) in &self.0 {
            for value in option.values {
                let value = format!("{}={value}", option.name);
                all.push(Obligation {
                    name: with_value(&obligation.name, &value),
                    claim: format!("{} with {value}", obligation.claim),
                    need: Need::Eventually,
                    ..obligation.clone()
                });
            }
        }
        all
    }
}
