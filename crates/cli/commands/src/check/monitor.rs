//! Progress reporting and time and memory limits for a search.

#![expect(
    clippy::disallowed_methods,
    reason = "progress and time limits need a clock"
)]

use std::sync::{Mutex, OnceLock};
use std::time::{Duration, Instant};

use modelfuzz_checker::{Limit, Progress, Stage};
use modelfuzz_runner::Progress as StatusLine;

/// The interval between progress lines when not on a terminal.
const LOG_INTERVAL: Duration = Duration::from_secs(5);

/// How often to measure memory usage.
const MEMORY_INTERVAL: Duration = Duration::from_millis(100);

/// Prints the progress of a search and stops it at a limit.
pub(super) struct Monitor {
    start: Instant,
    time: Option<Duration>,
    /// The memory limit in bytes, if the system reports memory.
    allowed: Option<u64>,
    state: Mutex<State>,
    /// Set once the memory limit has been reached.
    over: OnceLock<Limit>,
}

struct State {
    printed: Instant,
    line: StatusLine,
    measured: Instant,
    last: Progress,
}

impl Monitor {
    /// Creates a monitor. The memory limit defaults to what is available on the machine.
    pub(super) fn new(time: Option<Duration>, memory: Option<u64>) -> Monitor {
        let start = Instant::now();
        let state = Mutex::new(State {
            printed: start,
            line: StatusLine::new(),
            measured: start,
            last: Progress::default(),
        });

        Monitor {
            start,
            time,
            allowed: memory.or_else(available),
            state,
            over: OnceLock::new(),
        }
    }

    /// Returns the memory limit, in bytes.
    pub(super) fn allowed(&self) -> Option<u64> {
        self.allowed
    }

    /// Prints progress periodically. Returns the limit that was reached, if any; all later calls
    /// return it again.
    pub(super) fn poll(&self, progress: &Progress) -> Option<Limit> {
        let now = Instant::now();
        if let Some(limit) = self.reached(now) {
            return Some(limit);
        }

        // If the state is locked, another worker is already doing this.
        let mut state = self.state.try_lock().ok()?;
        let interval = if state.line.is_terminal() {
            Duration::from_secs(1)
        } else {
            LOG_INTERVAL
        };

        if now.duration_since(state.printed) >= interval {
            let seconds = now.duration_since(state.printed).as_secs_f64();
            let rate = progress.generated.saturating_sub(state.last.generated) as f64 / seconds;
            state
                .line
                .update(&line(progress, now.duration_since(self.start), rate));
            state.printed = now;
            state.last = *progress;
        }

        self.check_memory(&mut state, now)
    }

    /// Erases the progress line.
    pub(super) fn clear(&self) {
        self.state.lock().expect("no worker panics").line.clear();
    }

    /// Returns whether a limit was reached, so that a single long evaluation can stop.
    pub(super) fn is_over(&self) -> bool {
        let now = Instant::now();
        if self.reached(now).is_some() {
            return true;
        }

        match self.state.try_lock() {
            Ok(mut state) => self.check_memory(&mut state, now).is_some(),
            // Another worker holds the lock. A later call will check the memory.
            Err(_) => false,
        }
    }

    /// Returns the memory limit if it was reached before, or the time limit if it is reached now.
    fn reached(&self, now: Instant) -> Option<Limit> {
        if let Some(limit) = self.over.get() {
            return Some(*limit);
        }

        // Without a time limit, `?` returns `None`.
        if now.duration_since(self.start) >= self.time? {
            return Some(Limit::Time);
        }
        None
    }

    /// Periodically measures memory usage, and returns the limit if it is exceeded.
    fn check_memory(&self, state: &mut State, now: Instant) -> Option<Limit> {
        if now.duration_since(state.measured) < MEMORY_INTERVAL {
            return None;
        }
        state.measured = now;

        if resident()? <= self.allowed? {
            return None;
        }
        Some(*self.over.get_or_init(|| Limit::Memory))
    }
}

fn line(progress: &Progress, elapsed: Duration, rate: f64) -> String {
    let Progress {
        generated,
        distinct,
        depth,
        queued,
        stage,
    } = progress;
    let generated = format!(
        "{} s: {generated} states generated ({rate:.0}/s)",
        elapsed.as_secs()
    );

    match stage {
        Stage::Search => {
            format!("{generated}, {distinct} distinct states, {queued} on queue, depth {depth}")
        }
        Stage::Liveness => {
            format!("{generated} for liveness, {distinct} distinct states, {queued} on queue")
        }
        Stage::Simulation => format!("{generated}, {distinct} random behaviours"),
    }
}

/// Returns this process's resident memory in bytes, if the OS reports it.
pub(super) fn resident() -> Option<u64> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    field(&status, "VmRSS:")
}

/// Returns 90% of the memory available to this process, in bytes: the machine's free memory or the
/// cgroup limit, whichever is lower.
fn available() -> Option<u64> {
    let meminfo = std::fs::read_to_string("/proc/meminfo").ok()?;
    // The free memory does not include the memory that this process already uses.
    let mut usable = field(&meminfo, "MemAvailable:")? + resident()?;

    // The file contains `max` if the control group has no limit.
    if let Ok(text) = std::fs::read_to_string("/sys/fs/cgroup/memory.max")
        && let Ok(limit) = text.trim().parse()
    {
        usable = usable.min(limit);
    }

    Some(usable / 10 * 9)
}

/// Returns a field from a `/proc` file, converted from KiB to bytes.
fn field(text: &str, name: &str) -> Option<u64> {
    let rest = text.lines().find_map(|line| line.strip_prefix(name))?;
    let kibibytes: u64 = rest.split_whitespace().next()?.parse().ok()?;
    Some(kibibytes.saturating_mul(1024))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_are_read_in_bytes() {
        assert_eq!(
            field("VmPeak:  5 kB\nVmRSS:\t    1234 kB\n", "VmRSS:"),
            Some(1234 * 1024)
        );
        assert_eq!(field("VmRSS: much\n", "VmRSS:"), None);
    }

    #[test]
    fn the_time_limit_stops_the_search() {
        let monitor = Monitor::new(Some(Duration::ZERO), None);
        assert_eq!(monitor.poll(&Progress::default()), Some(Limit::Time));
        assert!(monitor.is_over());
        assert_eq!(Monitor::new(None, None).poll(&Progress::default()), None);
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn the_memory_limit_stops_the_search() {
        let monitor = Monitor::new(None, Some(1));
        std::thread::sleep(MEMORY_INTERVAL);
        assert!(monitor.is_over());
        assert_eq!(
            monitor.poll(&Progress::default()),
            Some(Limit::Memory),
            "the limit stays reached"
        );
        assert!(available().is_some_and(|bytes| bytes > 1 << 20));
    }

    #[test]
    fn progress_has_all_counts() {
        let progress = Progress {
            generated: 1000,
            distinct: 30,
            depth: 4,
            queued: 5,
            stage: Stage::Search,
        };
        let expected =
            "10 s: 1000 states generated (100/s), 30 distinct states, 5 on queue, depth 4";
        assert_eq!(line(&progress, Duration::from_secs(10), 100.0), expected);
    }
}
