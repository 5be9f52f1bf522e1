//! Linearizability: clients see the results of a single copy of the data, and each operation takes effect at some time
//! between its call and its return (Herlihy and Wing, 1990).
//!
//! [`search`](search()) looks for an order of the operations that explains all results. Only the return of a read can make a
//! correct history of reads and writes wrong, so the oracle searches then. [`key_value`] checks operations on several keys.

mod key_value;
mod search;

use super::{Oracle, Violation};
use key_value::KeyValueStore;
use modelfuzz_adapter::observation::{Observation, ReadResult};
use search::{CONFIGURATIONS, Operation, Sequential, Verdict, search};

#[derive(Clone, Debug, PartialEq, Eq)]
enum What {
    /// Writes a value.
    Write(u64),
    /// Reads: the number of the read, and its result after the return.
    Read(u64, Option<ReadResult>),
}

/// Checks the operations of an execution. They are in the order of their calls.
#[derive(Debug, Default)]
pub(super) struct Linearizability {
    operations: Vec<Operation<What>>,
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
            Observation::WriteAsked { value } => self.call(What::Write(*value)),
            Observation::ReadAsked { read } => self.call(What::Read(*read, None)),
            Observation::WriteDone { value } => {
                self.finish(|what| *what == What::Write(*value));
            }
            Observation::ReadDone { read, seen } => {
                let asked =
                    self.finish(|what| matches!(what, What::Read(number, _) if number == read));
                if let Some(What::Read(_, result)) = asked {
                    *result = Some(seen.clone());
                    return self.check(*read, seen);
                }
            }
            Observation::Called {
                call,
                key,
                operation,
            } => self.store.call(self.now, *call, *key, *operation),
            Observation::Returned { call, result } => {
                return self.store.finish(self.now, *call, *result);
            }
            _ => {}
        }
        Ok(())
    }
}

impl Linearizability {
    fn call(&mut self, what: What) {
        self.operations.push(Operation {
            what,
            called: self.now,
            returned: None,
        });
    }

    /// Records the first return of an operation.
    fn finish(&mut self, is_it: impl Fn(&What) -> bool) -> Option<&mut What> {
        let found = self
            .operations
            .iter_mut()
            .find(|operation| operation.returned.is_none() && is_it(&operation.what));
        found.map(|operation| {
            operation.returned = Some(self.now);
            &mut operation.what
        })
    }

    fn check(&self, read: u64, seen: &ReadResult) -> Result<(), Violation> {
        let history = self.relevant();
        let verdict = match seen {
            ReadResult::Register(_) => search(&Register, &history, CONFIGURATIONS),
            ReadResult::Log(_) => search(&Log::new(&history), &history, CONFIGURATIONS),
        };
        match verdict {
            Verdict::Linearizable | Verdict::Unknown => Ok(()),
            Verdict::Not => Err(Violation::new(
                "a read contradicts earlier results",
                format!(
                    "read {read} returns {}, which no order of these operations explains:\n{}",
                    text(seen),
                    list(&history)
                ),
            )),
        }
    }

    /// Returns the operations that matter. A write that did not return matters only if a read saw its value.
    fn relevant(&self) -> Vec<&Operation<What>> {
        let seen: Vec<&ReadResult> = self
            .operations
            .iter()
            .filter_map(|operation| operation.what.seen())
            .collect();
        let matters = |operation: &&Operation<What>| match &operation.what {
            What::Read(_, seen) => seen.is_some(),
            What::Write(value) => {
                operation.returned.is_some() || seen.iter().any(|seen| seen.shows(*value))
            }
        };
        self.operations.iter().filter(matters).collect()
    }
}

impl What {
    fn seen(&self) -> Option<&ReadResult> {
        match self {
            What::Read(_, seen) => seen.as_ref(),
            What::Write(_) => None,
        }
    }
}

fn text(seen: &ReadResult) -> String {
    match seen {
        ReadResult::Register(value) => value.to_string(),
        ReadResult::Log(values) => format!("{values:?}"),
    }
}

