//! Errors that prevent a history from being checked.

use std::fmt;

use super::Call;

/// An error in an API spec, or a call that does not match it. This does not imply a bug in the
/// system.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ApiError {
    /// The number of the call that triggered the error.
    pub call: Option<u64>,
    /// What is wrong.
    pub message: String,
    /// What the user can do about it.
    pub help: Option<String>,
}

impl ApiError {
    pub(crate) fn new(message: impl Into<String>) -> ApiError {
        ApiError {
            call: None,
            message: message.into().trim_end().to_owned(),
            help: None,
        }
    }

    pub(crate) fn at(call: &Call, message: impl Into<String>) -> ApiError {
        ApiError {
            call: Some(call.number),
            ..ApiError::new(message)
        }
    }

    pub(crate) fn with_help(mut self, help: impl Into<String>) -> ApiError {
        self.help = Some(help.into());
        self
    }
}

impl fmt::Display for ApiError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.help {
            Some(help) => write!(f, "{}\nhelp: {help}", self.message),
            None => f.write_str(&self.message),
        }
    }
}

impl std::error::Error for ApiError {}
