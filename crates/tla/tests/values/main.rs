//! Tests for values, most of them with random values from [`generate`].

#![allow(clippy::unwrap_used, reason = "a failed test panics")]

mod canonical;
mod generate;
mod lazy;
mod operations;
mod order;

use self::generate::record_set;
use modelfuzz_tla::value::{Interner, Set, SetError, Value, read_canonical};

#[test]
fn a_value_is_two_words() {
    assert_eq!(size_of::<Value>(), 16);
    assert_eq!(size_of::<Option<Value>>(), 16);
}

fn ints(values: &[i64]) -> Vec<Value> {
    values.iter().copied().map(Value::Int).collect()
}

#[test]
fn values_print_as_tla() {
    let function = Value::function(
        Set::new(vec![Value::model("y"), Value::model("x")]),
        ints(&[1, 2]),
    );
    assert_eq!(function.to_string(), "(x :> 1 @@ y :> 2)");

    let record = Value::record(vec![
        ("b".into(), Value::seq(ints(&[1, 2]))),
        ("a".into(), Value::Int(-1)),
    ]);
    assert_eq!(record.to_string(), "[a |-> -1, b |-> <<1, 2>>]");
    assert_eq!(format!("{record:?}"), record.to_string());

    let set = Value::set(vec![
        Value::string("a\"\\\n\t\r\u{c}"),
        Value::Bool(true),
        Value::model("m"),
    ]);
    assert_eq!(set.to_string(), r#"{m, TRUE, "a\"\\\n\t\r\f"}"#);
    assert_eq!(Value::set(vec![]).to_string(), "{}");
    assert_eq!(Value::seq(vec![]).to_string(), "<<>>");
}

#[test]
fn lazy_sets_print_as_tla() {
    let small = Value::set(ints(&[1, 2]));
    let nat = Value::naturals();
    let shown = [
        (nat.powerset().unwrap(), "SUBSET Nat"),
        (
            Value::function_set(&small, &nat).unwrap(),
            "[{1, 2} -> Nat]",
        ),
        (small.sequences().unwrap(), "Seq({1, 2})"),
        (
            Value::product(vec![small.clone(), nat.clone(), Value::strings()]).unwrap(),
            "({1, 2} \\X Nat \\X STRING)",
        ),
        (
            record_set(small.clone(), Value::integers()),
            "[a : {1, 2}, b : Int]",
        ),
        (small.union(&nat).unwrap(), "(Nat \\cup {1, 2})"),
        (nat.difference(&small).unwrap(), "(Nat \\ {1, 2})"),
        (
            nat.intersect(&Value::integers()).unwrap(),
            "(Nat \\cap Int)",
        ),
        (Value::interval(-1, 200), "-1..200"),
        (Value::interval(1, 3), "{1, 2, 3}"),
    ];

    for (set, text) in shown {
        assert_eq!(set.to_string(), text);
    }
}

#[test]
fn messages_truncate_long_values() {
    let long = Value::interval(1, 10)
        .union(&Value::set(ints(&(100..400).collect::<Vec<_>>())))
        .unwrap();

    let message = long.powerset().unwrap().as_set().unwrap_err().to_string();
    assert!(message.starts_with("the set SUBSET {1, 2, 3"), "{message}");
    assert!(
        message.ends_with("... has far too many elements to enumerate; the limit is 1000000"),
        "{message}"
    );
    assert!(message.len() < 300);
}

/// The nesting depth of the deep values.
const DEPTH: usize = 20_000;

/// Nests a value in another one in each possible way.
fn nest(kind: usize, inner: Value) -> Value {
    match kind {
        0 => Value::set(vec![inner]),
        1 => Value::seq(vec![Value::Int(1), inner]),
        2 => Value::record(vec![("f".into(), inner)]),
        3 => Value::single(Value::model("k"), inner),
        4 => Value::single(inner, Value::Int(0)),
        _ => unreachable!(),
    }
}

fn nested(kind: Option<usize>, leaf: i64) -> Value {
    (0..DEPTH).fold(Value::Int(leaf), |inner, level| {
        nest(kind.unwrap_or(level % 5), inner)
    })
}

fn on_a_small_stack(work: impl FnOnce() + Send + 'static) {
    std::thread::Builder::new()
        .stack_size(256 << 10)
        .spawn(work)
        .unwrap()
        .join()
        .unwrap();
}

#[test]
fn deep_values_do_not_exhaust_the_stack() {
    on_a_small_stack(|| {
        for kind in [None, Some(0), Some(1), Some(2), Some(3), Some(4)] {
            let (a, b, c) = (nested(kind, 1), nested(kind, 1), nested(kind, 2));
            assert!(a.depth() as usize >= DEPTH);
            assert!(a == b && a != c && a < c);
            assert_eq!((a.try_eq(&b), a.try_eq(&c)), (Ok(true), Ok(false)));

            let mut bytes = Vec::new();
            a.write_canonical(&mut bytes);
            let (again, read) = read_canonical(&bytes, &mut Interner::default()).unwrap();
            assert!(again == a && read == bytes.len());

            assert!(a.to_string().len() > DEPTH);
            assert_eq!(Set::new(vec![a.clone(), c, b]).len(), 2);
        }
    });
}

#[test]
fn deep_lazy_sets_are_refused() {
    on_a_small_stack(|| {
        let mut set = Value::naturals();
        let mut levels = 0;
        let error = loop {
            match set.powerset() {
                Ok(next) => set = next,
                Err(error) => break error,
            }
            levels += 1;
        };

        assert_eq!((error, levels), (SetError::TooDeep, 199));
        assert_eq!(set, set.clone());
        assert!(set.contains(&set).is_err());
        assert!(Value::set(vec![nested(Some(0), 1)]).powerset().is_err());
    });
}
