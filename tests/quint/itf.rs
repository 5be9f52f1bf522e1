//! Tests of `validate` with ITF traces. They do not need Quint.

use crate::Directory;

const SPEC: &str = r"---- MODULE M ----
EXTENDS Naturals
CONSTANT Node
VARIABLE x
Init == x = [i \in Node |-> 0]
Add(i) == x' = [x EXCEPT ![i] = @ + 1]
Next == \E i \in Node : Add(i)
Small == \A i \in Node : x[i] < 2
====";

const CONFIG: &str = "CONSTANT Node = {a, b} INIT Init NEXT Next INVARIANT Small";

fn with_states(states: &str) -> Directory {
    let trace = format!(r#"{{"states": [{states}]}}"#);
    Directory::with(&[("M.tla", SPEC), ("M.cfg", CONFIG), ("t.itf.json", &trace)])
}

fn with_counts(counts: &[u8]) -> Directory {
    let state = |b| format!(r##"{{"x": {{"#map": [["a", 0], ["b", {{"#bigint": "{b}"}}]]}}}}"##);
    with_states(&counts.iter().map(state).collect::<Vec<_>>().join(","))
}

#[test]
fn each_state_must_be_a_step_and_satisfy_the_invariants() {
    for (counts, code, message) in [
        (&[0, 1][..], 0, "actions: Add 1"),
        (
            &[1],
            1,
            "t.itf.json:1: conformance: this is not an initial state",
        ),
        (&[0, 5], 1, "the trace has 5"),
        (
            &[0, 0],
            1,
            "t.itf.json:2: conformance: no action leads to this state",
        ),
        (&[0, 1, 2], 1, "t.itf.json:3: invariant: Small"),
    ] {
        with_counts(counts).expect("validate M.tla t.itf.json", code, &[message]);
    }
}

#[test]
fn a_limit_gives_the_verdict_unknown() {
    with_counts(&[0, 5]).expect("validate M.tla t.itf.json --max-steps=1", 5, &["unknown"]);
}

#[test]
fn a_counterexample_of_check_is_a_trace() {
    let directory = with_states("");
    directory.expect("check M.tla --format=itf --out=found.json", 1, &[]);
    directory.expect("validate M.tla found.json", 1, &["invariant: Small"]);
}

#[test]
fn a_trace_that_cannot_be_compared_is_an_error() {
    for (states, message) in [
        ("", "has no states"),
        ("{", "is not JSON"),
        ("{}", "no value for `x`"),
        (r#"{"y": 1}"#, "no variable `y`"),
        (r#"{"x": 1, "A::x": 1}"#, "two values"),
        (r##"{"x": {"#bigint": "99999999999999999999"}}"##, "64 bits"),
        (r##"{"x": {"#map": [[1, 1], [1, 2]]}}"##, "twice"),
        (r##"{"x": {"#unserializable": "Nat"}}"##, "unsupported"),
    ] {
        with_states(states).expect("validate M.tla t.itf.json", 2, &[message]);
    }
}
