//! Tests of the operators that the mapping module defines for events.

use std::collections::BTreeSet;

use modelfuzz_spec::Spec;
use modelfuzz_tla::loader::Memory;
use modelfuzz_tla::value::{Symbol, Value};
use modelfuzz_tla::{Evaluator, State};

use super::{Action, Domain};
use crate::new::mapping;
use crate::new::outline::tests::request;
use crate::new::outline::{Outline, Reporting};

const NET: &str = r#"---- MODULE Net ----
EXTENDS Integers
CONSTANTS Node, First
VARIABLES msgs, last, log
Init == msgs \in SUBSET {[to |-> First], [to |-> 7]} /\ last = <<>> /\ log \in 0..1
Inbox(i) == {m \in msgs : m.to = i}
Receive(m) == last' = <<"Receive", m>> /\ UNCHANGED <<msgs, log>>
Handle(i, m) == last' = <<"Handle", i, m>> /\ UNCHANGED <<msgs, log>>
Tick(i) == last' = <<"Tick", i>> /\ UNCHANGED <<msgs, log>>
Take(m) == m \in msgs /\ last' = <<"Take", m>> /\ UNCHANGED <<msgs, log>>
Step(m) == last' = <<"Step", m>> /\ UNCHANGED msgs
Set(x, v) == x' = v /\ UNCHANGED <<msgs, last>>
Twice(Op(_), v) == log' = Op(Op(v)) /\ UNCHANGED <<msgs, last>>
Either(i) == Tick(i) \/ (log = 0 /\ Handle(i, 0)) \/ (log' = 2 /\ UNCHANGED <<msgs, last>>)
LOCAL Private(i) == last' = <<"Private", i>> /\ UNCHANGED <<msgs, log>>
ReceiveEvent == TRUE
One == INSTANCE Counter WITH count <- log, Max <- 1
Two == INSTANCE Counter WITH count <- log, Max <- 2
Up(max) == INSTANCE Counter WITH count <- log, Max <- max
Next == NEXT
===="#;

const COUNTER: &str = r"---- MODULE Counter ----
EXTENDS Naturals
CONSTANT Max
VARIABLE count
LOCAL Room == Max - count
Add(n) == count' = count + n
Steps == \E n \in 1..Room : Add(n)
====";

fn files(next: &str) -> Vec<(String, String)> {
    vec![
        ("Net.tla".to_owned(), NET.replace("NEXT", next)),
        ("Counter.tla".to_owned(), COUNTER.to_owned()),
    ]
}

fn outline(next: &str) -> Outline {
    let config = "CONSTANTS Node = {n1, n2, n3} First = n1 INIT Init NEXT Next";
    let outline = Outline::read(
        &Memory::new(files(next)),
        "Net.tla",
        Some(("Net.cfg", config)),
        request(Reporting::Events),
    );
    outline.unwrap_or_else(|error| panic!("{next}\n{error}"))
}

fn load(next: &str, outline: &Outline, module: String) -> Spec {
    let mut files = files(next);
    files.push(("NetEvents.tla".to_owned(), module));
    files.push(("Fuzz.cfg".to_owned(), outline.config.clone()));

    let spec = Spec::load(&Memory::new(files), "NetEvents.tla", "Fuzz.cfg");
    spec.unwrap_or_else(|error| panic!("{next}\n{error}"))
}

/// Returns values that a field of this type can have in an event.
fn values(domain: Domain) -> Vec<Value> {
    let nodes = ["n1", "n2", "n3"].map(Value::model).to_vec();
    let numbers: Vec<Value> = (-1..=8).map(Value::Int).collect();

    match domain {
        Domain::Node => nodes,
        Domain::Integer => numbers,
        Domain::Boolean => vec![Value::Bool(false), Value::Bool(true)],
        Domain::Nodes => {
            let sets = Value::set(nodes).powerset().unwrap().enumerate(8).unwrap();
            sets.as_slice().to_vec()
        }
        Domain::Other => {
            let mut all = [nodes, numbers].concat();
            let to = |to: &Value| Value::record(vec![(Symbol::new("to"), to.clone())]);
            all.extend(all.iter().map(to).collect::<Vec<_>>());
            all
        }
    }
}

/// Returns a state's successors under all of an action's events.
fn event_steps(spec: &mut Spec, action: &Action, state: &State) -> Vec<State> {
    let mut calls = vec![Vec::new()];
    for parameter in &action.parameters {
        let mut longer = Vec::new();
        for call in &calls {
            for value in values(parameter.domain) {
                longer.push([call.clone(), vec![value]].concat());
            }
        }
        calls = longer;
    }

    let operator = spec.action(&action.event).unwrap();
    let mut evaluator = Evaluator::new(spec);
    let mut steps = Vec::new();
    for args in calls {
        // A value of the wrong type is an error, and the model rejects the event.
        let _ = evaluator.step(spec, operator, state, &args, &mut steps);
    }
    steps
}

/// Returns the operators of the mapping module for a next-state relation. Checks that the events
/// allow exactly the steps of the relation.
fn operators(next: &str) -> Vec<String> {
    let outline = outline(next);
    let module = mapping::module(&outline);
    let mut spec = load(next, &outline, module.clone());

    let mut evaluator = Evaluator::new(&spec);
    let mut count = 0;
    for state in evaluator.initial_states(&spec).unwrap() {
        let mut allowed = Vec::new();
        let relation = spec.next().unwrap();
        evaluator
            .step(&spec, relation, &state, &[], &mut allowed)
            .unwrap();

        let mut found = Vec::new();
        for action in &outline.actions {
            found.extend(event_steps(&mut spec, action, &state));
        }

        let changes = |states: &[State]| -> BTreeSet<String> {
            let others = states.iter().filter(|next| **next != state);
            others.map(|next| format!("{next:?}")).collect()
        };
        assert_eq!(changes(&found), changes(&allowed), "{next}\n{module}");
        count += allowed.len();
    }
    assert!(count > 0, "{next} has no steps");

    let lines = module
        .lines()
        .skip_while(|line| !line.starts_with("EXTENDS"));
    let code = lines.skip(1).filter(|line| !line.starts_with(['\\', '=']));
    code.filter(|line| !line.is_empty())
        .map(str::to_owned)
        .collect()
}

#[test]
fn operators_repeat_the_sets_of_quantifiers() {
    for (next, operator) in [
        (
            r"\E x \in msgs : Receive(x)",
            r"ReceiveEvent_(m) == m \in msgs /\ Receive(m)",
        ),
        (
            r"\E i \in 1..3 : Tick(i)",
            r"TickEvent(i) == i \in 1..3 /\ Tick(i)",
        ),
        (
            r"\E i \in Node : \E m \in Node \ {i} : Handle(i, m)",
            r"HandleEvent(i, m) == m \in Node \ {i} /\ Handle(i, m)",
        ),
        (
            r"\E m \in Node : \E i \in Inbox(m) : Handle(m, i)",
            r"HandleEvent(i, m) == m \in Inbox(i) /\ Handle(i, m)",
        ),
        (
            r"\E i \in Node, m \in msgs : Tick(i)",
            r"TickEvent(i) == msgs /= {} /\ Tick(i)",
        ),
        (
            r"\E <<i, m>> \in {<<1, 2>>} : Handle(i, m)",
            r"HandleEvent(i, m) == <<i, m>> \in {<<1, 2>>} /\ Handle(i, m)",
        ),
        (
            r"\E <<i, m>> \in {<<1, 2>>} : Tick(i)",
            r"TickEvent(i) == \E <<i_, m>> \in {<<1, 2>>} : i_ = i /\ Tick(i)",
        ),
        (
            r"\E s \in {{First}} : Tick(s)",
            r"TickEvent(i) == i \in {{First}} /\ Tick(i)",
        ),
    ] {
        assert_eq!(operators(next), [operator]);
    }
}

#[test]
fn operators_check_the_arguments_that_the_relation_computes() {
    for (next, operator) in [
        (
            r"\E x \in msgs : Handle(x.to, x)",
            r"HandleEvent(i, m) == m \in msgs /\ i = m.to /\ Handle(m.to, m)",
        ),
        (
            r"\E i \in msgs : Tick(i.to)",
            r"TickEvent(i) == \E i_ \in msgs : i = i_.to /\ Tick(i_.to)",
        ),
        (
            r"\E i \in Node : Handle(i, i)",
            r"HandleEvent(i, m) == m = i /\ Handle(i, i)",
        ),
        (r"Set(log, 5)", r"SetEvent(v) == v = 5 /\ Set(log, 5)"),
        (
            r"Twice(LAMBDA v : v + 1, 2)",
            r"TwiceEvent(v) == v = 2 /\ Twice(LAMBDA v_ : v_ + 1, 2)",
        ),
    ] {
        assert_eq!(operators(next), [operator]);
    }
}

#[test]
fn operators_repeat_conditions_and_other_conjuncts() {
    let cases: [(&str, &[&str]); 6] = [
        (
            r"\E i \in Node : i # First /\ Tick(i)",
            &[r"TickEvent(i) == i /= First /\ Tick(i)"],
        ),
        (
            r"(\E m \in Node : Step(m)) /\ log' = log + 1",
            &[r"StepEvent(m) == Step(m) /\ log' = log + 1"],
        ),
        (
            r"(\A i \in msgs : i.to = 7) /\ \E i \in Node : Tick(i)",
            &[r"TickEvent(i) == (\A i_ \in msgs : i_.to = 7) /\ Tick(i)"],
        ),
        (
            r"\E i \in Node : IF log = 0 THEN Tick(i) ELSE Receive(i)",
            &[
                r"TickEvent(i) == log = 0 /\ Tick(i)",
                r"ReceiveEvent_(m) == ~log = 0 /\ Receive(m)",
            ],
        ),
        (
            r"\E i \in Node : CASE log = 0 -> Tick(i) [] log < 2 -> Receive(i)",
            &[
                r"TickEvent(i) == log = 0 /\ Tick(i)",
                r"ReceiveEvent_(m) == ~log = 0 /\ log < 2 /\ Receive(m)",
            ],
        ),
        (
            r"LET sent(to) == {m \in msgs : m.to = to} IN \E m \in sent(7) : Receive(m)",
            &[r"ReceiveEvent_(m) == m \in {m_ \in msgs : m_.to = 7} /\ Receive(m)"],
        ),
    ];

    for (next, expected) in cases {
        assert_eq!(operators(next), expected);
    }
}

#[test]
fn an_action_may_occur_under_several_conditions() {
    assert_eq!(
        operators(r"(\E m \in msgs : Receive(m)) \/ (log = 1 /\ Receive([to |-> 3]))"),
        [
            r"ReceiveEvent_(m) ==",
            r"  \/ (m \in msgs /\ Receive(m))",
            r"  \/ (log = 1 /\ m = [to |-> 3] /\ Receive([to |-> 3]))"
        ]
    );
}

#[test]
fn steps_without_a_name_belong_to_the_definition_around_them() {
    assert_eq!(
        operators(r"\E i \in Node : Either(i) \/ UNCHANGED <<msgs, last, log>>"),
        [
            r"HandleEvent(i, m) == log = 0 /\ m = 0 /\ Handle(i, 0)",
            r"EitherEvent(i) == log' = 2 /\ UNCHANGED <<msgs, last>>"
        ]
    );

    // `Step` is only part of the step.
    assert_eq!(
        operators(r"Take([to |-> 7]) \/ (log' = 4 /\ Step(1))")[1],
        r"NextEvent == log' = 4 /\ Step(1)"
    );
    assert_eq!(
        operators(r"[\E i \in Node : Step(i)]_<<msgs, last>> /\ log' = 4")[1],
        r"NextEvent == UNCHANGED <<msgs, last>> /\ log' = 4"
    );
}

#[test]
fn operators_reach_actions_that_the_mapping_module_does_not_see() {
    let unchanged = r"/\ UNCHANGED <<msgs, last>>";
    let cases: [(&str, &[&str]); 3] = [
        ("Two!Steps", &[r"Add(n) == n \in 1..2 - log /\ Two!Add(n)"]),
        (
            r"(One!Steps \/ Two!Steps)",
            &[
                r"One_Add(n) == n \in 1..1 - log /\ One!Add(n)",
                r"Two_Add(n) == n \in 1..2 - log /\ Two!Add(n)",
            ],
        ),
        (
            r"(\E k \in {1, 3} : Up(k)!Steps)",
            &[r"Add(max, n) == max \in {1, 3} /\ n \in 1..max - log /\ Up(max)!Add(n)"],
        ),
    ];
    for (next, expected) in cases {
        let expected = expected.iter().map(|line| format!("{line} {unchanged}"));
        let expected: Vec<String> = expected.collect();
        assert_eq!(operators(&format!("{next} {unchanged}")), expected);
    }

    assert_eq!(
        operators(r"\E i \in Node : Private(i)"),
        [r#"Private(i) == last' = <<"Private", i>> /\ UNCHANGED <<msgs, log>>"#]
    );
}

#[test]
fn actions_without_further_conditions_match_events_directly() {
    for next in [
        r"\E i, j \in Node : Tick(i) \/ Handle(j, i)",
        r"\E m \in msgs : Take(m)",
        r"\E all \in SUBSET Node, yes \in BOOLEAN : Handle(all, yes)",
        r"(\E i \in Node : log = 0 /\ Tick(i)) \/ (\E i \in Node : Tick(i))",
    ] {
        assert_eq!(operators(next), [] as [&str; 0], "{next}");
    }
}

/// For parameters that the code may not know, a comment proposes another operator.
#[test]
fn proposed_operators_are_valid() {
    for (next, operator) in [
        (
            r"\E x \in [to: Node] : Handle(x.to, x)",
            r"HandleEvent == \E m \in [to: Node] : Handle(m.to, m)",
        ),
        (
            r"\E i \in Node : \E m \in Inbox(i) : Handle(i, m)",
            r"HandleEvent(i) == \E m \in Inbox(i) : Handle(i, m)",
        ),
        (
            r"\E m \in msgs : Take(m)",
            r"TakeEvent == \E m \in msgs : Take(m)",
        ),
    ] {
        let outline = outline(next);
        assert!(mapping::module(&outline).contains(&format!("\\* {operator}\n")));

        let module = format!("---- MODULE NetEvents ----\nEXTENDS Net\n{operator}\n====");
        load(next, &outline, module);
    }
}

#[test]
fn a_step_that_the_mapping_module_cannot_state_gets_no_event() {
    let outline = outline(
        r"\/ \E i \in Node : Tick(i)
        \/ LET f[n \in 0..1] == IF n = 0 THEN 1 ELSE f[0] IN f[log] = 1 /\ Receive(1)",
    );

    assert_eq!(outline.actions.len(), 1);
    assert_eq!(outline.unnamed, ["Receive(1)"]);
}
