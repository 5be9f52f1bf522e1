//! Splits a log line into fields, as JSON, as logfmt or by matching a pattern.

use regex_lite::Regex;
use serde_json::{Map, Value as Json};

use crate::lines::{Line, LineError};

/// A line's fields.
pub(crate) type Fields = Map<String, Json>;

/// The syntax of log lines.
#[derive(Clone, Debug, Default)]
pub(crate) enum Syntax {
    /// One JSON object per line.
    #[default]
    Json,
    /// `event=Store node=n1 value=3`.
    Logfmt,
    /// Plain text. Each pattern has named groups and an optional event name.
    Patterns(Vec<(Option<String>, Pattern)>),
}

/// A regular expression that skips most lines quickly.
#[derive(Clone, Debug)]
pub(crate) struct Pattern {
    regex: Regex,
    /// A substring of every matching line.
    literal: String,
}

impl Pattern {
    pub fn new(regex: Regex) -> Pattern {
        let literal = find_literal(regex.as_str());
        Pattern { regex, literal }
    }

    /// Returns the named groups as fields, or `None` if the text does not match.
    fn captures(&self, text: &str) -> Option<Fields> {
        if !text.contains(&self.literal) {
            return None;
        }
        let groups = self.regex.captures(text)?;

        let mut fields = Fields::new();
        for name in self.regex.capture_names().flatten() {
            // An optional group may be missing.
            if let Some(group) = groups.name(name) {
                fields.insert(name.to_owned(), parse_scalar(group.as_str()));
            }
        }
        Some(fields)
    }
}

/// Returns a literal that every match must contain: the longest one outside groups and before the
/// first character class. May be empty.
fn find_literal(regex: &str) -> String {
    // Flags such as `(?i)` change what a literal matches.
    let has_flags = regex
        .split("(?")
        .skip(1)
        .any(|rest| !rest.starts_with(['<', 'P', ':']));
    let has_unread_alternative = regex
        .split_once('[')
        .is_some_and(|(_, rest)| rest.contains('|'));
    if has_unread_alternative || has_flags {
        return String::new();
    }

    let mut longest = String::new();
    let mut text = String::new();
    let mut depth = 0_usize;
    let mut is_escaped = false;

    // The appended `$` terminates the last literal.
    for c in regex.chars().take_while(|c| *c != '[').chain(['$']) {
        // With top-level alternation, no literal is required.
        if depth == 0 && c == '|' {
            return String::new();
        }
        if depth == 0 && !is_escaped && !r"\.+*?(){}^$".contains(c) {
            text.push(c);
            continue;
        }

        // A metacharacter ends the literal.
        if !is_escaped && "*?{".contains(c) {
            text.pop(); // This character is optional.
        }
        if text.len() > longest.len() {
            longest.clone_from(&text);
        }
        text.clear();

        match c {
            '(' | '{' if !is_escaped => depth += 1,
            ')' | '}' if !is_escaped => depth = depth.saturating_sub(1),
            _ => {}
        }
        is_escaped = c == '\\' && !is_escaped;
    }
    longest
}

impl Syntax {
    /// Returns a line's fields, or `None` if no pattern matches. `event` is the field that holds
    /// the event name.
    ///
    /// # Errors
    ///
    /// Fails if the line is malformed.
    pub fn parse(&self, line: Line<'_>, event: &str) -> Result<Option<Fields>, LineError> {
        match self {
            Syntax::Json => parse_json(line).map(Some),
            Syntax::Logfmt => parse_logfmt(line.text).map(Some),
            Syntax::Patterns(patterns) => {
                for (name, pattern) in patterns {
                    let Some(mut fields) = pattern.captures(line.text) else {
                        continue;
                    };
                    if let Some(name) = name {
                        fields.insert(event.to_owned(), Json::String(name.clone()));
                    }
                    return Ok(Some(fields));
                }
                Ok(None)
            }
        }
    }
}

fn parse_json(line: Line<'_>) -> Result<Fields, LineError> {
    match serde_json::from_str(line.text) {
        Ok(Json::Object(fields)) => Ok(fields),
        Ok(Json::Array(_)) => Err(LineError::new(
            "expected a JSON object, found an array",
            "write each object on its own line: jq -c '.[]' FILE > NEW_FILE",
        )),
        Ok(other) => Err(LineError::new(
            format!("expected a JSON object, found {other}"),
            "if the log is not JSON, describe its lines with --log-format=FILE (see docs/guides/logs.md)",
        )),
        Err(error) => Err(explain_json_error(line, &error)),
    }
}

fn explain_json_error(line: Line<'_>, error: &serde_json::Error) -> LineError {
    if error.is_eof() {
        let help = if line.is_complete {
            "write each JSON object on one line: jq -c . FILE > NEW_FILE"
        } else {
            "the program was probably stopped while writing this line: delete the line and try \
             again"
        };
        return LineError::new("the line ends in the middle of a JSON object", help);
    }

    let message = if line.text.trim_start().starts_with('{') {
        let column = error.column();
        format!("invalid JSON at column {column}: {}", without_place(error))
    } else {
        "expected a JSON object, found other text".to_owned()
    };
    let help = "if the log has other lines, skip them with `ignore_lines`; if it is not JSON, \
                describe its lines (--log-format=FILE, see docs/guides/logs.md)";
    LineError::new(message, help)
}

