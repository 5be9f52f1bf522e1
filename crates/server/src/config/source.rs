//! Parses a cluster file and the files that it extends, and expands `{var.NAME}` and `{env.NAME}`.
//!
//! ```toml
//! extends = "cluster.toml"
//! variables.program = "redis-server"
//! server.command = ["{var.program}", "--port", "{port}"]
//! ```

use std::collections::BTreeMap;
use std::fmt::Display;
use std::rc::Rc;

use serde::Deserialize;
use serde_json::Value as Json;
use toml::Spanned;
use toml::de::{DeTable, DeValue};

use super::template::{Part, Placeholder, Template};
use super::{ClusterFile, schema, suggestion};

/// The text of a cluster file and of the files that it extends, for locating errors.
#[derive(Debug, Default)]
pub(crate) struct Source {
    /// The files, each after the file that it extends.
    files: Vec<File>,
    /// The position of every value, by its dotted key.
    positions: BTreeMap<String, usize>,
}

#[derive(Clone, Debug)]
struct File {
    /// The path for messages.
    name: String,
    /// The text, padded with one space for each byte of the earlier files. A position therefore
    /// identifies its file, and a file's operations sort after the ones that it inherits.
    text: String,
}

/// The functions that read the surroundings of a cluster file.
pub(super) struct Surroundings<'a> {
    /// Returns the text of a file, or a message for the user.
    pub read: &'a dyn Fn(&str) -> Result<String, String>,
    /// Returns an environment variable.
    pub environment: &'a dyn Fn(&str) -> Option<String>,
}

/// Reads the tables of the cluster file at `path`. `overrides` replace the defaults of variables.
pub(super) fn read(
    path: &str,
    overrides: &[(String, String)],
    surroundings: &Surroundings<'_>,
) -> Result<ClusterFile, String> {
    let files = read_chain(path, surroundings)?;
    let mut source = Source {
        files: files.clone(),
        positions: BTreeMap::new(),
    };

    let mut merged = DeTable::new();
    for file in &files {
        let table = DeTable::parse(&file.text).expect("padding keeps the file valid");
        merge(&mut merged, table.into_inner(), &schema::ROOT);
    }

    let mut variables = Variables {
        values: source.read_variables(merged.remove("variables"))?,
        environment: surroundings.environment,
    };
    variables.set(overrides)?;
    source.visit_table(&mut merged, "", &schema::ROOT, &variables)?;

    let deserializer = toml::Deserializer::from(Spanned::new(0..0, merged));
    let mut file =
        ClusterFile::deserialize(deserializer).map_err(|error| source.describe(&error))?;
    file.source = Rc::new(source);
    Ok(file)
}

impl Source {
    /// Returns the path of the file that the user has named.
    pub(crate) fn name(&self) -> &str {
        &self.files.last().expect("a source has a file").name
    }

    /// Returns the file and line of a position, such as `cluster.toml:7`.
    pub(crate) fn location(&self, position: usize) -> String {
        let Some(file) = self.files.iter().find(|file| position < file.text.len()) else {
            return self.name().to_owned();
        };
        let line = file.text[..position].matches('\n').count() + 1;
        format!("{}:{line}", file.name)
    }

    /// Prefixes a message with a dotted key and its location.
    pub(crate) fn error(&self, key: &str, message: impl Display) -> String {
        match self.positions.get(key) {
            Some(position) => format!("{}: `{key}`: {message}", self.location(*position)),
            None => format!("{}: `{key}`: {message}", self.name()),
        }
    }

    fn describe(&self, error: &toml::de::Error) -> String {
        // serde names Rust types, which mean nothing in a cluster file.
        let message = error
            .message()
            .replace("expected u8", "expected an integer from 0 to 255")
            .replace("expected u32", "expected an integer from 0 to 4294967295")
            .replace("expected i64", "expected an integer")
            .replace("expected a nonzero usize", "expected a positive integer");

        let start = error.span().map_or(usize::MAX, |span| span.start);
        match self
            .positions
            .iter()
            .rfind(|(_, position)| **position == start)
        {
            Some((key, _)) => self.error(key, message),
            None => format!("{}: {message}", self.location(start)),
        }
    }

    fn read_variables(
        &self,
        table: Option<Spanned<DeValue<'_>>>,
    ) -> Result<BTreeMap<String, String>, String> {
        let invalid = |value: &Spanned<DeValue<'_>>| {
            let location = self.location(value.span().start);
            format!("{location}: `variables`: expected a table of strings and integers")
        };

