//! Features: the coverage that guides the search.
//!
//! For example, these are two relations about node `i` in a Raft spec:
//!
//! ```text
//! state[i] = "Leader"
//! commitIndex[i] < Len(committed)
//! ```
//!
//! Together they form one feature: a stale leader. A feature is any pair of relations about one
//! node, or about a message in flight compared with its receiver. The spec needs no annotations:
//!
//! 1. `state` and `traffic` split the state and the messages into scalars.
//! 2. `relations` compares numbers that have the same [type](modelfuzz_tla::types) in the spec.
//! 3. `pairs` hashes each pair of relations to a [`Feature`].
//! 4. [`Counters`] exposes the features to libFuzzer.
//!
//! Relations cannot tell 2 from 20, so each `magnitude` in the state is a feature too, as is the hash of
//! the spec's `VIEW`. Further features come from the API spec's state (`api`), and from the target's
//! own [source](modelfuzz_core::search::FeatureSource), if it has one.
//!
//! A schedule's features are the same in every process, so corpora can be merged. The exception is a
//! source that finds something new in most executions, which `vocabulary` mutes.

mod api;
mod arrivals;
mod counters;
mod extractor;
mod magnitude;
mod pairs;
mod relations;
mod scalar;
mod source;
mod state;
#[cfg(test)]
mod tests;
mod traffic;
mod vocabulary;

pub(crate) use arrivals::{Arrivals, Message};
pub use counters::{COUNTERS, Counters, Feature, SIZE};
pub(crate) use extractor::Extractor;
pub(crate) use magnitude::Magnitude;
pub use modelfuzz_core::search::Place;
pub use scalar::mix;
pub use source::CoverageSource;
pub(crate) use vocabulary::MAX_REJECTED;
pub use vocabulary::Vocabulary;

/// A receiver of features.
pub(crate) trait Sink {
    /// Sets the location of the next features. Some features belong to no node.
    fn set_place(&mut self, _: Option<Place>) {}

    /// Adds a feature. Returns whether the feature is so common that later executions may skip it.
    fn add(&mut self, feature: Feature) -> bool;
}
