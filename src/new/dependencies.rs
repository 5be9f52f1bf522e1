//! The dependencies of a Rust target.
//!
//! The user declares them once, in the package manifest. The cargo-fuzz package builds the same
//! file as a binary, but cargo cannot share dependencies between workspaces, so modelfuzz maintains
//! marked copies of the dependencies and patches in its manifest, and copies the locked versions.
//! The package's build script stops `cargo fuzz` when the versions differ.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use modelfuzz_runner::CommandError;
use toml_edit::{Array, DocumentMut, InlineTable, Item, TableLike, Value};

use super::changes::{Changes, exists};
use super::destination::{Destination, manifest_in};
use super::paths::{real, relative};
use super::source::Source;
use super::template::fill;
use super::{lock_file, package};

/// The trailing comment that marks a copied entry. All other entries belong to the user.
const MARK: &str = "# from ../Cargo.toml";

/// Dependency entries, keyed by platform (such as `cfg(unix)`) and name.
type Entries = BTreeMap<(Option<String>, String), InlineTable>;

/// Syncs the cargo-fuzz package's dependencies with those of the project's tests.
///
/// # Errors
///
/// Returns an error if the cargo-fuzz manifest cannot be read or is invalid.
pub fn update(destination: &Destination, changes: &mut Changes) -> Result<(), CommandError> {
    let path = destination.fuzz().join("Cargo.toml");
    if !changes.will_exist(&path) {
        return Ok(());
    }

    let entries = of_tests(destination, changes);
    let is_workspace = changes
        .manifest(&path)
        .is_some_and(|manifest| manifest.contains_key("workspace"));

    changes.edit_manifest(path, "", |manifest| {
        add_features_of_library(manifest, &entries);
        replace_copies(manifest, entries)?;

        // A member of the project's workspace shares its patches and its lock file.
        if is_workspace {
            replace_patches(manifest, destination)?;
        }
        Ok(())
    })?;

    if is_workspace {
        lock_file::update(destination, changes)?;
    }

    let top = [("top", relative(&destination.fuzz(), destination.top()))];
    let script = fill(include_str!("templates/version_check.rs.txt"), &top);
    changes.create_if_missing(destination.fuzz().join("build.rs"), &script);
    Ok(())
}

/// Replaces a path to the library that no longer exists, in the project's manifests.
///
/// # Errors
///
/// Returns an error if a manifest cannot be read or is invalid.
pub fn move_library(
    destination: &Destination,
    old: &Path,
    new: &Source,
    changes: &mut Changes,
) -> Result<(), CommandError> {
    for directory in [&destination.root, &destination.fuzz(), destination.top()] {
        let path = directory.join("Cargo.toml");
        if !exists(&path) {
            continue;
        }

        changes.edit_manifest(path, "", |manifest| {
            for table in ["dependencies", "dev-dependencies", "workspace.dependencies"] {
                let mut keys = table.split('.').chain(["modelfuzz"]);
                let item = keys.try_fold(manifest.as_item_mut(), |item, key| {
                    item.as_table_like_mut()?.get_mut(key)
                });

                if let Some(item) = item
                    && matches!(Source::read(item, directory), Some(Source::Path(path)) if path == old)
                    && let Some(entry) = item.as_table_like_mut()
                {
                    let source = new.entry(directory, None);
                    if !source.contains_key("path") {
                        entry.remove("path");
                    }
                    for (key, value) in source {
                        entry.insert(&key, Item::Value(value));
                    }
                    entry.fmt();
                }
            }
            Ok(())
        })?;
    }
    Ok(())
}

/// Returns whether the cargo-fuzz package compares its versions with the project's. It does not if it
/// already had a build script.
pub fn has_version_check(destination: &Destination) -> bool {
    let manifest = manifest_in(&destination.fuzz());
    let has_other_script = manifest.is_some_and(|manifest| {
        let package = manifest.get("package");
        package.is_some_and(|package| package.get("build").is_some())
    });

    let script = fs::read_to_string(destination.fuzz().join("build.rs"));
    !has_other_script && script.is_ok_and(|script| script.contains("`modelfuzz new`"))
}

/// Lets the project's tests derive `Serialize`, with the version of serde that it already uses.
pub fn add_serde(manifest: &mut DocumentMut) -> Result<(), String> {
    let mut tables = ["dev-dependencies", "dependencies"].into_iter();
    let known = tables.find_map(|table| as_entry(manifest.get(table)?.get("serde")?));
    let mut entry = known.unwrap_or_else(|| InlineTable::from_iter([("version", "1")]));
    let is_optional = entry.remove("optional").is_some();

    let features = entry.get_or_insert("features", Array::new()).as_array_mut();
    let features = features.ok_or("expected serde's `features` to be an array")?;
    if !features.iter().any(|name| name.as_str() == Some("derive")) {
        features.push("derive");
    } else if !is_optional {
        return Ok(());
    }

    // Keep any comments around the old entry.
    let table = package::table(manifest, &["dev-dependencies"])?;
    let item = table.entry("serde").or_insert(Item::None);
    if let Some(old) = item.as_table_like_mut() {
        old.insert("features", toml_edit::value(features.clone()));
    } else {
        entry.fmt();
        if let Some(version) = item.as_value() {
            *entry.decor_mut() = version.decor().clone();
        }
        *item = toml_edit::value(entry);
    }
    Ok(())
}

