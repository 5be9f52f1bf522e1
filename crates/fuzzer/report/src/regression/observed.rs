//! Finds the operations that succeed, the reported state fields, and the actions that the spec takes.

use std::collections::{BTreeMap, BTreeSet};

use modelfuzz_core::trace::{Event, Value, call_number};

use modelfuzz_engine::observer::{Observer, Visit};

/// An observer that can watch any number of executions.
#[derive(Debug, Default)]
pub(super) struct Observed {
    /// The operation of the latest call with each number.
    called: BTreeMap<u64, String>,
    /// The operations that have succeeded.
    pub operations: BTreeSet<String>,
    /// The [`reported_fields`] of all events.
    pub fields: BTreeSet<String>,
    /// The actions that the spec has taken.
    pub actions: BTreeSet<String>,
}

/// Lists the fields of an event's state report, as in `n2.term`.
pub fn reported_fields(event: &Event) -> Vec<String> {
    let mut fields = Vec::new();
    for state in event.report.iter().flat_map(|report| &report.nodes) {
        for (name, _) in &state.fields {
            fields.push(format!("{}.{name}", state.node));
        }
    }
    fields
}

impl Observer for Observed {
    fn event(&mut self, event: &Event) {
        self.fields.extend(reported_fields(event));

        let number = || call_number(event);

        match (&*event.name, event.field("operation")) {
            ("observe Called", Some(Value::Str(name) | Value::Constant(name))) => {
                self.called.insert(number(), name.to_string());
            }
            ("observe Returned", _) => self.operations.extend(self.called.remove(&number())),
            _ => {}
        }
    }

    fn visit(&mut self, visit: Visit<'_>) {
        self.actions.insert(visit.action.to_owned());
    }
}
