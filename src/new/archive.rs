//! Vendors the `modelfuzz` crate as an archive, for projects that cannot fetch it from a remote.
//!
//! Cargo reads packaged crates only from a registry, and a local registry needs an entry in
//! `.cargo/config.toml`, which cargo ignores when run from another directory. Each crate is
//! therefore a path dependency whose directory contains only a manifest, and a shared build script
//! unpacks the sources.

use std::collections::BTreeMap;

use toml_edit::{DocumentMut, InlineTable, Item, Table, value};

use super::dependencies;
use super::source::LIBRARY;
use super::template::fill;

/// The archive directory, relative to the user's workspace root.
pub const DIRECTORY: &str = "third_party/modelfuzz";

/// The paths and contents of the source files that build.rs embeds.
const SOURCES: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/library_sources.rs"));

/// The crate that every build script depends on.
const INSTRUMENTATION: &str = "crates/fuzzer/instrumentation";

/// Keeps a vendored file out of the user's compiler warnings and `cargo fmt --all`.
const VENDORED_ATTRIBUTES: &str = "#![allow(warnings)]\n#![cfg_attr(rustfmt, rustfmt::skip)]\n\n";

/// Returns whether the CLI contains the library sources.
pub fn is_available() -> bool {
    !SOURCES.is_empty()
}

/// Returns the files of [`DIRECTORY`], as `(path, contents)` pairs.
pub fn files() -> Vec<(String, String)> {
    let manifests = manifests();

    let mut packed = Vec::new();
    for &(path, text) in SOURCES {
        let is_in = |directory: &String| path.starts_with(&format!("{directory}/src/"));
        if path.starts_with("LICENSE") || manifests.keys().any(is_in) {
            packed.push((path, text));
        }
    }

    let version = [("version", env!("CARGO_PKG_VERSION").to_owned())];
    let readme = fill(include_str!("templates/archive/readme.md.txt"), &version);
    let root = include_str!("templates/archive/lib.rs.txt");
    let unpack = include_str!("templates/archive/build.rs.txt");
    let mut files = vec![
        ("README.md".to_owned(), readme),
        // The user's ignore rules, such as `*.tar`, must not hide these files from git.
        (".gitignore".to_owned(), "!*\n".to_owned()),
        ("sources.tar".to_owned(), tar(&packed)),
        ("lib.rs".to_owned(), root.to_owned()),
        ("build.rs".to_owned(), unpack.to_owned()),
    ];

    for (directory, mut manifest) in manifests {
        // The build script itself uses this crate, so it cannot unpack it.
        if directory == INSTRUMENTATION {
            for name in ["build.rs", "src/lib.rs"] {
                let path = format!("{directory}/{name}");
                let text = source(&path).expect("the CLI embeds the sources");
                files.push((path, format!("{VENDORED_ATTRIBUTES}{text}")));
            }
            files.push((format!("{directory}/Cargo.toml"), manifest.to_string()));
            continue;
        }

        manifest["package"]["build"] = value("../../../build.rs");
        let dependency = InlineTable::from_iter([("path", format!("../../../{INSTRUMENTATION}"))]);
        manifest["build-dependencies"]["modelfuzz-instrumentation"] = value(dependency);

        let library = "[lib]\npath = \"../../../lib.rs\"\ntest = false\ndoctest = false\n";
        let text = format!("{manifest}\n{library}");
        files.push((format!("{directory}/Cargo.toml"), text));
    }
    files
}

fn source(path: &str) -> Option<&'static str> {
    let file = SOURCES.iter().find(|(known, _)| *known == path);
    file.map(|(_, text)| *text)
}

/// Returns the directories and the manifests of the library, and of all our crates that it depends on.
fn manifests() -> BTreeMap<String, DocumentMut> {
    let read = |path: &str| -> DocumentMut {
        let text = source(path).expect("the CLI embeds the sources");
        text.parse().expect("cargo has read the manifest")
    };
    let workspace = read("Cargo.toml");

    let mut manifests = BTreeMap::new();
    let mut needed = vec![LIBRARY.to_owned()];
    while let Some(directory) = needed.pop() {
        if manifests.contains_key(&directory) {
            continue;
        }

        let mut manifest = read(&format!("{directory}/Cargo.toml"));
        needed.extend(make_standalone(&mut manifest, &workspace["workspace"]));
        manifests.insert(directory, manifest);
    }
    manifests
}

