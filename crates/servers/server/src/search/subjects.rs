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

/// The group of an operation, if it has one.
type Group = Option<Text>;

/// What the replies of one execution say about each subject. Clones share their knowledge.
#[derive(Clone, Debug, Default)]
pub(super) struct Subjects {
    /// Whether each group's last telling call on a subject has found data, or has failed.
    suits: Rc<RefCell<BTreeMap<(Group, Subject), bool>>>,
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

        if let Some(subject) = grammar.subject(call.argument(&bytes)) {
            self.add_reply(&operation.group, subject, result);
        }
    }

    fn add_reply(&self, group: &Group, subject: Subject, result: Option<&Value>) {
        if result.is_some_and(is_empty) {
            return;
        }

        let mut suits = self.suits.borrow_mut();
        let before = suits.insert((group.clone(), subject), result.is_some());

        // The call has probably created the key, so the earlier errors of other groups no longer tell.
        if result.is_some() && before != Some(true) {
            suits.retain(|(_, other), suits| *suits || *other != subject);
        }
    }

    /// Lists the subjects that suit a group. Without any, lists those that it has not tried, but that
    /// suit another group.
    pub fn preferred(&self, wanted: &Group) -> Vec<Subject> {
        let suits = self.suits.borrow();
        let (mut own, mut others) = (Vec::new(), BTreeSet::new());

        for ((group, subject), _) in suits.iter().filter(|(_, suits)| **suits) {
            if group == wanted {
                own.push(*subject);
            } else if !suits.contains_key(&(wanted.clone(), *subject)) {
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

#[cfg(test)]
mod tests {
    use super::*;

    const FOUND: Option<&Value> = Some(&Value::Int(1));
    const NOTHING: Option<&Value> = Some(&Value::Int(0));
    const ERROR: Option<&Value> = None;

    /// Returns the keys that a group prefers after some replies, each with its group and key.
    fn preferred(
        group: &'static str,
        replies: &[(&'static str, usize, Option<&Value>)],
    ) -> Vec<usize> {
        let subjects = Subjects::default();
        for &(group, option, result) in replies {
            subjects.add_reply(&Some(group.into()), Subject { id: 0, option }, result);
        }

        let preferred = subjects.preferred(&Some(group.into()));
        preferred.iter().map(|subject| subject.option).collect()
    }

    #[test]
    fn a_group_prefers_the_keys_in_which_it_has_found_data() {
        let replies = [("hash", 1, FOUND), ("list", 2, FOUND), ("hash", 3, NOTHING)];

        assert_eq!(preferred("hash", &replies), [1]);
        assert_eq!(preferred("generic", &replies), [1, 2]);
    }

    #[test]
    fn a_key_of_the_wrong_type_is_not_tried_again() {
        let replies = [("hash", 1, FOUND), ("list", 1, ERROR), ("hash", 1, FOUND)];
        assert_eq!(preferred("list", &replies), [0; 0]);
    }

    #[test]
    fn a_missing_key_is_tried_again_once_it_exists() {
        let replies = [("generic", 1, ERROR), ("hash", 1, FOUND)];
        assert_eq!(preferred("generic", &replies), [1]);
    }
}
