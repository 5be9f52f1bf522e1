//! Linearizability: clients see the results of a single copy of the data, and each operation takes
//! effect at some time between its call and its return (Herlihy and Wing, 1990).
//!
//! [`search`](search()) looks for an order of the operations that explains all results. Only the
//! return of a read can make a correct history of reads and writes wrong, so the oracle searches
//! then. [`key_value`] checks operations on several keys.

mod key_value;
mod search;

use super::{Oracle, Violation};
use key_value::KeyValueStore;
use modelfuzz_adapter::observation::{Observation, ReadResult, StoreOperation};
use search::{MAX_CONFIGURATIONS, Operation, Sequential, Verdict, search};

/// A request of a client.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Request {
    /// Writes a value.
    Write(u64),
    /// Reads: the number of the read, and its result after the return.
    Read(u64, Option<ReadResult>),
}

/// Checks the operations of an execution. They are in the order of their calls.
#[derive(Debug, Default)]
pub(super) struct Linearizability {
    operations: Vec<Operation<Request>>,
    now: usize,
    store: KeyValueStore,
}

impl Oracle for Linearizability {
    fn begin(&mut self, _: u8) {
        *self = Linearizability::default();
    }

    fn observe(&mut self, observation: &Observation) -> Result<(), Violation> {
        self.now += 1;

        match observation {
            Observation::WriteAsked { value } => self.call(Request::Write(*value)),
            Observation::ReadAsked { read } => self.call(Request::Read(*read, None)),
            Observation::WriteDone { value } => {
                self.finish(|request| *request == Request::Write(*value));
            }
            Observation::ReadDone { read, seen } => {
                let asked = self.finish(
                    |request| matches!(request, Request::Read(number, _) if number == read),
                );
                // An answer without an open read, such as a second answer, is ignored.
                if let Some(Request::Read(_, result)) = asked {
                    *result = Some(seen.clone());
                    return self.check(*read, seen);
                }
            }
            Observation::Called {
                call,
                operation,
                arguments,
                ..
            } => {
                let fields = modelfuzz_adapter::trace::Fields(arguments);
                let value = fields.number("value");
                let operation = match &**operation {
                    "get" => StoreOperation::Get,
                    "set" => StoreOperation::Set(value),
                    "add" => StoreOperation::Add(value),
                    "compare_and_set" => StoreOperation::CompareAndSet {
                        expected: fields.number("expected"),
                        new: value,
                    },
                    _ => return Ok(()),
                };
                self.store
                    .call(self.now, *call, fields.number("key"), operation);
            }
            Observation::Returned { call, result, .. } => {
                return self.store.finish(self.now, *call, result.to_uint());
            }
            _ => {}
        }
        Ok(())
    }
}

impl Linearizability {
    fn call(&mut self, request: Request) {
        self.operations.push(Operation {
            request,
            called: self.now,
            returned: None,
        });
    }

    /// Records the first return of an operation.
    fn finish(&mut self, matches: impl Fn(&Request) -> bool) -> Option<&mut Request> {
        for operation in &mut self.operations {
            if operation.returned.is_none() && matches(&operation.request) {
                operation.returned = Some(self.now);
                return Some(&mut operation.request);
            }
        }
        None
    }

    /// Checks the history after a read has returned.
    fn check(&self, read: u64, seen: &ReadResult) -> Result<(), Violation> {
        let history = self.relevant();
        let verdict = match seen {
            ReadResult::Register(_) => search(&Register, &history, MAX_CONFIGURATIONS),
            ReadResult::Log(_) => search(&Log::new(&history), &history, MAX_CONFIGURATIONS),
        };

        // A search that reached its limit proves no violation.
        if verdict != Verdict::NotLinearizable {
            return Ok(());
        }

        let lines: String = history.into_iter().map(describe).collect();
        let reason = format!(
            "read {read} returns {}, which no order of these operations explains:\n{lines}",
            text(seen)
        );
        Err(Violation::new("a read contradicts earlier results", reason))
    }

    /// Returns the operations that matter. A write that did not return matters only if a read saw
    /// its value.
    fn relevant(&self) -> Vec<&Operation<Request>> {
        let seen: Vec<&ReadResult> = self
            .operations
            .iter()
            .filter_map(|operation| operation.request.seen())
            .collect();

        let matters = |operation: &&Operation<Request>| match &operation.request {
            Request::Read(_, seen) => seen.is_some(),
            Request::Write(value) => {
                operation.returned.is_some() || seen.iter().any(|seen| seen.shows(*value))
            }
        };
        self.operations.iter().filter(matters).collect()
    }
}

