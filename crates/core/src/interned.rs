//! Permanent copies of the short strings in events.
//!
//! Adapters pass the same few names again and again. With one permanent copy of each name, an event
//! needs no allocation for its names, and the engine can compare them by their addresses.

use std::collections::BTreeSet;
use std::sync::{Mutex, OnceLock};

use crate::trace::Text;

/// The number of bits in the index of a bucket.
const BUCKET_BITS: u32 = 9;

/// The length of the longest string that gets a permanent copy.
const MAX_BYTES: usize = 64;

/// The copies. The table never grows, so a system with many different strings does not leak memory.
static BUCKETS: [[OnceLock<Box<str>>; 4]; 1 << BUCKET_BITS] =
    [const { [const { OnceLock::new() }; 4] }; 1 << BUCKET_BITS];

/// Returns the permanent copy of a string, or a new copy if the table has no room for the string.
pub fn intern(text: &str) -> Text {
    if (1..=MAX_BYTES).contains(&text.len()) {
        for slot in &BUCKETS[bucket(text.as_bytes())] {
            let stored: &'static str = slot.get_or_init(|| text.into());
            if stored == text {
                return Text::Borrowed(stored);
            }
        }
    }
    Text::Owned(text.to_owned())
}

/// Returns the permanent copy of a text of any length. Use it only for the fixed texts of a system.
pub fn permanent(text: &str) -> &'static str {
    static TEXTS: Mutex<BTreeSet<&str>> = Mutex::new(BTreeSet::new());

    let mut texts = TEXTS.lock().expect("no code panics with this lock");
    if let Some(copy) = texts.get(text) {
        return copy;
    }

    let copy: &'static str = text.to_owned().leak();
    texts.insert(copy);
    copy
}

/// Hashes the length and three bytes. So numbered strings such as `key123` fill only few buckets.
fn bucket(bytes: &[u8]) -> usize {
    let length = bytes.len();
    let key = [length as u8, bytes[0], bytes[length / 2], bytes[length - 1]];
    (u32::from_le_bytes(key).wrapping_mul(0x9e37_79b9) >> (u32::BITS - BUCKET_BITS)) as usize
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn strings_of_one_bucket_keep_their_text_and_only_few_are_stored() {
        let mut stored = 0;
        for number in 10..100 {
            let text = format!("a{number}-xyz");
            let copy = intern(&text);

            assert_eq!(copy, text);
            stored += usize::from(matches!(copy, Text::Borrowed(_)));
        }

        assert!((1..=4).contains(&stored), "{stored}");
        assert_eq!(intern(""), "");
    }
}
