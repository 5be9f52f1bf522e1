//! The known values of recursive functions.

use super::heap::Heap;
use super::word::Word;
use crate::hash::Map;

/// The known values of one recursive function.
struct Memo {
    domain: Word,
    /// The arguments and values by the fingerprint of the argument.
    known: Map<u64, (Word, Word)>,
}

/// The known values of all recursive functions of one evaluation.
#[derive(Default)]
pub struct Memos(Vec<Memo>);

impl Memos {
    pub fn clear(&mut self) {
        self.0.clear();
    }

    /// Adds a function and returns its number.
    pub fn add(&mut self, domain: Word) -> Option<Word> {
        self.0.push(Memo {
            domain,
            known: Map::default(),
        });
        Word::int(self.0.len() as i64 - 1)
    }

    /// Returns the value for an argument, if it is known.
    pub fn recall(&self, memo: Word, key: Word, heap: &Heap) -> Option<Option<Word>> {
        let memo = self.0.get(memo.to_int()? as usize)?;
        match memo.known.get(&heap.fingerprint(key)) {
            Some((known, value)) if heap.same(*known, key) => Some(Some(*value)),
            _ => heap.has_element(memo.domain, key)?.then_some(None),
        }
    }

    pub fn remember(&mut self, memo: Word, key: Word, value: Word, heap: &Heap) -> Option<()> {
        self.0
            .get_mut(memo.to_int()? as usize)?
            .known
            .insert(heap.fingerprint(key), (key, value));
        Some(())
    }
}
