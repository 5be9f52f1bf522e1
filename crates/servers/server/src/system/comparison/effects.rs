//! Finds out whether the compared reads show what an operation does.
//!
//! A `delete` with a misspelt key succeeds, and no comparison fails, although the server may lose every deletion.
//! Some calls are therefore also made in a copy of the cluster, whose answers must then differ from those of a
//! second copy. This only affects the evidence, and never an execution.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::Call;
use modelfuzz_core::trace::Trace;

use super::answers::Answers;
use crate::system::healthy_calls::{Response, call_and_wait};
use crate::system::{Servers, obligations};
use crate::workload::client::Answer;

/// All calls of an operation are tried until it has had this many, or this many successes without an effect. Later
/// ones are tried ever more rarely. A call that fails costs less, and some operations rarely succeed.
const FIRST_CALLS: usize = 200;
const FIRST_SUCCESSES: usize = 20;

/// What a run knows about the effects of its operations.
#[derive(Debug, Default)]
pub(in crate::system) struct Effects {
    /// The operations that have changed a compared answer.
    pub shown: BTreeSet<String>,
    /// The counts of each other operation.
    counts: BTreeMap<String, Counts>,
}

#[derive(Debug, Default)]
struct Counts {
    calls: usize,
    /// The number of tried calls that have succeeded.
    successes: usize,
}

impl Effects {
    /// Counts a call, and returns whether to try it.
    fn is_due(&mut self, operation: &str) -> bool {
        if self.shown.contains(operation) {
            return false;
        }

        let counts = self.counts_of(operation);
        counts.calls += 1;

        let is_early = counts.calls <= FIRST_CALLS && counts.successes < FIRST_SUCCESSES;
        is_early || counts.calls.isqrt().pow(2) == counts.calls
    }

    fn counts_of(&mut self, operation: &str) -> &mut Counts {
        self.counts.entry(operation.to_owned()).or_default()
    }
}

impl Servers {
    /// Tries a call that the schedule is about to make, unless its operation is known to have an effect.
    pub(in crate::system) fn look_for_effect(
        &mut self,
        node: NodeId,
        call: Call,
    ) -> io::Result<()> {
        let plans = self.file.plans.clone();
        let Some(position) = plans.operations.position_of(call) else {
            return Ok(());
        };

        let (operation, plan) = (&plans.operations[position], &plans.calls[position]);
        let is_needed =
            plan.reads.is_empty() && obligations::needs_effect(&self.file, operation, plan);
        if self.control.is_some() || !is_needed || !self.effects.is_due(&plan.name) {
            return Ok(());
        }

        // An import has hundreds of waivers, so only a call that is due looks through them.
        if self.file.waives(&obligations::effect(&plan.name)) {
            return Ok(());
        }

        let mut with_call = self.cluster.copy()?;
        let call = Call { count: 1, ..call };
        let response = call_and_wait(&mut with_call, node, call, self.file.round());
        if let Response::Error(_) | Response::None = response {
            return Ok(());
        }

        self.effects.counts_of(&plan.name).successes += 1;

        // The call may take effect after its reply, and keys may expire meanwhile in both copies.
        let trace = &mut Trace::new();
        with_call.operate(self.file.round(), trace);
        let mut without_call = self.cluster.copy()?;
        without_call.operate(with_call.now() - without_call.now(), trace);

        let reads = with_call.clients.reads();
        let (start, file) = (&mut self.start, &self.file);
        let after = Answers::collect(&mut with_call, start, file, &reads, trace)?;
        let before = Answers::collect(&mut without_call, start, file, &reads, trace)?;

        for node in before.responsive() {
            for index in 0..reads.len() {
                let answers = [before.get(node, index), after.get(node, index)];
                let is_telling = |it: &Answer| {
                    matches!(
                        it,
                        Answer::Result(_) | Answer::Refused(_) | Answer::Unserved(_)
                    )
                };

                if answers.iter().all(is_telling) && answers[0] != answers[1] {
                    self.effects.shown.insert(plan.name.clone());
                }
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns how many of 400 calls are tried, if none has an effect.
    fn tries(do_calls_succeed: bool) -> usize {
        let mut effects = Effects::default();
        let mut tries = 0;

        for _ in 0..400 {
            if effects.is_due("write") {
                tries += 1;
                effects.counts_of("write").successes += usize::from(do_calls_succeed);
            }
        }
        tries
    }

    #[test]
    fn an_operation_that_rarely_succeeds_is_tried_for_longer() {
        // The later tries are at 5² to 20², and at 15² to 20².
        assert_eq!(tries(true), FIRST_SUCCESSES + 16);
        assert_eq!(tries(false), FIRST_CALLS + 6);
    }
}
