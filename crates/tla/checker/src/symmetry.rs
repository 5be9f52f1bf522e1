//! `SYMMETRY`: states that only differ by a permutation of model values count as one.

use std::cell::RefCell;

use modelfuzz_spec::Spec;
use modelfuzz_tla::fast::{FastEvaluator, StateRef, Word};
use modelfuzz_tla::value::{Permutation, Value};
use modelfuzz_tla::{EvalError, Evaluator, State};

use super::images::Images;
use super::successors::Successor;

/// The maximum number of permutations. This allows one set of 8 values, or sets of 5, 5 and 2
/// values.
const MAX_PERMUTATIONS: usize = 40_320;

/// The group of permutations that a `SYMMETRY` set generates, without the identity.
pub(super) struct Symmetry {
    permutations: Vec<Permutation>,
    images: RefCell<Images>,
    /// The memory for states that the complete evaluator has found, because [`Images`] reads words.
    fast: RefCell<FastEvaluator>,
}

impl Symmetry {
    /// Evaluates the `SYMMETRY` of the configuration. Returns `None` if there is none.
    pub(super) fn from_spec(
        spec: &Spec,
        evaluator: &mut Evaluator,
    ) -> Result<Option<Symmetry>, EvalError> {
        let Some(symmetry) = spec.symmetry() else {
            return Ok(None);
        };
        let set = evaluator.eval(spec, symmetry, &State::new(Vec::new()))?;

        let error = |message: String| {
            let (span, name) = spec.expression_place(symmetry);
            EvalError {
                message: format!("SYMMETRY `{name}`: {message}"),
                span,
                chain: Vec::new(),
            }
        };

        let set = set.as_set().map_err(|reason| error(reason.to_string()))?;
        let given: Result<Vec<Permutation>, _> = set.iter().map(Permutation::of).collect();
        let given = given.map_err(|reason| error(reason.to_string()))?;

        let Some(permutations) = generate_group(&given) else {
            return Err(error(format!(
                "there are more than {MAX_PERMUTATIONS} permutations: \
                 use smaller sets of model values"
            )));
        };
        Ok(Some(Symmetry::new(spec, permutations)))
    }

    fn new(spec: &Spec, permutations: Vec<Permutation>) -> Symmetry {
        Symmetry {
            permutations,
            images: RefCell::default(),
            fast: RefCell::new(FastEvaluator::new(spec)),
        }
    }

    /// Returns a fingerprint that is the same for all symmetric states.
    pub(super) fn fingerprint(&self, state: &Successor<'_>) -> u64 {
        match state {
            Successor::Fast {
                evaluator, state, ..
            } => self.fingerprint_of(evaluator, *state),
            Successor::Complete { state, .. } => {
                let mut fast = self.fast.borrow_mut();
                fast.reset();
                let state = fast.import(state);
                self.fingerprint_of(&fast, state)
            }
        }
    }

    fn fingerprint_of(&self, evaluator: &FastEvaluator, state: StateRef) -> u64 {
        let mut images = self.images.borrow_mut();
        let least = images.least(&self.permutations, evaluator, evaluator.values(state));
        State::fingerprint_of(least.iter().copied())
    }

    /// Returns the view fingerprint for the first symmetric state. `view` is the view of this
    /// state, and it only [copies values](copies_values) of variables.
    pub(super) fn fingerprint_of_view(
        &self,
        evaluator: &FastEvaluator,
        state: StateRef,
        view: Word,
    ) -> u64 {
        let mut images = self.images.borrow_mut();
        images.select_first(&self.permutations, evaluator, evaluator.values(state));
        images.in_selected(&self.permutations, evaluator, view)
    }

    /// Returns the first of all states that are symmetric to this one, in value order.
    pub(super) fn least(&self, state: &State) -> State {
        let mut least: Option<Vec<Value>> = None;
        for permutation in &self.permutations {
            let permuted: Vec<Value> = state
                .values()
                .iter()
                .map(|value| permutation.apply(value))
                .collect();
            if permuted.as_slice() < least.as_deref().unwrap_or(state.values()) {
                least = Some(permuted);
            }
        }

        least.map_or_else(|| state.clone(), State::new)
    }
}

