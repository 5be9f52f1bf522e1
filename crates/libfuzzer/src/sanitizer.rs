//! Lets libFuzzer store the input of a failure without the messages of a crash.
//!
//! libFuzzer stores an input if the process crashes. Then it prints `ERROR: libFuzzer: deadly
//! signal` and recommends AddressSanitizer, which looks as if modelfuzz had crashed. A sanitizer
//! reports its errors itself and only calls a function of libFuzzer that stores the input. This
//! module does the same, and provides the functions that libFuzzer would miss without a sanitizer.
//!
//! Binaries of cargo-fuzz do not use this module, because tools such as ClusterFuzz look for the
//! messages.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, AtomicI32, Ordering};

use modelfuzz_runner::fuzz::flags::CommandLine;

use crate::{input_recorder, signals};

/// The function of libFuzzer that stores the current input.
static STORE_INPUT: OnceLock<extern "C" fn()> = OnceLock::new();

/// The exit code after a failure. libFuzzer's default is 77.
static EXIT_CODE: AtomicI32 = AtomicI32::new(77);

/// Whether libFuzzer prints statistics at its end. Its other messages repeat the report of
/// modelfuzz.
static PRINTS_STATISTICS: AtomicBool = AtomicBool::new(false);

/// Reads the flags of libFuzzer that matter at the end of the process. Call this before libFuzzer
/// starts.
pub(crate) fn install(line: &CommandLine) {
    if let Some(code) = line.number("error_exitcode") {
        EXIT_CODE.store(code, Ordering::Relaxed);
    }
    if let Some(prints) = line.number::<i32>("print_final_stats") {
        PRINTS_STATISTICS.store(prints != 0, Ordering::Relaxed);
    }

    // libFuzzer's references are weak, so the linker may leave out functions that nothing else
    // refers to.
    std::hint::black_box((
        __sanitizer_acquire_crash_state as extern "C" fn() -> libc::c_int,
        __sanitizer_print_stack_trace as extern "C" fn(),
        __sanitizer_set_death_callback as extern "C" fn(extern "C" fn()),
    ));
}

/// Stores the current input and ends the process. Returns if this is impossible: libFuzzer has not
/// started, or this is not the main thread.
pub(crate) fn store_input_and_exit() {
    let Some(store_input) = STORE_INPUT.get().filter(|_| signals::is_main_thread()) else {
        return;
    };

    if !PRINTS_STATISTICS.load(Ordering::Relaxed) {
        signals::silence();
    }
    store_input();
    input_recorder::_Exit(EXIT_CODE.load(Ordering::Relaxed))
}

/// Tells libFuzzer that it may report a crash. A sanitizer would allow only the first report.
#[unsafe(no_mangle)]
extern "C" fn __sanitizer_acquire_crash_state() -> libc::c_int {
    1
}

#[unsafe(no_mangle)]
extern "C" fn __sanitizer_print_stack_trace() {}

/// Receives the function of libFuzzer that stores the current input.
#[unsafe(no_mangle)]
extern "C" fn __sanitizer_set_death_callback(callback: extern "C" fn()) {
    STORE_INPUT.get_or_init(|| callback);
}
