//! Non-terminating evaluation must fail with an error, well within the 2 MiB stack that the limits
//! assume.

use super::value_with;
use modelfuzz_spec::Spec;
use modelfuzz_tla::fast::FastEvaluator;
use modelfuzz_tla::loader::Memory;
use modelfuzz_tla::value::Value;
use modelfuzz_tla::{Evaluator, Limits, State};

/// Runs a test on a thread with a small stack.
fn on_small_stack(test: fn()) {
    let thread = std::thread::Builder::new()
        .stack_size(1536 << 10)
        .spawn(test)
        .unwrap();
    thread.join().unwrap();
}

#[test]
fn endless_recursion_is_an_error() {
    on_small_stack(|| {
        for definitions in [
            "RECURSIVE F(_)\nF(n) == 1 + F(n + 1)",
            "RECURSIVE F(_)\nF(n) == {F(n + 1)}",
            "RECURSIVE F(_)\nF(n) == \\A m \\in {n} : \\E k \\in {m} : F(k + 1)",
            "RECURSIVE F(_)\nF(n) == [x \\in {n} |-> F(x + 1)]",
            "RECURSIVE F(_)\nF(n) == [[a |-> 1] EXCEPT !.a = F(n + 1)]",
            "RECURSIVE F(_)\nF(n) == CASE n > 0 -> F(n + 1) [] OTHER -> F(n + 2)",
            "RECURSIVE F(_)\nF(n) == CHOOSE x \\in {n} : F(x) = x",
            "RECURSIVE F(_)\nF(n) == LET a == F(n + 1) IN a",
            "RECURSIVE F(_)\nF(n) == SelectSeq(<<n>>, LAMBDA x : F(x))",
            "f[n \\in Nat] == f[n + 1]\nF(n) == f[n]",
            "RECURSIVE G(_, _)\n\
             G(Op(_), n) == G(LAMBDA x : Op(x) + 1, Op(n))\n\
             F(n) == G(LAMBDA x : x, n)",
            "RECURSIVE F(_)\nF(n) == Append(<<>>, F(n + 1))[1].a[2]",
        ] {
            let error = value_with(definitions, "F(1)").unwrap_err();
            assert!(
                error.message.contains("nests deeper"),
                "{definitions}: {}",
                error.message
            );
        }
    });
}

#[test]
fn endless_recursion_of_an_action_is_an_error() {
    on_small_stack(|| {
        let body = "EXTENDS Naturals\nVARIABLE x\nInit == x = 0\nRECURSIVE A(_)\n\
            A(n) == (n >= 0 /\\ A(n + 1)) \\/ x' = 1\nNext == A(0)";
        let spec = super::spec(body, "INIT Init\nNEXT Next");

        let state = State::new(vec![Value::Int(0)]);
        let error = Evaluator::new(&spec)
            .successors(&spec, &state, &mut |_, _| {})
            .unwrap_err();
        assert!(error.message.contains("nests deeper"), "{}", error.message);
    });
}

#[test]
fn deep_finite_recursion_succeeds() {
    on_small_stack(|| {
        let definitions = "RECURSIVE F(_)\nF(n) == IF n = 0 THEN 0 ELSE 1 + F(n - 1)";
        assert_eq!(
            value_with(definitions, "F(300)").unwrap().to_string(),
            "300"
        );
    });
}

#[test]
fn too_many_steps_are_an_error() {
    let body = "EXTENDS Naturals\nVARIABLE x\nInit == x = 0\n\
        Next == x' = IF \\A a, b, c, d, e, f \\in 1..100 : a + b + x > 0 THEN 1 ELSE 2";
    let spec = super::spec(body, "INIT Init\nNEXT Next");

    let state = State::new(vec![Value::Int(0)]);
    let limits = Limits {
        steps: 10_000,
        ..Limits::default()
    };

    let error = Evaluator::with_limits(&spec, limits)
        .successors(&spec, &state, &mut |_, _| {})
        .unwrap_err();
    assert!(
        error.message.contains("more than 10000 steps"),
        "{}",
        error.message
    );
}

#[test]
fn long_chains_of_definitions_load_and_evaluate() {
    on_small_stack(|| {
        let mut body = "D0(a) == a + 1\n".to_owned();
        for n in 1..600 {
            body += &format!("D{n}(a) == D{}(a) + 1\n", n - 1);
        }
        assert_eq!(value_with(&body, "D599(0)").unwrap().to_string(), "600");
    });
}

