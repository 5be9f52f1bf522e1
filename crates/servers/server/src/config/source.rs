//! Parses a cluster file and the files that it extends, and expands `{var.NAME}` and `{env.NAME}`.
//!
//! ```toml
//! extends = "cluster.toml"
//! variables.program = "redis-server"
//! server.command = ["{var.program}", "--port", "{port}"]
//! ```

use std::collections::BTreeMap;
use std::fmt::Display;
use std::path::Path;
use std::rc::Rc;

use serde::Deserialize;
use serde_json::Value as Json;
use toml::Spanned;
use toml::de::{DeTable, DeValue};

use super::roles::SERVER_ONLY;
use super::settings::{self, Setting};
use super::template::{Part, Placeholder, Template};
use super::{ClusterFile, schema, suggestion};

/// The text of a cluster file and of the files that it extends, for locating errors.
#[derive(Debug, Default)]
pub(crate) struct Source {
    /// The files, each after the file that it extends.
    files: Vec<File>,
    /// The position of every value, by its dotted key.
    positions: BTreeMap<String, usize>,
    /// The strings under each dotted key, one per line, after their variables have been expanded.
    strings: BTreeMap<String, String>,
    /// The keys that say what the programs are and how they start, with their values.
    pub launch: String,
    /// The file's name, and all other keys with their values. Neither text depends on comments or formatting.
    pub rest: String,
}

/// The keys of [`Source::launch`]. They mean the same in every table that has them.
const LAUNCH_KEYS: [&str; 8] = [
    "command",
    "upgrade_command",
    "init_command",
    "entrypoint",
    "image",
    "upgrade_image",
    "environment",
    "files",
];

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
        ..Source::default()
    };

    let mut merged = DeTable::new();
    for file in &files {
        let table = DeTable::parse(&file.text).expect("padding keeps the file valid");
        source.check_replaced_reads(&merged, table.get_ref())?;
        merge(&mut merged, table.into_inner(), &schema::ROOT);
    }

    let (values, settings) = source.read_variables(merged.remove("variables"))?;
    let mut variables = Variables {
        values,
        settings,
        environment: surroundings.environment,
    };
    variables.set(overrides)?;
    source.visit_table(&mut merged, "", &schema::ROOT, &variables)?;
    source.divide(&merged);
    inherit(&mut merged);

    let deserializer = toml::Deserializer::from(Spanned::new(0..0, merged));
    let mut file =
        ClusterFile::deserialize(deserializer).map_err(|error| source.describe(&error))?;
    file.source = Rc::new(source);
    file.values.variables = variables.values;
    file.settings = variables.settings;
    Ok(file)
}

impl Source {
    /// Returns the path of the file that the user has named.
    pub(crate) fn name(&self) -> &str {
        &self.files.last().expect("a source has a file").name
    }

    /// Concatenates all files, and the values that their variables have produced.
    pub(crate) fn text(&self) -> String {
        let files = self.files.iter().map(|file| file.text.trim_start());
        files
            .chain(self.strings.values().map(String::as_str))
            .collect()
    }

    /// Lists the strings in a top-level table.
    pub(crate) fn strings_in(&self, table: &str) -> impl Iterator<Item = &String> {
        let entries = self.strings.iter();
        entries
            .filter(move |(key, _)| key.split('.').next() == Some(table))
            .map(|(_, text)| text)
    }

    /// Returns where the value of a dotted key starts.
    pub(crate) fn position(&self, key: &str) -> Option<usize> {
        self.positions.get(key).copied()
    }

    pub(crate) fn has(&self, key: &str) -> bool {
        self.positions.contains_key(key)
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
            .replace("expected a nonzero u16", "expected a port from 1 to 65535")
            .replace("expected a nonzero u8", "expected an integer from 1 to 255")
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

    /// Returns the default value of every variable, and the settings in the order of the file.
    fn read_variables(
        &self,
        table: Option<Spanned<DeValue<'_>>>,
    ) -> Result<(BTreeMap<String, String>, Vec<Setting>), String> {
        let invalid = |value: &Spanned<DeValue<'_>>| {
            let location = self.location(value.span().start);
            format!(
                "{location}: `variables`: expected a table of strings and integers, or arrays of them"
            )
        };

        let text_of = |value: &Spanned<DeValue<'_>>| match value.get_ref() {
            DeValue::String(text) => Ok(text.to_string()),
            DeValue::Integer(number) => Ok(number.to_string()),
            _ => Err(invalid(value)),
        };

        let (mut values, mut settings) = (BTreeMap::new(), Vec::new());
        let Some(table) = table else {
            return Ok((values, settings));
        };
        let mut entries =
            Vec::from_iter(table.get_ref().as_table().ok_or_else(|| invalid(&table))?);
        entries.sort_by_key(|(_, value)| value.span().start);

