//! The command line that the program `modelfuzz` and the binaries of fuzz targets share.
//!
//! The program builds the binary of a target and forwards [`TargetCommand`]s to it, such as `modelfuzz replay`. Both
//! sides use the same definitions, so that the help of a command can be shown before anything is built.

mod console;
mod document;
mod error;
mod execution;
mod files;
mod target_command;

pub use console::{Console, Progress, print_message};
pub use document::{Block, Document, escape};
pub use error::{CommandError, Exit, Outcome};
pub use execution::{ExecutionArgs, MAX_CHOICES, positive};
pub use files::{
    creatable, create, folder, is_descriptor, name, not_there, quoted, regular, writable,
};
pub use target_command::{
    CheckTargetArgs, CoverageArgs, FuzzArgs, MinimizeArgs, RandomArgs, ReplayArgs, ReplayFormat,
    ReportFormat, ScheduleSource, SearchLimits, TargetCommand, TriageArgs, VerdictArgs,
};
