//! Tests for conditions on steps, and for workers that panic.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use super::*;
use modelfuzz_tla::fast::FastEvaluator;
use modelfuzz_tla::loader::Memory;
use modelfuzz_tla::value::Value;

/// A queue that accepts parcels with one or two items.
const QUEUE: &str = r"
---- MODULE Queue ----
EXTENDS Naturals, Sequences
VARIABLE queue
Parcels(size) == [items : [1..size -> {0, 1}]]
Put == \E size \in 1..2 : \E parcel \in Parcels(size) : queue' = queue \o parcel.items
Take == queue # <<>> /\ queue' = Tail(queue)
Spec == queue = <<>> /\ [][Put \/ Take]_queue
====
";

/// The same queue, stored in two parts.
const SPLIT_QUEUE: &str = r"
VARIABLES front, back
Join(first, second) == IF first = <<>> THEN second ELSE first \o second
Contents == Join(front, back)
Swapped == Join(back, front)
Right == INSTANCE Queue WITH queue <- Contents
Wrong == INSTANCE Queue WITH queue <- Swapped

Init == front = <<>> /\ back = <<>>
Next == \/ Len(back) < 2 /\ UNCHANGED front /\ \E item \in {0, 1} : back' = Append(back, item)
        \/ front = <<>> /\ front' = back /\ back' = <<>>
        \/ front # <<>> /\ front' = Tail(front) /\ UNCHANGED back
Refines == Right!Spec
RefinesSwapped == Wrong!Spec
";

