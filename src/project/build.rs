//! Builds a target binary, with as much as possible from the build of the project's tests.
//!
//! | Target | Package | Profile |
//! | --- | --- | --- |
//! | Rust, whose source is also a test | the project's | `test` |
//! | C or Go, in a crate under `fuzz` | `fuzz` | `test` |
//! | any other, in a workspace whose tests do not optimise the library | `fuzz` | `release` |

use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::Command;

use modelfuzz_runner::CommandError;

use super::cargo::{self, Artifacts, CargoTarget, Dependencies, JSON_MESSAGES, Package};
use super::profile::TestProfile;
use super::source_coverage::{self, Instrumented, SourceCoverage};

/// The rustc argument that asks [`WRAPPER`] for a binary. rustc itself rejects it, so the build fails
/// if the wrapper misses it. A test harness would take `replay` for a filter, and report success.
const AS_BINARY: &str = "--modelfuzz-binary";

/// A rustc wrapper that compiles a test as a binary.
///
/// Cargo has no command for this. Only a test or an example can use the dev-dependencies, and Cargo
/// warns on every command if one file is both.
const WRAPPER: &str = include_str!("rustc-wrapper.sh");

/// How to build one target binary.
pub struct Build<'a> {
    package: &'a Package,
    target: CargoTarget<'a>,
    /// Whether the target is a test, rather than a binary.
    is_test: bool,
    profile: TestProfile,
}

impl<'a> Build<'a> {
    /// Plans the build of a binary in the cargo-fuzz package. `project` is the package above it.
    ///
    /// # Errors
    ///
    /// Returns an error if the workspace's manifest cannot be read.
    pub fn plan(
        fuzz: &'a Package,
        binary: CargoTarget<'a>,
        project: Option<&'a Package>,
    ) -> Result<Build<'a>, CommandError> {
        let (mut package, mut target, mut is_test) = (fuzz, binary, false);

        if let Some(project) = project
            && let Some(test) = test_with_source(project, target.source)
        {
            (package, target, is_test) = (project, test, true);
        }

        Ok(Build {
            profile: TestProfile::read(&package.workspace_root)?,
            package,
            target,
            is_test,
        })
    }

    /// Returns where [`Build::run`] usually leaves the binary.
    pub fn path(&self) -> PathBuf {
        if self.is_release() {
            let directory = self.package.target_directory.join("release");
            directory.join(self.target.name)
        } else {
            self.directory().join(self.target.name)
        }
    }

    /// Builds the binary and returns its path. Cargo's output goes to standard error.
    ///
    /// # Errors
    ///
    /// Returns an error if the target does not build, or the target directory is not writable.
    pub fn run(&self) -> Result<PathBuf, CommandError> {
        let built = self.finish(&mut self.cargo()?)?.executable;
        if self.is_release() {
            return Ok(built);
        }

        // A test's file name has a hash, and `cargo test` would replace a binary with its own build.
        copy(&built, &self.path())?;
        Ok(self.path())
    }

    /// Builds the binary with source coverage.
    ///
    /// # Errors
    ///
    /// Returns an error in the same cases as [`Build::run`], or if a chosen package is unknown.
    pub fn run_with(&self, coverage: &SourceCoverage) -> Result<Instrumented, CommandError> {
        let dependencies = self.dependencies()?;
        let packages = coverage.packages(&dependencies)?;

        let mut cargo = self.cargo()?;
        let profile = if self.is_release() { "release" } else { "test" };
        source_coverage::mark(&mut cargo, profile, &packages, &dependencies);

        let directory = self.directory().join("coverage");
        let wrapper = directory.join("rustc-wrapper.sh");
        install(&wrapper, source_coverage::WRAPPER.as_bytes())?;
        let artifacts = self.finish(cargo.env("RUSTC_WRAPPER", wrapper))?;

        // Nobody may take this file for the usual binary, which the next build restores.
        let binary = directory.join(self.target.name);
        copy(&artifacts.executable, &binary)?;
        if !self.is_test {
            fs::remove_file(&artifacts.executable)?;
        }
        Ok(coverage.instrumented(&binary, &packages, &artifacts))
    }

    fn cargo(&self) -> Result<Command, CommandError> {
        let (subcommand, kind) = if self.is_test {
            ("rustc", "--test")
        } else {
            ("build", "--bin")
        };
        let mut cargo = self.package.cargo(subcommand);
        cargo.args([kind, self.target.name, JSON_MESSAGES]);
        cargo.args(self.feature_options());

        if self.is_release() {
            cargo.arg("--release");
            return Ok(cargo);
        }

        let overrides = self.profile.overrides(&self.dependencies()?);
        let config = self.directory().join(format!("{}.toml", self.target.name));
        install(&config, overrides.as_bytes())?;
        cargo.args(["--profile=test", "--config"]).arg(config);

        if self.is_test {
            let wrapper = self.directory().join("rustc-wrapper.sh");
            install(&wrapper, WRAPPER.as_bytes())?;
            cargo.env("RUSTC_WORKSPACE_WRAPPER", wrapper);
        }
        Ok(cargo)
    }

    /// Completes a command from [`Build::cargo`], and runs it.
    fn finish(&self, cargo: &mut Command) -> Result<Artifacts, CommandError> {
        if self.is_test {
            cargo.args(["--", AS_BINARY]);
        }
        cargo::build(cargo, &self.target)
    }

    fn is_release(&self) -> bool {
        !self.is_test && !self.profile.optimises_library()
    }

    /// Returns the directory for our own files among the build products.
    fn directory(&self) -> PathBuf {
        self.package.target_directory.join("modelfuzz")
    }

    fn feature_options(&self) -> Vec<String> {
        let mut features = self.target.required_features.clone();
        let mut options = Vec::new();

        if self.is_test {
            features.push("modelfuzz/libfuzzer");
        } else if !features.is_empty() {
            // The default features would also compile the other targets.
            options.push("--no-default-features".to_owned());
        }

        options.push(format!("--features={}", features.join(",")));
        options
    }

    fn dependencies(&self) -> Result<Dependencies, CommandError> {
        let mut tree = self.package.cargo("tree");
        tree.args(self.feature_options());
        tree.arg("--edges=normal,dev,no-proc-macro");
        Dependencies::read(tree, self.target.name)
    }
}

fn test_with_source<'a>(package: &'a Package, source: &Path) -> Option<CargoTarget<'a>> {
    let source = source.canonicalize().ok()?;
    let mut tests = package.targets("test").into_iter();
    tests.find(|test| test.source.canonicalize().is_ok_and(|own| own == source))
}

fn copy(from: &Path, to: &Path) -> Result<(), CommandError> {
    let bytes = fs::read(from).map_err(|error| CommandError::unreadable(from, error))?;
    install(to, &bytes)
}

/// Writes an executable file unless it is up to date. Another command may be using the old one.
fn install(path: &Path, bytes: &[u8]) -> Result<(), CommandError> {
    if fs::read(path).is_ok_and(|old| old == bytes) {
        return Ok(());
    }

    let replace = || -> io::Result<()> {
        let directory = &modelfuzz_runner::directory(path);
        fs::create_dir_all(directory)?;

        #[cfg_attr(not(unix), expect(unused_mut, reason = "only Unix has a mode"))]
        let mut builder = tempfile::Builder::new();
        #[cfg(unix)]
        builder.permissions(std::os::unix::fs::PermissionsExt::from_mode(0o777));

        let mut file = builder.tempfile_in(directory)?;
        file.write_all(bytes)?;
        Ok(file.into_temp_path().persist(path)?)
    };
    replace().map_err(|error| CommandError::unwritable(path, &error))
}