/// Returns all compositions of some permutations, without the identity. Returns `None` if there are
/// too many.
fn generate_group(given: &[Permutation]) -> Option<Vec<Permutation>> {
    let mut all: Vec<Permutation> = Vec::new();
    let mut known = modelfuzz_tla::hash::Set::default();
    let mut open: Vec<Permutation> = given.to_vec();

    while let Some(next) = open.pop() {
        if next.is_identity() || !known.insert(next.clone()) {
            continue;
        }
        if all.len() >= MAX_PERMUTATIONS {
            return None;
        }

        open.extend(given.iter().map(|other| next.then(other)));
        all.push(next);
    }

    Some(all)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn permutation(pairs: &[(&str, &str)]) -> Permutation {
        let (keys, values) = pairs
            .iter()
            .map(|(key, value)| (Value::model(key), Value::model(value)))
            .unzip();
        let domain = modelfuzz_tla::value::Set::new(keys);
        Permutation::of(&Value::function(domain, values)).unwrap()
    }

    #[test]
    fn transpositions_and_rotations_generate_groups() {
        let swap = permutation(&[("a", "b"), ("b", "a")]);
        let other = permutation(&[("b", "c"), ("c", "b")]);
        assert_eq!(generate_group(&[swap.clone(), other]).unwrap().len(), 5);
        assert_eq!(generate_group(&[swap]).unwrap().len(), 1);
        let rotation = permutation(&[("a", "b"), ("b", "c"), ("c", "d"), ("d", "a")]);
        assert_eq!(generate_group(&[rotation]).unwrap().len(), 3);
    }

    #[test]
    fn symmetric_states_have_one_fingerprint_and_one_least_state() {
        let files = [
            ("M.tla", "---- MODULE M ----\nVARIABLES x, y, z\n===="),
            ("M.cfg", ""),
        ];
        let files = modelfuzz_tla::loader::Memory::new(
            files
                .map(|(name, text)| (name.to_owned(), text.to_owned()))
                .to_vec(),
        );
        let spec = Spec::load(&files, "M.tla", "M.cfg").unwrap();

        let swap = permutation(&[("a", "b"), ("b", "a")]);
        let rotation = permutation(&[("a", "b"), ("b", "c"), ("c", "a")]);
        let symmetry = Symmetry::new(&spec, generate_group(&[swap, rotation]).unwrap());
        let [a, b, c, d] = ["a", "b", "c", "d"].map(Value::model);

        // A set, a function and a record with nested values of all kinds.
        let state = |x: &Value, y: &Value, z: &Value| {
            let pair = |first: &Value, second: &Value| {
                Value::seq(vec![first.clone(), Value::Int(7), second.clone()])
            };
            let domain = modelfuzz_tla::value::Set::new(vec![x.clone(), y.clone(), z.clone()]);
            let number = |key: &Value| Value::Int(i64::from(key == x) + 2 * i64::from(key == y));
            let numbers = domain.iter().map(number).collect();
            let field = ("f".into(), Value::set(vec![x.clone(), d.clone()]));
            State::new(vec![
                Value::set(vec![pair(x, y), pair(y, z), pair(x, x)]),
                Value::function(domain, numbers),
                Value::record(vec![field, ("g".into(), Value::string("a"))]),
            ])
        };
        let fingerprint = |state: &State| {
            symmetry.fingerprint(&Successor::Complete {
                before: None,
                state: state.clone(),
            })
        };

        let first = state(&a, &b, &c);
        for [x, y, z] in [
            [&a, &c, &b],
            [&b, &a, &c],
            [&b, &c, &a],
            [&c, &a, &b],
            [&c, &b, &a],
        ] {
            let other = state(x, y, z);
            assert_eq!(fingerprint(&first), fingerprint(&other));
            assert!(symmetry.least(&first) == symmetry.least(&other));
        }

        assert_ne!(fingerprint(&first), fingerprint(&state(&a, &a, &b)));
        assert_ne!(fingerprint(&first), fingerprint(&state(&a, &b, &d)));

        // The view of a state is permuted like the state.
        for [x, y, z] in [
            [&c, &b, &a],
            [&b, &b, &c],
            [&c, &b, &b],
            [&b, &c, &b],
            [&c, &c, &c],
            [&d, &c, &b],
            [&c, &d, &d],
        ] {
            let mut fast = symmetry.fast.borrow_mut();
            fast.reset();
            let (state, least) = (state(x, y, z), symmetry.least(&state(x, y, z)));
            let imported = fast.import(&state);

            for (variable, least) in least.values().iter().enumerate() {
                let view = fast.values(imported)[variable];
                assert_eq!(
                    symmetry.fingerprint_of_view(&fast, imported, view),
                    least.fingerprint()
                );
            }
        }
    }
}
