//! Outboxes: variables in which messages wait until a *release* action sends them.
//!
//! The search never reads an outbox, so its data structure does not matter. To see what a step has
//! staged, it takes release steps until the outbox is empty, and then discards them.

use modelfuzz_core::node::NodeId;
use modelfuzz_spec::{Disjunct, Footprint};
use modelfuzz_tla::fast::{FastEvaluator, StateRef, bit};
use modelfuzz_tla::value::Value;
use modelfuzz_tla::{EvalError, State};

use super::arguments::Arguments;
use super::candidate::{Addressee, MAX_SENT, Staged, tick_off};
use super::goal::Goal;
use super::network::Packet;
use super::reported::Outbox;
use super::{Context, Matcher};

/// Returns the variables that start empty, that one action fills, and whose content another one moves to
/// one of the message variables.
pub fn outbox_variables(actions: &[&Disjunct], initial: &State, messages: u64) -> u64 {
    let mut outboxes = 0;
    for (index, value) in initial.values().iter().enumerate() {
        let own = bit(index);
        let writers = actions
            .iter()
            .map(|it| &it.footprint)
            .filter(|it| it.writes() & own != 0);
        let (releases, others): (Vec<_>, Vec<_>) =
            writers.partition(|footprint| releases(footprint, own, messages));

        if own & messages == 0 && is_empty(value) && !releases.is_empty() && !others.is_empty() {
            outboxes |= own;
        }
    }
    outboxes
}

fn releases(action: &Footprint, outbox: u64, messages: u64) -> bool {
    action.writes() & messages != 0
        && action.writes() & outbox & (action.sources(messages) | action.bounds) != 0
        && action.bounds & messages == 0
        && action.open_sets.is_empty()
}

/// A model value may stand for an empty slot.
fn is_empty(value: &Value) -> bool {
    match value {
        Value::Model(_) => true,
        Value::Set(set) => set.is_empty(),
        _ => value
            .range()
            .is_some_and(|parts| parts.iter().all(is_empty)),
    }
}

/// Counts the parts of some variables, and the parts of those.
fn size_of(evaluator: &FastEvaluator, state: StateRef, variables: u64) -> usize {
    let values = evaluator.values(state).iter().enumerate();
    let own = values.filter(|(index, _)| variables & bit(*index) != 0);
    let parts = own.flat_map(|(_, value)| evaluator.parts(*value));
    parts.map(|part| 1 + evaluator.parts(*part).len()).sum()
}

impl Outbox {
    pub fn new(matcher: &Matcher, observed: u64) -> Outbox {
        let (variables, messages) = (matcher.outboxes & !observed, matcher.message_bit());
        let mut outbox = Outbox {
            variables,
            is_dedicated: true,
            ..Outbox::default()
        };

        for (number, action) in matcher.actions.iter().enumerate() {
            let footprint = &action.disjunct.footprint;
            if action.fault.is_none() && releases(footprint, variables, messages) {
                outbox.releases.push(number);
                outbox.reads |= footprint.tested | footprint.sources(messages | variables);
                outbox.unwraps |= footprint.with_fields & messages != 0;
                outbox.rewrites |= footprint.with_new_records & messages != 0;
            } else if (footprint.tested | footprint.sources(!variables)) & variables != 0 {
                outbox.is_dedicated = false;
            }
        }

        // If a spec updates all of a node's variables through one operator, any of them looks like an outbox.
        let changes_state =
            |number: &usize| matcher.actions[*number].writes & observed & !messages != 0;
        if !outbox.is_dedicated && outbox.releases.iter().all(changes_state) {
            return Outbox::default();
        }

        // What such a release sends may depend on when it happens.
        outbox.is_dedicated &= !outbox.rewrites;
        outbox
    }
}

impl Goal<'_> {
    /// Looks into the outbox. `unsent` holds the report's messages that the spec has yet to send.
    pub fn staged(
        &self,
        context: &mut Context<'_>,
        state: StateRef,
        unsent: u128,
    ) -> Result<Staged, EvalError> {
        let mut staged = Staged::default();
        let size = context.evaluator.size();
        let packets = self.outbox(context, state, self.actor)?;

        let (mut left, mut foreseen) = (unsent, u128::MAX);
        for packet in &packets {
            let count = if self.is_sent(context, packet, &mut left) {
                continue;
            } else if tick_off(context, packet, &self.focus.foreseen, &mut foreseen) {
                &mut staged.foreseen
            } else if self.addressee(context, packet) == Addressee::OtherNode {
                &mut staged.surplus
            } else {
                &mut staged.loopback
            };
            *count = count.saturating_add(1);
        }

        context.evaluator.truncate(size);
        staged.is_queued = packets.iter().any(|packet| packet.is_queued);
        staged.expected = unsent & !left;
        Ok(staged)
    }

    /// Lists the messages that one node could release, or all nodes.
    pub fn outbox(
        &self,
        context: &mut Context<'_>,
        mut state: StateRef,
        node: Option<NodeId>,
    ) -> Result<Vec<Packet>, EvalError> {
        let mut packets = Vec::new();
        for _ in 0..MAX_SENT {
            match self.release(context, state, node, &mut packets)? {
                Some(next) => state = next,
                None => break,
            }
        }
        Ok(packets)
    }

    /// Takes one release step, if there is any, and adds what it sends to `packets`.
    fn release(
        &self,
        context: &mut Context<'_>,
        state: StateRef,
        node: Option<NodeId>,
        packets: &mut Vec<Packet>,
    ) -> Result<Option<StateRef>, EvalError> {
        let (matcher, outbox) = (context.matcher, &self.reported.outbox);
        let Some(network) = matcher.network.filter(|_| outbox.variables != 0) else {
            return Ok(None);
        };
        if context.evaluator.changed_variables(context.initial, state) & outbox.variables == 0 {
            return Ok(None);
        }

        for action in outbox
            .releases
            .iter()
            .map(|number| &matcher.actions[*number])
        {
            let mut arguments = Arguments::new(matcher, action, matcher.words.any);
            arguments.pin_first(matcher, action, node);

            for next in context.step(action.disjunct.id, state, &arguments.0)? {
                // An action that only reads and extends a variable may look like a release.
                let size = |state| size_of(context.evaluator, state, outbox.variables);
                if context.evaluator.changed_variables(state, next) & outbox.variables != 0
                    && size(next) <= size(state)
                {
                    packets.extend(network.traffic(context.comparer(), state, next).added);
                    return Ok(Some(next));
                }
            }
        }
        Ok(None)
    }
}
