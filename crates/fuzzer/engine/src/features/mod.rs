//! Features: the coverage that guides the search.
//!
//! For example, this is a feature of a Raft spec, which stands for a leader that has committed its whole log:
//!
//! ```text
//! AdvanceCommitIndex(i)    state[i] = "Leader"    commitIndex[i] = Len(log[i])
//! ```
//!
//! It combines an action with the acting node's *role* and a *relation* that holds only afterwards. The spec needs no
//! annotations:
//!
//! 1. `state` and `traffic` split states, events and messages into scalars.
//! 2. `relations` compares numbers that have the same [type](modelfuzz_spec::types) in the spec.
//! 3. `transitions` hashes each combination to a [`Feature`].
//! 4. [`Counters`] exposes the features to libFuzzer.
//!
//! Relations cannot tell 2 from 20, so each `magnitude` in the state is a feature too, as is the hash of
//! the spec's `VIEW`. Further features come from the API spec's state (`api`), and from the target's
//! own [source](modelfuzz_core::search::FeatureSource), if it has one. `extractor` collects them all.
//!
//! A schedule's features are the same in every process, so corpora can be merged. The exception is a
//! source that finds something new in most executions, which `vocabulary` mutes.

mod api;
mod counters;
mod edges;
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
mod transitions;
mod vocabulary;

pub(crate) use counters::MAX_FEATURES;
pub use counters::{COUNTERS, Counters, Family, Feature, SIZE};
pub use edges::add_edges;
pub(crate) use extractor::Extractor;
pub(crate) use magnitude::Magnitude;
pub use modelfuzz_tla::hash::mix;
pub(crate) use reader::Reader;
pub use source::CoverageSource;
pub(crate) use vocabulary::MAX_REJECTED;
pub use vocabulary::Vocabulary;
