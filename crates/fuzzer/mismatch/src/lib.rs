//! Explains a state report that the spec cannot reach.
//!
//! State matching, in [`modelfuzz_conformance`], calls this crate through its [`Explainer`] once a search
//! for the report has failed. No passing execution waits for it, so it is compiled without optimisation.

mod advice;
mod bounds;
mod diff;
mod nearest;
mod obstacle;
mod reaction;
mod remote_reads;
mod unmodelled;
mod unnamed_nodes;

use std::collections::BTreeSet;
use std::rc::Rc;

use modelfuzz_conformance::Explainer;
use modelfuzz_conformance::failure::Failure;
use modelfuzz_conformance::matching::compare::Comparer;
use modelfuzz_conformance::matching::explainer::Mismatch;
use modelfuzz_conformance::matching::follower::{Observation, StateFollower};
use modelfuzz_conformance::matching::history::{Belief, History};
use modelfuzz_conformance::matching::search::Search;
use modelfuzz_conformance::matching::suspects::Causes;
use modelfuzz_core::trace::Value;
use modelfuzz_tla::EvalError;
use modelfuzz_tla::fast::Word;

/// The [`Explainer`] for every model.
#[derive(Debug)]
pub struct Mismatches;

impl Explainer for Mismatches {
    fn reject(
        &self,
        search: &mut Search<'_, '_>,
        belief: &Belief,
        causes: &Causes,
    ) -> Result<Mismatch, EvalError> {
        let mut failed = FailedSearch { search };
        Ok(Mismatch {
            failure: failed.reject(belief, causes)?,
            remote_read: failed.remote_read(causes),
            omitted: failed.omitted_kinds(),
        })
    }

    fn qualify(
        &self,
        follower: &mut StateFollower<'_>,
        history: &History,
        seen: Observation<'_>,
        failure: Failure,
        read: &str,
    ) -> Failure {
        remote_reads::qualify(follower, history, seen, failure, read)
    }

    fn advise(
        &self,
        follower: &mut StateFollower<'_>,
        history: &History,
        seen: Observation<'_>,
        failure: &Failure,
        omitted: &BTreeSet<Rc<str>>,
    ) -> Option<String> {
        advice::suggest_exceptions(follower, history, seen, omitted)
            .or_else(|| advice::suggest_acceptance(failure, omitted))
    }

    fn differences(
        &self,
        comparer: Comparer<'_>,
        label: &str,
        value: &Value,
        word: Word,
    ) -> Vec<String> {
        diff::diff_lines(comparer, label, value, word)
    }
}

/// A search that has found no steps to its report.
struct FailedSearch<'s, 'a, 'm> {
    search: &'s mut Search<'a, 'm>,
}
