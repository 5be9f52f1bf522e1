//! Checks the shortcuts for large sets against a comparison of all pairs.

use std::collections::BTreeSet;

use modelfuzz_bridge::convert;
use modelfuzz_core::schedule::Rng;
use modelfuzz_tla::loader::Memory;

use super::*;

fn spec() -> Spec {
    let module = "---- MODULE M ----\nCONSTANT Node\nVARIABLE x\n\
                  Init == x = [by |-> 0, at |-> 0]\nNext == x' = x\n====";
    let config = "CONSTANT Node = {n1, n2, n3} INIT Init NEXT Next";
    let files = [("M.tla", module), ("M.cfg", config)];
    let files = Memory::new(files.map(|it| (it.0.into(), it.1.into())).to_vec());
    Spec::load(&files, "M.tla", "M.cfg").unwrap()
}

fn record(number: usize) -> Value {
    Value::Record(vec![
        ("by".into(), Value::Node(NodeId(number as u8 % 3))),
        ("at".into(), Value::Int(number as i64 / 3)),
    ])
}

#[test]
fn a_list_matches_a_set_with_the_same_elements_in_any_order() {
    let spec = spec();
    let (names, mut evaluator) = (Names::new(&spec, 3, false), FastEvaluator::new(&spec));
    let elements: [fn(usize) -> Value; 3] = [
        |number| Value::Int(number as i64),
        |number| Value::Seq(vec![record(number)]),
        record,
    ];

    let mut rng = Rng::new(1);
    for element in elements.iter().cycle().take(600) {
        let numbers = Vec::from_iter((0..rng.within(1, 40)).map(|_| rng.below(60)));
        let mut others = numbers.clone();
        match rng.below(4) {
            0 => others[rng.below(numbers.len())] = rng.below(60),
            1 => others.insert(rng.below(numbers.len()), rng.below(60)),
            2 => _ = others.remove(rng.below(numbers.len())),
            _ => others.reverse(),
        }

        let list = |numbers: &[usize]| Vec::from_iter(numbers.iter().copied().map(element));
        let set = evaluator.add(&convert(&Value::Set(list(&numbers)), &spec).unwrap());
        let comparer = Comparer {
            names: &names,
            spec: &spec,
            evaluator: &evaluator,
        };

        let is_equal = BTreeSet::from_iter(&numbers) == BTreeSet::from_iter(&others);
        let reported = Value::Seq(list(&others));
        assert_eq!(comparer.matches(&reported, set), is_equal, "{reported}");
        assert_eq!(
            comparer.distance(&reported, set) == 0,
            is_equal,
            "{reported}"
        );
    }
}

#[test]
fn a_sieve_admits_the_records_with_the_reported_numbers_whatever_their_shape() {
    let spec = spec();
    let (names, mut evaluator) = (Names::new(&spec, 3, false), FastEvaluator::new(&spec));
    let numbers = |fields: &[(&'static str, i64)]| {
        let fields = fields.iter().map(|it| (it.0.into(), Value::Int(it.1)));
        Value::Record(fields.collect())
    };

    let cases = [
        (numbers(&[("at", 1), ("by", 2)]), true),
        (numbers(&[("at", 2), ("by", 1)]), false),
        (numbers(&[("age", 7), ("at", 1), ("by", 2)]), true),
        (numbers(&[("age", 1), ("at", 2), ("by", 2)]), false),
        (numbers(&[("at", 1)]), false),
    ];
    let cases = cases.map(|it| (evaluator.add(&convert(&it.0, &spec).unwrap()), it.1));
    let comparer = Comparer {
        names: &names,
        spec: &spec,
        evaluator: &evaluator,
    };

    let reported = numbers(&[("by", 2), ("at", 1)]);
    let mut sieve = Sieve::new(comparer, &reported);
    for (word, is_admitted) in cases {
        assert_eq!(sieve.admits(word), is_admitted, "{}", evaluator.value(word));
    }
}
