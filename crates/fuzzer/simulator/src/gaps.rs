//! Notices the parts of an adapter that the simulation leaves out: handlers that it never calls, faults that no node
//! meets, and nodes that do not exist. Each is a mistake in the setup or, if it may still happen, an obligation.
//!
//! Rust cannot tell whether a type overrides a method. The cluster therefore calls each handler that does not run
//! once, on a node that it is about to drop, and sees whether the default implementation runs.

use std::any::type_name_of_val;
use std::cell::Cell;
use std::collections::BTreeSet;

use modelfuzz_core::Profile;
use modelfuzz_core::assertion::recording;
use modelfuzz_core::environment;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::obligation::{Need, Obligation};
use modelfuzz_core::operation::Request;
use modelfuzz_core::schedule::ChoiceKind;
use modelfuzz_core::trace::Trace;

use super::cluster::Cluster;
use super::faults::Faults;
use super::network::Route;
use super::node::{Context, Links, Node};

/// How often a timer fires in place of `Node::timeout`, which has never run, before that looks like a rule.
const MAX_DISPLACED_TIMEOUTS: usize = 16;

/// The number of executions after which the cluster reports what has never happened. It is small, because each job of a
/// search may get only a few.
const PATIENCE: usize = 8;

/// A method of [`Node`] that a setup can keep from having an effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Handler {
    Timeout,
    Tick,
    Connected,
    Call,
    State,
    Synced,
    SpecMessages,
}

impl Handler {
    /// Returns the method's name, why it has no effect, and the remedy.
    fn explanation(self) -> [&'static str; 3] {
        match self {
            Handler::Timeout => [
                "timeout",
                "`Node::timeout` never ran, because the node always had a timer, which fires instead",
                "move its code into a timer",
            ],
            Handler::Tick => [
                "tick",
                "`Node::tick` does not run, because `HAS_TICKS` or `accepts_tick` is false",
                "add `const HAS_TICKS: bool = true;` and accept ticks, or remove the method",
            ],
            Handler::Connected => [
                "connected",
                "`Node::connected` cannot run, because the links are not connections",
                "add `const LINKS: Links = Links::Connections;`, or remove the method",
            ],
            Handler::Call => [
                "call",
                "`Node::call` cannot run, because the simulation has no operations",
                "declare them with `.operation(...)`, or remove the method",
            ],
            Handler::State => [
                "state",
                "`Node::state` returns `()`",
                "remove the semicolon after its last expression, or remove the method",
            ],
            Handler::Synced => [
                "synced",
                "`Node::synced` never ran, because no node left a write unsynced",
                "write to `cx.disk()`, or remove the method",
            ],
            Handler::SpecMessages => [
                "spec_messages",
                "nothing compares the results of `Node::spec_messages` with the spec",
                "call `.message_variable(...)`, or remove the method",
            ],
        }
    }
}

/// Obligations, each with whether it has held.
type Evidence = Vec<(Obligation, bool)>;

/// What the cluster has left out. This is not generic, so cargo-fuzz does not instrument it.
#[derive(Debug, Default)]
pub(crate) struct Gaps {
    /// The handlers that were probed or have run, in any execution.
    known: BTreeSet<Handler>,
    /// Those that the node turned out to implement when it was probed.
    neglected: BTreeSet<Handler>,
    /// Whether the nodes have `HAS_TICKS`, so that one may still accept a tick.
    has_ticks: bool,
    displaced_timeouts: usize,
    executions: usize,
    /// Whether a node has waited for its disk.
    has_synced: bool,
    /// Whether the conditions after healing have been probed, and whether one has been false.
    pub has_probed_goals: bool,
    pub has_unmet_goal: Cell<bool>,
    /// A bit for each decision that a node has asked for.
    pub asked: u64,
    /// A bit for each node that a condition has looked up.
    looked_up: Cell<u64>,
    /// The handlers that have run in this execution.
    called: BTreeSet<Handler>,
    /// The routes without a link on which a node has sent something in this execution.
    dead_ends: BTreeSet<(NodeId, NodeId)>,
    /// A node that a power failure has taken back to before the success of a call, in this execution.
    undone_answer: Option<NodeId>,
}

impl Gaps {
    pub fn begin_execution(&mut self) {
        self.executions += 1;
        self.called.clear();
        self.dead_ends.clear();
        self.undone_answer = None;
    }

