//! `modelfuzz new --ci`: writes GitHub workflows that fuzz a project's targets.

use std::fs;
use std::path::Path;

use modelfuzz_runner::{CommandError, Console, Exit};

use super::changes::exists;
use super::go_files::GO_VERSION;
use super::source::remote_of_this_program;
use super::write::{self, Written};
use super::{archive, cluster_files};
use crate::Ended;
use crate::project::{current_directory, nearest_with};

/// Output paths, relative to the repository root, and their templates.
const TEMPLATES: [(&str, &str); 7] = [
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
    (
        ".clusterfuzzlite/target.options",
        include_str!("templates/ci/target.options"),
    ),
    (
        ".clusterfuzzlite/profile.c",
        include_str!("templates/ci/profile.c"),
    ),
    (
        ".clusterfuzzlite/project.yaml",
        "language: rust\nbase_os_version: ubuntu-24-04\n",
    ),
];

/// The workflow for cluster files, and its template.
const SERVERS: (&str, &str) = (
    ".github/workflows/modelfuzz-servers.yml",
    include_str!("templates/ci/servers.yml"),
);

/// The GitHub variable that supplies the modelfuzz repository URL when this build does not know it.
const SOURCE_VARIABLE: &str = "MODELFUZZ_REPOSITORY";

/// The facts about a project that the workflows depend on.
#[derive(Debug)]
struct Project {
    /// The path from the repository root to the project, such as `.` or `./services/lock`.
    directory: String,
    /// Whether the project directory has a `Cargo.toml`.
    is_cargo_project: bool,
    has_go_target: bool,
}

impl Project {
    /// Examines the project at `root` within a repository.
    fn new(root: &Path, repository: &Path) -> Result<Project, CommandError> {
        let below = root.strip_prefix(repository).expect("it is a parent");

        Ok(Project {
            directory: plain_path(below)?,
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
            .replace("@directory@", &self.directory)
    }
}

/// Converts a relative path to a string that is safe inside double quotes in both YAML and shell.
fn plain_path(path: &Path) -> Result<String, CommandError> {
    let is_plain = |c: char| c.is_alphanumeric() || " +-._".contains(c);

    let mut text = ".".to_owned();
    for part in path {
        let part = part.to_string_lossy();
        if !part.chars().all(is_plain) {
            return Err(CommandError::usage(format!(
                "the workflows cannot refer to the file or directory `{part}`\n\
                 help: use only letters, digits, spaces and `+-._` in its name"
            )));
        }
        text += "/";
        text += &part;
    }
    Ok(text)
}

/// Returns whether there is a `go.mod` in a directory, or at most `depth` levels below it.
fn has_go_module(directory: &Path, depth: u32) -> bool {
    if directory.join("go.mod").is_file() {
        return true;
    }

    let mut entries = fs::read_dir(directory).into_iter().flatten().flatten();
    depth > 0 && entries.any(|entry| has_go_module(&entry.path(), depth - 1))
}

/// Returns the workflow for a repository's cluster files, if it has any.
fn server_workflow(repository: &Path) -> Result<Option<String>, CommandError> {
    let mut lines = Vec::new();
    for path in cluster_files::find(repository) {
        let below = path.strip_prefix(repository).expect("it is a parent");
        lines.push(format!("          - \"{}\"", plain_path(below)?));
    }
    if lines.is_empty() {
        return Ok(None);
    }

    let source = match remote_of_this_program() {
        Some(remote) => format!("--git '{}' --rev {}", remote.url, remote.revision),
        None if archive::is_available() => format!("--git '${{{{ vars.{SOURCE_VARIABLE} }}}}'"),
        None => format!("--version {}", env!("CARGO_PKG_VERSION")),
    };

    let text = SERVERS.1.replace("@clusters@", &lines.join("\n"));
    Ok(Some(text.replace("@source@", &source)))
}

/// Writes the workflows. Writes nothing if any of the files exists.
pub fn run(console: &mut Console<'_>) -> Ended {
    let current = current_directory()?;
    let root = nearest_with(&current, "fuzz/Cargo.toml");

    // GitHub and ClusterFuzzLite look for their files only in the repository root. In a worktree or
    // a submodule, `.git` is a file.
    let start = root.unwrap_or(&current);
    let git_root = start.ancestors().find(|path| path.join(".git").exists());
    let repository = git_root.unwrap_or(start);

    let mut files = Vec::new();
    if let Some(root) = root {
        let project = Project::new(root, repository)?;
        files.extend(TEMPLATES.map(|(path, template)| (path, project.fill(template))));
    }
    let servers = server_workflow(repository)?;
    files.extend(servers.clone().map(|text| (SERVERS.0, text)));

    if files.is_empty() {
        return Err(CommandError::usage(format!(
            "could not find `fuzz/Cargo.toml` in `{}` or any parent directory, and the repository has \
             no cluster file\n\
             help: first create a target with `modelfuzz new NAME`",
            current.display()
        )));
    }

    // Print paths relative to the current directory where possible.
    let short = repository.strip_prefix(&current).unwrap_or(repository);
    write_files(short, &files, console)?;

    if git_root.is_none() {
        writeln!(
            console.out,
            "note: there is no git repository; the workflows expect its root in {}",
            repository.display()
        )?;
    }
    print_next_steps(root.is_some(), servers.as_deref(), console)?;
    Ok(Exit::Success.into())
}

fn write_files(
    repository: &Path,
    files: &[(&str, String)],
    console: &mut Console<'_>,
) -> Result<(), CommandError> {
    for (path, _) in files {
        let path = repository.join(path);
        if exists(&path) {
            return Err(CommandError::usage(format!(
                "{} already exists, so no file was written\n\
                 help: move the file aside, run the command again, and merge the two versions",
                path.display()
            )));
        }
    }

    let mut written = Written::new();
    for (path, text) in files {
        write::create(&repository.join(path), text, &mut written)?;
    }
    for path in written {
        writeln!(console.out, "wrote {}", path.display())?;
    }
    Ok(())
}

fn print_next_steps(
    has_targets: bool,
    server_workflow: Option<&str>,
    console: &mut Console<'_>,
) -> Result<(), CommandError> {
    if has_targets {
        writeln!(
            console.out,
            "\n\
             Commit these files. GitHub will run `cargo test` on every pull request. Every \
             night, four machines\n\
             will fuzz for an hour and push their corpus to your repository's `fuzz-corpus` \
             branch."
        )?;
    }

    if let Some(workflow) = server_workflow {
        writeln!(
            console.out,
            "\n{} fuzzes each cluster file on four machines for an hour every night.\n\
             Before you commit it, fill in its INSTALL_SERVERS variable.",
            SERVERS.0
        )?;
        if workflow.contains(SOURCE_VARIABLE) {
            writeln!(
                console.out,
                "On GitHub, set the {SOURCE_VARIABLE} variable to the URL of a git repository \
                 containing modelfuzz."
            )?;
        }
    }
    Ok(())
}
