//! Finds a repository's cluster files, for the workflow that fuzzes servers.

use std::fs;
use std::path::{Path, PathBuf};

use toml_edit::{DocumentMut, Item};

/// Directories that hold build output or third-party code.
const SKIPPED: [&str; 4] = ["node_modules", "target", "third_party", "vendor"];

/// The maximum number of directories between the root and a cluster file.
const MAX_DEPTH: u32 = 6;

/// Returns the sorted paths of the cluster files below a directory. Does not follow symlinks.
pub fn find(root: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    add_files(root, MAX_DEPTH, &mut found);

    found.sort();
    found
}

fn add_files(directory: &Path, depth: u32, found: &mut Vec<PathBuf>) {
    for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
        let name = entry.file_name().to_string_lossy().into_owned();
        let Ok(kind) = entry.file_type() else {
            continue;
        };
        if name.starts_with('.') || SKIPPED.contains(&name.as_str()) {
            continue;
        }

        if kind.is_dir() && depth > 0 {
            add_files(&entry.path(), depth - 1, found);
        } else if kind.is_file() && name.ends_with(".toml") && is_cluster_file(&entry.path()) {
            found.push(entry.path());
        }
    }
}

/// Returns whether a file names the programs of its nodes, or extends another cluster file.
fn is_cluster_file(path: &Path) -> bool {
    let text = fs::read_to_string(path).ok();
    let Some(file) = text.and_then(|text| text.parse::<DocumentMut>().ok()) else {
        return false;
    };

    let base = file.get("extends").and_then(Item::as_str);
    let roles = file.get("roles").and_then(Item::as_table_like);
    let roles = roles
        .into_iter()
        .flat_map(|roles| roles.iter().map(|(_, role)| role));
    let has_program = |table: &Item| {
        table.get("command").is_some_and(Item::is_array)
            || table.get("image").is_some_and(Item::is_str)
    };

    base.is_some_and(|base| base.ends_with(".toml"))
        || roles.chain(file.get("server")).any(has_program)
}
