//! The build for `modelfuzz coverage`, in which the library under test counts the calls of its functions.
//!
//! Stable Cargo has no compiler flags for a single package. We give the chosen packages an unusual profile
//! setting instead, which keeps their builds apart from the usual ones, and which a wrapper around rustc
//! recognises. modelfuzz itself is not compiled again.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::{self, Command};

use modelfuzz_runner::CommandError;

use super::cargo::{Artifacts, Dependencies};

/// The profile setting that asks [`WRAPPER`] for counters.
const MARKER: &str = "codegen-units=252";

/// Adds the counters. With relocation, the runtime can keep them in a file.
pub const WRAPPER: &str = r#"#!/bin/sh
# Written by modelfuzz. Runs rustc, with source coverage for the packages that have this setting.
case " $* " in
*" codegen-units=252 "*) exec "$@" -Cinstrument-coverage -Cllvm-args=-runtime-counter-relocation ;;
*) exec "$@" ;;
esac
"#;

const LIBRARY: &str = "modelfuzz";

/// A binary with source coverage.
pub struct Instrumented {
    pub command: Command,
    /// The options that tell its `coverage` subcommand where to find the counters and the sources.
    pub options: Vec<OsString>,
}

/// A request for source coverage.
pub struct SourceCoverage {
    /// The directory with `llvm-cov` and `llvm-profdata`.
    tools: PathBuf,
    /// The packages that the user has chosen, if any.
    chosen: Vec<String>,
}

impl SourceCoverage {
    /// Reads the arguments of `modelfuzz coverage`. Returns `None` if the toolchain lacks LLVM's tools.
    pub fn new(arguments: &[OsString]) -> Option<SourceCoverage> {
        let mut rustc = Command::new("rustc");
        let output = rustc.arg("--print=target-libdir").output().ok()?;

        let libraries = String::from_utf8(output.stdout).ok()?;
        let tools = Path::new(libraries.trim_end()).with_file_name("bin");
        tools.join("llvm-cov").is_file().then(|| SourceCoverage {
            tools,
            chosen: chosen_packages(arguments),
        })
    }

    /// Returns the packages to report. By default, these are the adapters, which use modelfuzz, and their
    /// direct dependencies.
    ///
    /// # Errors
    ///
    /// Returns an error if the target does not use a chosen package.
    pub fn packages<'a>(
        &'a self,
        dependencies: &'a Dependencies,
    ) -> Result<BTreeSet<&'a str>, CommandError> {
        let all = dependencies.closure(&[&dependencies.root], &[]);
        let ours = dependencies.closure(&[LIBRARY], &[]);

        let mut nearest = BTreeSet::new();
        for name in all.difference(&ours) {
            if dependencies.direct(name).any(|other| other == LIBRARY) {
                nearest.insert(*name);
                nearest.extend(dependencies.direct(name).filter(|it| !ours.contains(it)));
            }
        }

        if let Some(unknown) = self.chosen.iter().find(|it| !all.contains(it.as_str())) {
            return Err(CommandError::usage(format!(
                "invalid value '{unknown}' for '--package': expected a package that the target uses, \
                 such as {}",
                Vec::from_iter(nearest).join(", ")
            )));
        }

        if self.chosen.is_empty() {
            return Ok(nearest);
        }
        Ok(self.chosen.iter().map(String::as_str).collect())
    }

    /// Prepares to run a binary that reports on these packages.
    pub fn instrumented(
        &self,
        binary: &Path,
        packages: &BTreeSet<&str>,
        artifacts: &Artifacts,
    ) -> Instrumented {
        let counters = binary.with_extension(format!("{}.profraw", process::id()));
        let option = |name: &str, path: &Path| {
            let mut option = OsString::from(name);
            option.push(path);
            option
        };

        // `%c` selects the continuous mode, and is not part of the file's name.
        let mut pattern = counters.clone().into_os_string();
        pattern.push("%c");

        let mut command = Command::new(binary);
        command.env("LLVM_PROFILE_FILE", pattern);

        let mut options = vec![
            option("--counters=", &counters),
            option("--llvm-tools=", &self.tools),
        ];
        for (package, directory) in &artifacts.sources {
            if packages.contains(package.as_str()) {
                options.push(option(&format!("--source={package}="), directory));
            }
        }
        for (package, rlib) in &artifacts.rlibs {
            if packages.contains(package.as_str()) {
                options.push(option("--rlib=", rlib));
            }
        }
        Instrumented { command, options }
    }
}

/// Marks some packages in a profile, along with all that may instantiate their generic functions.
pub fn mark(cargo: &mut Command, profile: &str, packages: &BTreeSet<&str>, all: &Dependencies) {
    for name in all.closure(&[&all.root], &[]) {
        if !all.closure(&[name], &[]).is_disjoint(packages) {
            cargo.arg(format!(
                "--config=profile.{profile}.package.\"{name}\".{MARKER}"
            ));
        }
    }

    // A marked package may also be part of a build script, which would leave a file among the sources.
    cargo.env("LLVM_PROFILE_FILE", "/dev/null");
}

/// Returns the values of `--package`, which the build needs before the target can parse its arguments.
fn chosen_packages(arguments: &[OsString]) -> Vec<String> {
    let mut chosen = Vec::new();
    let mut words = arguments.iter().filter_map(|argument| argument.to_str());

    while let Some(word) = words.next() {
        let value = match word {
            "--" => break,
            "--package" => words.next(),
            _ => word.strip_prefix("--package="),
        };
        chosen.extend(value.map(str::to_owned));
    }
    chosen
}

#[cfg(test)]
mod tests {
    use super::*;

    const TREE: &str = "\
0 fuzz v0.1.0 (/shop/fuzz)
1 adapter v0.1.0 (/shop)
2 modelfuzz v0.1.0
3 serde v1.0.0
2 raft v0.7.0
3 protobuf v2.0.0
2 serde v1.0.0
";

    fn packages(arguments: &[&str]) -> Result<String, CommandError> {
        let coverage = SourceCoverage {
            tools: PathBuf::new(),
            chosen: chosen_packages(&Vec::from_iter(arguments.iter().map(OsString::from))),
        };

        let dependencies = Dependencies::parse(TREE);
        Ok(Vec::from_iter(coverage.packages(&dependencies)?).join(" "))
    }

    #[test]
    fn the_adapter_and_its_own_dependencies_are_reported_by_default() {
        assert_eq!(packages(&["--runs=5"]).unwrap(), "adapter raft");
    }

    #[test]
    fn the_user_can_choose_any_package_of_the_target() {
        let both = ["--package", "protobuf", "--package=raft"];
        assert_eq!(packages(&both).unwrap(), "protobuf raft");

        let error = packages(&["--package=paxos"]).unwrap_err().to_string();
        assert!(error.ends_with("such as adapter, raft"), "{error}");
    }

    #[test]
    fn every_user_of_a_reported_package_is_instrumented() {
        let mut cargo = Command::new("cargo");
        mark(
            &mut cargo,
            "test",
            &["raft"].into(),
            &Dependencies::parse(TREE),
        );

        let marked = cargo
            .get_args()
            .filter_map(|it| it.to_str()?.split('"').nth(1));
        assert_eq!(Vec::from_iter(marked), ["adapter", "fuzz", "raft"]);
        assert!(WRAPPER.contains(MARKER));
    }
}
