//! The error for settings with a fixed list of values.

use std::fmt;

/// A string that is not one of a setting's allowed values.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnknownName {
    /// The allowed values.
    pub expected: Vec<&'static str>,
}

impl fmt::Display for UnknownName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "expected one of {}", self.expected.join(", "))
    }
}

impl std::error::Error for UnknownName {}
