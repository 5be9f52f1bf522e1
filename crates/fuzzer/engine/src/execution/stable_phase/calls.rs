//! Stable-phase calls: a write and a read must succeed on every reachable node.
//!
//! Many systems serve clients only on some nodes, so a node may refuse a call as long as another
//! node serves the operation. It must not leave the call unanswered.

use std::collections::BTreeMap;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::operation::{Domain, Operation};
use modelfuzz_core::schedule::{Call, Choice, NodeRef};
use modelfuzz_core::trace::{Event, OBSERVATION, Value, call_number};
use modelfuzz_core::{Profile, TargetError};
use modelfuzz_tla::shorten;

use super::{PATIENCE, StablePhase};
use crate::execution::Execution;
use crate::failure::{Failure, LIVENESS, Signature, one_line};
use crate::observer::Observer;

/// The names of the operations that count as reads.
const READS: [&str; 2] = ["get", "read"];

/// The maximum number of keys that a node reads.
const MAX_KEYS: usize = 8;

/// How many write attempts are preceded by reading every key.
const MAX_WRITES_WITH_READS: usize = 4;

/// A node's retry delay doubles until only this many more calls fit in the wait.
const CALLS_WITH_LONGEST_DELAY: usize = 8;

/// Signature prefixes for an operation that never succeeded.
const NOT_ACCEPTED: &str = "no node accepts a call of ";
const NO_SUCCESS: &str = "no call of ";

/// The signature prefix for an operation that succeeded only on other nodes.
const NOT_SERVED: &str = "a node does not serve ";

impl Signature {
    /// Returns the operation, if the failure is about a call in the stable phase.
    pub(crate) fn stable_operation(&self) -> Option<&str> {
        let mut prefixes = [NOT_ACCEPTED, NO_SUCCESS, NOT_SERVED].into_iter();
        let rest = prefixes.find_map(|prefix| self.detail.strip_prefix(prefix))?;
        rest.split(' ').next().filter(|_| self.oracle == LIVENESS)
    }
}

impl Failure {
    /// Returns whether this failure reports an operation that never succeeded in the stable phase.
    pub fn is_lack_of_success(&self) -> bool {
        let detail = &self.signature.detail;
        self.signature.oracle == LIVENESS
            && (detail.starts_with(NOT_ACCEPTED) || detail.starts_with(NO_SUCCESS))
    }

    /// Returns the operation that this failure reports as called without success.
    pub(crate) fn unsuccessful_operation(&self) -> Option<&str> {
        let rest = self.signature.detail.strip_prefix(NO_SUCCESS)?;
        rest.split(' ').next()
    }
}

impl Execution {
    /// Lists the operations that the stable phase needs, but whose trial calls never succeeded.
    pub(crate) fn doubtful_operations(&mut self) -> Vec<String> {
        let Some(processes) = self.system.processes() else {
            return Vec::new();
        };

        let mut names = Vec::new();
        for &position in &self.stable_operations {
            let name = &self.profile.operations[position].name;
            if let Some([]) = processes.healthy_results(name) {
                names.push(name.to_string());
            }
        }
        names
    }
}

/// Returns the positions of the operations that must succeed, in the order of their calls.
///
/// # Errors
///
/// Fails if the target names an operation that does not exist, or that needs an earlier result.
pub(in crate::execution) fn select_operations(
    profile: &Profile,
) -> Result<Vec<usize>, TargetError> {
    let operations = &profile.operations;
    let mut positions = Vec::new();

    if let Some(names) = &profile.liveness.calls {
        for name in names {
            let position = operations.position(name);
            let Some(position) = position.filter(|found| !operations[*found].needs_result()) else {
                return Err(TargetError::Other(format!(
                    "invalid value `{name}` in `stable_calls`: expected an operation that does \
                     not depend on an earlier result"
                )));
            };
            positions.push(position);
        }
    } else {
        positions.extend(find_write(operations));
        positions.extend(find_read(operations).filter(|read| operations[*read].weight > 0));
    }

    // The user has turned these operations off.
    positions.retain(|position| {
        let choice = call(*position, NodeId(0), 0);
        !profile.disabled.contains(choice) && !profile.unused.contains(&choice.kind())
    });

    if profile.liveness.repeats_calls {
        positions.extend_from_within(..);
    }
    Ok(positions)
}

/// Returns the position of the first operation that has a fresh argument and is always possible.
fn find_write(operations: &[Operation]) -> Option<usize> {
    operations.iter().position(|operation| {
        operation.weight > 0 && operation.has_fresh_argument() && !operation.needs_result()
    })
}

fn find_read(operations: &[Operation]) -> Option<usize> {
    operations
        .iter()
        .position(|operation| is_read(operation) && !operation.needs_result())
}

fn is_read(operation: &Operation) -> bool {
    READS.contains(&operation.name.as_ref())
}

/// Builds a call whose first argument takes the value at index `first`.
pub(super) fn call(operation: usize, node: NodeId, first: usize) -> Choice {
    let node = NodeRef::to(node);
    let mut call = Call::of(operation);
    call.arguments[0] = first as u8;
    Choice::Call { node, call }
}

