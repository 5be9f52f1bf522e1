//! Collects the rules and operations of an import, and formats them as tables of a cluster file.

use std::collections::{BTreeMap, BTreeSet};

use toml_edit::{Key, Value};

/// The weight of a read. Reads mostly matter in comparisons, which send them anyway.
const READ_WEIGHT: u32 = 3;

/// A description does not say which operations change data, or which reads show it.
const EFFECT_WAIVER: &str = "An imported operation may have no visible effect.";

/// The workload part of a cluster file.
#[derive(Debug)]
pub struct Imported {
    pub text: String,
    pub operations: usize,
    /// What the user may have to add, such as credentials.
    pub notes: Vec<String>,
    /// The names of the skipped operations, by reason.
    pub skipped: BTreeMap<String, Vec<String>>,
}

impl Imported {
    /// Wraps a finished workload that has a line for each operation at its end.
    pub(super) fn from_text(text: &str) -> Imported {
        let (_, operations) = text
            .split_once("[operations]")
            .expect("the text has the table");
        Imported {
            text: text.to_owned(),
            operations: operations.matches(" request = ").count(),
            notes: Vec::new(),
            skipped: BTreeMap::new(),
        }
    }
}

#[derive(Debug, Default)]
pub(super) struct Operation {
    pub name: String,
    pub request: String,
    pub headers: BTreeMap<String, String>,
    pub group: Option<String>,
    /// Whether the answers are compared.
    pub is_read: bool,
    pub is_stream: bool,
    pub weight: Option<u32>,
}

#[derive(Debug, Default)]
pub(super) struct Workload {
    /// The lines of `[client]`.
    pub client: Vec<String>,
    pub notes: Vec<String>,
    /// The prefix of all paths in an HTTP API.
    pub base_path: Option<String>,
    /// The entries of `check.sort`.
    pub sort: Vec<String>,
    /// The values of the basic types, which users edit most often.
    types: Vec<(String, String)>,
    rules: BTreeMap<String, String>,
    /// The number of each distinct definition that a shared rule has.
    variants: BTreeMap<String, BTreeMap<String, usize>>,
    operations: Vec<Operation>,
    names: BTreeSet<String>,
    skipped: BTreeMap<String, Vec<String>>,
}

impl Workload {
    /// Defines the values of a basic type.
    pub fn add_type(&mut self, name: &str, values: &[&str]) {
        self.types.push((name.to_owned(), list(values)));
    }

    pub fn has_rule(&self, name: &str) -> bool {
        self.rules.contains_key(name)
    }

    /// Defines a rule, and returns its placeholder.
    pub fn add_rule(&mut self, name: &str, alternatives: &[impl AsRef<str>]) -> String {
        self.rules.insert(name.to_owned(), rule_value(alternatives));
        format!("{{{name}}}")
    }

    /// Like [`Workload::add_rule`], but numbers the name if another rule with this name differs.
    pub fn share_rule(&mut self, wanted: &str, alternatives: &[impl AsRef<str>]) -> String {
        let variants = self.variants.entry(wanted.to_owned()).or_default();
        let next = variants.len() + 1;

        match *variants.entry(rule_value(alternatives)).or_insert(next) {
            1 => self.add_rule(wanted, alternatives),
            number => self.add_rule(&format!("{wanted}_{number}"), alternatives),
        }
    }

    /// Defines a rule for the values at some paths in the results of some operations.
    pub fn add_value_rule(&mut self, name: &str, sources: &[(String, String)], default: &str) {
        let operations = BTreeSet::from_iter(sources.iter().map(|(operation, _)| operation));
        let paths = BTreeSet::from_iter(sources.iter().map(|(_, path)| format!("({path})?")));

        let operations = list(&Vec::from_iter(operations));
        let path = quoted(&Vec::from_iter(paths).join(", "));
        let default = default
            .parse::<i64>()
            .map_or_else(|_| quoted(default), |number| number.to_string());
        let value = format!("{{ result_of = {operations}, path = {path}, default = {default} }}");
        self.rules.insert(name.to_owned(), value);
    }

    /// Returns a valid operation name that resembles `wanted` and is not in use.
    pub fn reserve_name(&mut self, wanted: &str) -> String {
        let base = identifier(&snake_case(wanted));
        let mut name = base.clone();
        for number in 2.. {
            if self.names.insert(name.clone()) {
                break;
            }
            name = format!("{base}_{number}");
        }
        name
    }

    pub fn add_operation(&mut self, operation: Operation) {
        // A server could describe a command named `$`, which would run in a shell.
        if !operation
            .request
            .trim()
            .starts_with(|first: char| first.is_ascii_alphanumeric() || first == '_')
        {
            return self.skip(&operation.name, "its name starts with a special character");
        }
        self.operations.push(operation);
    }

    pub fn skip(&mut self, name: &str, reason: &str) {
        let one_line = |text: &str| text.replace(char::is_control, " ");
        self.skipped
            .entry(one_line(reason))
            .or_default()
            .push(one_line(name));
    }

