//! Schedules in rounds: one node acts, and a group of nodes exchanges the resulting messages.
//!
//! For example, `n1` has a timeout, and three messages pass between `n1` and `n3`. This round
//! elects `n1`, but ends before `n1` can commit anything. Many bugs of consensus need a few
//! interrupted rounds with different majorities, which independent choices rarely produce. See
//! Drăgoi, Enea, Ozkan, Majumdar and Niksic: "Testing Consensus Implementations Using Communication
//! Closure" (OOPSLA 2020).

use super::{Chooser, one_of, supported_kinds, variants};
use modelfuzz_adapter::cluster::{Pending, System};
use modelfuzz_adapter::node::NodeId;
use modelfuzz_adapter::schedule::{Choice, Kind, LinkRef, NodeRef, Rng};

/// The percentage of rounds in which a node that acts again gets another group.
const REGROUP_PERCENT: u8 = 25;

/// The percentage of groups that are the smallest majority, unless the group must have all nodes.
const MAJORITY_PERCENT: u8 = 80;

/// The percentage of rounds that begin with a timeout if another node acts.
const TIMEOUT_PERCENT: u8 = 50;

/// The percentage of these timeouts that fire twice, because the node may have missed a term.
const SECOND_TIMEOUT_PERCENT: u8 = 15;

const MAX_COUNT: usize = Choice::MAX_COUNT as usize;

/// A chooser that works in rounds.
#[derive(Clone, Debug)]
pub struct Rounds {
    nodes: u8,
    /// The kinds of choice that the target supports.
    kinds: Vec<Kind>,
    settings: Settings,
    round: Round,
    /// The next choices, in reverse order.
    rest: Vec<Choice>,
}

/// The probabilities during one execution. Each execution draws them again, as in swarm testing.
#[derive(Clone, Debug, Default)]
struct Settings {
    /// The weight with which each supported kind begins a round.
    weights: Vec<u32>,
    /// The weights of [`OldMessages::ALL`].
    old_weights: [u32; 3],
    /// The percentage of rounds in which the same node acts again.
    stay_percent: u8,
    /// The percentage of deliveries that may leave messages in their link.
    partial_percent: u8,
    /// The percentage of groups that have all nodes. In these rounds, outdated nodes catch up.
    complete_percent: u8,
    /// The percentage of deliveries that first duplicate their message.
    duplicate_percent: u8,
    /// The percentage of writes that go to any node of the group. This node may forward the write.
    forward_percent: u8,
    max_deliveries_per_peer: usize,
    /// The same limit for rounds that begin with the timeout of another node.
    max_election_deliveries_per_peer: usize,
    max_writes: usize,
}

#[derive(Clone, Debug, Default)]
struct Round {
    /// The nodes that can talk to each other. The first node acts.
    group: Vec<NodeId>,
    old_messages: OldMessages,
    /// The number of the last message before the round.
    last_old: u64,
    deliveries_left: usize,
}

/// The treatment of messages from earlier rounds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum OldMessages {
    #[default]
    Deliver,
    Drop,
    /// New messages pass the old messages, which stay for a later round.
    Overtake,
}

impl OldMessages {
    const ALL: [OldMessages; 3] = [
        OldMessages::Deliver,
        OldMessages::Drop,
        OldMessages::Overtake,
    ];
}

impl Settings {
    fn draw(kinds: &[Kind], rng: &mut Rng) -> Settings {
        let mut weights = Vec::new();
        for kind in kinds {
            let weight = one_of([5, 10, 20, 40], rng);
            weights.push(match kind {
                Kind::Timeout => weight,
                Kind::Write => 4 * weight,
                Kind::Read if rng.percent(25) => 0,
                Kind::Read => 2 * weight,
                Kind::Deliver => weight / 2,
                Kind::Heal => 1,
                // The groups replace partitions and drops, and each crash includes its restart.
                Kind::Drop | Kind::Partition | Kind::Restart => 0,
                _ if variants::KINDS.contains(kind) => 0,
                _ if rng.percent(50) => 0,
                Kind::Tick => 2 * weight,
                Kind::Crash => weight,
                _ => weight / 2,
            });
        }

        Settings {
            weights,
            old_weights: [2, 3, 2].map(|weight| weight * one_of([0, 1, 4], rng)),
            stay_percent: one_of([20, 35, 50, 70], rng),
            partial_percent: one_of([0, 30, 70], rng),
            complete_percent: one_of([0, 15, 30], rng),
            duplicate_percent: if kinds.contains(&Kind::Duplicate) {
                one_of([0, 0, 5, 25], rng)
            } else {
                0
            },
            forward_percent: one_of([0, 0, 50], rng),
            max_deliveries_per_peer: one_of([3, 3, 5, 8], rng),
            max_election_deliveries_per_peer: one_of([3, 5, 8, 8], rng),
            max_writes: one_of([1, 2, 4, 8], rng),
        }
    }
}

