//! States outside the fast evaluator's memory.
//!
//! A model checker keeps millions of states that it is not currently evaluating. A packed state is
//! a copy of all words that belong to one state. The memory has the same length after each
//! [reset](FastEvaluator::reset), so the copy already contains the offsets that its values will
//! have. Loading it takes a single memory copy.

use super::heap::Heap;
use super::word::{Word, tag};
use super::{FastEvaluator, StateRef};

/// A state that one [`FastEvaluator`] has packed. Only this evaluator can load it.
pub struct PackedState(Box<[Word]>);

impl FastEvaluator {
    /// Copies a state. Returns `None` if a variable has a rare value that only the complete
    /// evaluator understands.
    pub fn pack(&mut self, state: StateRef) -> Option<PackedState> {
        let heap = &self.machine.heap;
        let packed = &mut self.machine.scratch.values;

        packed.clear();
        packed.extend_from_slice(heap.words(state.0 as usize, self.variables));
        heap.pack_parts(0, self.variables, packed)?;

        Some(PackedState(Box::from(packed.as_slice())))
    }

    /// Resets the memory and adds a state. [`FastEvaluator::prepare`] must not have been called
    /// since it was packed.
    #[inline]
    pub fn load(&mut self, state: &PackedState) -> StateRef {
        self.reset();
        self.add_state(&state.0)
    }
}

impl Heap {
    /// Adds the values to which some words of `packed` refer, and changes these words accordingly.
    /// Values that survive a reset are not copied.
    fn pack_parts(&self, first: usize, count: usize, packed: &mut Vec<Word>) -> Option<()> {
        for at in first..first + count {
            let word = packed[at];
            if word.is_placed() {
                packed[at] = self.packed(word, packed)?;
            }
        }
        Some(())
    }

    /// Adds a value to `packed`. Returns the word that will refer to it once the packed state is
    /// loaded.
    fn packed(&self, word: Word, packed: &mut Vec<Word>) -> Option<Word> {
        let (kept_words, kept_foreign) = self.kept();
        if word.tag() == tag::FOREIGN {
            return (word.number() < kept_foreign).then_some(word);
        }
        if word.place() < kept_words {
            return Some(word);
        }

        let first = packed.len();
        packed.extend_from_slice(self.with_header(word));

        // Values of depth 1 have no parts in the heap.
        if word.depth() > 1 {
            // The header has two words. The fingerprint is not a value, and the second word is a
            // value only if it is the domain of a function.
            let skipped = if word.tag() == tag::FUNCTION { 1 } else { 2 };
            self.pack_parts(first + skipped, word.len() + 2 - skipped, packed)?;
        }

        // `FastEvaluator::load` puts the packed words right after the kept words.
        word.moved(kept_words + first)
    }
}
