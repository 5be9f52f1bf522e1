//! The copy of the library `modelfuzz` that a project keeps in its repository.
//!
//! With the copy, a colleague who clones the project needs neither the program nor its sources.

use toml_edit::{DocumentMut, InlineTable, Item, Table, TableLike, Value, value};

/// The folder of the copy, in the root of the user's workspace.
pub const FOLDER: &str = "third_party/modelfuzz";

/// The paths and texts of the files in the repository of modelfuzz that build.rs selects.
const SOURCES: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/library_sources.rs"));

const README: &str = concat!(
    "# modelfuzz ",
    env!("CARGO_PKG_VERSION"),
    "\n\n\
     `modelfuzz new` copied the library `modelfuzz` to this folder. Commit the folder, so that the\n\
     tests of this project run on every machine.\n\n\
     To update the copy, delete this folder. Then run `modelfuzz new NAME` for one of your targets.\n"
);

/// Returns whether this program contains the sources of the library.
pub fn is_available() -> bool {
    !SOURCES.is_empty()
}

/// Returns the files of the copy, as pairs of path and text.
pub fn files() -> Vec<(String, String)> {
    let (_, workspace) = SOURCES
        .iter()
        .find(|(path, _)| *path == "Cargo.toml")
        .expect("the program contains the sources");
    let workspace: DocumentMut = workspace.parse().expect("cargo has read the manifest");

    let mut files = vec![
        ("README.md".to_owned(), README.to_owned()),
        // The user's rules, such as `coverage`, must not hide source files from git.
        (".gitignore".to_owned(), "!*\n".to_owned()),
        // `cargo fmt --all` also formats dependencies that have a path.
        (
            "rustfmt.toml".to_owned(),
            "disable_all_formatting = true\n".to_owned(),
        ),
    ];
    for &(path, text) in SOURCES {
        if path.ends_with("/Cargo.toml") {
            let manifest = standalone_manifest(text, &workspace["workspace"]);
            files.push((path.to_owned(), manifest));
        } else if path != "Cargo.toml" {
            files.push((path.to_owned(), text.to_owned()));
        }
    }
    files
}

/// Returns the manifest of a crate without references to our workspace, and without tests.
///
/// The copy cannot be a workspace itself, because cargo may count its crates as members of the
/// user's workspace.
fn standalone_manifest(text: &str, workspace: &Item) -> String {
    let mut manifest: DocumentMut = text.parse().expect("cargo has read the manifest");
    for key in ["dev-dependencies", "bench", "test", "lints"] {
        manifest.remove(key);
    }

    let package = manifest["package"].as_table_mut();
    let package = package.expect("a crate has a package");
    package.retain(|key, _| !["readme", "include", "exclude", "publish"].contains(&key));
    for (key, item) in package.iter_mut() {
        if item.get("workspace").is_some() {
            *item = workspace["package"][key.get()].clone();
        }
    }
    package.insert("publish", value(false));

    resolve_dependencies(manifest.as_table_mut(), workspace);
    if let Some(targets) = manifest.get_mut("target").and_then(Item::as_table_mut) {
        for (_, target) in targets.iter_mut() {
            let target = target.as_table_like_mut().expect("a target is a table");
            resolve_dependencies(target, workspace);
        }
    }

    // Cargo shows the warnings of dependencies that have a path, and a new compiler may find some.
    format!(
        "{manifest}\n[lib]\ntest = false\ndoctest = false\n\n\
         [lints.rust]\nwarnings = \"allow\"\n"
    )
}

/// Replaces each `workspace = true` in the dependencies by the entry of the workspace.
fn resolve_dependencies(parent: &mut dyn TableLike, workspace: &Item) {
    for kind in ["dependencies", "build-dependencies"] {
        let Some(dependencies) = parent.get_mut(kind) else {
            continue;
        };

        let mut resolved = Table::new();
        for (name, own) in table(dependencies).iter() {
            let entry = resolve(&workspace["dependencies"][name], table(own));
            resolved.insert(name, value(entry));
        }
        *dependencies = Item::Table(resolved);
    }
}

/// Combines the entry of a dependency in the workspace with its entry in a crate.
fn resolve(shared: &Item, own: &dyn TableLike) -> InlineTable {
    let mut entry = match shared.as_str() {
        Some(version) => InlineTable::from_iter([("version", version)]),
        None => shared
            .as_inline_table()
            .expect("an entry is a table")
            .clone(),
    };

    // The shared path starts at the root of the workspace.
    if let Some(path) = entry.get("path").and_then(Value::as_str) {
        entry.insert("path", path.replace("crates/", "../").into());
    }

    for (key, item) in own.iter() {
        let own_value = item.as_value().expect("a key of a dependency has a value");
        match (entry.get_mut(key), own_value) {
            _ if key == "workspace" => {}
            (Some(Value::Array(features)), Value::Array(more)) => features.extend(more),
            _ => drop(entry.insert(key, own_value.clone())),
        }
    }

    entry.fmt();
    entry
}

fn table(item: &Item) -> &dyn TableLike {
    item.as_table_like()
        .expect("all our dependencies use the workspace")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_manifest_gets_the_values_of_the_workspace() {
        let workspace: DocumentMut = r#"
            package.version = "1.2.3"
            dependencies.near = { version = "1.2.3", path = "crates/near", features = ["a"] }
            dependencies.far = "4"
        "#
        .parse()
        .unwrap();
        let text = r#"
            [package]
            version.workspace = true
            [dependencies]
            near = { workspace = true, features = ["b"], optional = true }
            [target.'cfg(unix)'.dependencies]
            far.workspace = true
            [dev-dependencies]
            missing.workspace = true
        "#;

        let manifest = standalone_manifest(text, workspace.as_item());
        assert!(!manifest.contains("workspace"), "{manifest}");
        for part in [
            r#"version = "1.2.3""#,
            r#"path = "../near", features = ["a","b"], optional = true }"#,
            "[target.'cfg(unix)'.dependencies]\nfar = { version = \"4\" }",
        ] {
            assert!(manifest.contains(part), "{part}: {manifest}");
        }
    }
}
