//! Sets `cfg(sanitized)` in builds with a sanitizer, which has signal handlers of its own. Sets
//! `cfg(custom_libfuzzer)` if `libfuzzer-sys` links another libFuzzer instead of its own source.

#[expect(
    clippy::disallowed_methods,
    reason = "cargo configures build scripts with environment variables"
)]
fn main() {
    println!("cargo::rustc-check-cfg=cfg(sanitized)");
    println!("cargo::rustc-check-cfg=cfg(fuzzing)");
    println!("cargo::rustc-check-cfg=cfg(custom_libfuzzer)");
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rerun-if-env-changed=CUSTOM_LIBFUZZER_PATH");

    if std::env::var_os("CUSTOM_LIBFUZZER_PATH").is_some() {
        println!("cargo::rustc-cfg=custom_libfuzzer");
    }

    // `cfg(sanitize = "...")` is unstable, so this reads the compiler flags.
    let flags = std::env::var("CARGO_ENCODED_RUSTFLAGS").unwrap_or_default();
    if flags.contains("sanitizer=") {
        println!("cargo::rustc-cfg=sanitized");
    }
}
