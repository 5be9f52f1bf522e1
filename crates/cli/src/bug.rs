//! Reports panics of modelfuzz itself.

use std::panic;
use std::time::Duration;

use crate::{Exit, print_message};

/// The line that follows the message of a panic of modelfuzz. Parent processes look for it.
pub const BUG_NOTICE: &str = "error: this is a bug of modelfuzz, not of your system or spec";

/// Tells the user that the panic which was just printed is a bug of modelfuzz.
pub fn print_bug_notice() {
    print_message(format_args!(
        "{BUG_NOTICE}\n\
         help: please report the bug with your command and this output (version {})\n",
        env!("CARGO_PKG_VERSION")
    ));
}

/// Lets a panic in any thread end the process with [`Exit::Internal`].
///
/// Call this function only in programs that contain no system under test.
#[expect(
    clippy::disallowed_methods,
    reason = "other threads must not continue to a verdict"
)]
pub fn exit_on_panic() {
    let print_panic = panic::take_hook();
    panic::set_hook(Box::new(move |info| {
        print_panic(info);
        print_bug_notice();
        std::process::exit(Exit::Internal as i32);
    }));
}

/// Returns whether a test asks for a panic of modelfuzz with `MODELFUZZ_TEST_PANIC`. Release builds
/// ignore the variable.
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
