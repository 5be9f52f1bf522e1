//! Decides conformance by exhaustive search, as "What conformance means" in the book defines it.
//!
//! It shares nothing with the matcher or the evaluator. A node can use only what was delivered to it, so
//! each node's reports are checked on their own, once it is decided which resends have no step.

use std::collections::BTreeSet;

use super::code::{Packet, Report};
use super::protocol::{KINDS, Kind, NODES, Network, Protocol, Rule};

/// Stands for any staged messages that no report sends. This keeps the number of states finite.
const NEVER_SENT: Packet = (usize::MAX, -1);

/// A node that holds this many copies of a message has enough for any generated schedule.
const MAX_HELD: u8 = 8;

#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct State {
    count: i64,
    mode: i64,
    /// How many messages of each kind the node may handle at any time.
    held: [u8; KINDS.len()],
    outbox: Vec<Packet>,
    /// Whether a step has handled the report's input.
    has_handled: bool,
    /// Whether a step has changed a field that had its reported value, or has put a message into the outbox
    /// that the code does not send in this report.
    has_strayed: bool,
    /// What the steps have added to the message variable since the last report.
    sent: Vec<Packet>,
    /// The elements of the set that the spec has sent, but the code has not.
    unsent: BTreeSet<Packet>,
    /// The inputs that the node has used up, among those that were resent.
    used: Vec<Packet>,
    /// Whether a request action has taken the report's call.
    has_request: bool,
}

/// One report, with the messages that its node sends in other reports.
struct Goal<'a> {
    protocol: &'a Protocol,
    report: &'a Report,
    sent_before: &'a [Packet],
    sent_ever: &'a [Packet],
    /// How many copies of the input the spec has sent so far, if the code ever sends more.
    copies: Option<usize>,
}

/// A message, as the positions of its report and within that.
type Position = (usize, usize);

/// Returns whether some behaviour of the spec explains the reports, with a step for every message but the
/// resends that the code has marked.
pub fn conforms(protocol: &Protocol, reports: &[Report]) -> bool {
    let marked = reports
        .iter()
        .enumerate()
        .filter(|(_, it)| it.has_resend && protocol.network.is_bag());
    let marked = Vec::from_iter(marked.map(|(at, report)| (at, report.sent.len() - 1)));
    conforms_without(protocol, reports, &marked)
}

/// Like [`conforms`], but any message that its node has sent before may do without a step.
pub fn conforms_with_any_resends(protocol: &Protocol, reports: &[Report]) -> bool {
    let (mut seen, mut repeated) = (BTreeSet::new(), Vec::new());
    for (at, report) in reports
        .iter()
        .enumerate()
        .filter(|_| protocol.network.is_bag())
    {
        for (index, packet) in report.sent.iter().enumerate() {
            if !seen.insert((report.node, *packet)) {
                repeated.push((at, index));
            }
        }
    }

    (0..1_u32 << repeated.len()).any(|subset| {
        let chosen = (0..repeated.len()).filter(|bit| subset & 1 << bit != 0);
        conforms_without(
            protocol,
            reports,
            &Vec::from_iter(chosen.map(|bit| repeated[bit])),
        )
    })
}

/// Returns whether the reports conform if no step sends the `extra` messages.
fn conforms_without(protocol: &Protocol, reports: &[Report], extra: &[Position]) -> bool {
    let mut reports = reports.to_vec();
    let mut resent = Vec::new();
    for (at, index) in extra.iter().rev() {
        resent.push((reports[*at].sent.remove(*index), reports[*at].node));
    }

    (0..NODES).all(|node| {
        let start = Report {
            node,
            ..Report::default()
        };
        let own = Vec::from_iter(reports.iter().enumerate().filter(|(_, it)| it.node == node));
        let sent_ever = &Vec::from_iter(own.iter().flat_map(|(_, report)| report.sent.clone()));

        let (mut states, mut sent) = (BTreeSet::from([State::default()]), 0);
        for (at, report) in [(0, &start)].into_iter().chain(own) {
            let copies = report
                .input
                .filter(|it| resent.contains(it))
                .map(|(packet, from)| {
                    let earlier = reports[..at].iter().filter(|it| it.node == from);
                    earlier
                        .flat_map(|it| &it.sent)
                        .filter(|it| **it == packet)
                        .count()
                });
            let goal = Goal {
                protocol,
                report,
                sent_before: &sent_ever[..sent],
                sent_ever,
                copies,
            };
            states = goal.explain(states);
            sent += report.sent.len();
        }
        !states.is_empty()
    })
}