/// The calls of one wait, with their outcomes.
#[derive(Debug, Default)]
pub(super) struct Attempts {
    /// The position of the operation that must succeed now.
    operation: usize,
    /// The operation and the node of the choice that is being applied.
    calling: Option<(usize, NodeId)>,
    all: Vec<Attempt>,
    /// The length of `all` at the first success of the operation.
    first_success: Option<usize>,
    /// The round in which each node's next call is due, and the delay after that call.
    due: BTreeMap<NodeId, (usize, usize)>,
}

#[derive(Debug)]
struct Attempt {
    number: u64,
    operation: usize,
    node: NodeId,
    outcome: Outcome,
}

#[derive(Debug, PartialEq, Eq)]
enum Outcome {
    Open,
    Succeeded,
    /// A definite failure, with its error.
    Refused(String),
    Unknown(String),
}

impl Attempts {
    /// Starts to wait for an operation.
    pub fn new(operation: usize) -> Attempts {
        Attempts {
            operation,
            ..Attempts::default()
        }
    }

    pub fn has_success(&self) -> bool {
        self.first_success.is_some()
    }

    /// Returns whether a node has served the operation, or refused it after another node served it.
    fn has_answered(&self, node: NodeId) -> bool {
        self.all.iter().enumerate().any(|(position, attempt)| {
            let is_late = self.first_success.is_some_and(|first| position >= first);
            let is_answer = match attempt.outcome {
                Outcome::Succeeded => true,
                Outcome::Refused(_) => is_late,
                Outcome::Open | Outcome::Unknown(_) => false,
            };
            is_answer && attempt.node == node && attempt.operation == self.operation
        })
    }

    fn of(&self, operation: usize) -> impl Iterator<Item = &Attempt> {
        let attempts = self.all.iter();
        attempts.filter(move |attempt| attempt.operation == operation)
    }

    fn add_outcome(&mut self, number: u64, outcome: Outcome) {
        let count = self.all.len();
        let Some(attempt) = self.all.iter_mut().find(|known| known.number == number) else {
            return;
        };
        if matches!(attempt.outcome, Outcome::Succeeded | Outcome::Refused(_)) {
            return;
        }

        let is_success = outcome == Outcome::Succeeded && attempt.operation == self.operation;
        attempt.outcome = outcome;
        if is_success && self.first_success.is_none() {
            // The system is working now, so retry on the other nodes immediately.
            self.first_success = Some(count);
            self.due.clear();
        }
    }
}

impl Observer for Attempts {
    fn event(&mut self, event: &Event) {
        let Some(name) = event.name.strip_prefix(OBSERVATION) else {
            return;
        };
        let number = call_number(event);
        let error = || match event.field("error") {
            Some(Value::Str(text)) => text.to_string(),
            other => other.map_or_else(String::new, Value::to_string),
        };

        match (name, self.calling) {
            ("Called", Some((operation, node))) => self.all.push(Attempt {
                number,
                operation,
                node,
                outcome: Outcome::Open,
            }),
            ("Returned", _) => self.add_outcome(number, Outcome::Succeeded),
            ("Failed", _) => self.add_outcome(number, Outcome::Refused(error())),
            ("Unknown", _) => self.add_outcome(number, Outcome::Unknown(error())),
            _ => {}
        }
    }
}

/// Why an operation is not done.
#[derive(Clone, Copy, Debug)]
pub(super) enum Missing {
    /// No call has succeeded.
    Success,
    /// This node accepts calls, but has not answered.
    Answer(NodeId),
}