impl Round {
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

        pending
            .iter()
            .filter(|link| self.group.contains(&link.from) && self.group.contains(&link.to))
            .filter(|link| self.skipped(link) < link.messages.len())
            .min_by_key(|link| link.messages[self.skipped(link)])
    }
}

impl Rounds {
    /// Creates a chooser for a target that has these [unused](modelfuzz_adapter::unused) kinds of
    /// choice.
    pub fn new(nodes: u8, unused: &[Kind]) -> Rounds {
        Rounds {
            nodes,
            kinds: supported_kinds(unused),
            settings: Settings::default(),
            round: Round::default(),
            rest: Vec::new(),
        }
    }

    fn start_round(&mut self, pending: &[Pending], rng: &mut Rng) {
        let is_new_node = self.round.group.is_empty() || !rng.percent(self.settings.stay_percent);
        if is_new_node {
            self.draw_group(self.random_node(rng), rng);
        } else if rng.percent(REGROUP_PERCENT) {
            self.draw_group(self.round.group[0], rng);
        }

        let round = &mut self.round;
        let messages = pending.iter().flat_map(|link| &link.messages);
        round.last_old = messages.copied().max().unwrap_or(0);
        round.old_messages = OldMessages::ALL[rng.weighted(self.settings.old_weights).unwrap_or(0)];

        let peers = round.group.len() - 1;
        if is_new_node && rng.percent(TIMEOUT_PERCENT) {
            // An election needs a request and a reply for each peer.
            let limit = self.settings.max_election_deliveries_per_peer;
            round.deliveries_left = rng.within(2 * peers, limit * peers);

            self.act(Kind::Timeout, rng);
            if rng.percent(SECOND_TIMEOUT_PERCENT) {
                self.act(Kind::Timeout, rng);
            }
        } else {
            round.deliveries_left = rng.within(0, self.settings.max_deliveries_per_peer * peers);

            let drawn = rng.weighted(self.settings.weights.iter().copied());
            self.act(self.kinds[drawn.expect("`heal` always has a weight")], rng);
        }
    }

    fn draw_group(&mut self, first: NodeId, rng: &mut Rng) {
        let nodes = usize::from(self.nodes);
        let size = if rng.percent(self.settings.complete_percent) {
            nodes
        } else if rng.percent(MAJORITY_PERCENT) {
            nodes / 2 + 1
        } else {
            rng.within(nodes.min(2), nodes)
        };

        self.round.group = vec![first];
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

    /// Adds the choice that begins a round.
    fn act(&mut self, kind: Kind, rng: &mut Rng) {
        let mut small = rng.byte();
        let mut operand = self.round.group[0].0;
        match kind {
            Kind::Deliver => {
                self.round.old_messages = OldMessages::Deliver;
                return;
            }
            Kind::Crash => {
                if rng.percent(50) {
                    operand = self.random_node(rng).0;
                }
                let restart = Choice::Restart {
                    node: NodeRef(operand),
                };
                variants::push_reversed(&mut self.rest, restart, &self.kinds, rng);
            }
            Kind::Duplicate | Kind::Reorder => operand = rng.byte(),
            Kind::Write => {
                small = rng.below(self.settings.max_writes) as u8;
                if rng.percent(self.settings.forward_percent) {
                    operand = rng.pick(&self.round.group).expect("a group has nodes").0;
                }
            }
            _ => {}
        }
        let choice = Choice::from_parts(kind, small, operand);
        variants::push_reversed(&mut self.rest, choice, &self.kinds, rng);
    }

    /// Adds the choices that deliver the new messages of a link.
    fn deliver(&mut self, pending: &Pending, rng: &mut Rng) {
        self.round.deliveries_left -= 1;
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

        let mut count = MAX_COUNT;
        if rng.percent(self.settings.partial_percent) {
            count = count.min(rng.within(1, pending.messages.len() - skipped));
        }
        self.rest.push(Choice::Deliver {
            link,
            count: count as u8,
        });
        if rng.percent(self.settings.duplicate_percent) {
            self.rest.push(Choice::Duplicate { link });
        }

        for dropped in pending.messages[..skipped].chunks(MAX_COUNT) {
            self.rest.push(Choice::Drop {
                link,
                count: dropped.len() as u8,
            });
        }
    }
}

impl Chooser for Rounds {
    fn begin(&mut self, _: usize, rng: &mut Rng) {
        self.settings = Settings::draw(&self.kinds, rng);
        self.round = Round::default();

        // A prefix may have left a partition and crashed nodes. Otherwise these choices are skipped.
        self.rest = vec![Choice::Heal];
        for node in 0..self.nodes.div_ceil(2) {
            self.rest.push(Choice::Restart {
                node: NodeRef(node),
            });
        }
    }

