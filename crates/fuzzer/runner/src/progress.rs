//! Progress output on standard error.

use std::io::{self, IsTerminal};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use modelfuzz_pipeline::Ticker;
use modelfuzz_report::print_message;

/// The first and the longest pause between an [`Activity`]'s updates. Except on a terminal, each adds a line.
const TERMINAL_PAUSES: [Duration; 2] = [Duration::from_secs(1); 2];
const LOG_PAUSES: [Duration; 2] = [Duration::from_secs(5), Duration::from_secs(60)];

/// The escape sequence that erases the terminal's current line.
const CLEAR_LINE: &str = "\r\x1b[K";

/// The escape sequences that turn line wrapping off and on. [`CLEAR_LINE`] would erase only the
/// last part of a wrapped line.
const WRAP_OFF: &str = "\x1b[?7l";
const WRAP_ON: &str = "\x1b[?7h";

/// Whether the terminal currently shows a status line.
static IS_SHOWN: AtomicBool = AtomicBool::new(false);

pub(crate) fn erase_line() {
    if IS_SHOWN.swap(false, Ordering::Relaxed) {
        print_message(CLEAR_LINE);
    }
}

/// A status line that is redrawn in place on a terminal. Elsewhere, every update is a new line.
#[derive(Debug)]
pub struct Progress {
    is_terminal: bool,
}

impl Progress {
    /// Creates a status line that is not shown yet.
    pub fn new() -> Progress {
        Progress {
            is_terminal: io::stderr().is_terminal(),
        }
    }

    /// Returns whether the line is redrawn in place, so that frequent updates are harmless.
    pub fn is_terminal(&self) -> bool {
        self.is_terminal
    }

    /// Replaces the status line.
    pub fn update(&mut self, text: &str) {
        if self.is_terminal {
            // A single write ensures that an interruption cannot leave wrapping turned off.
            print_message(format!("{CLEAR_LINE}{WRAP_OFF}{text}{WRAP_ON}"));
            IS_SHOWN.store(true, Ordering::Relaxed);
        } else {
            print_message(format!("{text}\n"));
        }
    }

    /// Erases the status line, so that results can follow.
    pub fn clear(&mut self) {
        erase_line();
    }
}

impl Default for Progress {
    fn default() -> Progress {
        Progress::new()
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        self.clear();
    }
}

/// Shows a status such as `ran 12 of 100 schedules (8 s)` until it is dropped. Quick work prints
/// nothing.
#[derive(Debug)]
#[must_use = "dropping an activity stops it"]
pub struct Activity {
    count: Arc<AtomicU64>,
    _ticker: Ticker,
}

impl Activity {
    /// Starts an activity that has nothing to count.
    pub fn start(text: &'static str) -> Activity {
        Activity::counting(|_| text.to_owned())
    }

    /// Starts an activity that works through `total` schedules.
    pub(crate) fn for_schedules(text: &'static str, total: usize) -> Activity {
        Activity::counting(move |done| format!("{text}: {done} of {total} schedules"))
    }

    /// Starts an activity whose status depends on the latest [`Activity::set_count`].
    pub fn counting(describe: impl Fn(u64) -> String + Send + 'static) -> Activity {
        let count = Arc::new(AtomicU64::new(0));
        let (shared_count, mut line) = (count.clone(), Progress::new());
        let pauses = if line.is_terminal() {
            TERMINAL_PAUSES
        } else {
            LOG_PAUSES
        };

        let show = move |seconds| {
            let text = describe(shared_count.load(Ordering::Relaxed));
            line.update(&format!("{text} ({seconds} s)"));
        };
        Activity {
            count,
            _ticker: Ticker::start(pauses, show),
        }
    }

    /// Records how much work is done. This is cheap enough to call after every step.
    pub fn set_count(&self, count: u64) {
        self.count.store(count, Ordering::Relaxed);
    }
}