    pub fn add_call(&mut self, handler: Handler) {
        if self.called.insert(handler) {
            self.known.insert(handler);
        }
    }

    pub fn add_sync(&mut self, has_handler: bool) {
        self.has_synced = true;
        if has_handler {
            self.add_call(Handler::Synced);
        }
    }

    /// Notes whether the adapter translates its messages. Only the first one is examined.
    pub fn probe_translation(&mut self, is_translated: impl FnOnce() -> bool) {
        if self.known.insert(Handler::SpecMessages) && is_translated() {
            self.neglected.insert(Handler::SpecMessages);
        }
    }

    pub fn add_lookup(&self, id: NodeId) {
        self.looked_up.update(|known| known | 1 << id.0.min(63));
    }

    pub fn add_displaced_timeout(&mut self) {
        self.displaced_timeouts += 1;
    }

    pub fn add_dead_end(&mut self, route: Route) {
        self.dead_ends.insert((route.from, route.to));
    }

    pub fn add_undone_answer(&mut self, node: NodeId) {
        self.undone_answer = Some(node);
    }

    /// Implements [`System::obligations`](modelfuzz_core::system::System::obligations).
    pub fn obligations(&self, profile: &Profile, faults: Faults, nodes: u8) -> Evidence {
        let mut all = self.of_handlers(profile);
        all.extend(self.of_faults(faults));
        all.extend(self.of_lookups(nodes));
        all.extend(self.of_dead_ends());
        all.extend(self.of_undone_answers(profile));
        all
    }

    /// Returns the obligation of a simulation with conditions after healing.
    pub fn of_goals(&self) -> Option<(Obligation, bool)> {
        let claim = "a condition after healing is false before the nodes have recovered";
        let help = "check that the condition covers every node, and reads its current state; if it must always hold, make it an invariant";
        let obligation = Obligation::new("liveness/conditions", Need::Rarely, claim, help);

        let has_held = self.has_unmet_goal.get();
        (has_held || self.executions >= PATIENCE).then_some((obligation, has_held))
    }

    /// State matching undoes unsynced steps, and only an API spec knows whether a call has promised to keep them.
    fn of_undone_answers(&self, profile: &Profile) -> Option<(Obligation, bool)> {
        let node = self.undone_answer.filter(|_| profile.api.is_none())?;

        let obstacle = format!(
            "a call succeeded on {node} before its disk was synced, and a power failure then undid that step"
        );
        let help = "call `cx.succeed` from `Node::synced`, or check the results with `.api(...)`";
        let claim = "an acknowledged step survives a crash";
        let obligation = Obligation::new("results/unsynced", Need::Eventually, claim, help);
        Some((obligation.blocked_if(true, &obstacle), false))
    }

    fn of_handlers(&self, profile: &Profile) -> Evidence {
        let mut all = Vec::new();
        for handler in self.neglected.union(&self.called) {
            let is_intended = match handler {
                Handler::Tick => profile.disabled.kinds.contains(&ChoiceKind::Tick),
                Handler::SpecMessages => !profile.matching.message_variables.is_empty(),
                _ => false,
            };
            if is_intended {
                continue;
            }

            let [name, obstacle, help] = handler.explanation();
            let name = format!("handler/{name}");
            let has_run = self.called.contains(handler);

            let may_run = matches!(handler, Handler::Timeout | Handler::Synced)
                || *handler == Handler::Tick && self.has_ticks;
            let obligation = if has_run || may_run {
                let need = match handler {
                    Handler::Tick | Handler::Synced => Need::Rarely,
                    _ => Need::Eventually,
                };
                Obligation::new(name, need, "the handler runs", help).blocked_if(!has_run, obstacle)
            } else {
                Obligation::mistake(name, obstacle, help)
            };
            all.push((obligation, has_run));
        }
        all
    }