/// Returns a JSON error's message without its position, which is relative to a single line.
pub(crate) fn without_place(error: &serde_json::Error) -> String {
    let message = error.to_string();
    match message.split_once(" at line ") {
        Some((reason, _)) => reason.to_owned(),
        None => message,
    }
}

/// Parses `key=value` pairs. Values containing spaces are quoted, and a bare key means true.
fn parse_logfmt(text: &str) -> Result<Fields, LineError> {
    let mut fields = Fields::new();
    let mut rest = text.trim();
    while !rest.is_empty() {
        let end = rest
            .find(|c: char| c == '=' || c.is_whitespace())
            .unwrap_or(rest.len());
        let (key, after) = rest.split_at(end);

        let (value, after) = match after.strip_prefix('=') {
            None => (Json::Bool(true), after),
            Some(quoted) if quoted.starts_with('"') => parse_quoted(quoted)?,
            Some(plain) => {
                let end = plain.find(char::is_whitespace).unwrap_or(plain.len());
                let (value, after) = plain.split_at(end);
                (parse_scalar(value), after)
            }
        };

        fields.insert(key.to_owned(), value);
        rest = after.trim_start();
    }
    Ok(fields)
}

/// Parses a leading quoted string and returns it with the remaining input.
fn parse_quoted(text: &str) -> Result<(Json, &str), LineError> {
    let mut strings = serde_json::Deserializer::from_str(text).into_iter::<String>();
    let Some(Ok(value)) = strings.next() else {
        return Err(LineError::new(
            format!("unterminated quoted value: {text}"),
            "add the closing quote, and escape embedded quotes as \\\"",
        ));
    };

    Ok((Json::String(value), &text[strings.byte_offset()..]))
}

/// Parses the value of a field in text. Integers and `true` and `false` have their own types.
fn parse_scalar(text: &str) -> Json {
    match text {
        "true" => Json::Bool(true),
        "false" => Json::Bool(false),
        "null" => Json::Null,
        _ if text.starts_with(['[', '{']) => {
            serde_json::from_str(text).unwrap_or_else(|_| Json::String(text.to_owned()))
        }
        _ => match text.parse::<serde_json::Number>() {
            // A string such as 007 is probably a name.
            Ok(number)
                if (number.is_i64() || text.ends_with(".0")) && number.to_string() == text =>
            {
                Json::Number(number)
            }
            _ => Json::String(text.to_owned()),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn line(text: &str) -> Line<'_> {
        Line {
            text,
            is_complete: true,
        }
    }

    #[test]
    fn logfmt_has_pairs_quotes_and_flags() {
        let fields = parse_logfmt(r#"event=Store v=3 who="n 1\"" id=007 slow all=[1,2]"#).unwrap();
        let expected = json!({
            "event": "Store", "v": 3, "who": "n 1\"", "id": "007", "slow": true, "all": [1, 2]
        });
        assert_eq!(Json::Object(fields), expected);

        let error = parse_logfmt("a=\"b").unwrap_err();
        assert!(error.message.contains("unterminated"));
    }

    #[test]
    fn each_match_contains_the_literal() {
        let cases = [
            (r"(?<i>n\d) leads in term (?<term>\d+)", " leads in term "),
            (r"^\d+:M .{24} elected?", " electe"),
            (r"a(bcd)?ef*gh\(ijk", "ijk"),
            (r"vote:[a-z]+ for", "vote:"),
            ("yes|no", ""),
            ("votes (yes|no)", "votes "),
            ("votes [a]|no", ""),
            ("(?i)vote", ""),
        ];

        for (regex, literal) in cases {
            assert_eq!(find_literal(regex), literal, "{regex}");
        }
    }

    #[test]
    fn the_first_pattern_that_matches_gives_the_fields() {
        let pattern = |text| Pattern::new(Regex::new(text).unwrap());
        let syntax = Syntax::Patterns(vec![
            (
                Some("Lead".to_owned()),
                pattern(r"(?<i>n\d) leads in term (?<term>\d+)"),
            ),
            (None, pattern(r"(?<i>n\d): (?<event>\w+)")),
        ]);
        let parse = |text| syntax.parse(line(text), "event").unwrap().map(Json::Object);

        assert_eq!(
            parse("12:00 n1 leads in term 3"),
            Some(json!({"event": "Lead", "i": "n1", "term": 3}))
        );
        assert_eq!(parse("n2: Vote"), Some(json!({"event": "Vote", "i": "n2"})));
        assert_eq!(parse("listening"), None);
    }

    #[test]
    fn a_fractional_number_stays_a_string() {
        assert_eq!(parse_scalar("1.50"), json!("1.50"));
        assert_eq!(parse_scalar("null"), Json::Null);
    }
}
