//! Views and coverage keys: the parts of a state that count for coverage.
//!
//! The view of a state counts as a whole. Coverage keys count one by one, so there are far fewer of
//! them. Each part of the view is a coverage key. The spec can define more with the operator
//! [`COVERAGE_KEYS`]: each field of a record, value of a function, item of a sequence and element
//! of a set is one.
//!
//! With `--symmetry`, views that differ only in the names of nodes count as equal.

use std::rc::Rc;

use modelfuzz_tla::diagnostic::Diagnostic;
use modelfuzz_tla::fast::{FastEvaluator, Kind, Word};
use modelfuzz_tla::hash::stable64;
use modelfuzz_tla::value::{Permutation, Set, Value};
use modelfuzz_tla::{ExprId, Spec};

/// The name of the operator that defines coverage keys. It has no parameters.
pub const COVERAGE_KEYS: &str = "CoverageKeys";

/// Returns the expression of the coverage keys, if the spec defines any.
pub fn coverage_keys_expression(spec: &mut Spec) -> Result<Option<ExprId>, Diagnostic> {
    let definition = spec.definition(COVERAGE_KEYS);
    if definition.is_some_and(|definition| definition.params.is_empty()) {
        Ok(Some(spec.expression(COVERAGE_KEYS)?))
    } else {
        Ok(None)
    }
}

/// Returns the hash of each part of a view. Values of functions of nodes have no name, because all
/// nodes are alike: a value counts once for all nodes.
pub fn view_parts(evaluator: &FastEvaluator, view: Word) -> Rc<[u64]> {
    let items = evaluator.parts(view);
    match evaluator.kind(view) {
        Kind::Function => items
            .iter()
            .enumerate()
            .map(|(at, value)| hash_entry(evaluator, view, at, *value))
            .collect(),
        Kind::Record | Kind::Seq => {
            let mut parts = Vec::with_capacity(items.len());
            for (at, value) in items.iter().enumerate() {
                let name = evaluator.fingerprint(evaluator.key(view, at));
                add_field(evaluator, name, *value, &mut parts);
            }
            parts.into()
        }
        _ => Rc::from([]),
    }
}

/// Adds the hash of a part of a view. If the part is a function of nodes, adds one hash for each
/// value.
fn add_field(evaluator: &FastEvaluator, name: u64, value: Word, parts: &mut Vec<u64>) {
    if is_function_of_nodes(evaluator, value) {
        for item in evaluator.parts(value) {
            parts.push(hash_part(name, evaluator.fingerprint(*item)));
        }
    } else {
        parts.push(hash_part(name, evaluator.fingerprint(value)));
    }
}

/// Returns whether all keys of a function are model values. Any model value counts as a node.
fn is_function_of_nodes(evaluator: &FastEvaluator, value: Word) -> bool {
    if evaluator.kind(value) != Kind::Function {
        return false;
    }

    let size = evaluator.parts(value).len();
    (0..size).all(|at| evaluator.kind(evaluator.key(value, at)) == Kind::Model)
}

/// Hashes an entry of a function. All nodes count as the same key.
fn hash_entry(evaluator: &FastEvaluator, function: Word, at: usize, value: Word) -> u64 {
    let key = evaluator.key(function, at);
    let name = if evaluator.kind(key) == Kind::Model {
        Word::bool(false)
    } else {
        key
    };
    hash_part(evaluator.fingerprint(name), evaluator.fingerprint(value))
}

/// Returns the hash of each part of a value: the XXH3-64 of the fingerprints of its name and its
/// value. Elements of sets, and values without parts, have the name `TRUE`.
pub fn parts(evaluator: &FastEvaluator, value: Word) -> Rc<[u64]> {
    let unnamed = evaluator.fingerprint(Word::bool(true));
    let items = evaluator.parts(value);

    match evaluator.kind(value) {
        Kind::Set => items
            .iter()
            .map(|item| hash_part(unnamed, evaluator.fingerprint(*item)))
            .collect(),
        Kind::Record | Kind::Function | Kind::Seq => {
            let hashes = items.iter().enumerate().map(|(at, item)| {
                let name = evaluator.fingerprint(evaluator.key(value, at));
                hash_part(name, evaluator.fingerprint(*item))
            });
            hashes.collect()
        }
        _ => Rc::from([hash_part(unnamed, evaluator.fingerprint(value))]),
    }
}

fn hash_part(name: u64, value: u64) -> u64 {
    stable64(&[name, value].map(u64::to_le_bytes).concat())
}

/// The maximum number of nodes with symmetry. Five nodes have 120 permutations.
pub const MAX_SYMMETRIC_NODES: u8 = 5;

/// Returns all permutations of the nodes `n1`, `n2`, ... except the identity. Returns none if the
/// configuration does not define all nodes.
pub fn node_permutations(spec: &Spec, nodes: u8) -> Vec<Permutation> {
    let mut names = Vec::new();
    for number in 1..=nodes.min(MAX_SYMMETRIC_NODES) {
        let Some(name) = spec.constant(&format!("n{number}")) else {
            return Vec::new();
        };
        names.push(name);
    }

    orders(&names)
        .into_iter()
        .filter_map(|order| permutation(&names, order))
        .filter(|permutation| !permutation.is_identity())
        .collect()
}

