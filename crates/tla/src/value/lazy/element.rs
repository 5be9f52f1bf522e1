//! Single elements of sets that are too large to be enumerated.

use super::kind::Kind;
use super::{Set, Size, Value};
use crate::value::Record;

impl Value {
    /// Returns the number of elements of a set if its definition shows the number, and if [`Value::element`] can return
    /// each of them.
    pub(crate) fn element_count(&self) -> Option<u128> {
        let Value::Lazy(lazy) = self else {
            return Some(self.as_set().ok()?.len() as u128);
        };
        match (&lazy.0.kind, lazy.size()) {
            // The size does not fit into the number.
            (_, Size::Exactly(u128::MAX)) => None,
            (Kind::Interval { .. }, Size::Exactly(size)) => Some(size),
            (
                Kind::Powerset(_) | Kind::Functions(_) | Kind::Records { .. } | Kind::Product(_),
                Size::Exactly(size),
            ) => lazy
                .children()
                .iter()
                .all(|part| part.element_count().is_some())
                .then_some(size),
            _ => Some(self.as_set().ok()?.len() as u128),
        }
    }

    /// Returns the element with this index, which must be less than [`Value::element_count`]. The order of the elements
    /// is not the order of values.
    pub(crate) fn element(&self, index: u128) -> Option<Value> {
        let Value::Lazy(lazy) = self else {
            return self.as_set().ok()?.as_slice().get(index as usize).cloned();
        };
        let mut rest = index;
        let mut digit = |set: &Value| {
            let count = set.element_count().filter(|count| *count > 0)?;
            let element = set.element(rest % count);
            rest /= count;
            element
        };
        match &lazy.0.kind {
            Kind::Interval { lo, .. } => {
                Some(Value::Int(lo.checked_add(i64::try_from(index).ok()?)?))
            }
            Kind::Powerset([base]) => {
                let chosen = base
                    .as_set()
                    .ok()?
                    .iter()
                    .enumerate()
                    .filter(|(at, _)| (index >> at) & 1 == 1);
                Some(Value::Set(Set::new(
                    chosen.map(|(_, element)| element.clone()).collect(),
                )))
            }
            Kind::Functions([domain, range]) => {
                let domain = domain.as_set().ok()?;
                let values: Option<Vec<Value>> = domain.iter().map(|_| digit(range)).collect();
                Some(Value::function(domain.clone(), values?))
            }
            Kind::Records { shape, sets } => {
                let values: Option<Vec<Value>> = sets.iter().map(digit).collect();
                Some(Value::Record(Record::with_shape(shape, values?)))
            }
            Kind::Product(sets) => sets
                .iter()
                .map(digit)
                .collect::<Option<Vec<Value>>>()
                .map(Value::seq),
            _ => self.as_set().ok()?.as_slice().get(index as usize).cloned(),
        }
    }
}
