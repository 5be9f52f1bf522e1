//! Default options for AddressSanitizer. `ASAN_OPTIONS` overrides them.

use std::ffi::{CStr, c_char};

/// - `max_uar_stack_size_log=16`: to detect a use after return, the sanitizer gives every thread a
///   second stack, and touches a new page of it for most calls. Each execution has a new thread, so we
///   select the smallest size, which is 0.7 MB instead of 11 MB.
/// - `quarantine_size_mb=10`: the sanitizer does not reuse freed memory until this much more has been
///   freed. Nodes do not outlive an execution, so 256 MB would mostly cost cache misses. OSS-Fuzz uses
///   the same value.
/// - `detect_odr_violation=0`: cargo-fuzz sets this to avoid false reports, and the commands that we
///   print start the binary without cargo-fuzz.
const OPTIONS: &CStr = c"max_uar_stack_size_log=16:quarantine_size_mb=10:detect_odr_violation=0";

/// The sanitizer calls this before it is initialised.
#[unsafe(no_mangle)]
extern "C" fn __asan_default_options() -> *const c_char {
    OPTIONS.as_ptr()
}
