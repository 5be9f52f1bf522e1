//! Schedules in rounds: one node acts, and a group of nodes exchanges the resulting messages.
//!
//! For example, `n1` times out, and three messages pass between `n1` and `n3`. This round elects
//! `n1`, but ends before `n1` can commit anything. Many consensus bugs need a few interrupted
//! rounds with different majorities, which independent choices rarely produce. See Drăgoi, Enea,
//! Ozkan, Majumdar and Niksic: "Testing Consensus Implementations Using Communication Closure"
//! (OOPSLA 2020).

mod settings;
#[cfg(test)]
mod tests;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::{Choice, ChoiceKind, LinkRef, NodeRef, Rng};
use modelfuzz_core::system::{Pending, PendingLinks, System};

use super::{Kinds, Scheduler, one_of};
use settings::{Crashes, Settings};

/// The percentage of rounds in which a node that acts again is given a new group.
const REGROUP_PERCENT: u8 = 25;

/// The percentage of groups that are the smallest quorum, unless the group must have all nodes.
const MAJORITY_PERCENT: u8 = 80;

/// The percentage of timeouts that fire twice, because the node may have missed a term.
const SECOND_TIMEOUT_PERCENT: u8 = 15;

/// The percentage of timeouts that hit the whole group if nodes may be faulty. Such protocols change their view only
/// after a quorum has timed out.
const GROUP_TIMEOUT_PERCENT: u8 = 50;

/// The limit for a [long first round](Settings::has_long_start). Some systems are never quiet.
const LONG_DELIVERIES_PER_PEER: usize = 16;

const MAX_COUNT: usize = Choice::MAX_COUNT as usize;

/// A scheduler that works in rounds.
#[derive(Clone, Debug)]
pub struct Rounds {
    nodes: u8,
    has_faulty_nodes: bool,
    kinds: Kinds,
    settings: Settings,
    round: Round,
    /// The most recent acting node other than the current one.
    previous: Option<NodeId>,
    /// The next choices, in reverse order.
    rest: Vec<Choice>,
    links: PendingLinks,
}

#[derive(Clone, Debug, Default)]
struct Round {
    /// The nodes that can talk to each other. The first node acts.
    group: Vec<NodeId>,
    old_messages: OldMessages,
    /// The number of the last message before the round.
    last_old: u64,
    /// The links within the group whose messages wait for a later round.
    stopped: Vec<(NodeId, NodeId)>,
    deliveries_left: usize,
}

/// How to handle messages from earlier rounds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum OldMessages {
    #[default]
    Deliver,
    Drop,
    /// New messages overtake old ones, which remain for a later round.
    Overtake,
}

impl OldMessages {
    const ALL: [OldMessages; 3] = [
        OldMessages::Deliver,
        OldMessages::Drop,
        OldMessages::Overtake,
    ];
}

impl Round {
    /// Returns the number of nodes in the group that do not act.
    fn peers(&self) -> usize {
        self.group.len() - 1
    }

    /// Returns the number of messages at the head of a link that the round does not deliver.
    fn skipped(&self, link: &Pending) -> usize {
        if self.old_messages == OldMessages::Deliver {
            return 0;
        }
        link.messages
            .iter()
            .take_while(|number| **number <= self.last_old)
            .count()
    }

    /// Returns the link within the group that has the oldest message to deliver.
    fn next_link<'a>(&self, pending: &'a [Pending]) -> Option<&'a Pending> {
        if self.deliveries_left == 0 {
            return None;
        }

        let links = pending
            .iter()
            .filter(|link| self.group.contains(&link.from) && self.group.contains(&link.to))
            .filter(|link| !self.stopped.contains(&(link.from, link.to)))
            .filter_map(|link| Some((link, link.messages.get(self.skipped(link))?)));
        let (oldest, _) = links.min_by_key(|(_, number)| **number)?;
        Some(oldest)
    }
}

impl Rounds {
    /// Creates a scheduler that draws these choice kinds.
    pub fn new(nodes: u8, kinds: &Kinds) -> Rounds {
        Rounds {
            nodes,
            has_faulty_nodes: false,
            kinds: kinds.clone(),
            settings: Settings::default(),
            round: Round::default(),
            previous: None,
            rest: Vec::new(),
            links: PendingLinks::default(),
        }
    }

