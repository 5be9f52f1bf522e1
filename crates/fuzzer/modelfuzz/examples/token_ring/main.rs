//! Three nodes share a lock by passing a token around a ring. Every step is checked against `Lock.tla`.
//!
//! Run it with `cargo test -p modelfuzz --example token_ring`. To see a failure, change `>` to `>=`
//! in `receive`: a duplicated message then creates a second token.

use modelfuzz::{ChoiceKind, Context, Node, NodeId, Simulation, Value, include_spec};

#[derive(Default)]
struct Peer {
    epoch: u64,
    /// The neighbour that gets the token next, while this node holds it.
    successor: Option<NodeId>,
}

impl Node for Peer {
    type Message = u64; // The token's epoch, which grows with every handover.

    fn receive(&mut self, from: NodeId, epoch: u64, cx: &mut Context<Self>) {
        if epoch > self.epoch {
            self.epoch = epoch;
            self.successor = cx.peers().find(|peer| *peer != from);
        }
    }

    fn timeout(&mut self, cx: &mut Context<Self>) {
        if let Some(successor) = self.successor.take() {
            cx.send(successor, self.epoch + 1);
        }
    }

    fn state(&self) -> impl serde::Serialize {
        Value::record([("holds", self.successor.is_some().into())])
    }
}

fn start(cx: &mut Context<Peer>) -> Peer {
    if cx.id() == NodeId(0) {
        cx.send(NodeId(1), 1);
    }
    Peer::default()
}

fn simulation() -> Simulation<Peer> {
    Simulation::new("token_ring", start)
        .spec(include_spec!("Lock.cfg", "Lock.tla"))
        .disable(&[ChoiceKind::Crash])
        .require(&["Acquire", "Release"])
}

#[test]
fn only_one_node_holds_the_lock() {
    modelfuzz::test(&simulation()).runs(100).run();
}

fn main() {
    modelfuzz::test(&simulation()).run();
}
