//! Checks what the real libFuzzer makes of the counters.

#![allow(clippy::unwrap_used, reason = "tests panic to fail")]

use std::ffi::{CString, c_char, c_int};
use std::process::Command;

// This links libFuzzer.
use libfuzzer_sys as _;
use modelfuzz_engine::features::{COUNTERS, Feature, SIZE};

/// The number of inputs in the corpus. A counter can have this many values.
const INPUTS: u8 = 4;

/// The environment variable that marks the child process, and holds libFuzzer's arguments.
const ARGUMENTS: &str = "MODELFUZZ_TEST_ARGUMENTS";

type Callback = unsafe extern "C" fn(*const u8, usize) -> c_int;

unsafe extern "C" {
    fn LLVMFuzzerRunDriver(
        argc: *mut c_int,
        argv: *mut *mut *const c_char,
        callback: Callback,
    ) -> c_int;
}

/// Sets each counter to the value that the input selects.
unsafe extern "C" fn set_all(data: *const u8, size: usize) -> c_int {
    if size == 1 {
        // SAFETY: libFuzzer passes `size` bytes.
        let level = u64::from(unsafe { *data });
        let hashes = level * SIZE as u64..(level + 1) * SIZE as u64;
        COUNTERS.set(&Vec::from_iter(hashes.map(Feature::from_hash)));
    }
    0
}

/// Gives an input that is mostly `r` fifty features of its own, and any other input only one.
unsafe extern "C" fn set_rare(data: *const u8, size: usize) -> c_int {
    if size > 0 {
        // SAFETY: libFuzzer passes `size` bytes.
        let bytes = unsafe { std::slice::from_raw_parts(data, size) };
        let is_rare = 2 * bytes.iter().filter(|it| **it == b'r').count() > size;
        let hashes = if is_rare { 1..51 } else { 0..1 };
        COUNTERS.set(&Vec::from_iter(hashes.map(Feature::from_hash)));
    }
    0
}

/// Returns libFuzzer's output for a corpus. libFuzzer calls `exit`, so this reruns the test in a child process.
#[expect(clippy::disallowed_methods, reason = "a variable marks the child")]
fn fuzz(callback: Callback, inputs: &[Vec<u8>], flags: &str) -> String {
    if let Ok(arguments) = std::env::var(ARGUMENTS) {
        let arguments = Vec::from_iter(arguments.split(' ').map(|it| CString::new(it).unwrap()));
        let mut pointers = Vec::from_iter(arguments.iter().map(|argument| argument.as_ptr()));

        let (mut count, mut argv) = (pointers.len() as c_int, pointers.as_mut_ptr());
        // SAFETY: the arguments are C strings that outlive the call.
        unsafe { LLVMFuzzerRunDriver(&raw mut count, &raw mut argv, callback) };
        unreachable!("libFuzzer has returned");
    }

    let corpus = tempfile::tempdir().unwrap();
    for (number, input) in inputs.iter().enumerate() {
        std::fs::write(corpus.path().join(number.to_string()), input).unwrap();
    }

    let output = Command::new(std::env::current_exe().unwrap())
        .args([
            "--nocapture",
            "--exact",
            std::thread::current().name().unwrap(),
        ])
        .env(ARGUMENTS, format!("test {flags} ."))
        .current_dir(corpus.path())
        .output()
        .unwrap();
    String::from_utf8(output.stderr).unwrap()
}

#[test]
fn libfuzzer_distinguishes_all_values_of_all_counters() {
    let inputs = Vec::from_iter((0..INPUTS).map(|input| vec![input]));
    let text = fuzz(set_all, &inputs, "-runs=0 -entropic=0");

    let features = usize::from(INPUTS) * SIZE;
    assert!(text.contains(&format!(" ft: {features} ")), "{text}");
}

#[test]
fn the_entropic_schedule_prefers_an_input_with_rare_features() {
    // Returns how often libFuzzer has selected the input with the rare features, and the other one.
    let selections = |entropic: u8| {
        let flags = "-runs=2000 -seed=1 -mutate_depth=1 -reduce_inputs=0 -print_corpus_stats=1";
        let inputs = [vec![b'r'; 60], vec![b'c'; 64]];
        let text = fuzz(set_rare, &inputs, &format!("{flags} -entropic={entropic}"));

        let counts = text.split(" runs: ").skip(1);
        let counts = counts.map(|it| it.split_whitespace().next().unwrap().parse().unwrap());
        <[u32; 2]>::try_from(Vec::from_iter(counts)).expect(&text)
    };

    let [rare, common] = selections(1);
    assert!(rare > 2 * common, "{rare} {common}");

    let [rare, common] = selections(0);
    assert!(rare < common, "{rare} {common}");
}
