//! Finds the operations that succeed in an execution.

use std::collections::{BTreeMap, BTreeSet};

use modelfuzz_core::trace::{Event, Fields, Value};

use crate::observer::Observer;

/// An observer that can watch any number of executions.
#[derive(Debug, Default)]
pub(super) struct Successes {
    /// The operation of the latest call with each number.
    called: BTreeMap<u64, String>,
    pub operations: BTreeSet<String>,
}

impl Observer for Successes {
    fn event(&mut self, event: &Event) {
        let number = || Fields(&event.fields).number("call");

        match (&*event.name, event.field("operation")) {
            ("observe Called", Some(Value::Str(name) | Value::Constant(name))) => {
                self.called.insert(number(), name.to_string());
            }
            ("observe Returned", _) => self.operations.extend(self.called.remove(&number())),
            _ => {}
        }
    }
}
