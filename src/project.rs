//! Finds the current project's cargo-fuzz package and builds its targets.

use std::fmt::Display;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{env, fs, io};

use modelfuzz_runner::CommandError;
use modelfuzz_tla::nearest;
use serde_json::Value;
use toml_edit::{DocumentMut, Item};

use crate::built_in;

/// The cargo-fuzz manifest, relative to the project directory.
const MANIFEST: &str = "fuzz/Cargo.toml";

/// A project with a cargo-fuzz package in its `fuzz` directory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FuzzProject {
    /// The project directory. Empty for the current directory, to keep printed paths short.
    pub root: PathBuf,
}

impl FuzzProject {
    /// Finds the project in `directory` or in its nearest parent with a `fuzz/Cargo.toml`.
    pub fn above(directory: &Path) -> Option<FuzzProject> {
        let root = match nearest_with(directory, MANIFEST)? {
            root if root == directory => PathBuf::new(),
            root => root.to_owned(),
        };
        Some(FuzzProject { root })
    }

    /// Returns the path of the cargo-fuzz manifest.
    pub fn manifest(&self) -> PathBuf {
        self.root.join(MANIFEST)
    }

    /// Returns whether the package has its own version of a built-in target, without running cargo.
    ///
    /// # Errors
    ///
    /// Returns an error if the manifest cannot be read.
    pub fn replaces_built_in(&self, name: &str) -> Result<bool, CommandError> {
        let path = self.manifest();
        let unreadable = |error: &dyn Display| CommandError::unreadable(&path, error);
        let text = fs::read_to_string(&path).map_err(|error| unreadable(&error))?;
        let manifest: DocumentMut = text.parse().map_err(|error| unreadable(&error))?;

        // modelfuzz's own checkout has these binaries only for cargo-fuzz, tests and benchmarks.
        let keys = ["package", "metadata", "modelfuzz", "prefer-built-in"];
        let setting = keys
            .iter()
            .try_fold(manifest.as_item(), |item, key| item.get(key));
        if setting.and_then(Item::as_bool) == Some(true) {
            return Ok(false);
        }

        let has_name = |table: &Item| table.get("name").and_then(Item::as_str) == Some(name);
        let is_listed = (0..)
            .map_while(|index| manifest.get("bin")?.get(index))
            .any(has_name);

        // Cargo also finds these binaries without an entry in the manifest.
        let has_source = |file: &str| self.root.join("fuzz/src").join(file).is_file();
        Ok(is_listed
            || has_source(&format!("bin/{name}.rs"))
            || has_source(&format!("bin/{name}/main.rs"))
            || has_source("main.rs") && manifest.get("package").is_some_and(has_name))
    }

    /// Returns the binary that an earlier [`FuzzProject::build`] left behind, if any.
    pub fn last_build(&self, name: &str) -> Option<PathBuf> {
        let manifest = self.manifest();
        find_binary(&read_package(&manifest).ok()?, name).ok()?;

        let metadata = read_metadata(&manifest).ok()?;
        let directory = Path::new(metadata["target_directory"].as_str()?);
        Some(directory.join("release").join(name)).filter(|path| path.is_file())
    }

    /// Builds a target binary, optimised and without instrumentation, and returns its path. Cargo's
    /// output goes to standard error.
    ///
    /// # Errors
    ///
    /// Returns an error if there is no such target or it does not build.
    pub fn build(&self, name: &str) -> Result<PathBuf, CommandError> {
        check_system()?;
        let manifest = self.manifest();
        let package = read_package(&manifest)?;
        let features = texts(&find_binary(&package, name)?["required-features"]);
        check_compiler()?;

        let mut cargo = Command::new("cargo");
        cargo.args(["build", "--release", "--bin", name]);
        cargo.arg("--message-format=json-render-diagnostics");
        cargo.arg("--manifest-path").arg(&manifest);
        if !features.is_empty() {
            // The default features would also compile the other targets.
            cargo.args(["--no-default-features", "--features", &features.join(",")]);
        }

        let output = cargo
            .stderr(Stdio::inherit())
            .output()
            .map_err(|error| no_cargo(&error))?;
        if !output.status.success() {
            return Err(CommandError::usage(format!(
                "could not build the `{name}` target; see cargo's output above"
            )));
        }

        executable(&String::from_utf8_lossy(&output.stdout), name).ok_or_else(|| {
            let message = format!("cargo did not report the path of the binary {name}");
            CommandError::Internal(message)
        })
    }
}

pub fn current_directory() -> Result<PathBuf, CommandError> {
    env::current_dir().map_err(|error| {
        CommandError::usage(format!("could not read the current directory: {error}"))
    })
}

