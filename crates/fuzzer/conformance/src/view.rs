//! Views decide which states count as equal.
//!
//! With `--symmetry`, views that differ only in node names count as equal.

use modelfuzz_bridge::node_value;
use modelfuzz_spec::Spec;
use modelfuzz_tla::fast::{FastEvaluator, StateRef, Word};
use modelfuzz_tla::value::{Permutation, Set, Value};

/// The maximum number of nodes with symmetry. Five nodes have 120 permutations.
pub const MAX_SYMMETRIC_NODES: u8 = 5;

/// Returns all permutations of the nodes `n1`, `n2`, ... except the identity. The result is empty
/// if the configuration does not define all nodes.
pub fn node_permutations(spec: &Spec, nodes: u8) -> Vec<Permutation> {
    let mut names = Vec::new();
    for index in 0..nodes.min(MAX_SYMMETRIC_NODES) {
        let Ok(name) = node_value(index.into(), spec) else {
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
    if permutations.is_empty() {
        return evaluator.fingerprint(value);
    }

    smallest_fingerprint(&evaluator.value(value), permutations)
}

/// Returns the smallest fingerprint among all permutations of a whole state.
pub fn state_fingerprint(
    evaluator: &FastEvaluator,
    state: StateRef,
    permutations: &[Permutation],
) -> u64 {
    if permutations.is_empty() {
        return evaluator.state_fingerprint(state);
    }

    let values = evaluator.export(state).values().to_vec();
    smallest_fingerprint(&Value::seq(values), permutations)
}

fn smallest_fingerprint(value: &Value, permutations: &[Permutation]) -> u64 {
    permutations
        .iter()
        .map(|permutation| permutation.apply(value).fingerprint())
        .fold(value.fingerprint(), u64::min)
}

/// Returns the permutation that replaces each name with the name at the same position of `order`.
/// Returns `None` if the names are not distinct model values.
fn permutation(names: &[Value], order: Vec<Value>) -> Option<Permutation> {
    let domain = Set::new(names.to_vec());

    // Function values are in domain order.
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
    use modelfuzz_spec::Spec;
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