impl Request {
    fn seen(&self) -> Option<&ReadResult> {
        match self {
            Request::Read(_, seen) => seen.as_ref(),
            Request::Write(_) => None,
        }
    }
}

fn text(seen: &ReadResult) -> String {
    match seen {
        ReadResult::Register(value) => value.to_string(),
        ReadResult::Log(values) => format!("{values:?}"),
    }
}

fn describe(operation: &Operation<Request>) -> String {
    let request = match &operation.request {
        Request::Write(value) => format!("write {value}"),
        Request::Read(read, Some(seen)) => format!("read {read} = {}", text(seen)),
        Request::Read(read, None) => format!("read {read}"),
    };
    operation.describe(&request)
}

/// A register with the initial value 0. A read returns the last written value.
#[derive(Clone, Copy, Debug)]
struct Register;

impl Sequential for Register {
    type Call = Request;
    type State = u64;

    fn initial(&self) -> u64 {
        0
    }

    fn step(&self, state: &u64, request: &Request) -> Option<u64> {
        match request {
            Request::Write(value) => Some(*value),
            Request::Read(_, Some(ReadResult::Register(seen))) if seen != state => None,
            Request::Read(..) => Some(*state),
        }
    }
}

/// A log. A write appends its value, and a read returns all values.
///
/// The longest read determines the order of its values. The order of later values is unknown. So
/// the length of the log is enough as a state.
#[derive(Clone, Debug)]
struct Log {
    longest: Vec<u64>,
}

impl Log {
    /// Creates the log for a history.
    fn new(history: &[&Operation<Request>]) -> Log {
        let mut longest: &[u64] = &[];
        for operation in history {
            if let Some(ReadResult::Log(values)) = operation.request.seen()
                && values.len() >= longest.len()
            {
                longest = values;
            }
        }

        Log {
            longest: longest.to_vec(),
        }
    }
}

impl Sequential for Log {
    type Call = Request;
    type State = usize;

    fn initial(&self) -> usize {
        0
    }

