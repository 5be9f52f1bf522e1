//! Gives a job's test the random numbers that its parent's test has had.
//!
//! The test may choose its simulation at random, or go through a `HashSet` of configurations. A job would otherwise run
//! another simulation than the one whose result it reports. An allocator may ask for random bytes too, so nothing here
//! allocates while it records.

use std::cell::RefCell;
use std::ffi::CStr;
use std::sync::atomic::{AtomicBool, Ordering};

/// Tells a job the bytes, in hexadecimal.
pub const VARIABLE: &CStr = c"MODELFUZZ_TEST_RANDOMNESS";

/// Generators ask the operating system only for their seeds.
const CAPACITY: usize = 512;

struct Record {
    bytes: [u8; CAPACITY],
    length: usize,
    /// Whether this thread gets the parent's bytes, once that is known.
    repeats: Option<bool>,
}

thread_local! {
    static RECORD: RefCell<Record> = const {
        RefCell::new(Record { bytes: [0; CAPACITY], length: 0, repeats: None })
    };
}

/// Records the bytes that the operating system has given to this thread. In a job, it first replaces them.
pub fn repeat_randomness(bytes: &mut [u8]) {
    static HAS_TEST_ASKED: AtomicBool = AtomicBool::new(false);

    // SAFETY: the name is a C string, and so is the value. These calls have no other preconditions.
    let (value, is_main_thread) = unsafe {
        let value = libc::getenv(VARIABLE.as_ptr());
        (
            (!value.is_null()).then(|| CStr::from_ptr(value)),
            libc::gettid() == libc::getpid(),
        )
    };

    // The system's own child processes inherit the variable.
    let text = value.and_then(|it| it.to_str().ok()?.split_once(' '));
    let text = text.filter(|(parent, _)| parent.parse() == Ok(std::os::unix::process::parent_id()));
    let digits = text.map_or("", |(_, digits)| digits);

    RECORD.with_borrow_mut(|record| {
        // Any other thread of a job is younger than the test's, and would rarely ask before it.
        let is_first = || !is_main_thread && !HAS_TEST_ASKED.swap(true, Ordering::Relaxed);
        let repeats = *record.repeats.get_or_insert_with(is_first);

        for byte in bytes.iter_mut().take(CAPACITY - record.length) {
            let known = digits
                .get(2 * record.length..2 * record.length + 2)
                .filter(|_| repeats);
            *byte = known
                .and_then(|it| u8::from_str_radix(it, 16).ok())
                .unwrap_or(*byte);
            record.bytes[record.length] = *byte;
            record.length += 1;
        }
    });
}

/// Returns the value of the variable for this thread's jobs.
pub fn value() -> String {
    let (bytes, length) = RECORD.with_borrow(|record| (record.bytes, record.length));
    let digits = String::from_iter(bytes[..length].iter().map(|it| format!("{it:02x}")));
    format!("{} {digits}", std::process::id())
}
