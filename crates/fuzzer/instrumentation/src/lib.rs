//! Exempts modelfuzz's crates from cargo-fuzz's instrumentation. Their build scripts call
//! [`configure`].
//!
//! cargo-fuzz sets `RUSTFLAGS`, which apply to every crate, so most of a run would be spent tracing
//! the TLA+ evaluator. Stable Cargo has no flags for a single package, and a rustc wrapper would
//! affect all of the user's builds. Instead, a build script prints this:
//!
//! ```text
//! cargo::rustc-cfg=@/path/to/flags
//! ```
//!
//! Cargo passes `--cfg @/path/to/flags` after `RUSTFLAGS`, and rustc replaces the second argument
//! with the lines of the file. The first line completes `--cfg`, and the others override
//! cargo-fuzz's flags.
//!
//! **Cargo does not promise this, and LLVM's options are unstable.** We therefore try it on an empty
//! program first. If that fails, the crate stays instrumented, which is only slower. Replace this
//! crate with Cargo's `profile-rustflags` once that is stable.

use std::path::Path;
use std::process::Command;
use std::{env, fs, io};

const PROBE_MANIFEST: &str = "[package]\nname = 'probe'\nedition = '2024'\n[workspace]\n";

/// This program compiles only if rustc has read the flags file.
const PROBE_PROGRAM: &str = "#[cfg(modelfuzz_uninstrumented)]\nfn main() {}\n";

/// These packages take longer to optimise than all the others, and do almost no work during a search.
const UNOPTIMISED: [&str; 5] = [
    "modelfuzz-pipeline",
    "modelfuzz-report",
    "modelfuzz-runner",
    "modelfuzz-syntax",
    "modelfuzz-test",
];

/// Turns off edge coverage, comparison hooks, AddressSanitizer's checks and debug assertions for
/// the crate being built, and lowers its optimisation level. Generic code is still instrumented
/// where the user's crates instantiate it.
///
/// Also sets `cfg(sanitized)` if the program links a sanitizer, because `cfg(sanitize)` is unstable.
///
/// # Panics
///
/// Panics if the caller is not a build script.
pub fn configure() {
    // Without such a line, a change to any file in the package would rerun the script.
    println!("cargo::rerun-if-env-changed=CARGO_ENCODED_RUSTFLAGS");
    let rustflags = variable("CARGO_ENCODED_RUSTFLAGS");

    println!("cargo::rustc-check-cfg=cfg(sanitized)");
    if rustflags.contains("sanitizer=") {
        println!("cargo::rustc-cfg=sanitized");
    }

    if cfg!(feature = "keep") || !rustflags.contains("sancov-module") {
        return;
    }

    match probe(Path::new(&variable("OUT_DIR")), &overrides(&rustflags)) {
        Ok(instruction) => println!("{instruction}"),
        Err(error) => println!(
            "cargo::warning=fuzzing will be slower, because this crate stays instrumented: {error}"
        ),
    }
}

/// Returns the lines of the flags file.
fn overrides(rustflags: &str) -> String {
    let mut lines = vec![
        "modelfuzz_uninstrumented",
        "-Cllvm-args=-sanitizer-coverage-level=0",
        "-Cdebug-assertions=off",
        "-Cdebuginfo=0",
    ];

    // Level 3 takes longer to compile, and gains little.
    if UNOPTIMISED.contains(&&*variable("CARGO_PKG_NAME")) {
        lines.push("-Copt-level=0");
    } else if variable("OPT_LEVEL") == "3" {
        lines.push("-Copt-level=2");
    }

    // The other sanitizers report false errors unless all code is instrumented.
    if rustflags.contains("sanitizer=address") {
        lines.push("-Cllvm-args=-force-remove-attribute=sanitize_address -asan-globals=0");
        // LLVM removes no attributes at optimisation level 0.
        lines.push("-Cllvm-args=-asan-instrument-reads=0 -asan-instrument-writes=0 -asan-stack=0");
        // Unoptimised user code would reuse our unchecked instances of functions such as `ptr::read`.
        lines.push("-Zshare-generics=off");
    }
    lines.join("\n")
}

/// Builds an empty program with the overrides, and returns the Cargo instruction that applies them.
/// The build inherits this one's compiler, wrapper and flags.
fn probe(out: &Path, overrides: &str) -> io::Result<String> {
    let flags = out.join("flags");
    fs::write(&flags, overrides)?;
    let instruction = format!("cargo::rustc-cfg=@{}", flags.display());

    let package = out.join("probe");
    let script = format!("fn main() {{ println!(\"{{}}\", {instruction:?}); }}");
    fs::create_dir_all(package.join("src"))?;
    fs::write(package.join("Cargo.toml"), PROBE_MANIFEST)?;
    fs::write(package.join("build.rs"), script)?;
    fs::write(package.join("src/main.rs"), PROBE_PROGRAM)?;

    // The outer build holds the lock on its own directories.
    let output = Command::new(variable("CARGO"))
        .args([
            "build",
            "--release",
            "--offline",
            "--target",
            &variable("TARGET"),
        ])
        .env("CARGO_TARGET_DIR", package.join("target"))
        .env("CARGO_BUILD_BUILD_DIR", package.join("target"))
        .current_dir(&package)
        .output()?;
    fs::remove_dir_all(package)?;

    if !output.status.success() {
        let log = out.join("probe.log");
        fs::write(&log, output.stderr)?;
        return Err(io::Error::other(format!("see {}", log.display())));
    }
    Ok(instruction)
}

#[expect(
    clippy::disallowed_methods,
    reason = "cargo configures build scripts with environment variables"
)]
fn variable(name: &str) -> String {
    env::var(name).unwrap_or_else(|error| panic!("cargo sets {name}: {error}"))
}
