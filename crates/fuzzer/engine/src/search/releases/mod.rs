//! Interrupts a scheduler to *release* something on the node that has just acted.
//!
//! Many real bugs need something to stay pending while the protocol moves on: an old message arrives just after an
//! election, or a write is still in progress at the next request. A scheduler rarely hits that moment. After a
//! node has acted, the search therefore considers these candidates:
//!
//! - any message to the node, whether it is in flight, lost or already delivered;
//! - the node's timers, which also run the callbacks that most adapters postpone;
//! - the target's own faults, which hold back the node's next writes or decisions.
//!
//! With a spec, [`Guide`] picks the candidate that is most unusual in the node's state. Otherwise the pick is blind.

mod guide;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::{Choice, ChoiceKind, LinkRef, NodeRef, Rng};
use modelfuzz_core::system::{Applied, Movement, Pending, PendingLinks};

use crate::execution::Execution;
use crate::observer::Observer;
use crate::scheduler::{Kinds, one_of};
use guide::Guide;

/// The percentage of a node's actions after which the search looks at the candidates.
const LOOK_PERCENT: u8 = 50;

/// The percentage of these looks that release something.
const RELEASE_PERCENT: u8 = 20;

/// The percentage of candidates that are timers or faults.
const LOCAL_PERCENT: u8 = 25;

/// Something that can be released.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Candidate {
    /// The message with this number, which is `depth` places behind the head of its link.
    InFlight {
        from: NodeId,
        depth: u8,
        number: u64,
    },
    /// A message that has left its link, as in [`Choice::Redeliver`].
    Past { from: NodeId, age: u8 },
    /// A timeout, a tick or a fault, without its node and count.
    Local(Choice),
}

/// Draws the candidates that a target's links and faults allow.
#[derive(Debug)]
struct Candidates {
    nodes: u8,
    local: Vec<Choice>,
    /// The greatest depth at which a message can overtake the others.
    max_depth: usize,
    can_redeliver: bool,
    /// The links to the current node that have messages.
    inbox: Vec<Pending>,
}

impl Candidates {
    fn draw(&self, node: NodeId, rng: &mut Rng) -> Option<Candidate> {
        if rng.percent(LOCAL_PERCENT) {
            return rng.pick(&self.local).copied().map(Candidate::Local);
        }

        if self.can_redeliver && rng.percent(70) {
            let others = usize::from(self.nodes) - 1;
            let from = NodeId(((node.index() + 1 + rng.below(others)) % (others + 1)) as u8);

            // Recent messages are more likely to matter, but some bugs need very old ones.
            let oldest = one_of([4, 12, Choice::MAX_AGE.into()], rng);
            let age = rng.within(1, oldest) as u8;
            return Some(Candidate::Past { from, age });
        }

        let link = rng.pick(&self.inbox)?;
        let depth = rng.below(link.messages.len().min(self.max_depth + 1));
        Some(Candidate::InFlight {
            from: link.from,
            depth: depth as u8,
            number: link.messages[depth],
        })
    }
}

/// Makes the choices that release candidates. It must observe the whole execution.
#[derive(Debug)]
pub struct Releases {
    candidates: Candidates,
    guide: Option<Guide>,
    /// Whether the current execution has releases.
    is_active: bool,
    /// The node that has acted in the last choice.
    node: Option<NodeId>,
    /// The remaining choices of a release, in reverse order.
    rest: Vec<Choice>,
    links: PendingLinks,
}

