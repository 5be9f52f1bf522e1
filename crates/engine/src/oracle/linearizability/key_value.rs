//! Checks operations on the keys of a store.
//!
//! Each key is an object of its own, and a history is linearizable if the operations on each object
//! are (Herlihy and Wing, 1990). So the operations on other keys do not matter.

use modelfuzz_adapter::observation::StoreOperation;

use super::super::Violation;
use super::search::{MAX_CONFIGURATIONS, Operation, Sequential, Verdict, search};

/// A call on one key, with its result. The result is only meaningful if the call has returned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Call {
    number: u64,
    key: u64,
    operation: StoreOperation,
    result: Option<u64>,
}

/// The operations of an execution, in the order of their calls.
#[derive(Debug, Default)]
pub(super) struct KeyValueStore {
    operations: Vec<Operation<Call>>,
}

impl KeyValueStore {
    /// Records a call.
    pub fn call(&mut self, now: usize, number: u64, key: u64, operation: StoreOperation) {
        let request = Call {
            number,
            key,
            operation,
            result: None,
        };
        self.operations.push(Operation {
            request,
            called: now,
            returned: None,
        });
    }

    /// Records the result of a call, and checks all operations on its key.
    pub fn finish(&mut self, now: usize, number: u64, result: u64) -> Result<(), Violation> {
        // Only the first answer to a call counts.
        let is_open = |operation: &&mut Operation<Call>| {
            operation.request.number == number && operation.returned.is_none()
        };
        let Some(operation) = self.operations.iter_mut().find(is_open) else {
            return Ok(());
        };
        operation.returned = Some(now);
        operation.request.result = Some(result);

        let key = operation.request.key;
        let history: Vec<&Operation<Call>> = self
            .operations
            .iter()
            .filter(|other| other.request.key == key)
            .collect();

        // A search that reached its limit proves no violation.
        if search(&Key, &history, MAX_CONFIGURATIONS) != Verdict::NotLinearizable {
            return Ok(());
        }

        let lines: String = history.into_iter().map(describe).collect();
        let reason =
            format!("no order of the operations on key {key} explains their results:\n{lines}");
        Err(Violation::new(
            "the result of an operation contradicts earlier results",
            reason,
        ))
    }
}

fn describe(operation: &Operation<Call>) -> String {
    let request = match operation.request.operation {
        StoreOperation::Set(value) => format!("set {value}"),
        StoreOperation::Get => "get".to_owned(),
        StoreOperation::CompareAndSet { expected, new } => {
            format!("compare and set {expected} -> {new}")
        }
        StoreOperation::Add(number) => format!("add {number}"),
    };

    match operation.request.result {
        Some(result) => operation.describe(&format!("{request} = {result}")),
        None => operation.describe(&request),
    }
}

/// The value of one key. It is 0 at first.
struct Key;

impl Sequential for Key {
    type Call = Call;
    type State = u64;

    fn initial(&self) -> u64 {
        0
    }

    fn step(&self, state: &u64, call: &Call) -> Option<u64> {
        let (after, result) = match call.operation {
            // The result of `Set` does not matter, so it is not compared.
            StoreOperation::Set(value) => return Some(value),
            StoreOperation::Get => (*state, *state),
            StoreOperation::CompareAndSet { expected, new } if *state == expected => (new, 1),
            StoreOperation::CompareAndSet { .. } => (*state, 0),
            StoreOperation::Add(number) => {
                (state.saturating_add(number), state.saturating_add(number))
            }
        };

        // A call without an answer can have any result.
        match call.result {
            Some(seen) if seen != result => None,
            _ => Some(after),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use Step::{Called, Returned};
    use StoreOperation::{Add, Get, Set};

    #[derive(Clone, Copy)]
    enum Step {
        /// The number of a call, its key and its operation.
        Called(u64, u64, StoreOperation),
        /// The number of a call and its result.
        Returned(u64, u64),
    }

    /// Checks a history that consists of two parts.
    fn accepts(start: &[Step], end: &[Step]) -> bool {
        let mut store = KeyValueStore::default();
        for (now, step) in start.iter().chain(end).enumerate() {
            match *step {
                Called(number, key, operation) => store.call(now, number, key, operation),
                Returned(number, result) => {
                    if store.finish(now, number, result).is_err() {
                        return false;
                    }
                }
            }
        }
        true
    }

    #[test]
    fn a_get_returns_the_last_value_of_its_key() {
        let set = [Called(1, 1, Set(5)), Returned(1, 0)];

        assert!(accepts(&set, &[Called(2, 1, Get), Returned(2, 5)]));
        assert!(!accepts(&set, &[Called(2, 1, Get), Returned(2, 0)]));
        assert!(accepts(&set, &[Called(2, 2, Get), Returned(2, 0)]));
    }

    #[test]
    fn a_lost_update_is_rejected() {
        let adds = [Called(1, 1, Add(1)), Called(2, 1, Add(1))];

        assert!(accepts(&adds, &[Returned(1, 2), Returned(2, 1)]));
        assert!(!accepts(&adds, &[Returned(1, 1), Returned(2, 1)]));
    }

    #[test]
    fn only_one_of_two_swaps_succeeds() {
        let swap = |new| StoreOperation::CompareAndSet { expected: 1, new };
        let swaps = [
            Called(1, 1, Set(1)),
            Returned(1, 0),
            Called(2, 1, swap(2)),
            Called(3, 1, swap(3)),
        ];

        assert!(accepts(&swaps, &[Returned(2, 1), Returned(3, 0)]));
        assert!(!accepts(&swaps, &[Returned(2, 1), Returned(3, 1)]));
    }

    #[test]
    fn a_call_without_an_answer_may_or_may_not_have_happened() {
        let calls = [Called(1, 1, Set(5)), Called(2, 1, Get)];

        assert!(accepts(&calls, &[Returned(2, 0)]));
        assert!(accepts(&calls, &[Returned(2, 5)]));
    }
}
