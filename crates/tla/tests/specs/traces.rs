//! Trace specs: specs that read a log and search for a behaviour that explains it. The state counts
//! match TLC's.

use super::*;
use modelfuzz_checker::{LineCounter, TraceResult, TraceVerdict, check_trace};
use modelfuzz_tla::inputs::Inputs;

const TRACE: &str = r#"EXTENDS Naturals, Sequences, Json, IOUtils, TLC
Log == ndJsonDeserialize(IOEnv.JSON)
VARIABLES l, sum, hidden
vars == <<l, sum, hidden>>
Init == l = 1 /\ sum = 0 /\ hidden = 0
Add == \E n \in 0..3 : l <= Len(Log) /\ sum' = sum + n /\ sum' = Log[l].sum
        /\ l' = l + 1 /\ UNCHANGED hidden
Hide == hidden < 2 /\ hidden' = hidden + 1 /\ UNCHANGED <<l, sum>>
Next == Add \/ Hide
Spec == Init /\ [][Next]_vars
Reached == <>(l > Len(Log))
Stays == <>[](l > Len(Log))
Queue == [](l <= Len(Log) => [](TLCGet("queue") = 1 \/ l > Len(Log)))
Deep == TLCGet("stats").diameter > Len(Log) + 2
Exit == l > Len(Log) => TLCSet("exit", TRUE)
"#;

const GOOD: &str = "{\"sum\": 2}\n{\"sum\": 3}\n\n{\"sum\": 6}\n";
const BAD: &str = "{\"sum\": 2}\n{\"sum\": 9}\n{\"sum\": 9}\n";

const COUNTER: LineCounter = LineCounter {
    variable: 0,
    lines: 3,
};

fn check_log(config: &str, log: &str) -> TraceResult {
    check_counted(config, log, Some(COUNTER))
}

fn check_counted(config: &str, log: &str, counter: Option<LineCounter>) -> TraceResult {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("log.ndjson");
    std::fs::write(&path, log).unwrap();

    let inputs = Inputs::new(vec![path.clone()]).with_variable("JSON", path.to_str().unwrap());
    let loader = files(TRACE, &format!("SPECIFICATION Spec\n{config}"), &[]);
    let spec = Spec::load_with_inputs(&loader, "M.tla", "M.cfg", inputs)
        .unwrap_or_else(|error| panic!("{error}"));

    check_trace(&spec, counter, &|_| {})
}

#[test]
fn one_behaviour_that_explains_the_log_is_enough() {
    for goal in [
        "PROPERTY Reached",
        "PROPERTY Stays",
        "PROPERTY Queue",
        "POSTCONDITION Deep",
    ] {
        let result = check_log(goal, GOOD);
        assert!(
            matches!(result.verdict, TraceVerdict::Accepted),
            "{goal}: {result:?}"
        );
        assert_eq!(
            (result.generated, result.distinct, result.depth),
            (18, 12, 6),
            "{goal}"
        );

        let result = check_log(goal, BAD);
        let TraceVerdict::Incomplete { furthest, .. } = &result.verdict else {
            panic!("{goal}: {result:?}")
        };
        assert_eq!(
            (result.generated, result.distinct, result.depth),
            (8, 6, 4),
            "{goal}"
        );
        assert_eq!(
            furthest[0].path.last().unwrap().get(0),
            Some(&Value::Int(2)),
            "{goal}"
        );
    }
}

#[test]
fn a_spec_can_end_the_search() {
    let result = check_log("CONSTRAINT Exit\nPROPERTY Reached", GOOD);
    assert!(
        matches!(result.verdict, TraceVerdict::Accepted),
        "{result:?}"
    );
    assert_eq!((result.generated, result.distinct, result.depth), (9, 8, 4));
}

#[test]
fn a_trace_spec_needs_a_goal_or_a_counter() {
    assert!(matches!(
        check_counted("", GOOD, None).verdict,
        TraceVerdict::NoGoal
    ));
    assert!(matches!(
        check_log("", GOOD).verdict,
        TraceVerdict::Accepted
    ));
    assert!(matches!(
        check_log("", BAD).verdict,
        TraceVerdict::Incomplete { .. }
    ));
}

#[test]
fn errors_in_a_log_name_its_line() {
    let result = check_log("PROPERTY Reached", "{\"sum\": 2}\n{\"sum\"\n");
    let TraceVerdict::Stopped(modelfuzz_checker::Verdict::Error { error, .. }) = result.verdict
    else {
        panic!()
    };
    assert!(
        error
            .message
            .contains("log.ndjson:2: EOF while parsing an object"),
        "{}",
        error.message
    );
}

/// A condition that does not depend on a bound name must not hide a step, wherever it appears.
#[test]
fn early_conditions_change_no_result() {
    let head = "EXTENDS Naturals\n\
        VARIABLES x, y\n\
        Init == x = 0 /\\ y = 0\n\
        Ready(n) == y < 1\n\
        Big(a, b) == a > b\n";

    for (body, steps) in [
        (
            "\\E n \\in 1..3 : n > 1 /\\ Ready(n) /\\ x' = n /\\ y' = y + 1",
            2,
        ),
        (
            "\\E n \\in 1..3 : n > 1 /\\ ~Ready(n) /\\ x' = n /\\ y' = y",
            0,
        ),
        (
            "\\E n, m \\in 1..3 : Big(n, m) /\\ Big(2, y) /\\ x' = n /\\ y' = m",
            3,
        ),
        (
            "\\E n \\in 1..3 : LET k == n IN Big(k, 2) /\\ Big(1, x) /\\ x' = k /\\ y' = y",
            1,
        ),
        (
            "\\E n \\in 1..2 : \\E m \\in 1..2 : Big(m, n) /\\ Big(m, y) /\\ x' = n /\\ y' = m",
            1,
        ),
    ] {
        let spec = spec(&format!("{head}Next == {body}"), "INIT Init\nNEXT Next");
        let mut evaluator = Evaluator::new(&spec);
        let initial = evaluator.initial_states(&spec).unwrap();

        let mut found = 0;
        evaluator
            .successors(&spec, &initial[0], &mut |_, _| found += 1)
            .unwrap();
        assert_eq!(found, steps, "{body}");
    }
}

/// The disjunct that was true for the last step is tried first. Its error must not hide that
/// another one is true.
#[test]
fn an_error_in_a_disjunct_hides_no_other() {
    let body = "EXTENDS Naturals, Sequences\nVARIABLE x\nInit == x = <<1>>\nNext == x' = Tail(x)\n\
                Step == x' = <<>> \\/ Head(x) = 1 \\/ x = <<2>>\nHolds == [][Step]_x";
    let spec = spec(body, "INIT Init\nNEXT Next\nPROPERTY Holds");
    let mut evaluator = Evaluator::new(&spec);
    let property = spec.properties().steps[0].1;

    let state = |items: &[i64]| {
        State::new(vec![Value::seq(
            items.iter().map(|item| Value::Int(*item)).collect(),
        )])
    };
    let mut holds = |before: &[i64], after: &[i64]| {
        evaluator
            .eval_step(&spec, property, &state(before), &state(after))
            .map_err(|error| error.message)
    };

    assert_eq!(holds(&[1], &[3]), Ok(true));
    assert_eq!(holds(&[], &[]), Ok(true));
    assert!(holds(&[], &[3]).is_err());
}
