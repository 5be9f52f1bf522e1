//! Command errors and exit codes.

use std::fmt;
use std::io;
use std::path::Path;
use std::process::ExitCode;

use clap::error::{ContextKind, ErrorKind};
use modelfuzz_core::TargetError;
use modelfuzz_engine::execution::SetUpError;
use modelfuzz_pipeline::corpus::ReadError;
use modelfuzz_report::printable;
use modelfuzz_spec::LoadError;
use modelfuzz_tla::shorten;
use serde::{Deserialize, Serialize};

/// The exit code of a command.
///
/// A binary driven by libFuzzer uses libFuzzer's codes instead: 0 for success, 77 for a failure or
/// crash, 70 for a timeout, 71 for out of memory, and 1 for an unusable file or directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[repr(u8)]
pub enum Exit {
    /// The command finished without finding a failure.
    Success = 0,
    /// The command found a failure.
    Failure = 1,
    /// An argument or input file is invalid.
    Usage = 2,
    /// A recorded execution no longer applies, or the system is not deterministic.
    Differs = 3,
    /// An error in modelfuzz or in something it depends on.
    Internal = 4,
    /// The verdict is unknown: a search reached its limit, or a run has checked too little.
    Unknown = 5,
    /// A signal ended the command before it had a verdict. libFuzzer uses the same code.
    Interrupted = 72,
    /// The output was closed before the command had a result. Shells report the same code for
    /// SIGPIPE.
    OutputClosed = 141,
}

impl From<Exit> for ExitCode {
    fn from(exit: Exit) -> ExitCode {
        ExitCode::from(exit as u8)
    }
}

/// An error that aborts a command.
#[derive(Debug)]
pub enum CommandError {
    /// An argument or input file is invalid. The message states what was given, what is allowed and
    /// what to do.
    Usage(String),
    /// clap rejected the command line.
    Arguments(clap::Error),
    /// A spec or its configuration is invalid.
    Spec(Box<LoadError>),
    /// An error in modelfuzz or in something it depends on.
    Internal(String),
    /// The output pipe was closed, as in `modelfuzz ... | head`.
    Unread,
}

/// The result of a command.
pub type Outcome = Result<Exit, CommandError>;

impl CommandError {
    /// Creates an error that the user can correct.
    pub fn usage(message: impl Into<String>) -> CommandError {
        CommandError::Usage(message.into())
    }

    /// Creates the error for a file or directory that cannot be read.
    pub fn unreadable(path: &Path, error: impl fmt::Display) -> CommandError {
        CommandError::usage(format!("could not read {}: {error}", path.display()))
    }

    /// Creates the error for a file or directory that cannot be written.
    pub fn unwritable(path: &Path, error: impl fmt::Display) -> CommandError {
        CommandError::usage(format!("could not write {}: {error}", path.display()))
    }

    /// Recreates the error that a child process has sent.
    pub(crate) fn of_child(exit: Exit, message: String) -> CommandError {
        match exit {
            Exit::Usage => CommandError::Usage(message),
            _ => CommandError::Internal(message),
        }
    }

    /// Returns the exit code of the command.
    pub fn exit(&self) -> Exit {
        match self {
            CommandError::Usage(_) | CommandError::Arguments(_) | CommandError::Spec(_) => {
                Exit::Usage
            }
            CommandError::Internal(_) => Exit::Internal,
            CommandError::Unread => Exit::OutputClosed,
        }
    }
}

impl fmt::Display for CommandError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            CommandError::Usage(message) | CommandError::Internal(message) => {
                f.write_str(&sanitize(message))
            }
            CommandError::Arguments(error) => f.write_str(&sanitize(&summarize(error))),
            CommandError::Spec(error) => f.write_str(error.to_string().trim_end()),
            CommandError::Unread => f.write_str("the output was closed"),
        }
    }
}

impl std::error::Error for CommandError {}

/// Makes a message safe to print, since it may quote an untrusted file.
pub(crate) fn sanitize(message: &str) -> String {
    printable(&shorten(message.trim_end()))
}

/// Describes a clap error in one line. Options from a file have no use for clap's usage text.
fn summarize(error: &clap::Error) -> String {
    let context = |kind| error.get(kind).map(ToString::to_string).unwrap_or_default();
    let argument = context(ContextKind::InvalidArg);
    let value = context(ContextKind::InvalidValue);

    match (error.kind(), std::error::Error::source(error)) {
        (_, Some(reason)) => format!("invalid value '{value}' for '{argument}': {reason}"),
        (ErrorKind::UnknownArgument, _) => format!("unexpected argument '{argument}' found"),
        (ErrorKind::InvalidValue, _) if value.is_empty() => {
            format!("a value is required for '{argument}' but none was supplied")
        }
        (kind, _) => format!("'{argument}': {kind}"),
    }
}

impl From<clap::Error> for CommandError {
    fn from(error: clap::Error) -> CommandError {
        CommandError::Arguments(error)
    }
}

impl From<ReadError> for CommandError {
    fn from(error: ReadError) -> CommandError {
        CommandError::usage(error.to_string())
    }
}

impl From<LoadError> for CommandError {
    fn from(error: LoadError) -> CommandError {
        CommandError::Spec(Box::new(error))
    }
}

impl From<TargetError> for CommandError {
    fn from(error: TargetError) -> CommandError {
        CommandError::usage(error.to_string())
    }
}

impl From<SetUpError> for CommandError {
    fn from(error: SetUpError) -> CommandError {
        match error {
            SetUpError::Spec(error) => error.into(),
            other => CommandError::usage(other.to_string()),
        }
    }
}

impl From<modelfuzz_pipeline::Error> for CommandError {
    fn from(error: modelfuzz_pipeline::Error) -> CommandError {
        match error {
            modelfuzz_pipeline::Error::SetUp(error) => error.into(),
            modelfuzz_pipeline::Error::Executor(error) => *error.downcast().expect("it is ours"),
        }
    }
}

impl From<io::Error> for CommandError {
    /// Converts an error from writing to the console. File errors are converted where the file is
    /// opened, so that they include its name.
    fn from(error: io::Error) -> CommandError {
        match error.kind() {
            io::ErrorKind::BrokenPipe => CommandError::Unread,
            _ => CommandError::Internal(format!("could not write the output: {error}")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_words_are_truncated() {
        let message =
            CommandError::usage(format!("--{}: no such option", "ä".repeat(1 << 20))).to_string();
        assert!(
            message.len() < 500 && message.ends_with("ä: no such option"),
            "{message}"
        );
    }
}
