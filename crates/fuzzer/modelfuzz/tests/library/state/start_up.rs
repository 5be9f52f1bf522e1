//! Nodes that act as they start, against a spec with many initial states.

use modelfuzz::{Context, Node, NodeId, Schedule, Simulation, SpecFiles};
use modelfuzz_core::Target;
use modelfuzz_engine::failure::Failure;
use modelfuzz_engine::runner::Runner;
use serde::Serialize;

const SPEC: &str = r"---- MODULE Wake ----
CONSTANT Node
VARIABLES lazy, awake, helped
Init == lazy \in [Node -> BOOLEAN] /\ awake = [i \in Node |-> FALSE] /\ helped = awake
Wake(i) == awake' = [awake EXCEPT ![i] = TRUE] /\ UNCHANGED <<lazy, helped>>
Help(i) == /\ \E j \in Node \ {i} : awake[j]
           /\ helped' = [helped EXCEPT ![i] = TRUE] /\ UNCHANGED <<lazy, awake>>
Next == \E i \in Node : Wake(i) \/ Help(i)
Helps == (\E i \in Node : ~lazy[i]) ~> \E i \in Node : helped[i]
====";

#[derive(Clone, Copy, Serialize)]
struct Sleeper {
    lazy: bool,
    awake: bool,
    helped: bool,
}

impl Node for Sleeper {
    type Message = ();

    fn receive(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn state(&self) -> impl Serialize {
        self
    }
}

fn start(lazy: bool, helped: bool) -> Option<Failure> {
    let config = "CONSTANT Node = {n1, n2, n3} INIT Init NEXT Next PROPERTY Helps";
    let sleeper = Sleeper {
        lazy,
        awake: true,
        helped,
    };
    let simulation = Simulation::new("wake", move |_| sleeper)
        .stable_rounds(1)
        .spec(SpecFiles::new(
            [("Wake.tla", SPEC)],
            "Wake.tla",
            ("Wake.cfg", config),
        ));

    let mut runner = Runner::new(&simulation, &simulation.defaults()).expect("the spec loads");
    runner
        .run(&Schedule::default(), &mut ())
        .expect("the run has a verdict")
}

#[test]
fn liveness_ignores_initial_states_that_later_reports_rule_out() {
    assert_eq!(start(true, false), None);

    let failure = start(false, false).unwrap();
    assert_eq!(
        failure.signature.to_string(),
        "liveness: Helps is not fulfilled"
    );
}

#[test]
fn the_spec_does_not_act_for_a_node_that_has_yet_to_start() {
    let failure = start(true, true).unwrap();
    assert!(
        failure.reason.contains("helped[n1]: the code has TRUE"),
        "{failure}"
    );
}
