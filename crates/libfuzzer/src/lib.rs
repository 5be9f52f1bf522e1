//! Runs modelfuzz targets with libFuzzer.
//!
//! The `main` function that `modelfuzz::fuzz_target!` defines calls [`run`] with the target.
//!
//! If the first argument names a command, such as `replay`, the binary runs this command of
//! [`modelfuzz_commands`]. Otherwise it starts libFuzzer.
//!
//! The binary works with `cargo fuzz` and with plain cargo, with and without sanitizers. It needs
//! no instrumentation, because the states of the spec are the coverage.
//!
//! The macro `libfuzzer_sys::fuzz_target!` would leave `main` to libFuzzer, so there could be no
//! commands. This crate therefore does the work of the macro: it installs the panic hook, connects
//! the mutator, and prints schedules for `cargo fuzz fmt`.

#[cfg(not(target_os = "linux"))]
compile_error!("the binaries of fuzz targets need Linux; on other systems, use `cargo test`");

mod artifacts;
mod counters;
mod driver;
mod engine;
mod exit_hook;
mod flags;
mod input_recorder;
mod internal_error;
mod job_warnings;
mod jobs;
mod keep_going;
mod report;
mod run;
#[cfg(not(any(fuzzing, sanitized)))]
mod sanitizer;
mod shutdown;
mod signals;
mod status;
mod timeout_watchdog;

pub use input_recorder::{FOLDER as RECORDER_FOLDER, RecorderFile, input_name};
pub use run::run;
