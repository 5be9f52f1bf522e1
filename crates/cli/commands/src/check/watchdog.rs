//! Terminates the process if it greatly exceeds `--seconds` or `--memory`.
//!
//! The search normally enforces both limits and prints its result, but it cannot do so while
//! loading the spec or inside a built-in operator.

use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::time::{Duration, Instant};

use modelfuzz_runner::{Exit, print_message};

use super::monitor::resident;

/// The polling interval.
const INTERVAL: Duration = Duration::from_millis(20);

/// The minimum grace period for a search to stop and print its result.
const MIN_EXTRA_TIME: Duration = Duration::from_secs(5);

/// The minimum headroom above the memory limit, in bytes.
const MIN_EXTRA_MEMORY: u64 = 128 << 20;

/// A thread that enforces the limits until this value is dropped.
pub(super) struct Watchdog {
    _stop: Sender<()>,
}

impl Watchdog {
    /// Starts the thread if any limit is set. The process may use up to twice each limit.
    #[expect(clippy::disallowed_methods, reason = "a time limit needs a clock")]
    pub(super) fn start(time: Option<Duration>, memory: Option<u64>) -> Option<Watchdog> {
        if time.is_none() && memory.is_none() {
            return None;
        }

        let start = Instant::now();
        let max_time = time.map(|time| time.saturating_add(time.max(MIN_EXTRA_TIME)));
        let max_memory = memory.map(|bytes| bytes.saturating_add(bytes.max(MIN_EXTRA_MEMORY)));

        let (stop, stopped) = mpsc::channel();
        std::thread::spawn(move || {
            // Nothing is ever sent. The loop ends when the sender is dropped.
            while stopped.recv_timeout(INTERVAL) == Err(RecvTimeoutError::Timeout) {
                if max_time.is_some_and(|max| start.elapsed() > max) {
                    end_process("--seconds");
                }
                if let Some(max) = max_memory
                    && resident().is_some_and(|used| used > max)
                {
                    end_process("--memory");
                }
            }
        });

        Some(Watchdog { _stop: stop })
    }
}

#[expect(clippy::disallowed_methods, reason = "the main thread does not return")]
fn end_process(option: &str) -> ! {
    print_message(format_args!(
        "unknown: the check greatly exceeded '{option}' and was terminated without a result\n\
         help: raise the limit, or use smaller constants\n"
    ));

    // The search may have found a violation without printing it yet, so do not report success.
    std::process::exit(Exit::Unknown as i32)
}
