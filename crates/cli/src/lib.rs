//! The command line that the program `modelfuzz` and the binaries of fuzz targets share.
//!
//! The program builds the binary of a target and forwards [`TargetCommand`]s to it, such as
//! `modelfuzz replay`. Both sides use the same definitions, so that the help of a command can be
//! shown before anything is built.
//!
//! A command prints to a [`Console`] and returns an [`Outcome`], which becomes the exit code:
//!
//! ```
//! use modelfuzz_cli::{CommandError, Console, Exit};
//!
//! let mut messages = Vec::new();
//! let mut console = Console {
//!     out: &mut std::io::stdout(),
//!     err: &mut messages,
//! };
//! let exit = console.conclude(Err(CommandError::usage("no such file: crash-1")));
//!
//! assert_eq!(exit, Exit::Usage);
//! assert_eq!(messages, b"error: no such file: crash-1\n");
//! ```

mod bug;
mod console;
mod document;
mod error;
#[cfg(feature = "arguments")]
mod execution;
mod files;
#[cfg(feature = "arguments")]
mod target_command;
mod text;

pub use bug::{BUG_NOTICE, exit_on_panic, is_test_panic_requested, print_bug_notice, test_panic};
pub use console::{Console, Progress, print_message};
pub use document::{Block, Document, escape};
pub use error::{CommandError, Exit, Outcome};
#[cfg(feature = "arguments")]
pub use execution::{ExecutionArgs, InvalidNumber, MAX_CHOICES, positive};
pub use files::{creatable, create, folder, is_descriptor, name, not_there, regular, writable};
#[cfg(feature = "arguments")]
pub use target_command::{
    CheckTargetArgs, CoverageArgs, FuzzArgs, MergeArgs, MinimizeArgs, RandomArgs, ReplayArgs,
    ReplayFormat, ReportFormat, ScheduleSource, SearchLimits, TargetCommand, TriageArgs,
    VerdictArgs,
};
pub use text::{printable, quoted, quoted_or, shell_command};
