//! Notices the parts of an adapter that the simulation leaves out: handlers that it never calls, and messages that it
//! cannot deliver. Each becomes an obligation.
//!
//! Rust cannot tell whether a type overrides a method. The cluster therefore calls each handler that the setup rules
//! out once, on a node that it is about to drop, and sees whether the default implementation runs.

use std::any::type_name_of_val;
use std::collections::BTreeSet;

use modelfuzz_core::assertion::recording;
use modelfuzz_core::environment;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::obligation::{Need, Obligation};
use modelfuzz_core::operation::Request;
use modelfuzz_core::trace::Trace;

use super::cluster::Cluster;
use super::network::Route;
use super::node::{Context, Links, Node};

/// How often a timer fires in place of `Node::timeout`, which has never run, before that looks like a rule.
const MAX_DISPLACED_TIMEOUTS: usize = 16;

/// A method of [`Node`] that a setup can keep from having an effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Handler {
    Timeout,
    Tick,
    Connected,
    Call,
    State,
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
                "`Node::tick` never ran, because `HAS_TICKS` is false",
                "add `const HAS_TICKS: bool = true;`, or remove the method",
            ],
            Handler::Connected => [
                "connected",
                "`Node::connected` never ran, because the links are not connections",
                "add `const LINKS: Links = Links::Connections;`, or remove the method",
            ],
            Handler::Call => [
                "call",
                "`Node::call` never ran, because the simulation has no operations",
                "declare them with `.operation(...)`, or remove the method",
            ],
            Handler::State => [
                "state",
                "`Node::state` returns `()`",
                "remove the semicolon after its last expression, or remove the method",
            ],
        }
    }
}

/// What the cluster has left out. This is not generic, so cargo-fuzz does not instrument it.
#[derive(Debug, Default)]
pub(crate) struct Gaps {
    /// The handlers that were probed or have run, in any execution.
    known: BTreeSet<Handler>,
    /// Those that the node turned out to implement when it was probed.
    neglected: BTreeSet<Handler>,
    displaced_timeouts: usize,
    /// The handlers that have run in this execution.
    called: BTreeSet<Handler>,
    /// The routes without a link on which a node has sent something in this execution.
    dead_ends: BTreeSet<(NodeId, NodeId)>,
}

impl Gaps {
    pub fn begin_execution(&mut self) {
        self.called.clear();
        self.dead_ends.clear();
    }

    pub fn add_call(&mut self, handler: Handler) {
        if self.called.insert(handler) {
            self.known.insert(handler);
        }
    }

    pub fn add_displaced_timeout(&mut self) {
        self.displaced_timeouts += 1;
    }

    pub fn add_dead_end(&mut self, route: Route) {
        self.dead_ends.insert((route.from, route.to));
    }

    /// Implements [`System::obligations`](modelfuzz_core::system::System::obligations).
    pub fn obligations(&self) -> Vec<(Obligation, bool)> {
        let mut all = Vec::new();
        for handler in self.neglected.union(&self.called) {
            let [name, obstacle, help] = handler.explanation();
            let name = format!("handler/{name}");
            let obligation = Obligation::new(name, Need::Eventually, "the handler runs", help);

            let has_run = self.called.contains(handler);
            all.push((obligation.blocked_if(!has_run, obstacle), has_run));
        }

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
            let obligation = Obligation::new(name, Need::Eventually, "the message arrives", help);
            all.push((obligation.blocked_if(true, &obstacle), false));
        }
        all
    }
}

impl<N: Node> Cluster<N> {
    /// Finds out whether the nodes implement a handler that cannot run. If so, they are dropped.
    pub(crate) fn probe_handlers(&mut self) {
        let is_displaced = self.gaps.displaced_timeouts >= MAX_DISPLACED_TIMEOUTS;
        for (handler, is_ruled_out) in [
            (Handler::State, true),
            (Handler::Tick, !N::HAS_TICKS),
            (Handler::Connected, N::LINKS != Links::Connections),
            (Handler::Call, self.workload.operations().is_empty()),
            (Handler::Timeout, is_displaced),
        ] {
            let Some(id) = (0..self.size()).map(NodeId).find(|id| self.is_up(*id)) else {
                return;
            };
            if is_ruled_out && self.gaps.known.insert(handler) && self.implements(id, handler) {
                self.gaps.neglected.insert(handler);

                // The node did not expect this call, so nothing that follows from it is a failure.
                for host in &mut self.hosts {
                    environment::ignore_panics(|| self.hooks.owner.run(|| host.node = None));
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
