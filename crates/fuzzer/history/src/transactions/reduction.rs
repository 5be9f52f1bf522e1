//! Reduces a rejected history to a few transactions that are still rejected.
//!
//! A history that a level allows stays allowed if a transaction is removed together with all traces
//! of its writes, so a reduced history has an anomaly only if the whole history has it.

use modelfuzz_core::trace::Value;
use modelfuzz_tla::hash::Map;

use super::transaction::{Access, Transaction};

/// The transaction that has written each value to each key.
pub(super) struct Writers<'t>(Map<(&'t Value, &'t Value), usize>);

impl<'t> Writers<'t> {
    /// Returns `None` if reads cannot be traced to a unique write.
    pub fn new(transactions: &'t [Transaction]) -> Option<Writers<'t>> {
        let mut writers = Map::default();
        for (position, transaction) in transactions.iter().enumerate() {
            for write in transaction.writes() {
                let earlier = writers.insert((&write.key, &write.value), position);
                if earlier.is_some() || write.value == Value::NIL {
                    return None;
                }
            }
        }
        Some(Writers(writers))
    }

    /// Returns the position of the transaction that has written a value.
    pub fn of(&self, key: &Value, value: &Value) -> Option<usize> {
        self.0.get(&(key, value)).copied()
    }
}

/// Returns the sorted indices of a minimal set of transactions that is still rejected. Stops early
/// if `is_rejected` returns `None`.
pub(super) fn reduce(
    all: &[Transaction],
    writers: &Writers<'_>,
    mut is_rejected: impl FnMut(&[Transaction]) -> Option<bool>,
) -> Vec<usize> {
    let mut kept = Vec::from_iter(0..all.len());
    let mut size = all.len();

    loop {
        size = size.div_ceil(2);
        let count = kept.len();

        // The last transactions go first, so that the earliest anomaly remains.
        let mut end = kept.len();
        while end > 0 {
            let start = end.saturating_sub(size);
            let candidate = [&kept[..start], &kept[end..]].concat();
            match is_rejected(&select(all, writers, &candidate)) {
                Some(true) => kept = candidate,
                Some(false) => {}
                None => return kept,
            }
            end = start;
        }

        if size == 1 && kept.len() == count {
            return kept;
        }
    }
}

/// Returns the transactions at some sorted positions, without the values that others have written.
pub(super) fn select(
    all: &[Transaction],
    writers: &Writers<'_>,
    kept: &[usize],
) -> Vec<Transaction> {
    let is_kept = |key: &Value, value: &Value| {
        let writer = writers.of(key, value);
        writer.is_none_or(|writer| kept.binary_search(&writer).is_ok())
    };

    let mut selected = Vec::from_iter(kept.iter().map(|position| all[*position].clone()));
    for transaction in &mut selected {
        let steps = &mut transaction.steps;
        steps.retain(|step| step.access != Access::Read || is_kept(&step.key, &step.value));

        for step in steps {
            if let (Access::List, Value::Seq(elements)) = (step.access, &mut step.value) {
                elements.retain(|element| is_kept(&step.key, element));
                if elements.is_empty() {
                    step.value = Value::NIL;
                }
            }
        }
    }
    selected
}
