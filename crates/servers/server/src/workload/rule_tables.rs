//! Reads the `[grammar]` table.

use modelfuzz_jq::Filter;
use toml::Value as Toml;

use super::arguments::operation_names;
use super::grammar::Rules;
use super::tables::{self, ValueTable};
use super::{BUILT_IN, ValueRule, values};
use crate::config::{ClusterFile, suggestion};

/// Reads the rules.
///
/// # Errors
///
/// Errors name the offending line and key.
pub(super) fn read(file: &ClusterFile) -> Result<(Rules, Vec<ValueRule>), String> {
    let error_in = |name: &str, error: String| file.source.error(&format!("grammar.{name}"), error);

    let (mut lists, mut value_rules) = (Vec::new(), Vec::new());
    for (name, entry) in tables::in_order(&file.grammar) {
        let checked = check_name(file, name).and_then(|()| match entry.get_ref() {
            table @ Toml::Table(_) => {
                value_rule(file, name, table).map(|rule| value_rules.push(rule))
            }
            list => alternatives(list).map(|texts| lists.push((name.clone(), texts))),
        });
        checked.map_err(|error| error_in(name, error))?;
    }

    let names = value_rules.iter().map(|rule| rule.name.clone()).collect();
    let rules = Rules::new(&lists, names).map_err(|(name, error)| error_in(&name, error))?;
    Ok((rules, value_rules))
}

fn check_name(file: &ClusterFile, name: &str) -> Result<(), String> {
    let is_valid = name.starts_with(|first: char| first.is_ascii_alphabetic())
        && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');

    if !is_valid {
        Err("invalid name: expected a letter followed by letters, digits or `_`".to_owned())
    } else if BUILT_IN.contains(&name) || file.arguments.contains_key(name) {
        Err(format!(
            "the placeholder `{{{name}}}` already exists: choose another name"
        ))
    } else {
        Ok(())
    }
}

fn alternatives(entry: &Toml) -> Result<Vec<String>, String> {
    let items = match entry {
        Toml::Array(items) if !items.is_empty() => items.as_slice(),
        item => std::slice::from_ref(item),
    };

    let texts = items.iter().map(|item| match item {
        Toml::String(text) => Ok(text.clone()),
        Toml::Integer(number) => Ok(number.to_string()),
        _ => Err(format!(
            "invalid alternative {}: expected a string or an integer",
            serde_json::to_value(item).expect("TOML is JSON")
        )),
    });
    texts.collect()
}

fn value_rule(file: &ClusterFile, name: &str, entry: &Toml) -> Result<ValueRule, String> {
    let table: ValueTable = tables::read(entry, "result_of")?;
    let operations = operation_names(&table.result_of)?;
    if let Some(unknown) = operations
        .iter()
        .find(|it| !file.operations.contains_key(&***it))
    {
        let help = suggestion(unknown, &Vec::from_iter(file.operations.keys()));
        return Err(format!("unknown operation `{unknown}`\nhelp: {help}"));
    }

    let filter = Filter::parse(table.path.as_deref().unwrap_or("."));
    Ok(ValueRule {
        name: name.to_owned(),
        operations: operations.iter().map(ToString::to_string).collect(),
        filter: filter.map_err(|error| error.to_string())?,
        default: table.default.map(|value| values::from_toml(&value)),
    })
}
