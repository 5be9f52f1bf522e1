//! What a test says about an error in the spec, an action that never occurs, and a slow part of the spec.

use modelfuzz::{ChoiceKind, Context, Node, NodeId, Simulation, SpecFiles, Summary, TestError};
use modelfuzz_core::Target;
use modelfuzz_engine::runner::Runner;

#[derive(Default, serde::Serialize)]
struct Counter {
    count: u64,
}

impl Node for Counter {
    type Message = ();

    fn timeout(&mut self, _: &mut Context<'_, Self>) {
        self.count += 1;
    }

    fn receive(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn state(&self) -> impl serde::Serialize {
        self
    }
}

/// Returns counters whose spec has these conditions on an increment and on every state.
fn counters(guard: &str, invariant: &str) -> Simulation<impl Sized + use<>> {
    let module = format!(
        r"---- MODULE Count ----
EXTENDS Naturals
CONSTANT Node
VARIABLE count
Init == count = [i \in Node |-> 0]
Add(i) == {guard} /\ count' = [count EXCEPT ![i] = @ + 1]
Wrap(i) == count[i] > 0 /\ count[i] = 99 /\ count' = [count EXCEPT ![i] = 0]
Next == \E i \in Node : Add(i) \/ Wrap(i)
Safe == \A i \in Node : {invariant}
===="
    );
    let config =
        "CONSTANTS n1 = n1 n2 = n2 n3 = n3 Node = {n1, n2, n3} INIT Init NEXT Next INVARIANT Safe";
    let files = vec![
        ("Count.tla".into(), module),
        ("Count.cfg".into(), config.into()),
    ];

    Simulation::new("count", |_| Counter::default())
        .waive("activity", "The nodes are independent.")
        .spec(SpecFiles::from_files(files, "Count.tla", "Count.cfg"))
        .disable(&[ChoiceKind::Crash])
        .max_choices(20)
}

fn search<T>(simulation: &Simulation<T>) -> Result<Summary, TestError> {
    let directory = tempfile::tempdir().expect("there is room for a directory");
    let test = modelfuzz::test(simulation).failures(directory.path());
    test.runs(20).try_run()
}

#[test]
fn an_error_in_the_spec_has_one_signature_for_all_values() {
    let simulation = counters("[node |-> i].nod = i", "TRUE");
    let mut runner = Runner::new(&simulation, &simulation.defaults()).unwrap();

    for node in ["n1", "n2"] {
        let schedule = format!("timeout {node}").parse().unwrap();
        let failure = runner.run(&schedule, &mut ()).unwrap().unwrap();
        assert_eq!(
            failure.signature.to_string(),
            "spec: cannot evaluate [node |-> i].nod at Count.tla:6:11"
        );
        assert!(failure.reason.contains("[node |-> n"), "{failure}");
    }
}

#[test]
fn the_help_for_a_required_action_names_its_guard() {
    let Err(TestError::Unknown(text)) = search(&counters("TRUE", "TRUE").require(&["Wrap"])) else {
        panic!("no counter gets to 99");
    };
    let help = "find out why Wrap is blocked by `count[i] = 99` at Count.tla:7:28";
    assert!(text.contains(help), "{text}");
}

#[test]
fn the_summary_names_only_a_part_that_takes_most_of_the_time() {
    let summary = |guard, invariant| search(&counters(guard, invariant)).unwrap().to_string();
    let slow = r"(\A k \in 1..8000 : \E j \in Node : k + count[j] > 0)";

    for (text, part) in [
        (summary(slow, "TRUE"), "the action Add slows"),
        (summary("TRUE", slow), "the invariant Safe slows"),
    ] {
        assert!(text.contains(part), "{part}: {text}");
    }
    assert!(!summary("TRUE", "TRUE").contains("slows"));
}
