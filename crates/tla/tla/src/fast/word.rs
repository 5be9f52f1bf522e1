//! Words: values in 64 bits.

/// A value in 64 bits. Integers, booleans, strings and model values are in the word itself. Other
/// values are in a heap, and the word points to them.
///
/// Bits 0 to 3 are the tag. For values in a heap, the next 6 bits are the nesting depth, 22 bits
/// are the number of items, and 32 bits are the offset.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Word(pub(super) u64);

/// The kinds of words. They have the same order as the kinds of [values](crate::value::Value).
pub mod tag {
    pub const MODEL: u64 = 1;
    pub const BOOL: u64 = 2;
    pub const INT: u64 = 3;
    pub const STRING: u64 = 4;
    pub const SET: u64 = 5;
    pub const SEQ: u64 = 6;
    pub const RECORD: u64 = 7;
    pub const FUNCTION: u64 = 8;
    /// A value that only the complete evaluator understands, such as `Nat`. It is never part of
    /// another value.
    pub const FOREIGN: u64 = 9;
}

/// The maximum nesting depth of a value in a heap.
const MAX_DEPTH: u64 = 63;

/// The maximum number of items in a heap value.
const MAX_LENGTH: usize = (1 << 22) - 1;

impl Word {
    /// The absence of a value: an empty slot, or a variable that has not been assigned.
    pub(super) const NONE: Word = Word(0);
    pub(super) const FALSE: Word = Word(tag::BOOL);
    pub(super) const TRUE: Word = Word(tag::BOOL | 1 << 4);

    /// Returns the word for a boolean.
    #[inline]
    pub fn bool(value: bool) -> Word {
        if value { Word::TRUE } else { Word::FALSE }
    }

    /// Returns the word for an integer, or `None` if it does not fit into 60 bits.
    #[inline]
    pub fn int(value: i64) -> Option<Word> {
        let word = value << 4;
        // Shifting back restores the value only if no bit was lost.
        (word >> 4 == value).then_some(Word(word as u64 | tag::INT))
    }

    /// Returns the word for a length or position, which always fits into 60 bits.
    #[inline]
    pub(super) fn index(index: usize) -> Word {
        Word((index as u64) << 4 | tag::INT)
    }

    /// Returns the number that [`Word::index`] has stored.
    #[inline]
    pub(super) fn to_index(self) -> usize {
        self.to_int().expect("the register holds an index") as usize
    }

    /// Returns the word for a string or model value, given its index in the name table.
    #[inline]
    pub(super) fn name(tag: u64, number: u32) -> Word {
        Word(tag | u64::from(number) << 4)
    }

    /// Returns the word for a value in a heap, or `None` if it is too long or too deep.
    #[inline]
    pub(super) fn placed(tag: u64, depth: u64, length: usize, place: usize) -> Option<Word> {
        let place = u32::try_from(place).ok()?;
        if depth > MAX_DEPTH || length > MAX_LENGTH {
            return None;
        }

        Some(Word(
            tag | depth << 4 | (length as u64) << 10 | u64::from(place) << 32,
        ))
    }

    /// Returns the word for the same value at another offset in the heap.
    #[inline]
    pub(super) fn moved(self, place: usize) -> Option<Word> {
        let place = u32::try_from(place).ok()?;
        Some(Word(self.0 & u64::from(u32::MAX) | u64::from(place) << 32))
    }

    #[inline]
    pub fn tag(self) -> u64 {
        self.0 & 15
    }

    /// Returns the kind. Sequences, records and functions are of the same kind.
    #[inline]
    pub(super) fn class(self) -> u64 {
        match self.tag() {
            tag::RECORD | tag::FUNCTION => tag::SEQ,
            tag => tag,
        }
    }

    /// Returns whether the value is in the heap. This is also true for a foreign value, which has a
    /// number instead of an offset.
    #[inline]
    pub(super) fn is_placed(self) -> bool {
        self.tag() >= tag::SET
    }

    #[inline]
    pub(super) fn is_none(self) -> bool {
        self.0 == 0
    }

    /// Returns the boolean, or `None` for other values.
    #[inline]
    pub fn to_bool(self) -> Option<bool> {
        (self.tag() == tag::BOOL).then_some(self == Word::TRUE)
    }

    /// Returns the integer, or `None` for other values.
    #[inline]
    pub fn to_int(self) -> Option<i64> {
        (self.tag() == tag::INT).then_some(self.0 as i64 >> 4)
    }

    /// Returns the next integer. The integer must not be the maximum.
    #[inline]
    pub(super) fn successor(self) -> Word {
        Word(self.0.wrapping_add(1 << 4))
    }

    /// Returns the number of a string, a model value or a foreign value, or a small index.
    #[inline]
    pub(super) fn number(self) -> usize {
        (self.0 >> 4) as u32 as usize
    }

    /// Returns the nesting depth. Values without parts have depth 0.
    #[inline]
    pub(super) fn depth(self) -> u64 {
        match self.tag() {
            // With this depth, a value that contains a foreign value is too deep for the heap.
            tag::FOREIGN => MAX_DEPTH,
            tag if tag >= tag::SET => self.0 >> 4 & MAX_DEPTH,
            _ => 0,
        }
    }

    /// Returns the number of items in a heap value.
    #[inline]
    #[expect(clippy::len_without_is_empty, reason = "a word is no collection")]
    pub fn len(self) -> usize {
        (self.0 >> 10) as usize & MAX_LENGTH
    }

    /// Returns the offset in the heap.
    #[inline]
    pub(super) fn place(self) -> usize {
        (self.0 >> 32) as usize
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn integers_round_trip() {
        for value in [0, 1, -1, 42, -(1 << 59), (1 << 59) - 1] {
            assert_eq!(Word::int(value).and_then(Word::to_int), Some(value));
        }
        assert_eq!(Word::int(1 << 59), None);
        assert_eq!(Word::int(i64::MIN), None);
    }

    #[test]
    fn heap_offsets_round_trip() {
        let word = Word::placed(tag::RECORD, 63, 4_000_000, 4_000_000_000).unwrap();
        assert_eq!(
            (word.tag(), word.depth(), word.len(), word.place()),
            (tag::RECORD, 63, 4_000_000, 4_000_000_000)
        );

        assert_eq!(Word::placed(tag::SEQ, 64, 0, 0), None);
        assert_eq!(Word::placed(tag::SEQ, 0, 1 << 22, 0), None);
        assert_eq!(Word::placed(tag::SEQ, 0, 0, 1 << 32), None);
    }
}
