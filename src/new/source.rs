//! Where a project obtains the `modelfuzz` crate.

use std::path::{Path, PathBuf};
use std::{env, fs};

use modelfuzz_runner::CommandError;
use semver::Version;
use toml_edit::{DocumentMut, InlineTable, Item};

use super::archive;
use super::destination::Destination;
use super::paths::{real, relative};
use super::remote::Remote;

/// The library's path within a modelfuzz checkout or the archive directory.
pub const LIBRARY: &str = "crates/fuzzer/modelfuzz";

/// The source of the library.
#[derive(Clone, Debug)]
pub enum Source {
    /// The absolute path of the crate. Manifests get a relative path.
    Path(PathBuf),
    /// The keys of a dependency that are the same in every manifest, such as `git` and `rev`.
    Remote(InlineTable),
}

impl Source {
    /// Reads the value of `--modelfuzz`.
    ///
    /// # Errors
    ///
    /// Returns an error if the value is not a valid source.
    pub fn parse(text: &str, destination: &Destination) -> Result<Source, CommandError> {
        if text == "archive" && archive::is_available() {
            Ok(Source::archive(destination))
        } else if is_version(text) {
            Ok(Source::version(text))
        } else if let Some(remote) = Remote::parse(text) {
            Ok(Source::git(&remote))
        } else if Path::new(text).join(LIBRARY).is_dir() {
            Ok(Source::in_directory(&real(Path::new(text))))
        } else {
            Err(CommandError::usage(format!(
                "invalid value '{text}' for '--modelfuzz': expected URL#REVISION of a git \
                 repository, a version such as {}, a modelfuzz source directory, or `archive`",
                env!("CARGO_PKG_VERSION")
            )))
        }
    }

    /// Returns a source that matches the CLI's version and works in every clone of the project.
    pub fn of_this_program(destination: &Destination) -> Source {
        if let Some(remote) = remote_of_this_program() {
            Source::git(&remote)
        } else if archive::is_available() {
            Source::archive(destination)
        } else {
            // Only a package from a registry lacks the sources.
            Source::version(env!("CARGO_PKG_VERSION"))
        }
    }

    pub fn archive(destination: &Destination) -> Source {
        Source::in_directory(&destination.top().join(archive::DIRECTORY))
    }

    fn git(remote: &Remote) -> Source {
        let keys = [("git", &remote.url), ("rev", &remote.revision)];
        Source::Remote(InlineTable::from_iter(keys))
    }

    fn version(version: &str) -> Source {
        Source::Remote(InlineTable::from_iter([("version", version)]))
    }

    /// Returns the library within a modelfuzz checkout or the archive directory.
    fn in_directory(directory: &Path) -> Source {
        Source::Path(directory.join(LIBRARY))
    }

    /// Reads a dependency of the manifest in `directory`. Returns `None` for `workspace = true`.
    pub fn read(dependency: &Item, directory: &Path) -> Option<Source> {
        if let Some(version) = dependency.as_str() {
            return Some(Source::version(version));
        }
        if let Some(path) = dependency.get("path").and_then(Item::as_str) {
            return Some(Source::Path(real(&directory.join(path))));
        }

        let mut keys = InlineTable::new();
        for key in ["version", "registry", "git", "rev", "tag", "branch"] {
            if let Some(text) = dependency.get(key).and_then(Item::as_str) {
                keys.insert(key, text.into());
            }
        }
        (!keys.is_empty()).then_some(Source::Remote(keys))
    }

    /// Returns the URL if the source is a git repository.
    pub fn git_url(&self) -> Option<&str> {
        match self {
            Source::Remote(keys) => keys.get("git")?.as_str(),
            Source::Path(_) => None,
        }
    }

    /// Returns the dependency for the manifest in `directory`.
    pub fn entry(&self, directory: &Path, feature: Option<&str>) -> InlineTable {
        let mut entry = match self {
            Source::Path(path) => InlineTable::from_iter([("path", relative(directory, path))]),
            Source::Remote(keys) => keys.clone(),
        };

        if let Some(feature) = feature {
            entry.insert("features", [feature].into_iter().collect());
        }
        entry
    }
}

/// Returns the remote that the CLI was built from, if other users can reach it.
pub fn remote_of_this_program() -> Option<Remote> {
    // build.rs examines a clone. The checkout of `cargo install --git` has only a local remote.
    let cloned = Remote::parse(env!("MODELFUZZ_REMOTE"));
    cloned.or_else(|| installed_from(&env::current_exe().ok()?))
}

/// Returns the remote from which `cargo install --git` installed an executable.
fn installed_from(program: &Path) -> Option<Remote> {
    let root = program
        .parent()
        .filter(|directory| directory.ends_with("bin"))?;
    let list = fs::read_to_string(root.with_file_name(".crates.toml")).ok()?;
    let list: DocumentMut = list.parse().ok()?;

    // A key has the form `NAME VERSION (git+URL#COMMIT)`.
    let start = concat!(
        env!("CARGO_PKG_NAME"),
        " ",
        env!("CARGO_PKG_VERSION"),
        " (git+"
    );
    let mut packages = list.get("v1")?.as_table_like()?.iter();
    let source = packages.find_map(|(package, _)| package.strip_prefix(start))?;

    let (url, commit) = source.strip_suffix(')')?.rsplit_once('#')?;
    Remote::shared(url, commit)
}

/// Returns whether a string is a version, such as `1`, `0.3`, `0.3.1` or `0.3.1-beta.2`.
fn is_version(text: &str) -> bool {
    // The semver crate only parses versions with three numbers.
    let (numbers, suffix) = text.split_at(text.find('-').unwrap_or(text.len()));
    let padding = match numbers.split('.').count() {
        1 => ".0.0",
        2 => ".0",
        _ => "",
    };

    Version::parse(&format!("{numbers}{padding}{suffix}")).is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cargo_knows_the_remote_of_an_installed_program() {
        let root = tempfile::tempdir().unwrap();
        let remote = |directory: &str, source: &str| {
            let version = env!("CARGO_PKG_VERSION");
            let list = format!(
                "[v1]\n'other 1.0.0 (git+https://example.com/other#1)' = ['other']\n\
                 'modelfuzz-cli {version} ({source})' = ['modelfuzz']"
            );
            fs::write(root.path().join(".crates.toml"), list).unwrap();
            installed_from(&root.path().join(directory).join("modelfuzz"))
        };

        let git = "git+https://me:secret@example.com/m?branch=main#abc";
        assert_eq!(
            remote("bin", git).unwrap().to_string(),
            "https://example.com/m#abc"
        );
        assert_eq!(remote("other", git), None);
        assert_eq!(remote("bin", "git+file:///m#abc"), None);
        assert_eq!(remote("bin", "path+file:///m"), None);
    }

    #[test]
    fn a_version_may_have_fewer_than_three_numbers() {
        assert!(["1", "0.3.1", "0.3.1-beta.2"].into_iter().all(is_version));
        assert!(
            !["1.2.3.4", "0banana", "1.", "01", "1-", "1\"\nx = 1", ""]
                .into_iter()
                .any(is_version)
        );
    }
}