/// Returns the smallest fingerprint among all permutations of a value.
pub fn symmetric_fingerprint(
    evaluator: &FastEvaluator,
    value: Word,
    permutations: &[Permutation],
) -> u64 {
    let fingerprint = evaluator.fingerprint(value);
    if permutations.is_empty() {
        return fingerprint;
    }

    let value = evaluator.value(value);
    permutations
        .iter()
        .map(|permutation| permutation.apply(&value).fingerprint())
        .fold(fingerprint, u64::min)
}

/// Returns the permutation that replaces each name by the name at the same position of `order`.
/// Returns `None` if the names are not distinct model values.
fn permutation(names: &[Value], order: Vec<Value>) -> Option<Permutation> {
    let domain = Set::new(names.to_vec());

    // The values of a function are in the order of its domain.
    let mut values = Vec::new();
    for name in domain.iter() {
        let position = names.iter().position(|other| other == name);
        values.push(order[position.expect("the domain consists of the names")].clone());
    }

    Permutation::of(&Value::function(domain, values)).ok()
}

/// Returns the names in all possible orders.
fn orders(names: &[Value]) -> Vec<Vec<Value>> {
    if names.is_empty() {
        return vec![Vec::new()];
    }

    let mut all = Vec::new();
    for position in 0..names.len() {
        let mut rest = names.to_vec();
        let first = rest.remove(position);
        for mut order in orders(&rest) {
            order.insert(0, first.clone());
            all.push(order);
        }
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;
    use modelfuzz_tla::Spec;
    use modelfuzz_tla::loader::Memory;

    fn evaluator() -> FastEvaluator {
        let files = Memory::new(vec![
            (
                "Empty.tla".to_owned(),
                "---- MODULE Empty ----\n====".to_owned(),
            ),
            ("Empty.cfg".to_owned(), String::new()),
        ]);
        FastEvaluator::new(&Spec::load(&files, "Empty.tla", "Empty.cfg").unwrap())
    }

    fn parts_of(value: &Value) -> Rc<[u64]> {
        let mut evaluator = evaluator();
        let word = evaluator.add(value);
        parts(&evaluator, word)
    }

    fn view_parts_of(value: &Value) -> Rc<[u64]> {
        let mut evaluator = evaluator();
        let word = evaluator.add(value);
        view_parts(&evaluator, word)
    }

    fn sequence(numbers: &[i64]) -> Value {
        Value::seq(numbers.iter().map(|number| Value::Int(*number)).collect())
    }

    #[test]
    fn the_names_of_nodes_do_not_count_in_parts_of_a_view() {
        let nodes = || Set::new(vec![Value::model("n1"), Value::model("n2")]);
        let view = |a: i64, b: i64| {
            view_parts_of(&Value::function(
                nodes(),
                vec![Value::Int(a), Value::Int(b)],
            ))
        };

        let (here, there) = (view(1, 2), view(2, 1));
        assert_eq!((here[0], here[1]), (there[1], there[0]));
        assert_ne!(here[0], here[1]);

        assert_eq!(
            view_parts_of(&sequence(&[1, 2])),
            parts_of(&sequence(&[1, 2]))
        );

        let inner = |a: i64, b: i64| {
            let function = Value::function(nodes(), vec![Value::Int(a), Value::Int(b)]);
            view_parts_of(&Value::seq(vec![Value::Int(9), function]))
        };
        assert_eq!(
            (inner(1, 2)[0], inner(1, 2)[1]),
            (inner(2, 1)[0], inner(2, 1)[2])
        );
        assert!(view_parts_of(&Value::Int(7)).is_empty());
    }

    #[test]
    fn each_element_of_a_set_is_a_part() {
        let set = |numbers: &[i64]| {
            parts_of(&Value::set(
                numbers.iter().map(|number| Value::Int(*number)).collect(),
            ))
        };

        assert_eq!(set(&[2, 1]), set(&[1, 2]));
        assert_eq!(set(&[1, 2])[0], set(&[1])[0]);
        assert_eq!(parts_of(&Value::interval(1, 2)), set(&[1, 2]));
    }

    #[test]
    fn a_part_consists_of_its_place_and_its_value() {
        let (one, other) = (parts_of(&sequence(&[1, 2])), parts_of(&sequence(&[1, 3])));
        assert_eq!(one.len(), 2);
        assert_eq!(one[0], other[0]);
        assert_ne!(one[1], other[1]);
        assert_ne!(
            parts_of(&sequence(&[1]))[0],
            parts_of(&sequence(&[2, 1]))[1],
            "the same value elsewhere"
        );
        assert_eq!(parts_of(&Value::Int(7)).len(), 1);
    }

    #[test]
    fn views_that_differ_only_in_the_names_of_nodes_are_equal() {
        let names: Vec<Value> = ["n1", "n2", "n3"].map(Value::model).to_vec();
        let all: Vec<Permutation> = orders(&names)
            .into_iter()
            .filter_map(|order| permutation(&names, order))
            .collect();
        assert_eq!(all.len(), 6);

        let fingerprint = |numbers: [i64; 3]| {
            let values = numbers.iter().map(|number| Value::Int(*number)).collect();
            let mut evaluator = evaluator();
            let view = evaluator.add(&Value::function(Set::new(names.clone()), values));
            symmetric_fingerprint(&evaluator, view, &all)
        };

        assert_eq!(fingerprint([1, 2, 2]), fingerprint([2, 1, 2]));
        assert_eq!(fingerprint([1, 2, 3]), fingerprint([3, 1, 2]));
        assert_ne!(fingerprint([1, 2, 2]), fingerprint([1, 1, 2]));
    }
}
