//! Runs the CLI on Quint and PlusCal specs and ITF traces.

#![cfg(test)]
#![cfg(unix)]

mod commands;
mod examples;
mod itf;
mod language;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

use serde_json::Value as Json;
use tempfile::TempDir;

/// Returns whether Quint is installed. Otherwise, the caller must skip its test.
fn has_quint() -> bool {
    static IS_INSTALLED: LazyLock<bool> =
        LazyLock::new(|| Command::new("quint").arg("--version").output().is_ok());

    if !*IS_INSTALLED {
        modelfuzz_testkit::skip(
            "Quint is missing; run `.ci/setup quint`, then `source .ci/environment`",
        );
    }
    *IS_INSTALLED
}

/// A user's working directory.
struct Directory(TempDir);

impl Directory {
    fn new() -> Directory {
        Directory(tempfile::tempdir().unwrap())
    }

    fn with(files: &[(&str, &str)]) -> Directory {
        let directory = Directory::new();
        for (name, text) in files {
            directory.write(name, text);
        }
        directory
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn write(&self, name: &str, text: &str) {
        fs::create_dir_all(self.path(name).parent().unwrap()).unwrap();
        fs::write(self.path(name), text).unwrap();
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap()
    }

    fn command(&self, arguments: &str) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_modelfuzz"));
        command.args(arguments.split(' ')).current_dir(&self.0);
        command
    }

    /// Runs modelfuzz, and checks its exit code and parts of its output.
    #[track_caller]
    fn expect(&self, arguments: &str, code: i32, parts: &[&str]) -> String {
        expect(&mut self.command(arguments), code, parts)
    }

    /// Runs Quint to write a random trace to `run.itf.json`. Returns the trace or Quint's errors.
    fn quint_run(&self, spec: &Path, options: &[String]) -> Result<Json, String> {
        // The default backend would download an executable. Quint is very slow on some specs.
        let output = Command::new("sh")
            .args(["-c", r#"ulimit -t 60; exec "$0" "$@""#, "quint"])
            .args(["run", "--backend=typescript", "--out-itf=run.itf.json"])
            .args(["--seed=1", "--max-samples=1", "--max-steps=10"])
            .arg(spec)
            .args(options)
            .current_dir(&self.0)
            .output()
            .unwrap();

        if !output.status.success() {
            return Err(String::from_utf8_lossy(&output.stderr).into_owned());
        }
        Ok(serde_json::from_str(&self.read("run.itf.json")).unwrap())
    }
}

#[track_caller]
fn expect(command: &mut Command, code: i32, parts: &[&str]) -> String {
    let output = command.output().unwrap();
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();

    assert_eq!(output.status.code(), Some(code), "{text}");
    for part in parts {
        assert!(text.contains(part), "expected `{part}` in:\n{text}");
    }
    text
}
