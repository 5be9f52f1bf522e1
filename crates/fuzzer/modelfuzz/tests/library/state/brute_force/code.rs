//! An implementation of a [`Protocol`], which may have a bug, and a random schedule for it.

use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IteratorRandom;

use super::protocol::{KINDS, Kind, MODES, NODES, Network, Protocol, Rule, random_kind};

/// A message's kind, and its sender's counter.
pub type Packet = (Kind, i64);

/// What a node has done with a timeout, a call or a message.
#[derive(Clone, Debug, Default)]
pub struct Report {
    pub node: usize,
    /// The message and its sender.
    pub input: Option<(Packet, usize)>,
    pub count: i64,
    pub mode: i64,
    /// A broadcast counts once.
    pub sent: Vec<Packet>,
    pub is_call: bool,
    /// Whether the last of these messages is an old one, for which the node has taken no step.
    pub has_resend: bool,
}

#[derive(Default)]
struct Node {
    count: i64,
    mode: i64,
    /// The messages that it has sent to itself or buffered.
    held: Vec<Kind>,
    outbox: Vec<Packet>,
    /// All that it has sent.
    sent: Vec<Packet>,
    /// What the steps of other nodes have sent to it, and it has not handled.
    unhandled: Vec<Packet>,
}

/// Changes how the code behaves, without changing the spec.
pub fn mutate(code: &mut Protocol, rng: &mut StdRng) {
    let position = rng.random_range(0..code.rules.len());
    let rule = &mut code.rules[position];

    match rng.random_range(0..if code.has_clients { 14 } else { 9 }) {
        9..12 => code.handles_resends = true,
        12.. => {
            for rule in &mut code.rules {
                rule.is_request = false;
            }
        }
        0 => rule.mode = (rule.mode + 1) % MODES,
        1 => rule.next_mode = (rule.next_mode + 1) % MODES,
        2 => rule.increment = (rule.increment + 1) % 3,
        3 => rule.sends = random_kind(0.3, rng),
        4 => rule.receives = random_kind(0.3, rng),
        5 => code.buffered = random_kind(1.0, rng),
        6 => code.unsent = random_kind(1.0, rng),
        7 => code.rules.retain(|rule| rule.receives != Some(0)),
        _ => {
            for rule in &mut code.rules {
                rule.receives = rule.receives.filter(|kind| *kind != KINDS.len() - 1);
            }
        }
    }
}

pub fn receivers(network: Network, sender: usize) -> Vec<usize> {
    let count = if network.has_receivers() {
        1
    } else {
        NODES - 1
    };
    (1..=count)
        .map(|offset| (sender + offset) % NODES)
        .collect()
}

/// Runs a random schedule. Messages arrive in any order, or never.
pub fn run(code: &Protocol, rng: &mut StdRng) -> Vec<Report> {
    let mut nodes: [Node; NODES] = Default::default();
    let mut in_flight = Vec::new();

    let mut reports = Vec::new();
    for _ in 0..rng.random_range(4..16) {
        let (mut index, mut input) = (rng.random_range(0..NODES), None);
        if !in_flight.is_empty() && rng.random_bool(0.6) {
            let (packet, from, to) = in_flight.remove(rng.random_range(0..in_flight.len()));
            (index, input) = (to, Some((packet, from)));
        }

        if code.is_faulty(index) {
            for to in receivers(code.network, index) {
                let lie = (rng.random_range(0..KINDS.len()), rng.random_range(0..3));
                in_flight.push((lie, index, to));
            }
            continue;
        }

        let node = &mut nodes[index];
        let is_call = code.has_clients && input.is_none() && rng.random_bool(0.5);
        let mut sent = node.react(code, input.map(|(packet, _)| packet), is_call, rng);

        // No step can send a message with an earlier count.
        let old = node.sent.iter().filter(|(_, count)| *count < node.count);
        let old = old.filter(|packet| !sent.contains(packet));
        let resend = (code.has_clients && rng.random_bool(0.5)).then(|| old.copied().choose(rng));
        let (resend, count, mode) = (resend.flatten(), node.count, node.mode);
        node.sent.extend(&sent);

        for to in receivers(code.network, index) {
            nodes[to].unhandled.extend(&sent);
            in_flight.extend(
                sent.iter()
                    .chain(&resend)
                    .map(|packet| (*packet, index, to)),
            );
        }
        sent.extend(resend);

        reports.push(Report {
            node: index,
            input,
            count,
            mode,
            sent,
            is_call,
            has_resend: resend.is_some(),
        });
    }
    reports
}

impl Node {
    /// Handles the input if a rule can, and takes a few more steps. Returns the messages to send.
    fn react(
        &mut self,
        code: &Protocol,
        packet: Option<Packet>,
        mut is_call: bool,
        rng: &mut StdRng,
    ) -> Vec<Packet> {
        let input = packet.map(|(kind, _)| kind);
        let copy = self.unhandled.iter().position(|it| Some(*it) == packet);
        let is_extra = code.has_clients && code.network.is_bag() && copy.is_none();

        if input.is_some() && input == code.buffered {
            self.held.extend(input);
        } else if input.is_some() && (!is_extra || code.handles_resends) {
            let handlers = code.rules.iter().filter(|rule| {
                rule.mode == self.mode && rule.receives == input && !rule.is_request
            });
            if let Some(rule) = handlers.choose(rng) {
                copy.map(|position| self.unhandled.remove(position));
                self.take(code, rule, input.is_some());
            }
        }

        for _ in 0..rng.random_range(0..2) + usize::from(input.is_none()) {
            let enabled = code.rules.iter().filter(|rule| {
                rule.mode == self.mode
                    && (is_call || !rule.is_request)
                    && rule.receives.is_none_or(|kind| self.held.contains(&kind))
            });
            if let Some(rule) = enabled.choose(rng) {
                is_call &= !rule.is_request;
                if let Some(position) = self
                    .held
                    .iter()
                    .position(|kind| Some(*kind) == rule.receives)
                {
                    self.held.remove(position);
                }
                self.take(code, rule, input.is_some());
            }
        }

        let released = match code.network {
            Network::BagWithOutbox if rng.random_bool(0.3) => 0,
            Network::BagWithQueue => rng.random_range(0..=self.outbox.len()),
            _ => self.outbox.len(),
        };
        self.outbox.drain(..released).collect()
    }

    fn take(&mut self, code: &Protocol, rule: &Rule, is_reply: bool) {
        if let Some(kind) = rule.sends {
            if rule.is_loopback || code.network == Network::BroadcastToAll {
                self.held.push(kind);
            }
            if !rule.is_loopback && (is_reply || code.unsent != Some(kind)) {
                self.outbox.push((kind, self.count));
            }
        }

        self.count += rule.increment;
        self.mode = rule.next_mode;
    }
}
