//! The text of a cluster file: its variables, and the files that it extends.
//!
//! ```toml
//! extends = "cluster.toml"
//! command = ["{var.program}", "--port", "{port}"]
//!
//! [variables]
//! program = "redis-server"
//! ```

use std::collections::BTreeMap;

use serde::de::DeserializeOwned;
use toml::Spanned;
use toml::de::{DeTable, DeValue};

const EXTENDS: &str = "extends";
const VARIABLES: &str = "variables";

/// A cluster file and the files that it extends, with all variables replaced.
#[derive(Debug)]
pub(crate) struct Source {
    /// The files, each after the file that it extends.
    files: Vec<File>,
}

#[derive(Debug)]
struct File {
    /// The path for messages.
    name: String,
    /// The text, after one space for each byte of the earlier files. So a position identifies its
    /// file, and the operations of a file come after those of the file that it extends.
    text: String,
}

/// The functions that read the surroundings of a cluster file.
pub(super) struct Surroundings<'a> {
    /// Returns the text of a file, or a message for the user.
    pub read: &'a dyn Fn(&str) -> Result<String, String>,
    /// Returns an environment variable.
    pub environment: &'a dyn Fn(&str) -> Option<String>,
}

impl Source {
    /// Reads the cluster file at `path`. The `values` replace the defaults of its variables.
    ///
    /// # Errors
    ///
    /// Returns a message for the user if a file cannot be read, or if a variable is unknown.
    pub(super) fn read(
        path: &str,
        values: &[(String, String)],
        surroundings: &Surroundings<'_>,
    ) -> Result<Source, String> {
        let mut files = read_chain(path, surroundings)?;

        let mut variables = BTreeMap::new();
        for file in &files {
            variables.extend(file.variables()?);
        }
        for (name, value) in values {
            let Some(default) = variables.get_mut(name) else {
                return Err(format!(
                    "invalid name `{name}` in `--set`: {}",
                    expected_variable(&variables)
                ));
            };
            default.clone_from(value);
        }

        let mut start = 0;
        for file in &mut files {
            let text = replace(&file.text, "{var.", |name| expand(name, &variables));
            file.text = " ".repeat(start) + &text.map_err(|error| file.message(error))?;
            start = file.text.len();
        }
        Ok(Source { files })
    }

    /// Merges the files, and converts the result.
    pub(super) fn deserialize<T: DeserializeOwned>(&self) -> Result<T, String> {
        let mut merged = DeTable::new();
        for file in &self.files {
            let table = DeTable::parse(&file.text).map_err(|error| file.message(error))?;
            merge(&mut merged, table.into_inner());
        }
        merged.remove(EXTENDS);
        merged.remove(VARIABLES);

        let end = self.last().text.len();
        let table = Spanned::new(end..end, merged);
        T::deserialize(toml::Deserializer::from(table)).map_err(|mut error| {
            let file = self.file_at(error.span().map_or(end, |span| span.start));
            error.set_input(Some(&file.text));
            file.message(error)
        })
    }

    /// Returns the path of the file that the user has named.
    pub(crate) fn name(&self) -> &str {
        &self.last().name
    }

    /// Returns the file and line of a position, such as `cluster.toml:7`.
    pub(crate) fn place(&self, position: usize) -> String {
        let file = self.file_at(position);
        let line = file.text[..position].matches('\n').count() + 1;
        format!("{}:{line}", file.name)
    }

    fn file_at(&self, position: usize) -> &File {
        let found = self.files.iter().find(|file| position < file.text.len());
        found.unwrap_or(self.last())
    }

    fn last(&self) -> &File {
        self.files.last().expect("a source has a file")
    }
}

impl File {
    fn message(&self, error: impl std::fmt::Display) -> String {
        format!("{}: {error}", self.name)
    }

