//! The command lines and the output of the TLA+ tools, `modelfuzz check` and `modelfuzz validate`.

pub mod check;
pub mod spec_source;
pub mod validate;

use std::process::ExitCode;

use modelfuzz_runner::CommandError;

/// A command's result: its own exit code, or one from a program it ran.
pub type Ended = Result<ExitCode, CommandError>;