fn list(history: &[&Operation<What>]) -> String {
    let line = |operation: &&Operation<What>| {
        let what = match &operation.what {
            What::Write(value) => format!("write {value}"),
            What::Read(read, seen) => format!(
                "read {read} = {}",
                seen.as_ref().map_or_else(String::new, text)
            ),
        };
        match operation.returned {
            Some(returned) => format!("  {what}, from {} to {returned}\n", operation.called),
            None => format!(
                "  {what}, from {} on, without an answer\n",
                operation.called
            ),
        }
    };
    history.iter().map(line).collect()
}

/// A register with the initial value 0. A read returns the last written value.
#[derive(Clone, Copy, Debug)]
struct Register;

impl Sequential for Register {
    type Call = What;
    type State = u64;

    fn initial(&self) -> u64 {
        0
    }

    fn step(&self, state: &u64, what: &What) -> Option<u64> {
        match what {
            What::Write(value) => Some(*value),
            What::Read(_, Some(ReadResult::Register(seen))) if seen != state => None,
            What::Read(..) => Some(*state),
        }
    }
}

/// A log. A write appends its value, and a read returns all values.
///
/// The longest read determines the order of its values. The order of later values is unknown. So the length of the log
/// is enough as a state.
#[derive(Clone, Debug)]
struct Log {
    longest: Vec<u64>,
}

impl Log {
    /// Creates the log for a history.
    fn new(history: &[&Operation<What>]) -> Log {
        let reads = history
            .iter()
            .filter_map(|operation| match operation.what.seen() {
                Some(ReadResult::Log(values)) => Some(values),
                _ => None,
            });
        Log {
            longest: reads
                .max_by_key(|values| values.len())
                .cloned()
                .unwrap_or_default(),
        }
    }
}

impl Sequential for Log {
    type Call = What;
    type State = usize;

    fn initial(&self) -> usize {
        0
    }

    fn step(&self, length: &usize, what: &What) -> Option<usize> {
        let possible = match what {
            What::Write(value) => match self.longest.get(*length) {
                Some(next) => next == value,
                None => !self.longest.contains(value),
            },
            What::Read(_, Some(ReadResult::Log(values))) => {
                self.longest.get(..*length) == Some(values.as_slice())
            }
            What::Read(..) => true,
        };
        possible.then(|| length + usize::from(matches!(what, What::Write(_))))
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
    fn by_force<M: Sequential<Call = What>>(
        model: &M,
        state: &M::State,
        left: &[&Operation<What>],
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
                let rest: Vec<&Operation<What>> = [&left[..index], &left[index + 1..]].concat();
                model
                    .step(state, &left[index].what)
                    .is_some_and(|next| by_force(model, &next, &rest))
            })
    }

    /// Generates up to six operations on a register with random calls and returns.
    fn history() -> impl Strategy<Value = Vec<Operation<What>>> {
        let operation = (any::<bool>(), 0..4_u64, 0..20_usize, 1..8_usize, 0..5_u8);
        prop::collection::vec(operation, 0..7).prop_map(|drawn| {
            let mut operations: Vec<Operation<What>> = drawn
                .into_iter()
                .enumerate()
                .map(
                    |(index, (writes, value, called, length, answered))| Operation {
                        what: match writes {
                            true => What::Write(index as u64 % 4 + 1),
                            false => What::Read(index as u64, Some(ReadResult::Register(value))),
                        },
                        // All times are different.
                        called: 100 * called + 2 * index,
                        returned: (!writes || answered > 0)
                            .then_some(100 * (called + length) + 2 * index + 1),
                    },
                )
                .collect();
            operations.sort_by_key(|operation| operation.called);
            operations
        })
    }

    proptest! {
        #[test]
        fn the_search_agrees_with_trying_every_order(history in history()) {
            let history: Vec<&Operation<What>> = history.iter().collect();
            let expected = if by_force(&Register, &0, &history) { Verdict::Linearizable } else { Verdict::Not };
            prop_assert_eq!(search(&Register, &history, CONFIGURATIONS), expected);
        }
    }
}
