//! Interrupts a scheduler to *release* a message or a fault on the node that has just acted.
//!
//! Many real bugs need something to stay pending while the protocol moves on: an old message arrives just after an
//! election, or a write is still in progress at the next request. A scheduler rarely hits that moment. After a
//! node has acted, the search therefore sometimes does one of two things:
//!
//! - It delivers any message to the node, whether it is in flight, lost or already delivered. With a spec, [`Guide`]
//!   picks the one that is most unusual in the node's state. Otherwise the pick is blind.
//! - It injects one of the target's own faults, which hold back the node's next writes or decisions.

mod guide;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::fault::Fault;
use modelfuzz_core::schedule::{Choice, ChoiceKind, LinkRef, Rng};
use modelfuzz_core::system::{Applied, Pending, PendingLinks};

use crate::execution::Execution;
use crate::features::Reader;
use crate::observer::Observer;
use crate::scheduler::{Kinds, aim_fault, one_of};
use guide::Guide;

/// The percentage of a node's actions after which the search looks at its messages.
const LOOK_PERCENT: u8 = 50;

/// The percentage of these looks that release a message.
const RELEASE_PERCENT: u8 = 20;

/// A message that can be released.
#[derive(Clone, Copy, Debug)]
struct Candidate {
    from: NodeId,
    position: Position,
}

#[derive(Clone, Copy, Debug)]
enum Position {
    /// The message has this number, and is `depth` places behind the head of its link.
    InFlight { depth: u8, number: u64 },
    /// It has left its link, as in [`Choice::Redeliver`].
    Past { age: u8 },
}

/// The messages to one node that the target's links allow the search to release.
struct Candidates<'a> {
    node: NodeId,
    nodes: usize,
    /// The links to the node that have messages.
    inbox: Vec<&'a Pending>,
    can_reorder: bool,
    can_redeliver: bool,
}

impl Candidates<'_> {
    fn draw(&self, rng: &mut Rng) -> Option<Candidate> {
        if self.can_redeliver && rng.percent(70) {
            let from = (self.node.index() + rng.within(1, self.nodes - 1)) % self.nodes;

            // Recent messages are more likely to matter, but some bugs need very old ones.
            let oldest = one_of([4, 12, Choice::MAX_AGE.into()], rng);
            let age = rng.within(1, oldest) as u8;
            return Some(Candidate {
                from: NodeId(from as u8),
                position: Position::Past { age },
            });
        }

        let link = rng.pick(&self.inbox)?;
        let max_depth = if self.can_reorder {
            Choice::MAX_COUNT
        } else {
            0
        };
        let depth = rng.below(link.messages.len().min(usize::from(max_depth) + 1));
        Some(Candidate {
            from: link.from,
            position: Position::InFlight {
                depth: depth as u8,
                number: link.messages[depth],
            },
        })
    }
}

/// Makes the choices that release messages and faults.
#[derive(Debug)]
pub struct Releases {
    guide: Option<Guide>,
    can_reorder: bool,
    /// Each variant of the target's faults, without its node and count.
    faults: Vec<Fault>,
    /// Whether the current execution has releases.
    is_active: bool,
    is_guided: bool,
    /// The percentage of actions in this execution after which the node gets a fault.
    fault_percent: u8,
    /// The node that has acted in the last choice.
    node: Option<NodeId>,
    /// The delivery that completes a release.
    delivery: Option<Choice>,
    links: PendingLinks,
}

impl Releases {
    /// Prepares releases for a target with these kinds of choice.
    pub fn new(kinds: &Kinds, is_guided: bool) -> Releases {
        Releases {
            guide: is_guided.then(Guide::new),
            can_reorder: kinds.contains(&ChoiceKind::Reorder),
            faults: kinds.additional_variants().collect(),
            is_active: false,
            is_guided: false,
            fault_percent: 0,
            node: None,
            delivery: None,
            links: PendingLinks::default(),
        }
    }

    /// Starts an execution. It has releases only if it gets a source of random numbers.
    pub fn begin(&mut self, rng: Option<&mut Rng>, is_guided: bool) {
        self.is_guided = is_guided;
        self.is_active = rng.is_some();
        self.fault_percent = rng.map_or(0, |rng| one_of([0, 5, 15, 15], rng));
        self.node = None;
        self.delivery = None;
    }

    /// Returns the next choice of a release, unless it is the scheduler's turn.
    pub fn next(
        &mut self,
        execution: &Execution,
        reader: &mut Reader,
        rng: &mut Rng,
    ) -> Option<Choice> {
        if !self.is_active || self.delivery.is_some() {
            return self.delivery.take();
        }

        // A system need not resolve the operands of its choices.
        let node = NodeId(self.node.take()?.0 % execution.nodes());

        if !self.faults.is_empty() && rng.percent(self.fault_percent) {
            let fault = self.faults[rng.below(self.faults.len())];
            return Some(aim_fault(fault, execution.text_format().faults, node, rng));
        }
        if !rng.percent(LOOK_PERCENT) {
            return None;
        }

        let links = self.links.read(execution.system());
        let candidates = Candidates {
            node,
            nodes: execution.nodes().into(),
            inbox: links.iter().filter(|link| link.to == node).collect(),
            can_reorder: self.can_reorder,
            can_redeliver: execution.can_redeliver && execution.nodes() > 1,
        };

        let candidate = match self.guide.as_mut().filter(|_| self.is_guided) {
            Some(guide) => guide.pick(&candidates, reader, execution.model_state()?, rng)?,
            None if rng.percent(RELEASE_PERCENT) => candidates.draw(rng)?,
            None => return None,
        };

        let link = LinkRef::between(candidate.from, node);
        let delivery = Choice::Deliver { link, count: 1 };
        match candidate.position {
            Position::Past { age } => Some(Choice::Redeliver { link, age }),
            Position::InFlight { depth: 0, .. } => Some(delivery),
            Position::InFlight { depth, .. } => {
                self.delivery = Some(delivery);
                Some(Choice::Reorder { link, depth })
            }
        }
    }
}

impl Observer for Releases {
    fn watches_messages(&self) -> bool {
        self.is_active && self.is_guided && self.guide.is_some()
    }

    fn choice(&mut self, _: usize, _: Choice, applied: &Applied) {
        let Applied::Done(choice) = *applied else {
            return;
        };

        // After a reordering, a drop or a duplicate, the scheduler needs its next choice to follow at once.
        self.node = match choice {
            Choice::Deliver { link, .. } | Choice::Redeliver { link, .. } => Some(link.to),
            Choice::Exchange { link, turns } if turns.is_multiple_of(2) => Some(link.from),
            Choice::Exchange { link, .. } => Some(link.to),
            Choice::Call { node, .. }
            | Choice::Timeout { node }
            | Choice::Tick { node, .. }
            | Choice::Restart { node } => Some(NodeId(node.0)),
            _ => None,
        };
    }
}
