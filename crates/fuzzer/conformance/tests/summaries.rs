//! The line that says which values are wrong.

#![allow(clippy::unwrap_used, reason = "tests panic to fail")]

use modelfuzz_conformance::Model;
use modelfuzz_core::trace::{Event, Value};
use modelfuzz_core::{Options, SpecFiles};
use modelfuzz_mismatch::Mismatches;

/// Returns the summary for a step with this condition, whose field `reply` is `[to |-> 1, term |-> 7]`.
fn summary(condition: &str, invariant: &str) -> String {
    let module = format!(
        r"---- MODULE M ----
EXTENDS Naturals
VARIABLE term
Init == term = <<3, 4>>
Next == UNCHANGED term
Reply(i) == [to |-> i, term |-> term[i]]
At(s, k) == IF k = 0 \/ k > 2 THEN 0 ELSE s[k] + s[k]
Step(reply) == Next /\ {condition}
Safe == {invariant}
===="
    );
    let config = ("M.cfg", "INIT Init NEXT Next INVARIANT Safe");
    let files = SpecFiles::new([("M.tla", &*module)], "M.tla", config);
    let mut model = Model::load(&files, &[], &Options::default(), &Mismatches).unwrap();

    let reply = Value::Record(vec![("to".into(), 1.into()), ("term".into(), 7.into())]);
    let event = Event::new("Step").with("reply", reply);
    let begun = model.begin(&mut ());
    let failure = begun.and_then(|()| model.step(event, &mut ())).unwrap_err();

    let third = failure.to_string().lines().nth(2).unwrap().to_owned();
    assert_eq!(third.trim(), &*failure.summary);
    failure.summary.into()
}

#[test]
fn a_false_condition_shows_both_values() {
    for (condition, expected) in [
        (
            "reply = IF term[1] > 0 THEN Reply(1) ELSE Reply(2)",
            "reply.term: the spec has 3, the event has 7",
        ),
        (
            "term[2] = reply.term",
            "term[2]: the spec has 4, the event has 7",
        ),
        (
            "{reply} = {Reply(1)}",
            "(an element of {reply}).term: the spec has 3, the event has 7",
        ),
        (
            "term[1] + 1 > reply.term",
            "`term[1] + 1 > reply.term` is false: term[1] + 1 = 4, reply.term = 7",
        ),
        (
            r"\A i \in {reply.to} : i = At(term, i + 1)",
            "for i = 1, `i = At(term, i + 1)` is false: At(term, i + 1) = 8",
        ),
        ("~(term[1] = 3)", "`~(term[1] = 3)` is false: term[1] = 3"),
        (
            r"\E i \in 1..2 : i > 1 /\ term[i] > 5",
            "for i = 2, `term[i] > 5` is false: term[i] = 4",
        ),
    ] {
        assert_eq!(summary(condition, "TRUE"), expected);
    }
}

#[test]
fn a_false_invariant_shows_its_counterexample() {
    assert_eq!(
        summary("TRUE", r"\A i, k \in 1..2 : term[i] <= term[k]"),
        "for i = 2, k = 1, `term[i] <= term[k]` is false: term[i] = 4, term[k] = 3"
    );
}
