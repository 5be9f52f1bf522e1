//! A gossip protocol, written with the names that the documentation of this release shows.

use modelfuzz::{ChoiceKind, Context, Node, NodeId, Simulation, SpecFiles};

const SPEC: &str = r"---- MODULE Gossip ----
EXTENDS Naturals
CONSTANT Node
VARIABLE version
Init == version = [i \in Node |-> 0]
Write(i) == version' = [version EXCEPT ![i] = @ + 1]
Learn(i, j) == \E v \in version[i] + 1 .. version[j] : version' = [version EXCEPT ![i] = v]
Next == \E i, j \in Node : Learn(i, j) \/ Write(i)
====";

#[derive(serde::Serialize)]
pub struct Replica {
    version: u64,
    #[serde(skip)]
    has_bug: bool,
}

impl Node for Replica {
    type Message = u64;

    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        self.version += 1;
        for peer in cx.peers() {
            cx.send(peer, self.version);
        }
    }

    fn receive(&mut self, _: NodeId, version: u64, _: &mut Context<'_, Self>) {
        if self.has_bug || version > self.version {
            self.version = version;
        }
    }

    fn state(&self) -> impl serde::Serialize {
        self
    }
}

pub fn simulation(has_bug: bool) -> Simulation<Replica> {
    let config = "CONSTANT Node = {n1, n2, n3} INIT Init NEXT Next";
    let spec = SpecFiles::new([("Gossip.tla", SPEC)], "Gossip.tla", ("Gossip.cfg", config));

    Simulation::new("gossip", move |_| Replica {
        version: 0,
        has_bug,
    })
    .spec(spec)
    .max_choices(40)
    .disable(&[ChoiceKind::Crash])
}
