//! Tells whether cargo-fuzz has started this process.

use std::env;

/// Returns whether `cargo fuzz` is running this binary, and a user is therefore reading its output.
///
/// cargo-fuzz starts a binary through `cargo run`, which passes on its compiler flags and sets the
/// package's variables. A service such as ClusterFuzz runs the same binary without Cargo.
#[expect(
    clippy::disallowed_methods,
    reason = "cargo-fuzz leaves no other trace"
)]
pub(crate) fn is_caller() -> bool {
    env::var_os("CARGO_MANIFEST_DIR").is_some()
        && env::var("RUSTFLAGS").is_ok_and(|flags| flags.contains("--cfg fuzzing"))
}

/// Returns whether this binary was built by cargo-fuzz, or must behave as if it were.
pub(crate) fn is_in_use() -> bool {
    cfg!(fuzzing) || is_caller()
}