    /// Returns a key of the file. The rest of the file need not be valid yet, because it may have
    /// variables, as in `nodes = {var.nodes}`.
    fn key(&self, name: &str) -> Option<DeValue<'_>> {
        let (table, _) = DeTable::parse_recoverable(&self.text);
        table.into_inner().remove(name).map(Spanned::into_inner)
    }

    /// Returns the path of the file that this file extends.
    fn parent(&self) -> Result<Option<String>, String> {
        match self.key(EXTENDS) {
            None => Ok(None),
            // All paths in both files then start from the same folder.
            Some(DeValue::String(name)) if !name.contains('/') => {
                let folder = self.name.rfind('/').map_or("", |end| &self.name[..=end]);
                Ok(Some(format!("{folder}{name}")))
            }
            Some(_) => Err(self.message(
                "invalid value for `extends`: expected the name of a file in the same folder",
            )),
        }
    }

    /// Returns the defaults of the variables.
    fn variables(&self) -> Result<Vec<(String, String)>, String> {
        let table = match self.key(VARIABLES) {
            None => return Ok(Vec::new()),
            Some(DeValue::Table(table)) => table,
            Some(_) => return Err(self.message("invalid value for `variables`: expected a table")),
        };

        let mut defaults = Vec::new();
        for (name, value) in table {
            let text = match value.into_inner() {
                DeValue::String(text) => text.into_owned(),
                DeValue::Integer(number) => number.to_string(),
                _ => {
                    return Err(self.message(format!(
                        "invalid value for `variables.{name}`: expected a string or an integer"
                    )));
                }
            };
            defaults.push((name.into_inner().into_owned(), text));
        }
        Ok(defaults)
    }
}

/// Reads a file and the files that it extends. The file itself comes last.
fn read_chain(path: &str, surroundings: &Surroundings<'_>) -> Result<Vec<File>, String> {
    let mut files: Vec<File> = Vec::new();
    let mut next = Some(path.to_owned());

    while let Some(name) = next {
        if files.iter().any(|file| file.name == name) {
            return Err(format!("{name} extends itself: remove one key `extends`"));
        }

        let text = replace(&(surroundings.read)(&name)?, "{env.", |variable| {
            (surroundings.environment)(variable)
                .ok_or_else(|| format!("the environment variable `{variable}` is not set"))
        });
        let text = text.map_err(|error| format!("{name}: {error}"))?;

        let file = File { name, text };
        next = file.parent()?;
        files.insert(0, file);
    }
    Ok(files)
}

/// Adds the keys of a later file. Tables such as `operations` keep their other entries.
fn merge<'a>(merged: &mut DeTable<'a>, later: DeTable<'a>) {
    for (key, value) in later {
        let earlier = merged.get_mut(&key).map(Spanned::get_mut);
        if let (Some(DeValue::Table(entries)), DeValue::Table(more)) = (earlier, value.get_ref()) {
            entries.extend(more.clone());
        } else {
            merged.insert(key, value);
        }
    }
}

/// Replaces each placeholder that begins with `start`, such as `{env.`, by the value of its name.
fn replace(
    text: &str,
    start: &str,
    value: impl Fn(&str) -> Result<String, String>,
) -> Result<String, String> {
    let mut parts = text.split(start);
    let mut filled = parts.next().expect("a split has a first part").to_owned();

    for part in parts {
        let Some((name, rest)) = part.split_once('}') else {
            return Err(format!("`{start}` has no `}}`"));
        };
        filled.push_str(&value(name)?);
        filled.push_str(rest);
    }
    Ok(filled)
}

/// Returns the text for the inside of a placeholder, such as `name` or `name*200`.
fn expand(placeholder: &str, variables: &BTreeMap<String, String>) -> Result<String, String> {
    let (name, count) = placeholder.split_once('*').unwrap_or((placeholder, "1"));
    let Some(value) = variables.get(name) else {
        let expected = expected_variable(variables);
        return Err(format!("unknown variable `{{var.{name}}}`: {expected}"));
    };

    match count.parse::<u16>() {
        Ok(count) => Ok(value.repeat(count.into())),
        Err(_) => Err(format!(
            "invalid count `{count}` in `{{var.{placeholder}}}`: expected a number up to {}",
            u16::MAX
        )),
    }
}

fn expected_variable(variables: &BTreeMap<String, String>) -> String {
    if variables.is_empty() {
        return "the cluster file has no table `variables`".to_owned();
    }
    let names = Vec::from_iter(variables.keys().map(String::as_str));
    format!("expected one of {}", names.join(", "))
}
