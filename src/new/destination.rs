//! Finds the project to add a target to, and reads its manifests.

use std::fs;
use std::path::{Path, PathBuf};

use toml_edit::{DocumentMut, Item};

use super::paths::{real, relative};
use super::source::Source;
use crate::project::nearest_with;

/// The project to add the target to, which may not have a manifest yet.
#[derive(Clone, Debug)]
pub struct Destination {
    /// The absolute path of the project.
    pub root: PathBuf,
    /// The root of the workspace that contains the project, if there is a workspace.
    pub workspace: Option<PathBuf>,
}

impl Destination {
    /// Finds the enclosing project: the nearest ancestor with `Cargo.toml` or `fuzz/Cargo.toml`, or
    /// else the directory itself. Packages under `fuzz` do not count.
    pub fn around(directory: &Path) -> Destination {
        let directory = real(directory);
        let with_fuzz = nearest_with(&directory, "fuzz/Cargo.toml");
        let root = match (with_fuzz, nearest_with(&directory, "Cargo.toml")) {
            (Some(root), Some(package))
                if package.starts_with(root) && !package.starts_with(root.join("fuzz")) =>
            {
                package
            }
            (Some(root), _) | (None, Some(root)) => root,
            (None, None) => &directory,
        };

        Destination {
            root: root.to_owned(),
            workspace: workspace_of(root),
        }
    }

    /// Returns the directory of the cargo-fuzz package.
    pub fn fuzz(&self) -> PathBuf {
        self.root.join("fuzz")
    }

    /// Returns the directory with the lock file and the library archive.
    pub fn top(&self) -> &Path {
        self.workspace.as_deref().unwrap_or(&self.root)
    }

    /// Returns the name of the project's package, or a name for a new package.
    pub fn package_name(&self) -> String {
        match self.package_value("name") {
            Some(name) => name,
            None => name_of_directory(&self.root),
        }
    }

    /// Returns the Rust edition that the project's tests use.
    pub fn edition(&self) -> String {
        self.package_value("edition")
            .unwrap_or_else(|| "2024".to_owned())
    }

    /// Returns whether the package uses the 2015 edition, which is cargo's default.
    pub fn is_edition_2015(&self) -> bool {
        let edition = self.package_value("edition");
        self.package_value("name").is_some() && edition.is_none_or(|edition| edition == "2015")
    }

    /// Reads a `[package]` key, which may be inherited from the workspace.
    fn package_value(&self, key: &str) -> Option<String> {
        let own = manifest_in(&self.root)?;
        if let Some(text) = own.get("package")?.get(key)?.as_str() {
            return Some(text.to_owned());
        }

        let workspace = manifest_in(self.workspace.as_ref()?)?;
        let shared = workspace.get("workspace")?.get("package")?.get(key)?;
        shared.as_str().map(str::to_owned)
    }

    /// Returns whether the project is a package with a library, which tests can import.
    pub fn has_library(&self) -> bool {
        manifest_in(&self.root).is_some_and(|manifest| {
            manifest.contains_key("lib") || self.root.join("src/lib.rs").is_file()
        })
    }

    /// Returns the source of `modelfuzz` if the project already depends on the library.
    pub fn known_source(&self) -> Option<Source> {
        for directory in [&self.root, &self.fuzz(), self.top()] {
            let Some(manifest) = manifest_in(directory) else {
                continue;
            };

            let shared = manifest.get("workspace");
            let tables = [
                manifest.get("dev-dependencies"),
                manifest.get("dependencies"),
                shared.and_then(|workspace| workspace.get("dependencies")),
            ];
            for table in tables.into_iter().flatten() {
                if let Some(dependency) = table.get("modelfuzz")
                    && let Some(source) = Source::read(dependency, directory)
                {
                    return Some(source);
                }
            }
        }
        None
    }

    /// Returns whether a directory matches a pattern in `workspace.members`.
    pub fn is_member(&self, directory: &Path) -> bool {
        let Some(workspace) = &self.workspace else {
            return false;
        };

        let path = relative(workspace, directory);
        manifest_in(workspace).is_some_and(|manifest| is_member(&path, &manifest))
    }
}

