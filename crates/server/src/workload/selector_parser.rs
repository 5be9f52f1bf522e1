//! Parses the text of a [`Selector`].

use modelfuzz_core::trace::Value;
use regex_lite::Regex;

use super::selector::{Filter, Selector};
use crate::workload::values;

/// The filters, for the message about an unknown filter.
const FILTERS: &str = "a path such as `.kvs[0].value`, `/pattern/`, `all /pattern/`, \
                       `{name: .path}`, `or VALUE`, `is VALUE`, `lacks NAME`, `nodes NAME`, \
                       `status`, `json` or `unbase64`";

/// The maximum number of records within each other.
const MAX_DEPTH: usize = 16;

impl Selector {
    /// Parses a selector, or returns a message for the user.
    pub(crate) fn parse(text: &str) -> Result<Selector, String> {
        let mut parser = Parser { rest: text };
        let parsed = parser.selector(0).and_then(|selector| {
            if parser.rest.trim().is_empty() {
                Ok(selector)
            } else {
                Err(parser.expected("`|` or the end"))
            }
        });
        parsed.map_err(|error| format!("invalid selector `{text}`: {error}"))
    }
}

struct Parser<'a> {
    rest: &'a str,
}

impl<'a> Parser<'a> {
    fn selector(&mut self, depth: usize) -> Result<Selector, String> {
        let mut filters = Vec::new();
        loop {
            self.rest = self.rest.trim_start();
            if self.rest.starts_with(['.', '[']) {
                self.path(&mut filters)?;
            } else {
                filters.push(self.filter(depth)?);
            }

            if !self.accept('|') {
                return Ok(Selector { filters });
            }
        }
    }

    /// Parses a path such as `.kvs[0]."odd name"`.
    fn path(&mut self, filters: &mut Vec<Filter>) -> Result<(), String> {
        loop {
            if let Some(rest) = self.rest.strip_prefix('.') {
                self.rest = rest;
                if rest.starts_with('"') {
                    filters.push(Filter::Field(values::text(&self.value()?)));
                } else if rest.starts_with(|c: char| c.is_ascii_digit()) {
                    return Err(self.expected("a name, or an index in brackets such as `[0]`"));
                } else if rest.starts_with(is_name_character) {
                    filters.push(Filter::Field(self.word().to_owned()));
                }
            } else if let Some(rest) = self.rest.strip_prefix('[') {
                self.rest = rest;
                filters.push(match self.word() {
                    "" => Filter::Each,
                    index => Filter::Index(index.parse().map_err(|_| {
                        format!("expected a number or nothing in brackets, found `{index}`")
                    })?),
                });
                self.expect(']')?;
            } else {
                return Ok(());
            }
        }
    }

    fn filter(&mut self, depth: usize) -> Result<Filter, String> {
        if self.rest.starts_with('/') {
            return Ok(Filter::Match(self.pattern()?));
        }
        if depth < MAX_DEPTH && self.accept('{') {
            return self.record(depth);
        }

        let unknown = self.expected(FILTERS);
        Ok(match self.word() {
            "all" => Filter::MatchAll(self.pattern()?),
            "or" => Filter::Or(self.value()?),
            "is" => Filter::Is(self.value()?),
            "lacks" => Filter::Lacks(self.name()?),
            "nodes" => Filter::Nodes(self.name()?),
            "status" => Filter::Status,
            "json" => Filter::Json,
            "unbase64" => Filter::Unbase64,
            _ => return Err(unknown),
        })
    }

    fn record(&mut self, depth: usize) -> Result<Filter, String> {
        let mut fields = Vec::new();
        loop {
            let name = self.name()?;
            if fields.iter().any(|(known, _)| *known == name) {
                return Err(format!("the field `{name}` appears twice"));
            }

            self.expect(':')?;
            fields.push((name, self.selector(depth + 1)?));
            if !self.accept(',') {
                self.expect('}')?;
                return Ok(Filter::Record(fields));
            }
        }
    }

    /// Parses a regular expression between slashes. `\/` is a slash in the expression.
    fn pattern(&mut self) -> Result<Regex, String> {
        self.expect('/')?;

        let mut characters = self.rest.char_indices();
        while let Some((at, character)) = characters.next() {
            if character == '\\' {
                characters.next();
            } else if character == '/' {
                let pattern = &self.rest[..at];
                self.rest = &self.rest[at + 1..];
                return super::parse_pattern(pattern);
            }
        }
        Err("the pattern has no `/` at its end".to_owned())
    }

    /// Parses a value in JSON.
    fn value(&mut self) -> Result<Value, String> {
        self.rest = self.rest.trim_start();
        let error = self.expected("JSON, such as `0`, `false`, `null` or `\"text\"`");

        // The parser of JSON wants a space after a number or a word, but a `|` may follow.
        if !self.rest.starts_with(['"', '[', '{']) {
            return values::parse_json(self.word()).ok_or(error);
        }

        let mut stream = serde_json::Deserializer::from_str(self.rest).into_iter();
        let json = stream.next().and_then(Result::ok).ok_or(error)?;
        self.rest = &self.rest[stream.byte_offset()..];
        Ok(values::from_json(json))
    }

    fn name(&mut self) -> Result<String, String> {
        match self.word() {
            "" => Err(self.expected("a name")),
            name => Ok(name.to_owned()),
        }
    }

    fn word(&mut self) -> &'a str {
        let text = self.rest.trim_start();
        let end = text.find(|c| !is_name_character(c)).unwrap_or(text.len());
        self.rest = &text[end..];
        &text[..end]
    }

    fn accept(&mut self, character: char) -> bool {
        let rest = self.rest.trim_start().strip_prefix(character);
        self.rest = rest.unwrap_or(self.rest);
        rest.is_some()
    }

    fn expect(&mut self, character: char) -> Result<(), String> {
        if self.accept(character) {
            Ok(())
        } else {
            Err(self.expected(&format!("`{character}`")))
        }
    }

    fn expected(&self, wanted: &str) -> String {
        match self.rest.trim() {
            "" => format!("expected {wanted}, found the end"),
            rest => format!("expected {wanted}, found `{rest}`"),
        }
    }
}

fn is_name_character(character: char) -> bool {
    character.is_alphanumeric() || "_-".contains(character)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_show_the_rest_of_the_text() {
        let cases = [
            ("kvs.value", "or `unbase64`, found `kvs.value`"),
            (".kvs.0", "such as `[0]`, found `0`"),
            (".a .b", "expected `|` or the end, found `.b`"),
            (".a | or none", "expected JSON"),
            ("{a: .x, a: .y}", "`a` appears twice"),
            ("{a: .x", "expected `}`, found the end"),
            ("/(/", "invalid pattern"),
            ("/a", "no `/` at its end"),
            ("", "found the end"),
        ];
        for (text, expected) in cases {
            let error = Selector::parse(text).unwrap_err();
            assert!(error.contains(expected), "{error}");
        }
    }
}
