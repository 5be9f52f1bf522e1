//! Records the [calls](super::calls) that the stable phase makes while it waits for an operation.

use std::collections::BTreeMap;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::trace::{Event, OBSERVATION, Value, call_number};

use crate::observer::Observer;

/// The calls of one wait, with their outcomes.
#[derive(Debug, Default)]
pub(super) struct Attempts {
    /// The position of the operation that must succeed now.
    pub operation: usize,
    /// The operation, the node and the key of the choice that is being applied.
    pub calling: Option<(usize, NodeId, usize)>,
    pub all: Vec<Attempt>,
    /// The length of `all` at the first success of the operation.
    pub first_success: Option<usize>,
    /// Whether a node has refused the operation as it refuses any repetition of it.
    pub is_refused_as_usual: bool,
    /// The calls that have returned since they were last [examined](super::StablePhase::examine_results).
    pub returned: Vec<u64>,
    /// Whether a refusal is no answer, because every node of a healthy cluster serves the operation.
    pub must_all_serve: bool,
    /// The round in which each node's next call is due, and the delay after that call.
    pub due: BTreeMap<NodeId, (usize, usize)>,
}

#[derive(Debug)]
pub(super) struct Attempt {
    pub number: u64,
    pub operation: usize,
    pub node: NodeId,
    /// The index of the first argument's value.
    pub key: usize,
    pub outcome: Outcome,
    /// The reply, if it is an expected error that a healthy cluster does not give.
    pub unusual_error: Option<String>,
}

impl Attempt {
    pub fn error(&self) -> Option<&str> {
        match &self.outcome {
            Outcome::Refused(error) | Outcome::Unknown(error) => Some(error),
            Outcome::Open | Outcome::Succeeded => None,
        }
    }
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Outcome {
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

    /// Returns whether some node has replied as a healthy one would.
    pub fn is_served(&self) -> bool {
        self.first_success.is_some() || self.is_refused_as_usual
    }

    /// Returns whether a node has served the operation, or refused it after another node served it.
    pub fn has_answered(&self, node: NodeId) -> bool {
        self.answers().any(|attempt| attempt.node == node)
    }

    /// Lists the calls of the operation that succeeded, or that were refused after one had.
    pub fn answers(&self) -> impl Iterator<Item = &Attempt> {
        self.all
            .iter()
            .enumerate()
            .filter_map(|(position, attempt)| {
                let is_late = self.first_success.is_some_and(|first| position >= first);
                let is_answer = match attempt.outcome {
                    Outcome::Succeeded => true,
                    Outcome::Refused(_) => is_late && !self.must_all_serve,
                    Outcome::Open | Outcome::Unknown(_) => false,
                };
                (is_answer && attempt.operation == self.operation).then_some(attempt)
            })
    }

    pub fn of(&self, operation: usize) -> impl Iterator<Item = &Attempt> {
        let attempts = self.all.iter();
        attempts.filter(move |attempt| attempt.operation == operation)
    }

    /// Lists the calls that should have provided what is missing.
    pub fn lacking(&self, missing: Missing) -> impl Iterator<Item = &Attempt> {
        self.of(self.operation)
            .filter(move |attempt| match missing {
                Missing::Success => true,
                Missing::Answer(node) => attempt.node == node,
                Missing::Key(key) => attempt.key == key,
            })
    }

    pub fn add_outcome(&mut self, number: u64, outcome: Outcome) {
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
            ("Called", Some((operation, node, key))) => self.all.push(Attempt {
                number,
                operation,
                node,
                key,
                outcome: Outcome::Open,
                unusual_error: None,
            }),
            ("Returned", _) => self.returned.push(number),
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
    /// No node has answered for the key with this index.
    Key(usize),
}
