//! Fairness conditions and temporal properties of a spec.

use modelfuzz::{
    AdapterError, Context, Event, Node, NodeId, Operation, Request, Simulation, SpecFiles,
};

use super::{failure, setup_error, signature};

/// The values that a node steps through: a prefix, followed by a cycle that repeats forever.
#[derive(Clone, Copy)]
struct Script {
    prefix: &'static [u8],
    cycle: &'static [u8],
}

/// A node that takes the next value of its script with each tick.
struct Player {
    id: NodeId,
    script: Script,
    ticks: usize,
}

impl Player {
    fn start(script: &Script, cx: &mut Context<'_, Self>) -> Player {
        Player {
            id: cx.id(),
            script: *script,
            ticks: 0,
        }
    }
}

impl Node for Player {
    type Message = ();

    const HAS_TICKS: bool = true;

    fn receive(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn tick(&mut self, cx: &mut Context<'_, Self>) {
        let Script { prefix, cycle } = self.script;
        let mut values = prefix.iter().chain(cycle.iter().cycle());

        if let Some(value) = values.nth(self.ticks) {
            cx.emit(Event::new("Set").with("i", self.id).with("value", *value));
        }
        self.ticks += 1;
    }

    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        cx.emit(Event::new("Suspect").with("i", self.id));
    }

    fn call(&mut self, request: Request, cx: &mut Context<'_, Self>) -> Result<(), AdapterError> {
        cx.emit(Event::new("Request").with("value", request.number()));
        Ok(())
    }
}

const MODULE: &str = r"---- MODULE M ----
EXTENDS Naturals
CONSTANT Node
VARIABLES x, other
vars == <<x, other>>
Init == x = [i \in Node |-> 0] /\ other = 0
Set(i, value) == x' = [x EXCEPT ![i] = value] /\ UNCHANGED other
Finish(i) == x[i] = 1 /\ Set(i, 2)
Request(value) == other' = other + value /\ UNCHANGED x
Suspect(i) == other' = other + 1 /\ UNCHANGED x
Crash(i) == other' = other + 2 /\ UNCHANGED x
Environment == Request(7) \/ \E i \in Node : Crash(i)
Next == Environment \/ \E i \in Node, value \in 0..2 : Set(i, value)
Spec == Init /\ [][Next]_vars /\ \A i \in Node : WF_vars(Finish(i))
";

fn with_config(script: Script, formula: &str, config: &str) -> Simulation<Player> {
    let module = format!("{MODULE}Goal == \\A i \\in Node : {formula}\n====");
    let config = format!("CONSTANT Node = {{n1}}\n{config}");

    Simulation::new("players", move |cx| Player::start(&script, cx))
        .nodes(1)
        .operation(Operation::write())
        .stable_calls(&[])
        .stable_rounds(20)
        .spec_from_options(move |options| {
            SpecFiles::new([("M.tla", &*module)], "M.tla", ("M.cfg", &config))
                .with_nodes("Node", options.nodes)
        })
}

fn players(prefix: &'static [u8], cycle: &'static [u8], formula: &str) -> Simulation<Player> {
    with_config(
        Script { prefix, cycle },
        formula,
        "INIT Init NEXT Next PROPERTY Goal",
    )
}

