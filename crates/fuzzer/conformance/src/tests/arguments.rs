//! Tests the conversion of event fields to TLA+ values.

use super::*;
use modelfuzz_bridge::convert;

pub(super) fn register() -> Model {
    let module = "---- MODULE Register ----
        CONSTANTS Server, Nil
        VARIABLE x
        Init == x = 0
        Store(value) == x' = value
        InternalStep(value) == Store(value)
        Next == Store(0)
        ====";
    let config = "CONSTANTS Server = {n1, n2} Nil = Nil INIT Init NEXT Next";
    load(&files("Register", module, config), 8)
}

/// Stores a value in the register, and returns the value in the spec as text.
pub(super) fn store(model: &mut Model, value: Value) -> String {
    let event = Event::new("Store").with("value", value);
    model.step(event, &mut ()).unwrap();
    model.frontier().next().unwrap().values()[0].to_string()
}

fn record(fields: &[(&'static str, i64)]) -> Value {
    let fields = fields
        .iter()
        .map(|&(name, number)| (name.into(), Value::Int(number)));
    Value::Record(fields.collect())
}

#[test]
fn values_of_all_types_reach_the_spec() {
    let nodes = vec![Value::Node(NodeId(1)), Value::Node(NodeId(0))];
    let cases = [
        (Value::Bool(true), "TRUE"),
        (Value::Int(i64::MAX), "9223372036854775807"),
        (Value::Constant("Nil".into()), "Nil"),
        (Value::Seq(nodes.clone()), "<<n2, n1>>"),
        (Value::Set(nodes), "{n1, n2}"),
        (record(&[("b", 1), ("a", 2)]), "[a |-> 2, b |-> 1]"),
        (record(&[("a", 1), ("b", 2)]), "[a |-> 1, b |-> 2]"),
        (record(&[("a", 1), ("c", 2)]), "[a |-> 1, c |-> 2]"),
        (record(&[("a", 1)]), "[a |-> 1]"),
        (record(&[("a", 1), ("a", 1)]), "[a |-> 1]"),
    ];

    // The second round finds the names in the caches.
    let mut model = register();
    for (value, text) in cases.iter().chain(&cases) {
        assert_eq!(store(&mut model, value.clone()), *text);
        assert_eq!(convert(value, model.spec()).unwrap().to_string(), *text);
    }
}

#[test]
fn literals_that_share_a_cache_slot_stay_distinct() {
    const LETTERS: &str = "abcdefghijklmnop";

    let mut model = register();
    for end in 0..LETTERS.len() {
        for start in 0..end {
            let text = &LETTERS[start..end];
            assert_eq!(store(&mut model, Value::str(text)), format!("{text:?}"));
        }
    }
}

#[test]
fn an_event_with_the_name_of_internal_steps_keeps_its_arguments() {
    let mut model = register();
    let event = Event::new(INTERNAL_ACTION).with("value", Value::Int(7));
    model.step(event, &mut ()).unwrap();

    assert_eq!(model.frontier().next().unwrap().values(), [Tla::Int(7)]);
}

#[test]
fn an_undefined_node_or_constant_is_a_setup_error() {
    for value in [Value::Node(NodeId(2)), Value::constant("Leader")] {
        let event = Event::new("Store").with("value", value.clone());
        let failure = register().step(event, &mut ()).unwrap_err();

        assert!(failure.is_setup_error(), "{failure}");
        assert!(failure.reason.contains(&format!("CONSTANT {value} =")));
    }
}

#[test]
fn a_string_is_a_model_value_unless_the_spec_uses_the_string() {
    for (definition, expected) in [
        (r#"\* "Nil" is only in a comment."#, "Nil"),
        (r#"IsNil == x = "Nil""#, r#""Nil""#),
        (r"TypeOK == x \in STRING", r#""Nil""#),
    ] {
        let module = format!(
            "---- MODULE M ----\nCONSTANT Nil\nVARIABLE x\nInit == x = 0\n\
             Store(value) == x' = value\nNext == Store(0)\n{definition}\n===="
        );
        let mut model = load(
            &files("M", &module, "CONSTANT Nil = Nil INIT Init NEXT Next"),
            8,
        );

        // The large number takes the converter's slow path.
        for number in [1, i64::MAX] {
            let pair = Value::Seq(vec!["Nil".into(), number.into()]);
            assert_eq!(store(&mut model, pair), format!("<<{expected}, {number}>>"));
        }
    }
}

#[test]
fn each_event_of_an_action_may_have_other_fields() {
    let mut model = register();
    let mut step = |fields: &[(&'static str, i64)]| {
        let add = |event: Event, &(name, number)| event.with(name, Value::Int(number));
        let result = model.step(fields.iter().fold(Event::new("Store"), add), &mut ());
        result.map(|_| model.frontier().next().unwrap().values()[0].clone())
    };

    assert_eq!(step(&[("value", 1), ("size", 2)]).unwrap(), Tla::Int(1));
    assert_eq!(step(&[("size", 3), ("value", 4)]).unwrap(), Tla::Int(4));
    let failure = step(&[("size", 5), ("other", 6)]).unwrap_err();
    assert!(failure.is_setup_error(), "{failure}");
}
