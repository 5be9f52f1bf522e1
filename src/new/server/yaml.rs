//! Reads YAML documents as JSON values.

use serde_json::{Map, Value as Json};
use yaml_rust2::{Yaml, YamlLoader};

/// The key that copies the entries of other mappings.
const MERGE_KEY: &str = "<<";

/// Parses the first document of a file.
///
/// # Errors
///
/// Returns a message for the user if the syntax is invalid.
pub fn parse(text: &str) -> Result<Json, String> {
    let documents =
        YamlLoader::load_from_str(text).map_err(|error| format!("invalid YAML: {error}"))?;
    Ok(documents.first().map_or(Json::Null, to_json))
}

fn to_json(yaml: &Yaml) -> Json {
    match yaml {
        Yaml::String(text) => text.as_str().into(),
        Yaml::Integer(number) => (*number).into(),
        Yaml::Real(_) => yaml.as_f64().into(),
        Yaml::Boolean(truth) => (*truth).into(),
        Yaml::Array(items) => items.iter().map(to_json).collect(),
        Yaml::Hash(entries) => {
            let mut object = Map::new();
            for (key, value) in entries {
                match (to_json(key), to_json(value)) {
                    (Json::String(key), value) if key == MERGE_KEY => merge(value, &mut object),
                    (Json::String(key), value) => _ = object.insert(key, value),
                    (key, value) => _ = object.insert(key.to_string(), value),
                }
            }
            object.into()
        }
        Yaml::Alias(_) | Yaml::Null | Yaml::BadValue => Json::Null,
    }
}

/// Adds the missing entries from a mapping, or from a list of mappings.
fn merge(value: Json, object: &mut Map<String, Json>) {
    match value {
        Json::Object(entries) => {
            for (key, value) in entries {
                object.entry(key).or_insert(value);
            }
        }
        Json::Array(mappings) => {
            for mapping in mappings {
                merge(mapping, object);
            }
        }
        _ => {}
    }
}
