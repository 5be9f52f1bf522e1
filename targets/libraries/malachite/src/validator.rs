//! Connects a `Driver` to the simulated network and clock.

use std::collections::VecDeque;
use std::time::Duration;

use malachite_driver::{Driver, Input, Output};
use malachite_state_machine::state::{RoundValue, Step};
use malachite_types::{NilOrVal, Round, SignedMessage, Timeout, TimeoutKind, Validity, VoteType};
use modelfuzz::arbitrary::{self, Unstructured};
use modelfuzz::{Cluster, Context, Node, NodeId, Value};
use serde::Serialize;

use crate::context::{Chain, HEIGHT, Id, Proposal, Validators, Vote, proposer};
use crate::quint;

/// `MaxRound` in Malachite.cfg. No validator leaves this round.
const LAST_ROUND: u32 = 5;

/// The number of messages on which a forgery may be based.
const RECENT: usize = 8;

/// The spec's names for the values. The last one is invalid.
const VALUES: [&str; 3] = ["v0", "v1", "v2"];
const INVALID: Id = Id(2);

/// What validators broadcast.
#[derive(Clone, Copy, Debug)]
pub enum Message {
    Proposal(Proposal),
    Vote(Vote),
}

/// One validator.
pub struct Validator {
    driver: Driver<Chain>,
    /// For the Quint spec, which delivers a message only once: the inputs so far.
    inputs: Option<Vec<Input<Chain>>>,
}

/// A validator's entries of the spec's variables.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct State {
    round: i64,
    step: &'static str,
    decision: &'static str,
    locked_value: &'static str,
    locked_round: i64,
    valid_value: &'static str,
    valid_round: i64,
}

fn name_of(value: Option<Id>) -> &'static str {
    value.map_or("None", |value| VALUES[usize::from(value.0)])
}

/// Decides whether a forgery changes a field. The minimiser prefers zeros, which change nothing.
fn is_mutated(bytes: &mut Unstructured<'_>) -> arbitrary::Result<bool> {
    Ok(bytes.int_in_range(0..=2)? == 2)
}

fn new_round(round: Round) -> Input<Chain> {
    Input::NewRound(HEIGHT, round, *proposer(round))
}

/// Returns whether the validators have decided the same value, if any.
pub fn agree(cluster: &Cluster<Validator>) -> bool {
    let decisions = Vec::from_iter(cluster.running().filter_map(Validator::decision));
    decisions.windows(2).all(|pair| pair[0] == pair[1])
}

impl Message {
    fn into_input(self) -> Input<Chain> {
        match self {
            Message::Proposal(proposal) => {
                let validity = Validity::from_bool(proposal.value != INVALID);
                Input::Proposal(SignedMessage::new(proposal, ()), validity)
            }
            Message::Vote(vote) => Input::Vote(SignedMessage::new(vote, ())),
        }
    }
}

impl Validator {
    pub(crate) fn start(is_quint: bool, cx: &mut Context<'_, Self>) -> Self {
        let driver = Driver::new(Chain, HEIGHT, Validators, Id(cx.id().0), Default::default());
        let mut validator = Validator {
            driver,
            inputs: is_quint.then(Vec::new),
        };
        if is_quint {
            cx.emit(quint::start(Id(cx.id().0), own_value(cx)));
        }
        validator.process(new_round(Round::ZERO), cx);
        validator
    }

    /// Returns the decided value.
    pub fn decision(&self) -> Option<u8> {
        self.driver.decided_value().map(|(_, value)| value.0)
    }

    /// Signs a recent message as its own, perhaps with another kind, round or value.
    pub(crate) fn forge(
        &self,
        seen: &[Message],
        bytes: &mut Unstructured<'_>,
    ) -> arbitrary::Result<Message> {
        let recent = &seen[seen.len().saturating_sub(RECENT)..];
        let (mut kind, mut round, mut value) = match *bytes.choose(recent)? {
            Message::Proposal(it) => (None, it.round, Some(it.value)),
            Message::Vote(it) => (
                Some(it.kind),
                it.round,
                it.value.map(Some).value_or_default(),
            ),
        };

        if is_mutated(bytes)? {
            kind = *bytes.choose(&[Some(VoteType::Prevote), Some(VoteType::Precommit), None])?;
        }
        if is_mutated(bytes)? {
            round = Round::new(bytes.int_in_range(0..=LAST_ROUND.min(round.as_i64() as u32 + 1))?);
        }
        if is_mutated(bytes)? {
            value = *bytes.choose(&[None, Some(Id(0)), Some(Id(1)), Some(INVALID)])?;
        }

        let src = *self.driver.address();
        Ok(match kind {
            Some(kind) => Message::Vote(Vote {
                kind,
                src,
                round,
                value: value.map_or(NilOrVal::Nil, NilOrVal::Val),
            }),
            None => Message::Proposal(Proposal {
                src,
                round,
                value: value.unwrap_or_default(),
                pol_round: Round::from(i64::from(bytes.int_in_range(-1..=round.as_i64() as i8)?)),
            }),
        })
    }

