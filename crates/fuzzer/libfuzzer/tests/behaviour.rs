//! Checks the undocumented libFuzzer behaviour that `src/engine.rs` relies on. `counters.rs` checks
//! how many features libFuzzer can distinguish.

#![allow(clippy::unwrap_used, reason = "tests panic to fail")]
#![allow(clippy::print_stderr, reason = "the callbacks write to the log")]

use std::ffi::{c_char, c_int, c_uint, c_void};
use std::fs;
use std::process::Command;
use std::sync::atomic::{AtomicPtr, Ordering};

// This links libFuzzer.
use libfuzzer_sys as _;
use modelfuzz_engine::features::{COUNTERS, Feature};

/// The environment variable that marks the child process.
const CHILD: &str = "MODELFUZZ_TEST_CHILD";

/// The input that the mutator writes.
const PLANNED: u8 = b'p';

/// The input that the target puts in its place.
const EXECUTED: u8 = b'e';

/// The buffer that the mutator has just written.
static BUFFER: AtomicPtr<u8> = AtomicPtr::new(std::ptr::null_mut());

unsafe extern "C" {
    fn LLVMFuzzerRunDriver(
        argc: *mut c_int,
        argv: *mut *mut *const c_char,
        callback: unsafe extern "C" fn(*mut u8, usize) -> c_int,
    ) -> c_int;
}

#[unsafe(no_mangle)]
extern "C" fn LLVMFuzzerInitialize(_: *mut c_void, _: *mut c_void) -> c_int {
    eprintln!("callback: initialize");
    0
}

#[unsafe(no_mangle)]
unsafe extern "C" fn LLVMFuzzerCustomMutator(
    data: *mut u8,
    _: usize,
    _: usize,
    _: c_uint,
) -> usize {
    BUFFER.store(data, Ordering::Relaxed);

    // SAFETY: libFuzzer's buffer has room for at least one byte.
    unsafe { *data = PLANNED };
    1
}

unsafe extern "C" fn execute(data: *mut u8, _: usize) -> c_int {
    let buffer = BUFFER.swap(std::ptr::null_mut(), Ordering::Relaxed);
    if !buffer.is_null() {
        // SAFETY: the mutator has written one byte to the buffer, and `data` is libFuzzer's copy.
        unsafe { (*buffer, *data) = (EXECUTED, EXECUTED) };
    }

    // The first mutated input has a new feature, so libFuzzer stores it.
    COUNTERS.set(&[Feature::from_hash(u64::from(buffer.is_null()))]);
    0
}

/// Fuzzes in a child process, since libFuzzer calls `exit`. Returns the log and the corpus.
#[expect(clippy::disallowed_methods, reason = "a variable marks the child")]
fn fuzz() -> (String, Vec<Vec<u8>>) {
    if std::env::var_os(CHILD).is_some() {
        let mut arguments = [c"test", c"-runs=50", c"-seed=1", c"."].map(|text| text.as_ptr());
        let (mut count, mut argv) = (arguments.len() as c_int, arguments.as_mut_ptr());

        // SAFETY: the arguments are C strings that outlive the call.
        std::process::exit(unsafe { LLVMFuzzerRunDriver(&raw mut count, &raw mut argv, execute) });
    }

    let directory = tempfile::tempdir().unwrap();
    let output = Command::new(std::env::current_exe().unwrap())
        .args(["--nocapture", "--test-threads=1"])
        .env(CHILD, "1")
        .current_dir(&directory)
        .output()
        .unwrap();
    let log = String::from_utf8(output.stderr).unwrap();
    assert!(output.status.success(), "{log}");

    let files = fs::read_dir(&directory).unwrap();
    let corpus = files.map(|file| fs::read(file.unwrap().path()).unwrap());
    (log, corpus.collect())
}

#[test]
fn the_corpus_gets_the_input_as_the_target_changed_it() {
    let (log, corpus) = fuzz();
    assert_eq!(corpus, [[EXECUTED]], "{log}");
}

#[test]
fn the_sanitizer_warnings_are_all_that_precedes_initialization() {
    const WARNING: &str = "WARNING: Failed to find function \"__sanitizer_";

    let (log, _) = fuzz();
    let (hidden, shown) = log.split_once("callback: initialize\n").unwrap();
    assert!(
        hidden.lines().all(|line| line.starts_with(WARNING)),
        "{log}"
    );
    assert!(!shown.contains(WARNING), "{log}");
}
