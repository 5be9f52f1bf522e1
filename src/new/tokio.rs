//! The build settings of a project that uses tokio.
//!
//! Cargo merges the configuration files of all parent directories and of the user, and takes its flags
//! from only one of several sources. We therefore ask Cargo what a change would do before we make it.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use modelfuzz_runner::CommandError;
use toml_edit::{Array, DocumentMut, value};

use super::changes::{Changes, exists};
use super::destination::Destination;
use super::package::{optimize_shared, table};

const FLAG: &str = "--cfg=tokio_unstable";

/// The variables that replace the flags of all configuration files.
const OVERRIDES: [&str; 2] = ["RUSTFLAGS", "CARGO_ENCODED_RUSTFLAGS"];

const PROBE_MANIFEST: &str =
    "[package]\nname = 'probe'\nedition = '2021'\n[lib]\npath = 'lib.rs'\n[workspace]\n";

/// A library that never compiles, and whose error is the answer.
const PROBE: &str = r#"#[cfg(tokio_unstable)] compile_error!("the flag is set");
#[cfg(not(tokio_unstable))] compile_error!("the flag is missing");
"#;

/// If the tests can import tokio, optimises it and enables the hooks with which schedules switch
/// spawned tasks. Returns a note or a warning about these hooks.
pub fn configure(
    destination: &Destination,
    changes: &mut Changes,
) -> Result<Option<String>, CommandError> {
    // The fuzz package has a copy of each dependency, wherever the project declares it.
    let fuzz = changes.manifest(&destination.fuzz().join("Cargo.toml"));
    let dependencies = fuzz.as_ref().and_then(|fuzz| fuzz.get("dependencies"));
    if dependencies.is_none_or(|all| all.get("tokio").is_none()) {
        return Ok(None);
    }

    let top = destination.top().join("Cargo.toml");
    changes.edit_manifest(top, "", |manifest| optimize_shared(manifest, "tokio"))?;
    enable_hooks(destination, changes)
}

fn enable_hooks(
    destination: &Destination,
    changes: &mut Changes,
) -> Result<Option<String>, CommandError> {
    let warning = |reason: &str, place: &str| {
        Ok(Some(format!(
            "warning: schedules cannot preempt tasks without `{FLAG}`, and {reason}\n\
             help: add the flag to {place}"
        )))
    };
    let ask = |setting: Option<&str>, ignored| has_flag(&destination.root, setting, ignored);

    let path = config_path(destination);
    let setting = match ask(None, &OVERRIDES) {
        Ok(true) => None,
        _ => Some(setting(changes.manifest(&path))),
    };

    if let Some(setting) = &setting {
        match ask(Some(setting), &OVERRIDES) {
            Ok(true) => changes.edit_manifest(path, "", add_flag)?,
            Ok(false) => {
                let reason = "Cargo would ignore it in `build.rustflags`";
                return warning(
                    reason,
                    "`rustflags` in the `[target]` section of your Cargo configuration",
                );
            }
            Err(error) => {
                let reason =
                    format!("Cargo fails if the project adds it to `build.rustflags`:\n{error}");
                return warning(
                    &reason,
                    "the `rustflags` that your Cargo configuration already has",
                );
            }
        }
    }

    if ask(setting.as_deref(), &[]) == Ok(false) {
        let reason = "your environment overrides the flags in Cargo's configuration";
        return warning(reason, "RUSTFLAGS, or unset that variable");
    }
    Ok(setting.map(|_| {
        "note: `build.rustflags` now enables `tokio_unstable`, so that schedules can switch tasks; \
         cargo-fuzz needs that flag in RUSTFLAGS"
            .to_owned()
    }))
}

/// Returns the Cargo configuration file that applies to the whole project.
fn config_path(destination: &Destination) -> PathBuf {
    // Cargo prefers the older name.
    let older = destination.top().join(".cargo/config");
    if exists(&older) {
        older
    } else {
        older.with_extension("toml")
    }
}

/// Returns the `--config` setting that has the same effect as [`add_flag`]. Cargo joins arrays, but
/// replaces strings.
fn setting(config: Option<DocumentMut>) -> String {
    let flags = config
        .as_ref()
        .and_then(|it| it.get("build")?.get("rustflags")?.as_str());
    match flags {
        Some(text) => format!("build.rustflags={}", value(format!("{text} {FLAG}"))),
        None => format!("build.rustflags=['{FLAG}']"),
    }
}

fn add_flag(config: &mut DocumentMut) -> Result<(), String> {
    let flags = table(config, &["build"])?.entry("rustflags");
    let flags = flags.or_insert_with(|| value(Array::new()));

    if let Some(text) = flags.as_str() {
        *flags = value(format!("{text} {FLAG}"));
        return Ok(());
    }

    let list = flags.as_array_mut();
    let list = list.ok_or("expected `build.rustflags` to be a string or an array")?;
    list.push(FLAG);
    Ok(())
}

/// Asks Cargo whether a build in this directory gets the flag, given an additional setting and
/// without the `ignored` environment variables.
///
/// # Errors
///
/// Returns Cargo's output if it does not get as far as the code.
fn has_flag(directory: &Path, setting: Option<&str>, ignored: &[&str]) -> Result<bool, String> {
    let run = || {
        let package = tempfile::tempdir()?;
        let (manifest, target) = (
            package.path().join("Cargo.toml"),
            package.path().join("target"),
        );
        fs::write(&manifest, PROBE_MANIFEST)?;
        fs::write(package.path().join("lib.rs"), PROBE)?;

        // Cargo looks for its configuration in the current directory, wherever the package is.
        let mut cargo = Command::new("cargo");
        cargo.current_dir(directory);
        cargo.args([
            "check",
            "--quiet",
            "--offline",
            "--color=never",
            "--message-format=short",
        ]);
        cargo.arg("--manifest-path").arg(manifest);
        cargo.args(setting.map(|setting| format!("--config={setting}")));
        cargo
            .env("CARGO_TARGET_DIR", &target)
            .env("CARGO_BUILD_BUILD_DIR", &target);
        for variable in ignored {
            cargo.env_remove(variable);
        }
        cargo.output()
    };

    let output = run().map_err(|error| format!("  could not run `cargo`: {error}"))?;
    let text = String::from_utf8_lossy(&output.stderr);
    if text.contains("the flag is set") {
        Ok(true)
    } else if text.contains("the flag is missing") {
        Ok(false)
    } else {
        let lines = text.lines().filter(|line| !line.is_empty());
        Err(Vec::from_iter(lines.map(|line| format!("  {line}"))).join("\n"))
    }
}
