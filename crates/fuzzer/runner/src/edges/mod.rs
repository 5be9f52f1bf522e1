//! The edge coverage of the system under test. Only a cargo-fuzz build has any.
//!
//! `modelfuzz_instrumentation` exempts our crates, but not the libraries that they use, nor generic
//! code that the user's crates instantiate. Those hit counts would flood the corpus, so neither
//! libFuzzer nor pruning may see them. Shared libraries and Go packages register counters of their own,
//! which only libFuzzer reads.

// Tests compile this module too, so that every change checks it.
#[cfg(all(target_os = "linux", any(fuzzing, test)))]
mod sancov;

use std::ops::Range;
use std::ptr::NonNull;

use modelfuzz_core::Runtime;
use modelfuzz_engine::features::{Feature, add_edges};

/// The executable's edge counters.
#[derive(Debug)]
pub struct Edges {
    /// The counters, which exist as long as the process. Instrumented code writes them at any time.
    counters: NonNull<[u8]>,
    /// The positions of those outside the system under test, in ascending order.
    hidden: Vec<Range<usize>>,
}

impl Default for Edges {
    fn default() -> Edges {
        Edges {
            counters: NonNull::slice_from_raw_parts(NonNull::dangling(), 0),
            hidden: Vec::new(),
        }
    }
}

impl Edges {
    /// Finds the counters and their owners. This demangles the name of every instrumented function,
    /// which is slow under AddressSanitizer.
    pub fn find(runtime: Runtime) -> Edges {
        #[cfg(all(target_os = "linux", any(fuzzing, test)))]
        if let Some(edges) = sancov::find(runtime) {
            return edges;
        }
        let _ = runtime;
        Edges::default()
    }

    /// Returns whether the system has no edges.
    pub fn is_empty(&self) -> bool {
        self.hidden.iter().map(Range::len).sum::<usize>() == self.counters.len()
    }

    /// Clears the counters outside the system. Call this last before returning to libFuzzer, so that
    /// the remaining code takes the same edges every time.
    pub fn hide(&self) {
        self.hidden.iter().for_each(|range| self.clear(range));
    }

    /// Clears all counters, as libFuzzer does before an execution.
    pub(crate) fn reset(&self) {
        self.clear(&(0..self.counters.len()));
    }

    fn clear(&self, range: &Range<usize>) {
        let start = self.counters.cast::<u8>();
        // SAFETY: the range lies within the counters, to which nothing holds a reference.
        unsafe { start.add(range.start).write_bytes(0, range.len()) };
    }

    /// Returns an execution's other features, followed by those of its edges.
    pub fn with(&self, features: &[Feature]) -> Vec<Feature> {
        let mut counters = vec![0; self.counters.len()];
        let start = self.counters.cast::<u8>().as_ptr();
        // SAFETY: both have this length. A reference would not do, since our own generic code is instrumented.
        unsafe { start.copy_to_nonoverlapping(counters.as_mut_ptr(), counters.len()) };
        for range in &self.hidden {
            counters[range.clone()].fill(0);
        }

        let mut features = features.to_vec();
        add_edges(&counters, &mut features);
        features
    }
}
