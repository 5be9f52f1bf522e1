//! Permutations of model values, for symmetry reduction.

use super::block::MAX_RECURSION;
use super::{NotAPermutation, Record, Set, Symbol, Value};
use crate::cold_sort;

/// A permutation of model values, as returned by `TLC!Permutations`. Stores only the model values
/// that change.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Permutation {
    moves: Vec<(Symbol, Symbol)>,
}

impl Permutation {
    /// Converts a function to a permutation.
    ///
    /// # Errors
    ///
    /// Fails if the function does not map a set of model values onto the same set.
    pub fn of(function: &Value) -> Result<Permutation, NotAPermutation> {
        let (Some(domain), Some(images)) = (function.domain(), function.range()) else {
            return Err(NotAPermutation::new(function));
        };
        if Set::new(images.to_vec()) != domain {
            return Err(NotAPermutation::new(function));
        }

        let mut moves = Vec::new();
        for entry in domain.iter().zip(images) {
            let (Value::Model(from), Value::Model(to)) = entry else {
                return Err(NotAPermutation::new(function));
            };
            if from != to {
                moves.push((from.clone(), to.clone()));
            }
        }
        Ok(Permutation { moves })
    }

    /// Checks whether the permutation changes nothing.
    pub fn is_identity(&self) -> bool {
        self.moves.is_empty()
    }

    /// Returns the image of a model value.
    fn image<'p>(&'p self, symbol: &'p Symbol) -> &'p Symbol {
        match self.moves.iter().find(|(from, _)| from == symbol) {
            Some((_, to)) => to,
            None => symbol,
        }
    }

    /// Returns the permutation that applies `self` first and then `other`.
    pub fn then(&self, other: &Permutation) -> Permutation {
        // The moves are sorted, so that equal permutations have equal lists.
        let both = self.moves.iter().chain(&other.moves);
        let mut moved: Vec<&Symbol> = both.map(|(from, _)| from).collect();
        cold_sort::sort(&mut moved);
        moved.dedup();

        let mut moves = Vec::new();
        for from in moved {
            let to = other.image(self.image(from));
            if from != to {
                moves.push((from.clone(), to.clone()));
            }
        }
        Permutation { moves }
    }

    /// Replaces every model value in `value` by its image. Sets that cannot be enumerated stay the
    /// same.
    pub fn apply(&self, value: &Value) -> Value {
        if value.depth() > MAX_RECURSION {
            return self.apply_deep(value);
        }

        match value {
            Value::Bool(_) | Value::Int(_) | Value::Str(_) => value.clone(),
            Value::Model(symbol) => Value::Model(self.image(symbol).clone()),
            Value::Set(set) => Value::set(self.apply_all(set.as_slice())),
            Value::Seq(seq) => Value::seq(self.apply_all(seq.as_slice())),
            Value::Record(record) => {
                let values = self.apply_all(record.values());
                Value::Record(Record::with_shape(record.shape(), values))
            }
            Value::Function(function) => {
                let entries = function
                    .entries()
                    .map(|(key, value)| (self.apply(key), self.apply(value)));
                function_from(entries.collect())
            }
            Value::Lazy(lazy) => match lazy.elements() {
                Some(set) => Value::set(self.apply_all(set.as_slice())),
                None => value.clone(),
            },
        }
    }

    fn apply_all(&self, values: &[Value]) -> Vec<Value> {
        values.iter().map(|value| self.apply(value)).collect()
    }

    /// Permutes a value that is too deep for recursion.
    #[cold]
    fn apply_deep(&self, value: &Value) -> Value {
        enum Task<'v> {
            /// Pushes the image of the value.
            Permute(&'v Value),
            /// Replaces the parts' images with the image of the whole value.
            Build(&'v Value),
        }

        let mut tasks = vec![Task::Permute(value)];
        let mut images = Vec::new();
        while let Some(task) = tasks.pop() {
            match task {
                Task::Permute(value) if value.depth() <= MAX_RECURSION => {
                    images.push(self.apply(value))
                }
                Task::Permute(value) => {
                    let (keys, items) = value.parts();
                    // The stack reverses the order: the keys run first, then the items, then
                    // `Build`.
                    tasks.push(Task::Build(value));
                    tasks.extend(keys.iter().chain(items).rev().map(Task::Permute));
                }
                Task::Build(value) => {
                    let (keys, items) = value.parts();
                    let items = images.split_off(images.len() - items.len());
                    let keys = images.split_off(images.len() - keys.len());

                    images.push(match value {
                        Value::Set(_) => Value::set(items),
                        Value::Seq(_) => Value::seq(items),
                        Value::Record(_) | Value::Function(_) => {
                            function_from(keys.into_iter().zip(items).collect())
                        }
                        _ => unreachable!("no other value is so deep"),
                    });
                }
            }
        }
        images.pop().expect("the last task builds the whole value")
    }
}

/// Builds a function from argument-value pairs in any order.
fn function_from(mut entries: Vec<(Value, Value)>) -> Value {
    entries.sort_unstable_by(|(a, _), (b, _)| a.cmp(b));
    let (keys, values) = entries.into_iter().unzip();
    Value::function(Set::from_sorted(keys), values)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn swap() -> Permutation {
        let (a, b) = (Value::model("a"), Value::model("b"));
        Permutation::of(&Value::function(
            Set::new(vec![a.clone(), b.clone()]),
            vec![b, a],
        ))
        .unwrap()
    }

    #[test]
    fn model_values_are_replaced_at_every_depth() {
        let value = |a: &str, b: &str| {
            let (a, b) = (Value::model(a), Value::model(b));
            let entries = vec![
                (a.clone(), Value::Int(1)),
                (Value::model("c"), Value::Int(2)),
            ];

            Value::seq(vec![
                Value::record(vec![
                    ("x".into(), b.clone()),
                    ("y".into(), Value::string("a")),
                ]),
                function_from(entries),
                Value::set(vec![a, Value::model("d")]),
                b,
            ])
        };

        assert_eq!(swap().apply(&value("a", "b")), value("b", "a"));
        assert!(swap().then(&swap()).is_identity());
    }

    #[test]
    fn deep_values_are_permuted() {
        let nested =
            |name: &str| (0..5_000).fold(Value::model(name), |inner, _| Value::seq(vec![inner]));
        assert_eq!(swap().apply(&nested("a")), nested("b"));

        let mixed = |name: &str| {
            (0..500).fold(Value::model(name), |inner, _| {
                Value::set(vec![inner, Value::model("c")])
            })
        };
        assert_eq!(swap().apply(&mixed("b")), mixed("a"));
    }

    #[test]
    fn deep_functions_keep_each_value_with_its_argument() {
        let nested = |first: &str, second: &str| {
            let mut value = Value::Int(0);
            for _ in 0..500 {
                value = function_from(vec![
                    (Value::model(first), value),
                    (Value::model(second), Value::Int(1)),
                ]);
            }
            value
        };

        assert_eq!(swap().apply(&nested("a", "b")), nested("b", "a"));
    }

    #[test]
    fn other_functions_are_refused() {
        let set = Set::new(vec![Value::model("a"), Value::model("b")]);
        let onto_one = Value::function(set, vec![Value::model("a"), Value::model("a")]);
        let error = Permutation::of(&onto_one).unwrap_err().to_string();
        assert!(error.contains("expected a permutation of model values"));

        assert!(Permutation::of(&Value::Int(1)).is_err());
        assert!(Permutation::of(&Value::seq(vec![Value::Int(1)])).is_err());
    }
}
