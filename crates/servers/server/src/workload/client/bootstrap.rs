//! Judges the replies to bootstrap steps, and repeats the steps with `after_restart`.
//!
//! A repetition runs in the background, as an operator's script would. The schedule continues in the
//! meantime, so faults can interrupt it, and it can wait for other nodes to restart.

use std::rc::Rc;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::trace::{Fields, Trace, Value};
use modelfuzz_loader::protocol::MILLISECOND;

use super::{Clients, Outcome, Purpose};
use crate::workload::BootstrapStep;

/// The delay before a request is retried.
pub(crate) const RETRY_DELAY: i64 = 500 * MILLISECOND;

/// The step that a restarted node needs next.
#[derive(Clone, Debug)]
pub(super) struct Repetition {
    /// The index in `bootstrap.requests`.
    step: usize,
    /// The earliest time for the next attempt.
    due: i64,
    awaits_reply: bool,
    /// Why the last attempt did not complete the step.
    error: Option<String>,
}

impl Clients {
    /// Saves the selected values if an outcome completes a step, or explains why it does not.
    pub(crate) fn accept(
        &mut self,
        step: &BootstrapStep,
        node: NodeId,
        outcome: Outcome,
    ) -> Result<(), String> {
        let (text, parts) = match outcome {
            Outcome::Success(reply, Value::Record(parts)) => (reply.text, Some(parts)),
            Outcome::Success(..) => unreachable!("the result of a bootstrap step is a record"),
            Outcome::Failed(error) | Outcome::Unknown(error) => (error, None),
        };
        let shown = modelfuzz_tla::shorten(text.trim()).replace('\r', "");

        // The pattern may expect an error, such as `already exists`.
        match &step.until {
            Some(until) if !until.is_match(&text) => {
                return Err(format!("the reply does not match `{until}`: {shown}"));
            }
            None if parts.is_none() => return Err(shown),
            _ => {}
        }

        let parts = parts.unwrap_or_default();
        for (name, _) in &step.plan.steps[0].save {
            if Fields(&parts)
                .get(name)
                .is_none_or(|part| *part == Value::NIL)
            {
                return Err(format!("the reply has no value for `{name}`: {shown}"));
            }
        }
        for (name, part) in parts {
            Rc::make_mut(&mut self.saved).insert(&name, node, part);
        }
        Ok(())
    }

    /// Schedules the steps for a node that is restarting.
    pub(crate) fn begin_repetition(&mut self, node: NodeId) {
        self.repeat_from(0, node);
    }

    fn repeat_from(&mut self, first: usize, node: NodeId) {
        self.repetitions.remove(&node);

        for (index, step) in self.plans.bootstrap.iter().enumerate().skip(first) {
            let is_recipient = step
                .nodes
                .as_ref()
                .is_none_or(|nodes| nodes.contains(&node));
            if step.follows_restart && is_recipient {
                let repetition = Repetition {
                    step: index,
                    due: 0,
                    awaits_reply: false,
                    error: None,
                };
                self.repetitions.insert(node, repetition);
                return;
            }
        }
    }

    /// Returns the time and the node of the next attempt. A node gets none until it listens.
    pub(crate) fn next_repetition(&self) -> Option<(i64, NodeId)> {
        let repetitions = self.repetitions.iter();
        repetitions
            .filter(|(node, repetition)| {
                !repetition.awaits_reply && self.addresses[node.index()].is_some()
            })
            .map(|(node, repetition)| (repetition.due, *node))
            .min()
    }

    /// Sends the requests that are due.
    pub(crate) fn send_repetitions(&mut self, now: i64, trace: &mut Trace) {
        while let Some((_, node)) = self.next_repetition().filter(|(due, _)| *due <= now) {
            let repetition = self.repetition_mut(node);
            repetition.due = now + RETRY_DELAY;
            repetition.awaits_reply = true;

            let step = repetition.step;
            let plan = self.plans.bootstrap[step].plan.clone();
            self.begin(Purpose::Restart, plan, node, Vec::new(), trace);
        }
    }

    pub(super) fn continue_repetition(&mut self, node: NodeId, outcome: Outcome) {
        let repetition = self.repetition_mut(node);
        repetition.awaits_reply = false;

        let step = repetition.step;
        match self.accept(&self.plans.clone().bootstrap[step], node, outcome) {
            Ok(()) => self.repeat_from(step + 1, node),
            Err(error) => self.repetition_mut(node).error = Some(error),
        }
    }

    /// Forgets the steps for a node that has stopped. A late reply must not count for its next start.
    pub(super) fn cancel_repetition(&mut self, node: NodeId) {
        self.repetitions.remove(&node);
        self.tasks
            .retain(|_, task| (task.purpose, task.node) != (Purpose::Restart, node));
    }

    /// Describes the unfinished steps, which may be the reason for a failure.
    pub(crate) fn describe_repetitions(&self) -> Vec<String> {
        let mut notes = Vec::new();
        for (node, repetition) in &self.repetitions {
            let reason = match &repetition.error {
                Some(error) => error,
                None if repetition.awaits_reply => "there is no reply",
                None => continue,
            };

            let request = &self.plans.bootstrap[repetition.step].plan.name;
            notes.push(format!(
                "`{request}` has not succeeded since {node} restarted: {reason}"
            ));
        }
        notes
    }

    fn repetition_mut(&mut self, node: NodeId) -> &mut Repetition {
        self.repetitions
            .get_mut(&node)
            .expect("the node has a step to repeat")
    }
}
