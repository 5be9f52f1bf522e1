//! Reads YAML documents as JSON values.

use std::collections::BTreeMap;

use serde_json::{Map, Value as Json};
use yaml_rust2::parser::Parser;
use yaml_rust2::{Event, Yaml, YamlLoader};

/// The key that copies the entries of other mappings.
const MERGE_KEY: &str = "<<";

/// The limit on the memory that aliases copy, and the estimated size of one value, in bytes.
const MAX_COPIED_BYTES: usize = 32 << 20;
const VALUE_BYTES: usize = 64;

const MAX_DEPTH: usize = 128;

/// Parses the first document of a file.
///
/// # Errors
///
/// Returns a message for the user if the syntax is invalid, or if the document would exhaust memory
/// or the stack.
pub fn parse(text: &str) -> Result<Json, String> {
    check_size(text)?;

    let documents =
        YamlLoader::load_from_str(text).map_err(|error| format!("invalid YAML: {error}"))?;
    Ok(documents.first().map_or(Json::Null, to_json))
}

/// Measures a file without expanding its aliases.
fn check_size(text: &str) -> Result<(), String> {
    let mut parser = Parser::new_from_str(text);
    let (mut total, mut copied) = (0, 0);

    // The size of each anchor's value, and each open collection's anchor with the total before it.
    let mut sizes = BTreeMap::new();
    let mut open = Vec::new();

    // The loader reports syntax errors.
    while let Ok((event, _)) = parser.next_token() {
        total += VALUE_BYTES;
        match event {
            Event::StreamEnd => break,
            Event::Scalar(text, _, anchor, _) => {
                total += text.len();
                sizes.insert(anchor, text.len());
            }
            Event::SequenceStart(anchor, _) | Event::MappingStart(anchor, _) => {
                open.push((anchor, total))
            }
            Event::SequenceEnd | Event::MappingEnd => {
                let (anchor, before) = open.pop().expect("the collection has started");
                sizes.insert(anchor, total - before);

                // The loader keeps a copy of every value with an anchor.
                if anchor != 0 {
                    copied += total - before;
                }
            }
            Event::Alias(anchor) => {
                let size = sizes.get(&anchor).unwrap_or(&0);
                total += size;
                copied += size;
            }
            _ => {}
        }

        if copied > MAX_COPIED_BYTES {
            return Err(format!(
                "its aliases expand to over {MAX_COPIED_BYTES} bytes"
            ));
        }
        if open.len() > MAX_DEPTH {
            return Err(format!("its values are nested over {MAX_DEPTH} deep"));
        }
    }
    Ok(())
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
                    // Nested keys would double their backslashes at every level.
                    (Json::Array(_) | Json::Object(_), _) => {}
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_small_document_cannot_exhaust_memory_or_the_stack() {
        let mut aliases = "- &a0 [x]\n".to_owned();
        for level in 0..40 {
            aliases += &format!("- &a{} [*a{level}, *a{level}]\n", level + 1);
        }

        assert!(parse(&aliases).unwrap_err().contains("aliases expand"));
        assert!(parse(&"- ".repeat(100_000)).unwrap_err().contains("nested"));
        assert_eq!(parse(&("? ".repeat(100) + "a")).unwrap().to_string(), "{}");
    }
}