    /// Gives the driver an input, and then its own messages.
    fn process(&mut self, input: Input<Chain>, cx: &mut Context<'_, Self>) {
        let mut inputs = VecDeque::from([input]);
        while let Some(input) = inputs.pop_front() {
            if let Some(known) = self.inputs.as_mut().filter(|known| !known.contains(&input)) {
                known.push(input.clone());
                for event in quint::input(Id(cx.id().0), &input) {
                    cx.emit(event);
                }
            }

            for output in self.driver.process(input).expect("the input is valid") {
                match output {
                    Output::Propose(proposal) => {
                        inputs.push_back(broadcast(Message::Proposal(proposal), cx))
                    }
                    Output::Vote(vote) => inputs.push_back(broadcast(Message::Vote(vote), cx)),
                    Output::NewRound(_, round) => inputs.push_front(new_round(round)),
                    Output::GetValue(_, round, _) => {
                        inputs.push_back(Input::ProposeValue(round, own_value(cx)));
                    }
                    Output::ScheduleTimeout(timeout) => schedule(timeout, cx),
                    Output::Decide(..) => {}
                }
            }
        }

        if self.inputs.is_some() {
            cx.emit(quint::report(Id(cx.id().0), self.driver.round_state()));
        }
    }
}

fn own_value(cx: &Context<'_, Validator>) -> Id {
    Id((cx.id().0 + u8::from(cx.is_twin())) % 2)
}

fn broadcast(message: Message, cx: &mut Context<'_, Validator>) -> Input<Chain> {
    for peer in cx.peers() {
        cx.send(peer, message);
    }
    message.into_input()
}

fn schedule(timeout: Timeout, cx: &mut Context<'_, Validator>) {
    if (timeout.kind, timeout.round) != (TimeoutKind::Precommit, Round::new(LAST_ROUND)) {
        cx.set_timer(
            Duration::from_secs(1),
            move |validator: &mut Validator, cx| {
                validator.process(Input::TimeoutElapsed(timeout), cx);
            },
        );
    }
}

impl Node for Validator {
    type Message = Message;

    fn receive(&mut self, _from: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        // The layer above the driver discards proposals from anyone but the round's proposer.
        if !matches!(message, Message::Proposal(it) if it.src != *proposer(it.round)) {
            self.process(message.into_input(), cx);
        }
    }

    fn describe(message: &Message) -> Value {
        match *message {
            Message::Proposal(proposal) => Value::record([
                ("type", Value::str("PROPOSAL")),
                ("src", NodeId(proposal.src.0).into()),
                ("round", proposal.round.as_i64().into()),
                ("proposal", Value::str(name_of(Some(proposal.value)))),
                ("validRound", proposal.pol_round.as_i64().into()),
            ]),
            Message::Vote(vote) => {
                let kind = match vote.kind {
                    VoteType::Prevote => "PREVOTE",
                    VoteType::Precommit => "PRECOMMIT",
                };
                Value::record([
                    ("type", Value::str(kind)),
                    ("src", NodeId(vote.src.0).into()),
                    ("round", vote.round.as_i64().into()),
                    (
                        "id",
                        Value::str(name_of(vote.value.map(Some).value_or_default())),
                    ),
                ])
            }
        }
    }

    fn state(&self) -> impl Serialize {
        let state = self.driver.round_state();
        let value = |it: &Option<RoundValue<Id>>| name_of(it.as_ref().map(|it| it.value));
        let round = |it: &Option<RoundValue<Id>>| it.as_ref().map_or(-1, |it| it.round.as_i64());

        self.inputs.is_none().then(|| State {
            round: state.round.as_i64(),
            step: match state.step {
                Step::Unstarted | Step::Propose => "PROPOSE",
                Step::Prevote => "PREVOTE",
                Step::Precommit => "PRECOMMIT",
                Step::Commit => "DECIDED",
            },
            decision: value(&state.decision),
            locked_value: value(&state.locked),
            locked_round: round(&state.locked),
            valid_value: value(&state.valid),
            valid_round: round(&state.valid),
        })
    }
}
