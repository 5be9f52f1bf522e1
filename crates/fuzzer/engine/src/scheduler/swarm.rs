//! Swarm testing: each phase of an execution uses only some faults and some links.
//!
//! With fixed probabilities, a message rarely waits for long, and a crash soon destroys most rare
//! states. A phase without crashes in which one link is stalled has neither problem. See Groce,
//! Zhang, Eide, Chen and Regehr: "Swarm Testing" (ISSTA 2012).

use super::macros::Macro;
use super::{Kinds, Scheduler, one_of};
use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::{Choice, ChoiceKind, LinkRef, NodeRef, Rng};
use modelfuzz_core::system::{Pending, PendingLinks, System};

/// The weight of deliveries. The weights of the other kinds are random.
const DELIVERY_WEIGHT: u32 = 1500;

/// The base weights of the other kinds, ranging from 25 to 400.
const WEIGHTS: [u32; 9] = [25, 35, 50, 70, 100, 140, 200, 280, 400];

/// The mean number of choices in a phase, including choices with no effect.
const PHASE_LENGTH: usize = 40;

/// The number of draws after which a phase ends because it allows no choice.
const MAX_DRAWS: usize = 20;

/// A scheduler whose probabilities change from time to time.
#[derive(Clone, Debug)]
pub struct Swarm {
    nodes: usize,
    kinds: Kinds,
    phase: Phase,
    /// Whether new phases of this execution only change the links.
    keeps_kinds: bool,
    /// The remaining choices of a macro, in reverse order.
    rest: Vec<Choice>,
    pending: PendingLinks,
}

/// The probabilities during one phase.
#[derive(Clone, Debug, Default)]
struct Phase {
    /// The weight of each supported kind.
    weights: Vec<u32>,
    /// The links, by sender and then by receiver.
    links: Vec<Link>,
    max_deliveries: usize,
    max_calls: usize,
    macro_percent: u8,
}

#[derive(Clone, Copy, Debug)]
struct Link {
    weight: u32,
    /// Whether all other messages overtake the first message.
    holds_first: bool,
}

impl Swarm {
    /// Creates a scheduler that draws these choice kinds.
    pub fn new(nodes: u8, kinds: &Kinds) -> Swarm {
        Swarm {
            nodes: usize::from(nodes),
            kinds: kinds.clone(),
            phase: Phase::default(),
            keeps_kinds: false,
            rest: Vec::new(),
            pending: PendingLinks::default(),
        }
    }

    fn draw_kinds(&mut self, rng: &mut Rng) {
        let phase = &mut self.phase;
        phase.weights.clear();
        for kind in self.kinds.iter() {
            let weight = one_of(WEIGHTS, rng);
            phase.weights.push(match kind {
                ChoiceKind::Deliver => DELIVERY_WEIGHT,
                // Repairs have an effect only after a fault, so they are always on.
                ChoiceKind::Restart | ChoiceKind::Heal => 4 * weight,
                ChoiceKind::Timeout if rng.percent(75) => 2 * weight,
                ChoiceKind::Call if rng.percent(85) => 3 * weight,
                ChoiceKind::Timeout | ChoiceKind::Call => 10,
                _ if self.kinds.is_replacement(*kind) => 0,
                _ if rng.percent(50) => weight,
                _ => 0,
            });
        }

        phase.max_deliveries = one_of([1, 2, 8], rng);
        phase.max_calls = one_of([1, 2, 8], rng);
        phase.macro_percent = one_of([0, 0, 5, 20], rng);
    }

    fn draw_links(&mut self, rng: &mut Rng) {
        // A phase stops no link, some random links, or the links of one node.
        let (stopped_percent, stopped_node) = match rng.below(4) {
            0 => (0, None),
            1 => (30, None),
            _ => (0, Some(rng.below(self.nodes))),
        };
        let may_hold = self.kinds.contains(&ChoiceKind::Reorder) && rng.percent(25);

        self.phase.links.clear();
        for from in 0..self.nodes {
            for to in 0..self.nodes {
                let is_stopped = rng.percent(stopped_percent)
                    || stopped_node.is_some_and(|node| node == from || node == to);
                self.phase.links.push(Link {
                    weight: if is_stopped { 0 } else { 1 << rng.below(3) },
                    holds_first: may_hold && rng.percent(30),
                });
            }
        }
    }