    fn next(&mut self, system: &dyn System, rng: &mut Rng) -> Choice {
        loop {
            if let Some(choice) = self.rest.pop() {
                return choice;
            }

            let pending = system.pending();
            match self.round.next_link(&pending) {
                Some(link) => self.deliver(link, rng),
                None => self.start_round(&pending, rng),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scheduler::toy::pending;

    /// Returns the next choices of a round of `n1` and `n2` that began after message 3.
    fn deliveries(old_messages: OldMessages) -> Vec<String> {
        let links = pending(&[(0, 1, &[2, 3, 5]), (0, 2, &[1, 4]), (1, 0, &[6])]);
        let mut rounds = Rounds::new(3, &[]);
        rounds.round = Round {
            group: vec![NodeId(0), NodeId(1)],
            old_messages,
            last_old: 3,
            deliveries_left: 1,
        };

        rounds.deliver(rounds.round.next_link(&links).unwrap(), &mut Rng::new(1));
        assert_eq!(rounds.round.next_link(&links), None);
        rounds.rest.iter().rev().map(Choice::to_string).collect()
    }

    #[test]
    fn a_round_delivers_drops_or_overtakes_old_messages_within_its_group() {
        assert_eq!(deliveries(OldMessages::Deliver), ["deliver n1->n2 8"]);
        assert_eq!(
            deliveries(OldMessages::Drop),
            ["drop n1->n2 2", "deliver n1->n2 8"]
        );
        assert_eq!(
            deliveries(OldMessages::Overtake),
            ["reorder n1->n2 2", "deliver n1->n2 1"]
        );
    }

    #[test]
    fn a_round_can_duplicate_its_own_messages_if_the_target_has_duplicates() {
        let links = pending(&[(0, 1, &[1])]);
        let duplicates = |unused: &[Kind]| {
            let mut rng = Rng::new(1);
            let mut rounds = Rounds::new(3, unused);

            let mut count = 0;
            for _ in 0..1000 {
                rounds.begin(0, &mut rng);
                rounds.round.deliveries_left = 1;
                rounds.deliver(&links[0], &mut rng);
                count += usize::from(rounds.rest.last().unwrap().to_string() == "duplicate n1->n2");
            }
            count
        };

        assert!((50..100).contains(&duplicates(&[])));
        assert_eq!(duplicates(&[Kind::Duplicate]), 0);
    }

    #[test]
    fn a_write_goes_to_the_acting_node_or_to_another_node_of_its_group() {
        let mut rng = Rng::new(1);
        let mut rounds = Rounds::new(5, &Kind::OPTIONAL);

        let mut writes = [0; 5];
        for _ in 0..1000 {
            rounds.begin(0, &mut rng);
            rounds.round.group = vec![NodeId(3), NodeId(1)];
            rounds.act(Kind::Write, &mut rng);

            let Some(Choice::Write { node, .. }) = rounds.rest.pop() else {
                panic!("the round must begin with the write");
            };
            writes[usize::from(node.0)] += 1;
        }

        assert!((50..120).contains(&writes[1]), "{writes:?}");
        assert_eq!(writes[1] + writes[3], 1000);
    }

    /// Counts the groups of each size among 1,000 groups in a cluster of five nodes.
    fn group_sizes(complete_percent: u8) -> [usize; 6] {
        let mut rng = Rng::new(1);
        let mut rounds = Rounds::new(5, &[]);
        rounds.settings.complete_percent = complete_percent;

        let mut counts = [0; 6];
        for _ in 0..1000 {
            rounds.draw_group(NodeId(0), &mut rng);
            counts[rounds.round.group.len()] += 1;
        }
        counts
    }

    #[test]
    fn most_groups_are_the_smallest_majority_and_some_plans_have_more_complete_groups() {
        let usual = group_sizes(0);
        assert!(usual[3] > 800 && usual[5] < 100, "{usual:?}");

        let complete = group_sizes(30);
        assert!(complete[3] > 500 && complete[5] > 280, "{complete:?}");
    }
}
