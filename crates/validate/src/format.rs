//! The description of a log: which fields have the name of the event, the node and the time, and which names differ from
//! those of the spec.

use std::collections::BTreeMap;

use modelfuzz_tla::nearest;
use regex_lite::Regex;
use toml_edit::{DocumentMut, Item, Table};

use crate::fields::{Pattern, Syntax};

/// The description of a log. The default describes lines such as `{"event": "Store", "node": "n1", "v": 3}`.
///
/// ```
/// let format = modelfuzz_validate::LogFormat::parse(r#"
///     syntax = "logfmt"
///     event = "msg"
///     ignore = ["debug*"]
///     [fields]
///     id = "i"
/// "#);
/// assert!(format.is_ok());
/// ```
#[derive(Clone, Debug)]
pub struct LogFormat {
    pub(crate) syntax: Syntax,
    /// The fields with the name of the event, the node, the time, and an object with variables of the spec.
    pub(crate) event: String,
    pub(crate) node: String,
    pub(crate) time: String,
    pub(crate) state: String,
    /// The fields that identify the message that a line sends or receives.
    pub(crate) sent: String,
    pub(crate) received: String,
    /// Names of events to skip. `*` stands for any text.
    pub(crate) ignore: Vec<String>,
    /// Whether to skip all events without an action.
    pub(crate) ignore_unknown: bool,
    /// Patterns of lines to skip.
    pub(crate) ignore_lines: Vec<Regex>,
    /// Names of the log and the names of the spec that replace them.
    pub(crate) events: BTreeMap<String, String>,
    pub(crate) fields: BTreeMap<String, String>,
    pub(crate) values: BTreeMap<String, String>,
    pub(crate) nodes: BTreeMap<String, String>,
    pub(crate) types: BTreeMap<String, FieldType>,
}

/// The type of a field that JSON cannot express.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FieldType {
    /// An array is a set, not a sequence.
    Set,
    /// A number in quotes is a number.
    Number,
    /// A number is a string.
    Text,
    /// The value is the name of a node.
    Node,
}

impl Default for LogFormat {
    fn default() -> LogFormat {
        LogFormat {
            syntax: Syntax::default(),
            event: "event".to_owned(),
            node: "node".to_owned(),
            time: "time".to_owned(),
            state: "state".to_owned(),
            sent: "sent".to_owned(),
            received: "received".to_owned(),
            ignore: Vec::new(),
            ignore_unknown: false,
            ignore_lines: Vec::new(),
            events: BTreeMap::new(),
            fields: BTreeMap::new(),
            values: BTreeMap::new(),
            nodes: BTreeMap::new(),
            types: BTreeMap::new(),
        }
    }
}

/// All keys of the description.
const KEYS: [&str; 17] = [
    "syntax",
    "pattern",
    "patterns",
    "event",
    "node",
    "time",
    "state",
    "sent",
    "received",
    "ignore",
    "ignore_unknown",
    "ignore_lines",
    "events",
    "fields",
    "values",
    "nodes",
    "types",
];

impl LogFormat {
    /// Parses a description in TOML.
    ///
    /// # Errors
    ///
    /// Returns a message for the user if the text is not TOML, or if a key or value is wrong.
    pub fn parse(text: &str) -> Result<LogFormat, String> {
        let document: DocumentMut = text
            .parse()
            .map_err(|error: toml_edit::TomlError| error.to_string())?;
        let table = document.as_table();
        if let Some((key, _)) = table.iter().find(|(key, _)| !KEYS.contains(key)) {
            let similar = nearest(key, KEYS)
                .map_or(String::new(), |near| format!(": did you mean `{near}`?"));
            return Err(format!(
                "unknown key `{key}`{similar}\nhelp: the keys are {}",
                KEYS.join(", ")
            ));
        }
        let default = LogFormat::default();
        let name =
            |key: &str, default: String| string(table, key).map(|given| given.unwrap_or(default));
        Ok(LogFormat {
            syntax: syntax(table)?,
            event: name("event", default.event)?,
            node: name("node", default.node)?,
            time: name("time", default.time)?,
            state: name("state", default.state)?,
            sent: name("sent", default.sent)?,
            received: name("received", default.received)?,
            ignore: strings(table, "ignore")?,
            ignore_unknown: boolean(table, "ignore_unknown")?,
            ignore_lines: strings(table, "ignore_lines")?
                .iter()
                .map(|text| pattern(text))
                .collect::<Result<_, _>>()?,
            events: names(table, "events")?,
            fields: names(table, "fields")?,
            values: names(table, "values")?,
            nodes: names(table, "nodes")?,
            types: types(table)?,
        })
    }

    /// Adds the name of an event to skip. `*` stands for any text.
    pub fn ignore(&mut self, event: &str) {
        self.ignore.push(event.to_owned());
    }

    pub(crate) fn is_ignored(&self, event: &str) -> bool {
        self.ignore.iter().any(|pattern| matches(pattern, event))
    }
}

