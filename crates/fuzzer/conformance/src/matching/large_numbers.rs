//! Makes spec values comparable if they contain a number that does not fit in a [`Word`], such as a
//! hash or a timestamp in nanoseconds. The fast evaluator hides the parts of such values.

use modelfuzz_core::trace::Value as Reported;
use modelfuzz_tla::cold_sort;
use modelfuzz_tla::fast::{FastEvaluator, Kind, Word};
use modelfuzz_tla::value::{Set, Value};

/// Returns whether a value is a collection whose parts the evaluator hides.
pub(super) fn is_opaque(evaluator: &FastEvaluator, word: Word) -> bool {
    evaluator.kind(word) == Kind::Other
        && word.to_int().is_none()
        && !matches!(
            evaluator.value(word),
            Value::Int(_) | Value::Bool(_) | Value::Str(_)
        )
}

/// Finds a large number in a message, which would hide all parts of the message variable.
pub fn find_large_number(value: &Reported) -> Option<i64> {
    match value {
        Reported::Int(number) if Word::int(*number).is_none() => Some(*number),
        Reported::Seq(items) | Reported::Set(items) => items.iter().find_map(find_large_number),
        Reported::Record(fields) => fields.iter().find_map(|(_, it)| find_large_number(it)),
        _ => None,
    }
}

/// Replaces each large number with a model value named by its digits. Unlike a string, that can share
/// a set with small numbers.
pub(super) fn quote_large_numbers(value: &Value) -> Value {
    match value {
        Value::Int(number) if Word::int(*number).is_none() => Value::model(&number.to_string()),
        Value::Set(set) => Value::set(set.iter().map(quote_large_numbers).collect()),
        _ => quote_entries(value).unwrap_or_else(|| value.clone()),
    }
}

/// Returns `None` unless the value is a function, sequence or record.
fn quote_entries(function: &Value) -> Option<Value> {
    let mut entries = Vec::new();
    for (key, value) in function.domain()?.iter().zip(function.range()?) {
        entries.push((quote_large_numbers(key), quote_large_numbers(value)));
    }

    cold_sort::sort(&mut entries);
    let (keys, values): (Vec<_>, Vec<_>) = entries.into_iter().unzip();
    Some(Value::function(Set::new(keys), values))
}
