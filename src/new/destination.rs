//! Finds the project that gets a new target, and the paths between its files.

use std::fs;
use std::path::{Path, PathBuf};

use cargo_metadata::semver::Version;
use modelfuzz_cli::CommandError;

use super::crate_files::{Place, Source};
use super::outline::Outline;
use super::{package, read_error};
use crate::project::nearest_with;

/// The project that gets the target. It need not have a cargo-fuzz package yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Destination {
    /// The folder of the project.
    pub root: PathBuf,
    /// The same folder for messages. It is empty for the current folder, so that paths below it
    /// print short.
    shown: PathBuf,
}

impl Destination {
    /// Finds the project of a folder: the nearest parent with `fuzz/Cargo.toml`, else the nearest
    /// with `Cargo.toml`, else the folder itself.
    pub fn around(folder: &Path) -> Destination {
        let root = nearest_with(folder, "fuzz/Cargo.toml")
            .or_else(|| nearest_with(folder, "Cargo.toml"))
            .unwrap_or(folder);

        Destination {
            root: root.to_owned(),
            shown: if root == folder {
                PathBuf::new()
            } else {
                root.to_owned()
            },
        }
    }

    /// Returns the folder of the cargo-fuzz package.
    pub fn fuzz(&self) -> PathBuf {
        self.shown.join("fuzz")
    }

    /// Returns the path of the package's manifest.
    pub fn manifest_path(&self) -> PathBuf {
        self.fuzz().join("Cargo.toml")
    }

    /// Returns the text of the package's manifest, or of a new manifest if there is none.
    ///
    /// # Errors
    ///
    /// Returns an error if the manifest cannot be read, or if the workspace of the project would
    /// include the new package.
    pub fn manifest(&self) -> Result<String, CommandError> {
        let path = self.root.join("fuzz/Cargo.toml");
        if path.exists() {
            return fs::read_to_string(&path).map_err(|error| read_error(&path, &error));
        }

        let workspace = self.shown.join("Cargo.toml");
        if let Ok(text) = fs::read_to_string(&workspace)
            && package::is_member("fuzz", &text)
        {
            return Err(CommandError::usage(format!(
                "the workspace in {} includes the new package `fuzz`, which must be its own \
                 workspace\n\
                 help: add `exclude = [\"fuzz\"]` to [workspace]",
                workspace.display()
            )));
        }

        Ok(package::manifest(&package_name(&self.root)))
    }

    /// Finds the files that the target's crate refers to. `modelfuzz` is the value of the option
    /// with this name.
    pub fn place(
        &self,
        name: &str,
        outline: &Outline,
        modelfuzz: Option<&str>,
    ) -> Result<Place, CommandError> {
        let root = canonical(&self.root)?;

        // The folder may be a link. `include_str!` resolves relative paths from the real folder.
        let fuzz = fs::canonicalize(root.join("fuzz")).unwrap_or_else(|_| root.join("fuzz"));
        let source = fuzz.join(name).join("src");

        let mut spec = Vec::new();
        for file in &outline.files {
            let path = canonical(&file.path)?;
            // The crate refers to files in the project, and gets copies of all other files.
            if path.starts_with(&root) {
                spec.push(include_path(&source, &path));
            } else {
                spec.push(None);
            }
        }

        Ok(Place {
            spec,
            source: modelfuzz_source(modelfuzz)?,
        })
    }
}

/// Returns the argument of `include_str!` for a file, or `None` if the path would need escapes.
fn include_path(from: &Path, file: &Path) -> Option<String> {
    let mut path = relative(from, file).to_str()?.to_owned();

    // Paths in Rust code have slashes on Windows, too.
    if cfg!(windows) {
        path = path.replace('\\', "/");
    }

    if path.contains(['"', '\\']) {
        return None;
    }
    Some(path)
}

/// Returns where the crates of modelfuzz come from: a folder or a version. By default, that is the
/// folder in which this program was built, if it is still there, or else the version of this
/// program.
fn modelfuzz_source(given: Option<&str>) -> Result<Source, CommandError> {
    let built_in = Path::new(env!("CARGO_MANIFEST_DIR"));
    let is_source = |folder: &Path| folder.join("crates/libfuzzer/Cargo.toml").is_file();

    match given {
        None if is_source(built_in) => Ok(Source::Folder(built_in.to_owned())),
        None => Ok(Source::Version(env!("CARGO_PKG_VERSION").to_owned())),
        Some(text) if is_version(text) => Ok(Source::Version(text.to_owned())),
        Some(text) if is_source(Path::new(text)) => Ok(Source::Folder(canonical(Path::new(text))?)),
        Some(text) => Err(CommandError::usage(format!(
            "invalid value '{text}' for '--modelfuzz': expected a version such as {} or the source \
             folder of modelfuzz",
            env!("CARGO_PKG_VERSION")
        ))),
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

fn canonical(path: &Path) -> Result<PathBuf, CommandError> {
    fs::canonicalize(path).map_err(|error| read_error(path, &error))
}

/// Returns the relative path from a folder to a file. Both arguments are absolute.
fn relative(from: &Path, to: &Path) -> PathBuf {
    let shared = from
        .components()
        .zip(to.components())
        .take_while(|(a, b)| a == b)
        .count();

    let mut path: PathBuf = from.components().skip(shared).map(|_| "..").collect();
    path.extend(to.components().skip(shared));
    path
}

/// Returns a valid package name for the project in a folder.
fn package_name(root: &Path) -> String {
    // The root of the file system has no name.
    let folder = root.file_name().unwrap_or_default();
    let name = folder
        .to_string_lossy()
        .to_lowercase()
        .replace(|c: char| !c.is_ascii_alphanumeric() && c != '_', "-");

    if name.starts_with(|c: char| c.is_ascii_lowercase()) {
        name
    } else {
        format!("project-{name}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn relative_paths_start_at_the_common_folder() {
        assert_eq!(
            relative("/a/fuzz/x/src".as_ref(), "/a/spec/L.tla".as_ref()),
            Path::new("../../../spec/L.tla")
        );
        assert_eq!(
            relative("/a/b".as_ref(), "/a/b/L.tla".as_ref()),
            Path::new("L.tla")
        );
    }

    #[test]
    fn the_package_is_named_after_the_folder() {
        assert_eq!(package_name("/x/My Shop".as_ref()), "my-shop");
        assert_eq!(package_name("/x/2pc".as_ref()), "project-2pc");
        assert_eq!(package_name("/".as_ref()), "project-");
    }

    #[test]
    fn modelfuzz_comes_from_a_version_or_a_folder() {
        assert_eq!(
            modelfuzz_source(Some("0.3")).unwrap().entry("target"),
            "version = \"0.3\""
        );

        assert!(["1", "0.3.1", "0.3.1-beta.2"].into_iter().all(is_version));
        assert!(
            !["1.2.3.4", "0banana", "1.", "01", "1-", "1\"\nx = 1", ""]
                .into_iter()
                .any(is_version)
        );

        let message = modelfuzz_source(Some("nowhere")).unwrap_err().to_string();
        assert!(
            message.starts_with(
                "invalid value 'nowhere' for '--modelfuzz': expected a version such as 0."
            ),
            "{message}"
        );
        assert!(
            modelfuzz_source(None)
                .unwrap()
                .entry("libfuzzer")
                .ends_with("crates/libfuzzer\"")
        );
    }
}
