//! Moves: the random inputs that an attempt gives to one node.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::fault::{Fault, FaultTable};
use modelfuzz_core::schedule::{Choice, ChoiceKind, LinkRef, NodeRef, Rng};
use modelfuzz_core::system::{PendingLinks, System};
use modelfuzz_core::trace::Value;

use crate::execution::Execution;
use crate::scheduler::{Factory, Kinds, Scheduler, aim_fault, one_of};

/// The number of random faults among which forgeries are sought.
const MAX_PREVIEWS: usize = 2000;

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
    /// Delivers several messages in order, which takes only one choice.
    Flush,
    Redeliver,
    Drop,
    Timer,
    Call,
    Outage,
    Fault,
    /// Sends a faulty node's message that the route has.
    Forgery,
}

/// The weights from which an attempt picks one for each kind of move.
const WEIGHTS: [(Kind, [u32; 4]); 9] = [
    (Kind::Deliver, [1, 4, 8, 8]),
    (Kind::Flush, [0, 0, 2, 8]),
    (Kind::Redeliver, [0, 0, 0, 4]),
    (Kind::Drop, [0, 0, 0, 1]),
    (Kind::Timer, [0, 1, 1, 4]),
    (Kind::Call, [0, 0, 0, 2]),
    (Kind::Outage, [0, 0, 0, 2]),
    (Kind::Fault, [0, 0, 4, 16]),
    (Kind::Forgery, [0, 2, 4, 8]),
];

/// Draws moves, and turns them into choices.
pub struct Moves {
    kinds: Kinds,
    table: FaultTable,
    faults: Vec<Fault>,
    /// A scheduler that knows the operations and their arguments.
    caller: Option<Box<dyn Scheduler>>,
    /// The result of [`Moves::find_forgeries`].
    forgeries: Vec<Fault>,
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
            forgeries: Vec::new(),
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
            Kind::Deliver => {
                let (link, number) = self.draw_message(system, to, rng)?;
                return Some(Move::Deliver(link, number));
            }
            Kind::Flush => {
                let (link, _) = self.draw_message(system, to, rng)?;
                let count = one_of([2, 4, Choice::MAX_COUNT], rng);
                return Some(Move::Choose(Choice::Deliver { link, count }));
            }
            Kind::Drop => {
                let (link, _) = self.draw_message(system, to, rng)?;
                let is_possible = self.kinds.contains(&ChoiceKind::Drop);
                return is_possible.then_some(Move::Choose(Choice::Drop { link, count: 1 }));
            }
            Kind::Redeliver => {
                let from = NodeId(rng.below(system.nodes().into()) as u8);
                let oldest = one_of([2, 8, Choice::MAX_AGE.into()], rng);
                let (link, age) = (LinkRef::between(from, to), rng.within(1, oldest) as u8);
                let is_possible = self.can_redeliver && from != to;
                return is_possible.then_some(Move::Choose(Choice::Redeliver { link, age }));
            }
            Kind::Call => return self.draw_call(system, to, rng).map(Move::Choose),
            Kind::Fault => return self.draw_fault(to, rng).map(Move::Choose),
            Kind::Forgery => {
                let number = to.0.into();
                let fault = Fault {
                    number,
                    ..*rng.pick(&self.forgeries)?
                };
                return Some(Move::Choose(Choice::Fault(fault)));
            }
            Kind::Timer => one_of([ChoiceKind::Timeout, ChoiceKind::Tick], rng),
            Kind::Outage if system.status().down.contains(&to) => ChoiceKind::Restart,
            Kind::Outage => one_of([ChoiceKind::Crash, ChoiceKind::Heal], rng),
        };

        let choice = Choice::from_parts(kind, rng.byte(), to.0);
        self.kinds.contains(&kind).then_some(Move::Choose(choice))
    }

    fn draw_message(
        &mut self,
        system: &dyn System,
        to: NodeId,
        rng: &mut Rng,
    ) -> Option<(LinkRef, u64)> {
        let inbox = Vec::from_iter(self.links.read(system).iter().filter(|link| link.to == to));
        let link = inbox[rng.weighted(inbox.iter().map(|link| link.messages.len() as u32))?];
        let number = *rng.pick(&link.messages)?;
        Some((LinkRef::between(link.from, to), number))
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

    /// Looks for the bytes with which a faulty node now sends each of these messages. Trying them in attempts would be
    /// slow, and a node often heeds only the first of two conflicting messages.
    pub fn find_forgeries(
        &mut self,
        system: &mut dyn System,
        mut wanted: Vec<Value>,
        rng: &mut Rng,
    ) {
        self.forgeries.clear();
        for _ in 0..MAX_PREVIEWS {
            if wanted.is_empty() {
                break;
            }

            let to = NodeId(rng.below(system.nodes().into()) as u8);
            if let Some(choice @ Choice::Fault(fault)) = self.draw_fault(to, rng)
                && let messages = system.preview(choice)
                && let Some(at) = wanted.iter().position(|it| messages.contains(it))
            {
                wanted.swap_remove(at);
                self.forgeries.push(fault);
            }
        }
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
