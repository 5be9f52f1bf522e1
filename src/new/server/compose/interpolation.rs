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
    /// Parses the `NAME=VALUE` lines of an environment file, whose values can use earlier variables.
    pub(super) fn parse_env_file(&mut self, text: &str) -> BTreeMap<String, String> {
        let outer = self.values.clone();
        let mut variables = BTreeMap::new();

        for line in text
            .lines()
            .map(str::trim)
            .filter(|it| !it.starts_with('#'))
        {
            let line = line.strip_prefix("export ").unwrap_or(line);
            if let Some((name, value)) = line.split_once('=') {
                let value = self.parse_value(value.trim_start());
                self.values.insert(name.trim().to_owned(), value.clone());
                variables.insert(name.trim().to_owned(), value);
            }
        }

        self.values = outer;
        variables
    }

    fn parse_value(&mut self, text: &str) -> String {
        let between = |quote| Some(text.strip_prefix(quote)?.rsplit_once(quote)?.0);

        if let Some(literal) = between('\'') {
            literal.to_owned()
        } else if let Some(text) = between('"') {
            self.expand(&text.replace("\\n", "\n").replace("\\\"", "\""))
        } else {
            let (value, _comment) = text.split_once(" #").unwrap_or((text, ""));
            self.expand(value.trim_end())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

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
