//! Selects a part of a reply. The notation resembles that of the program jq.
//!
//! ```text
//! .kvs[0].value | unbase64
//! {revision: .header.revision, swapped: .succeeded | or false}
//! all /(?<id>\w{40}) .* (?<epoch>\d+) connected/ | nodes id
//! ```

use std::collections::BTreeMap;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use modelfuzz_core::lossless_text;
use modelfuzz_core::trace::{Fields, Value};
use regex_lite::{Captures, Regex};

use super::Saved;
use crate::workload::protocol::Reply;
use crate::workload::values;

/// Filters that change a reply one after the other. Without filters, the whole reply is selected.
#[derive(Clone, Debug, Default)]
pub(crate) struct Selector {
    pub filters: Vec<Filter>,
}

/// One step of a selector. A filter that finds nothing returns `Nil`.
#[derive(Clone, Debug)]
pub(crate) enum Filter {
    /// `.name`
    Field(String),
    /// `[2]`. A negative index counts from the end.
    Index(i64),
    /// `[]` applies the remaining filters to each element of a list.
    Each,
    /// `/pattern/` returns the first group of the first match, or a record of the named groups.
    Match(Regex),
    /// `all /pattern/` returns a list with all matches.
    MatchAll(Regex),
    /// `{name: selector, ...}`
    Record(Vec<(String, Selector)>),
    /// `or VALUE` replaces `Nil`.
    Or(Value),
    /// `is VALUE` returns whether the value is equal.
    Is(Value),
    /// `lacks NAME` replaces a record that has this field by `Nil`.
    Lacks(String),
    /// `nodes NAME` replaces each value that a node has saved under this name by that node.
    Nodes(String),
    /// `status` returns the status of HTTP.
    Status,
    /// `json` parses a string.
    Json,
    /// `unbase64` decodes a string.
    Unbase64,
}

/// The things besides the reply that filters read and write.
pub(crate) struct Context<'a> {
    pub saved: &'a Saved,
    pub nodes: u8,
    /// Whether each field or pattern has ever found something, by the text that leads to it. Filters
    /// that an `or` follows are left out.
    pub hits: Option<&'a mut BTreeMap<String, bool>>,
}

impl Selector {
    /// Returns the part of a reply.
    pub(crate) fn select(&self, reply: &Reply, context: &mut Context<'_>) -> Value {
        apply(
            &self.filters,
            reply.value.clone(),
            reply,
            String::new(),
            context,
        )
    }

    /// Lists the names after all filters `nodes`.
    pub(crate) fn saved_names(&self) -> Vec<&str> {
        let mut names = Vec::new();
        for filter in &self.filters {
            match filter {
                Filter::Nodes(name) => names.push(name.as_str()),
                Filter::Record(fields) => {
                    names.extend(fields.iter().flat_map(|(_, field)| field.saved_names()));
                }
                _ => {}
            }
        }
        names
    }
}

/// Applies filters. `path` is the text of the earlier filters, if the context records hits.
fn apply(
    filters: &[Filter],
    mut value: Value,
    reply: &Reply,
    mut path: String,
    context: &mut Context<'_>,
) -> Value {
    for (index, filter) in filters.iter().enumerate() {
        let rest = &filters[index + 1..];
        let was_nil = value == Value::NIL;

        value = match filter {
            Filter::Each => {
                let items = values_of_list(value).into_iter();
                return Value::Seq(
                    items
                        .map(|item| apply(rest, item, reply, format!("{path}[]"), context))
                        .collect(),
                );
            }
            // A record of a missing value would hide that the value is missing.
            Filter::Record(_) if was_nil => Value::NIL,
            Filter::Record(fields) => {
                let mut record = Vec::new();
                for (name, field) in fields {
                    let path = format!("{path} {name}: ");
                    let part = apply(&field.filters, value.clone(), reply, path, context);
                    record.push((name.clone().into(), part));
                }
                Value::Record(record)
            }
            Filter::Status => reply.status.map_or(Value::NIL, Value::from),
            Filter::Nodes(name) => with_nodes(value, name, context),
            _ => filter.apply_to_value(value),
        };

        if let Some(hits) = &mut context.hits
            && let Some(text) = filter.searched_text()
        {
            path += &text;
            let is_empty = matches!(filter, Filter::MatchAll(_)) && value == Value::Seq(Vec::new());
            if !was_nil && !rest.iter().any(|later| matches!(later, Filter::Or(_))) {
                *hits.entry(path.trim().to_owned()).or_default() |=
                    value != Value::NIL && !is_empty;
            }
        }
    }
    value
}

/// Returns the elements of a list. Any other value is a list with one element, except for `Nil`.
pub(crate) fn values_of_list(value: Value) -> Vec<Value> {
    match value {
        Value::Seq(items) => items,
        _ if value == Value::NIL => Vec::new(),
        _ => vec![value],
    }
}

fn with_nodes(mut value: Value, name: &str, context: &Context<'_>) -> Value {
    values::change_leaves(&mut value, &mut |leaf| {
        if let Some(node) = context.saved.find_node(name, leaf, context.nodes) {
            *leaf = Value::Node(node);
        }
    });
    value
}

