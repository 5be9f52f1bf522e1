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

struct Build {
    assembly: String,
    messages: String,
}

impl Build {
    fn hooks(&self) -> Vec<&str> {
        let is_used = |hook: &&str| self.assembly.contains(hook);
        HOOKS.into_iter().filter(is_used).collect()
    }
}

/// Builds the library with cargo-fuzz's flags, running a shell command before each call to rustc.
fn build(arguments: &[&str], before_rustc: &str) -> Build {
    build_as("small", RUSTFLAGS, arguments, before_rustc)
}

fn build_as(package: &str, rustflags: &str, arguments: &[&str], before_rustc: &str) -> Build {
    let directory = tempfile::Builder::new()
        .prefix("two words")
        .tempdir()
        .unwrap();
    let root = directory.path();

    let manifest = format!(
        "[package]\nname = '{package}'\nedition = '2024'\n[lib]\npath = 'lib.rs'\n[workspace]\n\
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
            "#[inline(never)] pub fn get(all: &[u64], i: usize) -> u64 { *all.get(i).unwrap() }\n\
             #[cfg(debug_assertions)] #[inline(never)] pub fn get_has_assertions() {}",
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
        .env("RUSTFLAGS", rustflags)
        .env("RUSTC_BOOTSTRAP", "1")
        .env("RUSTC_WRAPPER", root.join("wrapper"))
        .current_dir(root)
        .output()
        .unwrap();
    let messages = String::from_utf8(output.stderr).unwrap();
    assert!(output.status.success(), "{messages}");

    let assembly = fs::read_to_string(root.join("small.s")).unwrap();
    Build { assembly, messages }
}

#[test]
fn a_crate_is_not_instrumented_and_exports_no_generic_code() {
    for profile in ["--profile=dev", "--profile=release"] {
        let build = build(&[profile], "");
        assert_eq!(build.hooks(), [""; 0], "{}", build.messages);

        for line in build
            .assembly
            .lines()
            .filter(|line| line.contains(".globl"))
        {
            assert!(line.contains("small3get"), "{line}");
        }
    }
}

#[test]
fn a_target_can_keep_the_instrumentation() {
    let build = build(&["--features=modelfuzz-instrumentation/keep"], "");
    assert_eq!(build.hooks(), HOOKS);
}

#[test]
fn a_toolchain_that_rejects_the_flags_file_still_builds() {
    let build = build(&[], r#"case "$*" in *"--cfg @"*) exit 1 ;; esac"#);

    assert_eq!(build.hooks(), HOOKS);
    assert!(build.messages.contains("fuzzing will be slower"));
}

#[test]
fn a_release_build_neither_optimises_a_cold_crate_nor_gives_it_assertions() {
    let build = build_as("modelfuzz-report", "", &["--release"], "");

    assert!(build.assembly.contains("SliceIndex"));
    assert!(!build.assembly.contains("has_assertions"));
}

#[test]
fn a_debug_build_optimises_only_the_spec_compiler() {
    let is_optimised = |package| {
        let build = build_as(package, "", &["--config=profile.dev.debug=false"], "");
        !build.assembly.contains("SliceIndex")
    };

    assert!(is_optimised("modelfuzz-spec"));
    assert!(!is_optimised("modelfuzz-engine"));
}

/// A new LLVM may rename a pass. Users would not notice, except that their first build takes twice as long.
#[test]
fn this_toolchain_accepts_our_passes() {
    let show_flags = r#"for it; do case "$it" in @*) cat "${it#@}" >&2 ;; esac; done"#;
    let Build { assembly, messages } = build_as("small", "", &["--release"], show_flags);

    assert!(messages.contains("-Cno-prepopulate-passes"), "{messages}");
    assert!(!assembly.contains("SliceIndex"));
}
