//! Sets the counters of features, and clears only those counters before the next execution.
//!
//! libFuzzer would clear all extra counters before each execution, although most executions set
//! none. This work also removes the data of the search from the processor's cache. So builds without
//! instrumentation replace the three functions of libFuzzer's file `FuzzerExtraCounters.cpp`, and
//! the linker leaves that file out.

use std::cell::RefCell;

use modelfuzz_engine::features::{COUNTERS, Feature};

thread_local! {
    /// The features of the last execution that had features. libFuzzer runs on one thread.
    static LAST: RefCell<Vec<Feature>> = const { RefCell::new(Vec::new()) };
}

/// Sets the counters of the features of the current execution. Call this at most once for each
/// execution.
pub(crate) fn set(features: &[Feature]) {
    COUNTERS.set(features);
    LAST.with_borrow_mut(|last| features.clone_into(last));
}

/// These functions have the mangled names of the C++ functions. Other builds may use a libFuzzer
/// that is a single object file, in which the linker cannot replace a function.
#[cfg(not(any(fuzzing, sanitized, custom_libfuzzer)))]
mod replacements {
    use super::{COUNTERS, LAST};

    #[unsafe(export_name = "_ZN6fuzzer18ExtraCountersBeginEv")]
    pub(super) extern "C" fn begin() -> *const u8 {
        COUNTERS.addresses().start
    }

    #[unsafe(export_name = "_ZN6fuzzer16ExtraCountersEndEv")]
    pub(super) extern "C" fn end() -> *const u8 {
        COUNTERS.addresses().end
    }

    #[unsafe(export_name = "_ZN6fuzzer18ClearExtraCountersEv")]
    pub(super) extern "C" fn clear() {
        LAST.with_borrow_mut(|last| {
            COUNTERS.clear(last);
            last.clear();
        });
    }
}

#[cfg(test)]
#[cfg(not(any(fuzzing, sanitized, custom_libfuzzer)))]
mod tests {
    use super::*;

    /// Counts the counters that libFuzzer sees as set.
    fn count_set() -> usize {
        let (begin, end) = (replacements::begin(), replacements::end());

        // SAFETY: the counters are a static array of bytes, and no other test changes them.
        let counters = unsafe { std::slice::from_raw_parts(begin, end.addr() - begin.addr()) };
        counters.iter().filter(|counter| **counter != 0).count()
    }

    #[test]
    fn no_counter_stays_set_for_the_next_execution() {
        for hashes in [&[0, 7, u64::MAX][..], &[8]] {
            let features: Vec<Feature> = hashes.iter().copied().map(Feature::from_hash).collect();
            set(&features);
            assert_eq!(count_set(), hashes.len());

            replacements::clear();
            assert_eq!(count_set(), 0);
        }
    }
}
