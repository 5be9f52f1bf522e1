//! Runs modelfuzz targets with libFuzzer.
//!
//! The `main` function that `modelfuzz::fuzz_target!` defines calls [`run`] with the target.
//!
//! If the first argument is a subcommand such as `replay`, the binary hands it to
//! [`modelfuzz_runner`]. Otherwise it starts libFuzzer.
//!
//! The binary can be built with `cargo fuzz` or plain cargo, with or without sanitizers. It needs
//! no instrumentation, because coverage comes from spec states.
//!
//! `libfuzzer_sys::fuzz_target!` leaves `main` to libFuzzer, which would rule out subcommands. This
//! crate does the macro's work instead: it installs the panic hook, connects the mutator and prints
//! schedules for `cargo fuzz fmt`.
//!
//! An ordinary fuzz target uses that macro and calls [`execute`] instead.

#[cfg(not(target_os = "linux"))]
compile_error!("fuzz target binaries require Linux; on other platforms, use `cargo test`");

#[doc(hidden)]
pub mod callbacks;
mod corpus_filter;
mod driver;
mod engine;
mod exit_hook;
mod fmt;
mod input_recorder;
mod job;
mod leaks;
mod ordinary;
mod panic_handlers;
mod report;
mod run;
#[cfg(sanitized)]
mod sanitizer_options;
mod signals;
mod signature;
mod stack_depth;
mod system_exit;
mod target_watchdog;
mod timeout_watchdog;

pub use ordinary::execute;
pub use run::run;
