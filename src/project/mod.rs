//! Finds the current project's cargo-fuzz package and builds its targets.

mod build;
mod cargo;
mod profile;
mod source_coverage;
#[cfg(test)]
mod tests;

use std::fmt::Display;
use std::path::{Path, PathBuf};
use std::{env, fs};

use modelfuzz_runner::CommandError;
use modelfuzz_tla::nearest;
use toml_edit::{DocumentMut, Item};

use crate::built_in;
use build::Build;
#[cfg(test)]
pub use cargo::read_packages;
use cargo::{CargoTarget, Package};
pub use source_coverage::{Instrumented, SourceCoverage};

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
        let (fuzz, project) = self.packages().ok()?;
        let build = Build::plan(&fuzz, find_binary(&fuzz, name).ok()?, project.as_ref()).ok()?;
        Some(build.path()).filter(|path| path.is_file())
    }

    /// Builds a target binary, optimised and without instrumentation, and returns its path. Cargo's
    /// output goes to standard error.
    ///
    /// # Errors
    ///
    /// Returns an error if there is no such target or it does not build.
    pub fn build(&self, name: &str) -> Result<PathBuf, CommandError> {
        self.with_plan(name, |build| build.run())
    }

    /// Like [`FuzzProject::build`], but with source coverage.
    pub fn instrument(
        &self,
        name: &str,
        coverage: &SourceCoverage,
    ) -> Result<Instrumented, CommandError> {
        self.with_plan(name, |build| build.run_with(coverage))
    }

    fn with_plan<T>(
        &self,
        name: &str,
        run: impl FnOnce(&Build<'_>) -> Result<T, CommandError>,
    ) -> Result<T, CommandError> {
        check_system()?;
        let (fuzz, project) = self.packages()?;
        let build = Build::plan(&fuzz, find_binary(&fuzz, name)?, project.as_ref())?;

        check_compiler()?;
        run(&build)
    }

    /// Returns the cargo-fuzz package, and the project's own package if it has one.
    fn packages(&self) -> Result<(Package, Option<Package>), CommandError> {
        let manifest = self.manifest();
        let Some(fuzz) = Package::read(&manifest)? else {
            let message = format!("{} has no [package]", manifest.display());
            return Err(CommandError::usage(message));
        };

        let manifest = self.root.join("Cargo.toml");
        if !manifest.is_file() {
            return Ok((fuzz, None));
        }
        Ok((fuzz, Package::read(&manifest)?))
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

fn find_binary<'p>(package: &'p Package, name: &str) -> Result<CargoTarget<'p>, CommandError> {
    let mut names = Vec::new();
    for binary in package.targets("bin") {
        if binary.name == name {
            return Ok(binary);
        }
        names.push(binary.name);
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
