//! Lossless conversion from bytes to strings.

/// The first of the 256 private-use characters that stand for bytes.
const FIRST_ESCAPE: u32 = 0x10_fe00;

/// Decodes UTF-8. An invalid byte such as `0xc3` becomes the character `\u{10fec3}`.
///
/// Use this for values that a spec compares. `String::from_utf8_lossy` replaces all invalid bytes
/// with the same character, which would hide corrupt data.
pub fn lossless_text(bytes: &[u8]) -> String {
    let escape = |byte: u8| {
        char::from_u32(FIRST_ESCAPE + u32::from(byte)).expect("private-use characters are valid")
    };

    let mut text = String::with_capacity(bytes.len());
    for chunk in bytes.utf8_chunks() {
        for character in chunk.valid().chars() {
            if u32::from(character) & !0xff == FIRST_ESCAPE {
                text.extend(character.to_string().bytes().map(escape));
            } else {
                text.push(character);
            }
        }
        text.extend(chunk.invalid().iter().copied().map(escape));
    }
    text
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn distinct_bytes_decode_to_distinct_strings() {
        assert_eq!(lossless_text("ä\u{fffd}".as_bytes()), "ä\u{fffd}");
        assert_ne!(
            lossless_text(b"\xc3"),
            lossless_text("\u{10fec3}".as_bytes())
        );

        let texts = (0..=u16::MAX).map(|pair| lossless_text(&pair.to_le_bytes()));
        assert_eq!(BTreeSet::from_iter(texts).len(), 1 << 16);
    }
}
