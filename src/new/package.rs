//! The cargo-fuzz package in the folder `fuzz` of a project: its manifest and its binaries.

use toml_edit::{Array, ArrayOfTables, DocumentMut, Item, Table, TableLike, value};

use super::crate_files::{Place, crate_name, fill};
use super::names::type_name;

/// The lock file of modelfuzz. New packages start with these versions, because modelfuzz is tested
/// with them. Cargo removes the entries that a package does not need.
pub const LOCK: &str = include_str!("../../Cargo.lock");

/// The crate that connects a target to libFuzzer.
const LIBFUZZER: &str = "modelfuzz-libfuzzer";

/// Returns the source of a fuzz target's binary.
pub fn binary_source(name: &str) -> String {
    format!(
        "//! The binary of the fuzz target `{name}`.\n\n\
         fn main() -> std::process::ExitCode {{\n    modelfuzz_libfuzzer::run(&{}::{})\n}}\n",
        crate_name(name),
        type_name(name)
    )
}

/// Returns the manifest of a new package without targets.
pub fn manifest(project: &str) -> String {
    fill(
        include_str!("templates/package.toml.txt"),
        &[("project", project.to_owned())],
    )
}

/// Returns whether a folder is a member of the workspace that a manifest in the parent folder
/// defines.
pub fn is_member(folder: &str, manifest: &str) -> bool {
    // Cargo will report an invalid manifest itself.
    let Ok(document) = manifest.parse::<DocumentMut>() else {
        return false;
    };
    if workspace_paths(&document, "exclude").contains(&folder) {
        return false;
    }

    workspace_paths(&document, "members")
        .iter()
        .any(|pattern| matches_pattern(folder, pattern))
}

/// Returns the paths in an array of the table `workspace`.
fn workspace_paths<'d>(document: &'d DocumentMut, key: &str) -> Vec<&'d str> {
    let item = document.get("workspace").and_then(|table| table.get(key));
    let Some(paths) = item.and_then(Item::as_array) else {
        return Vec::new();
    };

    paths
        .iter()
        .filter_map(|path| path.as_str())
        .map(|path| path.trim_start_matches("./").trim_end_matches('/'))
        .collect()
}

/// Compares a name with a pattern that has at most one `*`.
fn matches_pattern(name: &str, pattern: &str) -> bool {
    match pattern.split_once('*') {
        Some((start, end)) => name.starts_with(start) && name[start.len()..].ends_with(end),
        None => name == pattern,
    }
}

/// Adds a target to the manifest of a package: a binary, an optional dependency on the target's
/// crate, and a feature that enables both. The rest of the manifest does not change.
///
/// # Errors
///
/// Returns an error if the manifest is invalid or already has a dependency, a feature or a binary
/// with this name.
pub(super) fn add_target(manifest: &str, name: &str, place: &Place) -> Result<String, String> {
    let mut document: DocumentMut = manifest
        .parse()
        .map_err(|error| format!("invalid TOML: {error}"))?;
    if !document.get("package").is_some_and(Item::is_table_like) {
        return Err("the manifest has no [package], but a cargo-fuzz package needs one".to_owned());
    }

    let target = crate_name(name);
    let dependencies = table(&mut document, "dependencies")?;
    if dependencies.contains_key(&target) {
        return Err(name_is_taken("dependency", &target));
    }
    if !dependencies.contains_key(LIBFUZZER) {
        dependencies.insert(LIBFUZZER, inline_table(&place.source.entry("libfuzzer")));
    }
    let entries = format!("path = {}, optional = true", value(name));
    dependencies.insert(&target, inline_table(&entries));

    let features = table(&mut document, "features")?;
    if features.contains_key(name) {
        return Err(name_is_taken("feature", name));
    }
    features.insert(name, value(Array::from_iter([format!("dep:{target}")])));
    add_default_feature(&mut document, name)?;

    let binaries = document
        .entry("bin")
        .or_insert_with(|| Item::ArrayOfTables(ArrayOfTables::new()));
    let binaries = binaries
        .as_array_of_tables_mut()
        .ok_or("expected `bin` to be an array of tables")?;
    if binaries
        .iter()
        .any(|binary| binary.get("name").and_then(Item::as_str) == Some(name))
    {
        return Err(name_is_taken("binary", name));
    }
    binaries.push(binary(name));

    Ok(with_line_ends_of(manifest, document.to_string()))
}

fn name_is_taken(kind: &str, name: &str) -> String {
    format!("the package already has the {kind} `{name}`\nhelp: choose another name for the target")
}

/// Returns a table of the manifest. Creates the table if necessary.
fn table<'a>(document: &'a mut DocumentMut, name: &str) -> Result<&'a mut dyn TableLike, String> {
    let item = document
        .entry(name)
        .or_insert_with(|| Item::Table(Table::new()));
    item.as_table_like_mut()
        .ok_or_else(|| format!("expected `{name}` to be a table"))
}

fn add_default_feature(document: &mut DocumentMut, name: &str) -> Result<(), String> {
    let default = table(document, "features")?
        .entry("default")
        .or_insert_with(|| value(Array::new()));
    let default = default
        .as_array_mut()
        .ok_or("expected the feature `default` to be an array")?;

    if !default.iter().any(|feature| feature.as_str() == Some(name)) {
        default.push(name);
    }
    Ok(())
}

