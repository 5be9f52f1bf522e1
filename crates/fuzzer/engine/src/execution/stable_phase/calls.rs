//! Stable-phase calls: a write and a read must succeed on every reachable node.
//!
//! Many systems serve clients only on some nodes, so a node may refuse a call as long as another
//! node serves the operation, unless every healthy server serves it. It must not leave the call unanswered.
//! Every key must be readable, and an error that a healthy cluster gives too is never blamed.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::operation::{Domain, Operation};
use modelfuzz_core::schedule::{Call, Choice, NodeRef};
use modelfuzz_core::system::HealthyErrors;
use modelfuzz_core::trace::Value;
use modelfuzz_core::{Profile, Runtime, TargetError};
use modelfuzz_tla::shorten;

use super::attempts::{Attempt, Missing, Outcome};
use super::{PATIENCE, StablePhase};
use crate::execution::Execution;
use crate::failure::stable_calls::{NO_SUCCESS, NOT_ACCEPTED, NOT_SERVED, UNREADABLE};
use crate::failure::{Failure, one_line};

/// The names of the operations that count as reads.
const READS: [&str; 2] = ["get", "read"];

/// The maximum number of keys that a node reads.
const MAX_KEYS: usize = 8;

/// How many write attempts are preceded by reading every key.
const MAX_WRITES_WITH_READS: usize = 4;

/// A node's retry delay doubles until only this many more calls fit in the wait.
const CALLS_WITH_LONGEST_DELAY: usize = 8;

impl Execution {
    /// Returns whether the stable phase calls an operation for each key. A server's reads may have any name.
    fn is_read(&self, operation: &Operation) -> bool {
        let first = operation.chosen_arguments().next();
        let has_key = first.is_some_and(|(_, name, _)| name == "key");

        is_named_read(operation)
            || self.runtime == Runtime::Processes && has_key && self.shows_data(operation)
    }

    /// Returns whether the API spec constrains the result of an operation that writes no new value.
    fn shows_data(&self, operation: &Operation) -> bool {
        let mut checks = self.calls.iter();
        checks.any(|it| it.monitor.restricts_result(&operation.name))
            && !operation.has_fresh_argument()
    }

    /// Returns the values of a read's first argument, which is usually the key.
    fn keys_of(&self, position: usize) -> &[Value] {
        let operation = &self.operations()[position];
        match operation.chosen_arguments().next() {
            Some((.., Domain::OneOf(values))) if self.is_read(operation) => {
                &values[..values.len().min(MAX_KEYS)]
            }
            _ => &[],
        }
    }

    /// Lists a write and a read of a server, each unless the stable phase calls one. An empty `stable_calls`
    /// has turned these calls off on purpose.
    pub(crate) fn omitted_stable_calls(&self) -> Vec<&Operation> {
        let is_turned_off = self.profile.liveness.calls == Some(Vec::new());
        if self.runtime != Runtime::Processes || is_turned_off {
            return Vec::new();
        }

        let operations = self.operations();
        let stable = Vec::from_iter(self.stable_operations.iter().map(|it| &operations[*it]));
        let mut possible = operations.iter().filter(|operation| {
            operation.weight > 0 && !operation.needs_result() && !operation.has_session()
        });

        // A write may wait for ever for a lock that an open transaction holds.
        let mut omitted = Vec::new();
        let has_sessions = operations.iter().any(Operation::has_session);
        if !has_sessions && !stable.iter().any(|it| it.has_fresh_argument()) {
            omitted.extend(possible.clone().find(|it| it.has_fresh_argument()));
        }

        // The availability check makes the compared reads.
        let has_read = stable
            .iter()
            .any(|it| self.is_read(it) || self.shows_data(it));
        if !has_read && !self.profile.liveness.has_conditions {
            omitted.extend(possible.find(|it| self.is_read(it)));
        }
        omitted
    }

