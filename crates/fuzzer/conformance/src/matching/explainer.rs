//! The interface to the code that explains mismatches. It runs only after a failure, so it lives in the
//! unoptimised crate `modelfuzz-mismatch`.

use std::collections::BTreeSet;
use std::rc::Rc;

use modelfuzz_core::trace::Value;
use modelfuzz_tla::EvalError;
use modelfuzz_tla::fast::Word;

use super::compare::Comparer;
use super::follower::{Observation, StateFollower};
use super::history::{Belief, History};
use super::search::Search;
use super::suspects::Causes;
use crate::failure::Failure;

/// A report that the spec cannot explain.
pub struct Mismatch {
    pub failure: Failure,
    /// The read of another node's state that may be the cause.
    pub remote_read: Option<String>,
    /// The kinds of the messages without a receiver that the search has sent in vain.
    pub omitted: BTreeSet<Rc<str>>,
}

/// Explains reports that the spec cannot reach.
pub trait Explainer {
    /// Describes how far a failed search got.
    ///
    /// # Errors
    ///
    /// Fails if the spec cannot be evaluated.
    fn reject(
        &self,
        search: &mut Search<'_, '_>,
        belief: &Belief,
        causes: &Causes,
    ) -> Result<Mismatch, EvalError>;

    /// Makes a mismatch undecided if the reports conform in another order. `read` names the likely reason.
    fn qualify(
        &self,
        follower: &mut StateFollower<'_>,
        history: &History,
        seen: Observation<'_>,
        failure: Failure,
        read: &str,
    ) -> Failure;

    /// Returns help that names a declaration with which a failure disappears, if there is one.
    fn advise(
        &self,
        follower: &mut StateFollower<'_>,
        history: &History,
        seen: Observation<'_>,
        failure: &Failure,
        omitted: &BTreeSet<Rc<str>>,
    ) -> Option<String>;

    /// Lists the differences between a reported value and the spec's.
    fn differences(
        &self,
        comparer: Comparer<'_>,
        label: &str,
        value: &Value,
        word: Word,
    ) -> Vec<String>;
}
