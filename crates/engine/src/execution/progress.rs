//! The progress oracle: once all nodes run and all links work, a client's write must succeed.

use super::healing::Repair;
use crate::failure::{Class, Failure};
use modelfuzz_adapter::observation::Observation;
use modelfuzz_adapter::operation::{Operation, Range};
use modelfuzz_adapter::oracle::Kind;
use modelfuzz_adapter::schedule::{Call, Choice, NodeRef};

/// The number of rounds in which all timers fire before the system counts as stuck.
///
/// In round `n`, the timer of each node fires `n` times in a row. With one timeout per round, nodes
/// could stay in step for ever: for example, two candidates could always start elections of the
/// same term.
const TIMEOUT_ROUNDS: usize = 4;

/// The number of rounds after these. Each has only ticks and no timeouts, because timeouts can
/// start elections again and again.
const TICK_ROUNDS: usize = 60;

/// The names of the operations that count as reads.
const READS: [&str; 2] = ["get", "read"];

/// The maximum number of keys that each node reads. An execution has at most 255 calls.
const MAX_KEYS: usize = 8;

/// The number of calls of a write that come after reads of all keys.
const MAX_ATTEMPTS_WITH_READS: usize = 4;

/// The number of calls that a schedule may make if this oracle follows. The oracle needs the other
/// numbers for its own calls.
const MAX_CALLS_OF_SCHEDULE: usize = 128;

/// Records whether a write succeeded that a client requested after the repair.
#[derive(Debug, Default)]
pub(super) struct Progress {
    repaired: bool,
    /// The number of calls before the repair.
    earlier_calls: usize,
    /// The numbers of the calls since the repair.
    requested: Vec<u64>,
    succeeded: bool,
}

impl Progress {
    /// Starts an execution.
    pub(super) fn begin(&mut self) {
        *self = Progress::default();
    }

    /// Records the writes of clients.
    pub(super) fn observe(&mut self, observation: &Observation) {
        match observation {
            Observation::Called { .. } if !self.repaired => self.earlier_calls += 1,
            Observation::Called {
                call, operation, ..
            } if !READS.contains(&operation.as_ref()) => {
                self.requested.push(*call);
            }
            Observation::Returned { call, .. } => self.succeeded |= self.requested.contains(call),
            _ => {}
        }
    }

    /// Returns whether the schedule must leave the remaining numbers of calls to this oracle.
    pub(super) fn reserves_calls(&self) -> bool {
        !self.repaired && self.earlier_calls >= MAX_CALLS_OF_SCHEDULE
    }

    fn failure(&self) -> Failure {
        let detail = if self.requested.is_empty() {
            "no write is accepted"
        } else {
            "no write succeeds"
        };
        let reason = format!(
            "all nodes ran and all messages were delivered after the schedule, but none of the {} \
             requested writes was acknowledged",
            self.requested.len()
        );

        let class = Class {
            oracle: Kind::Progress.name(),
            detail: detail.to_owned(),
        };
        Failure::new(class, "none: the end of the execution".to_owned(), reason)
    }
}

