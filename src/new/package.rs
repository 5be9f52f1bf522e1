//! Edits a project's package, workspace and cargo-fuzz manifests, preserving everything else in
//! them.

use toml_edit::{
    Array, ArrayOfTables, DocumentMut, InlineTable, Item, Table, TableLike, Value, value,
};

use super::crate_files::crate_name;
use super::destination::is_excluded;

/// modelfuzz's own lock file. The fuzz package of a C or Go target starts from these tested versions,
/// and cargo drops the entries it does not need.
pub const LOCK: &str = include_str!("../../Cargo.lock");

/// The packages that compile and run Go programs. They are too slow with assertions.
const GO_RUNTIME: [&str; 5] = [
    "cranelift-codegen",
    "modelfuzz-go",
    "regalloc2",
    "wasmparser",
    "wasmtime",
];

/// The packages that do the work of a search.
const SEARCH: [&str; 10] = [
    "modelfuzz",
    "modelfuzz-bridge",
    "modelfuzz-conformance",
    "modelfuzz-core",
    "modelfuzz-disk",
    "modelfuzz-engine",
    "modelfuzz-history",
    "modelfuzz-simulator",
    "modelfuzz-spec",
    "modelfuzz-tla",
];

/// The library's dependencies that are slow without optimisation. The user's code may share them, and
/// `modelfuzz run` cannot optimise them without compiling the library again.
const SHARED: [&str; 3] = ["memchr", "serde_json", "xxhash-rust"];

/// The parts of the library that do almost no work during a search.
const UNOPTIMISED: [&str; 5] = [
    "modelfuzz-mismatch",
    "modelfuzz-pipeline",
    "modelfuzz-report",
    "modelfuzz-syntax",
    "modelfuzz-test",
];

/// Adds the library as a dev-dependency.
pub fn add_test_dependency(manifest: &mut DocumentMut, library: InlineTable) -> Result<(), String> {
    if !has_package(manifest) {
        return Err("the manifest has no [package]\n\
                    help: run the command in the directory of the package that you want to test"
            .to_owned());
    }

    let is_ordinary_dependency = manifest
        .get("dependencies")
        .is_some_and(|dependencies| dependencies.get("modelfuzz").is_some());
    if !is_ordinary_dependency {
        set_if_missing(manifest, &["dev-dependencies"], "modelfuzz", library)?;
    }
    Ok(())
}

/// Makes `cargo test` run an optimised library, without affecting the user's own code. Pass the
/// workspace manifest if there is one.
pub fn optimize_library_in_tests(manifest: &mut DocumentMut) -> Result<(), String> {
    let packages = ["profile", "dev", "package"];

    // The library never changes, and these would only slow down its build and its search.
    let keys = [
        "debug",
        "debug-assertions",
        "overflow-checks",
        "incremental",
    ];
    let plain = InlineTable::from_iter(keys.map(|key| (key, false)));
    let mut optimised = InlineTable::from_iter([("opt-level", 2)]);
    optimised.extend(plain.clone());

    for package in SEARCH {
        set_if_missing(manifest, &packages, package, optimised.clone())?;
    }
    for package in UNOPTIMISED {
        set_if_missing(manifest, &packages, package, plain.clone())?;
    }

    for package in SHARED {
        optimize_shared(manifest, package)?;
    }
    Ok(())
}

/// Optimises a package that the user's code may also use, so it keeps its assertions.
pub fn optimize_shared(manifest: &mut DocumentMut, package: &str) -> Result<(), String> {
    let mut settings = InlineTable::from_iter([("opt-level", 2)]);
    settings.insert("debug", false.into());
    set_if_missing(manifest, &["profile", "dev", "package"], package, settings).map(drop)
}

/// Declares a test in the manifest if automatic test discovery is off.
pub fn declare_test(manifest: &mut DocumentMut, name: &str) -> Result<(), String> {
    let finds_tests = manifest["package"].get("autotests").and_then(Item::as_bool);
    if finds_tests != Some(false) {
        return Ok(());
    }

    let mut test = Table::new();
    test.insert("name", value(name));
    add_to_list(manifest, "test", test)
}

/// Keeps the packages in a directory out of a workspace.
pub fn exclude(manifest: &mut DocumentMut, directory: &str) -> Result<(), String> {
    if is_excluded(directory, manifest) {
        return Ok(());
    }
    push(manifest, "workspace", "exclude", &[], directory)
}

/// Prepares a cargo-fuzz package for targets. `library` has the `libfuzzer` feature.
pub fn prepare_fuzz_package(
    manifest: &mut DocumentMut,
    library: InlineTable,
) -> Result<(), String> {
    if !has_package(manifest) {
        return Err("the manifest has no [package], but a cargo-fuzz package needs one".to_owned());
    }
    set_if_missing(manifest, &["dependencies"], "modelfuzz", library)?;

    // Cargo ignores profiles in workspace members.
    if manifest.contains_key("workspace") {
        for key in ["debug-assertions", "overflow-checks"] {
            set_if_missing(manifest, &["profile", "release"], key, true)?;
        }
    }
    Ok(())
}

