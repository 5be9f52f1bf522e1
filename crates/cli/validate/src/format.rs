//! Log formats, which say where to find the event name, node and timestamp, and how names in the
//! log map to names in the spec.

use std::collections::BTreeMap;
use std::fmt;

use modelfuzz_tla::nearest;
use regex_lite::Regex;
use toml_edit::{DocumentMut, Item, Table};

use crate::entry::find;
use crate::fields::{Fields, Pattern, Syntax};
use crate::lines::{Line, LineError};

/// An error in the log format.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FormatError {
    /// The input is not valid TOML. Holds the parser's message.
    Toml(String),
    /// The key is not recognised.
    UnknownKey(String),
    /// A regular expression is invalid, for this reason.
    Pattern(String),
    /// A key has an invalid value. The message names the key.
    Value(String),
}

impl fmt::Display for FormatError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            FormatError::Toml(message) | FormatError::Value(message) => f.write_str(message),
            FormatError::Pattern(reason) => write!(f, "invalid pattern: {reason}"),
            FormatError::UnknownKey(key) => {
                write!(f, "unknown key `{key}`")?;
                if let Some(similar) = nearest(key, KEYS) {
                    write!(f, ": did you mean `{similar}`?")?;
                }
                write!(f, "\nhelp: the keys are {}", KEYS.join(", "))
            }
        }
    }
}

impl std::error::Error for FormatError {}

/// A log format. The default reads lines such as `{"event": "Store", "node": "n1", "v": 3}`.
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
    /// The fields that hold the event name, node, timestamp and state object.
    pub(crate) event: String,
    pub(crate) node: String,
    pub(crate) time: String,
    pub(crate) state: String,
    /// The fields that identify the message that a line sends or receives.
    pub(crate) sent: String,
    pub(crate) received: String,
    /// Names of events to skip. `*` is a wildcard.
    pub(crate) ignore: Vec<String>,
    /// Whether to skip all events without an action.
    pub(crate) ignore_unknown: bool,
    /// Patterns of lines to skip.
    pub(crate) ignore_lines: Vec<Regex>,
    /// A pattern for each line's prefix. Its first group captures the node.
    node_prefix: Option<Regex>,
    /// Maps names in the log to names in the spec.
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
    /// Treat a string as a number, in hexadecimal if it starts with `0x`.
    Number,
    /// Treat a number as a string.
    Text,
    /// The value is a node's name.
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
            node_prefix: None,
            events: BTreeMap::new(),
            fields: BTreeMap::new(),
            values: BTreeMap::new(),
            nodes: BTreeMap::new(),
            types: BTreeMap::new(),
        }
    }
}

/// Every valid key.
const KEYS: [&str; 18] = [
    "syntax",
    "pattern",
    "patterns",
    "event",
    "node",
    "node_prefix",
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
    /// Parses a log format from TOML.
    ///
    /// # Errors
    ///
    /// Fails if the text is not TOML, or if a key or value is invalid.
    pub fn parse(text: &str) -> Result<LogFormat, FormatError> {
        let document = text
            .parse::<DocumentMut>()
            .map_err(|error| FormatError::Toml(error.to_string()))?;
        let table = document.as_table();
        if let Some((key, _)) = table.iter().find(|(key, _)| !KEYS.contains(key)) {
            return Err(FormatError::UnknownKey(key.to_owned()));
        }

        let mut ignore_lines = Vec::new();
        for text in strings(table, "ignore_lines")? {
            ignore_lines.push(pattern(&text)?);
        }

        let node_prefix = string(table, "node_prefix")?;
        let node_prefix = node_prefix.as_deref().map(pattern).transpose()?;

        let default = LogFormat::default();
        Ok(LogFormat {
            syntax: syntax(table)?,
            event: string(table, "event")?.unwrap_or(default.event),
            node: string(table, "node")?.unwrap_or(default.node),
            time: string(table, "time")?.unwrap_or(default.time),
            state: string(table, "state")?.unwrap_or(default.state),
            sent: string(table, "sent")?.unwrap_or(default.sent),
            received: string(table, "received")?.unwrap_or(default.received),
            ignore: strings(table, "ignore")?,
            ignore_unknown: boolean(table, "ignore_unknown")?,
            ignore_lines,
            node_prefix,
            events: names(table, "events")?,
            fields: names(table, "fields")?,
            values: names(table, "values")?,
            nodes: names(table, "nodes")?,
            types: types(table)?,
        })
    }

    /// Skips events with this name. `*` is a wildcard.
    pub fn ignore(&mut self, event: &str) {
        self.ignore.push(event.to_owned());
    }

    pub(crate) fn is_ignored(&self, event: &str) -> bool {
        self.ignore.iter().any(|pattern| matches(pattern, event))
    }

    /// Splits a line into fields. Returns `None` if the format ignores the line.
    pub(crate) fn split(&self, mut line: Line<'_>) -> Result<Option<Fields>, LineError> {
        let mut node = None;
        if let Some(prefix) = &self.node_prefix
            && let Some(found) = prefix.captures(line.text)
        {
            node = found.get(1);
            line.text = &line.text[found.get(0).map_or(0, |whole| whole.end())..];
        }

        if self
            .ignore_lines
            .iter()
            .any(|regex| regex.is_match(line.text))
        {
            return Ok(None);
        }

        let mut fields = self.syntax.parse(line, &self.event)?;
        if let (Some(fields), Some(node)) = (&mut fields, node)
            && find(fields, &self.node).is_none()
        {
            fields.insert(self.node.clone(), node.as_str().into());
        }
        Ok(fields)
    }

    /// Returns the logged fields that are renamed to `name`.
    pub(crate) fn aliases(&self, name: &str) -> Vec<String> {
        self.fields
            .iter()
            .filter(|(_, renamed)| *renamed == name)
            .map(|(field, _)| field.clone())
            .collect()
    }

    /// Returns every field that may hold the value for a spec name, aliases first.
    pub(crate) fn fields_for(&self, name: &str) -> Vec<String> {
        let mut fields = self.aliases(name);
        fields.push(name.to_owned());
        fields
    }

    /// Returns the same fields inside the object with the state, such as `state.term`.
    pub(crate) fn state_fields_for(&self, name: &str) -> Vec<String> {
        self.fields_for(name)
            .iter()
            .map(|field| format!("{}.{field}", self.state))
            .collect()
    }
}