        for (name, value) in entries {
            let DeValue::Array(items) = value.get_ref() else {
                values.insert(name.to_string(), text_of(value)?);
                continue;
            };

            let texts = items.iter().map(text_of).collect::<Result<_, _>>()?;
            let setting = Setting::new(name.get_ref(), texts, settings.len()).map_err(|error| {
                format!(
                    "{}: `variables.{name}`: {error}",
                    self.location(value.span().start)
                )
            })?;
            values.insert(name.to_string(), setting.values[0].clone());
            settings.push(setting);
        }
        Ok((values, settings))
    }

    /// Fails if a later file replaces a compared read, and does not say whether it is still compared.
    fn check_replaced_reads(
        &self,
        earlier: &DeTable<'_>,
        later: &DeTable<'_>,
    ) -> Result<(), String> {
        let (Some(earlier), Some(later)) = (earlier.get("operations"), later.get("operations"))
        else {
            return Ok(());
        };

        for (name, entry) in later.get_ref().as_table().into_iter().flatten() {
            let replaced = earlier.get_ref().get(&**name.get_ref());
            let compare = replaced.and_then(|it| it.get_ref().get("compare"));
            let was_compared = compare.is_some_and(|it| it.get_ref().as_bool() == Some(true));

            if was_compared && entry.get_ref().get("compare").is_none() {
                return Err(format!(
                    "{}: `operations.{name}` replaces an operation that has `compare = true`\n\
                     help: repeat `compare = true`, or add `compare = false`",
                    self.location(name.span().start)
                ));
            }
        }
        Ok(())
    }

    /// Sorts the expanded keys into [`Source::launch`] and [`Source::rest`].
    fn divide(&mut self, root: &DeTable<'_>) {
        let mut lines = Vec::new();
        for (name, value) in root.iter().filter(|(name, _)| name.get_ref() != "extends") {
            flatten(vec![name.to_string()], value.get_ref(), &mut lines);
        }
        lines.sort();

        // Another file that only starts the servers differently is a variant, and no fix.
        let name = Path::new(self.name()).file_name().unwrap_or_default();
        self.rest = format!("{}\n", name.display());

        for (path, value) in lines {
            let key = match &*path[0] {
                "server" | "bootstrap" => path.get(1),
                "roles" => path.get(2),
                _ => None,
            };

            let is_launch = key.is_some_and(|key| LAUNCH_KEYS.contains(&key.as_str()));
            let text = if is_launch {
                &mut self.launch
            } else {
                &mut self.rest
            };
            *text += &format!("{path:?} = {value}\n");
        }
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
                let expanded = variables.expand(text, key, false);
                let expanded = expanded.map_err(|error| self.error(key, error))?;
                *self.strings.entry(key.to_owned()).or_default() += &format!("{expanded}\n");
                *text = expanded.into();
            }
            _ => {}
        }
        Ok(())
    }
}

/// Appends the path and the text of each scalar within a value.
fn flatten(path: Vec<String>, value: &DeValue<'_>, lines: &mut Vec<(Vec<String>, String)>) {
    let below = |step: String| [&path[..], &[step]].concat();

    let text = match value {
        DeValue::Table(table) => {
            for (name, field) in table {
                flatten(below(name.to_string()), field.get_ref(), lines);
            }
            return;
        }
        DeValue::Array(items) => {
            for (index, item) in items.iter().enumerate() {
                flatten(below(index.to_string()), item.get_ref(), lines);
            }
            // An empty list may differ from the default.
            format!("{} items", items.len())
        }
        DeValue::String(text) => format!("{text:?}"),
        DeValue::Integer(number) => number.to_string(),
        DeValue::Float(number) => number.to_string(),
        DeValue::Boolean(truth) => truth.to_string(),
        DeValue::Datetime(date) => date.to_string(),
    };
    lines.push((path, text));
}

/// The values for `{var.NAME}` and `{env.NAME}`.
struct Variables<'a> {
    values: BTreeMap<String, String>,
    /// The variables that keep their placeholders until a schedule has chosen their values.
    settings: Vec<Setting>,
    environment: &'a dyn Fn(&str) -> Option<String>,
}