impl Releases {
    /// Prepares releases for a target with these kinds of choice.
    pub fn new(execution: &Execution, kinds: &Kinds, is_guided: bool) -> Releases {
        let nodes = execution.nodes();
        let model = execution.model().filter(|_| is_guided);

        let mut local = Vec::new();
        for kind in [ChoiceKind::Timeout, ChoiceKind::Tick] {
            if kinds.contains(&kind) {
                local.push(Choice::from_parts(kind, 0, 0));
            }
        }
        local.extend(kinds.additional_variants().map(Choice::Fault));

        let can_reorder = kinds.contains(&ChoiceKind::Reorder);
        Releases {
            candidates: Candidates {
                nodes,
                local,
                max_depth: if can_reorder {
                    Choice::MAX_COUNT.into()
                } else {
                    0
                },
                can_redeliver: execution.can_redeliver && nodes > 1,
                inbox: Vec::new(),
            },
            guide: model.and_then(|model| Guide::new(model, nodes)),
            is_active: false,
            node: None,
            rest: Vec::new(),
            links: PendingLinks::default(),
        }
    }

    /// Starts an execution, with or without releases.
    pub fn begin(&mut self, is_active: bool) {
        self.is_active = is_active;
        self.node = None;
        self.rest.clear();

        if is_active && let Some(guide) = &mut self.guide {
            guide.begin();
        }
    }

    /// Returns the next choice of a release, unless it is the scheduler's turn.
    pub fn next(&mut self, execution: &Execution, rng: &mut Rng) -> Option<Choice> {
        if let Some(choice) = self.rest.pop() {
            return Some(choice);
        }

        let node = self
            .node
            .take()
            .filter(|_| self.is_active && rng.percent(LOOK_PERCENT))?;

        // A system need not resolve the operands of its choices.
        let node = NodeId(node.0 % self.candidates.nodes);
        let inbox = self
            .links
            .read(execution.system())
            .iter()
            .filter(|link| link.to == node);
        self.candidates.inbox.clear();
        self.candidates.inbox.extend(inbox.cloned());

        let candidate = match &mut self.guide {
            Some(guide) => guide.pick(node, execution.model_state()?, &self.candidates, rng)?,
            None if rng.percent(RELEASE_PERCENT) => self.candidates.draw(node, rng)?,
            None => return None,
        };
        Some(self.release(candidate, node, rng))
    }

    /// Returns the first choice that releases a candidate, and keeps the others.
    fn release(&mut self, candidate: Candidate, node: NodeId, rng: &mut Rng) -> Choice {
        match candidate {
            Candidate::InFlight { from, depth, .. } => {
                let link = LinkRef::between(from, node);
                let delivery = Choice::Deliver { link, count: 1 };
                if depth == 0 {
                    return delivery;
                }

                self.rest.push(delivery);
                Choice::Reorder { link, depth }
            }
            Candidate::Past { from, age } => Choice::Redeliver {
                link: LinkRef::between(from, node),
                age,
            },
            Candidate::Local(mut choice) => {
                *choice.node_mut().expect("a local choice has a node") = NodeRef::to(node);
                if let Choice::Fault(fault) = &mut choice {
                    fault.number = rng.within(1, Choice::MAX_COUNT.into()) as i16;
                }
                choice
            }
        }
    }
}

impl Observer for Releases {
    fn watches_messages(&self) -> bool {
        self.is_active && self.guide.is_some()
    }

    fn choice(&mut self, _: usize, _: Choice, applied: &Applied) {
        let Applied::Done(choice) = *applied else {
            return;
        };

        // After a reordering, a drop or a duplicate, the scheduler needs its next choice to follow at once.
        self.node = match choice {
            Choice::Deliver { link, .. } | Choice::Redeliver { link, .. } => Some(link.to),
            Choice::Call { node, .. }
            | Choice::Timeout { node }
            | Choice::Tick { node, .. }
            | Choice::Restart { node } => Some(NodeId(node.0)),
            _ => None,
        };

        if let Some(guide) = &mut self.guide {
            guide.is_redelivering = matches!(choice, Choice::Redeliver { .. });
        }
    }

    fn movement(&mut self, movement: &Movement) {
        if self.is_active
            && let Some(guide) = &mut self.guide
        {
            guide.movement(movement);
        }
    }
}
