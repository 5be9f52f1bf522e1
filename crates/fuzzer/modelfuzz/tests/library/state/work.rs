//! The matcher's search counts as work, so that a limit on work also limits the minimiser's time.

#![allow(clippy::unwrap_used, reason = "a test panics when it fails")]

use std::collections::BTreeMap;

use modelfuzz::{Context, Node, NodeId, Simulation, SpecFiles};
use modelfuzz_core::Target;
use modelfuzz_engine::runner::Runner;
use serde::Serialize;

/// No action lowers the count, but the matcher tries many values of `noise` before it knows that.
const SPEC: &str = r"---- MODULE Noisy ----
EXTENDS Naturals
VARIABLES count, noise
Init == count = 0 /\ noise = 0
Stir == noise' \in 1..50 /\ UNCHANGED count
Count == noise < 100 /\ count' = count + 1 /\ UNCHANGED noise
Next == Stir \/ Count
====";

struct Counter(i64);

impl Node for Counter {
    type Message = ();

    fn timeout(&mut self, _: &mut Context<'_, Self>) {
        self.0 -= 1;
    }

    fn state(&self) -> impl Serialize {
        BTreeMap::from([("count", self.0)])
    }

    fn receive(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}
}

#[test]
fn a_mismatch_costs_the_work_of_its_search() {
    let config = ("Noisy.cfg", "INIT Init NEXT Next");
    let simulation = Simulation::new("counter", |_| Counter(0))
        .nodes(1)
        .spec(SpecFiles::new([("Noisy.tla", SPEC)], "Noisy.tla", config));
    let mut runner = Runner::new(&simulation, &simulation.defaults()).unwrap();

    // Starting the node and its one choice are 11 units.
    runner.run(&"timeout n1".parse().unwrap(), &mut ()).unwrap();
    assert!(runner.work() > 100, "{}", runner.work());
}