/// Returns whether a string matches a pattern in which `*` is a wildcard.
fn matches(pattern: &str, text: &str) -> bool {
    let Some((start, mut pattern)) = pattern.split_once('*') else {
        return pattern == text;
    };
    let Some(mut text) = text.strip_prefix(start) else {
        return false;
    };

    // The first occurrence of a part leaves the most text for the other parts.
    while let Some((part, other_parts)) = pattern.split_once('*') {
        let Some((_, rest)) = text.split_once(part) else {
            return false;
        };
        text = rest;
        pattern = other_parts;
    }
    text.ends_with(pattern)
}

fn syntax(table: &Table) -> Result<Syntax, FormatError> {
    // The first match wins. Named patterns come in the order of their names, then `pattern`.
    let mut patterns = Vec::new();
    for (name, text) in names(table, "patterns")? {
        patterns.push((Some(name), Pattern::new(pattern(&text)?)));
    }
    if let Some(text) = string(table, "pattern")? {
        patterns.push((None, Pattern::new(pattern(&text)?)));
    }

    match string(table, "syntax")?.as_deref() {
        None | Some("text") if !patterns.is_empty() => Ok(Syntax::Patterns(patterns)),
        Some(_) if !patterns.is_empty() => Err(FormatError::Value(
            "`pattern` and `patterns` need `syntax = \"text\"`".to_owned(),
        )),
        Some("text") => Err(FormatError::Value(
            "`syntax = \"text\"` needs a `pattern` with named groups".to_owned(),
        )),
        None | Some("json") => Ok(Syntax::Json),
        Some("logfmt") => Ok(Syntax::Logfmt),
        Some(other) => Err(FormatError::Value(format!(
            "invalid value `{other}` for `syntax`: expected json, logfmt or text"
        ))),
    }
}

fn pattern(text: &str) -> Result<Regex, FormatError> {
    Regex::new(text).map_err(|error| FormatError::Pattern(error.to_string()))
}

fn wrong_type(key: &str, expected: &str, item: &Item) -> FormatError {
    let found = item.type_name();
    FormatError::Value(format!(
        "invalid value for `{key}`: expected {expected}, found {found}"
    ))
}

fn string(table: &Table, key: &str) -> Result<Option<String>, FormatError> {
    let Some(item) = table.get(key) else {
        return Ok(None);
    };

    match item.as_str() {
        Some(text) => Ok(Some(text.to_owned())),
        None => Err(wrong_type(key, "a string", item)),
    }
}

fn boolean(table: &Table, key: &str) -> Result<bool, FormatError> {
    let Some(item) = table.get(key) else {
        return Ok(false);
    };

    item.as_bool()
        .ok_or_else(|| wrong_type(key, "true or false", item))
}

fn strings(table: &Table, key: &str) -> Result<Vec<String>, FormatError> {
    let Some(item) = table.get(key) else {
        return Ok(Vec::new());
    };

    let error = || wrong_type(key, "an array of strings", item);
    let mut strings = Vec::new();
    for value in item.as_array().ok_or_else(error)? {
        strings.push(value.as_str().ok_or_else(error)?.to_owned());
    }
    Ok(strings)
}

/// Reads a table of strings.
fn names(table: &Table, key: &str) -> Result<BTreeMap<String, String>, FormatError> {
    let Some(item) = table.get(key) else {
        return Ok(BTreeMap::new());
    };
    let Some(inner) = item.as_table_like() else {
        return Err(wrong_type(key, "a table", item));
    };

    let mut names = BTreeMap::new();
    for (name, item) in inner.iter() {
        let Some(text) = item.as_str() else {
            return Err(wrong_type(&format!("{key}.{name}"), "a string", item));
        };
        names.insert(name.to_owned(), text.to_owned());
    }
    Ok(names)
}

fn types(table: &Table) -> Result<BTreeMap<String, FieldType>, FormatError> {
    let mut types = BTreeMap::new();
    for (field, name) in names(table, "types")? {
        let field_type = match name.as_str() {
            "set" => FieldType::Set,
            "number" => FieldType::Number,
            "text" => FieldType::Text,
            "node" => FieldType::Node,
            _ => {
                return Err(FormatError::Value(format!(
                    "invalid type `{name}` for `{field}`: expected set, number, text or node"
                )));
            }
        };
        types.insert(field, field_type);
    }
    Ok(types)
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
            ("a**a", "a", false),
            ("a**a", "aa", true),
            // A backtracking matcher would hang on this case.
            ("*a*a*a*a*a*a*a*a*b", &"a".repeat(1000), false),
        ] {
            assert_eq!(matches(pattern, text), expected, "{pattern} {text}");
        }
    }

    #[test]
    fn log_format_mistakes_are_reported() {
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
            let error = LogFormat::parse(text).unwrap_err().to_string();
            assert!(error.contains(expected), "{text}: {error}");
        }
    }
}
