//! Helpers for drawing transaction statements.
//!
//! An anomaly takes many statements plus a commit per transaction. Targets with sessions therefore
//! receive more calls, and rarely commit or abort when no transaction is open.

use std::collections::BTreeSet;

use modelfuzz_core::operation::{Domain, Operation, Operations, SESSION};
use modelfuzz_core::schedule::{Call, Rng};

/// The number of statements that take the place of one call.
pub(super) const STATEMENTS_PER_CALL: u8 = 3;

/// The percentage of commits and aborts accepted with no known open transaction, since the prefix
/// may have opened one.
const UNKNOWN_END_PERCENT: u8 = 10;

/// The sessions with an open transaction, as indices into the argument's domain.
#[derive(Clone, Debug, Default)]
pub(super) struct Sessions(BTreeSet<u8>);

impl Sessions {
    /// Returns `None` if no operation has a session.
    pub fn of(operations: &Operations) -> Option<Sessions> {
        let mut operations = operations.iter();
        let has_sessions = operations.any(|operation| position(operation).is_some());
        has_sessions.then(Sessions::default)
    }

    /// Returns whether a call is worth making. If so, notes its effect on its session.
    pub fn accept(&mut self, operation: &Operation, call: Call, rng: &mut Rng) -> bool {
        let Some(position) = position(operation) else {
            return true;
        };

        let session = call.arguments[position];
        if is_end(operation) {
            self.0.remove(&session) || rng.percent(UNKNOWN_END_PERCENT)
        } else {
            self.0.insert(session);
            true
        }
    }
}

/// Returns whether the session is the only argument of an operation, as for `commit` and `abort`.
pub(super) fn is_end(operation: &Operation) -> bool {
    operation.arguments.len() == 1 && position(operation).is_some()
}

/// Returns the position of the session in [`Call::arguments`].
fn position(operation: &Operation) -> Option<usize> {
    let mut arguments = operation.chosen_arguments();
    let (bytes, _, domain) = arguments.find(|(_, name, _)| *name == SESSION)?;
    matches!(domain, Domain::OneOf(_)).then_some(bytes.start)
}
