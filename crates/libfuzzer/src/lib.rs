//! Runs modelfuzz targets with libFuzzer.
//!
//! The `main` function that `modelfuzz::fuzz_target!` defines calls [`run`] with the target.
//!
//! If the first argument names a command, such as `replay`, the binary runs this command of
//! [`modelfuzz_runner`]. Otherwise it starts libFuzzer.
//!
//! The binary works with `cargo fuzz` and with plain cargo, with and without sanitizers. It needs
//! no instrumentation, because the states of the spec are the coverage.
//!
//! The macro `libfuzzer_sys::fuzz_target!` would leave `main` to libFuzzer, so there could be no
//! commands. This crate therefore does the work of the macro: it installs the panic hook, connects
//! the mutator, and prints schedules for `cargo fuzz fmt`.
//!
//! An ordinary fuzz target uses that macro and calls [`execute`] instead.

#[cfg(not(target_os = "linux"))]
compile_error!("the binaries of fuzz targets need Linux; on other systems, use `cargo test`");

#[doc(hidden)]
pub mod callbacks;
mod driver;
mod engine;
mod exit_hook;
mod fmt;
mod input_recorder;
mod ordinary;
mod panic_handlers;
mod report;
mod run;
mod signals;
mod signature;
mod timeout_watchdog;

pub use ordinary::execute;
pub use run::run;
