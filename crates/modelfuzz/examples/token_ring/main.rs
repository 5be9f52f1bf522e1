//! Three nodes share a lock by passing a token around a ring. Every step is checked against `Lock.tla`.
//!
//! Run it with `cargo test -p modelfuzz --example token_ring`. To see a failure, change `>` to `>=`
//! in `receive`: a duplicated message then creates a second token.

use modelfuzz::{Boot, ChoiceKind, Context, Node, NodeId, Simulation, Value, include_spec};

#[derive(Default)]
struct Peer {
    epoch: u64,
    has_token: bool,
}

impl Node for Peer {
    type Message = u64; // The token's epoch, which grows with every handover.
    type Durable = ();
    type Options = ();

    fn start(id: NodeId, _: u8, _: &(), _: Boot, cx: &mut Context<'_, Self>) -> Self {
        if id == NodeId(0) {
            cx.send(NodeId(1), 1);
        }
        Peer::default()
    }

    fn receive(&mut self, _: NodeId, epoch: u64, _: &mut Context<'_, Self>) {
        if epoch > self.epoch {
            self.epoch = epoch;
            self.has_token = true;
        }
    }

    fn state(&self) -> impl serde::Serialize {
        Value::record([("holds", self.has_token.into())])
    }

    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        if self.has_token {
            self.has_token = false;
            cx.send(NodeId((cx.id().0 + 1) % 3), self.epoch + 1);
        }
    }

    fn describe(epoch: &u64) -> Value {
        Value::from_serde(epoch)
    }
}

fn simulation() -> Simulation<Peer> {
    Simulation::new("token_ring")
        .spec(|_| Ok(include_spec!("Lock.cfg", "Lock.tla")))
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