    fn step(&self, length: &usize, request: &Request) -> Option<usize> {
        match request {
            Request::Write(value) => {
                let is_next = match self.longest.get(*length) {
                    Some(next) => next == value,
                    // No read saw this position, so any new value fits.
                    None => !self.longest.contains(value),
                };
                is_next.then_some(length + 1)
            }
            Request::Read(_, Some(ReadResult::Log(values))) => {
                let is_whole_log = self.longest.get(..*length) == Some(values.as_slice());
                is_whole_log.then_some(*length)
            }
            Request::Read(..) => Some(*length),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    /// Checks a history. The first mention of an operation is its call, the second its return.
    fn accepts(history: &[Observation]) -> bool {
        let mut oracle = Linearizability::default();
        oracle.begin(3);
        history
            .iter()
            .all(|observation| oracle.observe(observation).is_ok())
    }

    fn asked(value: u64) -> Observation {
        Observation::WriteAsked { value }
    }

    fn done(value: u64) -> Observation {
        Observation::WriteDone { value }
    }

    fn reads(read: u64) -> Observation {
        Observation::ReadAsked { read }
    }

    fn register(read: u64, value: u64) -> Observation {
        Observation::ReadDone {
            read,
            seen: ReadResult::Register(value),
        }
    }

    fn log(read: u64, values: &[u64]) -> Observation {
        Observation::ReadDone {
            read,
            seen: ReadResult::Log(values.to_vec()),
        }
    }

    #[test]
    fn a_read_sees_what_was_written_before_it() {
        assert!(accepts(&[asked(1), done(1), reads(1), register(1, 1)]));
        assert!(!accepts(&[asked(1), done(1), reads(1), register(1, 0)]));
        assert!(accepts(&[reads(1), asked(1), done(1), register(1, 0)]));
        assert!(accepts(&[reads(1), asked(1), done(1), register(1, 1)]));
        assert!(
            !accepts(&[reads(1), register(1, 1), asked(1)]),
            "nobody has asked for it yet"
        );
    }

    #[test]
    fn a_write_without_an_answer_may_or_may_not_have_happened() {
        assert!(accepts(&[
            asked(1),
            reads(1),
            register(1, 0),
            reads(2),
            register(2, 1)
        ]));
        assert!(!accepts(&[
            asked(1),
            reads(1),
            register(1, 1),
            reads(2),
            register(2, 0)
        ]));
        assert!(accepts(&[
            asked(1),
            asked(2),
            done(2),
            reads(1),
            register(1, 1)
        ]));

        let late = [
            asked(1),
            asked(2),
            done(2),
            reads(1),
            register(1, 2),
            reads(2),
            register(2, 1),
        ];
        assert!(accepts(&late));
    }

    #[test]
    fn reads_of_a_log_are_prefixes_of_each_other() {
        assert!(accepts(&[
            asked(1),
            done(1),
            asked(2),
            reads(1),
            log(1, &[1]),
            reads(2),
            log(2, &[1, 2])
        ]));
        assert!(!accepts(&[
            asked(1),
            asked(2),
            reads(1),
            log(1, &[1]),
            reads(2),
            log(2, &[2, 1])
        ]));
        assert!(
            !accepts(&[
                asked(1),
                done(1),
                asked(2),
                done(2),
                reads(1),
                log(1, &[2, 1])
            ]),
            "1 was done before 2 was asked"
        );
        assert!(
            !accepts(&[asked(1), done(1), reads(1), log(1, &[1, 1])]),
            "twice"
        );
        assert!(!accepts(&[asked(1), done(1), reads(1), log(1, &[])]));
        assert!(accepts(&[
            asked(1),
            asked(2),
            reads(1),
            log(1, &[2]),
            reads(2),
            log(2, &[2, 1])
        ]));
    }

    #[test]
    fn many_concurrent_writes_are_fast() {
        let mut history: Vec<Observation> = (1..=40).map(asked).collect();
        history.extend((1..=40).map(done));
        history.extend([reads(1), log(1, &(1..=40).rev().collect::<Vec<_>>())]);
        assert!(accepts(&history));

        history.extend([reads(2), log(2, &(1..=40).collect::<Vec<_>>())]);
        assert!(!accepts(&history));
    }

    /// Tries all orders of the operations.
    fn by_force<M: Sequential<Call = Request>>(
        model: &M,
        state: &M::State,
        left: &[&Operation<Request>],
    ) -> bool {
        if left.iter().all(|operation| operation.returned.is_none()) {
            return true;
        }

        let deadline = left
            .iter()
            .filter_map(|operation| operation.returned)
            .min()
            .unwrap_or(usize::MAX);

        (0..left.len())
            .filter(|index| left[*index].called < deadline)
            .any(|index| {
                let rest: Vec<&Operation<Request>> = [&left[..index], &left[index + 1..]].concat();
                model
                    .step(state, &left[index].request)
                    .is_some_and(|next| by_force(model, &next, &rest))
            })
    }

    /// Generates up to six operations on a register with random calls and returns.
    fn history() -> impl Strategy<Value = Vec<Operation<Request>>> {
        let operation = (any::<bool>(), 0..4_u64, 0..20_usize, 1..8_usize, 0..5_u8);
        prop::collection::vec(operation, 0..7).prop_map(|drawn| {
            let mut operations = Vec::new();
            for (index, (writes, value, start, length, answer)) in drawn.into_iter().enumerate() {
                let request = if writes {
                    Request::Write(index as u64 % 4 + 1)
                } else {
                    Request::Read(index as u64, Some(ReadResult::Register(value)))
                };

                // The index makes all times different.
                let called = 100 * start + 2 * index;
                let has_returned = !writes || answer > 0;
                operations.push(Operation {
                    request,
                    called,
                    returned: has_returned.then_some(called + 100 * length + 1),
                });
            }

            operations.sort_by_key(|operation| operation.called);
            operations
        })
    }

    proptest! {
        #[test]
        fn the_search_agrees_with_trying_every_order(history in history()) {
            let history: Vec<&Operation<Request>> = history.iter().collect();
            let expected = if by_force(&Register, &0, &history) {
                Verdict::Linearizable
            } else {
                Verdict::NotLinearizable
            };
            prop_assert_eq!(search(&Register, &history, MAX_CONFIGURATIONS), expected);
        }
    }
}
