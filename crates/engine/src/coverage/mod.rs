//! Coverage of the model, in the form that libFuzzer reads.
//!
//! libFuzzer keeps an input if it shows a new feature. Here, a feature is a model state, a step
//! between two states or a coverage key. They are written to the [`Counters`] that libFuzzer reads
//! after each execution. The code needs no instrumentation. If it has some, libFuzzer uses both
//! kinds of coverage.
//!
//! # The feature map, version 3
//!
//! Corpora move between machines, so the feature of a state must be the same in every process and
//! build:
//!
//! - The hash of a state is the fingerprint of its view ([`crate::observer::Visit::to`],
//!   [`FINGERPRINT_VERSION`](modelfuzz_tla::value::FINGERPRINT_VERSION)).
//! - The hash of a transition is [`stable64`](modelfuzz_tla::hash::stable64) of the hash before (8
//!   bytes, little endian), the hash after (8 bytes, little endian) and the name of the action
//!   (UTF-8). Initial states have no transition.
//! - The hash of a coverage key is `stable64` of the fingerprints of its name and its value (8
//!   bytes each, little endian). Values of functions of nodes in a view have the name `FALSE`,
//!   elements of sets the name `TRUE`.
//! - Each [`Domain`] has a fixed range of counters ([`Domain::range`]). Its capacity is a power of
//!   two, at most eight features for each counter.
//! - The feature of a hash is `hash mod capacity`. So a lower capacity only merges features of a
//!   higher one.
//! - Feature `f` in a range of `n` counters sets counter `f mod n` to element `f / n` of 1, 2, 3,
//!   4, 8, 16, 32, 128. libFuzzer treats these values as eight features. If the capacity is at most
//!   `n`, no feature of an execution hides another.
//!
//! Counters are set, not incremented. The number of visits to a state says little, and would
//! multiply the features.
//!
//! # Why the map is small
//!
//! libFuzzer keeps an input for each new feature, so the capacities limit the size of the corpus.
//! In measurements, a small map found rare bugs sooner than a large one.

mod counters;
mod distinct_counter;
mod features;
mod observer;

pub use counters::{Counters, SIZE};
pub use distinct_counter::{Distinct, MinHash, Overlap};
pub use features::{Capacities, Domain, MAP_VERSION, Partition};
pub use observer::{CoverageObserver, CoverageSource, Fill, Statistics};
