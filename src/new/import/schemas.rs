//! Converts the JSON Schemas of an OpenAPI document to grammars.

use std::cell::Cell;
use std::collections::BTreeMap;

use serde_json::Value as Json;

use super::values::{Place, TYPES, basic_type, is_nullable, literal, simplest, type_of};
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

/// How often an object has a property such as `key`, in per cent, if its schema requires nothing.
/// Documents that are generated from protobuf cannot say what is required.
const ESSENTIAL_PERCENT: usize = 90;
const ESSENTIAL_PROPERTIES: [&str; 4] = ["id", "key", "name", "value"];

/// How much likelier a nullable schema's other values are than null.
const NOT_NULL_WEIGHT: usize = 7;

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

    /// Lists the examples of a schema, a parameter or a media type.
    pub fn examples(&self, owner: &'a Json) -> Vec<&'a Json> {
        let mut examples = vec![&owner["example"], &owner["x-example"]];
        examples.extend(owner["examples"].as_array().into_iter().flatten());
        for (_, named) in owner["examples"].as_object().into_iter().flatten() {
            examples.extend(self.resolve(named).map(|named| &named["value"]));
        }

        examples.retain(|example| !example.is_null());
        examples
    }

    /// Like [`Schemas::value`] for a parameter or a media type, whose examples are further
    /// alternatives.
    pub fn value_of(
        &mut self,
        owner: &'a Json,
        name: &str,
        place: Place,
    ) -> Result<String, String> {
        // Version 2 describes a parameter's type in the parameter itself.
        let Some(schema) = owner.get("schema") else {
            return self.value(owner, name, place);
        };

        let text = self.value(schema, name, place)?;
        Ok(self.or_examples(text, owner, self.resolve(schema)?, place))
    }

    fn or_examples(&self, text: String, owner: &'a Json, schema: &Json, place: Place) -> String {
        let mut alternatives = vec![text];
        for example in self.examples(owner) {
            // Some documents quote the JSON of an object as a string.
            let quoted = example.as_str().filter(|_| type_of(schema) != "string");
            let parsed = quoted.and_then(|text| serde_json::from_str::<Json>(text).ok());
            alternatives.push(literal(parsed.as_ref().unwrap_or(example), place));
        }
        one_of(&alternatives)
    }

    /// Converts a schema that is no reference, including its examples and null.
    fn convert(&mut self, schema: &'a Json, name: &str, place: Place) -> Result<String, String> {
        let text = self.convert_type(schema, name, place)?;
        let text = self.or_examples(text, schema, schema, place);
        if place == Place::Url || !is_nullable(schema) || text == "null" {
            return Ok(text);
        }

        let name = identifier(&snake_case(name));
        let value = self
            .workload
            .share_rule(&format!("{name}_not_null"), &[text]);
        let mut alternatives = vec![value.as_str(); NOT_NULL_WEIGHT];
        alternatives.push("null");
        Ok(self
            .workload
            .share_rule(&format!("{name}_or_null"), &alternatives))
    }

    fn convert_type(
        &mut self,
        schema: &'a Json,
        name: &str,
        place: Place,
    ) -> Result<String, String> {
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
            let is_essential = ESSENTIAL_PROPERTIES.contains(&name.to_lowercase().as_str());
            text += &if is_required {
                member
            } else if is_essential && required.is_empty() {
                format!("{{({member})?{ESSENTIAL_PERCENT}}}")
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
    /// schema's default and limits and, for an ID, from earlier replies.
    fn scalar(&mut self, schema: &Json, name: &str, place: Place) -> String {
        let kind = basic_type(schema);
        let has_quotes = place == Place::Json && !["integer", "number"].contains(&type_of(schema));
        let suffix = if place == Place::Url { "_in_url" } else { "" };
        let rule = format!("{}_{kind}{suffix}", identifier(&snake_case(name)));

        let own = if has_quotes {
            format!("\"{{{kind}}}\"")
        } else {
            format!("{{{kind}}}")
        };
        let mut alternatives = vec![own];
        for key in ["default", "minimum", "maximum"] {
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
            return self.workload.share_rule(&rule, &alternatives);
        }

        let group = identifier(&self.group);
        let earlier = format!("{group}_{}_earlier", identifier(&snake_case(name)));
        self.workload
            .add_value_rule(&earlier, &sources, simplest(schema));

        let placeholder = match place {
            // A string such as an `int64` must keep its quotes, even if its value is a number.
            Place::Json if has_quotes && kind != "word" => format!("\"{{{earlier}}}\""),
            Place::Json => format!("{{{earlier}|json}}"),
            Place::Url => format!("{{{earlier}}}"),
        };
        alternatives.extend(vec![placeholder; 3]);
        self.workload
            .share_rule(&format!("{group}_{rule}"), &alternatives)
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

fn one_of(alternatives: &[String]) -> String {
    match alternatives {
        [only] => only.clone(),
        _ => format!("{{({})}}", alternatives.join("|")),
    }
}
