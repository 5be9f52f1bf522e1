//! Determines a target's files and the changes to its project's manifests.
//!
//! A Rust target is a test in the user's package, under `tests/NAME`, which the cargo-fuzz package
//! also builds as a binary. A C or Go target is a separate crate in `fuzz/NAME`.

use std::fs;
use std::path::{Path, PathBuf};

use clap::ValueEnum;
use modelfuzz_runner::CommandError;
use toml_edit::DocumentMut;

use super::changes::{Changes, already_exists, exists};
use super::destination::{Destination, manifest_in};
use super::outline::{NODE_SET_COMMENT, Outline, Reporting};
use super::paths::relative;
use super::source::Source;
use super::spec_files::{NO_SPEC, SpecDirectory};
use super::state::StateOutline;
use super::template::fill;
use super::{archive, c_files, crate_files, dependencies, go_files, package};

/// The lines of a target that disable crashes.
pub const NO_CRASHES: &str = "    // TODO: remove this line when the spec describes crashes.
    let simulation = simulation.disable(&[modelfuzz::ChoiceKind::Crash]);
";

/// The line in the skeleton that shows how to report an event.
const EMIT: &str = "//     cx.emit(spec::events::some_action(...));  // reports a spec action\n";

/// The language of the system under test.
#[derive(ValueEnum, Clone, Copy, Debug, PartialEq, Eq)]
pub enum System {
    /// Rust
    Rust,
    /// C, or another language with a C interface
    C,
    /// Go, with goroutines
    Go,
}

/// A target in a project. The target may already exist.
pub struct TargetFiles<'a> {
    pub destination: &'a Destination,
    pub name: &'a str,
    pub system: System,
}

