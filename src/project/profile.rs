//! The profile in which a target binary reuses the build of the project's tests.
//!
//! Cargo reuses a package only if its settings, and those of all its dependencies, are unchanged. So
//! we build in the `test` profile, leave the library and its dependencies exactly as they are, and
//! optimise each of the other packages by name.

use std::fs;
use std::path::Path;

use modelfuzz_runner::CommandError;
use toml_edit::{DocumentMut, Item};

use super::cargo::Dependencies;

/// These crates depend on all parts of the library that take long to compile. The `modelfuzz` crate
/// itself is compiled again, because a binary needs its `libfuzzer` feature.
const LIBRARY: [&str; 2] = ["modelfuzz-simulator", "modelfuzz-test"];

/// The crate through which a binary depends on everything that a test lacks.
const DRIVER: &str = "modelfuzz-libfuzzer";

/// The settings of the project's own packages and their dependencies. They are those of a release
/// build, except that assertions and overflow checks stay as they are in the tests.
const OPTIMISED: &str = "opt-level = 3, codegen-units = 1, debug = false, incremental = false";

/// The settings of the command line, which does almost no work during a search.
const UNOPTIMISED: &str =
    "opt-level = 0, debug = false, debug-assertions = false, incremental = false";

/// The settings of libFuzzer, which scans its counters after each execution.
const LIBFUZZER: &str = "opt-level = 1, debug = false";

/// The `test` profile of a workspace.
pub struct TestProfile {
    manifest: DocumentMut,
}

impl TestProfile {
    /// Reads the profile from the manifest in a workspace's root.
    ///
    /// # Errors
    ///
    /// Returns an error if the manifest cannot be read.
    pub fn read(workspace_root: &Path) -> Result<TestProfile, CommandError> {
        let path = workspace_root.join("Cargo.toml");
        let text =
            fs::read_to_string(&path).map_err(|error| CommandError::unreadable(&path, error))?;

        match text.parse() {
            Ok(manifest) => Ok(TestProfile { manifest }),
            Err(error) => Err(CommandError::unreadable(&path, error)),
        }
    }

    /// Returns whether the tests' build of the library is fast enough for a search.
    pub fn optimises_library(&self) -> bool {
        self.optimises("modelfuzz-conformance") && self.optimises("modelfuzz-tla")
    }

    /// Returns a Cargo configuration file that makes the profile fast enough for a search.
    pub fn overrides(&self, dependencies: &Dependencies) -> String {
        let root = [dependencies.root.as_str()];
        let tested = dependencies.closure(&root, &[DRIVER]);

        let mut packages = dependencies.closure(&root, &[]);
        if self.optimises_library() {
            let reused = dependencies.closure(&LIBRARY, &[]);
            packages.retain(|name| !reused.contains(name));
        }

        let mut text = String::from("[profile.test.package]\n");
        for name in packages {
            if self.optimises(name) || self.has_entry_with_version(name) {
                continue;
            }

            let settings = match name {
                "libfuzzer-sys" => LIBFUZZER,
                _ if tested.contains(name) => OPTIMISED,
                _ => UNOPTIMISED,
            };
            text += &format!("\"{name}\" = {{ {settings} }}\n");
        }
        text
    }

    /// Returns the profile's entries for packages. Earlier ones take precedence.
    fn entries(&self) -> Vec<(&str, &Item)> {
        let mut entries = Vec::new();
        for name in ["test", "dev"] {
            let profile = self.manifest.get("profile").and_then(|all| all.get(name));
            let packages = profile.and_then(|profile| profile.get("package"));
            if let Some(packages) = packages.and_then(Item::as_table_like) {
                entries.extend(packages.iter());
            }
        }
        entries
    }

    fn optimises(&self, package: &str) -> bool {
        for (name, entry) in self.entries() {
            if name == package
                && let Some(level) = entry.get("opt-level")
            {
                return level.as_integer().is_some_and(|level| level >= 2);
            }
        }
        false
    }

    /// Cargo rejects a second entry for a package that has one such as `name@1.0.0`.
    fn has_entry_with_version(&self, package: &str) -> bool {
        self.entries().iter().any(|(entry, _)| {
            let parts = entry.split_once(['@', ':']);
            parts.is_some_and(|(name, _)| name == package)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TREE: &str = "\
0 shop v0.1.0 (/shop)
1 smoltcp v0.14.0
2 memchr v2.0.0
1 modelfuzz v0.1.0
2 modelfuzz-libfuzzer v0.1.0
3 clap v4.0.0
3 libfuzzer-sys v0.4.13
3 modelfuzz-report v0.1.0
4 modelfuzz-conformance v0.1.0
5 memchr v2.0.0
3 tempfile v3.0.0
2 modelfuzz-test v0.1.0
3 modelfuzz-report v0.1.0 (*)
1 tempfile v3.0.0
";

    const NEW_PROJECT: &str = "[profile.dev.package]\n\
                               modelfuzz-conformance.opt-level = 2\n\
                               modelfuzz-tla.opt-level = 2\n";

    /// Returns each overridden package with its optimisation level.
    fn levels(manifest: &str) -> String {
        let manifest = manifest.parse().unwrap();
        let text = TestProfile { manifest }.overrides(&Dependencies::parse(TREE));

        let manifest = text.parse().unwrap();
        let overrides = TestProfile { manifest };
        let mut levels = Vec::new();
        for (name, entry) in overrides.entries() {
            levels.push(format!(
                "{name}={}",
                entry["opt-level"].as_integer().unwrap()
            ));
        }
        levels.join(" ")
    }

    #[test]
    fn everything_that_the_test_runs_is_optimised_except_what_is_reused() {
        assert_eq!(
            levels(NEW_PROJECT),
            "clap=0 libfuzzer-sys=1 modelfuzz=3 modelfuzz-libfuzzer=0 shop=3 smoltcp=3 tempfile=3"
        );
    }

    #[test]
    fn an_unoptimised_library_is_not_reused() {
        let undone =
            format!("{NEW_PROJECT}[profile.test.package]\nmodelfuzz-conformance.opt-level = 0");

        for manifest in ["", &undone] {
            let levels = levels(manifest);
            assert!(levels.contains("memchr=3 "), "{levels}");
            assert!(levels.contains("modelfuzz-conformance=3 "), "{levels}");
        }
    }

    #[test]
    fn an_entry_of_the_user_stays_if_it_optimises_or_names_a_version() {
        for (entry, is_overridden) in [
            ("smoltcp.opt-level = 1", true),
            ("smoltcp.debug = false", true),
            ("smoltcp.opt-level = 2", false),
            ("'smoltcp@0.14.0'.debug = false", false),
        ] {
            let levels = levels(&format!("{NEW_PROJECT}{entry}"));
            assert_eq!(levels.contains("smoltcp"), is_overridden, "{entry}");
        }
    }
}
