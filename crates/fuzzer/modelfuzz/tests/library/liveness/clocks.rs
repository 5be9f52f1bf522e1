//! A fast clock breaks ties, and causes no election in a quiet cluster.

use modelfuzz::{Context, Event, Node, NodeId, Simulation, SpecFiles};

use super::signature;

const MODULE: &str = r"---- MODULE M ----
EXTENDS Naturals
VARIABLES term, isCured
Init == term = 0 /\ isCured = FALSE
Campaign == term' = term + 1 /\ UNCHANGED isCured
Cure == isCured' = TRUE /\ UNCHANGED term
Next == Campaign \/ Cure
AfterHealing == isCured
====";

/// n1 sends heartbeats. Only a node that hears none until its timeout can end the stall.
struct Follower {
    ticks: u32,
    heartbeat: u32,
    timeout: u32,
    is_contested: bool,
}

impl Node for Follower {
    type Message = ();

    const HAS_TICKS: bool = true;

    fn receive(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {
        self.ticks = 0;
    }

    fn tick(&mut self, cx: &mut Context<'_, Self>) {
        self.ticks += 1;
        if cx.id() == NodeId(0) && self.ticks == self.heartbeat {
            self.ticks = 0;
            cx.send(NodeId(1), ());
            if self.is_contested {
                cx.emit(Event::new("Campaign"));
            }
        } else if self.ticks == self.timeout {
            cx.emit(Event::new("Cure"));
        }
    }
}

fn outcome(heartbeat: u32, timeout: u32, is_contested: bool) -> String {
    let start = move |_: &mut Context<'_, Follower>| Follower {
        ticks: 0,
        heartbeat,
        timeout,
        is_contested,
    };
    let spec = SpecFiles::new(
        [("M.tla", MODULE)],
        "M.tla",
        ("M.cfg", "INIT Init NEXT Next"),
    );
    signature(&Simulation::new("clocks", start).nodes(2).spec(spec), "")
}

#[test]
fn a_stall_under_a_working_leader_is_not_cured_by_an_election() {
    for (heartbeat, timeout) in [(3, 10), (4, 10), (1, 2)] {
        let signature = outcome(heartbeat, timeout, false);
        assert_eq!(signature, "liveness: AfterHealing needs isCured");
    }
}

#[test]
fn a_node_that_always_campaigns_first_is_overtaken() {
    assert_eq!(outcome(4, 10, true), "");
}
