//! Expands variables such as `${TAG:-latest}` in a Compose file (Compose Specification,
//! "Interpolation").
//!
//! Values come from the `.env` file only. The user's environment could leak a secret into the
//! cluster file.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value as Json;

/// The limits on all expansions together, in bytes, and on their nesting.
const MAX_BYTES: usize = 16 << 20;
const MAX_DEPTH: usize = 32;

/// The variables of a Compose file.
#[derive(Debug, Default)]
pub(super) struct Variables {
    pub values: BTreeMap<String, String>,
    /// The variables that were used, but have neither a value nor a default.
    pub missing: BTreeSet<String>,
    /// The size of all values that have been substituted.
    bytes: usize,
    is_too_large: bool,
}

impl Variables {
    /// Fails if an expansion has been cut short.
    pub(super) fn check_size(&self) -> Result<(), String> {
        if self.is_too_large {
            return Err(format!(
                "the variables expand to over {MAX_BYTES} bytes, or are nested over {MAX_DEPTH} deep"
            ));
        }
        Ok(())
    }

    /// Expands all strings in a document.
    pub(super) fn expand_all(&mut self, json: &mut Json) {
        match json {
            Json::String(text) => *text = self.expand(text),
            Json::Array(items) => {
                for item in items {
                    self.expand_all(item);
                }
            }
            Json::Object(entries) => {
                for value in entries.values_mut() {
                    self.expand_all(value);
                }
            }
            _ => {}
        }
    }

    fn expand(&mut self, mut text: &str) -> String {
        let mut expanded = String::new();
        while let Some((before, rest)) = text.split_once('$') {
            expanded += before;

            let (name, after_name) = split_name(rest);
            text = if let Some((expression, rest)) = split_braces(rest) {
                expanded += &self.evaluate(expression);
                rest
            } else if name.is_empty() {
                expanded.push('$');
                rest.strip_prefix('$').unwrap_or(rest)
            } else {
                expanded += &self.evaluate(name);
                after_name
            };
        }
        expanded + text
    }

    /// Evaluates the text between `${` and `}`.
    fn evaluate(&mut self, expression: &str) -> String {
        self.is_too_large |= self.bytes > MAX_BYTES || expression.matches("${").count() > MAX_DEPTH;
        if self.is_too_large {
            return String::new();
        }

        let (name, mut rest) = split_name(expression);
        let mut value = self.values.get(name).cloned();
        self.bytes += value.as_ref().map_or(0, String::len);

        // With a colon, an empty value counts as missing.
        if let Some(after_colon) = rest.strip_prefix(':') {
            value = value.filter(|value| !value.is_empty());
            rest = after_colon;
        }

        match (value, rest.split_at_checked(1)) {
            (Some(_), Some(("+", other))) | (None, Some(("-", other))) => self.expand(other),
            (None, Some(("+", _))) => String::new(),
            (Some(value), _) => value,
            (None, _) => {
                self.missing.insert(name.to_owned());
                String::new()
            }
        }
    }
}

fn split_name(text: &str) -> (&str, &str) {
    if text.starts_with(|c: char| c.is_ascii_digit()) {
        return ("", text);
    }
    let end = text.find(|c: char| !c.is_ascii_alphanumeric() && c != '_');
    text.split_at(end.unwrap_or(text.len()))
}

/// Splits `{INSIDE}REST` at the matching brace.
fn split_braces(text: &str) -> Option<(&str, &str)> {
    let text = text.strip_prefix('{')?;

    let mut depth = 0;
    for (index, c) in text.char_indices() {
        match c {
            '{' => depth += 1,
            '}' if depth == 0 => return Some((&text[..index], &text[index + 1..])),
            '}' => depth -= 1,
            _ => {}
        }
    }
    None
}

