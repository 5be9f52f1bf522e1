//! A fuzz run's status line, redrawn in place on a terminal and printed occasionally elsewhere.

use std::time::{Duration, Instant};

use modelfuzz_engine::features::SIZE;
use modelfuzz_engine::search::Statistics;
use modelfuzz_report::counted;

use crate::{Progress, print_message};

/// The update interval on a terminal.
const TERMINAL_INTERVAL: Duration = Duration::from_millis(250);

/// The delay before the first line when not on a terminal. Later intervals grow with the run.
const MIN_INTERVAL: Duration = Duration::from_secs(10);
const MAX_INTERVAL: Duration = Duration::from_secs(300);

/// The warning for a run that has too many features.
const COUNTERS_WARNING: &str = "\
modelfuzz: warning: 90 % of libFuzzer's counters are in use, so the corpus may miss new features
help: use fewer --nodes, or fuzz the optional parts of the system in separate runs
help: with --coverage=view, remove values that grow without bound from the view
";

/// A run's status. All times are relative to `start`.
pub struct Status {
    /// The terminal's status line, or `None` if every update prints a new line.
    terminal: Option<Progress>,
    start: Instant,
    next_update: Duration,
    features: usize,
    last_feature: Duration,
    has_warned: bool,
    /// Whether the final line includes libFuzzer's counter statistics.
    is_verbose: bool,
}

impl Status {
    /// Starts the clock. The line can update itself only if libFuzzer is quiet.
    #[expect(clippy::disallowed_methods, reason = "the status shows times")]
    pub fn new(is_verbose: bool) -> Status {
        let terminal = Some(Progress::new()).filter(|line| !is_verbose && line.is_terminal());

        Status {
            next_update: if terminal.is_some() {
                TERMINAL_INTERVAL
            } else {
                MIN_INTERVAL
            },
            terminal,
            start: Instant::now(),
            features: 0,
            last_feature: Duration::ZERO,
            has_warned: false,
            is_verbose,
        }
    }

    /// Prints the status if an update is due. `failures` counts each signature once.
    pub fn update(&mut self, statistics: Statistics, failures: usize) {
        if self.must_warn(statistics.counters) {
            print_message(COUNTERS_WARNING);
        }

        let Some(text) = self.next_text(statistics, failures, self.start.elapsed()) else {
            return;
        };
        match &mut self.terminal {
            Some(line) => line.update(&text),
            None => print_message(format_args!("modelfuzz: {text}\n")),
        }
    }

    /// Prints the final statistics of a process.
    pub fn finish(&mut self, statistics: Statistics) {
        let selected = match (100 * statistics.selected).checked_div(statistics.planned) {
            Some(percent) if self.is_verbose => {
                format!("; {percent} % of the schedules began with libFuzzer's selection")
            }
            _ => String::new(),
        };
        let counters = if self.is_verbose {
            format!("{} of {SIZE} counters, ", statistics.counters)
        } else {
            String::new()
        };
        let checked = match statistics.checked {
            0 => String::new(),
            count => format!("{count} checked by the spec, "),
        };
        let views = match statistics.views {
            0 => String::new(),
            count => format!("{}, ", counted(count, "view value")),
        };

        print_message(format_args!(
            "modelfuzz: {}, {checked}{} features, {views}{counters}{} s{selected}\n",
            counted(statistics.executions as usize, "execution"),
            statistics.features,
            self.start.elapsed().as_secs()
        ));
    }

    fn must_warn(&mut self, counters: usize) -> bool {
        counters * 10 >= SIZE * 9 && !std::mem::replace(&mut self.has_warned, true)
    }

    fn next_text(
        &mut self,
        statistics: Statistics,
        failures: usize,
        now: Duration,
    ) -> Option<String> {
        if statistics.features > self.features {
            self.features = statistics.features;
            self.last_feature = now;
        }
        if now < self.next_update {
            return None;
        }

        let interval = if self.terminal.is_some() {
            TERMINAL_INTERVAL
        } else {
            now.min(MAX_INTERVAL)
        };
        self.next_update = now + interval;

        // Keep this short, because the terminal truncates long lines.
        Some(format!(
            "{} ({:.0}/s), {} features (last {} s ago), {}",
            counted(statistics.executions as usize, "execution"),
            statistics.executions as f64 / now.as_secs_f64(),
            self.features,
            (now - self.last_feature).as_secs(),
            counted(failures, "failure")
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_become_rare_and_show_the_age_of_the_last_feature() {
        let mut status = Status::new(true);
        let mut lines = Vec::new();
        for second in 1..=50 {
            let statistics = Statistics {
                executions: 100 * second,
                features: second.min(15) as usize,
                ..Statistics::default()
            };
            lines.extend(status.next_text(statistics, 2, Duration::from_secs(second)));
        }

        let expected = [
            "1000 executions (100/s), 10 features (last 0 s ago), 2 failures",
            "2000 executions (100/s), 15 features (last 5 s ago), 2 failures",
            "4000 executions (100/s), 15 features (last 25 s ago), 2 failures",
        ];
        assert_eq!(lines, expected);
    }

    #[test]
    fn full_counters_give_one_warning() {
        let mut status = Status::new(true);
        let warnings = [89, 91, 92].map(|percent| status.must_warn(SIZE * percent / 100));
        assert_eq!(warnings, [false, true, false]);
    }
}
