//! Splits a history file into records: EDN maps, JSON objects or Jepsen log lines.

use modelfuzz_core::trace::{Text, Value};
use serde_json::Value as Json;

use super::edn::{self, SyntaxError, eat, skip_space};
use super::spellings;
use crate::fields::without_place;
use crate::json::{from_json, quote_inexact_numbers};
use crate::lines::{InputError, LineError, Lines};

/// A part of a history: an invocation, a completion or a whole call.
pub(super) struct Record {
    /// The line on which the record starts.
    pub line: u64,
    pub fields: Vec<(Text, Value)>,
}

impl Record {
    pub fn has(&self, name: &str) -> bool {
        self.fields.iter().any(|(known, _)| known == name)
    }

    /// Removes a field and returns its value.
    pub fn take(&mut self, name: &str) -> Option<Value> {
        let position = self.fields.iter().position(|(known, _)| known == name)?;
        Some(self.fields.remove(position).1)
    }

    /// Removes a field that must have a keyword or a string.
    pub fn take_name(&mut self, name: &str) -> Result<Text, LineError> {
        let message = match self.take(name) {
            Some(Value::Str(text)) => return Ok(text),
            Some(other) => format!("the field `{name}` is {other}, expected a name"),
            None => format!("the field `{name}` is missing"),
        };
        Err(LineError::new(message, FORMATS))
    }
}

/// Advice for a file that has none of the supported formats.
pub(super) const FORMATS: &str = "docs/guides/histories.md describes the history formats";

/// Reads all records, detecting the format from the start of the file.
pub(super) fn read(mut lines: Lines<'_>) -> Result<Vec<Record>, InputError> {
    let text = read_text(&mut lines)?;

    let mut start = text.as_str();
    skip_space(&mut start);
    if eat(&mut start, "[") || eat(&mut start, "(") {
        skip_space(&mut start);
    }

    let mut reader = Reader {
        rest: &text,
        counted: &text,
        line: 1,
    };
    let is_json = start
        .strip_prefix('{')
        .is_some_and(|fields| fields.trim_start().starts_with('"'));
    let records = if is_json {
        reader.read_maps(read_json)
    } else if start.is_empty() || start.starts_with(['{', '#', ']', ')']) {
        reader.read_maps(edn::read)
    } else {
        reader.read_log()
    };

    let mut records = records.map_err(|error| error.at(&lines.log, reader.line))?;
    spellings::resolve(&mut records, &lines.log)?;
    Ok(records)
}

/// Returns the whole text. Each line keeps its number.
fn read_text(lines: &mut Lines<'_>) -> Result<String, InputError> {
    let mut text = String::new();
    let mut previous = 0;

    while let Some(line) = lines.next()? {
        let start = text.len();
        text += line.text;
        if line.is_complete {
            text.push('\n');
        }

        // `Lines` has skipped the blank lines.
        let blank = lines.number - previous - 1;
        text.insert_str(start, &"\n".repeat(blank as usize));
        previous = lines.number;
    }
    Ok(text)
}

struct Reader<'t> {
    /// The unread input.
    rest: &'t str,
    /// The text from the position that `line` belongs to.
    counted: &'t str,
    line: u64,
}

impl Reader<'_> {
    /// Advances `line` to the start of the unread input.
    fn count_lines(&mut self) {
        let passed = &self.counted[..self.counted.len() - self.rest.len()];
        self.line += passed.matches('\n').count() as u64;
        self.counted = self.rest;
    }

    /// Reads consecutive maps, or a single list of maps.
    fn read_maps(
        &mut self,
        read_value: fn(&mut &str) -> Result<Value, SyntaxError>,
    ) -> Result<Vec<Record>, LineError> {
        skip_space(&mut self.rest);
        let mut close = None;
        if eat(&mut self.rest, "[") {
            close = Some("]");
        } else if eat(&mut self.rest, "(") {
            close = Some(")");
        }

        let mut records = Vec::new();
        loop {
            skip_space(&mut self.rest);
            if close.take_if(|close| eat(&mut self.rest, close)).is_some() {
                continue;
            }
            if self.rest.is_empty() {
                return close.map_or(Ok(records), |close| Err(unclosed(close)));
            }

            self.count_lines();
            let line = self.line;
            match read_value(&mut self.rest) {
                Ok(Value::Record(fields)) => records.push(Record { line, fields }),
                Ok(other) => {
                    let message = format!("expected a map with fields, found {other}");
                    return Err(LineError::new(message, FORMATS));
                }
                // A missing bracket is detected only later, so report the start of the record.
                Err(error) => return Err(explain(error)),
            }
        }
    }

    /// Reads lines such as `INFO jepsen.util - 3 :ok :read 5`.
    fn read_log(&mut self) -> Result<Vec<Record>, LineError> {
        let mut records = Vec::new();
        while !self.rest.is_empty() {
            self.count_lines();

            // Without its line break, the value 1 may be the start of 12.
            let Some((text, rest)) = self.rest.split_once('\n') else {
                log_line(self.rest)?;
                return Err(explain(SyntaxError::Truncated));
            };
            self.rest = rest;

            if !text.is_empty() {
                let line = self.line;
                let fields = log_line(text)?;
                records.push(Record { line, fields });
            }
        }
        Ok(records)
    }
}