/// Returns the table of a binary, with the same keys as cargo-fuzz writes.
fn binary(name: &str) -> Table {
    let mut binary = Table::new();
    binary.insert("name", value(name));
    binary.insert("path", value(format!("fuzz_targets/{name}.rs")));
    binary.insert("required-features", value(Array::from_iter([name])));
    for key in ["test", "doc", "bench"] {
        binary.insert(key, value(false));
    }
    binary
}

/// Converts entries such as `path = "lock"` to an inline table.
fn inline_table(entries: &str) -> Item {
    let table = format!("{{ {entries} }}");
    Item::Value(table.parse().expect("the entries are valid TOML"))
}

/// Ends the lines of a text with CR LF if all lines of the old text do.
fn with_line_ends_of(old: &str, text: String) -> String {
    let returns = old.matches("\r\n").count();
    if returns > 0 && returns == old.matches('\n').count() {
        // The text may have both kinds of line end, and no line must get a second CR.
        text.replace("\r\n", "\n").replace('\n', "\r\n")
    } else {
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::new::crate_files::Source;

    fn place() -> Place {
        Place {
            spec: Vec::new(),
            source: Source::Version("0.1".to_owned()),
        }
    }

    #[test]
    fn a_target_is_added_to_a_new_package() {
        let text = add_target(&manifest("shop"), "lock", &place()).unwrap();
        assert!(
            text.starts_with("[package]\nname = \"shop-fuzz\"\n"),
            "{text}"
        );
        assert!(
            text.contains(
                "modelfuzz-libfuzzer = { version = \"0.1\" }\n\
                 lock_target = { path = \"lock\", optional = true }\n"
            ),
            "{text}"
        );

        let binary = "[[bin]]\nname = \"lock\"\npath = \"fuzz_targets/lock.rs\"\n\
                      required-features = [\"lock\"]\ntest = false\n";
        assert!(text.contains(binary), "{text}");
        assert!(text.contains("\ndefault = [\"lock\"]\n"), "{text}");
        assert!(text.contains("\nlock = [\"dep:lock_target\"]\n"), "{text}");

        let again = add_target(&text, "lock", &place()).unwrap_err();
        assert_eq!(
            again,
            "the package already has the dependency `lock_target`\n\
             help: choose another name for the target"
        );
    }

    #[test]
    fn the_rest_of_the_manifest_does_not_change() {
        let before = "# mine\n[package]\nname = \"x\" # so\n\n\
                      [dependencies]\na = \"1\"\nmodelfuzz-libfuzzer.workspace = true\n\n\
                      [[bin]]\nname = \"b\"\n";
        let after = add_target(before, "lock", &place()).unwrap();
        for line in before.lines() {
            assert!(after.contains(line), "{line}: {after}");
        }
        assert_eq!(after.matches("modelfuzz-libfuzzer").count(), 1);

        let ends = add_target("[package]\r\nname = \"x\"\r\n", "lock", &place()).unwrap();
        assert_eq!(
            ends.matches('\n').count(),
            ends.matches("\r\n").count(),
            "{ends}"
        );

        let taken = add_target(before, "b", &place()).unwrap_err();
        assert!(
            taken.starts_with("the package already has the binary `b`\n"),
            "{taken}"
        );

        let taken = add_target(
            "[package]\nname = \"x\"\n[features]\nb = []\n",
            "b",
            &place(),
        )
        .unwrap_err();
        assert!(
            taken.starts_with("the package already has the feature `b`\n"),
            "{taken}"
        );
    }

    #[test]
    fn existing_default_features_stay() {
        let before = "[package]\nname = \"x\"\n\n[features]\ndefault = [\"mine\"]\nmine = []\n";
        let text = add_target(before, "lock", &place()).unwrap();
        assert!(
            text.contains("\ndefault = [\"mine\", \"lock\"]\n"),
            "{text}"
        );
    }

    #[test]
    fn members_of_a_workspace_may_be_patterns() {
        let includes = |workspace: &str| is_member("fuzz", &format!("[workspace]\n{workspace}\n"));
        for members in [
            "members = [\"*\"]",
            "members = [\"a\", \"./f*/\"]",
            "members = [\"fuzz\"]",
        ] {
            assert!(includes(members), "{members}");
        }

        for others in [
            "members = [\"crates/*\", \"*z9\"]",
            "members = [\"*\"]\nexclude = [\"fuzz\"]",
            "",
        ] {
            assert!(!includes(others), "{others}");
        }
        assert!(!is_member("fuzz", "[package]\nname = \"x\""));
    }

    #[test]
    fn invalid_manifests_are_rejected() {
        let error = |text: &str| add_target(text, "lock", &place()).unwrap_err();
        assert!(error("[package").starts_with("invalid TOML: "));
        assert!(error("[workspace]\nmembers = []\n").starts_with("the manifest has no [package]"));
        assert_eq!(
            error("dependencies = 3\n[package]\nname = \"x\"\n"),
            "expected `dependencies` to be a table"
        );
    }
}
