//! Turns a hang or a crash into a setup error if the system is not to blame: in the code that a target's [`Watchdog`]
//! watches, or during a negative control.

use std::fmt::{self, Write};
use std::sync::OnceLock;
use std::{io, thread};

use modelfuzz_core::{Watchdog, environment};
use modelfuzz_engine::panics::running_control;
use modelfuzz_runner::Exit;
use modelfuzz_runner::child::send_error;
use modelfuzz_runner::fuzz::signals::write;

use crate::{panic_handlers, signals};

/// The watchdog, for the signal handlers.
static WATCHDOG: OnceLock<Watchdog> = OnceLock::new();

/// Starts the watchdog. Call this on the main thread.
pub(crate) fn install(watchdog: Watchdog) -> io::Result<()> {
    WATCHDOG.get_or_init(|| watchdog);
    signals::report_target_crashes()?;
    thread::Builder::new().spawn(move || (watchdog.watch)(stop))?;
    Ok(())
}

/// Exits if a negative control is running. The process could not go on, and no schedule would repeat what has happened.
pub(crate) fn claim_control() {
    if let Some(control) = running_control() {
        let (_real_environment, name) = (environment::enter(None), control.family());
        stop(format_args!(
            "the system hangs or ends its process in the negative control `{name}`, in which {control}\n\
             help: `cargo test` shows whether it also does so without the sabotage; if not, waive `{name}`: see docs/guides/verdicts.md\n"
        ));
    }
}

/// Exits if a crash happened in the watched code or during a negative control, and returns otherwise.
pub(crate) fn claim_crash() {
    claim_control();
    if let Some(watchdog) = WATCHDOG.get() {
        (watchdog.claim_crash)(stop);
    }
}

/// Does not allocate, because a crash may have interrupted the allocator.
fn stop(message: fmt::Arguments<'_>) -> ! {
    if !send_error(Exit::Usage, message) {
        // Nothing could report an error here.
        let _ = write!(RawStderr, "\nerror: {message}");
    }
    panic_handlers::exit_without_failure(Exit::Usage)
}

/// Standard error without its lock, which the crashed code may hold.
struct RawStderr;

impl Write for RawStderr {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        write(text.as_bytes());
        Ok(())
    }
}
