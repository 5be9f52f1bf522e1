//! Moves: the random inputs that an attempt gives to one node.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::fault::{Fault, FaultTable};
use modelfuzz_core::schedule::{Choice, ChoiceKind, LinkRef, NodeRef, Rng};
use modelfuzz_core::system::{PendingLinks, System};

use crate::execution::Execution;
use crate::scheduler::{Factory, Kinds, Scheduler, aim_fault, one_of};

/// An input that keeps its meaning when earlier ones are removed.
#[derive(Clone, Copy, Debug)]
pub enum Move {
    /// Delivers the message with this number, wherever it is on its link.
    Deliver(LinkRef, u64),
    Choose(Choice),
}

#[derive(Clone, Copy, Debug)]
enum Kind {
    Deliver,
    Redeliver,
    Timer,
    Call,
    Outage,
    Fault,
}

/// The weights from which an attempt picks one for each kind of move.
const WEIGHTS: [(Kind, [u32; 4]); 6] = [
    (Kind::Deliver, [1, 4, 8, 8]),
    (Kind::Redeliver, [0, 0, 0, 4]),
    (Kind::Timer, [0, 1, 1, 4]),
    (Kind::Call, [0, 0, 0, 2]),
    (Kind::Outage, [0, 0, 0, 2]),
    (Kind::Fault, [0, 2, 8, 32]),
];

/// Draws moves, and turns them into choices.
pub struct Moves {
    kinds: Kinds,
    table: FaultTable,
    faults: Vec<Fault>,
    /// A scheduler that knows the operations and their arguments.
    caller: Option<Box<dyn Scheduler>>,
    can_redeliver: bool,
    weights: [u32; WEIGHTS.len()],
    links: PendingLinks,
}

impl Moves {
    pub fn new(factory: &Factory, execution: &Execution) -> Moves {
        Moves {
            kinds: factory.kinds().clone(),
            table: execution.text_format().faults,
            faults: factory.kinds().additional_variants().collect(),
            caller: (execution.profile().draws_calls()).then(|| factory.random_scheduler()),
            can_redeliver: execution.can_redeliver,
            weights: Default::default(),
            links: PendingLinks::default(),
        }
    }

    /// Picks the mix of moves for an attempt.
    pub fn begin(&mut self, length: usize, rng: &mut Rng) {
        self.weights = WEIGHTS.map(|(_, weights)| one_of(weights, rng));
        if let Some(caller) = &mut self.caller {
            caller.begin(length, None, rng);
        }
    }

    /// Draws a move for a node, unless the kind that comes up is impossible.
    pub fn draw(&mut self, system: &dyn System, to: NodeId, rng: &mut Rng) -> Option<Move> {
        let kind = match WEIGHTS[rng.weighted(self.weights)?].0 {
            Kind::Deliver => return self.draw_delivery(system, to, rng),
            Kind::Redeliver => {
                let from = NodeId(rng.below(system.nodes().into()) as u8);
                let oldest = one_of([2, 8, Choice::MAX_AGE.into()], rng);
                let (link, age) = (LinkRef::between(from, to), rng.within(1, oldest) as u8);
                let is_possible = self.can_redeliver && from != to;
                return is_possible.then_some(Move::Choose(Choice::Redeliver { link, age }));
            }
            Kind::Call => return self.draw_call(system, to, rng).map(Move::Choose),
            Kind::Fault => return self.draw_fault(to, rng).map(Move::Choose),
            Kind::Timer => one_of([ChoiceKind::Timeout, ChoiceKind::Tick], rng),
            Kind::Outage if system.status().down.contains(&to) => ChoiceKind::Restart,
            Kind::Outage => one_of([ChoiceKind::Crash, ChoiceKind::Heal], rng),
        };

        let choice = Choice::from_parts(kind, rng.byte(), to.0);
        self.kinds.contains(&kind).then_some(Move::Choose(choice))
    }

    fn draw_delivery(&mut self, system: &dyn System, to: NodeId, rng: &mut Rng) -> Option<Move> {
        let inbox = Vec::from_iter(self.links.read(system).iter().filter(|link| link.to == to));
        let link = inbox[rng.weighted(inbox.iter().map(|link| link.messages.len() as u32))?];
        let number = *rng.pick(&link.messages)?;
        Some(Move::Deliver(LinkRef::between(link.from, to), number))
    }

    fn draw_call(&mut self, system: &dyn System, to: NodeId, rng: &mut Rng) -> Option<Choice> {
        let caller = self.caller.as_mut()?;
        (0..64).find_map(|_| match caller.next(system, rng) {
            Choice::Call { mut call, .. } => {
                call.count = 1;
                let node = NodeRef::to(to);
                Some(Choice::Call { node, call })
            }
            _ => None,
        })
    }

    fn draw_fault(&self, to: NodeId, rng: &mut Rng) -> Option<Choice> {
        Some(aim_fault(*rng.pick(&self.faults)?, self.table, to, rng))
    }

    /// Returns the next choice of a move, and whether it completes the move. Returns `None` if its message is gone.
    pub fn next_choice(&mut self, system: &dyn System, step: Move) -> Option<(Choice, bool)> {
        let (link, number) = match step {
            Move::Deliver(link, number) => (link, number),
            Move::Choose(choice) => return Some((choice, true)),
        };

        let mut links = self.links.read(system).iter();
        let pending = links.find(|it| (it.from, it.to) == (link.from, link.to))?;
        let depth = pending.messages.iter().position(|it| *it == number)?;
        let count = depth.clamp(1, Choice::MAX_COUNT.into()) as u8;

        let choice = if depth == 0 {
            Choice::Deliver { link, count }
        } else if depth == usize::from(count) && self.kinds.contains(&ChoiceKind::Reorder) {
            Choice::Reorder { link, depth: count }
        } else if self.kinds.contains(&ChoiceKind::Drop) {
            Choice::Drop { link, count }
        } else {
            Choice::Deliver { link, count }
        };
        Some((choice, depth == 0))
    }
}
