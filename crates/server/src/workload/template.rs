//! The text of a request with placeholders, such as `SET {key} {value}`.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::trace::{Text, Value};

use super::Saved;
use crate::workload::values;

/// A request with placeholders.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Template {
    pub parts: Vec<Part>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Part {
    Text(String),
    Placeholder(Placeholder),
}

/// A placeholder such as `{key}`, `{port.n2}`, `{id.to}` or `{value|base64}`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Placeholder {
    pub name: String,
    /// The node whose value is meant, or a variable that is a node.
    pub owner: Option<String>,
    pub encoding: Option<Encoding>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Encoding {
    Base64,
    Json,
}

/// The values for the placeholders of one request.
pub(crate) struct Scope<'a> {
    /// The node that gets the request.
    pub node: NodeId,
    /// The arguments of the call, and the parts of replies that its earlier requests have saved.
    pub variables: &'a [(Text, Value)],
    pub saved: &'a Saved,
}

impl Template {
    /// Parses a text. Braces without a name between them are ordinary text, so JSON needs no
    /// escapes. `{{tag}}` is the text `{tag}`.
    pub(crate) fn parse(mut rest: &str) -> Result<Template, String> {
        let mut parts = Vec::new();
        let mut text = String::new();

        while let Some(first) = rest.chars().next() {
            if let Some(inner) = rest.strip_prefix('{').and_then(between_braces)
                && rest[inner.len() + 3..].starts_with('}')
            {
                text += &format!("{{{inner}}}");
                rest = &rest[inner.len() + 4..];
            } else if let Some(inner) = between_braces(rest) {
                parts.push(Part::Text(std::mem::take(&mut text)));
                parts.push(Part::Placeholder(Placeholder::parse(inner)?));
                rest = &rest[inner.len() + 2..];
            } else {
                text.push(first);
                rest = &rest[first.len_utf8()..];
            }
        }

        parts.push(Part::Text(text));
        Ok(Template { parts })
    }

    pub(crate) fn placeholders(&self) -> impl Iterator<Item = &Placeholder> {
        self.parts.iter().filter_map(|part| match part {
            Part::Placeholder(placeholder) => Some(placeholder),
            Part::Text(_) => None,
        })
    }

    /// Replaces the placeholders. Fails if `form` has not saved a value for the node.
    pub(crate) fn fill(&self, scope: &Scope<'_>) -> Result<String, String> {
        let mut text = String::new();
        for part in &self.parts {
            match part {
                Part::Text(part) => text += part,
                Part::Placeholder(placeholder) => text += &placeholder.fill(scope)?,
            }
        }
        Ok(text)
    }
}

/// Returns the text of a placeholder at the start of a text.
fn between_braces(text: &str) -> Option<&str> {
    let (inner, _) = text.strip_prefix('{')?.split_once('}')?;
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || "_.|".contains(c);

    let is_placeholder =
        inner.starts_with(|c: char| c.is_ascii_alphabetic()) && inner.chars().all(is_allowed);
    is_placeholder.then_some(inner)
}

impl Placeholder {
    fn parse(text: &str) -> Result<Placeholder, String> {
        let (path, encoding) = match text.split_once('|') {
            None => (text, None),
            Some((path, "base64")) => (path, Some(Encoding::Base64)),
            Some((path, "json")) => (path, Some(Encoding::Json)),
            Some((_, other)) => {
                return Err(format!(
                    "invalid encoding `{other}` in `{{{text}}}`: expected `base64` or `json`"
                ));
            }
        };

        let (name, owner) = match path.split_once('.') {
            Some((name, owner)) => (name, Some(owner.to_owned())),
            None => (path, None),
        };
        Ok(Placeholder {
            name: name.to_owned(),
            owner,
            encoding,
        })
    }

    fn fill(&self, scope: &Scope<'_>) -> Result<String, String> {
        let value = match (&self.owner, scope.variable(&self.name)) {
            (None, Some(value)) => value.clone(),
            (None, None) => scope.saved.get_or_only(&self.name, scope.node)?,
            (Some(owner), _) => {
                let node = scope
                    .find_node(owner)
                    .expect("the client checks the nodes of a step");
                scope.saved.get(&self.name, node)?
            }
        };

        Ok(match self.encoding {
            None => values::text(&value),
            Some(Encoding::Base64) => BASE64_STANDARD.encode(values::text(&value)),
            Some(Encoding::Json) => values::to_json(&value).to_string(),
        })
    }
}

impl Scope<'_> {
    fn variable(&self, name: &str) -> Option<&Value> {
        let mut variables = self.variables.iter().rev();
        variables
            .find(|(known, _)| known == name)
            .map(|(_, value)| value)
    }

    /// Returns a node by its name, or by the name of a variable. A saved part may be no node.
    pub(crate) fn find_node(&self, name: &str) -> Option<NodeId> {
        let node = self.variable(name).and_then(Value::to_node);
        node.or(name.parse().ok())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fill(text: &str) -> Result<String, String> {
        let mut saved = Saved::default();
        saved.insert("id", NodeId(0), "first".into());
        saved.insert("id", NodeId(2), "third".into());
        saved.insert("token", NodeId(0), "secret".into());

        let variables = [
            ("key".into(), "a b".into()),
            ("to".into(), NodeId(2).into()),
        ];
        Template::parse(text)?.fill(&Scope {
            node: NodeId(1),
            variables: &variables,
            saved: &saved,
        })
    }

    #[test]
    fn placeholders_are_replaced_and_other_braces_stay() {
        let cases = [
            ("{node} {port} {port.n1} {number.to}", "n2 7002 7001 3"),
            ("{id.to} {id.n1} {token} {to}", "third first secret n3"),
            (r#"{"a":{"k":"{key|base64}"}}"#, r#"{"a":{"k":"YSBi"}}"#),
            (r#"{"k":{key|json}}"#, r#"{"k":"a b"}"#),
            ("{{tag}}{key} {{key} é {} {", "{tag}a b {a b é {} {"),
        ];
        for (template, expected) in cases {
            assert_eq!(fill(template).unwrap(), expected);
        }
    }

    #[test]
    fn errors_name_the_placeholder() {
        assert!(fill("{key|hex}").unwrap_err().contains("`{key|hex}`"));
        assert!(fill("{id}").unwrap_err().contains("`id` for n2"));
    }
}
