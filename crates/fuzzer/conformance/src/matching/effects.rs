//! The steps that a state allows, and what they send, for checks and explanations outside the search.

use modelfuzz_core::state::{StateReport, Trigger};
use modelfuzz_tla::EvalError;
use modelfuzz_tla::fast::{StateRef, Word};

use super::network::Packet;
use super::search::Inbox;
use super::search::Search;

/// The maximum number of messages that are listed for each side.
pub const MAX_MESSAGES: usize = 4;

/// The maximum length of a spec value in a diff, in bytes.
pub const MAX_VALUE: usize = 200;

impl Search<'_, '_> {
    /// Lists the messages that are sent or staged in one state, but not sent in an earlier one.
    pub fn sent_between(
        &mut self,
        before: StateRef,
        after: StateRef,
    ) -> Result<Vec<Packet>, EvalError> {
        let Some(network) = self.context.matcher.network else {
            return Ok(Vec::new());
        };

        let mut packets = network
            .traffic(self.context.comparer(), before, after)
            .added;
        packets.extend(self.goal.outbox(self.context, after, self.goal.actor)?);
        Ok(packets)
    }

    pub fn show(&self, message: Word) -> String {
        self.context
            .evaluator
            .value(message)
            .brief(2 * MAX_VALUE)
            .to_string()
    }

    /// Returns the states that the acting node can reach in one step, each with the index of its action.
    /// Only actions that write one of the `variables` are tried.
    pub fn successors(
        &mut self,
        index: usize,
        variables: u64,
    ) -> Result<Vec<(usize, StateRef)>, EvalError> {
        let inbox = self.inbox(index, Inbox::Current);
        let before = self.candidates[index].state;

        let mut successors = Vec::new();
        for (number, action) in self.context.matcher.actions.iter().enumerate() {
            let is_spent = self.context.is_spent();
            if action.writes & variables != 0 && self.allows(index, number) && !is_spent {
                let mut arguments = self.arguments(number, inbox)?;
                self.pin_actor(number, &mut arguments);
                let states = self
                    .context
                    .step(action.disjunct.id, before, &arguments.0)?;
                successors.extend(states.into_iter().map(|state| (number, state)));
            }
        }
        Ok(successors)
    }
}

pub fn describe_trigger(report: &StateReport) -> String {
    let nodes = Vec::from_iter(report.nodes.iter().map(|state| state.node.to_string())).join(", ");
    match &report.trigger {
        Trigger::Received(messages) if !messages.is_empty() => {
            format!(
                "{nodes} received {} from {}",
                messages[0].content, messages[0].from
            )
        }
        Trigger::Restart { .. } => format!("{nodes} restarted"),
        Trigger::Timeout => format!("{nodes} handled a timeout"),
        Trigger::Tick => format!("{nodes} handled a tick"),
        Trigger::Called(call) => {
            let arguments = call
                .arguments
                .iter()
                .map(|(name, value)| format!("{name} = {value}"));
            format!(
                "{nodes} handled the call {}({})",
                call.name(),
                Vec::from_iter(arguments).join(", ")
            )
        }
        _ => format!("{nodes} reported a new state"),
    }
}
