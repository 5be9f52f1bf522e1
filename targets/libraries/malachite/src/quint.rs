//! Tells Malachite's own Quint spec what a validator does.
//!
//! That spec models the driver itself, with queues that the code does not expose. So a validator emits an event for
//! each input, instead of leaving the steps to state matching.

use malachite_driver::Input;
use malachite_state_machine::state::{RoundValue, State, Step};
use malachite_types::{TimeoutKind, VoteType};
use modelfuzz::{Event, Value};

use crate::context::{Chain, Id};

/// The spec's names for n1 to n4, and for the values.
const ADDRESSES: [&str; 4] = ["d", "a", "b", "c"];
const VALUES: [&str; 3] = ["v0", "v1", "invalid"];

/// The spec takes up to this many steps for one input of the driver. Further ones change nothing.
const STEPS_PER_INPUT: usize = 4;

fn address(id: Id) -> Value {
    Value::str(ADDRESSES[usize::from(id.0)])
}

fn name_of(value: Id) -> Value {
    Value::str(VALUES[usize::from(value.0)])
}

fn variant(tag: &'static str, value: Option<Value>) -> Value {
    let value = value.unwrap_or_else(|| Value::from_serde(&[(); 0]));
    Value::record([("tag", Value::str(tag)), ("value", value)])
}

fn value_or_nil(value: Option<Id>) -> Value {
    variant(
        if value.is_some() { "Val" } else { "Nil" },
        value.map(name_of),
    )
}

fn event(name: &'static str, validator: Id) -> Event {
    Event::new(name).with("v", address(validator))
}

/// Returns the event that sets the value that a validator will propose.
pub fn start(validator: Id, value: Id) -> Event {
    event("setNextValueToPropose", validator).with("value", name_of(value))
}

/// Returns the events for one input of the driver.
pub fn input(validator: Id, input: &Input<Chain>) -> Vec<Event> {
    let first = match input {
        Input::Proposal(proposal, _) => {
            let proposal = Value::record([
                ("srcAddress", address(proposal.src)),
                ("height", 0.into()),
                ("round", proposal.round.as_i64().into()),
                ("proposal", name_of(proposal.value)),
                ("validRound", proposal.pol_round.as_i64().into()),
            ]);
            Some(event("deliverProposal", validator).with("p", proposal))
        }
        Input::Vote(vote) => {
            let kind = match vote.kind {
                VoteType::Prevote => "Prevote",
                VoteType::Precommit => "Precommit",
            };
            let vote = Value::record([
                ("voteType", variant(kind, None)),
                ("srcAddress", address(vote.src)),
                ("height", 0.into()),
                ("round", vote.round.as_i64().into()),
                (
                    "valueId",
                    value_or_nil(vote.value.map(Some).value_or_default()),
                ),
            ]);
            Some(event("deliverVote", validator).with("vote", vote))
        }
        Input::TimeoutElapsed(timeout) => {
            let kind = match timeout.kind {
                TimeoutKind::Propose => "ProposeTimeout",
                TimeoutKind::Prevote => "PrevoteTimeout",
                _ => "PrecommitTimeout",
            };
            let event = event("expires", validator).with("timeout", variant(kind, None));
            Some(event.with("round", timeout.round.as_i64()))
        }
        _ => None,
    };

    let steps = std::iter::repeat_n(event("valStep", validator), STEPS_PER_INPUT);
    first.into_iter().chain(steps).collect()
}

/// Returns the event that compares a validator's state with the spec's.
pub fn report(validator: Id, state: &State<Chain>) -> Event {
    let value = |it: &Option<RoundValue<Id>>| value_or_nil(it.as_ref().map(|it| it.value));
    let round = |it: &Option<RoundValue<Id>>| it.as_ref().map_or(-1, |it| it.round.as_i64());
    let step = match state.step {
        Step::Unstarted => "UnstartedStep",
        Step::Propose => "ProposeStep",
        Step::Prevote => "PrevoteStep",
        Step::Precommit => "PrecommitStep",
        Step::Commit => "CommitStep",
    };

    let state = Value::record([
        ("p", address(validator)),
        ("height", 0.into()),
        ("round", state.round.as_i64().into()),
        ("step", variant(step, None)),
        ("lockedRound", round(&state.locked).into()),
        ("lockedValue", value(&state.locked)),
        ("validRound", round(&state.valid).into()),
        ("validValue", value(&state.valid)),
    ]);
    event("reports", validator).with("state", state)
}