    /// Formats the tables. Fails if every operation was skipped.
    pub fn finish(self) -> Result<Imported, String> {
        if self.operations.is_empty() {
            return Err(match self.skipped.iter().next() {
                Some((reason, names)) => {
                    format!(
                        "no operation is usable; {} was skipped because {reason}",
                        names[0]
                    )
                }
                None => "it describes no operation".to_owned(),
            });
        }

        let mut text = format!(
            "[client]\n{}\n\n\
             [check]\n\
             # Uncomment the checks that your system should pass. `check-target --runs=5` then proposes\n\
             # the parts of answers to ignore or sort.\n\
             # replicas = true\n\
             # restart = \"crash keep\"\n\
             # Name the operations that must succeed again after all faults have ended.\n\
             stable_calls = []\n",
            self.client.join("\n")
        );
        if !self.sort.is_empty() {
            text += &format!("sort = {}\n", list(&self.sort));
        }

        if let Some(path) = &self.base_path {
            text += "\n[variables]\n# The prefix of every path. Some documents omit one such as \"/v1\".\n";
            text += &format!("base_path = {}\n", quoted(path));
        }

        text += "\n[grammar]\n# Few values make requests meet. List a value twice to double its weight.\n";
        for (name, value) in &self.types {
            text += &format!("{name} = {value}\n");
        }
        text.push('\n');
        for (name, value) in &self.rules {
            text += &format!("{name} = {value}\n");
        }

        text += "\n# A read with `compare = true` must not change the data.\n[operations]\n";
        for operation in &self.operations {
            text += &operation.line();
        }

        text += "\n# Delete a line to demand evidence that the comparisons depend on the operation.\n[waivers]\n";
        for operation in &self.operations {
            text += &format!("\"effect/{}\" = \"{EFFECT_WAIVER}\"\n", operation.name);
        }

        for (reason, names) in &self.skipped {
            text += &format!("\n# Skipped, because {reason}:\n");
            text.extend(names.iter().map(|name| format!("#   {name}\n")));
        }
        Ok(Imported {
            text,
            operations: self.operations.len(),
            notes: self.notes,
            skipped: self.skipped,
        })
    }
}

impl Operation {
    fn line(&self) -> String {
        let mut keys = vec![format!("request = {}", quoted(self.request.trim()))];
        keys.extend(
            self.group
                .iter()
                .map(|group| format!("group = {}", quoted(&identifier(group)))),
        );
        for (name, value) in &self.headers {
            keys.push(format!("headers.{} = {}", Key::new(name), quoted(value)));
        }
        if self.is_stream {
            keys.push("stream = \".\"".to_owned());
        }
        if self.is_read {
            keys.push("compare = true".to_owned());
        }

        let weight = self.weight.or(self.is_read.then_some(READ_WEIGHT));
        keys.extend(weight.map(|weight| format!("weight = {weight}")));
        format!("{} = {{ {} }}\n", self.name, keys.join(", "))
    }
}

/// Formats a TOML string. It may come from the description, so it must not read the environment.
pub(super) fn quoted(text: &str) -> String {
    Value::from(text.replace("{env.", "{ env.")).to_string()
}

fn rule_value(alternatives: &[impl AsRef<str>]) -> String {
    match alternatives {
        [only] => quoted(only.as_ref()),
        _ => list(alternatives),
    }
}

fn list(texts: &[impl AsRef<str>]) -> String {
    format!(
        "[{}]",
        Vec::from_iter(texts.iter().map(|text| quoted(text.as_ref()))).join(", ")
    )
}

/// Makes a part of a request optional.
pub(super) fn optional(text: &str) -> String {
    let inner = text
        .strip_prefix("{(")
        .and_then(|rest| rest.strip_suffix(")}"));
    let alternatives = inner.filter(|inner| !inner.contains("{(")).unwrap_or(text);
    format!("{{({alternatives})?}}")
}

/// Makes a text a valid name for a rule or an operation.
pub(super) fn identifier(text: &str) -> String {
    let words = text.split(|c: char| !c.is_ascii_alphanumeric());
    let name = Vec::from_iter(words.filter(|word| !word.is_empty())).join("_");

    if name.starts_with(|first: char| first.is_ascii_alphabetic()) {
        name
    } else {
        format!("x{name}")
    }
}

/// Converts `getHTTPStatus` to `get_http_status`.
pub(super) fn snake_case(text: &str) -> String {
    let letters = Vec::from_iter(text.chars());
    let mut name = String::new();

    for (index, letter) in letters.iter().enumerate() {
        let follows_word = index > 0 && letters[index - 1].is_lowercase();

        // The `s` in `peerURLs` starts no word.
        let after = letters[index + 1..]
            .iter()
            .take_while(|next| next.is_lowercase());
        let starts_word = index > 0 && !matches!(Vec::from_iter(after)[..], [] | ['s']);
        if letter.is_uppercase() && (follows_word || starts_word) {
            name.push('_');
        }
        name.push(letter.to_ascii_lowercase());
    }
    name
}

/// Returns whether a field and a field of a reply probably hold the same thing, as `memberID` and
/// `member_id` do.
pub(super) fn is_same_name(one: &str, other: &str) -> bool {
    let plain = |name: &str| name.replace(['_', '-'], "").to_lowercase();
    plain(one) == plain(other)
}

/// Returns whether the server rather than the client probably chooses a field's values.
pub(super) fn is_id(name: &str) -> bool {
    let name = snake_case(name);
    ["id", "uid", "uuid", "token"].contains(&name.rsplit(['_', '-']).next().unwrap_or_default())
}
