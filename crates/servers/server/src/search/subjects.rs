//! Guesses which keys exist, and which kind of data they hold.
//!
//! ```text
//! HSET k2 a 1        returns 1: k2 exists, and suits the group `hash`
//! RPUSH k2 a         fails: k2 does not suit the group `list`
//! RENAME k2 k1       the group `generic` has no key of its own yet, so it prefers any that exists
//! ```
//!
//! With random keys, most calls of a large API find nothing, or the wrong type. A wrong guess only costs a call.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use modelfuzz_core::operation::{Operation, Subject};
use modelfuzz_core::schedule::Call;
use modelfuzz_core::trace::{Text, Value};

/// What the replies of one execution say about each subject. Clones share their knowledge.
#[derive(Clone, Debug, Default)]
pub(super) struct Subjects {
    /// Whether each group's last telling call on a subject has found data, or has failed.
    suits: Rc<RefCell<BTreeMap<(Option<Text>, Subject), bool>>>,
}

impl Subjects {
    /// Prepares an execution.
    pub fn begin(&self) {
        self.suits.borrow_mut().clear();
    }

    /// Records a call's result, or `None` for an error.
    pub fn add(&self, operation: &Operation, call: Call, result: Option<&Value>) {
        let Some((bytes, grammar)) = operation.grammar() else {
            return;
        };

        if let Some(subject) = grammar.subject(call.argument(&bytes))
            && !result.is_some_and(is_empty)
        {
            let key = (operation.group.clone(), subject);
            self.suits.borrow_mut().insert(key, result.is_some());
        }
    }

    /// Lists the subjects that suit an operation's group. Without any, lists those that it has not tried, but that
    /// suit another group.
    pub fn preferred(&self, operation: &Operation) -> Vec<Subject> {
        let suits = self.suits.borrow();
        let (mut own, mut others) = (Vec::new(), BTreeSet::new());

        for ((group, subject), _) in suits.iter().filter(|(_, suits)| **suits) {
            if *group == operation.group {
                own.push(*subject);
            } else if !suits.contains_key(&(operation.group.clone(), *subject)) {
                others.insert(*subject);
            }
        }

        // An operation can only use the subjects of its own rule.
        others.retain(|other| own.iter().all(|it| it.id != other.id));
        own.extend(others);
        own
    }
}

/// Returns whether a result is a typical answer for a missing key.
fn is_empty(result: &Value) -> bool {
    match result {
        Value::Int(number) => *number <= 0,
        Value::Str(text) => text.is_empty(),
        Value::Seq(items) => items.iter().all(is_empty),
        other => *other == Value::NIL,
    }
}
