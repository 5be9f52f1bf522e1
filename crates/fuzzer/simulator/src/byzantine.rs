//! Byzantine nodes. Each runs the system's own code, and a schedule can make it do three more things:
//!
//! ```text
//! twin n4 2             n4 continues as its second instance, which has the same identity and a state of its own
//! relay n4->n2 03       n2 receives the fourth most recent message that a faulty node has seen
//! forge n4->n2 01ff     n2 receives what the adapter makes of these bytes
//! ```
//!
//! Nothing that a faulty node reports is checked. It decides when to send, so a message from `relay` or `forge`
//! arrives at once.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use arbitrary::Unstructured;
use modelfuzz_core::assertion::recording::ThreadState;
use modelfuzz_core::environment;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::fault::{Fault, FaultKind, Number};
use modelfuzz_core::schedule::{Choice, NodeRef, Rng};
use modelfuzz_core::system::{Control, Moved};
use modelfuzz_core::trace::{Trace, Value};

use super::clock::Timers;
use super::cluster::{Cluster, Host};
use super::network::Route;
use super::node::Node;

/// Makes a faulty node's message from the messages that faulty nodes have seen, and from a schedule's bytes.
pub type Forge<N> = Rc<
    dyn Fn(
        &N,
        &[<N as Node>::Message],
        &mut Unstructured<'_>,
    ) -> arbitrary::Result<<N as Node>::Message>,
>;

/// The rows of the fault table, in the order of [`Attack`].
pub(crate) const ROWS: [FaultKind; 3] = [
    FaultKind {
        number: Number::Count,
        feature: |fault| fault.number as u64,
        ..FaultKind::new("twin")
    },
    message_row("relay"),
    message_row("forge"),
];

const fn message_row(word: &'static str) -> FaultKind {
    FaultKind {
        number: Number::Receiver,
        has_bytes: true,
        draw: draw_receivers,
        ..FaultKind::new(word)
    }
}

