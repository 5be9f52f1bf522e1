//! The crate for a C or Go target. These need a build script, so they cannot be tests in the user's
//! package.

use toml_edit::InlineTable;

use super::outline::Outline;
use super::target_files::NO_CRASHES;
use super::template::fill;

/// The parts of the crate that depend on the language.
#[derive(Default)]
pub struct Language {
    /// The end of the manifest.
    pub build_dependencies: &'static str,
    /// The imports of `src/lib.rs`.
    pub imports: &'static str,
    /// The type that the `load` function returns.
    pub code_type: &'static str,
    /// The `load` function, which loads the node implementation.
    pub load: &'static str,
    /// Whether the nodes have clocks.
    pub has_runtime: bool,
    /// The rows in the README's file table.
    pub file_rows: String,
    /// The README's instructions for connecting the system.
    pub connect: String,
    /// The README's instructions for reporting an event.
    pub report: &'static str,
}

/// Completes a language's build script with the functions that embed the API spec.
pub fn build_script(start: &str) -> String {
    start.to_owned() + include_str!("templates/api_files.rs.txt")
}

/// Returns the name of a target's crate.
pub fn crate_name(name: &str) -> String {
    format!("{name}_target")
}

/// Returns the source of the target's binary.
pub fn binary_source(name: &str) -> String {
    format!(
        "//! The `{name}` fuzz target binary.\n\nmodelfuzz::fuzz_target!({}::simulation());\n",
        crate_name(name)
    )
}

/// Returns the files common to all languages, as `(path, contents)` pairs.
pub fn files(
    outline: &Outline,
    name: &str,
    library: &InlineTable,
    language: &Language,
) -> Vec<(String, String)> {
    let values = [
        ("crate", crate_name(name)),
        ("library", library.to_string()),
        ("build", language.build_dependencies.to_owned()),
    ];
    let manifest = fill(include_str!("templates/manifest.toml.txt"), &values);

    vec![
        ("Cargo.toml".to_owned(), manifest),
        ("README.md".to_owned(), readme(outline, name, language)),
        ("src/lib.rs".to_owned(), target(outline, name, language)),
    ]
}

fn readme(outline: &Outline, name: &str, language: &Language) -> String {
    let mut crashes = "";
    if !outline.has_crash {
        crashes = "\n   The spec has no `Crash` action, so nodes never crash.\n   \
                   The end of the mapping module explains how to enable crashes.\n";
    }

    let values = [
        ("name", name.to_owned()),
        ("crate", crate_name(name)),
        ("spec", outline.module.clone()),
        ("module", outline.mapping_module.clone()),
        ("crashes", crashes.to_owned()),
        ("files", language.file_rows.clone()),
        ("connect", language.connect.clone()),
        ("report", language.report.to_owned()),
    ];
    fill(include_str!("templates/readme.md.txt"), &values)
}

/// The lines of `src/lib.rs` for a language whose nodes have no clock by default.
const NO_CLOCK: &str =
    "    // The nodes have no clock. Remove this line if your system accepts ticks.
    let simulation = simulation.unused(&[modelfuzz::ChoiceKind::Tick]);
";

/// Returns `src/lib.rs`, which defines the simulation.
fn target(outline: &Outline, name: &str, language: &Language) -> String {
    let crashes = if outline.has_crash { "" } else { NO_CRASHES };
    let unused = if language.has_runtime { "" } else { NO_CLOCK };

    let values = [
        ("name", name.to_owned()),
        ("type", language.code_type.to_owned()),
        ("crashes", crashes.to_owned()),
        ("sizes", outline.sizes().to_owned()),
        ("unused", unused.to_owned()),
        ("imports", language.imports.to_owned()),
        ("load", language.load.to_owned()),
    ];
    fill(include_str!("templates/target.rs.txt"), &values)
}