        let mut values = BTreeMap::new();
        let Some(table) = table else {
            return Ok(values);
        };
        for (name, value) in table.get_ref().as_table().ok_or_else(|| invalid(&table))? {
            let text = match value.get_ref() {
                DeValue::String(text) => text.to_string(),
                DeValue::Integer(number) => number.to_string(),
                _ => return Err(invalid(value)),
            };
            values.insert(name.to_string(), text);
        }
        Ok(values)
    }

    /// Rejects unknown keys, records the positions of the others, and expands variables.
    fn visit_table(
        &mut self,
        table: &mut DeTable<'_>,
        prefix: &str,
        schema: &Json,
        variables: &Variables<'_>,
    ) -> Result<(), String> {
        for (name, value) in table.iter_mut() {
            let key = format!("{prefix}{name}");
            let Some(child) = schema::child(schema, name.get_ref()) else {
                return Err(format!(
                    "{}: unknown key `{key}`\nhelp: {}",
                    self.location(name.span().start),
                    schema::suggest(schema, name.get_ref())
                ));
            };

            self.positions.insert(key.clone(), value.span().start);
            self.visit_value(value, &key, child, variables)?;
        }
        Ok(())
    }

    fn visit_value(
        &mut self,
        value: &mut Spanned<DeValue<'_>>,
        key: &str,
        schema: &Json,
        variables: &Variables<'_>,
    ) -> Result<(), String> {
        match value.get_mut() {
            DeValue::Table(table) => {
                self.visit_table(table, &format!("{key}."), schema, variables)?
            }
            // serde would assign the elements to the table's keys by position.
            DeValue::Array(_) if schema["type"] == "object" => {
                return Err(self.error(key, "expected a table, found an array"));
            }
            DeValue::Array(items) => {
                let schema = schema::keyword(schema, "items").unwrap_or(&Json::Null);
                for item in items.iter_mut() {
                    self.visit_value(item, key, schema, variables)?;
                }
            }
            DeValue::String(text) => {
                let expanded = variables.expand(text, false);
                *text = expanded.map_err(|error| self.error(key, error))?.into();
            }
            _ => {}
        }
        Ok(())
    }
}

/// The values for `{var.NAME}` and `{env.NAME}`.
struct Variables<'a> {
    values: BTreeMap<String, String>,
    environment: &'a dyn Fn(&str) -> Option<String>,
}

impl Variables<'_> {
    fn set(&mut self, overrides: &[(String, String)]) -> Result<(), String> {
        for (name, value) in overrides {
            if !self.values.contains_key(name) {
                return Err(format!("`--set`: {}", self.unknown(name)));
            }
            self.values.insert(name.clone(), value.clone());
        }
        Ok(())
    }

    /// Expands the variables in a string. All other placeholders are kept for later.
    fn expand(&self, text: &str, is_in_variable: bool) -> Result<String, String> {
        let mut expanded = String::new();
        for part in Template::parse(text).parts {
            if let Part::Placeholder(placeholder) = &part
                && let Some(value) = self.value(placeholder, is_in_variable)?
            {
                expanded += &placeholder.format(&value.into())?;
            } else {
                expanded += part.source();
            }
        }
        Ok(expanded)
    }

    fn value(
        &self,
        placeholder: &Placeholder,
        is_in_variable: bool,
    ) -> Result<Option<String>, String> {
        match (placeholder.name.as_str(), &placeholder.owner) {
            ("env", Some(name)) => (self.environment)(name)
                .map(Some)
                .ok_or_else(|| format!("the environment variable `{name}` is not set")),
            ("var", Some(name)) if is_in_variable => {
                Err(format!("a variable cannot refer to the variable `{name}`"))
            }
            ("var", Some(name)) => {
                let value = self.values.get(name).ok_or_else(|| self.unknown(name))?;
                self.expand(value, true).map(Some)
            }
            _ => Ok(None),
        }
    }

    fn unknown(&self, name: &str) -> String {
        let names = Vec::from_iter(self.values.keys());
        let help = if names.is_empty() {
            "declare it in `[variables]`".to_owned()
        } else {
            suggestion(name, &names)
        };
        format!("unknown variable `{name}`\nhelp: {help}")
    }
}

/// Reads a file and the files that it extends. The file itself comes last.
fn read_chain(path: &str, surroundings: &Surroundings<'_>) -> Result<Vec<File>, String> {
    let mut files: Vec<File> = Vec::new();
    let mut next = Some(path.to_owned());

    while let Some(name) = next {
        if files.iter().any(|file| file.name == name) {
            return Err(format!("{name} extends itself: remove one `extends` key"));
        }

        let text = (surroundings.read)(&name)?;
        // A byte order mark would be invalid after the padding.
        let text = text.trim_start_matches('\u{feff}').to_owned();
        next = parent(&name, &text).map_err(|error| format!("{name}: {error}"))?;
        files.insert(0, File { name, text });
    }

    let mut start = 0;
    for file in &mut files {
        file.text.insert_str(0, &" ".repeat(start));
        start = file.text.len();
    }
    Ok(files)
}

/// Parses a file, and returns the path of the file that it extends.
fn parent(path: &str, text: &str) -> Result<Option<String>, String> {
    let table = DeTable::parse(text).map_err(|error| error.to_string())?;

    match table.get_ref().get("extends").map(Spanned::get_ref) {
        None => Ok(None),
        // This way, relative paths mean the same in both files.
        Some(DeValue::String(name)) if !name.contains('/') => {
            let directory = path.rfind('/').map_or("", |end| &path[..=end]);
            Ok(Some(format!("{directory}{name}")))
        }
        Some(_) => Err("`extends`: expected the name of a file in the same directory".to_owned()),
    }
}

/// Adds the keys of a later file. Entries that the user names, such as operations, are replaced as
/// a whole.
fn merge<'a>(merged: &mut DeTable<'a>, later: DeTable<'a>, schema: &Json) {
    for (key, value) in later {
        if let Some(schema) = schema["properties"].get(&**key.get_ref())
            && let Some(DeValue::Table(earlier)) = merged.get_mut(&key).map(Spanned::get_mut)
            && let DeValue::Table(more) = value.get_ref()
        {
            merge(earlier, more.clone(), schema);
        } else {
            merged.insert(key, value);
        }
    }
}
