//! The README's example: replicas that gossip a version number, and accept stale ones.

use modelfuzz::{ChoiceKind, Context, Node, NodeId, Simulation, include_spec};

#[derive(Default, serde::Serialize)]
struct Replica {
    version: u64,
}

impl Node for Replica {
    type Message = u64;

    fn timeout(&mut self, cx: &mut Context<Self>) {
        self.version += 1;
        for peer in cx.peers() {
            cx.send(peer, self.version);
        }
    }

    fn receive(&mut self, _from: NodeId, version: u64, _cx: &mut Context<Self>) {
        self.version = version; // Bug: the message may be stale.
    }

    fn state(&self) -> impl serde::Serialize {
        self
    }
}

modelfuzz::fuzz_target!(
    Simulation::new("gossip", |_| Replica::default())
        .spec(include_spec!("Gossip.cfg", "Gossip.tla"))
        .disable(&[ChoiceKind::Crash])
);
