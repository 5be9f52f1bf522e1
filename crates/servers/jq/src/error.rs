//! The errors that filters can cause.

use std::fmt;

use modelfuzz_tla::shorten;

/// Why a filter has no result.
#[derive(Debug, PartialEq, Eq)]
pub enum FilterError {
    /// The filter does not compile.
    Invalid {
        /// The filter's source text.
        filter: String,
        /// The compiler's message.
        reason: String,
    },
    /// The filter cannot handle a reply.
    Failed {
        /// The filter's source text.
        filter: String,
        /// The error, which may quote the whole reply.
        reason: String,
    },
}

impl fmt::Display for FilterError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            FilterError::Invalid { filter, reason } => {
                write!(f, "invalid jq filter `{filter}`: {reason}")
            }
            FilterError::Failed { filter, reason } => {
                write!(f, "the filter `{filter}` failed: {}", shorten(reason))
            }
        }
    }
}

impl std::error::Error for FilterError {}
