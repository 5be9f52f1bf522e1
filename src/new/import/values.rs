//! The values in imported HTTP requests: those of the basic types, and those that a document quotes.

use serde_json::Value as Json;

/// The values of the basic types. The simulated clock starts at 22:13:20 on 14 November 2023.
pub(super) const TYPES: &[(&str, &[&str])] = &[
    ("word", &["a", "a", "b"]),
    // `aaa` and `bbb`. Three letters need no padding, which a URL would have to escape.
    ("base64", &["YWFh", "YWFh", "YmJi"]),
    ("integer", &["1", "1", "1", "0", "2", "3", "-1", "100000"]),
    ("unsigned", &["1", "1", "1", "0", "2", "3", "100000"]),
    ("decimal", &["1", "0", "0.5", "-1"]),
    ("boolean", &["false", "true"]),
    (
        "date_time",
        &[
            "2023-11-14T22:00:00Z",
            "2023-11-14T22:13:40Z",
            "2030-01-01T00:00:00Z",
        ],
    ),
    ("date", &["2023-11-14", "2030-01-01"]),
    (
        "uuid",
        &[
            "00000000-0000-4000-8000-000000000001",
            "00000000-0000-4000-8000-000000000002",
        ],
    ),
    ("uri", &["http://127.0.0.1:9/a"]),
    ("time", &["22:00:00Z", "22:13:40Z"]),
    // JSON Schema means ISO 8601, but servers in Go mean their own format.
    ("duration", &["PT5S", "5s"]),
    ("email", &["a@example.com", "b@example.com"]),
    ("ipv4", &["127.0.0.1"]),
    ("ipv6", &["::1"]),
];

/// Where a value goes, which decides how it is written.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Place {
    Json,
    Url,
}

pub(super) fn type_of(schema: &Json) -> &str {
    let mut listed = schema["type"].as_array().into_iter().flatten();
    let declared = schema["type"]
        .as_str()
        .or(listed.find(|kind| *kind != "null").and_then(Json::as_str));
    let has = |key| schema.get(key).is_some();

    // Version 3.0 has no type for null, so generators write `anyOf: [..., {nullable: true}]`.
    let is_only_nullable =
        schema.as_object().is_some_and(|keys| keys.len() == 1) && is_nullable(schema);

    match declared {
        Some(kind) => kind,
        None if has("properties") || has("allOf") || has("additionalProperties") => "object",
        None if has("items") => "array",
        None if is_only_nullable => "null",
        None => "string",
    }
}

/// Returns the entry of [`TYPES`] for a schema that is neither an object nor an array.
pub(super) fn basic_type(schema: &Json) -> &str {
    let format = schema["format"]
        .as_str()
        .or(schema["contentEncoding"].as_str());
    let is_unsigned = schema["minimum"]
        .as_f64()
        .is_some_and(|minimum| minimum >= 0.0);

    // Protobuf's JSON has 64-bit integers in strings.
    match (type_of(schema), format.unwrap_or_default()) {
        ("boolean", _) => "boolean",
        (_, format) if format.starts_with("uint") => "unsigned",
        ("integer", _) if is_unsigned => "unsigned",
        ("integer", _) | (_, "int32" | "int64") => "integer",
        ("number", _) | (_, "float" | "double" | "decimal") => "decimal",
        (_, "byte" | "base64") => "base64",
        (_, "date-time") => "date_time",
        (_, "uri" | "url") => "uri",
        (_, format @ ("date" | "time" | "duration" | "uuid" | "email" | "ipv4" | "ipv6")) => format,
        _ => "word",
    }
}

/// Returns the simplest value of a schema's basic type.
pub(super) fn simplest(schema: &Json) -> &'static str {
    let found = TYPES.iter().find(|(name, _)| *name == basic_type(schema));
    found.expect("every basic type has values").1[0]
}

/// Returns whether a schema allows `null`, in the notation of any version.
pub(super) fn is_nullable(schema: &Json) -> bool {
    let mut types = schema["type"].as_array().into_iter().flatten();
    schema["nullable"] == true || schema["x-nullable"] == true || types.any(|kind| kind == "null")
}

/// Formats a value from the document so that no part of it can become a placeholder or a group.
pub(super) fn literal(value: &Json, place: Place) -> String {
    match (value, place) {
        (Json::String(text), Place::Url) => percent_encoded(text),
        (Json::Array(items), Place::Url) => {
            Vec::from_iter(items.iter().map(|item| literal(item, place))).join(",")
        }
        (_, Place::Url) => percent_encoded(&value.to_string()),
        (Json::String(_), _) => {
            let escape =
                |text: String, c: char| text.replace(c, &format!("\\u{:04x}", u32::from(c)));
            "{}|,".chars().fold(value.to_string(), escape)
        }
        (Json::Array(items), _) => {
            let items = Vec::from_iter(items.iter().map(|item| literal(item, place)));
            format!("[{}]", items.join(", "))
        }
        (Json::Object(fields), _) => {
            let field = |(name, value): (&String, _)| {
                format!(
                    "{}: {}",
                    literal(&name.as_str().into(), place),
                    literal(value, place)
                )
            };
            format!(
                "{{ {} }}",
                Vec::from_iter(fields.iter().map(field)).join(", ")
            )
        }
        _ => value.to_string(),
    }
}

pub(super) fn percent_encoded(text: &str) -> String {
    let encode = |byte: u8| match char::from(byte) {
        plain if plain.is_ascii_alphanumeric() || "-._~:@".contains(plain) => plain.to_string(),
        _ => format!("%{byte:02X}"),
    };
    text.bytes().map(encode).collect()
}
