//! Learns which optional parts of a request make it fail.
//!
//! An imported API has parameters whose valid values nobody has described, such as `region=a`, and
//! fields that are optional only on paper. A few of them make most requests fail.
//!
//! This only affects which requests are drawn. A stored request keeps its meaning.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use modelfuzz_core::operation::{Operations, OptionalPart};
use modelfuzz_core::schedule::Call;
use modelfuzz_core::trace::{Event, OBSERVATION, call_number};

/// The number of failures without a success after which a decision is avoided.
const MIN_FAILURES: usize = 4;

/// The outcomes of one operation's calls, by the decisions in their requests.
#[derive(Debug, Default)]
struct Outcomes {
    succeeded: BTreeSet<OptionalPart>,
    failures: BTreeMap<OptionalPart, usize>,
}

/// The outcomes of the requests that a search has drawn.
#[derive(Clone, Debug, Default)]
pub(super) struct Refusals {
    /// The outcomes by operation. All schedulers of a search share them.
    outcomes: Rc<RefCell<BTreeMap<usize, Outcomes>>>,
    /// The call that is about to begin.
    pub next_call: Option<Call>,
    /// The calls without an outcome, by number.
    open: BTreeMap<u64, Call>,
}

impl Refusals {
    /// Prepares an execution.
    pub fn begin(&mut self) {
        self.next_call = None;
        self.open.clear();
    }

    /// Records a call's invocation or outcome. Returns the call if the event is its outcome.
    pub fn observe(&mut self, event: &Event, operations: &Operations) -> Option<Call> {
        match event.name.strip_prefix(OBSERVATION)? {
            "Called" => {
                self.open.insert(call_number(event), self.next_call.take()?);
                None
            }
            name @ ("Returned" | "Failed" | "Unknown") => {
                let call = self.open.remove(&call_number(event))?;
                self.add_outcome(call, name == "Returned", operations);
                Some(call)
            }
            _ => None,
        }
    }

    fn add_outcome(&self, call: Call, is_success: bool, operations: &Operations) {
        let position = usize::from(call.operation);
        let Some((bytes, grammar)) = operations[position].grammar() else {
            return;
        };

        let mut all = self.outcomes.borrow_mut();
        let outcomes = all.entry(position).or_default();
        for part in grammar.optional_parts(call.argument(&bytes)) {
            if is_success {
                outcomes.succeeded.insert(part);
            } else {
                *outcomes.failures.entry(part).or_default() += 1;
            }
        }
    }

    /// Lists the decisions with which an operation has always failed, although it has succeeded with
    /// their opposites.
    pub fn avoided(&self, position: usize) -> BTreeSet<OptionalPart> {
        let mut avoided = BTreeSet::new();
        let all = self.outcomes.borrow();
        let Some(Outcomes {
            succeeded,
            failures,
        }) = all.get(&position)
        else {
            return avoided;
        };

        for (part, count) in failures {
            let opposite = OptionalPart {
                is_included: !part.is_included,
                ..*part
            };
            if *count >= MIN_FAILURES && !succeeded.contains(part) && succeeded.contains(&opposite)
            {
                avoided.insert(*part);
            }
        }
        avoided
    }
}
