//! The cargo-fuzz package of the current project, and building its targets.

use std::ffi::OsStr;
use std::io;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use modelfuzz_cli::CommandError;
use modelfuzz_tla::nearest;
use serde::Deserialize;

use crate::Ended;

/// A project with a cargo-fuzz package in its folder `fuzz`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Project {
    /// The folder of the project. It is empty for the current folder, so that paths below it print short.
    pub root: PathBuf,
}

impl Project {
    /// Finds the project of the current folder.
    ///
    /// # Errors
    ///
    /// Returns an error if neither the current folder nor one above has a `fuzz/Cargo.toml`.
    pub fn find() -> Result<Project, CommandError> {
        let folder = std::env::current_dir();
        Project::above(&folder.map_err(|error| {
            CommandError::usage(format!("could not read the current folder: {error}"))
        })?)
    }

    fn above(folder: &Path) -> Result<Project, CommandError> {
        let root = folder
            .ancestors()
            .find(|folder| folder.join("fuzz/Cargo.toml").is_file());
        let none = || {
            let folder = folder.display();
            CommandError::usage(format!(
                "could not find `fuzz/Cargo.toml` in `{folder}` or any parent folder"
            ))
        };
        let root = root.ok_or_else(none)?;
        Ok(Project {
            root: if root == folder {
                PathBuf::new()
            } else {
                root.to_owned()
            },
        })
    }

    /// Builds the binary of a target, optimised and without instrumentation, and returns its path. The output of cargo
    /// goes to standard error.
    ///
    /// # Errors
    ///
    /// Returns an error if there is no such target or it does not build.
    pub fn build(&self, name: &str) -> Result<PathBuf, CommandError> {
        let manifest = self.root.join("fuzz/Cargo.toml");
        let package = Package::read(&manifest)?;
        let features = package.features_for(name)?;
        check_compiler()?;
        let mut cargo = Command::new("cargo");
        cargo.args([
            "build",
            "--release",
            "--message-format=json-render-diagnostics",
            "--bin",
            name,
            "--manifest-path",
        ]);
        cargo.arg(&manifest);
        if let Some(features) = features {
            cargo.args(["--no-default-features", "--features", &features]);
        }
        let output = cargo
            .stderr(Stdio::inherit())
            .output()
            .map_err(|error| no_cargo(&error))?;
        if !output.status.success() {
            return Err(CommandError::Internal(format!(
                "could not build the target {name}"
            )));
        }
        let built = String::from_utf8_lossy(&output.stdout)
            .lines()
            .find_map(|line| executable(line, name));
        built.ok_or_else(|| {
            CommandError::Internal(format!(
                "cargo did not report the path of the binary {name}"
            ))
        })
    }
}

/// Checks that there is a C++ compiler, which libFuzzer needs: without one, cargo prints a long and unclear error.
#[expect(
    clippy::disallowed_methods,
    reason = "compilers are found through the environment"
)]
fn check_compiler() -> Result<(), CommandError> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let is_there =
        |name: &str| std::env::split_paths(&path).any(|folder| folder.join(name).is_file());
    if std::env::vars_os().any(|(name, _)| name.to_string_lossy().starts_with("CXX"))
        || is_there("c++")
    {
        return Ok(());
    }
    Err(CommandError::Usage(
        "could not find a C++ compiler (`c++`), which libFuzzer needs\n\
         help: install the package `g++` (Debian, Ubuntu) or `gcc-c++` (Fedora)"
            .to_owned(),
    ))
}

/// Replaces this process by a program.
///
/// # Errors
///
/// Returns an error if the program cannot be run.
pub fn run_program(binary: &Path, arguments: impl IntoIterator<Item = impl AsRef<OsStr>>) -> Ended {
    use std::os::unix::process::CommandExt;
    let error = Command::new(binary).args(arguments).exec();
    Err(CommandError::Internal(format!(
        "could not run {}: {error}",
        binary.display()
    )))
}

fn no_cargo(error: &io::Error) -> CommandError {
    CommandError::Internal(format!("could not run cargo: {error}"))
}

/// The parts of cargo's metadata that are read.
#[derive(Deserialize)]
struct Metadata {
    packages: Vec<Package>,
}

