//! Guesses an order of a long history.
//!
//! In a queue, the order of two overlapping writes is revealed only when they are read, much later.
//! A search that discovers a bad guess that late must try every order of the intervening calls.
//! Most written values are unique, however, so this search makes three assumptions:
//!
//! - Writes take effect in the order in which their values are first seen.
//! - A write with an unknown outcome takes effect if its value is seen, and otherwise never.
//! - Each call takes effect between its start and its return, even if the consistency is weaker.
//!
//! An order that this search finds is correct. If it finds none, the complete search must decide.

use modelfuzz_core::trace::Value;
use modelfuzz_tla::hash::Map;

use super::search::{Decision, decide};
use super::{ApiError, Call, Checker, Outcome};

/// The work budget per step before the complete search takes over.
const WORK_PER_STEP: u64 = 2_000;

/// The values that a call writes, and those that it has seen. A value may belong to a key.
#[derive(Debug, Default)]
pub(crate) struct Values<'h> {
    pub written: Vec<(Option<&'h Value>, &'h Value)>,
    pub seen: Vec<(Option<&'h Value>, &'h Value)>,
}

impl<'h> Values<'h> {
    /// Returns the `value` argument and all parts of the result.
    pub fn of(call: &'h Call) -> Values<'h> {
        let mut values = Values::default();
        values
            .written
            .extend(call.argument("value").map(|value| (None, value)));

        if let Outcome::Success(result) = &call.outcome {
            values.see(result);
        }
        for item in &call.items {
            values.see(&item.value);
        }
        values
    }

    fn see(&mut self, value: &'h Value) {
        match value {
            Value::Seq(parts) | Value::Set(parts) => {
                for part in parts {
                    self.see(part);
                }
            }
            Value::Record(fields) => {
                for (_, part) in fields {
                    self.see(part);
                }
            }
            _ => self.seen.push((None, value)),
        }
    }
}

/// Where a call's uniquely written values are first observed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Sight {
    /// The call writes no unique value.
    Unclear,
    /// No other call has seen a value.
    Never,
    /// The call with this index has seen a value, at this position of its result.
    By(usize, usize),
}

impl Checker {
    /// Returns whether a short search finds an order. The calls must be sorted by start time, and
    /// `values` has an entry for each of them.
    pub(crate) fn has_likely_order(
        &mut self,
        calls: &[&Call],
        values: &[Values<'_>],
        limit: u64,
    ) -> Result<bool, ApiError> {
        let sights = first_sights(values);
        let first = self.skip_serial_start(calls)?;

        // The search tries the earlier calls of this list first.
        let mut indices = Vec::from_iter(first..calls.len());
        indices.sort_by_key(|index| match sights[*index] {
            Sight::Unclear => (*index, usize::MAX),
            Sight::By(reader, position) => (reader, position),
            Sight::Never => (usize::MAX, 0),
        });
        indices.retain(|index| {
            let call = calls[*index];
            let is_required = matches!(call.outcome, Outcome::Success(_)) || !call.items.is_empty();
            is_required || sights[*index] != Sight::Never
        });

        let sorted = Vec::from_iter(indices.iter().map(|index| calls[*index]));
        let (mut steps, meaning) = self.steps(&sorted)?;
        for (step, part) in steps.iter_mut().zip(&meaning) {
            step.is_sequential = false;
            if let (None, Sight::By(reader, _)) = (step.returned, sights[indices[part.call]]) {
                step.returned = calls[reader].returned.filter(|end| *end >= step.called);
            }
        }

        let limit = limit.min(WORK_PER_STEP * (steps.len() as u64 + 1));
        let mut plan = self.plan(&sorted, steps, &meaning);
        plan.needs_longest = false;

        let (_, decision) = decide(&mut self.model, &[plan], limit, &self.work);
        Ok(matches!(decision, Decision::Accepted(_)))
    }
}

fn first_sights(values: &[Values<'_>]) -> Vec<Sight> {
    let mut writers = Map::default();
    for (index, of_call) in values.iter().enumerate() {
        for value in &of_call.written {
            let writer = writers.entry(*value);
            writer
                .and_modify(|known| *known = None)
                .or_insert(Some(index));
        }
    }

    let mut sights = vec![Sight::Unclear; values.len()];
    for (index, of_call) in values.iter().enumerate() {
        let mut written = of_call.written.iter();
        if !of_call.written.is_empty() && written.all(|value| writers[value].is_some()) {
            sights[index] = Sight::Never;
        }
    }

    for (reader, of_call) in values.iter().enumerate() {
        for (position, value) in of_call.seen.iter().enumerate() {
            // Jepsen repeats the value of a write in its result.
            if let Some(Some(writer)) = writers.get(value)
                && *writer != reader
                && sights[*writer] == Sight::Never
            {
                sights[*writer] = Sight::By(reader, position);
            }
        }
    }
    sights
}
