//! A cache that finds string literals by address.

use modelfuzz_core::trace::Text;

/// The number of bits in a slot index.
const SLOT_BITS: u32 = 8;

/// Cached values for recently used string literals.
///
/// Most names in events are literals, whose addresses never change, so lookups need not read or
/// hash their contents. Entries may be evicted, and other strings are never cached.
#[derive(Debug)]
pub struct LiteralCache<T> {
    slots: Box<[Option<(&'static str, T)>; 1 << SLOT_BITS]>,
}

impl<T: Copy> Default for LiteralCache<T> {
    fn default() -> LiteralCache<T> {
        LiteralCache {
            slots: Box::new([None; 1 << SLOT_BITS]),
        }
    }
}

impl<T: Copy> LiteralCache<T> {
    /// Returns the value of a literal, if it is still cached.
    #[inline]
    pub fn get(&self, text: &Text) -> Option<T> {
        let (literal, value) = self.slots[slot(text)]?;
        std::ptr::eq(literal, &**text).then_some(value)
    }

    /// Caches a value, if the text is a literal.
    pub fn insert(&mut self, text: &Text, value: T) {
        if let Text::Borrowed(literal) = text {
            self.slots[slot(text)] = Some((literal, value));
        }
    }
}

/// Returns a string's slot index, using Fibonacci hashing.
#[inline]
fn slot(text: &str) -> usize {
    let key = (text.as_ptr().addr() + text.len()) as u64;
    (key.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> (u64::BITS - SLOT_BITS)) as usize
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_literal_never_gets_the_value_of_another_literal() {
        // These strings overlap, and each length has more strings than there are slots.
        let long: &'static str = "x".repeat(600).leak();
        let mut texts = Vec::new();
        for start in 0..long.len() - 3 {
            for end in start + 1..=start + 3 {
                texts.push(Text::Borrowed(&long[start..end]));
            }
        }

        let mut cache = LiteralCache::default();
        for (number, text) in texts.iter().enumerate() {
            cache.insert(text, number);
            assert_eq!(cache.get(text), Some(number));
        }

        for (number, text) in texts.iter().enumerate() {
            assert!(cache.get(text).is_none_or(|found| found == number));
        }
    }

    #[test]
    fn a_string_that_can_change_is_not_stored() {
        let text = Text::Owned("Leader".to_owned());

        let mut cache = LiteralCache::default();
        cache.insert(&text, 1);
        assert_eq!(cache.get(&text), None);
    }
}