impl Goal<'_> {
    fn input(&self) -> Option<Kind> {
        self.report.input.map(|((kind, _), _)| kind)
    }

    /// Returns whether the spec still has a copy of the input.
    fn has_copy(&self, state: &State) -> bool {
        let packet = self.report.input.map(|(packet, _)| packet);
        let used = state.used.iter().filter(|it| Some(**it) == packet);
        self.copies.is_none_or(|copies| used.count() < copies)
    }

    /// Returns the states in which the node may be after the report.
    fn explain(&self, before: BTreeSet<State>) -> BTreeSet<State> {
        let is_buffered = self.input().is_some() && self.input() == self.protocol.buffered;

        let mut after = BTreeSet::new();
        for arrival in before {
            let mut first_steps = self.successors(&arrival);
            first_steps.retain(|next| next.has_handled);
            let must_handle =
                !is_buffered && self.fitting(first_steps).iter().any(|it| !it.has_strayed);

            for mut state in self.fitting(vec![arrival]) {
                if must_handle && !state.has_handled {
                    continue;
                }

                let is_used_up = state.has_handled && self.protocol.network.is_bag();
                let is_held = is_buffered && !is_used_up && self.has_copy(&state);
                if let Some(kind) = self.input().filter(|_| is_held) {
                    self.hold(&mut state, kind);
                }
                if let (Some((packet, _)), Some(_)) = (self.report.input, self.copies)
                    && (is_used_up || is_held)
                {
                    state.used.push(packet);
                }

                state
                    .unsent
                    .retain(|packet| !self.report.sent.contains(packet));
                (state.has_handled, state.has_strayed) = (false, false);
                state.has_request = false;
                state.sent.clear();
                after.insert(state);
            }
        }
        after
    }

    /// Returns all states that fit the report, and that steps can reach from these.
    fn fitting(&self, mut open: Vec<State>) -> BTreeSet<State> {
        let mut seen = BTreeSet::new();
        while let Some(mut state) = open.pop() {
            let fits = |len: &usize| is_within(&state.outbox[..*len], self.sent_ever);
            if let Some(len) = (1..=state.outbox.len()).find(|len| !fits(len)) {
                state.outbox.splice(len - 1.., [NEVER_SENT]);
            }

            state.sent.sort_unstable();
            if state.count <= self.report.count
                && is_within(&state.sent, &self.report.sent)
                && seen.insert(state.clone())
            {
                open.extend(self.successors(&state));
            }
        }

        seen.retain(|state| {
            state.count == self.report.count
                && (self.protocol.hides_mode || state.mode == self.report.mode)
                && self.has_sent_all(state)
        });
        seen
    }

    fn has_sent_all(&self, state: &State) -> bool {
        if self.protocol.network.is_bag() {
            return state.sent.len() == self.report.sent.len();
        }
        self.report
            .sent
            .iter()
            .all(|packet| self.is_in_set(state, packet))
    }

    fn is_in_set(&self, state: &State, packet: &Packet) -> bool {
        self.sent_before.contains(packet)
            || state.sent.contains(packet)
            || state.unsent.contains(packet)
    }

    fn successors(&self, state: &State) -> Vec<State> {
        let is_bag = self.protocol.network.is_bag();

        let mut successors = Vec::new();
        for rule in self
            .protocol
            .rules
            .iter()
            .filter(|rule| rule.mode == state.mode)
        {
            if rule.is_request && (!self.report.is_call || state.has_request) {
                continue;
            }
            let Some(kind) = rule.receives else {
                successors.push(self.take(state.clone(), rule));
                continue;
            };

            if self.input() == Some(kind) && !(is_bag && state.has_handled) && self.has_copy(state)
            {
                let next = State {
                    has_handled: true,
                    ..state.clone()
                };
                successors.push(self.take(next, rule));

                // A step that could choose either the input or an older element of a set handles the input.
                if !is_bag && self.protocol.network != Network::TestedBroadcast {
                    continue;
                }
            }
            if state.held[kind] > 0 {
                let mut next = state.clone();
                next.held[kind] -= u8::from(is_bag);
                successors.push(self.take(next, rule));
            }
        }

        if !state.outbox.is_empty() {
            let mut next = state.clone();
            let is_queue = self.protocol.network == Network::BagWithQueue;
            let count = if is_queue { 1 } else { state.outbox.len() };
            next.sent.extend(next.outbox.drain(..count));
            successors.push(next);
        }
        successors
    }

    fn take(&self, mut state: State, rule: &Rule) -> State {
        let network = self.protocol.network;
        if let Some(kind) = rule.sends {
            let packet = (kind, state.count);
            if rule.is_loopback || network == Network::BroadcastToAll {
                self.hold(&mut state, kind);
            }

            if network.has_outbox() {
                state.outbox.push(packet);
                let mut copies = [&state.sent[..], &state.outbox].concat();
                copies.retain(|other| *other == packet);
                state.has_strayed |= !is_within(&copies, &self.report.sent);
            } else if rule.is_loopback || (!network.is_bag() && self.is_in_set(&state, &packet)) {
                // Nothing enters the network.
            } else if self.may_keep(&state, kind) && !self.report.sent.contains(&packet) {
                state.unsent.insert(packet);
            } else {
                state.sent.push(packet);
            }
        }

        // A counter that is too high never comes back, so only the mode needs this test.
        let was_right = !self.protocol.hides_mode && state.mode == self.report.mode;
        state.has_strayed |= was_right && rule.next_mode != state.mode;

        state.has_request |= rule.is_request;
        state.count += rule.increment;
        state.mode = rule.next_mode;
        state
    }

    fn may_keep(&self, state: &State, kind: Kind) -> bool {
        let omits_reply = state.has_handled && self.report.sent.is_empty();
        self.protocol.unsent == Some(kind) && !omits_reply
    }

    fn hold(&self, state: &mut State, kind: Kind) {
        let most = if self.protocol.network.is_bag() {
            MAX_HELD
        } else {
            1
        };
        state.held[kind] = most.min(state.held[kind] + 1);
    }
}

fn is_within(part: &[Packet], whole: &[Packet]) -> bool {
    let copies = |all: &[Packet], one| all.iter().filter(|other| *other == one).count();
    part.iter()
        .all(|packet| copies(part, packet) <= copies(whole, packet))
}