/// Registers a test file as a binary in the cargo-fuzz package.
pub fn add_rust_target(manifest: &mut DocumentMut, name: &str) -> Result<(), String> {
    let path = format!("../tests/{name}/main.rs");
    add_to_list(manifest, "bin", binary(name, &path))
}

/// Adds a target with its own crate: a binary, an optional dependency, and a feature that enables
/// both, so that `modelfuzz run NAME` compiles only this target.
pub fn add_target_crate(manifest: &mut DocumentMut, name: &str) -> Result<(), String> {
    let target = crate_name(name);
    let mut dependency = InlineTable::from_iter([("path", name)]);
    dependency.insert("optional", true.into());
    if !set_if_missing(manifest, &["dependencies"], &target, dependency)? {
        return Err(name_is_taken("dependency", &target));
    }

    let enabled = Array::from_iter([format!("dep:{target}")]);
    if !set_if_missing(manifest, &["features"], name, enabled)? {
        return Err(name_is_taken("feature", name));
    }
    push(manifest, "features", "default", &[], name)?;

    // This makes `cargo test` in `fuzz` run the crate's test.
    if manifest.contains_key("workspace") {
        push(manifest, "workspace", "members", &[], name)?;
        push(manifest, "workspace", "default-members", &["."], name)?;
        optimize_library_in_tests(manifest)?;
    }

    let mut binary = binary(name, &format!("fuzz_targets/{name}.rs"));
    binary.insert("required-features", value(Array::from_iter([name])));
    add_to_list(manifest, "bin", binary)
}

/// Optimises the runtime for Go programs, in both tests and fuzz runs.
pub fn speed_up_go(manifest: &mut DocumentMut) -> Result<(), String> {
    if !manifest.contains_key("workspace") {
        return Ok(());
    }

    let mut settings = InlineTable::from_iter([("debug-assertions", false)]);
    for package in GO_RUNTIME {
        let packages = ["profile", "release", "package"];
        set_if_missing(manifest, &packages, package, settings.clone())?;
    }

    settings.insert("opt-level", 1.into());
    set_if_missing(manifest, &["profile", "dev", "package"], "*", settings)?;
    Ok(())
}

fn has_package(manifest: &DocumentMut) -> bool {
    manifest.get("package").is_some_and(Item::is_table_like)
}

fn name_is_taken(kind: &str, name: &str) -> String {
    format!("the package already has a `{name}` {kind}\nhelp: choose another name for the target")
}

/// Returns a nested table of the manifest. Creates the table if necessary.
pub fn table<'m>(
    manifest: &'m mut DocumentMut,
    path: &[&str],
) -> Result<&'m mut dyn TableLike, String> {
    let mut table: &mut dyn TableLike = manifest.as_table_mut();
    for name in path {
        let mut empty = Table::new();
        empty.set_implicit(true);

        let item = table.entry(name).or_insert(Item::Table(empty));
        table = item
            .as_table_like_mut()
            .ok_or_else(|| format!("expected `{name}` to be a table"))?;
    }
    Ok(table)
}

/// Adds a key to a table. Returns false if the table already has the key.
fn set_if_missing(
    manifest: &mut DocumentMut,
    path: &[&str],
    key: &str,
    new: impl Into<Value>,
) -> Result<bool, String> {
    let table = table(manifest, path)?;
    if table.contains_key(key) {
        return Ok(false);
    }

    table.insert(key, value(new));
    Ok(true)
}

/// Appends a string to an array unless it is already present. A new array starts with `first`.
fn push(
    manifest: &mut DocumentMut,
    parent: &str,
    key: &str,
    first: &[&str],
    text: &str,
) -> Result<(), String> {
    let array = table(manifest, &[parent])?
        .entry(key)
        .or_insert_with(|| value(Array::from_iter(first.iter().copied())))
        .as_array_mut()
        .ok_or_else(|| format!("expected `{parent}.{key}` to be an array"))?;

    if !array.iter().any(|known| known.as_str() == Some(text)) {
        array.push(text);
    }
    Ok(())
}

/// Adds a table to `[[bin]]` or `[[test]]`.
fn add_to_list(manifest: &mut DocumentMut, list: &str, new: Table) -> Result<(), String> {
    let tables = manifest
        .entry(list)
        .or_insert_with(|| Item::ArrayOfTables(ArrayOfTables::new()))
        .as_array_of_tables_mut()
        .ok_or_else(|| format!("expected `{list}` to be an array of tables"))?;

    let name = new["name"].as_str().expect("the table has a name");
    let has_name = |known: &Table| known.get("name").and_then(Item::as_str) == Some(name);
    let path = |table: &Table| table.get("path").and_then(Item::as_str).map(str::to_owned);
    let known = tables.iter().find(|known| has_name(known));
    match known.map(path) {
        None => tables.push(new),
        // The user has deleted the target's directory, to generate it afresh.
        Some(known) if known == path(&new) => {}
        Some(_) => return Err(name_is_taken("target", name)),
    }
    Ok(())
}

/// Returns a `[[bin]]` table with the same keys that cargo-fuzz writes.
fn binary(name: &str, path: &str) -> Table {
    let mut binary = Table::new();
    binary.insert("name", value(name));
    binary.insert("path", value(path));
    for key in ["test", "doc", "bench"] {
        binary.insert(key, value(false));
    }
    binary
}
