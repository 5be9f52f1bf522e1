//! A cluster of whole servers. They exchange many messages for each request, so a tick lets all of
//! them work together.

use modelfuzz_adapter::CheckError;
use modelfuzz_adapter::cluster::{Applied, Cluster, Movement, Pending, System};
use modelfuzz_adapter::node::NodeId;
use modelfuzz_adapter::schedule::{Choice, LinkRef, NodeRef};
use modelfuzz_adapter::trace::Trace;

use crate::node::GoNode;

/// The maximum number of deliveries in a tick. It stops servers that answer each other for ever.
const MAX_DELIVERIES: usize = 1000;

/// A cluster in which a tick is a time without failures: all messages arrive, and then time passes
/// on each running node. Partitions stay.
pub(crate) struct Servers(pub Cluster<GoNode>);

impl Servers {
    /// Delivers all messages, and those that the servers send meanwhile.
    fn deliver_all(&mut self, trace: &mut Trace) {
        for _ in 0..MAX_DELIVERIES {
            let Some(Pending { from, to, .. }) = self.0.pending().into_iter().next() else {
                break;
            };
            let link = LinkRef::between(from, to);
            self.0.apply(Choice::Deliver { link, count: 1 }, trace);
        }
    }
}

impl System for Servers {
    fn nodes(&self) -> u8 {
        self.0.nodes()
    }

    fn reset(&mut self, trace: &mut Trace) {
        self.0.reset(trace);
    }

    fn apply(&mut self, choice: Choice, trace: &mut Trace) -> Applied {
        let Choice::Tick { count, .. } = choice.clamped() else {
            return self.0.apply(choice, trace);
        };

        let running: Vec<NodeId> = (0..self.nodes())
            .map(NodeId)
            .filter(|node| self.0.node(*node).is_some())
            .collect();
        let Some(first) = running.first().copied() else {
            return Applied::Skipped;
        };

        for _ in 0..count {
            self.deliver_all(trace);
            for node in &running {
                let node = NodeRef::to(*node);
                self.0.apply(Choice::Tick { node, count: 1 }, trace);
            }
        }
        self.deliver_all(trace);

        // The tick applies to all running nodes, so the choice can name any of them.
        Applied::Done(Choice::Tick {
            node: NodeRef::to(first),
            count,
        })
    }

    fn check(&mut self) -> Result<(), CheckError> {
        self.0.check()
    }

    fn pending(&self) -> Vec<Pending> {
        self.0.pending()
    }

    fn watch_messages(&mut self, on: bool) {
        self.0.watch_messages(on);
    }

    fn take_movements(&mut self) -> Vec<Movement> {
        self.0.take_movements()
    }
}
