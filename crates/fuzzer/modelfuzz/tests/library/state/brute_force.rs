//! Compares matching with an exhaustive search, on random specs of two nodes that exchange messages.
//!
//! The reference shares no code with the matcher or the evaluator. Each node reports a counter and hides a
//! mode. Counters only grow, because steps that cancel out within one report are a documented limit.

use std::collections::BTreeSet;

use modelfuzz::Value;
use modelfuzz_core::state::{Message, StateReport, Trigger};
use rand::rngs::StdRng;
use rand::seq::IteratorRandom;
use rand::{Rng, SeedableRng};

use super::reports::{N1, N2, follow, load, state};

/// Where messages wait before they enter the network.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Outbox {
    None,
    /// One step releases all of a node's messages.
    Bag,
    /// One step releases the oldest message.
    Queue,
}

/// An action of either node.
struct Rule {
    receives: Option<i64>,
    mode: i64,
    increment: i64,
    next_mode: i64,
    sends: Option<i64>,
}

/// A message's kind, and its sender's counter.
type Packet = (i64, i64);

#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Node {
    count: i64,
    mode: i64,
    /// The kinds of the messages that were delivered but not handled.
    inbox: Vec<i64>,
    outbox: Vec<Packet>,
    /// The messages that were sent since the last report.
    sent: Vec<Packet>,
}

#[derive(Clone, Debug)]
struct Report {
    node: usize,
    input: Option<Packet>,
    count: i64,
    sent: Vec<Packet>,
}

/// Stands for any staged messages that no report sends.
const NEVER_SENT: Packet = (-1, -1);

struct Protocol {
    rules: Vec<Rule>,
    outbox: Outbox,
}

impl Protocol {
    fn random(outbox: Outbox, rng: &mut StdRng) -> Protocol {
        let kind = |rng: &mut StdRng| rng.random_bool(0.5).then(|| rng.random_range(0..2));
        let rules = (0..8).map(|number| Rule {
            receives: kind(rng),
            mode: rng.random_range(0..3),
            increment: rng.random_range(0..3).max(1 - number),
            next_mode: rng.random_range(0..3),
            sends: kind(rng),
        });
        Protocol {
            rules: rules.collect(),
            outbox,
        }
    }

    fn spec(&self) -> String {
        let (stage, release) = match self.outbox {
            Outbox::None => ("", "FALSE"),
            Outbox::Bag => (
                "@ (+) SetToBag({new})",
                r"y' = y (+) out[i] /\ out' = [out EXCEPT ![i] = <<>>]",
            ),
            Outbox::Queue => (
                "Append(@, new)",
                r"out[i] # <<>> /\ y' = y (+) SetToBag({Head(out[i])}) /\ out' = [out EXCEPT ![i] = Tail(@)]",
            ),
        };
        let mut spec = format!(
            r"VARIABLES mode, out
Init == x = [i \in Node |-> 0] /\ mode = x /\ y = <<>> /\ out = [i \in Node |-> <<>>]
Release(i) == {release} /\ UNCHANGED <<x, mode>>
"
        );

        let mut next = r"Next == \E i \in Node : Release(i)".to_owned();
        for (number, rule) in self.rules.iter().enumerate() {
            spec += &format!("R{number}(i) == {}\n", rule.action(stage));
            next += &format!(r" \/ R{number}(i)");
        }
        spec + &next
    }

    fn successors(&self, node: &Node) -> Vec<Node> {
        let mut successors = Vec::new();
        for rule in self.rules.iter().filter(|rule| rule.mode == node.mode) {
            let mut next = node.clone();
            if let Some(kind) = rule.receives {
                let Some(position) = next.inbox.iter().position(|it| *it == kind) else {
                    continue;
                };
                next.inbox.remove(position);
            }

            (next.count, next.mode) = (node.count + rule.increment, rule.next_mode);
            let target = if self.outbox == Outbox::None {
                &mut next.sent
            } else {
                &mut next.outbox
            };
            target.extend(rule.sends.map(|kind| (kind, node.count)));
            successors.push(next);
        }

        if !node.outbox.is_empty() {
            let mut next = node.clone();
            let count = if self.outbox == Outbox::Queue {
                1
            } else {
                node.outbox.len()
            };
            next.sent.extend(next.outbox.drain(..count));
            successors.push(next);
        }
        successors
    }

    /// Returns the reports of a random behaviour.
    fn walk(&self, rng: &mut StdRng) -> Vec<Report> {
        let mut nodes = [Node::default(), Node::default()];
        let mut in_flight = [Vec::new(), Vec::new()];

        let mut reports = Vec::new();
        for _ in 0..rng.random_range(1..10) {
            let index = rng.random_range(0..2);
            let node = &mut nodes[index];
            let input: Option<Packet> = in_flight[index].pop();
            node.inbox.extend(input.map(|(kind, _)| kind));

            for _ in 0..rng.random_range(1..4) {
                if let Some(next) = self.successors(node).into_iter().choose(rng) {
                    *node = next;
                }
            }

            let sent = std::mem::take(&mut node.sent);
            in_flight[1 - index].extend(&sent);
            reports.push(Report {
                node: index,
                input,
                count: node.count,
                sent,
            });
        }
        reports
    }

    /// Decides by exhaustive search whether some behaviour has these reports.
    fn allows(&self, reports: &[Report]) -> bool {
        (0..2).all(|node| {
            let own = Vec::from_iter(reports.iter().filter(|report| report.node == node));
            let all_sent = Vec::from_iter(own.iter().flat_map(|report| report.sent.clone()));

            let mut states = vec![Node::default()];
            for report in own {
                states = self.explain(states, report, &all_sent);
            }
            !states.is_empty()
        })
    }