    /// Adapts the rounds to a protocol that tolerates faulty nodes, if there are any.
    #[must_use]
    pub fn with_faulty_nodes(self, faulty: &[NodeId]) -> Rounds {
        Rounds {
            has_faulty_nodes: !faulty.is_empty(),
            ..self
        }
    }

    fn start_round(&mut self, pending: &[Pending], rng: &mut Rng) {
        let is_first = self.round.group.is_empty();
        let is_new_node = is_first || !rng.percent(self.settings.stay_percent);
        if is_new_node {
            self.change_node(rng);
        } else if rng.percent(REGROUP_PERCENT) {
            self.draw_group(self.round.group[0], rng);
        }

        let round = &mut self.round;
        let messages = pending.iter().flat_map(|link| &link.messages);
        round.last_old = messages.copied().max().unwrap_or(0);
        round.old_messages = OldMessages::ALL[rng.weighted(self.settings.old_weights).unwrap_or(0)];
        round.stopped.clear();

        let peers = round.peers();
        self.round.deliveries_left = if is_first && self.settings.has_long_start {
            self.start_election(rng);
            LONG_DELIVERIES_PER_PEER * peers
        } else if is_new_node && rng.percent(self.settings.timeout_percent) {
            self.start_election(rng);

            // An election needs a request and a reply for each peer.
            let limit = self.settings.max_election_deliveries_per_peer;
            rng.within(2 * peers, limit * peers)
        } else {
            let drawn = rng.weighted(self.settings.weights.iter().copied());
            self.act(self.kinds[drawn.expect("`heal` always has a weight")], rng);
            rng.within(0, self.settings.max_deliveries_per_peer * peers)
        };
    }

    /// Draws the next node that acts, and its group.
    fn change_node(&mut self, rng: &mut Rng) {
        let node = match self.previous {
            Some(previous) if rng.percent(self.settings.return_percent) => previous,
            _ => self.random_node(rng),
        };

        let current = self.round.group.first().copied();
        if current != Some(node) {
            self.previous = current;
        }
        self.draw_group(node, rng);
    }

    fn draw_group(&mut self, first: NodeId, rng: &mut Rng) {
        let nodes = usize::from(self.nodes);
        let size = if rng.percent(self.settings.complete_percent) {
            nodes
        } else if rng.percent(MAJORITY_PERCENT) {
            1 + if self.has_faulty_nodes {
                2 * nodes / 3
            } else {
                nodes / 2
            }
        } else {
            rng.within(nodes.min(2), nodes)
        };

        self.round.group.clear();
        self.round.group.push(first);
        while self.round.group.len() < size {
            let node = self.random_node(rng);
            if !self.round.group.contains(&node) {
                self.round.group.push(node);
            }
        }
    }

    fn random_node(&self, rng: &mut Rng) -> NodeId {
        NodeId(rng.below(usize::from(self.nodes)) as u8)
    }

    fn random_node_of_group(&self, rng: &mut Rng) -> NodeId {
        *rng.pick(&self.round.group).expect("a group has nodes")
    }

    /// Adds a choice, or the choices that replace it, before the other waiting choices.
    fn push(&mut self, choice: Choice, rng: &mut Rng) {
        self.kinds.push_reversed(&mut self.rest, choice, rng);
    }

    fn push_crash_and_restart(&mut self, node: NodeId, rng: &mut Rng) {
        self.push(Choice::from_parts(ChoiceKind::Restart, 0, node.0), rng);
        self.push(
            Choice::from_parts(ChoiceKind::Crash, rng.byte(), node.0),
            rng,
        );
    }

    /// Adds the choices that make the acting node a candidate.
    fn start_election(&mut self, rng: &mut Rng) {
        self.act(ChoiceKind::Timeout, rng);
        if self.has_faulty_nodes && rng.percent(GROUP_TIMEOUT_PERCENT) {
            for node in self.round.group.clone().into_iter().skip(1) {
                self.push(Choice::from_parts(ChoiceKind::Timeout, 0, node.0), rng);
            }
        }
        if rng.percent(SECOND_TIMEOUT_PERCENT) {
            self.act(ChoiceKind::Timeout, rng);
        }
        if rng.percent(self.settings.restart_percent) {
            self.push_crash_and_restart(self.round.group[0], rng);
        }
    }