/// Propagates the `modelfuzz` features. That entry is not a plain copy, because it also enables
/// `libfuzzer`.
fn add_features_of_library(manifest: &mut DocumentMut, entries: &Entries) -> Option<()> {
    let of_tests = entries.get(&(None, "modelfuzz".to_owned()))?;
    let wanted = of_tests.get("features")?.as_array()?;

    let mut item = manifest.as_item_mut();
    for key in ["dependencies", "modelfuzz", "features"] {
        item = item.as_table_like_mut()?.get_mut(key)?;
    }

    let features = item.as_array_mut()?;
    for feature in wanted.iter().filter_map(Value::as_str) {
        if !features.iter().any(|known| known.as_str() == Some(feature)) {
            features.push(feature);
        }
    }
    Some(())
}

/// Returns the crates that the project's tests can import, with paths relative to `fuzz`.
fn of_tests(destination: &Destination, changes: &Changes) -> Entries {
    let mut entries = Entries::new();

    // A new package gets a library.
    if destination.has_library() || !exists(&destination.root.join("Cargo.toml")) {
        let project = InlineTable::from_iter([("path", "..")]);
        entries.insert((None, destination.package_name()), project);
    }

    let Some(manifest) = changes.manifest(&destination.root.join("Cargo.toml")) else {
        return entries;
    };
    let enabled = enabled_by_default(&manifest);

    for (platform, parent) in platforms(&manifest) {
        // A dev-dependency replaces a normal one, whose features the library still enables.
        let ordinary = children(parent.get("dependencies"));
        for (name, item) in ordinary.chain(children(parent.get("dev-dependencies"))) {
            // Leave invalid entries for cargo to report.
            let Some(mut entry) = resolve(destination, name, item) else {
                continue;
            };

            let is_optional = entry.remove("optional").and_then(|is| is.as_bool());
            if is_optional != Some(true) || enabled.contains(&name) {
                entry.fmt();
                entries.insert((platform.clone(), name.to_owned()), entry);
            }
        }
    }
    entries
}

/// Returns a dependency of the project as an entry for the `fuzz` directory.
fn resolve(destination: &Destination, name: &str, item: &Item) -> Option<InlineTable> {
    let (entry, directory): (_, &Path) = if item.get("workspace").is_some() {
        let top = manifest_in(destination.top())?;
        let shared = top.get("workspace")?.get("dependencies")?.get(name)?;
        (inherit(shared, item)?, destination.top())
    } else {
        (as_entry(item)?, &destination.root)
    };

    Some(relocated(entry, directory, destination))
}

/// Adapts an entry of the manifest in `directory` to the `fuzz` directory.
fn relocated(mut entry: InlineTable, directory: &Path, destination: &Destination) -> InlineTable {
    if let Some(path) = entry.get("path").and_then(Value::as_str) {
        let path = relative(&destination.fuzz(), &real(&directory.join(path)));
        entry.insert("path", path.into());
    }
    entry
}

/// Returns the names of the features and dependencies that the default features enable.
fn enabled_by_default(manifest: &DocumentMut) -> Vec<&str> {
    let mut enabled = Vec::new();
    let mut open = vec!["default"];
    while let Some(text) = open.pop() {
        // `dep:a` and `a/feature` enable `a`, but `a?/feature` does not.
        let text = text.trim_start_matches("dep:");
        let name = text.split_once('/').map_or(text, |(name, _)| name);
        if enabled.contains(&name) {
            continue;
        }
        enabled.push(name);

        let list = manifest.get("features").and_then(|all| all.get(name));
        if let Some(list) = list.and_then(Item::as_array) {
            open.extend(list.iter().filter_map(Value::as_str));
        }
    }
    enabled
}

/// Replaces a manifest's marked entries. The user's own entries take precedence over copies.
fn replace_copies(manifest: &mut DocumentMut, mut entries: Entries) -> Result<(), String> {
    let mut outdated = Vec::new();
    for (platform, parent) in platforms(manifest) {
        for (name, item) in children(parent.get("dependencies")) {
            if is_copy(item) {
                outdated.push((platform.clone(), name.to_owned()));
            } else {
                entries.retain(|(_, other), entry| !is_same_crate(name, item, other, entry));
            }
        }
    }

    // The remaining copies stay in place, so the file changes only if the project has.
    outdated.retain(|key| !entries.contains_key(key));
    for (platform, name) in outdated {
        table_of(manifest, platform.as_deref())?.remove(&name);
    }

    for ((platform, name), entry) in entries {
        insert_copy(table_of(manifest, platform.as_deref())?, &name, entry);
    }
    Ok(())
}

