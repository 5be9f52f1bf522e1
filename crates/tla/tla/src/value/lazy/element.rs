//! Access to individual elements of sets that are too large to enumerate.

use super::kind::Kind;
use super::{Set, Size, Value};
use crate::value::Record;

impl Value {
    /// Returns a set's cardinality if it follows from the definition, and if [`Value::element`] can
    /// return each of them.
    pub(crate) fn element_count(&self) -> Option<u128> {
        if let Value::Lazy(lazy) = self
            && let Size::Exactly(size) = lazy.size()
        {
            // The size has saturated.
            if size == u128::MAX {
                return None;
            }

            match lazy.0.kind {
                Kind::Interval { .. } => return Some(size),
                Kind::Powerset(_)
                | Kind::Functions(_)
                | Kind::Records { .. }
                | Kind::Product(_) => {
                    // `Value::element` builds an element from elements of the parts.
                    for part in lazy.children() {
                        part.element_count()?;
                    }
                    return Some(size);
                }
                _ => {}
            }
        }

        Some(self.as_set().ok()?.len() as u128)
    }

    /// Returns the element with this index, which must be less than [`Value::element_count`].
    /// Elements are not indexed in value order.
    pub(crate) fn element(&self, index: u128) -> Option<Value> {
        let Value::Lazy(lazy) = self else {
            return self.listed_element(index);
        };

        match &lazy.0.kind {
            Kind::Interval { lo, .. } => {
                let offset = u64::try_from(index).ok()?;
                lo.checked_add_unsigned(offset).map(Value::Int)
            }
            Kind::Powerset([base]) => {
                // Each bit of the index selects one element.
                let mut subset = Vec::new();
                for (bit, element) in base.as_set().ok()?.iter().enumerate() {
                    if (index >> bit) & 1 == 1 {
                        subset.push(element.clone());
                    }
                }
                Some(Value::Set(Set::from_sorted(subset)))
            }
            Kind::Functions([domain, range]) => {
                let domain = domain.as_set().ok()?;
                let values = combination(std::iter::repeat_n(range, domain.len()), index)?;
                Some(Value::function(domain.clone(), values))
            }
            Kind::Records { shape, sets } => {
                let values = combination(sets.iter(), index)?;
                Some(Value::Record(Record::with_shape(shape, values)))
            }
            Kind::Product(sets) => combination(sets.iter(), index).map(Value::seq),
            _ => self.listed_element(index),
        }
    }

    fn listed_element(&self, index: u128) -> Option<Value> {
        let set = self.as_set().ok()?;
        set.as_slice().get(index as usize).cloned()
    }
}

/// Chooses one element from each set. `index` has one digit for each set, whose base is the size of
/// this set.
fn combination<'v>(sets: impl Iterator<Item = &'v Value>, mut index: u128) -> Option<Vec<Value>> {
    let mut chosen = Vec::new();
    for set in sets {
        let count = set.element_count()?;
        chosen.push(set.element(index.checked_rem(count)?)?);
        index /= count;
    }
    Some(chosen)
}
