//! Looks up keys in the JSON Schema, in order to reject unknown ones with a useful suggestion.

use std::sync::LazyLock;

use modelfuzz_tla::nearest;
use serde_json::Value as Json;

/// The JSON Schema for cluster files, which editors use for completion and validation.
pub const SCHEMA: &str = include_str!("../../cluster.schema.json");

/// The file name under which `modelfuzz new` writes [`SCHEMA`] beside a cluster file.
pub const SCHEMA_FILE: &str = "cluster.schema.json";

pub(super) static ROOT: LazyLock<Json> =
    LazyLock::new(|| serde_json::from_str(SCHEMA).expect("the schema is valid JSON"));

/// Finds a keyword such as `properties` in a schema or in one of its alternatives.
pub(super) fn keyword<'a>(schema: &'a Json, name: &str) -> Option<&'a Json> {
    let mut alternatives = schema["anyOf"].as_array().into_iter().flatten();
    schema
        .get(name)
        .or_else(|| alternatives.find_map(|alternative| keyword(alternative, name)))
}

/// Returns the schema for a key of a table, or `None` if the table does not allow the key.
pub(super) fn child<'a>(table: &'a Json, key: &str) -> Option<&'a Json> {
    match keyword(table, "properties") {
        Some(properties) => properties.get(key),
        None => Some(keyword(table, "additionalProperties").unwrap_or(&Json::Null)),
    }
}

/// Lists the fixed keys of a table with their schemas.
pub(super) fn properties(table: &Json) -> impl Iterator<Item = (&str, &Json)> {
    let properties = keyword(table, "properties").and_then(Json::as_object);
    properties
        .into_iter()
        .flatten()
        .map(|(key, schema)| (key.as_str(), schema))
}

/// Returns advice for a key that `table` does not allow.
pub(super) fn suggest(table: &Json, unknown: &str) -> String {
    let mut elsewhere = Vec::new();
    for (name, schema) in properties(&ROOT) {
        elsewhere.push((name, "at the top level".to_owned()));
        for (key, _) in properties(schema) {
            elsewhere.push((key, format!("in `[{name}]`")));
        }
    }
    for (key, _) in properties(&ROOT["properties"]["roles"]["additionalProperties"]) {
        if elsewhere.iter().all(|(known, _)| *known != key) {
            elsewhere.push((key, "in `[roles.NAME]`".to_owned()));
        }
    }
    let siblings = Vec::from_iter(properties(table).map(|(key, _)| key));

    // A correctly spelt key in the wrong table is more likely than a typo.
    let mut candidates = siblings.clone();
    candidates.extend(elsewhere.iter().map(|(key, _)| *key));
    let found = if candidates.contains(&unknown) {
        Some(unknown)
    } else {
        similar_key(unknown, &siblings).or_else(|| similar_key(unknown, &candidates))
    };

    match found {
        None => format!("expected one of {}", siblings.join(", ")),
        Some(key) if siblings.contains(&key) => format!("did you mean `{key}`?"),
        Some(key) => {
            elsewhere.retain(|(other, _)| *other == key);
            let tables = Vec::from_iter(elsewhere.into_iter().map(|(_, table)| table));
            format!("did you mean `{key}` {}?", tables.join(" or "))
        }
    }
}

/// Finds a key that resembles `unknown`, either as a whole or in one of its words.
fn similar_key<'a>(unknown: &str, keys: &[&'a str]) -> Option<&'a str> {
    let mut keys = keys.iter().copied();
    nearest(unknown, keys.clone()).or_else(|| {
        let word = nearest(unknown, keys.clone().flat_map(|key| key.split('_')))?;
        keys.find(|key| key.split('_').any(|part| part == word))
    })
}
