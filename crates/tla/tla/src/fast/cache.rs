//! Recent results of loops and state functions, by the fingerprints of the values that they read.
//!
//! Specs often derive a value from a long log, as in `CHOOSE k \in 1..Len(log) : IsLastChange(k)`, and need it far
//! more often than the log changes.

use super::code::Cached;
use super::heap::Heap;
use super::machine::apply;
use super::registers::Registers;
use super::word::{Word, tag};
use super::{FastEvaluator, StateRef};
use crate::eval::EvalError;
use crate::hash::mix;
use crate::ir::{ExprId, Program};

/// The number of results. A new one replaces whichever has its slot.
const SLOTS: usize = 1 << 10;

/// The number of words beyond which a kept value is separated from what its evaluation has left behind.
const MAX_GARBAGE: usize = 1 << 12;

#[derive(Clone, Copy, Default)]
struct Slot {
    key: u64,
    value: Word,
    /// The heap may discard the value at any time. It has not if the fingerprint is still in place.
    fingerprint: u64,
    /// What the evaluation has cost. A hit costs the same, so that no limit depends on the cache.
    iterations: u64,
}

pub struct Cache(Box<[Slot; SLOTS]>);

impl Default for Cache {
    fn default() -> Cache {
        Cache(Box::new([Slot::default(); SLOTS]))
    }
}

impl Cache {
    #[inline]
    fn get(&self, key: u64, heap: &Heap) -> Option<&Slot> {
        let slot = &self.0[key as usize % SLOTS];
        let is_known = slot.key == key && !slot.value.is_none();
        (is_known && heap.still_has(slot.value, slot.fingerprint)).then_some(slot)
    }

    fn insert(&mut self, key: u64, value: Word, iterations: u64, heap: &Heap) {
        if value.tag() != tag::FOREIGN {
            self.0[key as usize % SLOTS] = Slot {
                key,
                value,
                fingerprint: heap.fingerprint(value),
                iterations,
            };
        }
    }

    /// Returns the result of an expression if it is known. Otherwise it is evaluated, until [`Cache::end`].
    #[inline(never)]
    pub fn begin(
        &self,
        site: &mut Cached,
        registers: &Registers,
        heap: &Heap,
        steps: &mut u64,
    ) -> Option<Word> {
        site.key = key_of(site, registers, heap);
        site.steps = *steps;

        let slot = self.get(site.key?, heap)?;
        *steps = steps.checked_sub(slot.iterations)?;
        Some(slot.value)
    }

    #[inline(never)]
    pub fn end(&mut self, site: &Cached, value: Word, heap: &Heap, steps: u64) {
        let iterations = site.steps - steps;
        if let Some(key) = site.key.filter(|_| iterations >= site.min_iterations) {
            self.insert(key, value, iterations, heap);
        }
    }
}

/// Hashes the inputs of an expression, unless one of them has no reliable fingerprint.
fn key_of(site: &Cached, registers: &Registers, heap: &Heap) -> Option<u64> {
    let mut key = site.hash;
    for (whole, entry) in &site.inputs {
        let value = match entry {
            Some(entry) => apply(heap, registers[*whole], registers[*entry])?,
            None => registers[*whole],
        };
        if value.is_none() || value.tag() == tag::FOREIGN {
            return None;
        }
        key = mix(key, heap.fingerprint(value));
    }
    Some(key)
}

impl FastEvaluator {
    /// Like [`FastEvaluator::eval`], but leaves the value in the memory.
    ///
    /// # Errors
    ///
    /// Fails like [`Evaluator::eval`](crate::Evaluator::eval).
    pub fn eval_and_keep(
        &mut self,
        program: &Program,
        expr: ExprId,
        state: StateRef,
    ) -> Result<Word, EvalError> {
        let size = self.size();
        let word = self.eval_word(program, expr, state)?;
        if self.size() <= size + MAX_GARBAGE {
            return Ok(word);
        }

        let value = self.value(word);
        self.machine.heap.truncate(size);
        Ok(self.add(&value))
    }

    /// Returns the value that was cached under a hash, unless it has been evicted or discarded.
    #[inline]
    pub fn cached(&self, key: u64) -> Option<Word> {
        let slot = self.machine.cache.get(key, &self.machine.heap)?;
        Some(slot.value)
    }

    /// Forgets all results. A hit saves memory, so call this wherever a limit on the [size](FastEvaluator::size) must
    /// not depend on earlier evaluations.
    pub fn clear_cache(&mut self) {
        self.machine.cache.0.fill(Slot::default());
    }

    /// Caches a value under a hash of everything that it depends on.
    pub fn cache(&mut self, key: u64, value: Word) {
        self.machine.cache.insert(key, value, 0, &self.machine.heap);
    }
}
