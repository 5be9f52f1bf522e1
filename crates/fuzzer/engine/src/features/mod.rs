//! Features: the coverage that guides the search.
//!
//! For example, this is a feature of a Raft spec, which stands for a stale leader:
//!
//! ```text
//! state[i] = "Leader"    commitIndex[i] < Len(committed)
//! ```
//!
//! It combines a node's *role* with one of its *relations*. The role is also combined with the *signature* of each
//! message that is in flight to the node, or was just redelivered to it. The spec needs no annotations:
//!
//! 1. `state` and `traffic` split the state and the messages into scalars.
//! 2. `relations` compares numbers that have the same [type](modelfuzz_tla::types) in the spec.
//! 3. `extractor` hashes each combination to a [`Feature`].
//! 4. [`Counters`] exposes the features to libFuzzer.
//!
//! Relations cannot tell 2 from 20, so each `magnitude` in the state is a feature too, as is the hash of
//! the spec's `VIEW`. Further features come from the API spec's state (`api`), and from the target's
//! own [source](modelfuzz_core::search::FeatureSource), if it has one.
//!
//! A schedule's features are the same in every process, so corpora can be merged. The exception is a
//! source that finds something new in most executions, which `vocabulary` mutes.

mod api;
mod counters;
mod extractor;
mod magnitude;
mod reader;
mod relations;
mod scalar;
mod source;
mod state;
#[cfg(test)]
mod tests;
mod traffic;
mod vocabulary;

pub use counters::{COUNTERS, Counters, Feature, SIZE};
pub(crate) use extractor::Extractor;
pub(crate) use magnitude::Magnitude;
pub use modelfuzz_tla::hash::mix;
pub(crate) use reader::Reader;
pub use source::CoverageSource;
pub(crate) use vocabulary::MAX_REJECTED;
pub use vocabulary::Vocabulary;