/// Returns `directory` or its nearest parent that contains `file`.
pub fn nearest_with<'a>(directory: &'a Path, file: &str) -> Option<&'a Path> {
    directory
        .ancestors()
        .find(|directory| directory.join(file).is_file())
}

/// Checks that this platform supports target binaries, which fail to compile elsewhere.
fn check_system() -> Result<(), CommandError> {
    if cfg!(target_os = "linux") {
        return Ok(());
    }

    Err(CommandError::usage(format!(
        "target binaries require Linux, but this system is {}\n\
         help: use `cargo test` to search for failures on other platforms",
        env::consts::OS
    )))
}

/// Checks that there is a C++ compiler, which libFuzzer needs: without one, cargo prints a long and
/// unclear error.
#[expect(
    clippy::disallowed_methods,
    reason = "compilers are found through the environment"
)]
fn check_compiler() -> Result<(), CommandError> {
    // A variable such as `CXX` can select a compiler with another name.
    if env::vars_os().any(|(name, _)| name.to_string_lossy().starts_with("CXX")) {
        return Ok(());
    }
    if let Some(path) = env::var_os("PATH")
        && env::split_paths(&path).any(|directory| directory.join("c++").is_file())
    {
        return Ok(());
    }

    Err(CommandError::Usage(
        "could not find a C++ compiler (`c++`), which libFuzzer needs\n\
         help: install `g++` (Debian, Ubuntu) or `gcc-c++` (Fedora)"
            .to_owned(),
    ))
}

/// Creates the error for when cargo cannot be started.
fn no_cargo(error: &io::Error) -> CommandError {
    CommandError::usage(format!(
        "could not run cargo, which is needed to build targets: {error}\n\
         help: install Rust, or add cargo to your PATH"
    ))
}

/// Asks cargo for the packages in the workspace of a manifest.
///
/// The `cargo_metadata` crate would add several seconds to every CLI build.
pub fn read_packages(manifest: &Path) -> Result<Vec<Value>, CommandError> {
    Ok(list(&read_metadata(manifest)?["packages"]).to_vec())
}

fn read_metadata(manifest: &Path) -> Result<Value, CommandError> {
    let output = Command::new("cargo")
        .args(["metadata", "--format-version=1", "--no-deps"])
        .arg("--manifest-path")
        .arg(manifest)
        .output()
        .map_err(|error| no_cargo(&error))?;
    if !output.status.success() {
        return Err(CommandError::usage(format!(
            "cargo could not read {}: {}",
            manifest.display(),
            String::from_utf8_lossy(&output.stderr).trim_end()
        )));
    }

    serde_json::from_slice(&output.stdout).map_err(|error| {
        CommandError::usage(format!("`cargo metadata` printed invalid JSON: {error}"))
    })
}

/// Asks cargo for the package that a manifest defines.
fn read_package(manifest: &Path) -> Result<Value, CommandError> {
    let packages = read_packages(manifest)?;

    // Package paths may contain symlinks.
    let wanted = manifest.canonicalize()?;
    for package in packages {
        if let Some(path) = package["manifest_path"].as_str()
            && fs::canonicalize(path)? == wanted
        {
            return Ok(package);
        }
    }

    let message = format!("{} has no [package]", manifest.display());
    Err(CommandError::usage(message))
}

fn list(array: &Value) -> &[Value] {
    array.as_array().map_or(&[], Vec::as_slice)
}

fn texts(array: &Value) -> Vec<&str> {
    list(array).iter().filter_map(Value::as_str).collect()
}

fn find_binary<'p>(package: &'p Value, name: &str) -> Result<&'p Value, CommandError> {
    let mut names = Vec::new();
    for target in list(&package["targets"]) {
        if texts(&target["kind"]).contains(&"bin") {
            if target["name"] == name {
                return Ok(target);
            }
            names.extend(target["name"].as_str());
        }
    }

    names.extend(built_in::NAMES);
    names.sort_unstable();
    names.dedup();

    let help = similar_target(name, &names)
        .unwrap_or_else(|| "help: create a target with `modelfuzz new`".to_owned());
    Err(CommandError::usage(format!(
        "no such target: `{name}`; expected one of {}\n{help}",
        names.join(", ")
    )))
}

/// Returns a line of help if one of the targets has a similar name.
pub fn similar_target(name: &str, targets: &[&str]) -> Option<String> {
    let similar = nearest(name, targets.iter().copied())?;
    Some(format!(
        "help: a target with a similar name exists: `{similar}`"
    ))
}

