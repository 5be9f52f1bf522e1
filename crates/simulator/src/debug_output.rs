//! Converts a message's `Debug` output to a value, so that messages need no other trait.

use std::fmt::Debug;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::trace::Value;

/// The maximum string length shown in reports, in characters.
const MAX_CHARACTERS: usize = 200;

/// The maximum nesting depth.
const MAX_DEPTH: usize = 32;

/// Parses the output of `#[derive(Debug)]`. Any other output becomes a string.
pub fn from_debug(message: &dyn Debug) -> Value {
    let text = format!("{message:?}");
    let mut parser = Parser { rest: &text };

    match parser.value(MAX_DEPTH) {
        Some(value) if parser.rest.is_empty() => value,
        _ => shortened(&text),
    }
}

/// Returns the start of a text as a string value.
pub fn shortened(text: &str) -> Value {
    String::from_iter(text.chars().take(MAX_CHARACTERS)).into()
}

struct Parser<'a> {
    rest: &'a str,
}

impl<'a> Parser<'a> {
    fn value(&mut self, depth: usize) -> Option<Value> {
        let depth = depth.checked_sub(1)?;

        if self.skip("\"") {
            return self.string();
        }
        for (open, close) in [("[", "]"), ("(", ")"), ("{", "}")] {
            if self.skip(open) {
                return self.items(close, depth).map(Value::Seq);
            }
        }

        let word = self.word()?;
        if self.skip("{") {
            return self.fields(word, depth);
        }
        if self.skip("(") {
            return Some(tuple_struct(word, self.items(")", depth)?));
        }

        Some(match word {
            "true" => Value::Bool(true),
            "false" => Value::Bool(false),
            "None" => Value::NIL,
            _ => word.parse().map_or_else(|_| shortened(word), Value::Int),
        })
    }

    /// Parses the rest of a list. Map entries become pairs.
    fn items(&mut self, close: &str, depth: usize) -> Option<Vec<Value>> {
        let mut items = Vec::new();
        while !self.skip(close) {
            let mut item = self.value(depth)?;
            if self.skip(":") {
                item = Value::Seq(vec![item, self.value(depth)?]);
            }

            items.push(item);
            self.skip(",");
        }
        Some(items)
    }

    /// Parses the rest of a struct.
    fn fields(&mut self, name: &str, depth: usize) -> Option<Value> {
        let mut fields = vec![("type".into(), Value::str(name))];
        while !self.skip("}") {
            let field = self.word()?.to_owned();
            if self.skip(":") {
                fields.push((field.into(), self.value(depth)?));
            }
            self.skip(",");
        }
        Some(Value::Record(fields))
    }

    /// Parses the rest of a string, leaving escape sequences intact.
    fn string(&mut self) -> Option<Value> {
        let mut is_escaped = false;
        for (position, character) in self.rest.char_indices() {
            if character == '"' && !is_escaped {
                let text = shortened(&self.rest[..position]);
                self.rest = &self.rest[position + 1..];
                return Some(text);
            }
            is_escaped = character == '\\' && !is_escaped;
        }
        None
    }

    /// Parses a name, a number, or a token such as `127.0.1.1:7000`.
    fn word(&mut self) -> Option<&'a str> {
        let mut words = self.rest.split([' ', ',', '(', ')', '[', ']', '{', '}']);
        let word = words.next()?.trim_end_matches(':');

        self.rest = &self.rest[word.len()..];
        (!word.is_empty()).then_some(word)
    }

    /// Skips whitespace, then `token` if it comes next.
    fn skip(&mut self, token: &str) -> bool {
        self.rest = self.rest.trim_start();

        let rest = self.rest.strip_prefix(token);
        self.rest = rest.unwrap_or(self.rest);
        rest.is_some()
    }
}

fn tuple_struct(name: &str, mut items: Vec<Value>) -> Value {
    let content = match items.len() {
        1 => items.remove(0),
        _ => Value::Seq(items),
    };

    match (name, content) {
        ("Some", content) => content,
        ("NodeId", Value::Int(index @ 0..16)) => NodeId(index as u8).into(),
        (_, content) => Value::record([("type", Value::str(name)), ("value", content)]),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(text: &str) -> String {
        from_debug(&format_args!("{text}")).to_string()
    }

    #[test]
    fn derived_output_keeps_its_structure() {
        assert_eq!(
            parsed(r#"Vote { term: Some(2), by: NodeId(0), last: None, keys: {"a, b": true} }"#),
            r#"[type |-> "Vote", term |-> 2, by |-> n1, last |-> Nil, keys |-> <<<<"a, b", TRUE>>>>]"#
        );
        assert_eq!(
            parsed("Ping(127.0.1.1:7, [-1])"),
            r#"[type |-> "Ping", value |-> <<"127.0.1.1:7", <<-1>>>>]"#
        );
    }

    #[test]
    fn other_output_becomes_a_string() {
        for text in ["", "two words", "[1, 2)", "A { :", "(é", &"[".repeat(99)] {
            assert_eq!(parsed(text), format!("\"{text}\""));
        }
    }
}