    fn of_faults(&self, faults: Faults) -> Evidence {
        let mut all = Vec::new();
        let mut add = |name: String, claim, help, has_held: bool| {
            if has_held || self.executions >= PATIENCE {
                all.push((Obligation::new(name, Need::Rarely, claim, help), has_held));
            }
        };

        if faults.has_slow_disks {
            let help = "write to `cx.disk()`, or remove `.slow_disks()`";
            add(
                "disk".to_owned(),
                "a node waits for its disk",
                help,
                self.has_synced,
            );
        }
        for (position, name) in (0..u64::BITS).zip(faults.decisions) {
            let help = "pass the name to `cx.decide`, or remove it from `.decisions(...)`";
            let was_asked = self.asked & 1 << position != 0;
            add(
                format!("decision/{name}"),
                "a node asks for the decision",
                help,
                was_asked,
            );
        }
        all
    }

    /// A loop over all possible nodes is no mistake, and it starts with the first.
    fn of_lookups(&self, nodes: u8) -> Option<(Obligation, bool)> {
        let looked_up = self.looked_up.get();
        let missing = (nodes..64).find(|id| looked_up & 1 << id != 0);
        let missing = NodeId(missing.filter(|_| looked_up & 1 == 0)?);

        let help = "check the number of nodes, and that n1 is `NodeId(0)`";
        let problem = format!("a condition looks up {missing}, which does not exist, but never n1");
        Some((
            Obligation::mistake(format!("node/{missing}"), &problem, help),
            false,
        ))
    }

    fn of_dead_ends(&self) -> Evidence {
        let mut all = Vec::new();
        for (from, to) in &self.dead_ends {
            let (name, obstacle, help) = if from == to {
                (
                    "send/self".to_owned(),
                    format!("{from} sent a message to itself, which the network drops"),
                    "handle such a message in the node, or send only to `cx.peers()`",
                )
            } else {
                (
                    format!("send/{to}"),
                    format!("{from} sent a message to {to}, which does not exist"),
                    "check the number of nodes, and that n1 is `NodeId(0)`",
                )
            };
            all.push((Obligation::mistake(name, &obstacle, help), false));
        }
        all
    }
}

impl<N: Node> Cluster<N> {
    /// Finds out whether the nodes implement a handler that cannot run. If so, they are dropped.
    pub(crate) fn probe_handlers(&mut self) {
        let is_displaced = self.gaps.displaced_timeouts >= MAX_DISPLACED_TIMEOUTS;
        let is_late = self.gaps.executions >= PATIENCE;
        self.gaps.has_ticks = N::HAS_TICKS;
        for (handler, is_ruled_out) in [
            (Handler::State, true),
            (Handler::Tick, !N::HAS_TICKS || is_late),
            (Handler::Synced, is_late && !self.gaps.has_synced),
            (Handler::Connected, N::LINKS != Links::Connections),
            (Handler::Call, self.workload.operations().is_empty()),
            (Handler::Timeout, is_displaced),
        ] {
            let Some(id) = (0..self.size())
                .map(NodeId)
                .find(|id| self.is_up(*id) && !self.adversary.has(*id))
            else {
                return;
            };
            if is_ruled_out && self.gaps.known.insert(handler) && self.implements(id, handler) {
                self.gaps.neglected.insert(handler);

                // The node did not expect this call, so nothing that follows from it is a failure.
                for host in &mut self.hosts {
                    environment::ignore_panics(|| self.hooks.owner.run(|| host.drop_node()));
                }
                self.sent.clear();
                recording::clear();
            }
        }
    }

    fn implements(&mut self, id: NodeId, handler: Handler) -> bool {
        let peer = NodeId((id.0 + 1) % self.size());
        let probe = |node: &mut N, cx: &mut Context<'_, N>| match handler {
            Handler::Timeout => node.timeout(cx),
            Handler::Tick => node.tick(cx),
            Handler::Synced => node.synced(cx),
            Handler::SpecMessages => unreachable!("this method has no node"),
            Handler::Connected => node.connected(peer, cx),
            Handler::Call => drop(node.call(Request::without_operation(), cx)),
            Handler::State => cx.lacks_method = type_name_of_val(&node.state()) != "()",
        };

        // A panic in `state` has already failed the execution.
        let mut is_implemented = handler != Handler::State;
        let mistake = self.mistake.take();
        environment::ignore_panics(|| {
            self.with_context(id, &mut Trace::new(), |node, cx| {
                let node = node.as_mut().expect("the node is running");
                cx.owner.run(|| probe(node, cx));
                is_implemented = !cx.lacks_method;
            });
        });
        self.mistake = mistake;
        is_implemented
    }
}
