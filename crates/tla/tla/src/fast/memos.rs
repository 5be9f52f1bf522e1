//! The memoised values of recursive functions.

use super::heap::Heap;
use super::word::Word;
use crate::hash::Map;

/// The memoised values of one recursive function.
struct Memo {
    domain: Word,
    /// The arguments and values, keyed by argument fingerprint.
    known: Map<u64, (Word, Word)>,
}

/// The memoised values for all recursive functions in one evaluation.
#[derive(Default)]
pub struct Memos(Vec<Memo>);

impl Memos {
    pub fn clear(&mut self) {
        self.0.clear();
    }

    /// Adds a function and returns its number.
    pub fn add(&mut self, domain: Word) -> Word {
        self.0.push(Memo {
            domain,
            known: Map::default(),
        });
        Word::index(self.0.len() - 1)
    }

    /// Returns the value for an argument, or `Some(None)` if the value is not known yet. Gives up
    /// if the argument is outside the domain.
    pub fn recall(&self, memo: Word, key: Word, heap: &Heap) -> Option<Option<Word>> {
        let memo = &self.0[memo.to_index()];
        if let Some(&(known, value)) = memo.known.get(&heap.fingerprint(key))
            && heap.same(known, key)
        {
            return Some(Some(value));
        }

        if heap.has_element(memo.domain, key)? {
            Some(None)
        } else {
            None
        }
    }

    pub fn remember(&mut self, memo: Word, key: Word, value: Word, heap: &Heap) {
        let memo = &mut self.0[memo.to_index()];
        memo.known.insert(heap.fingerprint(key), (key, value));
    }
}
