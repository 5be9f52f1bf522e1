//! Reports panics in modelfuzz itself.

use std::panic::PanicHookInfo;
use std::time::Duration;

use modelfuzz_engine::panics::{self, Handlers};

use crate::Exit;

/// Makes a panic on any thread exit with [`Exit::Internal`].
///
/// Call this function only in programs that contain no system under test.
pub fn exit_on_panic() {
    panics::handle_all_threads(Handlers {
        modelfuzz: report_bug,
        system: Some(report_bug),
    });
}

#[expect(
    clippy::disallowed_methods,
    reason = "other threads must not continue to a verdict"
)]
fn report_bug(info: &PanicHookInfo<'_>) -> ! {
    panics::print_bug(info);
    std::process::exit(Exit::Internal as i32)
}

/// Returns whether a test has requested an internal panic through `MODELFUZZ_TEST_PANIC`. Release
/// builds ignore the variable.
#[doc(hidden)]
#[expect(
    clippy::disallowed_methods,
    reason = "the request must reach child processes"
)]
pub fn is_test_panic_requested() -> bool {
    cfg!(debug_assertions) && std::env::var_os("MODELFUZZ_TEST_PANIC").is_some()
}

/// Panics inside the standard library, so that the location does not show who is responsible.
#[doc(hidden)]
pub fn test_panic() {
    std::hint::black_box(Duration::MAX + Duration::MAX);
}
