//! Converts the JSON Schemas of an OpenAPI document to grammars.

use std::cell::Cell;
use std::collections::BTreeMap;

use serde_json::Value as Json;

use super::workload::{Workload, identifier, is_id, is_same_name, snake_case};

/// The maximum nesting depth of schemas, and the maximum length of a chain of references.
const MAX_DEPTH: usize = 100;

/// The limit on the work for one import: the schemas visited, plus the bytes of grammar produced.
/// References can make both grow exponentially.
const MAX_WORK: usize = 64 << 20;
const WORK_PER_SCHEMA: usize = 32;

/// The depth to which replies are searched for values that a request can use.
const REPLY_DEPTH: usize = 3;

/// The number of an object's optional properties that a request has on average, at most.
const OPTIONAL_PROPERTIES: usize = 3;

/// The values of the basic types. The simulated clock starts at 22:13:20 on 14 November 2023.
const TYPES: [(&str, &[&str]); 8] = [
    ("word", &["a", "a", "b"]),
    ("integer", &["1", "1", "1", "0", "2", "3", "-1", "100000"]),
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
];

/// Where a value goes, which decides how it is written.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Place {
    Json,
    Url,
}

pub(super) struct Schemas<'a> {
    pub document: &'a Json,
    pub workload: Workload,
    /// The current operation's group, and the name and reply schema of each operation in it.
    pub group: String,
    pub replies: Vec<(String, &'a Json)>,
    /// The rule for each reference, and whether it is complete.
    rules: BTreeMap<&'a str, (String, bool)>,
    depth: usize,
    /// The work so far, which all instances for a document share.
    work: &'a Cell<usize>,
}

impl<'a> Schemas<'a> {
    pub fn new(document: &'a Json, work: &'a Cell<usize>) -> Schemas<'a> {
        let mut workload = Workload::default();
        for (name, values) in TYPES {
            workload.add_type(name, values);
        }

