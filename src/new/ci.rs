//! `modelfuzz new --ci`: writes GitHub workflows that fuzz the targets of a project.

use std::fs;
use std::path::{Path, PathBuf};

use modelfuzz_runner::{CommandError, Console, Exit};

use super::write::{self, Written};
use crate::Ended;
use crate::project::{current_folder, nearest_with};

/// The paths of the files below the root of the repository, and their templates.
const TEMPLATES: [(&str, &str); 5] = [
    (
        ".github/workflows/modelfuzz-pull-request.yml",
        include_str!("templates/ci/pull-request.yml"),
    ),
    (
        ".github/workflows/modelfuzz-nightly.yml",
        include_str!("templates/ci/nightly.yml"),
    ),
    (
        ".clusterfuzzlite/Dockerfile",
        include_str!("templates/ci/Dockerfile"),
    ),
    (
        ".clusterfuzzlite/build.sh",
        include_str!("templates/ci/build.sh"),
    ),
    (".clusterfuzzlite/project.yaml", "language: rust\n"),
];

/// The version of Go that targets in Go need.
const GO_VERSION: &str = "1.26";

/// The facts about a project that the workflows depend on.
#[derive(Debug)]
struct Project {
    /// The root of the git repository. GitHub and ClusterFuzzLite look for their files only there.
    repository: PathBuf,
    /// The path from the root of the repository to the project, such as `.` or `./services/lock`.
    folder: String,
    /// Whether the folder of the project has a `Cargo.toml`.
    is_cargo_project: bool,
    has_go_target: bool,
}

impl Project {
    /// Finds the project that contains a folder.
    fn above(folder: &Path) -> Result<Project, CommandError> {
        let Some(root) = nearest_with(folder, "fuzz/Cargo.toml") else {
            return Err(CommandError::usage(format!(
                "could not find `fuzz/Cargo.toml` in `{}` or any parent folder\n\
                 help: first create a target with `modelfuzz new NAME`",
                folder.display()
            )));
        };

        // In a worktree or a submodule, `.git` is a file.
        let repository = root.ancestors().find(|folder| folder.join(".git").exists());
        let repository = repository.unwrap_or(root);
        let below = root.strip_prefix(repository).expect("it is a parent");

        Ok(Project {
            repository: repository.to_owned(),
            folder: plain_path(below)?,
            is_cargo_project: root.join("Cargo.toml").is_file(),
            has_go_target: has_go_module(&root.join("fuzz"), 2),
        })
    }

    /// Fills in a template. Lines that start with `@cargo@` or `@go@` are optional.
    fn fill(&self, template: &str) -> String {
        let mut text = String::new();
        for line in template.lines() {
            let (is_needed, line) = if let Some(rest) = line.strip_prefix("@cargo@") {
                (self.is_cargo_project, rest)
            } else if let Some(rest) = line.strip_prefix("@go@") {
                (self.has_go_target, rest)
            } else {
                (true, line)
            };

            if is_needed {
                text += line;
                text += "\n";
            }
        }

        text.replace("@go_version@", GO_VERSION)
            .replace("@folder@", &self.folder)
    }
}

/// Converts a relative path to a text that YAML and shells read literally between double quotes.
fn plain_path(path: &Path) -> Result<String, CommandError> {
    let is_plain = |c: char| c.is_alphanumeric() || " +-._".contains(c);

    let mut text = ".".to_owned();
    for part in path {
        let part = part.to_string_lossy();
        if !part.chars().all(is_plain) {
            return Err(CommandError::usage(format!(
                "the workflows cannot name the folder `{part}`\n\
                 help: use only letters, digits, spaces and `+-._` in the name of the folder"
            )));
        }
        text += "/";
        text += &part;
    }
    Ok(text)
}

/// Returns whether there is a `go.mod` in a folder, or at most `depth` levels below it.
fn has_go_module(folder: &Path, depth: u32) -> bool {
    if folder.join("go.mod").is_file() {
        return true;
    }

    let mut entries = fs::read_dir(folder).into_iter().flatten().flatten();
    depth > 0 && entries.any(|entry| has_go_module(&entry.path(), depth - 1))
}

/// Writes the workflows. Writes nothing if any of the files exists.
pub fn run(console: &mut Console<'_>) -> Ended {
    let current = current_folder()?;
    let project = Project::above(&current)?;

    // Paths below the current folder print short.
    let repository = project.repository.strip_prefix(&current);
    let repository = repository.unwrap_or(&project.repository);

    for (path, _) in TEMPLATES {
        let path = repository.join(path);
        // Unlike `exists`, this also finds broken links.
        if path.symlink_metadata().is_ok() {
            return Err(CommandError::usage(format!(
                "{} already exists, so no file was written\n\
                 help: move the file away, run the command again, and merge both versions",
                path.display()
            )));
        }
    }

    let mut written = Written::new();
    for (path, template) in TEMPLATES {
        let text = project.fill(template);
        write::create(&repository.join(path), &text, &mut written)?;
    }
    for path in written {
        writeln!(console.out, "wrote {}", path.display())?;
    }

    if !project.repository.join(".git").exists() {
        writeln!(
            console.out,
            "note: there is no git repository; the workflows expect its root in {}",
            project.repository.display()
        )?;
    }
    writeln!(
        console.out,
        "\nCommit these files. On GitHub, each pull request then runs `cargo test`. Each night, \
         four machines\nfuzz for one hour, and push their corpus to the branch `fuzz-corpus` of \
         your repository."
    )?;
    Ok(Exit::Success.into())
}
