//! Reads the domains in the `[arguments]` table.

use modelfuzz_core::operation::Domain;
use modelfuzz_core::trace::Text;
use modelfuzz_jq::constant_path;
use toml::Value as Toml;

use super::tables::{self, ResultTable};
use super::values;

/// The number of keys, unless `[arguments]` lists them.
pub(super) const KEYS: usize = 2;

/// Reads an entry of `arguments`.
pub(super) fn domain(entry: &Toml) -> Result<Domain, String> {
    match entry {
        Toml::String(word) if word == "key" => Ok(Domain::keys(KEYS)),
        Toml::String(word) if word == "fresh" => Ok(Domain::Fresh),
        Toml::String(word) if word == "node" => Ok(Domain::Node),
        Toml::Array(items) => Ok(Domain::one_of(items.iter().map(values::from_toml))),
        Toml::Table(_) => {
            let table: ResultTable = tables::read(entry, "result_of")?;
            Ok(Domain::Result {
                operations: operation_names(&table.result_of)?,
                path: result_path(table.path.as_deref())?.into(),
                has_neighbours: table.neighbours,
            })
        }
        _ => Err(format!(
            "invalid domain {}: expected \"key\", \"fresh\", \"node\", a list of values, or a table \
             such as {{ result_of = \"put\", path = \".revision\" }}",
            serde_json::to_value(entry).expect("TOML is JSON")
        )),
    }
}

/// Reads the name of an operation, or a list of names.
pub(super) fn operation_names(value: &Toml) -> Result<Vec<Text>, String> {
    let items = match value {
        Toml::Array(items) if !items.is_empty() => items.as_slice(),
        name => std::slice::from_ref(name),
    };

    let mut names = Vec::new();
    for item in items {
        let name = item.as_str();
        let name = name.ok_or(
            "invalid value for `result_of`: expected an operation, or a list of operations",
        )?;
        names.push(name.to_owned().into());
    }
    Ok(names)
}

/// Converts a jq path such as `.items[0]` to a path for [`Domain::Result`].
fn result_path(path: Option<&str>) -> Result<String, String> {
    let path = path.unwrap_or(".");
    match constant_path(path) {
        Some(steps) => Ok(steps.join(".")),
        None => Err(format!(
            "invalid path `{path}`: expected only fields and indices, as in `.items[0]`"
        )),
    }
}
