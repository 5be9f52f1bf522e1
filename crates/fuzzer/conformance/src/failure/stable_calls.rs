//! The signatures of failures about calls in the stable phase. Each continues with the operation's name.

use super::{Failure, LIVENESS, Signature};

/// The signature prefix for an operation that every node refused.
pub const NOT_ACCEPTED: &str = "no node accepts a call of ";
/// The signature prefix for an operation that was called without success.
pub const NO_SUCCESS: &str = "no call of ";
/// The signature prefix for an operation that succeeded only on other nodes.
pub const NOT_SERVED: &str = "a node does not serve ";
/// The signature prefix for a read that succeeded only for other keys.
pub const UNREADABLE: &str = "a key stays unreadable for ";

impl Signature {
    /// Returns the operation, if the failure is about a call in the stable phase.
    pub fn stable_operation(&self) -> Option<&str> {
        let mut prefixes = [NOT_ACCEPTED, NO_SUCCESS, NOT_SERVED, UNREADABLE].into_iter();
        let rest = prefixes.find_map(|prefix| self.detail.strip_prefix(prefix))?;
        rest.split(' ').next().filter(|_| self.oracle == LIVENESS)
    }
}

impl Failure {
    /// Returns whether this failure reports an operation that never succeeded in the stable phase.
    pub fn is_lack_of_success(&self) -> bool {
        let detail = &self.signature.detail;
        self.signature.oracle == LIVENESS
            && (detail.starts_with(NOT_ACCEPTED) || detail.starts_with(NO_SUCCESS))
    }

    /// Returns the operation that this failure reports as called without success.
    pub fn unsuccessful_operation(&self) -> Option<&str> {
        let rest = self.signature.detail.strip_prefix(NO_SUCCESS)?;
        rest.split(' ').next()
    }
}
