//! The calls of a stored failure, and whether the one that failed succeeds now.

use std::collections::BTreeSet;

use modelfuzz_core::trace::{Event, OBSERVATION, Text, Value, call_number};

use super::StoredFailure;
use modelfuzz_engine::failure::Signature;
use modelfuzz_engine::observer::Observer;

/// A call that a stored schedule made.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RecordedCall<'a> {
    /// The index of its choice.
    pub index: usize,
    /// The number in its events.
    pub number: u64,
    /// The name of its operation.
    pub operation: &'a str,
    /// What had become of it when the schedule ended.
    pub outcome: CallOutcome,
}

/// What has become of a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CallOutcome {
    /// It has no reply.
    Open,
    /// It has failed, or has an unknown outcome.
    Error {
        /// The index of the choice during which the error arrived.
        index: usize,
    },
    /// It has a result.
    Returned {
        /// The index of the choice during which the result arrived.
        index: usize,
    },
}

/// Returns the call whose result was wrong, or that was waiting for a server when it crashed.
pub(super) fn failed_call<'a>(stored: &StoredFailure<'a>) -> Option<RecordedCall<'a>> {
    let signature = Signature::parse(stored.signature)?;
    let last = stored.last_choice?;

    let has_failed = |call: &RecordedCall<'_>| match call.outcome {
        CallOutcome::Returned { index } => index == last && signature.is_about_history(),
        CallOutcome::Error { index } => index == last && signature.is_server_crash(),
        CallOutcome::Open => signature.is_server_crash(),
    };
    stored.calls.iter().copied().rfind(has_failed)
}

/// An observer that looks for a result of a call, or of a later one that asks for the same. Many fixes make a
/// node refuse a call until the faults have healed.
#[derive(Debug)]
pub(super) struct Retries {
    number: u64,
    /// The operation and its arguments, once the call has begun.
    request: Option<Vec<(Text, Value)>>,
    /// The numbers of the call and its retries.
    calls: BTreeSet<u64>,
    pub has_succeeded: bool,
}

impl Retries {
    pub fn of(call: RecordedCall<'_>) -> Retries {
        Retries {
            number: call.number,
            request: None,
            calls: BTreeSet::new(),
            has_succeeded: false,
        }
    }
}

impl Observer for Retries {
    fn event(&mut self, event: &Event) {
        match event.name.strip_prefix(OBSERVATION) {
            Some("Called") => {
                // A write never has the same value twice.
                let mut request = event.fields.to_vec();
                request.retain(|(name, _)| !["call", "node", "value"].contains(&&**name));

                if call_number(event) == self.number {
                    self.request = Some(request.clone());
                }
                if self.request == Some(request) {
                    self.calls.insert(call_number(event));
                }
            }
            Some("Returned") => self.has_succeeded |= self.calls.contains(&call_number(event)),
            _ => {}
        }
    }
}