impl Repair<'_> {
    /// Heals the cluster, and then fires timers, delivers messages and requests writes until a
    /// write succeeds.
    ///
    /// # Errors
    ///
    /// Returns a failure if no write succeeds or if another check fails before that.
    pub fn check_progress(&mut self) -> Result<(), Failure> {
        self.execution.progress.repaired = true;
        self.heal()?;

        if self.write_after_timeouts()? || self.write_after_ticks()? {
            self.read_everywhere()
        } else {
            Err(self.execution.progress.failure())
        }
    }

    /// Fires the timers of all nodes in turn. Returns whether a write succeeds.
    fn write_after_timeouts(&mut self) -> Result<bool, Failure> {
        for round in 1..=TIMEOUT_ROUNDS {
            for node in self.nodes() {
                for _ in 0..round {
                    self.apply(Choice::Timeout { node })?;
                    self.deliver_all()?;
                }

                if self.write_succeeds(node)? {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    /// Advances the clocks of all nodes in turn. Returns whether a write succeeds.
    fn write_after_ticks(&mut self) -> Result<bool, Failure> {
        for node in self.nodes().into_iter().cycle().take(TICK_ROUNDS) {
            let tick = Choice::Tick {
                node,
                count: Choice::MAX_COUNT,
            };
            // A tick is skipped only if no node accepts ticks, so more rounds would not help.
            if !self.apply(tick)? {
                break;
            }

            self.deliver_all()?;
            if self.write_succeeds(node)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Requests a write from a node. Returns whether any write succeeded since the repair.
    fn write_succeeds(&mut self, node: NodeRef) -> Result<bool, Failure> {
        // The write would replace a value that the system has lost, so the first attempts begin
        // with reads. More reads would use up the numbers of calls.
        if self.execution.progress.requested.len() < MAX_ATTEMPTS_WITH_READS {
            self.call_reads(node)?;
        }

        self.call_write(node)?;
        self.deliver_all()?;
        Ok(self.execution.progress.succeeded)
    }

    /// Requests reads from all nodes, so that the other checks notice lost writes.
    fn read_everywhere(&mut self) -> Result<(), Failure> {
        for node in self.nodes() {
            self.call_reads(node)?;
        }
        Ok(())
    }

    fn call_write(&mut self, node: NodeRef) -> Result<(), Failure> {
        if self.execution.profile.has_predefined_calls() {
            self.apply(Choice::Write { node, count: 1 })?;
        } else if let Some(position) = find_write(self.execution.operations()) {
            self.apply(call(node, position, 0))?;
        }
        Ok(())
    }

    /// Calls the read with each value of its first argument, which is usually the key.
    fn call_reads(&mut self, node: NodeRef) -> Result<(), Failure> {
        if self.execution.profile.has_predefined_calls() {
            self.apply(Choice::Read { node })?;
            return self.deliver_all().map(drop);
        }

        let operations = self.execution.operations();
        let Some(position) = READS.iter().find_map(|name| operations.position(name)) else {
            return Ok(());
        };
        let keys = match operations[position].chosen_arguments().next() {
            Some((_, Range::OneOf(values))) => values.len().min(MAX_KEYS),
            _ => 1,
        };

        for key in 0..keys {
            self.apply(call(node, position, key))?;
            self.deliver_all()?;
        }
        Ok(())
    }
}

/// Returns the position of the operation that serves as a write.
///
/// The best operation needs no earlier result, so that it is always possible, and has a fresh
/// argument. The first operation wins a tie.
fn find_write(operations: &[Operation]) -> Option<usize> {
    let mut candidates = Vec::new();
    for (position, operation) in operations.iter().enumerate() {
        if operation.weight == 0 || READS.contains(&operation.name.as_ref()) {
            continue;
        }

        candidates.push((
            operation.needs_result(),
            !operation.has_fresh_argument(),
            position,
        ));
    }

    let (.., position) = candidates.into_iter().min()?;
    Some(position)
}

/// Returns a call of an operation. Its first argument has the value at the position `first`.
fn call(node: NodeRef, operation: usize, first: usize) -> Choice {
    let call = Call {
        number: 0,
        operation: operation as u8,
        arguments: [first as u8, 0, 0, 0],
    };
    Choice::Call { node, call }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_write_is_an_operation_that_is_always_possible() {
        let fresh = |name| Operation::new(name).with("value", Range::Fresh);
        let operations = [
            Operation::new("get"),
            fresh("turned_off").with_weight(0),
            fresh("replace").with("revision", Range::result("put", "")),
            Operation::new("increment"),
            fresh("put"),
            fresh("append"),
        ];

        let found = [2, 3, 4, 6].map(|count| find_write(&operations[..count]));
        assert_eq!(found, [None, Some(2), Some(3), Some(4)]);
    }
}
