//! Errors that prevent a history from being checked.

use std::fmt;

use super::Call;

/// An error in an API spec, or a call that does not match it. This does not imply a bug in the
/// system.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ApiError {
    /// The number of the call that triggered the error.
    pub call: Option<u64>,
    message: String,
}

impl ApiError {
    pub(crate) fn new(message: impl Into<String>) -> ApiError {
        ApiError {
            call: None,
            message: message.into().trim_end().to_owned(),
        }
    }

    pub(crate) fn at(call: &Call, message: impl Into<String>) -> ApiError {
        ApiError {
            call: Some(call.number),
            ..ApiError::new(message)
        }
    }
}

impl fmt::Display for ApiError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl std::error::Error for ApiError {}
