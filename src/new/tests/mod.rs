//! Tests of `new`. The tutorial and `.ci/steps/installed` also compile and run the generated projects.

mod dependencies;
mod generated_code;
mod projects;
mod versions;

use std::fs;
use std::path::PathBuf;

use clap::Parser;
use tempfile::TempDir;

use super::*;

const LOCK: &str = r"---- MODULE Lock ----
CONSTANTS Node, Nil
VARIABLES holder
Init == holder = Nil
Grant(i) == holder = Nil /\ holder' = i
Free == holder # Nil /\ holder' = Nil
Next == Free \/ \E i \in Node : Grant(i)
====";

const PACKAGE: &str = "[package]\nname = \"shop\"\nedition = \"2021\"\n";

#[derive(Parser)]
struct TestCli {
    #[command(flatten)]
    args: NewArgs,
}

/// A temporary user project.
struct Project(TempDir);

impl Project {
    fn with(files: &[(&str, &str)]) -> Project {
        let project = Project(TempDir::new().unwrap());
        for (path, text) in files {
            project.write(path, text);
        }
        project
    }

    fn path(&self, path: &str) -> PathBuf {
        self.0.path().join(path)
    }

    fn write(&self, path: &str, text: &str) {
        fs::create_dir_all(self.path(path).parent().unwrap()).unwrap();
        fs::write(self.path(path), text).unwrap();
    }

    fn read(&self, path: &str) -> String {
        fs::read_to_string(self.path(path)).expect(path)
    }

    /// Runs `modelfuzz new` in a directory of the project, and returns the output or the error. `@`
    /// stands for the project directory.
    fn new_in(&self, directory: &str, line: &str) -> Result<String, String> {
        let root = self.0.path().to_str().unwrap();
        let words = line.split(' ').map(|word| word.replace('@', root));
        let cli = TestCli::try_parse_from(std::iter::once("new".to_owned()).chain(words))
            .map_err(|error| error.to_string())?;

        let mut out = Vec::new();
        let mut console = Console {
            out: &mut out,
            err: &mut Vec::new(),
        };
        let result = run_in(&self.path(directory), &cli.args, &mut console);

        let output = String::from_utf8(out).unwrap();
        match result {
            Ok(_) => Ok(output),
            Err(error) => Err(format!("{output}{error}")),
        }
    }

    /// Runs `modelfuzz new` without the library archive.
    fn run(&self, line: &str) -> Result<String, String> {
        self.new_in("", &format!("{line} --modelfuzz=0.1"))
    }

    /// Returns the path and contents of every file.
    fn files(&self) -> Vec<(PathBuf, String)> {
        let mut files = Vec::new();
        let mut directories = vec![self.0.path().to_owned()];
        while let Some(directory) = directories.pop() {
            for entry in fs::read_dir(directory).unwrap() {
                let path = entry.unwrap().path();
                if path.is_dir() {
                    directories.push(path);
                } else {
                    files.push((path.clone(), fs::read_to_string(path).unwrap()));
                }
            }
        }

        files.sort();
        files
    }
}