/// Parses a Jepsen log line into fields.
fn log_line(text: &str) -> Result<Vec<(Text, Value)>, LineError> {
    // The logger may write an arbitrary prefix before the process.
    let mut rest = text;
    let mut process = "";
    loop {
        rest = rest.trim_start();
        let (word, after) = rest.split_at(rest.find([' ', '\t']).unwrap_or(rest.len()));
        if matches!(word, ":invoke" | ":ok" | ":fail" | ":info") && !process.is_empty() {
            break;
        }
        if word.is_empty() {
            return Err(LineError::new(
                "expected EDN, JSON, or a line such as `3 :invoke :write 5`",
                format!("complete or delete this line; {FORMATS}"),
            ));
        }
        (process, rest) = (word, after);
    }

    let mut fields = vec![("process".into(), edn::read(&mut process).map_err(explain)?)];
    fields.push(("type".into(), edn::read(&mut rest).map_err(explain)?));

    // The nemesis prints its values as plain text.
    if spellings::is_nemesis(&fields[0].1) {
        return Ok(fields);
    }

    for name in ["f", "value"] {
        fields.push((name.into(), edn::read(&mut rest).map_err(explain)?));
    }
    if !rest.trim().is_empty() {
        fields.push(("error".into(), rest.trim().to_owned().into()));
    }
    Ok(fields)
}

fn explain(error: SyntaxError) -> LineError {
    match error {
        SyntaxError::Truncated => LineError::new(
            "the record starting on this line is incomplete",
            "the history was probably truncated: copy it again, or delete the incomplete record",
        ),
        SyntaxError::Invalid(reason) => LineError::new(
            format!("the record starting on this line is invalid: {reason}"),
            format!("fix the record; {FORMATS}"),
        ),
    }
}

fn unclosed(close: &str) -> LineError {
    LineError::new(
        format!("the list of records ends here without `{close}`"),
        format!(
            "the history was probably truncated: copy it again, or add `{close}` to check this \
             part"
        ),
    )
}

/// Reads the first JSON value of `text`, and removes the value from `text`.
fn read_json(text: &mut &str) -> Result<Value, SyntaxError> {
    let mut values = serde_json::Deserializer::from_str(text).into_iter();
    match values.next() {
        Some(Ok(json)) => {
            let (record, rest) = text.split_at(values.byte_offset());
            *text = rest;

            let quoted = quote_inexact_numbers(record);
            if quoted == record {
                return Ok(with_spellings(&json, &json));
            }
            let exact = serde_json::from_str(&quoted).expect("quotes keep the record valid");
            Ok(with_spellings(&json, &exact))
        }
        Some(Err(error)) if !error.is_eof() => Err(SyntaxError::Invalid(without_place(&error))),
        _ => Err(SyntaxError::Truncated),
    }
}

/// Converts JSON. `exact` is the same value, with strings in place of the rounded numbers.
fn with_spellings(json: &Json, exact: &Json) -> Value {
    match (json, exact) {
        (Json::Number(_), Json::String(digits)) => Value::constant(digits),
        (Json::Array(items), Json::Array(exact)) => {
            let pairs = items.iter().zip(exact);
            Value::Seq(
                pairs
                    .map(|(item, exact)| with_spellings(item, exact))
                    .collect(),
            )
        }
        (Json::Object(object), _) => {
            let mut fields = Vec::new();
            for (name, field) in object {
                let key = spellings::spelling(&name.clone().into());
                fields.push((key, with_spellings(field, &exact[name])));
            }
            Value::Record(fields)
        }
        _ => from_json(json.clone()),
    }
}
