//! Checks that no command passes without evidence.
//!
//! Most tests run `store.c`, a small replicated store whose bugs are selected by words.

#![cfg(all(feature = "server", target_arch = "x86_64"))]
#![allow(clippy::unwrap_used, reason = "a test panics when it fails")]

mod campaigns;
mod client_programs;
mod controls;
mod false_blame;
#[cfg(feature = "shared_library")]
mod libraries;
mod mistakes;
mod obligations;
mod promises;
mod stored_failures;
mod table;

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::process::Command;

use tempfile::TempDir;

const PASSED: i32 = 0;
const FAILED: i32 = 1;
const INVALID: i32 = 2;
const DIFFERS: i32 = 3;
const UNKNOWN: i32 = 5;
const FOUND: i32 = 77;

const BASE: &str = "nodes = 1
    server.command = ['{here}/store', '{port}', '{number}', '{var.words}', '{env.WORDS}']
    client = { protocol = 'http', definite_errors = '^409' }
    check.stable_rounds = 1
    operations.set = 'POST /set/{key}/{value}'
    operations.get = { request = 'GET /get/{key}', compare = true }";

/// The lines for tests that are about one check, and whose searches are too short for anything else.
const NARROW: &str = "check.stable_calls = []
    waivers = { control = 'a test', results = 'a test', effect = 'a test', 'calls/*' = 'a test' }";

const API: &str = "check.api = 'KeyValue'";
const RESTART: &str = "check.restart = 'crash keep'";
const REPLICAS: &str = "nodes = 3\ncheck.replicas = true";
const HEALTH: &str = "operations.health = { request = 'GET /health', compare = true }";
const COMPACT: &str =
    "operations.compact = { request = 'POST /compact', check = false, weight = 0 }";
const TESTS: &str = "client.test_directory = 'test'";

const SAME_SYSTEM: &str = "the specs have not changed";

const WRITE: &str = "call n1 set key=key2";
const LOST_WRITE: &str = "call n1 set key=key2; crash n1 keep; restart n1; call n1 get key=key2";

/// A directory in which a target runs.
struct Project {
    directory: TempDir,
    binary: &'static str,
    option: &'static str,
    /// A further argument for searches.
    waiver: Option<&'static str>,
    /// Further words for the store, which it gets through the environment.
    words: &'static str,
}

impl Project {
    fn of(binary: &'static str, option: &'static str) -> Project {
        Project {
            directory: tempfile::tempdir().unwrap(),
            binary,
            option,
            waiver: None,
            words: "",
        }
    }

    /// Sets up the store with some words, and with further lines for a [narrow](NARROW) cluster file.
    fn store(words: &str, lines: &[&str]) -> Project {
        let project = Project::with_defaults(words, lines);
        project.write("narrow.toml", NARROW);
        project
    }

    /// Like [`Project::store`], but with the default stable calls and without waivers.
    fn with_defaults(words: &str, lines: &[&str]) -> Project {
        let project = Project::of(env!("CARGO_BIN_EXE_server"), "--cluster=cluster.toml");
        project.build("");
        project.write("base.toml", &format!("{BASE}\nvariables.words = '{words}'"));
        project.write("narrow.toml", "");
        project.configure(lines);
        project
    }

    fn configure(&self, lines: &[&str]) {
        self.write(
            "cluster.toml",
            &format!(
                "extends = ['base.toml', 'narrow.toml']\n{}",
                lines.join("\n")
            ),
        );
    }

    /// Compiles a version of the store that always has these words.
    fn build(&self, words: &str) {
        let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/verdicts/store.c");
        self.compile(&[
            source,
            "-static",
            "-o",
            "store",
            &format!("-DWORDS=\"{words}\""),
        ]);
    }

    fn compile(&self, arguments: &[&str]) {
        let mut compiler = Command::new("cc");
        compiler.args(arguments).current_dir(&self.directory);
        assert!(compiler.status().unwrap().success());
    }

    fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    fn write(&self, name: &str, text: &str) {
        fs::create_dir_all(self.path(name).parent().unwrap()).unwrap();
        fs::write(self.path(name), text).unwrap();
    }

    fn write_schedule(&self, name: &str, schedule: &str) {
        self.write(name, &schedule.replace("; ", "\n"));
    }

    fn write_test(&self, name: &str, script: &str) {
        let name = format!("test/{name}");
        self.write(&name, &format!("#!/bin/sh\n{script}"));
        fs::set_permissions(self.path(&name), fs::Permissions::from_mode(0o755)).unwrap();
    }

    /// Runs a command, and checks its exit code and a part of its output. Returns the output.
    #[track_caller]
    fn expect(&self, command: &str, code: i32, part: &str) -> String {
        let is_search = !["replay", "minimize", "coverage", "merge"]
            .iter()
            .any(|it| command.starts_with(it));
        let output = Command::new(self.binary)
            .args(command.split_whitespace())
            .args(self.option.split(' '))
            .args(self.waiver.filter(|_| is_search))
            .env("WORDS", self.words)
            .current_dir(&self.directory)
            .output()
            .unwrap();

        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert_eq!(output.status.code(), Some(code), "{command}: {text}");
        assert!(text.contains(part), "{command}: no `{part}` in\n{text}");
        text
    }

    #[track_caller]
    fn replay(&self, schedule: &str, code: i32, part: &str) -> String {
        self.write_schedule("schedule.txt", schedule);
        self.expect("replay schedule.txt", code, part)
    }

    /// Runs a search that is long enough to tell what a setup does not check.
    #[track_caller]
    fn full_search(&self, code: i32, part: &str) -> String {
        self.expect("-seed=1 -runs=25 --max-choices=20", code, part)
    }

    /// Runs a short search that starts with this schedule.
    #[track_caller]
    fn search(&self, seed: &str, code: i32, part: &str) -> String {
        self.write_schedule("seeds/seed.txt", seed);
        self.expect(
            "-seed_inputs=seeds/seed.txt -seed=1 -runs=6 --max-choices=6",
            code,
            part,
        )
    }
}
