//! Interns the short strings in events.
//!
//! Adapters use the same few names over and over. Interning them saves an allocation per name, and
//! lets the engine compare names by address.

use std::collections::BTreeSet;
use std::sync::{Mutex, OnceLock};

use crate::trace::Text;

/// The width of a bucket index, in bits.
const BUCKET_BITS: u32 = 9;

/// The maximum length of an interned string.
const MAX_BYTES: usize = 64;

/// The interned strings. The table has a fixed size, so a system with many distinct strings does
/// not leak memory.
static BUCKETS: [[OnceLock<Box<str>>; 4]; 1 << BUCKET_BITS] =
    [const { [const { OnceLock::new() }; 4] }; 1 << BUCKET_BITS];

/// Interns a string, or returns an owned copy if it does not fit in the table.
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

/// Interns a string of any length. It is never freed, so use this only for a system's fixed
/// strings.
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

/// Hashes only the length and three bytes, so that numbered strings such as `key123` fill only a
/// few buckets.
fn bucket(bytes: &[u8]) -> usize {
    let length = bytes.len();
    let key = [length as u8, bytes[0], bytes[length / 2], bytes[length - 1]];
    (u32::from_le_bytes(key).wrapping_mul(0x9e37_79b9) >> (u32::BITS - BUCKET_BITS)) as usize
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn colliding_strings_stay_distinct_and_only_a_few_are_interned() {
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