/// Strips tests and workspace references from a crate's manifest. Returns the directories of the
/// modelfuzz crates it depends on.
///
/// The crates cannot be a workspace themselves, because cargo may count them as members of the
/// user's workspace.
fn make_standalone(manifest: &mut DocumentMut, workspace: &Item) -> Vec<String> {
    for key in ["lib", "bench", "example", "test", "lints"] {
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

    let mut directories = resolve_dependencies(manifest.as_item_mut(), workspace);
    if let Some(platforms) = manifest.get_mut("target").and_then(Item::as_table_mut) {
        for (_, platform) in platforms.iter_mut() {
            directories.extend(resolve_dependencies(platform, workspace));
        }
    }
    directories
}

/// Replaces every `workspace = true` dependency with the workspace's entry. Returns the directories
/// of our own crates.
fn resolve_dependencies(parent: &mut Item, workspace: &Item) -> Vec<String> {
    let parent = parent.as_table_mut().expect("cargo has read the manifest");
    parent.remove("dev-dependencies");

    let mut directories = Vec::new();
    for kind in ["dependencies", "build-dependencies"] {
        let Some(table) = parent.get_mut(kind).and_then(Item::as_table_mut) else {
            continue;
        };

        let mut resolved = Table::new();
        for (name, own) in table.iter() {
            let shared = &workspace["dependencies"][name];
            let mut entry = dependencies::inherit(shared, own).expect("cargo has read the entry");

            // The shared path is relative to the workspace root.
            if let Some(directory) = shared.get("path").and_then(Item::as_str) {
                entry.insert("path", format!("../../../{directory}").into());
                directories.push(directory.to_owned());
            }
            resolved.insert(name, value(entry));
        }
        *table = resolved;
    }
    directories
}

/// Builds a tar file without timestamps or owners, so that it depends only on the sources.
fn tar(files: &[(&str, &str)]) -> String {
    let mut archive = tar::Builder::new(Vec::new());
    for (path, text) in files {
        // The build script unpacks this simplest format itself, so that users need not compile `tar`.
        let mut header = tar::Header::new_old();
        header.set_path(path).expect("our paths are short");
        header.set_mode(0o644);
        header.set_size(text.len() as u64);
        header.set_cksum();

        let appended = archive.append(&header, text.as_bytes());
        appended.expect("a vector is writable");
    }

    let bytes = archive.into_inner().expect("a vector is writable");
    String::from_utf8(bytes).expect("the headers are ASCII")
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::process::Command;

    use super::*;

    #[test]
    fn a_manifest_gets_the_values_of_the_workspace() {
        let workspace: DocumentMut = r#"
            package.version = "1.2.3"
            dependencies.near = { version = "1.2.3", path = "crates/tla/near", features = ["a"] }
            dependencies.far = "4"
        "#
        .parse()
        .unwrap();
        let mut manifest: DocumentMut = r#"
            [package]
            version.workspace = true
            [dependencies]
            near = { workspace = true, features = ["b"], optional = true }
            [target.'cfg(unix)'.dependencies]
            far.workspace = true
            [dev-dependencies]
            missing.workspace = true
            [[example]]
            name = "missing"
        "#
        .parse()
        .unwrap();

        let directories = make_standalone(&mut manifest, workspace.as_item());
        assert_eq!(directories, ["crates/tla/near"]);

        let manifest = manifest.to_string();
        assert!(!manifest.contains("workspace"), "{manifest}");
        assert!(!manifest.contains("missing"), "{manifest}");
        for part in [
            r#"version = "1.2.3""#,
            r#"path = "../../../crates/tla/near", features = ["a", "b"], optional = true }"#,
            "[target.'cfg(unix)'.dependencies]\nfar = { version = \"4\" }",
        ] {
            assert!(manifest.contains(part), "{part}: {manifest}");
        }
    }

    #[test]
    fn the_library_has_at_most_24_files() {
        let paths: Vec<String> = files().into_iter().map(|(path, _)| path).collect();
        assert!(paths.len() <= 27, "{paths:?}");
    }

    /// The shared build script replaces the crates' own, so those must do nothing else.
    #[test]
    fn all_build_scripts_are_alike() {
        let expected = source(&format!("{LIBRARY}/build.rs")).unwrap();

        // The assertion crate's script is empty, and only permits a `links` key. The disk's also serves the loader,
        // which is not vendored. The instrumentation crate keeps its own.
        let exceptions = [
            "crates/fuzzer/assert",
            "crates/fuzzer/disk",
            INSTRUMENTATION,
        ];
        for directory in manifests()
            .keys()
            .filter(|name| !exceptions.contains(&name.as_str()))
        {
            if let Some(script) = source(&format!("{directory}/build.rs")) {
                assert_eq!(script, expected, "{directory}");
            }
        }
    }

    /// `include!` rejects crate-level attributes.
    #[test]
    fn the_root_of_each_crate_can_be_included() {
        for directory in manifests().keys() {
            let root = source(&format!("{directory}/src/lib.rs")).unwrap();
            assert!(!root.contains("\n#!["), "{directory}");
        }
    }

    #[test]
    fn tar_can_unpack_the_archive() {
        let directory = tempfile::tempdir().unwrap();
        let full_block = "x".repeat(512);
        let files = [("a/b.rs", "größe"), ("c", &full_block), ("d", "")];
        fs::write(directory.path().join("files.tar"), tar(&files)).unwrap();

        let mut command = Command::new("tar");
        command.args(["-xf", "files.tar"]).current_dir(&directory);
        let Ok(output) = command.output() else {
            return modelfuzz_testkit::skip_optional("tar is not installed");
        };
        assert!(output.status.success(), "{output:?}");

        for (path, text) in files {
            assert_eq!(
                fs::read_to_string(directory.path().join(path)).unwrap(),
                text
            );
        }
    }
}