impl Filter {
    /// Applies a filter that needs nothing but the value. A string that cannot be decoded stays as
    /// it is, so that the spec sees corrupt data.
    fn apply_to_value(&self, value: Value) -> Value {
        match (self, &value) {
            (Filter::Or(default), _) if value == Value::NIL => default.clone(),
            (Filter::Is(expected), _) => {
                Value::Bool(values::with_numbers(value) == values::with_numbers(expected.clone()))
            }
            _ if value == Value::NIL => Value::NIL,

            (Filter::Field(name), _) => Fields::from_record(&value)
                .get(name)
                .cloned()
                .unwrap_or(Value::NIL),
            (Filter::Lacks(name), _) if Fields::from_record(&value).get(name).is_some() => {
                Value::NIL
            }
            (Filter::Index(index), Value::Seq(items)) => {
                let index = if *index < 0 {
                    index + items.len() as i64
                } else {
                    *index
                };
                let item = usize::try_from(index)
                    .ok()
                    .and_then(|index| items.get(index));
                item.cloned().unwrap_or(Value::NIL)
            }
            (Filter::Index(_), _) => Value::NIL,

            (Filter::Match(pattern), _) => {
                let text = values::text(&value);
                pattern
                    .captures(&text)
                    .map_or(Value::NIL, |found| groups(pattern, &found))
            }
            (Filter::MatchAll(pattern), _) => {
                let text = values::text(&value);
                Value::Seq(
                    pattern
                        .captures_iter(&text)
                        .map(|found| groups(pattern, &found))
                        .collect(),
                )
            }

            (Filter::Json, Value::Str(text)) => values::parse_json(text).unwrap_or(value),
            (Filter::Unbase64, Value::Str(text)) => {
                let bytes = BASE64_STANDARD.decode(text.as_bytes()).ok();
                bytes.map_or(value, |bytes| lossless_text(&bytes).into())
            }
            _ => value,
        }
    }

    /// Returns the text of a filter that searches for something.
    fn searched_text(&self) -> Option<String> {
        match self {
            Filter::Field(name) => Some(format!(".{name}")),
            Filter::Index(index) => Some(format!("[{index}]")),
            Filter::Match(pattern) | Filter::MatchAll(pattern) => Some(format!("/{pattern}/")),
            _ => None,
        }
    }
}

/// Returns a record of the named groups, or else the first group, or else the whole match.
fn groups(pattern: &Regex, found: &Captures<'_>) -> Value {
    let text = |group: Option<regex_lite::Match<'_>>| {
        group.map_or(Value::NIL, |group| group.as_str().to_owned().into())
    };

    let mut fields = Vec::new();
    for name in pattern.capture_names().flatten() {
        fields.push((name.to_owned().into(), text(found.name(name))));
    }
    if fields.is_empty() {
        text(found.get(usize::from(found.len() > 1)))
    } else {
        Value::Record(fields)
    }
}

#[cfg(test)]
mod tests {
    use modelfuzz_core::node::NodeId;

    use super::*;

    /// Returns the selected part of a reply in JSON, and the filters that found nothing.
    fn select(selector: &str, json: &str) -> (String, Vec<String>) {
        let mut saved = Saved::default();
        saved.insert("id", NodeId(1), "b".into());
        let mut hits = BTreeMap::new();
        let mut context = Context {
            saved: &saved,
            nodes: 2,
            hits: Some(&mut hits),
        };

        let reply = Reply {
            status: Some(200),
            ..Reply::new(values::parse_json(json).unwrap())
        };
        let value = Selector::parse(selector)
            .unwrap()
            .select(&reply, &mut context);

        hits.retain(|_, has_hit| !*has_hit);
        (
            values::with_numbers(value).to_string(),
            hits.into_keys().collect(),
        )
    }

    #[test]
    fn filters_select_parts() {
        let reply = r#"{"kvs": [{"v": "Nw=="}, {"v": "!"}], "text": "a 1\nb 007", "x": "[1]"}"#;
        let cases = [
            (".kvs[0].v | unbase64", "7"),
            (".kvs[-1].v | unbase64", r#""!""#),
            (".kvs[].v | unbase64 | is 7", "<<TRUE, FALSE>>"),
            (r#".no | or "1234" | unbase64 | is 1234"#, "FALSE"),
            ("lacks kvs | {a: .kvs}", "Nil"),
            ("lacks other | .kvs[0].v | unbase64 | is 7", "TRUE"),
            (".missing[] | .v", "<<>>"),
            (".kvs[2] | {v: .v}", "Nil"),
            (
                r#"{a: .no.v | or "x", b: status | is 200}"#,
                r#"[a |-> "x", b |-> TRUE]"#,
            ),
            (".x | json | .[0]", "1"),
            (r".text | /b (\d+)|\//", r#""007""#),
            (
                r".text | all /(?<id>\w) \d{1,3}/ | nodes id",
                r#"<<[id |-> "a"], [id |-> n2]>>"#,
            ),
        ];
        for (selector, expected) in cases {
            assert_eq!(select(selector, reply).0, expected, "{selector}");
        }
    }

    #[test]
    fn the_first_filter_that_finds_nothing_is_recorded() {
        let selector = "{a: .kv.value, b: .n | or 0, c: .kvs[0], d: all /z/, e: .kvs.kvs}";
        assert_eq!(
            select(selector, r#"{"kvs": [1]}"#).1,
            ["a: .kv", "d: /z/", "e: .kvs.kvs"]
        );
    }
}
