//! Reads numbers and strings.

/// Returns the length of a binary, octal or hexadecimal number (`\b101`, `\o17`, `\hFF`) at the
/// start of `text`.
pub(crate) fn based_number(text: &str) -> Option<usize> {
    let (radix, digits) = radix(text)?;
    let length = digits
        .bytes()
        .take_while(|byte| char::from(*byte).is_digit(radix))
        .count();
    // The prefix, such as `\b`, has two bytes.
    (length > 0).then_some(length + 2)
}

/// Splits a number such as `\b101` into its base and its digits.
fn radix(text: &str) -> Option<(u32, &str)> {
    let rest = text.strip_prefix('\\')?;
    let radix = match rest.as_bytes().first()? {
        b'b' | b'B' => 2,
        b'o' | b'O' => 8,
        b'h' | b'H' => 16,
        _ => return None,
    };
    Some((radix, &rest[1..]))
}

/// Returns the value of a number, or `None` if it is larger than `i64::MAX`.
pub(crate) fn parse_number(text: &str) -> Option<i64> {
    let (radix, digits) = radix(text).unwrap_or((10, text));
    i64::from_str_radix(digits, radix).ok()
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StringError {
    /// The line ends before the closing quote.
    Unclosed,
    /// The escape sequence at this byte is unknown.
    Escape(usize),
}

/// Returns the length of the string at the start of `text`, including its quotes.
pub(crate) fn string_length(text: &str) -> Result<usize, StringError> {
    // Skip the opening quote.
    let mut bytes = text.bytes().enumerate().skip(1);
    while let Some((at, byte)) = bytes.next() {
        match byte {
            b'"' => return Ok(at + 1),
            b'\n' | b'\r' => break,
            b'\\' => match bytes.next() {
                Some((_, b'n' | b't' | b'r' | b'f' | b'\\' | b'"')) => {}
                Some((_, b'\n' | b'\r')) | None => break,
                Some(_) => return Err(StringError::Escape(at)),
            },
            _ => {}
        }
    }
    Err(StringError::Unclosed)
}

/// Strips the quotes from a string literal and unescapes it.
pub(crate) fn unescape(quoted: &str) -> String {
    let inner = &quoted[1..quoted.len() - 1];

    let mut value = String::with_capacity(inner.len());
    let mut characters = inner.chars();
    while let Some(character) = characters.next() {
        value.push(match character {
            '\\' => escaped(
                characters
                    .next()
                    .expect("the lexer has checked the escapes"),
            ),
            other => other,
        });
    }
    value
}

fn escaped(character: char) -> char {
    match character {
        'n' => '\n',
        't' => '\t',
        'r' => '\r',
        'f' => '\u{c}',
        other => other,
    }
}
