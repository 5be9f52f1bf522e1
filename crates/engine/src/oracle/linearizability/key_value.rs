//! Checks operations on the keys of a store.
//!
//! Each key is an object of its own, and a history is linearizable if the operations on each object are (Herlihy and
//! Wing, 1990). So the operations on other keys do not matter.

use modelfuzz_adapter::observation::StoreOperation;

use super::super::Violation;
use super::search::{CONFIGURATIONS, Operation, Sequential, Verdict, search};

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
        let what = Call {
            number,
            key,
            operation,
            result: None,
        };
        self.operations.push(Operation {
            what,
            called: now,
            returned: None,
        });
    }

    /// Records the result of a call, and checks all operations on its key.
    pub fn finish(&mut self, now: usize, number: u64, result: u64) -> Result<(), Violation> {
        let is_open = |operation: &&mut Operation<Call>| {
            operation.what.number == number && operation.returned.is_none()
        };
        let Some(operation) = self.operations.iter_mut().find(is_open) else {
            return Ok(());
        };
        operation.returned = Some(now);
        operation.what.result = Some(result);
        let key = operation.what.key;
        let history: Vec<&Operation<Call>> = self
            .operations
            .iter()
            .filter(|other| other.what.key == key)
            .collect();
        match search(&Key, &history, CONFIGURATIONS) {
            Verdict::Linearizable | Verdict::Unknown => Ok(()),
            Verdict::Not => {
                let lines: String = history
                    .iter()
                    .map(|operation| describe(operation))
                    .collect();
                let reason = format!(
                    "no order of the operations on key {key} explains their results:\n{lines}"
                );
                Err(Violation::new(
                    "the result of an operation contradicts earlier results",
                    reason,
                ))
            }
        }
    }
}

fn describe(operation: &Operation<Call>) -> String {
    let what = match operation.what.operation {
        StoreOperation::Set(value) => format!("set {value}"),
        StoreOperation::Get => "get".to_owned(),
        StoreOperation::CompareAndSet { expected, new } => {
            format!("compare and set {expected} -> {new}")
        }
        StoreOperation::Add(number) => format!("add {number}"),
    };
    let result = match operation.what.result {
        Some(result) => format!(" = {result}"),
        None => String::new(),
    };
    match operation.returned {
        Some(returned) => format!(
            "  {what}{result}, from {} to {returned}\n",
            operation.called
        ),
        None => format!(
            "  {what}, from {} on, without an answer\n",
            operation.called
        ),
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
            StoreOperation::Set(value) => return Some(value),
            StoreOperation::Get => (*state, *state),
            StoreOperation::CompareAndSet { expected, new } if *state == expected => (new, 1),
            StoreOperation::CompareAndSet { .. } => (*state, 0),
            StoreOperation::Add(number) => {
                (state.saturating_add(number), state.saturating_add(number))
            }
        };
        call.result
            .is_none_or(|seen| seen == result)
            .then_some(after)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The call of an operation on a key, or its result.
    type Step = Result<(u64, StoreOperation), u64>;

    /// Checks a history of numbered operations.
    fn accepts(history: &[(u64, Step)]) -> bool {
        let mut store = KeyValueStore::default();
        (1..).zip(history).all(|(now, (number, what))| match what {
            Ok((key, operation)) => {
                store.call(now, *number, *key, *operation);
                true
            }
            Err(result) => store.finish(now, *number, *result).is_ok(),
        })
    }

    #[test]
    fn results_must_have_an_order() {
        let (set, get, add) = (
            StoreOperation::Set,
            StoreOperation::Get,
            StoreOperation::Add(1),
        );
        let swap = |expected, new| StoreOperation::CompareAndSet { expected, new };
        assert!(accepts(&[
            (1, Ok((1, set(5)))),
            (1, Err(0)),
            (2, Ok((1, get))),
            (2, Err(5))
        ]));
        assert!(!accepts(&[
            (1, Ok((1, set(5)))),
            (1, Err(0)),
            (2, Ok((1, get))),
            (2, Err(0))
        ]));
        assert!(
            accepts(&[
                (1, Ok((1, set(5)))),
                (1, Err(0)),
                (2, Ok((2, get))),
                (2, Err(0))
            ]),
            "another key"
        );
        assert!(
            !accepts(&[
                (1, Ok((1, add))),
                (2, Ok((1, add))),
                (1, Err(1)),
                (2, Err(1))
            ]),
            "a lost update"
        );
        assert!(accepts(&[
            (1, Ok((1, add))),
            (2, Ok((1, add))),
            (1, Err(2)),
            (2, Err(1))
        ]));
        let swaps = [
            (1, Ok((1, set(1)))),
            (1, Err(0)),
            (2, Ok((1, swap(1, 2)))),
            (3, Ok((1, swap(1, 3)))),
        ];
        assert!(accepts(&[&swaps[..], &[(2, Err(1)), (3, Err(0))]].concat()));
        assert!(
            !accepts(&[&swaps[..], &[(2, Err(1)), (3, Err(1))]].concat()),
            "both succeed"
        );
    }

    #[test]
    fn a_call_without_an_answer_may_or_may_not_have_happened() {
        let (set, get) = (StoreOperation::Set(5), StoreOperation::Get);
        for result in [0, 5] {
            assert!(accepts(&[
                (1, Ok((1, set))),
                (2, Ok((1, get))),
                (2, Err(result))
            ]));
        }
    }
}