impl<'a> TargetFiles<'a> {
    /// Finds a target that `modelfuzz new` has created.
    pub fn find(destination: &'a Destination, name: &'a str) -> Option<TargetFiles<'a>> {
        for system in [System::Rust, System::Go, System::C] {
            let target = TargetFiles {
                destination,
                name,
                system,
            };

            let has_language =
                system != System::Go || target.directory().join("go/go.mod").is_file();
            if has_language && target.spec_directory().join("mod.rs").is_file() {
                return Some(target);
            }
        }
        None
    }

    pub fn directory(&self) -> PathBuf {
        match self.system {
            System::Rust => self.destination.root.join("tests").join(self.name),
            System::C | System::Go => self.destination.fuzz().join(self.name),
        }
    }

    fn spec_directory(&self) -> PathBuf {
        match self.system {
            System::Rust => self.directory().join("spec"),
            System::C | System::Go => self.directory().join("src/spec"),
        }
    }

    /// Returns what the nodes report. A target keeps its events until the user deletes them.
    pub fn reporting(&self) -> Reporting {
        if self.system != System::Rust || exists(&self.spec_directory().join("events.rs")) {
            return Reporting::Events;
        }
        Reporting::State
    }

    /// Returns the `--node-set` with which the target was last generated.
    pub fn node_set(&self) -> Option<String> {
        let config = fs::read_to_string(self.spec_directory().join("Fuzz.cfg")).ok()?;
        let mut lines = config.lines();
        lines.find_map(|line| Some(line.strip_prefix(NODE_SET_COMMENT)?.to_owned()))
    }

    /// Writes the files that depend on the spec.
    pub fn generate(&self, outline: &Outline, changes: &mut Changes) -> Result<(), CommandError> {
        let directory = self.spec_directory();
        let spec = SpecDirectory::new(outline, &directory, self.destination.top());
        let files = match self.system {
            System::Rust => spec.rust_files(),
            System::C | System::Go => spec.foreign_files(),
        };
        for (name, text) in files {
            changes.generate(directory.join(name), &text)?;
        }

        if outline.state.is_some() {
            let manifest = self.destination.root.join("Cargo.toml");
            changes.edit_manifest(manifest, "", dependencies::add_serde)?;
        }

        let (path, events) = match self.system {
            System::Rust => return Ok(()),
            System::C => (c_files::EVENTS_FILE, c_files::events(outline)),
            System::Go => (go_files::EVENTS_FILE, go_files::events(outline, self.name)),
        };
        changes.generate(self.directory().join(path), &events)
    }

    /// Writes the files that the user will maintain, and adds the target to the manifests.
    pub fn create(
        &self,
        outline: Option<&Outline>,
        source: &Source,
        changes: &mut Changes,
    ) -> Result<(), CommandError> {
        if exists(&self.directory()) {
            return Err(already_exists(&self.directory()));
        }

        match (self.system, outline) {
            (System::Rust, _) => self.create_test(outline, source, changes),
            (_, Some(outline)) => self.create_crate(outline, source, changes),
            (_, None) => Err(CommandError::usage(
                "a C or Go target needs a spec\nhelp: add `--spec=FILE.tla`",
            )),
        }
    }

    fn create_test(
        &self,
        outline: Option<&Outline>,
        source: &Source,
        changes: &mut Changes,
    ) -> Result<(), CommandError> {
        let (root, name) = (&self.destination.root, self.name);
        let same_test = self.directory().with_extension("rs");
        if exists(&same_test) {
            return Err(already_exists(&same_test));
        }

        changes.create(self.directory().join("main.rs"), test_source(name, outline));
        if outline.is_none() {
            changes.generate(self.spec_directory().join("mod.rs"), NO_SPEC)?;
        }

        let project = self.destination.package_name();
        let is_new_package = !exists(&root.join("Cargo.toml"));
        if self.destination.is_edition_2015() {
            return Err(CommandError::usage(
                "the package uses the 2015 edition, but a target needs 2018 or later\n\
                 help: set `edition` in Cargo.toml, or run the command in a new package for tests",
            ));
        }
        if is_new_package {
            changes.create_if_missing(root.join("src/lib.rs"), "//! The system under test.\n");
            changes.create_if_missing(root.join(".gitignore"), "/target\n");
        }

        let new_manifest =
            format!("[package]\nname = \"{project}\"\nversion = \"0.1.0\"\nedition = \"2024\"\n");
        changes.edit_manifest(root.join("Cargo.toml"), &new_manifest, |manifest| {
            package::add_test_dependency(manifest, source.entry(root, None))?;
            package::declare_test(manifest, name)
        })?;

        let top = self.destination.top().join("Cargo.toml");
        changes.edit_manifest(top, "", package::optimize_library_in_tests)?;

        self.edit_fuzz_package(source, changes, |manifest| {
            package::add_rust_target(manifest, name)
        })
    }

    fn create_crate(
        &self,
        outline: &Outline,
        source: &Source,
        changes: &mut Changes,
    ) -> Result<(), CommandError> {
        let (directory, name) = (self.directory(), self.name);
        let is_go = self.system == System::Go;
        let (language, mut files) = if is_go {
            (go_files::language(), go_files::files(name))
        } else {
            (c_files::language(name), c_files::files(name))
        };

        let library = source.entry(&directory, is_go.then_some("go"));
        files.extend(crate_files::files(outline, name, &library, &language));
        for (path, text) in files {
            changes.create(directory.join(path), text);
        }

        let binary = format!("fuzz_targets/{name}.rs");
        changes.create(
            self.destination.fuzz().join(binary),
            crate_files::binary_source(name),
        );

        self.edit_fuzz_package(source, changes, |manifest| {
            if is_go {
                package::speed_up_go(manifest)?;
            }
            package::add_target_crate(manifest, name)
        })
    }

    /// Creates the cargo-fuzz package if necessary, and edits its manifest.
    fn edit_fuzz_package(
        &self,
        source: &Source,
        changes: &mut Changes,
        edit: impl FnOnce(&mut DocumentMut) -> Result<(), String>,
    ) -> Result<(), CommandError> {
        let destination = self.destination;
        let fuzz = destination.fuzz();
        let path = fuzz.join("Cargo.toml");

        let is_new = !exists(&path);
        if is_new {
            // The new package is its own workspace, so it cannot be a member of another one.
            if destination.is_member(&fuzz) {
                exclude(destination, &fuzz, changes)?;
            }

            // A Rust target gets the versions of the project's tests instead.
            if self.system != System::Rust {
                changes.create_if_missing(fuzz.join("Cargo.lock"), package::LOCK);
            }

            let ignored = "artifacts\ncorpus\ncoverage\ntarget\n";
            changes.create_if_missing(fuzz.join(".gitignore"), ignored);
        }

        let values = [
            ("project", destination.package_name()),
            ("edition", destination.edition()),
        ];
        let new_manifest = fill(include_str!("templates/package.toml.txt"), &values);
        changes.edit_manifest(path, &new_manifest, |manifest| {
            package::prepare_fuzz_package(manifest, source.entry(&fuzz, Some("libfuzzer")))?;
            edit(manifest)
        })
    }

    /// Returns whether the user's target code ignores or disables crashes.
    pub fn mentions_crashes(&self) -> bool {
        let file = match self.system {
            System::Rust => "main.rs",
            System::C | System::Go => "src/lib.rs",
        };
        fs::read_to_string(self.directory().join(file))
            .is_ok_and(|code| code.contains("ChoiceKind::Crash") || code.contains("\"Crash\""))
    }

    /// Returns whether the cargo-fuzz package is a member of the user's workspace, in which case it
    /// has no profiles of its own.
    pub fn shares_profile(&self) -> bool {
        let manifest = manifest_in(&self.destination.fuzz());
        manifest.is_some_and(|manifest| !manifest.contains_key("workspace"))
    }
}