/// Reads a directory's manifest, or returns `None` if it is missing or invalid. An invalid manifest
/// is reported later, by cargo or when it is edited.
pub fn manifest_in(directory: &Path) -> Option<DocumentMut> {
    let text = fs::read_to_string(directory.join("Cargo.toml")).ok()?;
    text.parse().ok()
}

/// Returns the nearest directory whose manifest defines a workspace that does not exclude the project.
fn workspace_of(project: &Path) -> Option<PathBuf> {
    for directory in project.ancestors() {
        if let Some(manifest) = manifest_in(directory)
            && manifest.contains_key("workspace")
            && !is_excluded(&relative(directory, project), &manifest)
        {
            return Some(directory.to_owned());
        }
    }
    None
}

fn is_member(directory: &str, manifest: &DocumentMut) -> bool {
    let members = workspace_paths(manifest, "members");
    !is_excluded(directory, manifest) && members.iter().any(|pattern| matches(directory, pattern))
}

pub fn is_excluded(directory: &str, manifest: &DocumentMut) -> bool {
    let excluded = workspace_paths(manifest, "exclude");
    excluded
        .iter()
        .any(|path| Path::new(directory).starts_with(path))
}

/// Returns the paths in a `[workspace]` array.
fn workspace_paths<'m>(manifest: &'m DocumentMut, key: &str) -> Vec<&'m str> {
    let item = manifest.get("workspace").and_then(|table| table.get(key));
    let Some(paths) = item.and_then(Item::as_array) else {
        return Vec::new();
    };

    paths
        .iter()
        .filter_map(|path| path.as_str())
        .map(|path| path.trim_start_matches("./").trim_end_matches('/'))
        .collect()
}

/// Compares a path with a pattern that has at most one `*`.
fn matches(path: &str, pattern: &str) -> bool {
    let Some((start, end)) = pattern.split_once('*') else {
        return path == pattern;
    };

    let middle = path
        .strip_prefix(start)
        .and_then(|rest| rest.strip_suffix(end));
    middle.is_some_and(|middle| !middle.contains('/'))
}

/// Returns a valid package name for the project in a directory.
fn name_of_directory(root: &Path) -> String {
    // The root of the file system has no name.
    let directory = root.file_name().unwrap_or_default();
    let name = directory
        .to_string_lossy()
        .to_lowercase()
        .replace(|c: char| !c.is_ascii_alphanumeric() && c != '_', "-");

    // These names would clash with our library or shadow a standard Rust crate.
    let is_taken = ["modelfuzz", "core", "std", "test"].contains(&name.as_str());
    if name.starts_with(|c: char| c.is_ascii_lowercase()) && !is_taken {
        name
    } else {
        format!("project-{name}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_package_is_named_after_the_directory() {
        assert_eq!(name_of_directory("/x/My Shop".as_ref()), "my-shop");
        assert_eq!(name_of_directory("/x/2pc".as_ref()), "project-2pc");
        assert_eq!(
            name_of_directory("/modelfuzz".as_ref()),
            "project-modelfuzz"
        );
        assert_eq!(name_of_directory("/".as_ref()), "project-");
    }

    #[test]
    fn members_of_a_workspace_may_be_patterns() {
        let includes = |directory: &str, workspace: &str| {
            is_member(
                directory,
                &format!("[workspace]\n{workspace}").parse().unwrap(),
            )
        };
        for members in [
            "members = ['*']",
            "members = ['a', './f*/']",
            "members = ['fuzz']",
        ] {
            assert!(includes("fuzz", members), "{members}");
        }

        for others in [
            "members = ['crates/*', '*z9']",
            "members = ['*']\nexclude = ['fuzz']",
            "",
        ] {
            assert!(!includes("fuzz", others), "{others}");
        }
        assert!(!includes("crates/a/fuzz", "members = ['crates/*']"));
    }
}