    /// Draws the next choices into `self.rest`. A delivery adds none if all links are stalled.
    fn draw(&mut self, system: &dyn System, rng: &mut Rng) {
        if rng.percent(self.phase.macro_percent) {
            self.rest.extend(Macro::draw(rng).into_iter().rev());
            return;
        }

        let drawn = rng.weighted(self.phase.weights.iter().copied());
        let kind = self.kinds[drawn.expect("`heal` always has a weight")];
        let choice = match kind {
            ChoiceKind::Deliver => {
                let mut pending = std::mem::take(&mut self.pending);
                self.draw_delivery(pending.read(system), rng);
                self.pending = pending;
                return;
            }
            ChoiceKind::Call => {
                let count = rng.within(1, self.phase.max_calls) as u8;
                Choice::calls(NodeRef(rng.byte()), count)
            }
            _ => Choice::random(kind, rng),
        };
        self.kinds.push_reversed(&mut self.rest, choice, rng);
    }

    fn draw_delivery(&mut self, pending: &[Pending], rng: &mut Rng) {
        let count = rng.within(1, self.phase.max_deliveries) as u8;

        // A system that does not list its messages may still have some.
        if pending.is_empty() {
            let link = LinkRef::random(rng);
            self.rest.push(Choice::Deliver { link, count });
            return;
        }

        let settings =
            |link: &Pending| self.phase.links[link.from.index() * self.nodes + link.to.index()];
        let weights = pending.iter().map(|link| {
            let Link {
                weight,
                holds_first,
            } = settings(link);
            if holds_first && link.messages.len() < 2 {
                0
            } else {
                weight
            }
        });
        let Some(index) = rng.weighted(weights) else {
            return;
        };

        let link = LinkRef::between(pending[index].from, pending[index].to);
        if settings(&pending[index]).holds_first {
            self.rest.push(Choice::Deliver { link, count: 1 });
            self.rest.push(Choice::Reorder { link, depth: 1 });
        } else {
            self.rest.push(Choice::Deliver { link, count });
        }
    }
}

impl Scheduler for Swarm {
    fn begin(&mut self, _: usize, _: Option<NodeId>, rng: &mut Rng) {
        self.rest.clear();
        self.keeps_kinds = rng.percent(50);
        self.draw_kinds(rng);
        self.draw_links(rng);
    }

    fn next(&mut self, system: &dyn System, rng: &mut Rng) -> Choice {
        if rng.below(PHASE_LENGTH) == 0 {
            self.draw_links(rng);
            if !self.keeps_kinds {
                self.draw_kinds(rng);
            }
        }

        loop {
            for _ in 0..MAX_DRAWS {
                if let Some(choice) = self.rest.pop() {
                    return choice;
                }
                self.draw(system, rng);
            }
            self.draw_links(rng);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scheduler::toy::pending;

    #[test]
    fn a_fault_is_off_in_about_half_of_the_phases() {
        let mut swarm = Swarm::new(3, &Kinds::default());
        let mut rng = Rng::new(1);

        let crash = swarm
            .kinds
            .iter()
            .position(|kind| *kind == ChoiceKind::Crash);
        let mut without_crashes = 0;
        for _ in 0..200 {
            swarm.begin(0, None, &mut rng);
            without_crashes += usize::from(swarm.phase.weights[crash.unwrap()] == 0);
        }
        assert!((70..130).contains(&without_crashes), "{without_crashes}");
    }

    #[test]
    fn stopped_links_and_held_messages_are_not_delivered() {
        let mut swarm = Swarm::new(2, &Kinds::default());
        let mut rng = Rng::new(1);
        let link = |weight, holds_first| Link {
            weight,
            holds_first,
        };
        swarm.phase.links = vec![
            link(0, false),
            link(0, false),
            link(1, true),
            link(0, false),
        ];

        swarm.draw_delivery(&pending(&[(0, 1, &[1]), (1, 0, &[2])]), &mut rng);
        assert_eq!(swarm.rest, []);

        swarm.draw_delivery(&pending(&[(0, 1, &[1]), (1, 0, &[2, 3])]), &mut rng);
        let choices: Vec<String> = swarm.rest.iter().rev().map(Choice::to_string).collect();
        assert_eq!(choices, ["reorder n2->n1 1", "deliver n2->n1 1"]);
    }
}