#[test]
fn formulas_are_evaluated_over_the_repeating_script() {
    let cases: [(&str, &[u8], &[u8], bool); 18] = [
        ("<>(x[i] = 1)", &[0, 1], &[2], true),
        ("<>(x[i] = 1)", &[0], &[2], false),
        ("[]<>(x[i] = 1)", &[], &[0, 0, 0, 1], true),
        ("[]<>(x[i] = 1)", &[1], &[0, 2], false),
        ("<>[](x[i] = 1)", &[0, 0, 0, 0, 0, 0], &[1], true),
        ("<>[](x[i] = 1)", &[], &[1, 1, 1, 1, 0], false),
        ("~[]<>(x[i] # 1)", &[], &[1, 1, 1, 1, 0], false),
        ("x[i] = 1 ~> x[i] = 2", &[1, 2], &[0], true),
        ("x[i] = 1 ~> x[i] = 2", &[], &[0], true),
        ("x[i] = 1 ~> x[i] = 2", &[], &[1, 0, 0, 2], true),
        ("x[i] = 1 ~> x[i] = 2", &[2, 1], &[0], false),
        ("[]<><<Finish(i)>>_vars", &[], &[1, 2], true),
        ("[]<><<Finish(i)>>_vars", &[1, 2], &[0, 2], false),
        ("WF_vars(Finish(i))", &[1, 1, 1, 1, 1, 1], &[2], true),
        ("WF_vars(Finish(i))", &[], &[1], false),
        ("WF_vars(Finish(i))", &[], &[1, 0], true),
        ("SF_vars(Finish(i))", &[], &[1, 0], false),
        ("SF_vars(Finish(i))", &[], &[1, 0, 1, 2], true),
    ];

    for (formula, prefix, cycle, holds) in cases {
        let signature = signature(&players(prefix, cycle, formula), "tick n1 3");
        let case = format!("{formula} for {prefix:?} {cycle:?}: {signature}");
        assert_eq!(signature.is_empty(), holds, "{case}");
        assert!(holds || signature.starts_with("liveness: "), "{case}");
    }
}

#[test]
fn the_report_names_the_fair_action_of_a_specification() {
    let script = Script {
        prefix: &[1],
        cycle: &[],
    };
    let target = with_config(script, "TRUE", "SPECIFICATION Spec");

    let expected = "\
failure: liveness: Finish(i) stays enabled
  after the schedule, all nodes ran without faults for 80 ticks, but this fair action was enabled and never taken
      WF_vars(Finish(i))
    at M.tla:14:50
      i = n1
";
    let text = failure(&target, "tick n1").unwrap().to_string();
    assert!(text.starts_with(expected), "{text}");
}

#[test]
fn the_report_names_the_property_and_its_variables() {
    let expected = "\
failure: liveness: Goal is not fulfilled
  for i = n1, `(x[i] = 1)` is false: x[i] = 2
  after the schedule, all nodes ran without faults for 80 ticks, but this formula is still not satisfied
      <>(x[i] = 1)
    at M.tla:15:25
      i = n1
  in this state
      x = (n1 :> 2)
  help: ";
    let target = players(&[], &[2], "<>(x[i] = 1)");
    let text = failure(&target, "").unwrap().to_string();
    assert!(text.starts_with(expected), "{text}");
}

#[test]
fn environment_steps_are_not_blamed() {
    for action in [
        "Request(7)",
        "Suspect(i)",
        "Crash(i)",
        "Environment",
        "Next",
    ] {
        let target = players(&[], &[], &format!("WF_vars({action})"));
        assert_eq!(signature(&target, ""), "", "{action}");
    }

    // They must not mask a system step or a property.
    let target = players(&[1], &[], "WF_vars(Next) /\\ WF_vars(Finish(i))");
    assert_eq!(
        signature(&target, "tick n1"),
        "liveness: Finish(i) stays enabled"
    );

    let target = players(&[1], &[], "WF_vars(Next) /\\ <>(x[i] = 2)");
    assert_eq!(
        signature(&target, "tick n1"),
        "liveness: Goal is not fulfilled"
    );
}

#[test]
fn a_node_need_not_make_progress_during_its_outage() {
    for formula in ["[]<>(x[i] = 2)", "[]\\A j \\in Node : <>(x[j] = 2)"] {
        let target = |cycle| players(&[], cycle, formula).nodes(3).tolerates_minority();
        assert_eq!(signature(&target(&[2]), "crash n2 lose"), "", "{formula}");
        assert_ne!(signature(&target(&[1]), "crash n2 lose"), "", "{formula}");
    }
}

#[test]
fn formulas_that_no_execution_can_check_are_errors() {
    let error = setup_error(&players(&[], &[], "\\A n \\in 0..other : <>(x[i] = n)"));
    assert!(error.contains("a set that depends on the state"), "{error}");
}
