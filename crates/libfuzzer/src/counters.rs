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
    extern "C" fn begin() -> *const u8 {
        COUNTERS.addresses().start
    }

    #[unsafe(export_name = "_ZN6fuzzer16ExtraCountersEndEv")]
    extern "C" fn end() -> *const u8 {
        COUNTERS.addresses().end
    }

    #[unsafe(export_name = "_ZN6fuzzer18ClearExtraCountersEv")]
    extern "C" fn clear() {
        LAST.with_borrow_mut(|last| {
            COUNTERS.clear(last);
            last.clear();
        });
    }
}

#[cfg(test)]
#[cfg(not(any(fuzzing, sanitized, custom_libfuzzer)))]
mod tests {
    use std::ffi::CString;
    use std::process::Command;

    use modelfuzz_engine::features::SIZE;

    use super::*;
    use crate::engine::{Callback, run_with};

    /// The number of inputs in the corpus. A counter can have this many values.
    const INPUTS: u8 = 4;

    /// Runs libFuzzer on a corpus with the inputs 0 to 3, and returns its output.
    ///
    /// libFuzzer ends its process. So this function starts the test `name` again in a child
    /// process, where the function does not return.
    #[expect(
        clippy::disallowed_methods,
        reason = "the variable tells a test that it runs in the child process"
    )]
    fn output_of_libfuzzer(name: &str, callback: Callback) -> String {
        const CORPUS: &str = "MODELFUZZ_TEST_CORPUS";

        if let Ok(corpus) = std::env::var(CORPUS) {
            let arguments = ["test", "-runs=0", "-entropic=0", &corpus];
            run_with(&arguments.map(|text| CString::new(text).unwrap()), callback);
            unreachable!("libFuzzer ends the process");
        }

        let corpus = tempfile::tempdir().unwrap();
        for input in 0..INPUTS {
            std::fs::write(corpus.path().join(input.to_string()), [input]).unwrap();
        }

        let output = Command::new(std::env::current_exe().unwrap())
            .args([name, "--nocapture"])
            .env(CORPUS, corpus.path())
            .current_dir(corpus.path())
            .output()
            .unwrap();
        let text = String::from_utf8_lossy(&output.stderr).into_owned();
        assert!(output.status.success(), "{text}");
        text
    }

    #[test]
    fn libfuzzer_distinguishes_all_features() {
        /// Sets each counter to the value that the input selects.
        unsafe extern "C" fn execute(data: *const u8, size: usize) -> libc::c_int {
            if size == 1 {
                // SAFETY: libFuzzer passes `size` bytes.
                let first = u64::from(unsafe { *data }) * SIZE as u64;
                let hashes = first..first + SIZE as u64;
                set(&hashes.map(Feature::from_hash).collect::<Vec<_>>());
            }
            0
        }

        let output = output_of_libfuzzer("libfuzzer_distinguishes_all_features", execute);
        let features = usize::from(INPUTS) * SIZE;
        assert!(output.contains(&format!(" ft: {features} ")), "{output}");
    }

    #[test]
    fn libfuzzer_clears_the_counters_with_our_function() {
        extern "C" fn execute(_: *const u8, _: usize) -> libc::c_int {
            // The function of libFuzzer would clear the counters, too, but not this list.
            assert!(LAST.with_borrow(Vec::is_empty));

            let start = COUNTERS.addresses().start;
            // SAFETY: the counters are a static array of bytes, and no other thread changes them.
            let counters = unsafe { std::slice::from_raw_parts(start, SIZE) };
            assert!(counters.iter().all(|counter| *counter == 0));

            set(&[0, 7, u64::MAX].map(Feature::from_hash));
            0
        }

        let output =
            output_of_libfuzzer("libfuzzer_clears_the_counters_with_our_function", execute);
        assert!(output.contains(" ft: 3 "), "{output}");
    }
}
