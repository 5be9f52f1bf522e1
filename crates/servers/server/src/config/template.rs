//! The placeholder syntax that all strings in a cluster file share, as in `SET {key} {value}`.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::trace::{Text, Value};

use super::suggestion;
use crate::workload::{Saved, values};

/// A string with placeholders.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Template {
    pub parts: Vec<Part>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Part {
    Text(String),
    Placeholder(Placeholder),
    /// A placeholder in double braces, which stands for itself in single braces.
    Escaped(Placeholder),
}

/// A placeholder such as `{key}`, `{port.n2}`, `{var.text*3}` or `{value|base64}`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Placeholder {
    /// The placeholder as the user wrote it.
    pub source: String,
    pub name: String,
    /// The name after the dot. Except for `var` and `env`, it selects the node whose value is meant.
    pub owner: Option<String>,
    count: Option<String>,
    encoding: Option<String>,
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
    pub(crate) fn parse(mut rest: &str) -> Template {
        let mut parts = Vec::new();
        let mut text = String::new();

        while let Some(first) = rest.chars().next() {
            if let Some(part) = Part::parse(rest) {
                rest = &rest[part.source().len()..];
                parts.extend([Part::Text(std::mem::take(&mut text)), part]);
            } else {
                text.push(first);
                rest = &rest[first.len_utf8()..];
            }
        }

        parts.push(Part::Text(text));
        Template { parts }
    }

    pub(crate) fn placeholders(&self) -> impl Iterator<Item = &Placeholder> {
        self.parts.iter().filter_map(|part| match part {
            Part::Placeholder(placeholder) => Some(placeholder),
            _ => None,
        })
    }

    /// Replaces the placeholders. Fails if the bootstrap has not saved a value for the node.
    pub(crate) fn fill(&self, scope: &Scope<'_>) -> Result<String, String> {
        self.parts.iter().map(|part| part.fill(scope)).collect()
    }
}

/// Escapes the braces in a text, so that a cluster file reads it literally.
pub(crate) fn escape_placeholders(text: &str) -> String {
    let mut escaped = String::new();
    for part in Template::parse(text).parts {
        match part {
            Part::Text(text) => escaped += &text,
            _ => escaped += &format!("{{{}}}", part.source()),
        }
    }
    escaped
}

impl Part {
    /// Parses the placeholder or escaped placeholder at the start of a string.
    pub(crate) fn parse(text: &str) -> Option<Part> {
        if let Some(mut inner) = Placeholder::parse(text.strip_prefix('{')?)
            && text[inner.source.len() + 1..].starts_with('}')
        {
            inner.source = format!("{{{}}}", inner.source);
            return Some(Part::Escaped(inner));
        }
        Placeholder::parse(text).map(Part::Placeholder)
    }

    /// Returns the part as the user wrote it.
    pub(crate) fn source(&self) -> &str {
        match self {
            Part::Text(text) => text,
            Part::Placeholder(placeholder) | Part::Escaped(placeholder) => &placeholder.source,
        }
    }

    pub(super) fn fill(&self, scope: &Scope<'_>) -> Result<String, String> {
        match self {
            Part::Text(text) => Ok(text.clone()),
            Part::Placeholder(placeholder) => placeholder.fill(scope),
            Part::Escaped(Placeholder { source, .. }) => Ok(source[1..source.len() - 1].to_owned()),
        }
    }
}

impl Placeholder {
    fn parse(text: &str) -> Option<Placeholder> {
        let text = text.strip_prefix('{')?;
        let end = text.find(|c: char| !c.is_ascii_alphanumeric() && !"_-.|*".contains(c))?;
        if !text.starts_with(|c: char| c.is_ascii_alphabetic()) || !text[end..].starts_with('}') {
            return None;
        }

        let mut name = &text[..end];
        let mut take_suffix = |separator: char| {
            let (start, suffix) = name.split_once(separator)?;
            name = start;
            Some(suffix.to_owned())
        };
        Some(Placeholder {
            source: format!("{{{}}}", &text[..end]),
            encoding: take_suffix('|'),
            count: take_suffix('*'),
            owner: take_suffix('.'),
            name: name.to_owned(),
        })
    }

    /// Returns the `NAME` of `{var.NAME}`. Only a setting keeps its placeholder this long.
    pub(crate) fn variable(&self) -> Option<&String> {
        self.owner.as_ref().filter(|_| self.name == "var")
    }

    /// Returns the name after the dot, if it stands for a node.
    pub(crate) fn node(&self) -> Option<&String> {
        self.owner.as_ref().filter(|_| self.name != "var")
    }

    /// Fails unless the name is `known` and the modifiers are valid.
    pub(crate) fn check(&self, known: &[&str]) -> Result<(), String> {
        let Placeholder { source, name, .. } = self;
        if !known.contains(&name.as_str()) && self.variable().is_none() {
            return Err(format!(
                "unknown placeholder `{source}`\n\
                 help: {}\n\
                 help: for literal braces, write `{{{source}}}`",
                suggestion(name, known)
            ));
        }
        self.format(&Value::NIL).map(drop)
    }

    /// Applies the modifiers to the placeholder's value.
    pub(super) fn format(&self, value: &Value) -> Result<String, String> {
        let source = &self.source;

        let mut value = value.clone();
        if let Some(count) = &self.count {
            let count: u16 = count.parse().map_err(|_| {
                format!("invalid count `{count}` in `{source}`: expected 0 to 65535")
            })?;
            value = values::text(&value).repeat(count.into()).into();
        }

        match self.encoding.as_deref() {
            None => Ok(values::text(&value)),
            Some("base64") => Ok(BASE64_STANDARD.encode(values::text(&value))),
            Some("json") => Ok(values::to_json(&value).to_string()),
            Some(other) => Err(format!(
                "invalid encoding `{other}` in `{source}`: expected `base64` or `json`"
            )),
        }
    }

    fn fill(&self, scope: &Scope<'_>) -> Result<String, String> {
        if let Some(name) = self.variable() {
            return self.format(&scope.saved.variables[name].clone().into());
        }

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

        self.format(&value)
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
        Template::parse(text).fill(&Scope {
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
