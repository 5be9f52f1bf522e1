//! Generates the JSON Schema and the reference page, and checks that both files are up to date.

use std::borrow::Cow;
use std::fs;
use std::path::Path;

use schemars::generate::SchemaSettings;
use schemars::transform::RecursiveTransform;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Serialize, Serializer};
use serde_json::{Value as Json, json};

use super::ClusterFile;
use super::schema::{SCHEMA_FILE, keyword, properties};
use super::time::Milliseconds;

/// The handwritten introduction of the reference page ends with this line.
const MARKER: &str =
    "<!-- The rest is generated from crates/servers/server/src/config/tables.rs. -->\n";

/// The top-level tables, in the order in which a cluster file usually lists them.
const TABLES: &str = "server roles bootstrap client faults time check known_failures arguments grammar operations status";

/// An array whose tables the page has already described under `bootstrap.requests`.
const REPEATED_TABLES: &str = "operations.NAME.request";

impl Serialize for Milliseconds {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl JsonSchema for Milliseconds {
    fn schema_name() -> Cow<'static, str> {
        "duration".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "title": "duration",
            "type": "string",
            "pattern": r"^([0-9.]+ *[a-z]+ *)+$|\{(var|env)\.",
        })
    }
}

fn generate_schema() -> Json {
    let settings = SchemaSettings::draft07()
        .with(|settings| settings.inline_subschemas = true)
        .with_transform(RecursiveTransform(adapt_to_toml));
    let mut schema = settings
        .into_generator()
        .into_root_schema_for::<ClusterFile>()
        .to_value();

    // Other crates in the same build may enable serde_json's `preserve_order` feature.
    schema.sort_all_objects();
    schema
}

/// Removes `null`, which TOML lacks, and the line breaks within paragraphs.
fn adapt_to_toml(schema: &mut Schema) {
    if schema.get("default") == Some(&Json::Null) {
        schema.remove("default");
    }
    if let Some(Json::Array(types)) = schema.get("type") {
        schema.insert("type".to_owned(), types[0].clone());
    }
    if let Some(Json::Array(alternatives)) = schema.get_mut("anyOf") {
        alternatives.retain(|alternative| alternative["type"] != "null");
    }

    if let Some(Json::String(text)) = schema.get_mut("description") {
        let paragraphs = text.split("\n\n").map(|lines| lines.replace('\n', " "));
        *text = Vec::from_iter(paragraphs).join("\n\n");
    }
}

fn type_name(schema: &Json) -> String {
    if let Some(Json::Array(alternatives)) = schema.get("anyOf").or(schema.get("oneOf")) {
        return Vec::from_iter(alternatives.iter().map(type_name)).join(" or ");
    }
    if let Some(values) = schema["enum"].as_array() {
        let values = values.iter().filter(|value| !value.is_null());
        let values = Vec::from_iter(values.map(|value| format!("`{value}`")));
        return match values.split_last().unwrap() {
            (only, []) => only.clone(),
            (last, others) => format!("{} or {last}", others.join(", ")),
        };
    }
    if let Some(value) = schema.get("const") {
        return format!("`{value}`");
    }

    let collection = |kind: &str, element: &Json| match type_name(element) {
        name if name.contains(' ') => format!("{kind} of ({name})"),
        name => format!("{kind} of {name}s"),
    };
    match schema["title"]
        .as_str()
        .or(schema["type"].as_str())
        .unwrap()
    {
        "array" => collection("array", &schema["items"]),
        "object" if schema.get("properties").is_some() => "table".to_owned(),
        "object" => collection("table", &schema["additionalProperties"]),
        name => name.to_owned(),
    }
}

/// Describes a key, followed by the keys of the tables in its array, if any.
fn describe_key(prefix: &str, name: &str, table: &Json) -> String {
    let key = format!("{prefix}{name}");
    let schema = &keyword(table, "properties").unwrap()[name];

    let description = schema["description"].as_str().unwrap_or_default();
    let Some((description, example)) = description.split_once("\n\nExample: ") else {
        panic!("`{key}` needs a doc comment with an example");
    };

    let required = keyword(table, "required").and_then(Json::as_array);
    let default = match schema.get("default") {
        _ if required.is_some_and(|names| names.contains(&json!(name))) => "; required".to_owned(),
        Some(value) => format!("; default `{value}`"),
        None => String::new(),
    };

    // The example of a boolean is only the opposite of its default.
    let kind = type_name(schema);
    let mut text = format!("\n**`{key}`** ({kind}{default})\\\n{description}\n");
    if kind != "boolean" {
        text += &format!("Example: {example}\n");
    }

    if let Some(element) = keyword(schema, "items")
        && key != REPEATED_TABLES
    {
        for (name, _) in properties(element) {
            text += &describe_key(&format!("{key}[]."), name, element);
        }
    }
    text
}

fn generate_page(root: &Json) -> String {
    let mut text = "\n## Top-level keys\n".to_owned();
    for (name, _) in properties(root) {
        if !TABLES.split(' ').any(|table| table == name) {
            text += &describe_key("", name, root);
        }
    }

    for name in TABLES.split(' ') {
        let schema = &root["properties"][name];
        let description = schema["description"].as_str().unwrap();
        text += &format!("\n## `[{name}]`\n\n{description}\n");

        let (prefix, table) = match schema.get("properties") {
            Some(_) => (format!("{name}."), schema),
            None => (format!("{name}.NAME."), &schema["additionalProperties"]),
        };
        for (key, _) in properties(table) {
            let is_inherited =
                name == "roles" && root["properties"]["server"]["properties"][key].is_object();
            if !is_inherited {
                text += &describe_key(&prefix, key, table);
            }
        }
    }
    text
}

#[test]
#[expect(
    clippy::disallowed_methods,
    reason = "the variable only regenerates files"
)]
fn the_schema_and_the_reference_page_are_up_to_date() {
    let package = Path::new(env!("CARGO_MANIFEST_DIR"));
    let schema = generate_schema();

    let page = package.join("../../../docs/reference/cluster-file.md");
    let old_page = fs::read_to_string(&page).unwrap();
    let (introduction, _) = old_page.split_once(MARKER).unwrap();

    for (path, expected) in [
        (package.join(SCHEMA_FILE), format!("{schema:#}\n")),
        (
            page,
            format!("{introduction}{MARKER}{}", generate_page(&schema)),
        ),
    ] {
        if std::env::var_os("UPDATE_REFERENCE").is_some() {
            fs::write(&path, &expected).unwrap();
        }
        assert!(
            fs::read_to_string(&path).unwrap() == expected,
            "{} is stale: rerun this test with UPDATE_REFERENCE=1",
            path.display()
        );
    }
}