impl Variables<'_> {
    fn set(&mut self, overrides: &[(String, String)]) -> Result<(), String> {
        for (name, value) in overrides {
            if !self.values.contains_key(name) {
                return Err(format!("`--set`: {}", self.unknown(name)));
            }
            self.values.insert(name.clone(), value.clone());
            for setting in self.settings.iter_mut().filter(|it| it.name == *name) {
                setting.is_pinned = true;
            }
        }
        Ok(())
    }

    /// Expands the variables in the value of a key. All other placeholders are kept for later.
    fn expand(&self, text: &str, key: &str, is_in_variable: bool) -> Result<String, String> {
        let mut expanded = String::new();
        for part in Template::parse(text).parts {
            if let Part::Placeholder(placeholder) = &part
                && let Some(value) = self.value(placeholder, key, is_in_variable)?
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
        key: &str,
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
                if self
                    .settings
                    .iter()
                    .any(|it| it.name == *name && !it.is_pinned)
                {
                    return settings::check_use(name, key).map(|()| None);
                }
                self.expand(value, key, true).map(Some)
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
    let mut files = Vec::new();
    add_file(path, surroundings, &mut Vec::new(), &mut files)?;

    let mut start = 0;
    for file in &mut files {
        file.text.insert_str(0, &" ".repeat(start));
        start = file.text.len();
    }
    Ok(files)
}

/// Appends the files that a file extends, and then the file. `children` are the files that lead here.
fn add_file(
    name: &str,
    surroundings: &Surroundings<'_>,
    children: &mut Vec<String>,
    files: &mut Vec<File>,
) -> Result<(), String> {
    if children.iter().any(|child| child == name) {
        return Err(format!("{name} extends itself: remove one `extends` key"));
    }
    if files.iter().any(|file| file.name == name) {
        return Ok(());
    }

    let text = (surroundings.read)(name)?;
    // A byte order mark would be invalid after the padding.
    let text = text.trim_start_matches('\u{feff}').to_owned();

    children.push(name.to_owned());
    for parent in parents(name, &text).map_err(|error| format!("{name}: {error}"))? {
        add_file(&parent, surroundings, children, files)?;
    }
    children.pop();

    let name = name.to_owned();
    files.push(File { name, text });
    Ok(())
}

/// Parses a file, and returns the paths of the files that it extends.
fn parents(path: &str, text: &str) -> Result<Vec<String>, String> {
    let table = DeTable::parse(text).map_err(|error| error.to_string())?;
    let names = match table.get_ref().get("extends").map(Spanned::get_ref) {
        Some(DeValue::Array(names)) => Vec::from_iter(names.iter().map(Spanned::get_ref)),
        name => Vec::from_iter(name),
    };

    let directory = path.rfind('/').map_or("", |end| &path[..=end]);
    let paths = names.into_iter().map(|name| match name {
        // This way, relative paths mean the same in both files.
        DeValue::String(name) if !name.contains('/') => Ok(format!("{directory}{name}")),
        _ => Err("`extends`: expected the name of a file in the same directory".to_owned()),
    });
    paths.collect()
}

/// Gives each role a `server` table, with its own keys on top of those of `[server]`.
fn inherit(file: &mut DeTable<'_>) {
    let schema = &schema::ROOT["properties"]["server"];
    let defaults = file.get("server").and_then(|it| it.get_ref().as_table());
    let defaults = defaults.cloned().unwrap_or_default();

    // Deserialisation reports values of the wrong type.
    let Some(DeValue::Table(roles)) = file.get_mut("roles").map(Spanned::get_mut) else {
        return;
    };
    for (_, role) in roles.iter_mut() {
        let span = role.span();
        let DeValue::Table(role) = role.get_mut() else {
            continue;
        };

        let mut server = defaults.clone();
        let kind = role.get("kind").and_then(|it| it.get_ref().as_str());
        if kind.is_some_and(|kind| kind != "server") {
            for key in ["command", "entrypoint"].iter().chain(&SERVER_ONLY) {
                server.remove(*key);
            }
        }

        // An upgrade must not turn the role into another program.
        for (key, upgrade) in [("command", "upgrade_command"), ("image", "upgrade_image")] {
            if role.contains_key(key) {
                server.remove(upgrade);
            }
        }

        let own = schema::properties(schema).filter_map(|(key, _)| role.remove_entry(key));
        merge(&mut server, own.collect(), schema);
        role.insert(
            Spanned::new(span.clone(), "server".into()),
            Spanned::new(span, DeValue::Table(server)),
        );
    }
}

/// Adds the keys of a later file. Except for roles, entries that the user names, such as
/// operations, are replaced as a whole.
fn merge<'a>(merged: &mut DeTable<'a>, later: DeTable<'a>, schema: &Json) {
    let has_roles = *schema == schema::ROOT["properties"]["roles"];
    let role = has_roles.then(|| &schema["additionalProperties"]);

    for (key, value) in later {
        if let Some(schema) = schema["properties"].get(&**key.get_ref()).or(role)
            && let Some(DeValue::Table(earlier)) = merged.get_mut(&key).map(Spanned::get_mut)
            && let DeValue::Table(more) = value.get_ref()
        {
            merge(earlier, more.clone(), schema);
        } else {
            merged.insert(key, value);
        }
    }
}
