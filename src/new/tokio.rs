//! The build settings of a project that uses tokio.

use std::path::PathBuf;

use modelfuzz_runner::CommandError;
use toml_edit::{Array, DocumentMut, value};

use super::changes::{Changes, exists};
use super::destination::Destination;
use super::package::{optimize_shared, table};

const FLAG: &str = "--cfg=tokio_unstable";

/// Returns the Cargo configuration file that applies to the whole project.
pub fn config_path(destination: &Destination) -> PathBuf {
    // Cargo prefers the older name.
    let older = destination.top().join(".cargo/config");
    if exists(&older) {
        older
    } else {
        older.with_extension("toml")
    }
}

/// If the tests can import tokio, optimises it and enables the hooks with which schedules switch spawned tasks.
pub fn configure(destination: &Destination, changes: &mut Changes) -> Result<(), CommandError> {
    // The fuzz package has a copy of each dependency, wherever the project declares it.
    let fuzz = changes.manifest(&destination.fuzz().join("Cargo.toml"));
    if fuzz.is_some_and(|fuzz| {
        fuzz.get("dependencies")
            .is_some_and(|all| all.get("tokio").is_some())
    }) {
        changes.edit_manifest(config_path(destination), "", add_flag)?;

        let top = destination.top().join("Cargo.toml");
        changes.edit_manifest(top, "", |manifest| optimize_shared(manifest, "tokio"))?;
    }
    Ok(())
}

fn add_flag(config: &mut DocumentMut) -> Result<(), String> {
    let flags = table(config, &["build"])?.entry("rustflags");
    let flags = flags.or_insert_with(|| value(Array::new()));
    let has_flag = |text: &str| text.split([' ', '=']).any(|word| word == "tokio_unstable");

    if let Some(text) = flags.as_str() {
        if !has_flag(text) {
            *flags = value(format!("{text} {FLAG}"));
        }
        return Ok(());
    }

    let list = flags.as_array_mut();
    let list = list.ok_or("expected `build.rustflags` to be a string or an array")?;
    if !list.iter().filter_map(|flag| flag.as_str()).any(has_flag) {
        list.push(FLAG);
    }
    Ok(())
}