/// Replaces a manifest's marked patches with those of the project's workspace.
fn replace_patches(manifest: &mut DocumentMut, destination: &Destination) -> Result<(), String> {
    let top = manifest_in(destination.top()).unwrap_or_default();

    let mut wanted = BTreeMap::new();
    for (registry, patches) in children(top.get("patch")) {
        for (name, item) in children(Some(patches)) {
            if let Some(mut entry) = as_entry(item) {
                entry.fmt();
                let entry = relocated(entry, destination.top(), destination);
                wanted.insert((registry.to_owned(), name.to_owned()), entry);
            }
        }
    }

    let mut outdated = Vec::new();
    for (registry, patches) in children(manifest.get("patch")) {
        for (name, item) in children(Some(patches)) {
            let key = (registry.to_owned(), name.to_owned());
            if !is_copy(item) {
                wanted.remove(&key);
            } else if !wanted.contains_key(&key) {
                outdated.push(key);
            }
        }
    }

    for (registry, name) in outdated {
        let patches = package::table(manifest, &["patch", &registry])?;
        patches.remove(&name);
        if patches.is_empty() {
            package::table(manifest, &["patch"])?.remove(&registry);
        }
    }
    for ((registry, name), entry) in wanted {
        insert_copy(
            package::table(manifest, &["patch", &registry])?,
            &name,
            entry,
        );
    }
    Ok(())
}

fn insert_copy(table: &mut dyn TableLike, name: &str, mut entry: InlineTable) {
    *entry.decor_mut() = toml_edit::Decor::new(" ", format!(" {MARK}"));
    *table.entry(name).or_insert(Item::None) = Item::Value(entry.into());
}

fn is_copy(item: &Item) -> bool {
    let comment = item.as_value().and_then(|value| value.decor().suffix());
    comment.is_some_and(|comment| comment.as_str().map(str::trim) == Some(MARK))
}

/// Returns whether two entries have the same name or package. Cargo allows only one of them.
fn is_same_crate(name: &str, item: &Item, other_name: &str, other: &InlineTable) -> bool {
    let package = item.get("package").and_then(Item::as_str);
    let other_package = other.get("package").and_then(Value::as_str);
    name == other_name || package.unwrap_or(name) == other_package.unwrap_or(other_name)
}

fn table_of<'m>(
    manifest: &'m mut DocumentMut,
    platform: Option<&str>,
) -> Result<&'m mut dyn TableLike, String> {
    match platform {
        Some(platform) => package::table(manifest, &["target", platform, "dependencies"]),
        None => package::table(manifest, &["dependencies"]),
    }
}

/// Returns the tables that can contain dependency tables: the manifest root and each platform.
fn platforms(manifest: &DocumentMut) -> Vec<(Option<String>, &Item)> {
    let mut parents = vec![(None, manifest.as_item())];
    for (platform, parent) in children(manifest.get("target")) {
        parents.push((Some(platform.to_owned()), parent));
    }
    parents
}

/// Returns the keys and values of a table. Returns nothing for other items.
fn children(item: Option<&Item>) -> impl Iterator<Item = (&str, &Item)> {
    let table = item.and_then(Item::as_table_like);
    table.into_iter().flat_map(|table| table.iter())
}

/// Merges a workspace dependency with a package's entry for it. Returns `None` if either is
/// invalid.
pub fn inherit(shared: &Item, own: &Item) -> Option<InlineTable> {
    let mut entry = as_entry(shared)?;
    for (key, own_value) in as_entry(own)? {
        match (entry.get_mut(&key), own_value) {
            _ if key == "workspace" => {}
            (Some(Value::Array(features)), Value::Array(more)) => {
                features.extend(more);
                features.fmt();
            }
            // A package cannot turn off the default features of a shared entry.
            (_, Value::Boolean(on)) if key == "default-features" && !on.value() => {}
            (_, own_value) => drop(entry.insert(key, own_value)),
        }
    }

    entry.fmt();
    Some(entry)
}

/// Normalises a dependency to an inline table.
fn as_entry(item: &Item) -> Option<InlineTable> {
    if let Some(version) = item.as_str() {
        return Some(InlineTable::from_iter([("version", version)]));
    }

    let mut entry = InlineTable::new();
    for (key, item) in item.as_table_like()?.iter() {
        entry.insert(key, item.as_value()?.clone());
    }
    Some(entry)
}
