//! Compares the fast evaluator with the complete evaluator on generated specs.

mod generator;

use std::ops::Range;

use generator::Generator;
use modelfuzz_spec::Spec;
use modelfuzz_tla::fast::FastEvaluator;
use modelfuzz_tla::loader::Memory;

const HEADER: &str = r"---- MODULE Generated ----
EXTENDS Integers, Sequences, FiniteSets, TLC
VARIABLES x, s, f, q, r
Init == \/ x = 0 /\ s = {} /\ f = <<1, 2, 0>> /\ q = <<>> /\ r = [a |-> 2, b |-> {0, 1}]
        \/ x = 1 /\ s = {1, 2} /\ f = <<0, 5, 3>> /\ q = <<2>> /\ r = [a |-> 0, b |-> {3}]
        \/ x = 3 /\ s = {-1, 0, 3} /\ f = <<2, -1, 2>> /\ q = <<3, 1>> /\ r = [a |-> 1, b |-> {}]
RECURSIVE Sum(_)
Sum(items) == IF items = <<>> THEN 0 ELSE Head(items) + Sum(Tail(items))
Twice(Op(_), value) == Op(Op(value))
Assign(variable, value) == variable = value";

const DEFINITIONS: &str = r"
_j == $I
_o(_i) == $I:ij
Top == _j
Integer == $I:jo
Boolean == $B:jo
Set == $S:jo
Unrolled == [_k \in 1..3 |-> <<$F:jk, $B:jk, $I:jok>>]
Step(_i) == $A:joi /\ UNCHANGED <<s, q, r>>
Next == Step($I) \/ \E _k \in {1, 2} : Step($I:k)
Enabled == ENABLED Next
====";

const EXPRESSIONS: [&str; 5] = ["Integer", "Boolean", "Set", "Unrolled", "Enabled"];

/// Evaluation counts. A fallback to the complete evaluator compares nothing.
#[derive(Debug, Default)]
struct Counts {
    expressions: u64,
    compared_expressions: u64,
    steps: u64,
    compared_steps: u64,
    successors: u64,
}

/// Evaluates the expressions and `Next` in all initial states. Fails at the first difference.
fn compare(module: &str, counts: &mut Counts) -> Result<(), String> {
    let files = Memory::new(vec![
        ("Generated.tla".to_owned(), module.to_owned()),
        ("Generated.cfg".to_owned(), "INIT Init NEXT Next".to_owned()),
    ]);
    let mut spec =
        Spec::load(&files, "Generated.tla", "Generated.cfg").map_err(|error| error.render())?;
    let expressions = EXPRESSIONS.map(|name| spec.expression(name).expect("the name is defined"));
    let next = spec.next().expect("the configuration has NEXT");

    let mut fast = FastEvaluator::new(&spec);
    spec.prepare(&mut fast, [next], expressions);
    fast.compare_results();

    for state in fast
        .complete()
        .initial_states(&spec)
        .expect("Init is valid")
    {
        let state = fast.import(&state);
        for expression in expressions {
            let fallbacks = fast.fallbacks();
            let result = fast.eval(&spec, expression, state, |_, _| ());
            counts.expressions += 1;
            if fast.fallbacks() == fallbacks {
                result.map_err(|error| error.message)?;
                counts.compared_expressions += 1;
            }
        }

        let fallbacks = fast.fallbacks();
        let mut successors = Vec::new();
        let result = fast.step(&spec, next, state, &[], &mut successors);
        counts.steps += 1;
        if fast.fallbacks() == fallbacks {
            result.map_err(|error| error.message)?;
            counts.compared_steps += 1;
            counts.successors += successors.len() as u64;
        }
    }

    Ok(())
}

fn compare_specs(seeds: Range<u64>) {
    let mut counts = Counts::default();
    let mut failures = Vec::new();
    for seed in seeds {
        let depth = 1 + (seed % 4) as u32;
        let module = HEADER.to_owned() + &Generator::new(seed).fill(DEFINITIONS, depth);
        if let Err(error) = compare(&module, &mut counts) {
            println!("seed {seed}: {error}");
            failures.push(format!("seed {seed}: {error}\n{module}"));
        }
    }

    println!("{counts:?}");
    if let Some(shortest) = failures.iter().min_by_key(|failure| failure.len()) {
        panic!("{} specs fail; the shortest has {shortest}", failures.len());
    }
    assert!(counts.compared_expressions > counts.expressions * 8 / 10);
    assert!(counts.compared_steps > counts.steps * 8 / 10);
    assert!(counts.successors > counts.steps);
}

#[test]
fn the_evaluators_agree() {
    compare_specs(0..400);
}

#[test]
#[ignore = "slow"]
fn the_evaluators_agree_on_many_specs() {
    compare_specs(400..12_000);
}
