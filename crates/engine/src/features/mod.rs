//! Features: the coverage that guides the search.
//!
//! For a spec of Raft, these are two relations about a node `i`:
//!
//! ```text
//! state[i] = "Leader"
//! commitIndex[i] < Len(committed)
//! ```
//!
//! Together they are one feature: a leader that is out of date. A feature is any pair of relations
//! about one node, or about a message in flight and its receiver. The spec needs no annotations:
//!
//! 1. `state` and `traffic` split the state and the messages into scalars.
//! 2. `relations` compares numbers that have the same [type](modelfuzz_tla::types) in the spec.
//! 3. `pairs` hashes each pair of relations to a [`Feature`].
//! 4. [`Counters`] shows features to libFuzzer.
//!
//! Three more things give features: the state of the API spec (`api`), the kinds of lines that
//! servers print, and the hashes of the `VIEW` of the spec.
//!
//! The features of a schedule are the same in every process. So corpora can be merged.

mod api;
mod counters;
mod extractor;
mod pairs;
mod relations;
mod scalar;
mod source;
mod state;
#[cfg(test)]
mod tests;
mod traffic;

use modelfuzz_core::node::NodeId;

pub use counters::{COUNTERS, Counters, Feature, SIZE, VIEW_SIZE};
pub(crate) use extractor::Extractor;
pub use source::CoverageSource;

/// The node or the message that has a feature.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Place {
    /// The node, or the receiver of the message.
    pub node: NodeId,
    /// The sender, if a message has the feature.
    pub sender: Option<NodeId>,
}

/// A receiver of features.
pub(crate) trait Sink {
    /// Sets the place of the next features. Some features belong to no node.
    fn set_place(&mut self, _: Option<Place>) {}

    /// Adds a feature. Returns whether the feature is so common that later executions may skip it.
    fn add(&mut self, feature: Feature) -> bool;
}