/// Finds the path of a binary in the JSON messages of `cargo build`.
fn executable(messages: &str, name: &str) -> Option<PathBuf> {
    for line in messages.lines() {
        // Procedural macros can print other lines.
        if let Ok(message) = serde_json::from_str::<Value>(line)
            && message["target"]["name"] == name
            && let Some(path) = message["executable"].as_str()
        {
            return Some(path.into());
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_project_is_found_from_its_directories() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR"));
        assert_eq!(FuzzProject::above(root).unwrap().root, PathBuf::new());
        assert_eq!(
            FuzzProject::above(&root.join("src/check")).unwrap().root,
            root
        );

        assert_eq!(FuzzProject::above(Path::new("/")), None);
    }

    #[test]
    fn binaries_are_found_without_cargo() {
        for (manifest, source, expected) in [
            (
                "[[bin]]\nname = 'a'\n[[bin]]\nname = 'server'",
                "a.rs",
                true,
            ),
            ("bin = [{ name = 'server' }]", "a.rs", true),
            ("", "bin/server.rs", true),
            (
                "package.metadata.modelfuzz.prefer-built-in = true",
                "bin/server.rs",
                false,
            ),
            ("", "bin/server/main.rs", true),
            ("package.name = 'server'", "main.rs", true),
            ("package.name = 'server'", "lib.rs", false),
            ("package.name = 'a'\n[[bin]]\nname = 'b'", "main.rs", false),
        ] {
            let directory = tempfile::tempdir().unwrap();
            let project = FuzzProject {
                root: directory.path().into(),
            };
            let source = project.root.join("fuzz/src").join(source);
            fs::create_dir_all(source.parent().unwrap()).unwrap();
            fs::write(&source, "").unwrap();
            fs::write(project.manifest(), manifest).unwrap();

            let found = project.replaces_built_in("server").unwrap();
            assert_eq!(found, expected, "{manifest} {source:?}");
        }
    }

    #[test]
    fn a_target_is_built_with_the_features_that_it_needs() {
        let manifest = Path::new(env!("CARGO_MANIFEST_DIR")).join("fuzz/Cargo.toml");
        let package = read_package(&manifest).unwrap();
        let canary = find_binary(&package, "canary").unwrap();
        assert_eq!(texts(&canary["required-features"]), ["canary"]);

        let message = find_binary(&package, "cannary").unwrap_err().to_string();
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
    #[cfg(target_os = "linux")]
    fn the_binary_path_is_read_from_cargo_messages() {
        let directory = tempfile::tempdir().unwrap();
        let root = directory.path();
        fs::create_dir_all(root.join("fuzz/src")).unwrap();

        // Cargo reports the library first, under the same name.
        for (path, text) in [
            (
                "fuzz/Cargo.toml",
                "[package]\nname = 'tiny'\nedition = '2024'\n[workspace]",
            ),
            ("fuzz/src/lib.rs", ""),
            ("fuzz/src/main.rs", "fn main() { print!(\"built\") }"),
        ] {
            fs::write(root.join(path), text).unwrap();
        }

        let project = FuzzProject { root: root.into() };
        let binary = project.build("tiny").unwrap();
        assert_eq!(Command::new(binary).output().unwrap().stdout, b"built");
    }

    /// Returns the dependencies of a package in this repository, with their enabled features.
    fn features(arguments: &[&str]) -> std::collections::BTreeMap<String, String> {
        let output = Command::new("cargo")
            .args(["tree", "--locked", "--no-dedupe", "--prefix=none"])
            .args(["--edges=normal,no-proc-macro", "--format={p}|{f}"])
            .args(arguments)
            .output()
            .unwrap();
        assert!(output.status.success(), "{output:?}");

        let text = String::from_utf8(output.stdout).unwrap();
        text.lines()
            .map(|line| line.split_once('|').unwrap())
            .map(|(package, features)| (package.to_owned(), features.to_owned()))
            .collect()
    }

    /// If a package's features differ, cargo recompiles it and all its dependents.
    #[test]
    fn the_first_run_reuses_the_build_of_the_program() {
        let mut program = features(&["--package=modelfuzz-cli"]);
        let mut target = features(&[
            "--manifest-path=fuzz/Cargo.toml",
            "--no-default-features",
            "--features=raft_rs",
        ]);

        // jaq and protobuf select different features, but no shared package depends on this one.
        program.retain(|package, _| !package.starts_with("bytes "));
        program.retain(|package, _| target.contains_key(package));
        target.retain(|package, _| program.contains_key(package));

        assert!(!program.is_empty());
        assert_eq!(program, target);
    }
}
