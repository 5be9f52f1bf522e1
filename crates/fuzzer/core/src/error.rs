//! The errors that adapters return.

use std::error::Error;
use std::fmt;
use std::ops::RangeInclusive;
use std::path::PathBuf;

/// How the [`CheckError`] of an invariant over the whole cluster starts.
pub const INVARIANT_PREFIX: &str = "the invariant";

/// An error in setting up a target's spec or system.
///
/// Any message converts to this type with `into` or `?`:
///
/// ```
/// # use modelfuzz_core as modelfuzz;
/// use modelfuzz::TargetError;
///
/// fn parse_port(text: &str) -> Result<u16, TargetError> {
///     if text.is_empty() {
///         return Err("missing option `--port`".into());
///     }
///     text.parse().map_err(|_| TargetError::invalid_value("port", text, "a number"))
/// }
///
/// let error = parse_port("http").unwrap_err();
/// assert_eq!(error.to_string(), "invalid value `http` for `--port`: expected a number");
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum TargetError {
    /// The target does not support this cluster size.
    Nodes {
        /// The requested size.
        nodes: u8,
        /// The supported sizes.
        supported: RangeInclusive<u8>,
    },
    /// An option has an invalid value.
    InvalidValue {
        /// The name of the option, without dashes.
        option: String,
        /// The invalid value.
        value: String,
        /// A description of the valid values.
        expected: String,
    },
    /// The target has no injected bug with this name.
    UnknownBug {
        /// The name of the target.
        target: &'static str,
        /// The requested name.
        name: String,
        /// The names and descriptions of the target's bugs.
        known: &'static [(&'static str, &'static str)],
    },
    /// A file or directory cannot be read.
    Read {
        /// The file or directory.
        path: PathBuf,
        /// The operating system's error message.
        reason: String,
    },
    /// Any other error, as a user-facing message.
    Other(String),
}

impl TargetError {
    /// Creates an error for an invalid `--{option}` value.
    pub fn invalid_value(option: &str, value: &str, expected: impl Into<String>) -> TargetError {
        TargetError::InvalidValue {
            option: option.to_owned(),
            value: value.to_owned(),
            expected: expected.into(),
        }
    }

    /// Wraps any other error, as in `open(path).map_err(TargetError::other)?`.
    pub fn other(error: impl fmt::Display) -> TargetError {
        TargetError::Other(error.to_string())
    }
}

impl fmt::Display for TargetError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            TargetError::Nodes { nodes, supported } => {
                let (min, max) = (supported.start(), supported.end());
                write!(f, "invalid number of nodes {nodes}: expected {min}")?;
                if min < max {
                    write!(f, " to {max}")?;
                }
                Ok(())
            }
            TargetError::InvalidValue {
                option,
                value,
                expected,
            } => {
                write!(
                    f,
                    "invalid value `{value}` for `--{option}`: expected {expected}"
                )
            }
            TargetError::UnknownBug {
                target,
                name,
                known,
            } => {
                let names: Vec<&str> = known.iter().map(|(name, _)| *name).collect();
                write!(f, "{target} has no injected bug `{name}`: expected ")?;
                if names.len() > 1 {
                    f.write_str("one of ")?;
                }
                f.write_str(&names.join(", "))
            }
            TargetError::Read { path, reason } => write!(f, "{}: {reason}", path.display()),
            TargetError::Other(message) => f.write_str(message),
        }
    }
}

impl Error for TargetError {}

impl From<String> for TargetError {
    fn from(message: String) -> TargetError {
        TargetError::Other(message)
    }
}

impl From<&str> for TargetError {
    fn from(message: &str) -> TargetError {
        TargetError::other(message)
    }
}

/// A violation of the system's own invariants or assertions.
///
/// Errors with the same first line count as the same bug, so put any values that vary on later
/// lines:
///
/// ```
/// # use modelfuzz_core as modelfuzz;
/// use modelfuzz::CheckError;
///
/// fn check(commit: u64, last: u64) -> Result<(), CheckError> {
///     if commit > last {
///         return Err(format!("the commit index is not in the log\n{commit} > {last}").into());
///     }
///     Ok(())
/// }
/// # assert!(check(2, 1).unwrap_err().message().ends_with("2 > 1"));
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CheckError(String);

impl CheckError {
    /// Returns the description of the bug.
    pub fn message(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for CheckError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl Error for CheckError {}

impl From<String> for CheckError {
    fn from(message: String) -> CheckError {
        CheckError(message)
    }
}

impl From<&str> for CheckError {
    fn from(message: &str) -> CheckError {
        CheckError(message.to_owned())
    }
}
