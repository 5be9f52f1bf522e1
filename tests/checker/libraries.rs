//! Commands that load a spec whose modules are in several directories.

#![allow(clippy::unwrap_used, reason = "a test panics when it fails")]

use std::fs;
use std::process::{Command, Output};

/// Runs the CLI in a directory in which `Top.tla` extends `a/A.tla` and `b/B.tla`.
fn run(arguments: &[&str]) -> Output {
    Command::new(env!("CARGO_BIN_EXE_modelfuzz"))
        .args(arguments)
        .current_dir("tests/tla/two_libraries")
        .output()
        .unwrap()
}

#[test]
fn module_path_can_be_repeated() {
    let directory = tempfile::tempdir().unwrap();
    let log = directory.path().join("log");
    fs::write(&log, "{\"event\": \"Next\"}\n").unwrap();
    let log = log.to_str().unwrap();

    for command in [&["check", "Top.tla"][..], &["validate", "Top.tla", log]] {
        let both = run(&[command, &["--module-path=a", "--module-path=b"]].concat());
        assert_eq!(both.status.code(), Some(0), "{both:?}");

        let one = run(&[command, &["--module-path=a"]].concat());
        let message = String::from_utf8_lossy(&one.stderr);
        assert!(message.contains("there is no module `B`"), "{one:?}");
    }
}
