//! Decides how modelfuzz's crates are compiled in a user's build. Their build scripts call [`configure`].
//!
//! cargo-fuzz sets `RUSTFLAGS`, which apply to every crate, so most of a run would be spent tracing
//! the TLA+ evaluator. A release build would also spend minutes optimising code that runs once. Stable
//! Cargo has no flags for a single package, ignores the profiles of dependencies, and a rustc wrapper would
//! affect all of the user's builds. Instead, a build script prints this:
//!
//! ```text
//! cargo::rustc-cfg=@/path/to/flags
//! ```
//!
//! Cargo passes `--cfg @/path/to/flags` after its own flags and `RUSTFLAGS`, and rustc replaces the second
//! argument with the lines of the file. The first line completes `--cfg`, and the others override the
//! earlier flags.
//!
//! **Cargo does not promise this, and LLVM's options are unstable.** We therefore try both on an empty
//! library first: Cargo once, in this crate's build script, and each crate's flags here. If that fails,
//! the crate is compiled like any other, which is only slower. Replace this crate with Cargo's
//! `profile-rustflags` once that is stable.

use std::path::Path;
use std::process::Command;
use std::{env, fs, io};

/// These packages do almost no work during a search, whatever the profile says.
const UNOPTIMISED: [&str; 6] = [
    "modelfuzz-mismatch",
    "modelfuzz-pipeline",
    "modelfuzz-report",
    "modelfuzz-runner",
    "modelfuzz-syntax",
    "modelfuzz-test",
];

/// No search waits for this package either, but its unoptimised stack frames are too large for its limits
/// on nesting.
const ALWAYS_OPTIMISED: &str = "modelfuzz-spec";

/// Replaces LLVM's standard passes, which run in full on every small generic function before it is inlined
/// and thrown away. The first round here only inlines, and the costly passes then run once on what is left.
const PASSES: &str = "-Cpasses=function<eager-inv>(lower-expect) \
    cgscc(inline,function<eager-inv>(sroa,early-cse,simplifycfg)) \
    globalopt globaldce \
    cgscc(inline,function-attrs,function<eager-inv>(\
        sroa,instcombine<no-verify-fixpoint>,simplifycfg,memcpyopt,sroa,\
        jump-threading,correlated-propagation,loop-mssa(loop-rotate,licm),gvn,dse,\
        expand-memcmp,instcombine<no-verify-fixpoint>,simplifycfg)) \
    globaldce";

/// Optimises the crate being built only as far as a search gains from it. Under cargo-fuzz, also turns off
/// edge coverage, comparison hooks, AddressSanitizer's checks and debug assertions. Generic code is still
/// compiled with the user's flags where the user's crates instantiate it.
///
/// Also sets `cfg(sanitized)` if the program links a sanitizer, and `cfg(address_sanitized)` for AddressSanitizer,
/// because `cfg(sanitize)` is unstable.
///
/// # Panics
///
/// Panics if the caller is not a build script.
pub fn configure() {
    // Without such a line, a change to any file in the package would rerun the script.
    println!("cargo::rerun-if-env-changed=CARGO_ENCODED_RUSTFLAGS");
    let rustflags = variable("CARGO_ENCODED_RUSTFLAGS");

    println!("cargo::rustc-check-cfg=cfg(sanitized, address_sanitized)");
    if rustflags.contains("sanitizer=address") {
        println!("cargo::rustc-cfg=address_sanitized");
    }
    if rustflags.contains("sanitizer=") {
        println!("cargo::rustc-cfg=sanitized");
    }

    let is_fuzzing = rustflags.contains("sancov-module");
    let mut flags = optimisation(&rustflags);
    if is_fuzzing {
        flags.extend(without_instrumentation(&rustflags));
    }
    if flags.is_empty() || is_fuzzing && cfg!(feature = "keep") {
        return;
    }

    match probe(&rustflags, &flags) {
        Ok(instruction) => println!("{instruction}"),
        Err(error) if is_fuzzing => println!(
            "cargo::warning=fuzzing will be slower, because this crate stays instrumented: {error}"
        ),
        Err(_) => {}
    }
}

/// Returns the flags that make an optimised build cheaper.
fn optimisation(rustflags: &str) -> Vec<&'static str> {
    let package = variable("CARGO_PKG_NAME");
    if variable("OPT_LEVEL") == "0" && package != ALWAYS_OPTIMISED {
        return Vec::new();
    }

    if UNOPTIMISED.contains(&&*package) {
        // Cargo leaves debug assertions to rustc's default, which enables them at this level.
        return vec!["-Copt-level=0", "-Cdebug-assertions=off"];
    }

    // Below level 2, a crate would call the unoptimised crates' instances of generic functions. With several
    // codegen units, some code is optimised twice.
    let mut flags = vec!["-Copt-level=2", "-Ccodegen-units=1"];

    // A sanitizer would run before our passes, and hide all copying of memory from them.
    if !rustflags.contains("sanitizer=") {
        flags.extend(["-Cno-prepopulate-passes", PASSES]);
    }
    flags
}

/// Returns the flags that undo those of cargo-fuzz.
fn without_instrumentation(rustflags: &str) -> Vec<&'static str> {
    let mut flags = vec![
        "-Cllvm-args=-sanitizer-coverage-level=0",
        "-Cdebug-assertions=off",
        "-Cdebuginfo=0",
    ];

    // The other sanitizers report false errors unless all code is instrumented.
    if rustflags.contains("sanitizer=address") {
        flags.push("-Cllvm-args=-force-remove-attribute=sanitize_address -asan-globals=0");
        // LLVM removes no attributes at optimisation level 0.
        flags.push("-Cllvm-args=-asan-instrument-reads=0 -asan-instrument-writes=0 -asan-stack=0");
        // Unoptimised user code would reuse our unchecked instances of functions such as `ptr::read`.
        flags.push("-Zshare-generics=off");
    }
    flags
}

/// Compiles a small library with the flags, and returns the Cargo instruction that applies them.
fn probe(rustflags: &str, flags: &[&str]) -> io::Result<String> {
    if !cfg!(has_flags_files) {
        return Err(io::Error::other("Cargo does not pass on a flags file"));
    }

    let out = variable("OUT_DIR");
    let [file, library, log] =
        ["flags", "probe.rs", "probe.log"].map(|it| Path::new(&out).join(it));
    fs::write(&file, format!("modelfuzz_flags\n{}", flags.join("\n")))?;
    fs::write(&library, "#[inline(never)]\npub fn probe() {}\n")?;

    let argument = format!("@{}", file.display());
    let output = Command::new(variable("RUSTC"))
        .args(["--crate-type=lib", "--emit=obj", "--out-dir", &out])
        .args(["--target", &variable("TARGET")])
        .args(rustflags.split_terminator('\x1f'))
        .args(["--cfg", &argument])
        .arg(library)
        .output()?;

    if !output.status.success() {
        fs::write(&log, output.stderr)?;
        return Err(io::Error::other(format!("see {}", log.display())));
    }
    Ok(format!("cargo::rustc-cfg={argument}"))
}

#[expect(
    clippy::disallowed_methods,
    reason = "cargo configures build scripts with environment variables"
)]
fn variable(name: &str) -> String {
    env::var(name).unwrap_or_else(|error| panic!("cargo sets {name}: {error}"))
}
