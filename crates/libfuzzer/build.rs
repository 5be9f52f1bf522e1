//! Sets `cfg(sanitized)` when building with a sanitizer, which installs its own signal handlers.

#[expect(
    clippy::disallowed_methods,
    reason = "cargo configures build scripts with environment variables"
)]
fn main() {
    println!("cargo::rustc-check-cfg=cfg(sanitized)");
    println!("cargo::rustc-check-cfg=cfg(fuzzing)");
    println!("cargo::rerun-if-changed=build.rs");

    // `cfg(sanitize = "...")` is unstable, so this reads the compiler flags.
    let flags = std::env::var("CARGO_ENCODED_RUSTFLAGS").unwrap_or_default();
    if flags.contains("sanitizer=") {
        println!("cargo::rustc-cfg=sanitized");
    }
}
