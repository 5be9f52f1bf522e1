//! Gives the cargo-fuzz package the versions in the project's lock file.

use modelfuzz_runner::CommandError;
use toml_edit::{ArrayOfTables, DocumentMut, Item, Table};

use super::changes::Changes;
use super::destination::Destination;

/// Copies the project's locked packages to `fuzz/Cargo.lock`, unless it already has them all. Packages
/// that only the cargo-fuzz package uses keep their versions.
///
/// # Errors
///
/// Returns an error if `fuzz/Cargo.lock` is unreadable or invalid.
pub fn update(destination: &Destination, changes: &mut Changes) -> Result<(), CommandError> {
    // Without a lock file, cargo selects the newest versions for both packages.
    let Some(project) = changes.manifest(&destination.top().join("Cargo.lock")) else {
        return Ok(());
    };

    let path = destination.fuzz().join("Cargo.lock");
    changes.edit_manifest(path, &project.to_string(), |fuzz| {
        if let Some(merged) = merged(&project, fuzz) {
            *fuzz = merged;
        }
        Ok(())
    })
}

/// Returns the new lock file of the cargo-fuzz package, or `None` if it is up to date.
fn merged(project: &DocumentMut, fuzz: &DocumentMut) -> Option<DocumentMut> {
    let (wanted, known) = (packages(project), packages(fuzz));
    let has_equal = |list: &[&Table], package: &Table, keys: &[&str]| {
        let is_equal = |other: &&Table| {
            keys.iter()
                .all(|key| text(other, key) == text(package, key))
        };
        list.iter().any(is_equal)
    };

    let identity = ["name", "version", "source"];
    if wanted.iter().all(|it| has_equal(&known, it, &identity)) {
        return None;
    }

    let mut own = known;
    own.retain(|package| !has_equal(&wanted, package, &["name"]));

    // Cargo sorts the file and repairs its references during the next build.
    let mut all = ArrayOfTables::new();
    for package in wanted.into_iter().chain(own) {
        all.push(Table::from_iter(package.clone()));
    }

    let mut merged = project.clone();
    merged.insert("package", Item::ArrayOfTables(all));
    Some(merged)
}

fn packages(lock_file: &DocumentMut) -> Vec<&Table> {
    let packages = lock_file.get("package").and_then(Item::as_array_of_tables);
    packages.into_iter().flatten().collect()
}

fn text<'a>(package: &'a Table, key: &str) -> Option<&'a str> {
    package.get(key)?.as_str()
}
