//! Checks the layout of the counters with the real libFuzzer.

#![allow(clippy::unwrap_used, reason = "tests panic to fail")]

use std::ffi::{CString, c_char, c_int};
use std::process::Command;

// This links libFuzzer.
use libfuzzer_sys as _;
use modelfuzz_engine::features::{COUNTERS, Feature, SIZE};

/// The number of inputs in the corpus. A counter can have this many values.
const INPUTS: u8 = 4;

/// The environment variable that marks the child process.
const CORPUS: &str = "MODELFUZZ_TEST_CORPUS";

unsafe extern "C" {
    fn LLVMFuzzerRunDriver(
        argc: *mut c_int,
        argv: *mut *mut *const c_char,
        callback: unsafe extern "C" fn(*const u8, usize) -> c_int,
    ) -> c_int;
}

/// Sets each counter to the value that the input selects.
unsafe extern "C" fn execute(data: *const u8, size: usize) -> c_int {
    if size == 1 {
        // SAFETY: libFuzzer passes `size` bytes.
        let level = u64::from(unsafe { *data });
        let hashes = level * SIZE as u64..(level + 1) * SIZE as u64;
        COUNTERS.set(&Vec::from_iter(hashes.map(Feature::from_hash)));
    }
    0
}

fn run_libfuzzer(corpus: &str) {
    let arguments = ["test", "-runs=0", "-entropic=0", corpus];
    let arguments = arguments.map(|text| CString::new(text).unwrap());
    let mut pointers = arguments.each_ref().map(|argument| argument.as_ptr());

    let (mut count, mut argv) = (pointers.len() as c_int, pointers.as_mut_ptr());
    // SAFETY: the arguments are C strings that outlive the call.
    unsafe { LLVMFuzzerRunDriver(&raw mut count, &raw mut argv, execute) };
}

/// libFuzzer calls `exit`, so the test reruns itself in a child process.
#[test]
#[expect(clippy::disallowed_methods, reason = "a variable marks the child")]
fn libfuzzer_distinguishes_all_values_of_all_counters() {
    if let Ok(corpus) = std::env::var(CORPUS) {
        return run_libfuzzer(&corpus);
    }

    let corpus = tempfile::tempdir().unwrap();
    for input in 0..INPUTS {
        std::fs::write(corpus.path().join(input.to_string()), [input]).unwrap();
    }

    let output = Command::new(std::env::current_exe().unwrap())
        .arg("--nocapture")
        .env(CORPUS, corpus.path())
        .current_dir(corpus.path())
        .output()
        .unwrap();

    let text = String::from_utf8_lossy(&output.stderr);
    let features = usize::from(INPUTS) * SIZE;
    assert!(text.contains(&format!(" ft: {features} ")), "{text}");
}