    /// Lists the operations that the stable phase needs, but whose trial calls never succeeded, or never
    /// matched a part of their filter.
    pub(crate) fn doubtful_operations(&mut self) -> Vec<String> {
        let Some(processes) = self.system.processes() else {
            return Vec::new();
        };

        let mut names = Vec::new();
        for &position in &self.stable_operations {
            let name = &self.profile.operations[position].name;
            let has_no_result = matches!(processes.healthy_results(name), Some([]));
            if has_no_result || processes.doubtful_filter(name).is_some() {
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
    runtime: Runtime,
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

        // Nothing else would notice a server that stops answering.
        if positions.is_empty() && runtime == Runtime::Processes && !profile.liveness.has_conditions
        {
            positions.extend(find_checked(profile));
        }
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
        .position(|operation| is_named_read(operation) && !operation.needs_result())
}

/// Returns the position of the first operation that the API spec checks, and that is always possible.
fn find_checked(profile: &Profile) -> Option<usize> {
    let api = profile.api.as_ref()?;
    profile.operations.iter().position(|operation| {
        let is_checked = !api.unchecked.contains(&*operation.name);
        is_checked && operation.weight > 0 && !operation.needs_result() && !operation.has_session()
    })
}

fn is_named_read(operation: &Operation) -> bool {
    READS.contains(&operation.name.as_ref())
}

/// Builds a call whose first argument takes the value at index `first`.
pub(super) fn call(operation: usize, node: NodeId, first: usize) -> Choice {
    Choice::Call {
        node: NodeRef::to(node),
        call: with_key(operation, first),
    }
}

fn with_key(operation: usize, key: usize) -> Call {
    let mut call = Call::of(operation);
    call.arguments[0] = key as u8;
    call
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
            if round < due || self.attempts.has_answered(node) && self.unread_key().is_none() {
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
        let Some(read) = positions.find(|known| execution.is_read(&execution.operations()[*known]))
        else {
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
        let keys = self.execution.keys_of(operation).len().max(1);

        for key in 0..keys {
            // The system would pass the call to another node, which may be cut off.
            if !self.accepts(node, operation) {
                break;
            }

            self.attempts.calling = Some((operation, node, key));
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

    pub(super) fn healthy_errors(&mut self, key: usize) -> HealthyErrors {
        let call = with_key(self.attempts.operation, key);
        let processes = self.execution.system.processes();
        processes.map_or_else(HealthyErrors::default, |it| it.healthy_errors(call))
    }

    /// Returns whether a call got the error with which a healthy node refuses to repeat it.
    fn is_refused_as_usual(&mut self) -> bool {
        let attempts = self.attempts.of(self.attempts.operation);
        let errors = Vec::from_iter(attempts.filter_map(Attempt::error).map(str::to_owned));
        if errors.is_empty() {
            return false;
        }

        let healthy = self.healthy_errors(0);
        errors.iter().any(|it| healthy.refuses_repetition_with(it))
    }

    /// Returns whether a node has refused the operation, although none has a reason to.
    fn must_all_serve(&mut self) -> bool {
        let mut attempts = self.attempts.of(self.attempts.operation);
        let is_refused = attempts.any(|it| matches!(it.outcome, Outcome::Refused(_)));
        drop(attempts);

        if !is_refused || !self.outage.is_empty() {
            return false;
        }

        let processes = self.execution.system.processes();
        if processes.is_none_or(|it| it.may_have_new_roles()) {
            return false;
        }

        let keys = self.execution.keys_of(self.attempts.operation).len().max(1);
        (0..keys).all(|key| self.healthy_errors(key).is_served_by_all)
    }

    /// Returns a key that no node has answered for. The key may be on a node that an outage keeps down, and some
    /// systems report missing data with an error.
    fn unread_key(&mut self) -> Option<usize> {
        if !self.outage.is_empty() {
            return None;
        }

        let keys = self.execution.keys_of(self.attempts.operation).len();
        (0..keys).find(|key| {
            let is_read = self.attempts.answers().any(|attempt| attempt.key == *key);
            !is_read && !self.healthy_errors(*key).fails_at_first
        })
    }

    pub(super) fn missing_call(&mut self) -> Result<Option<Missing>, Failure> {
        if self.attempts.first_success.is_none() {
            self.attempts.is_refused_as_usual = self.is_refused_as_usual();
            if self.attempts.is_refused_as_usual {
                return Ok(None);
            }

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

        if nodes.is_empty() {
            return Ok(None);
        }

        self.attempts.must_all_serve = self.must_all_serve();
        nodes.retain(|node| !self.attempts.has_answered(*node));
        Ok(match nodes.first() {
            Some(silent) => Some(Missing::Answer(*silent)),
            None => self.unread_key().map(Missing::Key),
        })
    }

    /// Returns the failure after the last round. `wait` describes how the cluster ran.
    pub(super) fn explain_missing_call(&self, missing: Missing, wait: &str) -> Failure {
        let name = &self.execution.operations()[self.attempts.operation].name;
        let attempts = Vec::from_iter(self.attempts.lacking(missing));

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
            Missing::Answer(node) => (
                format!("{NOT_SERVED}{name}"),
                format!("{wait}, and {name} succeeded on another node, but not on {node}\n"),
            ),
            Missing::Key(key) => {
                let key = &self.execution.keys_of(self.attempts.operation)[key];
                (
                    format!("{UNREADABLE}{name}"),
                    format!("{wait}, and {name} succeeded for another key, but not for {key}\n"),
                )
            }
        };

        // A backup's refusal says less than what has become of the primary's call.
        let accepted = attempts
            .iter()
            .rfind(|it| !matches!(it.outcome, Outcome::Refused(_)));
        let last = accepted
            .filter(|_| matches!(missing, Missing::Success))
            .or(attempts.last());
        match last.map(|last| (last.node, &last.outcome)) {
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
            Missing::Answer(_) | Missing::Key(_) if self.attempts.must_all_serve => {
                "help: without faults, no node refuses this call; if one may do so for ever, waive \
                 `availability/NODE`"
            }
            Missing::Answer(_) => {
                "help: if only some nodes serve the operation, report the other nodes' errors as \
                 definite failures"
            }
            Missing::Key(_) => {
                "help: if this is a legitimate reply, report it as a result or as a definite failure"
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