/// Returns whether a text matches a pattern in which `*` stands for any text.
fn matches(pattern: &str, text: &str) -> bool {
    let Some((start, rest)) = pattern.split_once('*') else {
        return pattern == text;
    };
    let Some(text) = text.strip_prefix(start) else {
        return false;
    };
    text.char_indices()
        .map(|(at, _)| at)
        .chain([text.len()])
        .any(|at| matches(rest, text.get(at..).unwrap_or_default()))
}

fn syntax(table: &Table) -> Result<Syntax, String> {
    let mut patterns = Vec::new();
    for (name, text) in names(table, "patterns")? {
        patterns.push((Some(name), Pattern::new(pattern(&text)?)));
    }
    if let Some(text) = string(table, "pattern")? {
        patterns.push((None, Pattern::new(pattern(&text)?)));
    }
    match string(table, "syntax")?.as_deref() {
        None | Some("text") if !patterns.is_empty() => Ok(Syntax::Patterns(patterns)),
        Some(_) if !patterns.is_empty() => {
            Err("`pattern` and `patterns` need `syntax = \"text\"`".to_owned())
        }
        Some("text") => Err("`syntax = \"text\"` needs a `pattern` with named groups".to_owned()),
        None | Some("json") => Ok(Syntax::Json),
        Some("logfmt") => Ok(Syntax::Logfmt),
        Some(other) => Err(format!(
            "invalid value `{other}` for `syntax`: expected json, logfmt or text"
        )),
    }
}

fn pattern(text: &str) -> Result<Regex, String> {
    Regex::new(text).map_err(|error| format!("invalid pattern: {error}"))
}

fn wrong(key: &str, expected: &str, item: &Item) -> String {
    format!(
        "invalid value for `{key}`: expected {expected}, found {}",
        item.type_name()
    )
}

fn string(table: &Table, key: &str) -> Result<Option<String>, String> {
    let Some(item) = table.get(key) else {
        return Ok(None);
    };
    item.as_str()
        .map(|text| Some(text.to_owned()))
        .ok_or_else(|| wrong(key, "a string", item))
}

fn boolean(table: &Table, key: &str) -> Result<bool, String> {
    let Some(item) = table.get(key) else {
        return Ok(false);
    };
    item.as_bool()
        .ok_or_else(|| wrong(key, "true or false", item))
}

fn strings(table: &Table, key: &str) -> Result<Vec<String>, String> {
    let Some(item) = table.get(key) else {
        return Ok(Vec::new());
    };
    let all = item.as_array().map(|array| {
        array
            .iter()
            .map(|text| text.as_str().map(str::to_owned))
            .collect()
    });
    all.flatten()
        .ok_or_else(|| wrong(key, "an array of strings", item))
}

/// Reads a table of strings.
fn names(table: &Table, key: &str) -> Result<BTreeMap<String, String>, String> {
    let Some(item) = table.get(key) else {
        return Ok(BTreeMap::new());
    };
    let Some(inner) = item.as_table_like() else {
        return Err(wrong(key, "a table", item));
    };
    let pair = |(name, item): (&str, &Item)| match item.as_str() {
        Some(text) => Ok((name.to_owned(), text.to_owned())),
        None => Err(wrong(&format!("{key}.{name}"), "a string", item)),
    };
    inner.iter().map(pair).collect()
}

fn types(table: &Table) -> Result<BTreeMap<String, FieldType>, String> {
    let of = |(field, name): (String, String)| {
        let found = match name.as_str() {
            "set" => FieldType::Set,
            "number" => FieldType::Number,
            "text" => FieldType::Text,
            "node" => FieldType::Node,
            _ => {
                return Err(format!(
                    "invalid type `{name}` for `{field}`: expected set, number, text or node"
                ));
            }
        };
        Ok((field, found))
    };
    names(table, "types")?.into_iter().map(of).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stars_match_any_text() {
        for (pattern, text, expected) in [
            ("a", "a", true),
            ("a", "ab", false),
            ("a*", "ab", true),
            ("*b*", "abc", true),
            ("*b", "abc", false),
        ] {
            assert_eq!(matches(pattern, text), expected, "{pattern} {text}");
        }
    }

    #[test]
    fn mistakes_in_a_description_are_reported() {
        let cases = [
            ("evnt = 'a'", "unknown key `evnt`: did you mean `event`?"),
            (
                "event = 3",
                "invalid value for `event`: expected a string, found integer",
            ),
            (
                "ignore = [1]",
                "invalid value for `ignore`: expected an array of strings",
            ),
            (
                "syntax = 'xml'",
                "invalid value `xml` for `syntax`: expected json, logfmt or text",
            ),
            ("syntax = 'text'", "needs a `pattern`"),
            ("pattern = '('", "invalid pattern"),
            (
                "types.a = 'list'",
                "invalid type `list` for `a`: expected set, number, text or node",
            ),
            ("event = ", "TOML parse error at line 1"),
        ];
        for (text, expected) in cases {
            let error = LogFormat::parse(text).unwrap_err();
            assert!(error.contains(expected), "{text}: {error}");
        }
    }
}