/// Returns the project's source for the library, writing the archive if it is needed and missing.
///
/// # Errors
///
/// Returns an error if `given` differs from the source that the project already uses.
pub fn provide_library(
    destination: &Destination,
    given: Option<Source>,
    changes: &mut Changes,
) -> Result<Source, CommandError> {
    let directory = destination.top().join(archive::DIRECTORY);
    let archived = Source::archive(destination);
    let text = |source: &Source| source.entry(&destination.root, None).to_string();

    let source = match (given, destination.known_source()) {
        // The library has another place in this version of the sources.
        (given, Some(Source::Path(old)))
            if !exists(&old) && (given.is_some() || old.starts_with(&directory)) =>
        {
            let source = given.unwrap_or_else(|| archived.clone());
            dependencies::move_library(destination, &old, &source, changes)?;
            source
        }
        (Some(given), Some(known)) if text(&given) != text(&known) => {
            return Err(CommandError::usage(format!(
                "the project already depends on `modelfuzz = {}`\n\
                 help: omit the option, or change the dependency in all manifests first",
                text(&known)
            )));
        }
        (Some(source), _) | (None, Some(source)) => source,
        (None, None) => Source::of_this_program(destination),
    };

    if text(&source) == text(&archived) && !exists(&directory) && archive::is_available() {
        for (path, text) in archive::files() {
            changes.create(directory.join(path), text);
        }

        // A pattern such as `*` would make cargo look for a manifest in the parent directory.
        let parent = directory.parent().expect("the directory is in the project");
        let is_parent_member = destination.is_member(parent);
        let excluded = if is_parent_member { parent } else { &directory };
        exclude(destination, excluded, changes)?;
    }
    Ok(source)
}

/// Keeps the packages in a directory out of the workspace, if there is a workspace.
fn exclude(
    destination: &Destination,
    directory: &Path,
    changes: &mut Changes,
) -> Result<(), CommandError> {
    let Some(workspace) = &destination.workspace else {
        return Ok(());
    };

    changes.edit_manifest(workspace.join("Cargo.toml"), "", |manifest| {
        package::exclude(manifest, &relative(workspace, directory))
    })
}

/// Returns a Rust target's `main.rs`: a skeleton if there is a spec, otherwise a working example.
fn test_source(name: &str, outline: Option<&Outline>) -> String {
    let name = ("name", name.to_owned());
    let Some(outline) = outline else {
        return fill(include_str!("templates/register.rs.txt"), &[name]);
    };

    let (emit, methods, settings) = match &outline.state {
        Some(state) => ("", state.node_methods(), state.settings()),
        None if outline.has_crash => (EMIT, String::new(), String::new()),
        None => (EMIT, String::new(), NO_CRASHES.to_owned()),
    };
    let values = [
        name,
        (
            "links",
            outline
                .state
                .as_ref()
                .map_or("", StateOutline::links)
                .to_owned(),
        ),
        ("emit", emit.to_owned()),
        ("methods", methods),
        ("sizes", outline.sizes().to_owned()),
        ("settings", settings),
    ];
    fill(include_str!("templates/skeleton.rs.txt"), &values)
}
