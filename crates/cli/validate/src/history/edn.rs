//! Reads EDN, the notation of Jepsen's histories.
//!
//! Keywords, symbols, characters, tagged strings and numbers other than 64-bit integers become
//! constants with their [spelling](super::spellings). Lists become sequences, and maps become
//! records. A tag on any other value has no effect.

use modelfuzz_core::trace::{Text, Value};

use super::spellings::spelling;
use crate::decimal::number_text;

/// The maximum depth of nested values. Deeper values could overflow the stack.
const MAX_DEPTH: usize = 100;

/// An EDN syntax error.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum SyntaxError {
    /// The text ends in the middle of a value.
    Truncated,
    /// The text has an error.
    Invalid(String),
}

/// Consumes the first value from `text`. On error, `text` is left near the offending input.
pub(super) fn read(text: &mut &str) -> Result<Value, SyntaxError> {
    read_nested(text, 0)
}

/// Removes whitespace, commas and comments from the start of `text`.
pub(super) fn skip_space(text: &mut &str) {
    loop {
        *text = text.trim_start_matches(|c: char| c.is_ascii_whitespace() || c == ',');
        if !text.starts_with(';') {
            return;
        }
        *text = &text[text.find('\n').unwrap_or(text.len())..];
    }
}

fn read_nested(text: &mut &str, depth: usize) -> Result<Value, SyntaxError> {
    if depth > MAX_DEPTH {
        let message = format!("values are nested more than {MAX_DEPTH} levels deep");
        return Err(SyntaxError::Invalid(message));
    }

    skip_ignored(text, depth)?;
    if eat(text, "[") {
        Ok(Value::Seq(read_items(text, "]", depth)?))
    } else if eat(text, "(") {
        Ok(Value::Seq(read_items(text, ")", depth)?))
    } else if eat(text, "#{") {
        Ok(Value::Set(read_items(text, "}", depth)?))
    } else if eat(text, "{") {
        record(read_items(text, "}", depth)?)
    } else if eat(text, "\"") {
        read_string(text)
    } else if eat(text, "#\"") {
        Ok(tagged("regex", read_string(text)?))
    } else if eat(text, "\\") {
        read_character(text)
    } else if !text.starts_with("##") && eat(text, "#") {
        let tag = read_word(text)?;
        Ok(tagged(tag, read_nested(text, depth + 1)?))
    } else {
        Ok(scalar(read_word(text)?))
    }
}

fn tagged(tag: &str, value: Value) -> Value {
    match value {
        Value::Str(_) => Value::constant(format!("#{tag} {}", spelling(&value))),
        other => other,
    }
}

/// Skips whitespace, and each value after `#_`.
fn skip_ignored(text: &mut &str, depth: usize) -> Result<(), SyntaxError> {
    skip_space(text);
    while eat(text, "#_") {
        read_nested(text, depth + 1)?;
        skip_space(text);
    }
    Ok(())
}

/// Consumes `prefix` from `text`. Returns false if it is not there.
pub(super) fn eat(text: &mut &str, prefix: &str) -> bool {
    let rest = text.strip_prefix(prefix);
    *text = rest.unwrap_or(text);
    rest.is_some()
}

fn read_items(text: &mut &str, close: &str, depth: usize) -> Result<Vec<Value>, SyntaxError> {
    let mut items = Vec::new();
    loop {
        skip_ignored(text, depth)?;
        if eat(text, close) {
            return Ok(items);
        }
        items.push(read_nested(text, depth + 1)?);
    }
}

/// Converts the keys and values of a map.
fn record(items: Vec<Value>) -> Result<Value, SyntaxError> {
    let mut fields: Vec<(Text, Value)> = Vec::with_capacity(items.len() / 2);
    let mut items = items.into_iter();
    while let Some(key) = items.next() {
        let name = spelling(&key);
        let Some(value) = items.next() else {
            let message = format!("the map key `{name}` has no value");
            return Err(SyntaxError::Invalid(message));
        };
        fields.push((name, value));
    }

    let mut names: Vec<&Text> = fields.iter().map(|(name, _)| name).collect();
    names.sort_unstable();
    if let Some(pair) = names.windows(2).find(|pair| pair[0] == pair[1]) {
        let message = format!("a map has the key `{}` twice", pair[0]);
        return Err(SyntaxError::Invalid(message));
    }
    Ok(Value::Record(fields))
}

