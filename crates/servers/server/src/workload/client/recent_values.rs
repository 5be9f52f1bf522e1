//! The values from earlier replies that grammar rules and headers stand for.

use std::collections::BTreeMap;

use modelfuzz_core::schedule::Call;
use modelfuzz_core::trace::{Text, Value};
use modelfuzz_jq::Context;

use crate::config::template::Template;
use crate::workload::Plans;
use crate::workload::grammar::{Rules, recent_name};

/// The latest distinct values of each rule, starting with the most recent.
#[derive(Clone, Debug, Default)]
pub(super) struct RecentValues(BTreeMap<String, Vec<Value>>);

impl RecentValues {
    /// Collects the values in the result of a call.
    pub(super) fn add(&mut self, plans: &Plans, operation: &str, result: &Value) {
        for rule in &plans.value_rules {
            if !rule.operations.iter().any(|name| name == operation) {
                continue;
            }

            // A reply may lack the value, as a list without items does.
            let outputs = rule.filter.outputs(result, Context::default());
            let outputs = outputs.unwrap_or_default();

            for value in outputs.into_iter().filter(|value| *value != Value::NIL) {
                let values = self.0.entry(rule.name.clone()).or_default();
                values.retain(|known| *known != value);
                values.insert(0, value);
                values.truncate(Rules::RECENT_VALUES);
            }
        }
    }

    /// Lists the placeholders that have values. If a rule has few values, they repeat.
    pub(super) fn variables(&self, plans: &Plans) -> Vec<(Text, Value)> {
        let mut variables = Vec::new();
        for rule in &plans.value_rules {
            let values = self
                .0
                .get(&rule.name)
                .map_or(rule.default.as_slice(), Vec::as_slice);
            for (age, value) in (0..Rules::RECENT_VALUES).zip(values.iter().cycle()) {
                variables.push((recent_name(&rule.name, age).into(), value.clone()));
            }
        }
        variables
    }

    /// Returns the values for a call, or `None` if its request needs one that no reply has had.
    pub(super) fn for_call(&self, plans: &Plans, call: Call) -> Option<Vec<(Text, Value)>> {
        let operation = &plans.operations[plans.operations.position_of(call)?];
        let Some((bytes, grammar)) = operation.grammar() else {
            return Some(Vec::new());
        };

        let request = Template::parse(&grammar.show(call.argument(&bytes)));
        for rule in plans
            .value_rules
            .iter()
            .filter(|rule| rule.default.is_none() && !self.0.contains_key(&rule.name))
        {
            let mut names = request
                .placeholders()
                .map(|found| found.name.split('-').next());
            if names.any(|name| name == Some(&rule.name)) {
                return None;
            }
        }
        Some(self.variables(plans))
    }
}