    /// Adds the choices that start a round.
    fn act(&mut self, kind: ChoiceKind, rng: &mut Rng) {
        let (small, forward_percent) = match kind {
            ChoiceKind::Deliver => {
                self.round.old_messages = OldMessages::Deliver;
                return;
            }
            ChoiceKind::Crash => return self.crash(rng),
            ChoiceKind::Call => (
                rng.below(self.settings.max_calls) as u8,
                self.settings.forward_percent,
            ),
            _ => (rng.byte(), 0),
        };

        let node = if rng.percent(forward_percent) {
            self.random_node_of_group(rng)
        } else {
            self.round.group[0]
        };
        self.push(Choice::from_parts(kind, small, node.0), rng);
    }

    fn crash(&mut self, rng: &mut Rng) {
        let nodes = match self.settings.crashes {
            Crashes::AnyNode => vec![one_of([self.round.group[0], self.random_node(rng)], rng)],
            Crashes::OneOfGroup => vec![self.random_node_of_group(rng)],
            Crashes::WholeGroup => self.round.group.clone(),
        };
        for node in nodes {
            self.push_crash_and_restart(node, rng);
        }
    }

    /// Adds the choices that deliver the new messages of a link.
    fn deliver(&mut self, pending: &Pending, rng: &mut Rng) {
        self.round.deliveries_left -= 1;
        if rng.percent(self.settings.faults.crash) {
            self.push_crash_and_restart(pending.to, rng);
        }

        let link = LinkRef::between(pending.from, pending.to);
        let skipped = self.round.skipped(pending);
        if self.round.old_messages == OldMessages::Overtake && (1..=MAX_COUNT).contains(&skipped) {
            self.rest.push(Choice::Deliver { link, count: 1 });
            self.rest.push(Choice::Reorder {
                link,
                depth: skipped as u8,
            });
            return;
        }

        self.deliver_with_faults(pending, pending.messages.len() - skipped, rng);
        for dropped in pending.messages[..skipped].chunks(MAX_COUNT) {
            self.rest.push(Choice::Drop {
                link,
                count: dropped.len() as u8,
            });
        }
    }

    /// Adds a delivery for a link that will have `length` messages.
    fn deliver_with_faults(&mut self, pending: &Pending, length: usize, rng: &mut Rng) {
        let faults = self.settings.faults;
        let link = LinkRef::between(pending.from, pending.to);

        let mut count = MAX_COUNT;
        if rng.percent(faults.partial) {
            count = count.min(rng.within(1, length));
        }

        // A copy goes to the end of its link.
        let has_late_copy = rng.percent(faults.late_duplicate);
        if has_late_copy {
            count = count.min(length);
            self.round.stopped.push((pending.from, pending.to));
        }

        self.rest.push(Choice::Deliver {
            link,
            count: count as u8,
        });
        if has_late_copy || rng.percent(faults.duplicate) {
            self.rest.push(Choice::Duplicate { link });
        }
        if length > 1 && rng.percent(faults.reorder) {
            let depth = rng.within(1, MAX_COUNT.min(length - 1)) as u8;
            self.rest.push(Choice::Reorder { link, depth });
        }
    }
}

impl Scheduler for Rounds {
    fn begin(&mut self, _: usize, _: Option<NodeId>, rng: &mut Rng) {
        self.settings = Settings::draw(&self.kinds, rng);
        self.round = Round::default();
        self.previous = None;

        // A prefix may have left a partition and crashed nodes. Otherwise these choices are skipped.
        self.rest = vec![Choice::Heal];
        for node in 0..self.nodes.div_ceil(2) {
            self.rest.push(Choice::Restart {
                node: NodeRef(node),
            });
        }
    }

    fn next(&mut self, system: &dyn System, rng: &mut Rng) -> Choice {
        if self.rest.is_empty() {
            // The functions below borrow all of `self`, so move the list out.
            let mut links = std::mem::take(&mut self.links);
            let pending = links.read(system);

            while self.rest.is_empty() {
                match self.round.next_link(pending) {
                    Some(link) => self.deliver(link, rng),
                    None => self.start_round(pending, rng),
                }
            }
            self.links = links;
        }

        self.rest.pop().expect("the loop has added a choice")
    }
}
