//! Values that may be equal although their representations differ.
//!
//! A set that cannot be enumerated is compared by its definition, so `==` wrongly distinguishes
//! `Nat \cup {1}` from `Nat`. Such a set is *ambiguous*, as is any value that contains it. The
//! evaluator keeps ambiguous values out of explicit sets and function domains, whose operations
//! rely on `==`.

use super::kind::Kind;
use super::{Lazy, Set, SetError, Size, Value};

impl Lazy {
    fn is_ambiguous(&self) -> bool {
        if self.elements().is_some() {
            return false;
        }

        // Two infinite sets of these kinds are equal only if they have the same kind and parts.
        let is_determined_by_parts = matches!(
            self.0.kind,
            Kind::Naturals
                | Kind::Integers
                | Kind::Strings
                | Kind::Powerset(_)
                | Kind::Sequences(_)
                | Kind::Records { .. }
                | Kind::Product(_)
        );
        !is_determined_by_parts
            || self.size() != Size::Infinite
            || self.children().iter().any(Value::is_ambiguous)
    }
}

impl Value {
    /// Returns whether the value is ambiguous. `==` is exact for two values that are not.
    #[inline]
    pub(crate) fn is_ambiguous(&self) -> bool {
        match self {
            Value::Bool(_) | Value::Int(_) | Value::Str(_) | Value::Model(_) => false,
            Value::Set(set) => set.block().is_ambiguous(),
            Value::Seq(seq) => seq.block().is_ambiguous(),
            Value::Record(record) => record.block().is_ambiguous(),
            Value::Function(function) => function.block().is_ambiguous(),
            Value::Lazy(lazy) => lazy.is_ambiguous(),
        }
    }

    /// Returns an error if the value is ambiguous.
    #[inline]
    pub(crate) fn require_unambiguous(&self) -> Result<(), SetError> {
        if self.is_ambiguous() {
            return Err(SetError::ambiguous(self));
        }
        Ok(())
    }

    /// Returns `{a, b, ...}`. If an element is ambiguous, the result supports `\in` and `UNION`,
    /// but cannot be enumerated.
    ///
    /// # Errors
    /// Fails if the elements are of different kinds, or if sets are nested too deeply.
    pub(crate) fn checked_set(elements: Vec<Value>) -> Result<Value, SetError> {
        let set = Set::checked(elements)?;
        if set.block().is_ambiguous() {
            return Lazy::build(Kind::Listed(set.as_slice().to_vec()));
        }
        Ok(Value::Set(set))
    }

    /// Returns the elements of a set, some of which may be equal.
    pub(in crate::value) fn elements_with_duplicates(&self) -> Result<Vec<Value>, SetError> {
        if let Value::Lazy(lazy) = self {
            match &lazy.0.kind {
                Kind::Listed(elements) => return Ok(elements.clone()),
                Kind::Union(sets) => {
                    let mut elements = Vec::new();
                    for set in sets {
                        elements.extend(set.elements_with_duplicates()?);
                    }
                    return Ok(elements);
                }
                _ => {}
            }
        }

        Ok(self.as_set()?.as_slice().to_vec())
    }

    /// Returns whether the value is one of `elements`. Any of the values may be ambiguous.
    pub(in crate::value) fn is_among(&self, elements: &[Value]) -> Result<bool, SetError> {
        if elements.contains(self) {
            return Ok(true);
        }

        // The answer is known only if every element provably differs.
        for element in elements {
            self.try_eq(element)?;
        }
        Ok(false)
    }
}