/// Reads a string after its first quote.
fn read_string(text: &mut &str) -> Result<Value, SyntaxError> {
    let mut string = String::new();
    loop {
        let end = text.bytes().position(|byte| byte == b'"' || byte == b'\\');
        let (plain, rest) = text.split_at(end.ok_or(SyntaxError::Truncated)?);
        string += plain;
        *text = rest;

        if eat(text, "\"") {
            return Ok(string.into());
        }
        eat(text, "\\");

        // An unknown escape, such as `\d` in a regular expression, keeps its backslash.
        if !text.starts_with(['n', 'r', 't', 'b', 'f', 'u', '"', '\\']) {
            string.push('\\');
        }
        string.push(read_escape(text)?);
    }
}

/// Reads the rest of an escape sequence after its backslash.
fn read_escape(text: &mut &str) -> Result<char, SyntaxError> {
    Ok(match read_char(text)? {
        'n' => '\n',
        'r' => '\r',
        't' => '\t',
        'b' => '\u{8}',
        'f' => '\u{c}',
        'u' => {
            let digits = text.get(..4).unwrap_or_default();
            let code = u32::from_str_radix(digits, 16).ok();
            let Some(character) = code.and_then(char::from_u32) else {
                let message = format!("`\\u{digits}` is not a character");
                return Err(SyntaxError::Invalid(message));
            };
            *text = &text[4..];
            character
        }
        other => other,
    })
}

/// Reads a character such as `\a` or `\newline` after its backslash.
fn read_character(text: &mut &str) -> Result<Value, SyntaxError> {
    let first = read_char(text)?;
    let rest = read_word(text).unwrap_or_default();
    Ok(Value::constant(format!("\\{first}{rest}")))
}

fn read_char(text: &mut &str) -> Result<char, SyntaxError> {
    let first = text.chars().next().ok_or(SyntaxError::Truncated)?;
    *text = &text[first.len_utf8()..];
    Ok(first)
}

/// Reads a number, a keyword or a symbol.
fn read_word<'t>(text: &mut &'t str) -> Result<&'t str, SyntaxError> {
    let ends_word = |byte: u8| {
        byte.is_ascii_whitespace()
            || matches!(
                byte,
                b',' | b';' | b'"' | b'(' | b')' | b'[' | b']' | b'{' | b'}'
            )
    };
    let (word, rest) = text.split_at(text.bytes().position(ends_word).unwrap_or(text.len()));

    match rest.chars().next() {
        None if word.is_empty() => Err(SyntaxError::Truncated),
        Some(found) if word.is_empty() => Err(SyntaxError::Invalid(format!(
            "expected a value, found {found:?}"
        ))),
        _ => {
            *text = rest;
            Ok(word)
        }
    }
}

fn scalar(word: &str) -> Value {
    match word {
        "nil" => Value::NIL,
        "true" => Value::Bool(true),
        "false" => Value::Bool(false),
        _ if word.starts_with(':') => Value::constant(word),
        _ => number(word).unwrap_or_else(|| Value::constant(format!("'{word}"))),
    }
}

fn number(word: &str) -> Option<Value> {
    // Clojure suffixes arbitrary-precision integers with N.
    let digits = word.strip_suffix('N').unwrap_or(word);
    match digits.parse() {
        Ok(integer) => Some(Value::Int(integer)),
        Err(_) => number_text(digits).map(Value::constant),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::spellings::simplify;

    #[test]
    fn edn_values_convert_to_tla() {
        for (edn, expected) in [
            ("[nil true -3 4N 1.5]", r#"<<Nil, TRUE, -3, 4, "1.5">>"#),
            (
                r"(:a/b c \d \] ##Inf)",
                r###"<<"a/b", "c", "d", "]", "##Inf">>"###,
            ),
            (r#""a\"\n\u00e4;""#, r#""a\"\nä;""#),
            ("#{1, #_ [2] 3 #_4} 5", "{1, 3}"),
            (
                "#a.b.Op{:f :r ; c\n 1 #inst \"x\"}",
                r#"[f |-> "r", 1 |-> "x"]"#,
            ),
        ] {
            let mut value = read(&mut { edn }).unwrap();
            simplify(&mut value, &Default::default());
            assert_eq!(value.to_string(), expected);
        }
    }

    #[test]
    fn each_prefix_of_a_map_is_truncated() {
        let edn = r#"#op {:value [#{"ä\"" \a} (#_1 2)]}"#;
        for (end, _) in edn.char_indices() {
            assert_eq!(read(&mut &edn[..end]), Err(SyntaxError::Truncated), "{end}");
        }
    }

    #[test]
    fn invalid_values_are_errors() {
        for edn in [
            "[1}",
            "{:a}",
            "{:a 1 :a 2}",
            r#""\u12ä4""#,
            &"[".repeat(1 << 20),
        ] {
            assert!(matches!(read(&mut { edn }), Err(SyntaxError::Invalid(_))));
        }
    }
}