#[derive(Deserialize)]
struct Package {
    manifest_path: PathBuf,
    targets: Vec<BuildTarget>,
    features: std::collections::BTreeMap<String, Vec<String>>,
}

#[derive(Deserialize)]
struct BuildTarget {
    kind: Vec<String>,
    name: String,
    #[serde(default, rename = "required-features")]
    required_features: Vec<String>,
}

impl Package {
    fn read(manifest: &Path) -> Result<Package, CommandError> {
        let mut cargo = Command::new("cargo");
        cargo
            .args([
                "metadata",
                "--no-deps",
                "--format-version=1",
                "--manifest-path",
            ])
            .arg(manifest);
        let output = cargo
            .stderr(Stdio::inherit())
            .output()
            .map_err(|error| no_cargo(&error))?;
        let shown = manifest.display();
        if !output.status.success() {
            return Err(CommandError::Internal(format!(
                "cargo could not read {shown}"
            )));
        }
        let metadata: Result<Metadata, _> = serde_json::from_slice(&output.stdout);
        let metadata = metadata.map_err(|error| {
            CommandError::Internal(format!("could not parse `cargo metadata`: {error}"))
        })?;
        // The manifest may be a link.
        let real = |path: &Path| path.canonicalize().unwrap_or_else(|_| path.to_owned());
        let package = metadata
            .packages
            .into_iter()
            .find(|package| real(&package.manifest_path) == real(manifest));
        package.ok_or_else(|| CommandError::usage(format!("{shown} has no [package]")))
    }

    /// Returns the features that a target needs, or `None` if the default features are right.
    fn features_for(&self, name: &str) -> Result<Option<String>, CommandError> {
        let is_binary = |target: &&BuildTarget| target.kind.iter().any(|kind| kind == "bin");
        let binaries = || self.targets.iter().filter(is_binary);
        let Some(target) = binaries().find(|target| target.name == name) else {
            let names: Vec<&str> = binaries().map(|target| target.name.as_str()).collect();
            let similar = nearest(name, names.iter().copied());
            let similar = similar
                .map(|name| format!("\nhelp: a target with a similar name exists: `{name}`"));
            let all = format!(
                "no such target: `{name}`; expected one of {}",
                names.join(", ")
            );
            return Err(CommandError::usage(all + &similar.unwrap_or_default()));
        };
        if target.required_features.is_empty() {
            return Ok(None);
        }
        Ok(Some(target.required_features.join(",")))
    }
}

/// A message of cargo about a file that it built.
#[derive(Deserialize)]
struct Artifact {
    executable: Option<PathBuf>,
    target: Option<BuildTarget>,
}

fn executable(line: &str, name: &str) -> Option<PathBuf> {
    let artifact: Artifact = serde_json::from_str(line).ok()?;
    artifact
        .executable
        .filter(|_| artifact.target.is_some_and(|target| target.name == name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_project_is_found_from_its_folders() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR"));
        assert_eq!(Project::above(root).unwrap().root, PathBuf::new());
        assert_eq!(Project::above(&root.join("src/check")).unwrap().root, root);
        let message = Project::above(Path::new("/")).unwrap_err().to_string();
        assert_eq!(
            message,
            "could not find `fuzz/Cargo.toml` in `/` or any parent folder"
        );
    }

    #[test]
    fn a_target_is_built_with_the_features_that_it_needs() {
        let package =
            Package::read(&Path::new(env!("CARGO_MANIFEST_DIR")).join("fuzz/Cargo.toml")).unwrap();
        let features = |name| {
            package
                .features_for(name)
                .map_err(|error| error.to_string())
        };
        assert_eq!(features("canary"), Ok(Some("canary".to_owned())));
        let message = features("cannary").unwrap_err();
        assert!(
            message.starts_with("no such target: `cannary`; expected one of "),
            "{message}"
        );
        assert!(
            message.ends_with("\nhelp: a target with a similar name exists: `canary`"),
            "{message}"
        );
    }

    #[test]
    fn the_binary_is_read_from_the_messages_of_cargo() {
        let line = r#"{"reason":"compiler-artifact","target":{"kind":["bin"],"name":"t"},"executable":"/x/t"}"#;
        assert_eq!(executable(line, "t"), Some(PathBuf::from("/x/t")));
        assert_eq!(executable(line, "other"), None);
        assert_eq!(executable("warning: unused", "t"), None);
    }
}