    fn explain(&self, mut open: Vec<Node>, report: &Report, all_sent: &[Packet]) -> Vec<Node> {
        for node in &mut open {
            node.inbox.extend(report.input.map(|(kind, _)| kind));
            node.sent.clear();
        }

        let mut seen = BTreeSet::new();
        while let Some(mut node) = open.pop() {
            // This keeps the number of states finite.
            let fits = |len: &usize| is_within(&node.outbox[..*len], all_sent);
            if let Some(len) = (1..=node.outbox.len()).find(|len| !fits(len)) {
                node.outbox.splice(len - 1.., [NEVER_SENT]);
            }

            if node.count <= report.count
                && is_within(&node.sent, &report.sent)
                && seen.insert(node.clone())
            {
                open.extend(self.successors(&node));
            }
        }

        seen.retain(|node| node.count == report.count && node.sent.len() == report.sent.len());
        seen.into_iter().collect()
    }
}

impl Rule {
    /// `stage` adds the message `new` to an outbox, unless it is empty.
    fn action(&self, stage: &str) -> String {
        let mut text = format!(r"mode[i] = {} /\ ", self.mode);
        let (mut network, mut outbox) = ("y".to_owned(), "out".to_owned());

        if let Some(kind) = self.receives {
            text += &format!(r"\E m \in DOMAIN y : m.to = i /\ m.kind = {kind} /\ ");
            network = "(y (-) SetToBag({m}))".to_owned();
        }
        if let Some(kind) = self.sends {
            text += &format!(
                "LET new == [to |-> IF i = n1 THEN n2 ELSE n1, kind |-> {kind}, n |-> x[i]] IN "
            );
            if stage.is_empty() {
                network += " (+) SetToBag({new})";
            } else {
                outbox = format!("[out EXCEPT ![i] = {stage}]");
            }
        }

        let add = |name: &str, amount: i64| match amount {
            0 => format!("UNCHANGED {name}"),
            _ => format!("{name}' = [{name} EXCEPT ![i] = @ + ({amount})]"),
        };
        let (count, mode) = (
            add("x", self.increment),
            add("mode", self.next_mode - self.mode),
        );
        text + &format!(r"y' = {network} /\ out' = {outbox} /\ {count} /\ {mode}")
    }
}

fn is_within(part: &[Packet], whole: &[Packet]) -> bool {
    let copies = |all: &[Packet], one| all.iter().filter(|other| *other == one).count();
    part.iter()
        .all(|packet| copies(part, packet) <= copies(whole, packet))
}

impl Report {
    fn corrupt(&mut self, rng: &mut StdRng) {
        match rng.random_range(0..4) {
            0 | 1 if !self.sent.is_empty() => _ = self.sent.pop(),
            2 => self
                .sent
                .push((rng.random_range(0..2), rng.random_range(0..=self.count))),
            _ => self.count += rng.random_range(1..3),
        }
    }

    fn to_state_report(&self) -> StateReport {
        let (own, other) = [(N1, N2), (N2, N1)][self.node];
        let message = |from, to: modelfuzz::NodeId, (kind, n): Packet| Message {
            from,
            to,
            content: Value::record([("to", to.into()), ("kind", kind.into()), ("n", n.into())]),
        };

        let mut report = state(own, "x", self.count);
        report.sent = self
            .sent
            .iter()
            .map(|it| message(own, other, *it))
            .collect();
        if let Some(input) = self.input {
            report.trigger = Trigger::Received(vec![message(other, own, input)]);
        }
        report
    }
}

fn compare(seeds: u64) {
    let (mut accepted, mut rejected, mut undecided) = (0, 0, 0);
    let mut wrong = Vec::new();

    for seed in 0..seeds {
        let mut rng = StdRng::seed_from_u64(seed);
        let protocol = Protocol::random(
            [Outbox::None, Outbox::Bag, Outbox::Queue][seed as usize % 3],
            &mut rng,
        );
        let mut reports = protocol.walk(&mut rng);
        if seed % 2 == 0 {
            reports
                .last_mut()
                .expect("a walk has a step")
                .corrupt(&mut rng);
        }

        let mut model = load(&protocol.spec(), "", false);
        model.set_message_variable(Some("y"));
        let start = [N1, N2].map(|node| state(node, "x", 0));
        let outcome = follow(
            model,
            start
                .into_iter()
                .chain(reports.iter().map(Report::to_state_report)),
        );

        match (outcome, protocol.allows(&reports)) {
            (Ok(()), true) => accepted += 1,
            (Err(failure), false) if failure.signature.oracle == "conformance" => rejected += 1,
            (Err(failure), _) if failure.is_undecided() => undecided += 1,
            (outcome, _) => wrong.push(format!(
                "seed {seed}: {outcome:?}\n{}\n{reports:?}",
                protocol.spec()
            )),
        }
    }

    let counts = format!(
        "{accepted} accepted, {rejected} rejected, {undecided} undecided, {} wrong",
        wrong.len()
    );
    println!("{counts}");
    assert!(wrong.is_empty(), "{counts}\n{}", wrong.join("\n\n"));
    assert!(rejected > seeds / 5 && undecided < seeds / 10, "{counts}");
}

#[test]
fn matching_agrees_with_brute_force() {
    compare(120);
}

#[test]
#[ignore = "slow"]
fn matching_agrees_with_brute_force_on_many_specs() {
    compare(6_000);
}
