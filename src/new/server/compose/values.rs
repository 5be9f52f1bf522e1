//! The shapes in which a Compose file may write a value.

use modelfuzz_report::split_options;
use serde_json::Value as Json;

pub(super) fn scalar(value: &Json) -> Result<String, String> {
    match value {
        Json::String(text) => Ok(text.clone()),
        Json::Number(_) | Json::Bool(_) => Ok(value.to_string()),
        _ => Err(format!("invalid value {value}: expected a string")),
    }
}

/// Returns the items of a list. Compose often allows a single item in its place.
pub(super) fn items(value: &Json) -> &[Json] {
    match value {
        Json::Array(items) => items,
        Json::Null => &[],
        _ => std::slice::from_ref(value),
    }
}

pub(super) fn words(value: &Json) -> Result<Vec<String>, String> {
    match value {
        Json::String(text) => split_options(text).ok_or_else(|| "unclosed quote".to_owned()),
        _ => items(value).iter().map(scalar).collect(),
    }
}

/// Returns the container's TCP port from `2379`, `127.0.0.1:12379:2379/tcp` or a mapping.
pub(super) fn port(value: &Json) -> Option<u16> {
    let text = scalar(value.get("target").unwrap_or(value)).ok()?;
    let range = text.trim_end_matches("/tcp").rsplit(':').next()?;
    range
        .split('-')
        .next()?
        .parse()
        .ok()
        .filter(|port| *port != 0)
}

/// Returns the entries of a mapping, or the items of a list of names with null values.
pub(super) fn entries(value: &Json) -> Result<Vec<(String, &Json)>, String> {
    if let Some(entries) = value.as_object() {
        return Ok(entries
            .iter()
            .map(|(name, value)| (name.clone(), value))
            .collect());
    }
    items(value)
        .iter()
        .map(|name| Ok((scalar(name)?, &Json::Null)))
        .collect()
}