impl StablePhase<'_> {
    /// Calls the current operation on every node that is due. Returns false if the execution has
    /// run out of call numbers.
    pub(super) fn make_due_calls(&mut self, round: usize) -> Result<bool, Failure> {
        let operation = self.attempts.operation;

        // A short phase must make the same calls as the start of a full one.
        let full_limit = self.execution.expected_rounds().saturating_mul(PATIENCE);
        let longest_delay = full_limit.div_ceil(CALLS_WITH_LONGEST_DELAY);

        for node in self.serving_nodes()? {
            let (due, delay) = self.attempts.due.get(&node).copied().unwrap_or((0, 1));
            if round < due || self.attempts.has_answered(node) {
                continue;
            }

            let next = (round + delay, longest_delay.min(2 * delay));
            self.attempts.due.insert(node, next);

            self.read_before_write(node)?;
            if !self.call(operation, node)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Reads every key first, because the write could mask a lost value.
    fn read_before_write(&mut self, node: NodeId) -> Result<(), Failure> {
        let (execution, attempts) = (&*self.execution, &self.attempts);
        let mut positions = execution.stable_operations.iter().copied();
        let Some(read) = positions.find(|known| is_read(&execution.operations()[*known])) else {
            return Ok(());
        };

        let has_read = attempts
            .of(read)
            .any(|attempt| attempt.outcome == Outcome::Succeeded);
        let has_calls_left = attempts.of(attempts.operation).count() < MAX_WRITES_WITH_READS;
        if read != attempts.operation && !has_read && has_calls_left {
            self.call(read, node)?;
        }
        Ok(())
    }

    /// Calls an operation if the node accepts it. A read is issued for every value of its first
    /// argument, usually the key. Returns false if the execution has run out of call numbers.
    fn call(&mut self, operation: usize, node: NodeId) -> Result<bool, Failure> {
        let declared = &self.execution.operations()[operation];
        let keys = match declared.chosen_arguments().next() {
            Some((.., Domain::OneOf(values))) if is_read(declared) => values.len().min(MAX_KEYS),
            _ => 1,
        };

        for key in 0..keys {
            // The system would pass the call to another node, which may be cut off.
            if !self.accepts(node, operation) {
                break;
            }

            self.attempts.calling = Some((operation, node));
            let has_effect = self.apply(call(operation, node, key))?;
            self.attempts.calling = None;
            if !has_effect {
                return Ok(false);
            }
            self.deliver_messages()?;
        }
        Ok(true)
    }

    fn accepts(&self, node: NodeId, operation: usize) -> bool {
        let name = &self.execution.operations()[operation].name;
        self.execution.system.accepts_call(node, name)
    }

    /// Lists the reachable nodes that accept the current operation and should serve it.
    fn serving_nodes(&mut self) -> Result<Vec<NodeId>, Failure> {
        let mut nodes = self.reachable_nodes();
        nodes.retain(|node| self.accepts(*node, self.attempts.operation));

        if !nodes.is_empty()
            && let Some(model) = self.execution.checked_model_mut()
        {
            model.retain_serving(&mut nodes)?;
        }
        Ok(nodes)
    }

    pub(super) fn missing_call(&mut self) -> Result<Option<Missing>, Failure> {
        if self.attempts.first_success.is_none() {
            // The spec may say that no reachable node must serve clients.
            let mut nodes = self.reachable_nodes();
            if let Some(model) = self.execution.checked_model_mut() {
                model.retain_serving(&mut nodes)?;
            }
            return Ok((!nodes.is_empty()).then_some(Missing::Success));
        }

        // Only the spec knows which nodes must serve clients. A removed member need not answer.
        if self.execution.has_spec && self.execution.checked_model().is_none() {
            return Ok(None);
        }

        let status = self.execution.system.status();
        let mut nodes = self.serving_nodes()?;
        nodes.retain(|node| !status.refusing.contains(node) && !status.new_nodes.contains(node));

        let silent = nodes
            .into_iter()
            .find(|node| !self.attempts.has_answered(*node));
        Ok(silent.map(Missing::Answer))
    }

    /// Returns the failure after the last round. `wait` describes how the cluster ran.
    pub(super) fn explain_missing_call(&self, missing: Missing, wait: &str) -> Failure {
        let name = &self.execution.operations()[self.attempts.operation].name;
        let mut attempts = Vec::from_iter(self.attempts.of(self.attempts.operation));

        let (detail, mut reason) = match missing {
            Missing::Success if attempts.is_empty() => (
                format!("{NOT_ACCEPTED}{name}"),
                format!("{wait}, but no node accepted a call to {name}\n"),
            ),
            Missing::Success => (
                format!("{NO_SUCCESS}{name} succeeds"),
                format!(
                    "{wait}, but none of {} calls to {name} succeeded\n",
                    attempts.len()
                ),
            ),
            Missing::Answer(node) => {
                attempts.retain(|attempt| attempt.node == node);
                (
                    format!("{NOT_SERVED}{name}"),
                    format!("{wait}, and {name} succeeded on another node, but not on {node}\n"),
                )
            }
        };

        match attempts.last().map(|last| (last.node, &last.outcome)) {
            Some((node, Outcome::Refused(error) | Outcome::Unknown(error))) => {
                let error = one_line(error);
                reason += &format!(
                    "the last call received an error from {node}: {}\n",
                    shorten(&error)
                );
            }
            Some((node, _)) => reason += &format!("the last call received no reply from {node}\n"),
            None => {}
        }

        reason += match missing {
            Missing::Success => {
                "help: if the operation need not succeed, list other operations in `stable_calls`"
            }
            Missing::Answer(_) => {
                "help: if only some nodes serve the operation, report the other nodes' errors as \
                 definite failures"
            }
        };
        Failure::of_liveness(&detail, reason)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_write_is_an_operation_that_is_always_possible() {
        let fresh = |name| Operation::new(name).with("value", Domain::Fresh);
        let operations = [
            Operation::new("get"),
            fresh("turned_off").with_weight(0),
            fresh("replace").with("revision", Domain::result("put", "")),
            Operation::new("acquire"),
            fresh("put"),
            fresh("append"),
        ];

        let found = [4, 6].map(|count| find_write(&operations[..count]));
        assert_eq!(found, [None, Some(4)]);
    }
}
