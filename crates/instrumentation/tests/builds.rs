//! Builds a small library with cargo-fuzz's flags, and looks for instrumentation in the result.

#![cfg(all(target_os = "linux", target_arch = "x86_64", target_env = "gnu"))]
#![allow(clippy::unwrap_used, reason = "a failed test panics")]

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

const TARGET: &str = "x86_64-unknown-linux-gnu";

const RUSTFLAGS: &str = "-Cpasses=sancov-module -Cllvm-args=-sanitizer-coverage-level=4 \
    -Cllvm-args=-sanitizer-coverage-inline-8bit-counters -Cllvm-args=-sanitizer-coverage-pc-table \
    -Cllvm-args=-sanitizer-coverage-trace-compares -Zsanitizer=address -Cdebug-assertions";

const HOOKS: [&str; 3] = [
    "__sancov_cntrs",
    "__sanitizer_cov_trace_cmp",
    "__asan_report_load",
];

/// Builds the library, running a shell command before each call to rustc. Returns the hooks that the
/// library uses, and Cargo's messages.
fn build(arguments: &[&str], before_rustc: &str) -> (Vec<&'static str>, String) {
    let directory = tempfile::Builder::new()
        .prefix("two words")
        .tempdir()
        .unwrap();
    let root = directory.path();

    let manifest = format!(
        "[package]\nname = 'small'\nedition = '2024'\n[lib]\npath = 'lib.rs'\n[workspace]\n\
         [build-dependencies]\nmodelfuzz-instrumentation.path = {:?}",
        env!("CARGO_MANIFEST_DIR")
    );
    for (name, text) in [
        ("Cargo.toml", manifest.as_str()),
        (
            "build.rs",
            "fn main() { modelfuzz_instrumentation::configure() }",
        ),
        (
            "lib.rs",
            "#[inline(never)] pub fn get(all: &[u64], i: usize) -> u64 { all[i] }",
        ),
        (
            "wrapper",
            &format!("#!/bin/sh\n{before_rustc}\nexec \"$@\""),
        ),
    ] {
        fs::write(root.join(name), text).unwrap();
    }
    fs::set_permissions(root.join("wrapper"), fs::Permissions::from_mode(0o755)).unwrap();

    let output = Command::new(env!("CARGO"))
        .args([
            "rustc",
            "--offline",
            "--target",
            TARGET,
            "--target-dir=target",
        ])
        .args(arguments)
        .args(["--", "--emit=asm=small.s", "-Ccodegen-units=1"])
        .env("RUSTFLAGS", RUSTFLAGS)
        .env("RUSTC_BOOTSTRAP", "1")
        .env("RUSTC_WRAPPER", root.join("wrapper"))
        .current_dir(root)
        .output()
        .unwrap();
    let messages = String::from_utf8(output.stderr).unwrap();
    assert!(output.status.success(), "{messages}");

    let assembly = fs::read_to_string(root.join("small.s")).unwrap();
    let hooks = HOOKS.into_iter().filter(|hook| assembly.contains(hook));
    (hooks.collect(), messages)
}

#[test]
fn an_optimised_crate_is_not_instrumented() {
    let (hooks, messages) = build(&["--release"], "");
    assert!(hooks.is_empty(), "{hooks:?}: {messages}");
}

#[test]
fn a_debug_build_stays_instrumented() {
    assert_eq!(build(&[], "").0, HOOKS);
}

#[test]
fn a_target_can_keep_the_instrumentation() {
    let arguments = ["--release", "--features=modelfuzz-instrumentation/keep"];
    assert_eq!(build(&arguments, "").0, HOOKS);
}

#[test]
fn a_toolchain_that_rejects_the_flags_file_still_builds() {
    let reject = r#"case "$*" in *"--cfg @"*) exit 1 ;; esac"#;
    let (hooks, messages) = build(&["--release"], reject);

    assert_eq!(hooks, HOOKS);
    assert!(messages.contains("fuzzing will be slower"), "{messages}");
}
