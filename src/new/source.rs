//! The place from which a project gets the library `modelfuzz`.

use std::path::{Path, PathBuf};

use cargo_metadata::semver::Version;
use clap::Args;
use modelfuzz_cli::CommandError;
use toml_edit::{InlineTable, Item};

use super::paths::{real, relative};

/// The folder of the library in the sources of modelfuzz, and in a copy.
const LIBRARY: &str = "crates/modelfuzz";

/// Options that replace the copy of the library.
#[derive(Args, Clone, Debug)]
#[command(next_help_heading = "Library [default: a copy in third_party/modelfuzz]")]
pub struct SourceArgs {
    /// Depend on a published version or a source folder of modelfuzz
    #[arg(long, value_name = "VERSION|FOLDER", conflicts_with = "git")]
    modelfuzz: Option<String>,
    /// Depend on a git repository of modelfuzz
    #[arg(long, value_name = "URL", requires = "rev")]
    git: Option<String>,
    /// Commit or tag in the git repository
    #[arg(long, value_name = "REVISION", requires = "git")]
    rev: Option<String>,
}

/// The source of the library.
#[derive(Clone, Debug)]
pub enum Source {
    /// The absolute path of the crate. Manifests get a relative path.
    Path(PathBuf),
    /// The keys of a dependency that are the same in every manifest, such as `git` and `rev`.
    Remote(InlineTable),
}

impl SourceArgs {
    /// Returns the source that the options select, if they select one.
    ///
    /// # Errors
    ///
    /// Returns an error if `--modelfuzz` is neither a version nor a source folder.
    pub fn source(&self) -> Result<Option<Source>, CommandError> {
        if let (Some(git), Some(rev)) = (&self.git, &self.rev) {
            let keys = InlineTable::from_iter([("git", git), ("rev", rev)]);
            return Ok(Some(Source::Remote(keys)));
        }

        match self.modelfuzz.as_deref() {
            None => Ok(None),
            Some(text) if is_version(text) => Ok(Some(Source::version(text))),
            Some(text) if Path::new(text).join(LIBRARY).is_dir() => {
                Ok(Some(Source::in_folder(&real(Path::new(text)))))
            }
            Some(text) => Err(CommandError::usage(format!(
                "invalid value '{text}' for '--modelfuzz': expected a version such as {} or the \
                 source folder of modelfuzz",
                env!("CARGO_PKG_VERSION")
            ))),
        }
    }
}

impl Source {
    pub fn version(version: &str) -> Source {
        Source::Remote(InlineTable::from_iter([("version", version)]))
    }

    /// Returns the library in the sources of modelfuzz, or in a copy.
    pub fn in_folder(folder: &Path) -> Source {
        Source::Path(folder.join(LIBRARY))
    }

    /// Reads a dependency of the manifest in `folder`. Returns `None` for `workspace = true`.
    pub fn read(dependency: &Item, folder: &Path) -> Option<Source> {
        if let Some(version) = dependency.as_str() {
            return Some(Source::version(version));
        }
        if let Some(path) = dependency.get("path").and_then(Item::as_str) {
            return Some(Source::Path(real(&folder.join(path))));
        }

        let mut keys = InlineTable::new();
        for key in ["version", "registry", "git", "rev", "tag", "branch"] {
            if let Some(text) = dependency.get(key).and_then(Item::as_str) {
                keys.insert(key, text.into());
            }
        }
        (!keys.is_empty()).then_some(Source::Remote(keys))
    }

    /// Returns the dependency for the manifest in `folder`.
    pub fn entry(&self, folder: &Path, feature: Option<&str>) -> InlineTable {
        let mut entry = match self {
            Source::Path(path) => InlineTable::from_iter([("path", relative(folder, path))]),
            Source::Remote(keys) => keys.clone(),
        };

        if let Some(feature) = feature {
            entry.insert("features", [feature].into_iter().collect());
        }
        entry
    }
}

/// Returns whether a text is a version, such as `1`, `0.3`, `0.3.1` or `0.3.1-beta.2`.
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
    fn a_version_may_have_fewer_than_three_numbers() {
        assert!(["1", "0.3.1", "0.3.1-beta.2"].into_iter().all(is_version));
        assert!(
            !["1.2.3.4", "0banana", "1.", "01", "1-", "1\"\nx = 1", ""]
                .into_iter()
                .any(is_version)
        );
    }
}
