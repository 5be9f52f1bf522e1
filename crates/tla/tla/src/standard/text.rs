//! Strings as sequences of characters, for the operators of `Sequences` that TLC also applies to
//! strings.

use crate::value::Value;

fn chars(value: &Value) -> Option<std::str::Chars<'_>> {
    if let Value::Str(text) = value {
        Some(text.as_str().chars())
    } else {
        None
    }
}

/// Returns the first character, or `None` if `text` is empty or not a string.
pub(crate) fn head(text: &Value) -> Option<Value> {
    let first = chars(text)?.next()?;
    Some(Value::string(first.encode_utf8(&mut [0; 4])))
}

/// Returns all characters but the first, or `None` if `text` is empty or not a string.
pub(crate) fn tail(text: &Value) -> Option<Value> {
    let mut rest = chars(text)?;
    rest.next()?;
    Some(Value::string(rest.as_str()))
}

/// Returns the characters with the indices `from..to`, counted from 1.
///
/// # Errors
///
/// Fails if an index is not within the string.
pub(crate) fn part(text: &Value, from: i64, to: i64) -> Result<Value, String> {
    let Some(all) = chars(text) else {
        return Err("expected a string".to_owned());
    };
    if from > to {
        return Ok(Value::string(""));
    }

    let length = all.clone().count() as i64;
    if from < 1 || to > length {
        return Err(format!(
            "{from}..{to} is not within the indices 1..{length} of the string"
        ));
    }

    let part: String = all.take(to as usize).skip(from as usize - 1).collect();
    Ok(Value::string(&part))
}