/// A lie often has to reach several nodes.
fn draw_receivers(fault: Fault, rng: &mut Rng) -> Vec<Choice> {
    let receiver = |offset| i16::from((fault.number as u8).wrapping_add(offset));
    let count = if rng.percent(50) { 1 } else { rng.within(2, 4) };
    let numbers = (0..count as u8).map(receiver);
    numbers
        .map(|number| Choice::Fault(Fault { number, ..fault }))
        .collect()
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Attack {
    Twin,
    Relay,
    Forge,
}

/// The faulty nodes of a cluster, which share what they know.
pub(crate) struct Adversary<N: Node> {
    /// A bit for each faulty node.
    nodes: u64,
    forge: Option<Forge<N>>,
    /// The messages that they have sent, or that others have sent them, oldest first.
    seen: Vec<N::Message>,
    /// The instance of each faulty node that is not running, once it has two.
    twins: Vec<Twin<N>>,
    pub statements: Statements,
}

/// What the two instances of each faulty node have sent, under [`Control::NoEquivocation`].
#[derive(Default)]
pub(crate) struct Statements(BTreeMap<NodeId, [BTreeSet<String>; 2]>);

impl Statements {
    /// Adds a message, and returns whether each instance has now sent something that the other has not. Until then, one
    /// of them is merely behind.
    pub fn contradicts(&mut self, id: NodeId, is_twin: bool, message: String) -> bool {
        let both = self.0.entry(id).or_default();
        let (own, other) = (usize::from(is_twin), usize::from(!is_twin));

        let is_new = !both[other].contains(&message);
        both[own].insert(message);
        is_new && !both[other].is_subset(&both[own])
    }
}

struct Twin<N: Node> {
    id: NodeId,
    host: Host<N>,
    timers: Timers<N>,
}

impl<N: Node> Adversary<N> {
    pub fn new(nodes: &[NodeId], forge: Option<Forge<N>>) -> Adversary<N> {
        Adversary {
            nodes: nodes.iter().fold(0, |all, id| all | 1 << id.0),
            forge,
            seen: Vec::new(),
            twins: Vec::new(),
            statements: Statements::default(),
        }
    }

    pub fn has(&self, id: NodeId) -> bool {
        self.nodes.unbounded_shr(id.0.into()) & 1 != 0
    }

    pub fn see(&mut self, id: NodeId, message: &N::Message) {
        if self.has(id) {
            self.seen.push(message.clone());
        }
    }

    pub fn reset(&mut self) {
        self.seen.clear();
        self.twins.clear();
        self.statements.0.clear();
    }
}

/// Runs a faulty node's code without its assertions. Returns false if it has panicked, which it may well do when it
/// meets its twin's messages.
pub(crate) fn run_unchecked(code: impl FnOnce()) -> bool {
    let assertions = ThreadState::take();
    let mut has_returned = false;
    environment::ignore_panics(|| {
        code();
        has_returned = true;
    });
    assertions.install();
    has_returned
}

impl<N: Node> Cluster<N> {
    /// Lets these nodes be Byzantine.
    #[must_use]
    #[doc(hidden)]
    pub fn with_faulty_nodes(mut self, nodes: &[NodeId], forge: Option<Forge<N>>) -> Cluster<N> {
        self.adversary = Adversary::new(nodes, forge);
        self
    }

    pub(crate) fn attack(
        &mut self,
        attack: Attack,
        fault: Fault,
        trace: &mut Trace,
    ) -> Option<Choice> {
        let id = self.attacker(fault)?;
        let fault = Fault {
            node: NodeRef::to(id),
            ..fault
        };

        let fault = match attack {
            Attack::Twin => self.switch_twin(id, fault, trace)?,
            Attack::Relay | Attack::Forge => self.inject(id, attack, fault, trace)?,
        };
        Some(Choice::Fault(fault))
    }

    fn attacker(&self, fault: Fault) -> Option<NodeId> {
        let is_possible = |id| self.adversary.has(id) && self.is_up(id);
        fault.node.resolve(self.size(), is_possible)
    }

    /// Returns the spec messages that `relay` or `forge` would deliver. A panic is left to a schedule that has the choice.
    pub(crate) fn preview_attack(&self, attack: Attack, mut fault: Fault) -> Option<Vec<Value>> {
        let (from, mut messages) = (self.attacker(fault)?, Vec::new());
        run_unchecked(|| {
            if let Some((route, message, _)) = self.compose(from, attack, &mut fault) {
                messages = self.spec_messages(route, &message);
            }
        });
        Some(messages.into_iter().map(|it| it.content).collect())
    }

    fn switch_twin(&mut self, id: NodeId, fault: Fault, trace: &mut Trace) -> Option<Fault> {
        let is_twin = (1..=Choice::MAX_COUNT.into())
            .contains(&fault.number)
            .then_some(fault.number % 2 == 0)?;
        if is_twin == self.hosts[id.index()].is_twin {
            return None;
        }

        // Messages that wait for one instance's disk must not depend on the other's.
        self.sync_until_clean(id, trace);
        self.network.discard_waiting(id);

        let twins = &mut self.adversary.twins;
        let other = twins
            .iter()
            .position(|twin| twin.id == id)
            .map(|at| twins.swap_remove(at));
        let is_new = other.is_none();
        let (host, timers) = other.map_or_else(Default::default, |twin| (twin.host, twin.timers));

        twins.push(Twin {
            id,
            host: std::mem::replace(&mut self.hosts[id.index()], host),
            timers: self.clock.swap_timers(id, timers),
        });
        self.hosts[id.index()].is_twin = is_twin;

        if is_new {
            self.start_twin(id, trace);
        }
        Some(Fault {
            number: 1 + i16::from(is_twin),
            bytes: Default::default(),
            ..fault
        })
    }

    fn inject(
        &mut self,
        from: NodeId,
        attack: Attack,
        mut fault: Fault,
        trace: &mut Trace,
    ) -> Option<Fault> {
        // A `forge` that runs out of bytes may make the same message every time, which losing it would not show.
        let is_controlled = attack == Attack::Forge && self.control == Some(Control::NoForgeries);
        if is_controlled {
            fault.bytes.fill(0);
        }

        let (route, message, used) = self.compose(from, attack, &mut fault)?;
        if is_controlled && used < Fault::BYTES {
            self.sync_before_input(route.to, trace);
            return Some(fault);
        }

        let number = self.network.take_number();
        if self.movements.is_some() {
            let sent = Moved::Sent {
                content: self.hooks.owner.run(|| N::describe(&message)),
                label: None,
                waits: false,
            };
            self.record(route, number, sent);
        }
        self.receive(route, number, message, trace);
        Some(fault)
    }

    /// Makes the message of `relay` or `forge`, and resolves the fault's operands. Also returns how many of its bytes count.
    fn compose(
        &self,
        from: NodeId,
        attack: Attack,
        fault: &mut Fault,
    ) -> Option<(Route, N::Message, usize)> {
        let is_reachable = |to| {
            !self.adversary.has(to) && self.is_up(to) && !self.network.is_cut(Route { from, to })
        };
        let to = NodeRef(u8::try_from(fault.number).ok()?).resolve(self.size(), is_reachable)?;
        fault.number = to.0.into();

        let Adversary { seen, forge, .. } = &self.adversary;
        let (message, used) = if attack == Attack::Relay {
            fault.bytes[0] = usize::from(fault.bytes[0]).checked_rem(seen.len())? as u8;
            let original = &seen[seen.len() - 1 - usize::from(fault.bytes[0])];
            (self.hooks.owner.run(|| original.clone()), 1)
        } else {
            let (forge, node) = (forge.as_ref()?, self.hosts[from.index()].visit()?);
            let bytes = &mut Unstructured::new(&fault.bytes);
            let forge = || environment::run_adapter("forge", || forge(node, seen, bytes));
            let message = self.hooks.owner.run(forge).ok()?;

            // `Unstructured` takes lengths from the end, so the rest is unused only if it is the tail.
            let rest = bytes.peek_bytes(bytes.len()).expect("these bytes remain");
            let is_tail = rest.as_ptr_range().end == fault.bytes.as_ptr_range().end;
            (
                message,
                fault.bytes.len() - if is_tail { rest.len() } else { 0 },
            )
        };
        fault.bytes[used..].fill(0);

        Some((Route { from, to }, message, used))
    }
}