#[test]
fn the_deepest_expressions_that_parse_evaluate_or_are_refused() {
    on_small_stack(|| {
        let chain = vec!["1"; 240].join(" + ");
        assert_eq!(value_with("", &chain).unwrap().to_string(), "240");

        let nested = format!(
            "{}1{}",
            "(IF TRUE THEN {".repeat(60),
            "} ELSE 0)".repeat(60)
        );
        assert!(value_with("", &nested).is_ok());

        let mut body = "D0(a) == a\n".to_owned();
        for n in 1..120 {
            body += &format!("D{n}(a) == ((((((((D{}(a) + 1)))))))) - 1\n", n - 1);
        }
        assert_eq!(value_with(&body, "D119(7)").unwrap().to_string(), "7");

        let long = vec!["x"; 480].join(" + ");
        let body = format!("EXTENDS Naturals\nVARIABLE x\nInit == x = 1\nNext == x' = {long}");
        if let Err(error) = super::try_spec(&body, "INIT Init\nNEXT Next") {
            assert!(error.render().contains("deep"), "{error}");
        }
    });
}

#[test]
fn definitions_that_double_do_not_explode() {
    let mut body = "D0(a) == a + 1\n".to_owned();
    for n in 1..16 {
        body += &format!("D{n}(a) == D{}(a) + D{}(a + 1)\n", n - 1, n - 1);
    }
    assert_eq!(
        value_with(&body, "D15(0)").unwrap().to_string(),
        (32768 + 15 * 16384).to_string()
    );
}

#[test]
fn analyses_of_long_chains_of_definitions_do_not_overflow_the_stack() {
    let mut body = "VARIABLE x\nD0(a) == x = a\n".to_owned();
    for n in 1..=10_000 {
        body += &format!("D{n}(a) == D{}(a)\n", n - 1);
    }
    body += r"P == [](\E k \in {0} : D10000(k))";

    let spec = super::spec(&body, "PROPERTY P");
    assert_eq!(spec.properties().always.len(), 1);
}

#[test]
fn too_many_bound_names_are_an_error() {
    let names: Vec<String> = (0..300).map(|n| format!("a{n}")).collect();
    let body = format!(r"ASSUME \E {} \in {{1}} : TRUE", names.join(", "));

    assert!(super::load_errors(&body, "").contains("more than 256 names"));
}

#[test]
fn the_fast_evaluator_needs_little_stack() {
    let run = || {
        // Definitions are inlined, so their depths add up.
        let (open, close) = ("(1 + ".repeat(200), ")".repeat(200));
        let nested: String = (1..=4)
            .map(|at| format!("D{at} == {open}D{}{close}\n", at - 1))
            .collect();
        let body = format!(
            "---- MODULE M ----\nEXTENDS Naturals\nVARIABLE x\n\
             RECURSIVE F(_)\nF(n) == {{F(n + x)}}\n\
             Endless == F(1)\nD0 == x\n{nested}====\n"
        );
        let files = Memory::new(vec![
            ("M.tla".to_owned(), body),
            ("M.cfg".to_owned(), String::new()),
        ]);
        let mut spec = Spec::load(&files, "M.tla", "M.cfg")
            .unwrap_or_else(|error| panic!("{}", error.render()));

        let [endless, deep] = ["Endless", "D4"].map(|name| spec.expression(name).unwrap());
        let mut evaluator = FastEvaluator::new(&spec);
        spec.prepare(&mut evaluator, [], [endless, deep]);
        let state = evaluator.import(&State::new(vec![Value::Int(1)]));

        let error = evaluator
            .eval(&spec, endless, state, |_, _| ())
            .unwrap_err();
        assert!(error.message.contains("nests deeper"), "{}", error.message);
        assert_eq!(
            evaluator
                .eval(&spec, deep, state, FastEvaluator::value)
                .unwrap(),
            Value::Int(801)
        );
    };

    std::thread::Builder::new()
        .stack_size(2 << 20)
        .spawn(run)
        .unwrap()
        .join()
        .unwrap();
}

#[test]
fn a_long_chain_of_definitions_in_an_action_compiles() {
    on_small_stack(|| {
        let chain = String::from_iter((1..150).map(|n| format!("A{n} == x >= 0 /\\ A{}\n", n - 1)));
        let body = format!(
            "EXTENDS Naturals\nVARIABLE x\nInit == x = 0\nA0 == x' = 1\n{chain}Next == A149"
        );
        assert!(super::spec(&body, "INIT Init\nNEXT Next").next().is_some());
    });
}