        Schemas {
            document,
            workload,
            group: String::new(),
            replies: Vec::new(),
            rules: BTreeMap::new(),
            depth: 0,
            work,
        }
    }

    /// Counts some work, and fails once there has been too much.
    pub fn spend(&self, work: usize) -> Result<(), String> {
        self.work.set(self.work.get() + work);
        if self.work.get() > MAX_WORK {
            return Err("the schemas are too large to expand; import fewer paths".to_owned());
        }
        Ok(())
    }

    /// Follows references, or returns the reason to skip the operation.
    pub fn resolve(&self, mut value: &'a Json) -> Result<&'a Json, String> {
        for _ in 0..MAX_DEPTH {
            self.spend(WORK_PER_SCHEMA)?;
            let Some(reference) = value["$ref"].as_str() else {
                return Ok(value);
            };

            let target = reference
                .strip_prefix('#')
                .and_then(|path| self.document.pointer(path));
            value = target.ok_or(format!("the document does not contain {reference}"))?;
        }
        Err("its references form a cycle".to_owned())
    }

    /// Returns the grammar for the values of a parameter or property.
    pub fn value(&mut self, schema: &'a Json, name: &str, place: Place) -> Result<String, String> {
        if self.depth == MAX_DEPTH {
            return Err(format!("its schemas are nested over {MAX_DEPTH} deep"));
        }

        self.depth += 1;
        let text = match schema["$ref"].as_str() {
            Some(reference) if place == Place::Json => self.reference(reference, schema),
            _ => self
                .resolve(schema)
                .and_then(|schema| self.convert(schema, name, place)),
        };
        self.depth -= 1;

        self.spend(text.as_ref().map_or(0, String::len))?;
        text
    }

    fn reference(&mut self, reference: &'a str, schema: &'a Json) -> Result<String, String> {
        match self.rules.get(reference) {
            Some((rule, true)) => return Ok(format!("{{{rule}}}")),
            // Every recursion needs a way out.
            Some((rule, false)) => return Ok(format!("{{(null|null|{{{rule}}})}}")),
            None => {}
        }

        // The other rules have lower-case names.
        let name = identifier(reference.rsplit('/').next().unwrap_or_default());
        let mut rule = name[..1].to_uppercase() + &name[1..];
        while self.rules.values().any(|(known, _)| *known == rule) {
            rule.push('_');
        }

        self.rules.insert(reference, (rule.clone(), false));
        let text = self.convert(self.resolve(schema)?, &name, Place::Json)?;
        self.rules.insert(reference, (rule.clone(), true));
        Ok(self.workload.add_rule(&rule, &[text]))
    }

    fn convert(&mut self, schema: &'a Json, name: &str, place: Place) -> Result<String, String> {
        let listed = schema["enum"]
            .as_array()
            .into_iter()
            .flatten()
            .chain(schema.get("const"));
        let constants = Vec::from_iter(listed.map(|value| literal(value, place)));
        if !constants.is_empty() {
            return Ok(one_of(&constants));
        }

        let variants = ["oneOf", "anyOf"]
            .map(|key| schema[key].as_array())
            .into_iter()
            .flatten()
            .flatten();
        let variants = variants.map(|variant| self.value(variant, name, place));
        let variants = variants.collect::<Result<Vec<_>, _>>()?;
        if !variants.is_empty() && schema.get("properties").is_none() {
            return Ok(one_of(&variants));
        }

        match (
            type_of(schema),
            &schema["allOf"].as_array().map(Vec::as_slice),
            place,
        ) {
            (_, Some([only]), _) if schema.get("properties").is_none() => {
                self.value(only, name, place)
            }
            ("array", _, Place::Url) => self.value(&schema["items"], name, place),
            ("array", ..) => {
                let repeat = if schema["minItems"].as_u64() > Some(0) {
                    "+"
                } else {
                    "*"
                };
                Ok(format!(
                    "[{{({},){repeat}}}]",
                    self.value(&schema["items"], name, place)?
                ))
            }
            ("object", _, Place::Json) => self.object(schema),
            ("boolean", ..) => Ok("{boolean}".to_owned()),
            ("null", ..) => Ok("null".to_owned()),
            _ => Ok(self.scalar(schema, name, place)),
        }
    }

    fn object(&mut self, schema: &'a Json) -> Result<String, String> {
        let parts = self.parts(schema);
        let required = Vec::from_iter(
            parts
                .iter()
                .filter_map(|part| part["required"].as_array())
                .flatten(),
        );
        let mut properties = self.properties(schema);
        properties.retain(|_, property| property["readOnly"] != true);

        let optional = properties.len().saturating_sub(required.len()).max(1);
        let percent = (100 * OPTIONAL_PROPERTIES / optional).clamp(2, 40);

        let mut text = String::new();
        for (name, property) in &properties {
            let value = self.value(property, name, Place::Json)?;
            let member = format!("{}: {value}, ", literal(&(*name).into(), Place::Json));

            let is_required = required.iter().any(|known| known == name);
            text += &if is_required {
                member
            } else {
                format!("{{({member})?{percent}}}")
            };
        }

        let others = &schema["additionalProperties"];
        if properties.is_empty() && *others != false {
            let value = self.value(others, "property", Place::Json)?;
            text += &format!("{{(\"{{word}}\": {value}, )+}}");
        }
        Ok(format!("{{ {text}}}"))
    }

    /// Lists a schema and those that it includes with `allOf`.
    fn parts(&self, schema: &'a Json) -> Vec<&'a Json> {
        let mut parts = Vec::new();
        let mut open = vec![schema];
        while let Some(part) = open.pop().filter(|_| parts.len() < MAX_DEPTH) {
            let part = self.resolve(part).unwrap_or(&Json::Null);
            open.extend(part["allOf"].as_array().into_iter().flatten());
            parts.push(part);
        }
        parts
    }

    fn properties(&self, schema: &'a Json) -> BTreeMap<&'a str, &'a Json> {
        let tables = self
            .parts(schema)
            .into_iter()
            .filter_map(|part| part["properties"].as_object());
        tables
            .flatten()
            .map(|(name, property)| (name.as_str(), property))
            .collect()
    }

    /// Returns the placeholder for a string or a number. Its values come from its type, from the
    /// document's examples and, for an ID, from earlier replies.
    fn scalar(&mut self, schema: &Json, name: &str, place: Place) -> String {
        let kind = match (type_of(schema), schema["format"].as_str()) {
            ("integer", _) => "integer",
            ("number", _) => "decimal",
            (_, Some("date-time")) => "date_time",
            (_, Some(format @ ("date" | "uuid" | "uri"))) => format,
            _ => "word",
        };
        let has_quotes = place == Place::Json && !["integer", "decimal"].contains(&kind);
        let suffix = if place == Place::Url { "_in_url" } else { "" };
        let rule = format!("{}_{kind}{suffix}", identifier(&snake_case(name)));

        let own = if has_quotes {
            format!("\"{{{kind}}}\"")
        } else {
            format!("{{{kind}}}")
        };
        let mut alternatives = vec![own];
        for key in ["default", "example", "minimum", "maximum"] {
            let value = schema
                .get(key)
                .filter(|value| value.is_number() || value.is_string());
            alternatives.extend(value.map(|value| literal(value, place)));
        }

        let sources = if is_id(name) {
            self.sources(name)
        } else {
            Vec::new()
        };
        if sources.is_empty() {
            if !self.workload.has_rule(&rule) {
                self.workload.add_rule(&rule, &alternatives);
            }
            return format!("{{{rule}}}");
        }

        let group = identifier(&self.group);
        let earlier = format!("{group}_{}_earlier", identifier(&snake_case(name)));
        let (_, values) = TYPES
            .iter()
            .find(|(name, _)| *name == kind)
            .expect("the kind is a type");
        self.workload.add_value_rule(&earlier, &sources, values[0]);

        let encoding = if place == Place::Json { "|json" } else { "" };
        alternatives.extend(vec![format!("{{{earlier}{encoding}}}"); 3]);
        self.workload
            .add_rule(&format!("{group}_{rule}"), &alternatives)
    }

    /// Lists the operations of the group, and the jq paths, at which replies have an ID.
    fn sources(&self, name: &str) -> Vec<(String, String)> {
        let mut sources = Vec::new();
        for (operation, schema) in &self.replies {
            let paths = self.paths_to(schema, name, REPLY_DEPTH).into_iter();
            sources.extend(paths.map(|path| (operation.clone(), format!(".{path}"))));
        }
        sources
    }

    fn paths_to(&self, schema: &'a Json, name: &str, depth: usize) -> Vec<String> {
        let mut paths = Vec::new();
        let Some(schema) = self.resolve(schema).ok().filter(|_| depth > 0) else {
            return paths;
        };

        if let Some(items) = schema.get("items") {
            paths.extend(
                self.paths_to(items, name, depth - 1)
                    .iter()
                    .map(|rest| format!("[]{rest}")),
            );
        }
        for (key, property) in self.properties(schema) {
            // A `user_id` is the `id` of a user, and vice versa.
            let step = format!("[{}]", literal(&key.into(), Place::Json));
            if is_same_name(key, name) || is_id(key) && (key == "id" || name == "id") {
                paths.push(step.clone());
            }
            paths.extend(
                self.paths_to(property, name, depth - 1)
                    .iter()
                    .map(|rest| format!("{step}{rest}")),
            );
        }

        // The caller's next step reports the error.
        if self.spend(paths.iter().map(String::len).sum()).is_err() {
            paths.clear();
        }
        paths
    }
}

fn type_of(schema: &Json) -> &str {
    let mut listed = schema["type"].as_array().into_iter().flatten();
    let declared = schema["type"]
        .as_str()
        .or(listed.find(|kind| *kind != "null").and_then(Json::as_str));
    let has = |key| schema.get(key).is_some();

    match declared {
        Some(kind) => kind,
        None if has("properties") || has("allOf") || has("additionalProperties") => "object",
        None if has("items") => "array",
        None => "string",
    }
}

fn one_of(alternatives: &[String]) -> String {
    match alternatives {
        [only] => only.clone(),
        _ => format!("{{({})}}", alternatives.join("|")),
    }
}

/// Formats a value from the document so that no part of it can become a placeholder or a group.
fn literal(value: &Json, place: Place) -> String {
    match (value, place) {
        (Json::String(text), Place::Url) => percent_encoded(text),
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