const COUNTER: &str = r"
VARIABLE x
Init == x = 0
Next == x' = (x + 1) % 4
Larger(a, b) == IF a + 0 > b THEN a ELSE b
RECURSIVE CanJump(_, _)
CanJump(n, condition) == IF n = 0 THEN ENABLED (x' = 9 /\ condition) ELSE CanJump(n - 1, condition)
";

fn load(body: &str, config: &str) -> Spec {
    let module = format!("---- MODULE M ----\nEXTENDS Naturals, Sequences, TLC\n{body}\n====");
    let files = Memory::new(vec![
        ("M.tla".to_owned(), module),
        ("M.cfg".to_owned(), format!("INIT Init NEXT Next {config}")),
        ("Queue.tla".to_owned(), QUEUE.to_owned()),
    ]);

    Spec::load(&files, "M.tla", "M.cfg").unwrap_or_else(|error| panic!("{}", error.render()))
}

/// Returns the length of the counterexample, or `None` if the properties hold.
fn violation_length(spec: &Spec) -> Option<usize> {
    match check(spec, CheckLimits::default()).verdict {
        Verdict::Ok => None,
        Verdict::Property { path, .. } => Some(path.len()),
        other => panic!("{other:?}"),
    }
}

fn counter_with(action: &str) -> Spec {
    load(&format!("{COUNTER}P == [][{action}]_x"), "PROPERTY P")
}

#[test]
fn only_the_right_refinement_mapping_is_accepted() {
    let right = load(SPLIT_QUEUE, "PROPERTY Refines");
    let wrong = load(SPLIT_QUEUE, "PROPERTY RefinesSwapped");

    assert_eq!(violation_length(&right), None);
    assert_eq!(violation_length(&wrong), Some(4));
}

#[test]
fn the_fast_evaluator_checks_a_refinement() {
    let spec = load(SPLIT_QUEUE, "PROPERTY Refines");
    let (_, step) = spec.properties().steps[0];
    let mut evaluator = FastEvaluator::new(&spec);
    spec.prepare(&mut evaluator, [], [step]);

    let [empty, two, three] = [0, 2, 3].map(|items| {
        let back = Value::seq(vec![Value::Int(1); items]);
        evaluator.import(&State::new(vec![Value::seq(Vec::new()), back]))
    });

    assert_eq!(evaluator.holds_for_step(step, empty, two), Some(true));
    assert_eq!(evaluator.holds_for_step(step, empty, three), Some(false));
}

#[test]
fn a_primed_argument_is_evaluated_once_for_a_step() {
    let spec = counter_with("Larger(Larger(Larger(Print(7, x'), 0), 0), 0) = x'");
    let (_, step) = spec.properties().steps[0];
    let [before, after] = [0, 1].map(|x| State::new(vec![Value::Int(x)]));
    let mut evaluator = Evaluator::new(&spec);

    assert_eq!(evaluator.eval_step(&spec, step, &before, &after), Ok(true));
    assert_eq!(evaluator.take_output().len(), 1);
}

#[test]
fn a_primed_argument_is_evaluated_again_for_each_step_and_element() {
    let spec = counter_with(r"\A n \in 0..x : Larger(x' + n, 0) < 5");

    // The step from 2 to 3 violates the property for n = 2.
    assert_eq!(violation_length(&spec), Some(4));
}

#[test]
fn a_primed_definition_has_a_different_value_in_a_nested_action() {
    let nested_actions = [
        r"ENABLED (x' \in 8..9 /\ next = 10)",
        r"CanJump(2, next = 10)",
        r"(x' \in 8..9 /\ next = 10) \cdot (x' \in 0..3)",
        r"LET RECURSIVE F(_) F(n) == IF n = 0 THEN next ELSE F(n - 1)
          IN F(1) < 5 /\ ENABLED (x' = 9 /\ F(1) = 10)",
    ];

    for nested in nested_actions {
        let action = format!(r"LET next == x' + 1 IN next < 5 /\ ({nested}) /\ next < 5");
        let negated = format!("~({action})");

        assert_eq!(violation_length(&counter_with(&action)), None, "{nested}");
        assert_eq!(
            violation_length(&counter_with(&negated)),
            Some(2),
            "{nested}"
        );
    }
}

#[test]
fn a_recursive_operator_evaluates_its_argument_again_in_a_nested_action() {
    let bodies = [
        r"ENABLED (x' = 9 /\ v = 9)",
        r"v < 4 /\ (ENABLED (x' \in 8..9 /\ v = 9)) /\ v < 4",
        r"LET w == v + 1 IN v < 4 /\ w < 5 /\ (ENABLED (x' = 9 /\ w = 10)) /\ w < 5",
        r"v < 4 /\ ((x' \in 8..9 /\ v = 9) \cdot (x' \in 0..3))",
        r"LET f[i \in 0..1] == IF i = 0 THEN v ELSE f[0] < 4 /\ ENABLED (x' = 9 /\ f[0] = 9)
          IN f[1]",
    ];

    for body in bodies {
        // Only the first argument is evaluated before the call.
        for argument in ["v", "CHOOSE k \\in 0..9 : k = v"] {
            let action = format!(
                "LET RECURSIVE F(_, _)
                     F(n, v) == IF n > 0 THEN F(n - 1, {argument}) ELSE {body}
                 IN F(2, x')"
            );
            let negated = counter_with(&format!("~({action})"));

            assert_eq!(violation_length(&counter_with(&action)), None, "{action}");
            assert_eq!(violation_length(&negated), Some(2), "{action}");
        }
    }
}

#[test]
fn a_recursive_action_evaluates_its_argument_again_for_each_assignment() {
    let module = r"
VARIABLE x
RECURSIVE Pick(_, _)
Pick(n, condition) == IF n = 0 THEN x' \in 0..3 /\ condition ELSE Pick(n - 1, condition)
Init == x = 0
Next == Pick(2, x' = 2) \/ UNCHANGED x
P == [][x' # 2]_x";

    assert_eq!(violation_length(&load(module, "PROPERTY P")), Some(2));
}

#[test]
fn nested_function_constructors_take_linear_time() {
    let mut module = String::from("VARIABLE x\nInit == x = 0\nF0(s) == s\n");
    for n in 1..=40 {
        let previous = n - 1;
        module += &format!("F{n}(s) == LET r == F{previous}(s) IN [k \\in DOMAIN r |-> r[k]]\n");
    }
    module += "Next == x' = F40([a |-> x + 1, b |-> x]).a\nP == [][x' < 3]_x";
    assert_eq!(violation_length(&load(&module, "PROPERTY P")), Some(4));
}

#[test]
fn a_primed_parameter_of_a_recursive_operator_is_refused() {
    for body in ["v' = 1", "UNCHANGED v", "op(0)' = 1"] {
        let module = format!(
            "---- MODULE M ----
             VARIABLE x
             RECURSIVE F(_, _)
             F(v, op(_)) == {body}
             Init == x = 0
             Next == x' = 1 /\\ F(x, LAMBDA i : x)
             ===="
        );
        let files = Memory::new(vec![
            ("M.tla".to_owned(), module),
            ("M.cfg".to_owned(), "INIT Init NEXT Next".to_owned()),
        ]);

        let error = Spec::load(&files, "M.tla", "M.cfg")
            .err()
            .expect(body)
            .render();
        assert!(error.contains("priming a parameter"), "{error}");
    }
}

#[test]
fn an_earlier_definition_hides_that_of_an_instance() {
    let module = r"
VARIABLE queue
Take == FALSE
INSTANCE Queue
Init == queue = <<>>
Next == queue' = IF queue = <<>> THEN <<1>> ELSE <<>>
Own == [][Put \/ Take]_queue";

    assert_eq!(violation_length(&load(module, "PROPERTY Own")), Some(3));
    // The `Queue` module still uses its own `Take`.
    assert_eq!(violation_length(&load(module, "PROPERTY Spec")), None);
}

/// A spec with infinitely many states, so that only a panic or a limit ends its check.
const ENDLESS: &str = r"
VARIABLE x
Init == x \in 0..99
Next == x' = x + 100
";

const ENDLESS_SIMULATION: Simulation = Simulation {
    behaviours: u64::MAX,
    depth: 5,
    seed: 0,
};

fn check_endless(is_simulation: bool, watch: Watch<'_>) -> CheckResult {
    let spec = load(ENDLESS, "");
    let limits = CheckLimits::default();
    let workers = Workers {
        count: 3,
        load: &|| Some(load(ENDLESS, "")),
        print: &|_| {},
        interrupt: None,
    };

    if is_simulation {
        simulate(&spec, ENDLESS_SIMULATION, limits, &workers, watch)
    } else {
        check_with(&spec, limits, &workers, watch)
    }
}

/// Makes one worker panic after this number of states, and asserts that the whole check panics.
#[expect(
    clippy::disallowed_methods,
    reason = "a scoped thread would hang the test if the check hangs"
)]
fn assert_panic_ends_check(is_simulation: bool, in_first_worker: bool, after: u64) {
    let (sender, receiver) = mpsc::channel();
    thread::spawn(move || {
        let first_worker = thread::current().id();
        let has_panicked = AtomicBool::new(false);
        let watch = |progress: &Progress| {
            let is_selected = (thread::current().id() == first_worker) == in_first_worker;
            if is_selected
                && progress.generated >= after
                && !has_panicked.swap(true, Ordering::Relaxed)
            {
                panic!("a broken invariant");
            }
            None
        };

        let result = std::panic::catch_unwind(|| check_endless(is_simulation, &watch));
        sender
            .send(result.is_err() && has_panicked.into_inner())
            .unwrap();
    });

    assert_eq!(receiver.recv_timeout(Duration::from_secs(60)), Ok(true));
}

#[test]
fn a_panic_in_any_worker_ends_a_search() {
    for in_first_worker in [true, false] {
        for after in [0, 1_000] {
            assert_panic_ends_check(false, in_first_worker, after);
        }
    }
}

#[test]
fn a_panic_in_any_worker_ends_a_simulation() {
    for in_first_worker in [true, false] {
        assert_panic_ends_check(true, in_first_worker, 1_000);
    }
}

#[test]
fn a_stopped_simulation_reports_its_limit() {
    let watch = |progress: &Progress| (progress.generated > 1_000).then_some(Limit::States);

    let verdict = check_endless(true, &watch).verdict;

    assert!(
        matches!(verdict, Verdict::LimitReached(Limit::States)),
        "{verdict:?}"
    );
}
