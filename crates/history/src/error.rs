//! Errors that prevent the check of a history.

use std::fmt;

use super::Call;

/// An error of an API spec, or a call that does not fit the spec. The system may be correct.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ApiError {
    /// The number of the call that shows the error.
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