impl Variables {
    /// Parses an environment file (Compose Specification, "Env_file format"). Its values can use
    /// earlier variables.
    pub(super) fn parse_env_file(&mut self, mut text: &str) -> BTreeMap<String, String> {
        let outer = self.values.clone();
        let mut variables = BTreeMap::new();

        while !text.is_empty() {
            text = text.trim_start();
            text = text.strip_prefix("export ").unwrap_or(text);
            let (name, mut rest) =
                text.split_at(text.find(['=', ':', '#', '\n']).unwrap_or(text.len()));
            let name = name.trim();

            // A name without a value passes on the variable from `.env`.
            let mut value = self.values.get(name).cloned();
            if let Some(start) = rest.strip_prefix(['=', ':']) {
                let (parsed, after) = self.parse_value(start);
                (value, rest) = (Some(parsed), after);
            }

            if let Some(value) = value {
                self.values.insert(name.to_owned(), value.clone());
                variables.insert(name.to_owned(), value);
            }
            text = rest.split_once('\n').map_or("", |(_, next)| next);
        }

        self.values = outer;
        variables
    }

    /// Returns the value at the start of a text, and a rest that starts in the value's last line.
    fn parse_value<'a>(&mut self, text: &'a str) -> (String, &'a str) {
        let start = text.trim_start_matches([' ', '\t']);
        if let Some(literal) = unquote(start, '\'') {
            return literal;
        }
        if let Some((value, rest)) = unquote(start, '"') {
            return (self.expand(&value), rest);
        }

        let line = text.lines().next().unwrap_or_default();
        let (value, _comment) = line.split_once(" #").unwrap_or((line, ""));
        (self.expand(value.trim()), text)
    }
}

/// Reads a quoted value, which may span lines, and returns it with the rest of the text.
fn unquote(text: &str, quote: char) -> Option<(String, &str)> {
    let mut chars = text.strip_prefix(quote)?.chars();
    let mut value = String::new();

    loop {
        match chars.next()? {
            c if c == quote => return Some((value, chars.as_str())),
            '\\' => match (quote, chars.next()?) {
                ('"', 'n') => value.push('\n'),
                ('"', 'r') => value.push('\r'),
                ('"', 't') => value.push('\t'),
                ('"', '\\') => value.push('\\'),
                // The value has yet to be expanded.
                ('"', '$') => value.push_str("$$"),
                (_, c) if c == quote => value.push(c),
                (_, c) => value.extend(['\\', c]),
            },
            c => value.push(c),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_environment_file_has_quotes_escapes_and_comments() {
        for (text, expected) in [
            ("A=\"one\nB=two\"\n", "one\nB=two"),
            (r#"A="one\ntwo""#, "one\ntwo"),
            ("A='y' # it's", "y"),
            (r#"A="\$b \\new \"" # "c""#, r#"$b \new ""#),
            (r"A='\n\''", r"\n'"),
            ("# B=1\r\n\r\nA: b:c=d#e\r\n", "b:c=d#e"),
            ("A= # empty\nB", ""),
            ("A", "outer"),
        ] {
            let mut variables = Variables::default();
            variables.values.insert("A".to_owned(), "outer".to_owned());

            let parsed = Vec::from_iter(variables.parse_env_file(text));
            assert_eq!(parsed, [("A".to_owned(), expected.to_owned())], "{text}");
        }
    }

    #[test]
    fn variables_are_expanded_as_in_compose() {
        let mut variables = Variables::default();
        let file = "# A=b\nexport A='a'\nEMPTY=\nN=8 # pinned\nQ=\"${N}\\n\"\nL='$N'";
        variables.values = variables.parse_env_file(file);

        for (text, expected) in [
            ("$A.${A}", "a.a"),
            ("$N|$Q|$L", "8|8\n|$N"),
            ("$$A $${A} $1 $", "$A ${A} $1 $"),
            ("${B:-${A}}|${EMPTY-x}|${EMPTY:-x}", "a||x"),
            ("${A:+x}|${B+x}|${C:?needed}", "x||"),
        ] {
            assert_eq!(variables.expand(text), expected);
        }
        assert_eq!(Vec::from_iter(variables.missing), ["C"]);
    }
}
