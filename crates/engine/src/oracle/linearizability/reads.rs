//! Checks the writes and reads of a register or a log.
//!
//! Only the return of a read can make a correct history wrong, so the oracle searches then. The two
//! models are not TLA+ specs, because they use the results of all reads to keep their states small.

use modelfuzz_adapter::observation::{Observation, ReadResult};

use super::super::Violation;
use super::LIMIT;
use crate::history::search::{self, Decision, Model, Plan, State, TimedStep, decide};

/// A request of a client.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Request {
    /// Writes a value.
    Write(u64),
    /// Reads: the number of the read, and its result after the return.
    Read(u64, Option<ReadResult>),
}

/// A request with its times.
#[derive(Debug)]
struct Operation {
    request: Request,
    called: u64,
    returned: Option<u64>,
}

/// The operations of an execution, in the order of their calls.
#[derive(Debug, Default)]
pub(super) struct ReadsAndWrites {
    operations: Vec<Operation>,
    /// Whether a search has reached its limit. Later searches would be even longer.
    is_undecided: bool,
}

impl ReadsAndWrites {
    /// Checks an observation. Returns false if a search has reached its limit.
    pub fn observe(&mut self, now: u64, observation: &Observation) -> Result<bool, Violation> {
        match observation {
            Observation::WriteAsked { value } => self.call(now, Request::Write(*value)),
            Observation::ReadAsked { read } => self.call(now, Request::Read(*read, None)),
            Observation::WriteDone { value } => {
                self.finish(now, &Request::Write(*value));
            }
            Observation::ReadDone { read, seen } if !self.is_undecided => {
                // An answer without an open read, such as a second answer, is ignored.
                if let Some(request) = self.finish(now, &Request::Read(*read, None)) {
                    *request = Request::Read(*read, Some(seen.clone()));
                    self.is_undecided = !self.check(*read, seen)?;
                }
            }
            _ => {}
        }
        Ok(!self.is_undecided)
    }

    fn call(&mut self, now: u64, request: Request) {
        self.operations.push(Operation {
            request,
            called: now,
            returned: None,
        });
    }

    /// Records the first return of an operation.
    fn finish(&mut self, now: u64, request: &Request) -> Option<&mut Request> {
        for operation in &mut self.operations {
            if operation.returned.is_none() && operation.request == *request {
                operation.returned = Some(now);
                return Some(&mut operation.request);
            }
        }
        None
    }

    /// Checks the history after a read has returned. Returns false at the limit of the search.
    fn check(&self, read: u64, seen: &ReadResult) -> Result<bool, Violation> {
        let history = self.relevant();
        let steps = (0..).zip(&history).map(|(request, operation)| TimedStep {
            request,
            called: operation.called,
            returned: operation.returned,
            is_read: matches!(operation.request, Request::Read(..)),
            ..TimedStep::default()
        });

        let model: &mut dyn Model = match seen {
            ReadResult::Register(_) => &mut Register(&history),
            ReadResult::Log(_) => &mut Log::new(&history),
        };
        match decide(model, &[Plan::new(steps.collect())], LIMIT).1 {
            Decision::Accepted(_) => return Ok(true),
            Decision::Unknown => return Ok(false),
            Decision::Rejected(_) => {}
            Decision::Error(_) => unreachable!("these models can evaluate each step"),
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
    fn relevant(&self) -> Vec<&Operation> {
        let seen: Vec<&ReadResult> = self
            .operations
            .iter()
            .filter_map(|operation| operation.request.seen())
            .collect();

        let matters = |operation: &&Operation| match &operation.request {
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

fn describe(operation: &Operation) -> String {
    let request = match &operation.request {
        Request::Write(value) => format!("write {value}"),
        Request::Read(read, Some(seen)) => format!("read {read} = {}", text(seen)),
        Request::Read(read, None) => format!("read {read}"),
    };

    let called = operation.called;
    match operation.returned {
        Some(returned) => format!("  {request}, from {called} to {returned}\n"),
        None => format!("  {request}, from {called} on, without an answer\n"),
    }
}

/// A register with the initial value 0. A read returns the last written value.
///
/// A request is an index in the history. A state is 0, or the index of the last write plus 1.
struct Register<'h>(&'h [&'h Operation]);

impl Register<'_> {
    fn value(&self, state: State) -> u64 {
        match state
            .checked_sub(1)
            .map(|write| &self.0[write as usize].request)
        {
            Some(Request::Write(value)) => *value,
            _ => 0,
        }
    }
}

impl Model for Register<'_> {
    fn initial(&self) -> &[State] {
        &[0]
    }

    fn successors(
        &mut self,
        state: State,
        index: search::Request,
        out: &mut Vec<State>,
    ) -> Option<()> {
        match &self.0[index as usize].request {
            Request::Write(_) => out.push(index + 1),
            Request::Read(_, Some(ReadResult::Register(seen))) if *seen != self.value(state) => {}
            Request::Read(..) => out.push(state),
        }
        Some(())
    }
}

/// A log. A write appends its value, and a read returns all values.
///
/// The longest read determines the order of its values. The order of later values is unknown. So
/// the length of the log is enough as a state.
struct Log<'h> {
    history: &'h [&'h Operation],
    longest: &'h [u64],
}

impl<'h> Log<'h> {
    fn new(history: &'h [&'h Operation]) -> Log<'h> {
        let mut longest: &[u64] = &[];
        for operation in history {
            if let Some(ReadResult::Log(values)) = operation.request.seen()
                && values.len() >= longest.len()
            {
                longest = values;
            }
        }
        Log { history, longest }
    }
}

impl Model for Log<'_> {
    fn initial(&self) -> &[State] {
        &[0]
    }

    fn successors(
        &mut self,
        state: State,
        index: search::Request,
        out: &mut Vec<State>,
    ) -> Option<()> {
        let length = state as usize;

        out.extend(match &self.history[index as usize].request {
            Request::Write(value) => {
                let is_next = match self.longest.get(length) {
                    Some(next) => next == value,
                    // No read saw this position, so any new value fits.
                    None => !self.longest.contains(value),
                };
                is_next.then_some(state + 1)
            }
            Request::Read(_, Some(ReadResult::Log(values))) => {
                let is_whole_log = self.longest.get(..length) == Some(values.as_slice());
                is_whole_log.then_some(state)
            }
            Request::Read(..) => Some(state),
        });
        Some(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Checks a history. The first mention of an operation is its call, the second its return.
    fn accepts(history: &[Observation]) -> bool {
        let mut oracle = ReadsAndWrites::default();
        for (now, observation) in (1..).zip(history) {
            match oracle.observe(now, observation) {
                Ok(is_decided) => assert!(is_decided),
                Err(_) => return false,
            }
        }
        true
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
}
