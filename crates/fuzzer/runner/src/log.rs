//! The run log, which records coverage growth as JSON lines.
//!
//! Successive processes may append to the same file, each counting from 0.

use std::fs::{File, OpenOptions};
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::path::Path;
use std::time::{Duration, Instant};

use cpu_time::ProcessTime;
use modelfuzz_engine::search::Statistics;
use serde::{Deserialize, Serialize};

use crate::{CommandError, print_message};

/// The longest time between two samples, unless one execution takes longer.
const MAX_INTERVAL: Duration = Duration::from_secs(2);

/// A snapshot of a process's coverage.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sample {
    /// The number of executions.
    pub executions: u64,
    /// The number of executions that the spec checked.
    pub checked: u64,
    /// The number of new schedules. The other executions ran schedules from files.
    #[serde(default)]
    pub planned: u64,
    /// The number of new schedules that began with libFuzzer's selection.
    #[serde(default)]
    pub selected: u64,
    /// The time since the process started, in milliseconds.
    pub millis: u64,
    /// The CPU time of the process, in milliseconds.
    pub cpu_millis: u64,
    /// The number of distinct features.
    pub features: u64,
    /// The number of distinct values of the view.
    #[serde(default)]
    pub views: u64,
    /// The number of libFuzzer counters in use.
    pub counters: u64,
}

impl Sample {
    /// Describes this process, which has been searching for `time`.
    pub fn new(statistics: Statistics, time: Duration) -> Sample {
        Sample {
            executions: statistics.executions,
            checked: statistics.checked,
            planned: statistics.planned,
            selected: statistics.selected,
            millis: time.as_millis() as u64,
            cpu_millis: ProcessTime::now().as_duration().as_millis() as u64,
            features: statistics.features as u64,
            views: statistics.views as u64,
            counters: statistics.counters as u64,
        }
    }
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Line {
    /// The start of a process.
    Start,
    Sample(Sample),
}

/// Writes a log.
#[derive(Debug)]
pub struct Log {
    file: File,
    start: Instant,
    /// The number of executions at which the next sample is due.
    next: u64,
    /// The time after `start` at which the next sample is due.
    next_time: Duration,
    /// Whether the last line of the file is incomplete.
    is_torn: bool,
}

impl Log {
    /// Opens a log, and creates the file if necessary. The time of the samples starts now.
    ///
    /// # Errors
    ///
    /// Returns an error if the file cannot be written.
    #[expect(clippy::disallowed_methods, reason = "a log contains times")]
    pub fn append(path: &str) -> Result<Log, CommandError> {
        let file = OpenOptions::new().create(true).append(true).open(path);
        let failed =
            |error| CommandError::usage(format!("could not write to the log {path}: {error}"));
        let mut log = Log {
            file: file.map_err(failed)?,
            start: Instant::now(),
            next: 1,
            next_time: MAX_INTERVAL,
            is_torn: !ends_with_newline(path),
        };

        log.write(&Line::Start).map_err(failed)?;
        Ok(log)
    }

    /// Adds a sample if the execution count has grown by a twelfth or two seconds have passed.
    pub fn tick(&mut self, statistics: Statistics) {
        let executions = statistics.executions;
        let time = self.start.elapsed();

        if executions >= self.next {
            self.next = executions + (executions / 12).max(1);
        } else if time < self.next_time {
            return;
        }
        self.next_time = time + MAX_INTERVAL;
        self.add(statistics);
    }

    /// Adds a sample.
    pub fn add(&mut self, statistics: Statistics) {
        self.write_or_warn(&Line::Sample(Sample::new(statistics, self.start.elapsed())));
    }

    /// Writes a line. Errors only cause a warning, because a run is still useful without its log.
    fn write_or_warn(&mut self, line: &Line) {
        // A failed write sets this flag, so consecutive errors produce a single warning.
        let was_torn = self.is_torn;
        if let Err(error) = self.write(line)
            && !was_torn
        {
            print_message(format_args!(
                "modelfuzz: could not write to the log: {error}; the run continues without it\n"
            ));
        }
    }

    fn write(&mut self, line: &Line) -> io::Result<()> {
        let mut text = serde_json::to_string(line)? + "\n";
        if self.is_torn {
            // Terminate the incomplete line so that it does not corrupt this one.
            text.insert(0, '\n');
        }

        let written = (&self.file).write_all(text.as_bytes());
        self.is_torn = written.is_err();
        written
    }
}

/// Returns whether the last line of a log is complete. It may not be if a process was killed or the
/// disk was full.
fn ends_with_newline(path: &str) -> bool {
    // A log without a last byte is empty or a pipe.
    matches!(last_byte(path), Ok(b'\n') | Err(_))
}

fn last_byte(path: &str) -> io::Result<u8> {
    let mut file = File::open(path)?;
    file.seek(SeekFrom::End(-1))?;

    let mut byte = [0];
    file.read_exact(&mut byte)?;
    Ok(byte[0])
}

/// Returns the last complete sample of a log, if the log can be read and has a sample.
pub(crate) fn last_sample(path: &Path) -> Option<Sample> {
    // Logs can be large, so read only enough of the tail to cover several lines.
    const END_BYTES: u64 = 1024;

    let mut file = File::open(path).ok()?;
    let start = file.metadata().ok()?.len().saturating_sub(END_BYTES);
    file.seek(SeekFrom::Start(start)).ok()?;

    for line in io::read_to_string(file).ok()?.lines().rev() {
        if let Ok(Line::Sample(sample)) = serde_json::from_str(line) {
            return Some(sample);
        }
    }
    None
}

/// Reads a log. Returns the samples of all processes in order.
///
/// A process that resumes from an earlier corpus rediscovers the same features, so the curve stays
/// flat until it overtakes its predecessor.
///
/// # Errors
///
/// Returns an error if the file cannot be read or is not a log. Incomplete lines are ignored.
pub fn read(path: &Path) -> Result<Vec<Sample>, CommandError> {
    let text =
        std::fs::read_to_string(path).map_err(|error| CommandError::unreadable(path, error))?;

    let mut samples = Samples::default();
    for (index, line) in text.lines().filter(|line| !line.is_empty()).enumerate() {
        match serde_json::from_str(line) {
            Ok(Line::Start) => samples.start(),
            Ok(Line::Sample(sample)) => samples.add(sample),
            // A process that was killed leaves an incomplete line.
            Err(_) if index > 0 => {}
            Err(error) => {
                return Err(CommandError::usage(format!(
                    "{} is not a modelfuzz log: {error}",
                    path.display()
                )));
            }
        }
    }

    Ok(samples.all)
}

/// Combines the samples of several processes.
#[derive(Default)]
struct Samples {
    /// The last sample from the preceding processes.
    before: Sample,
    all: Vec<Sample>,
}

impl Samples {
    fn start(&mut self) {
        self.before = self.all.last().copied().unwrap_or_default();
    }

    /// Adds a sample of the current process. Executions and times add up. Coverage does not,
    /// because processes reach the same features.
    fn add(&mut self, sample: Sample) {
        let before = self.before;
        let sample = Sample {
            // A corrupt log may contain any numbers.
            executions: before.executions.saturating_add(sample.executions),
            checked: before.checked.saturating_add(sample.checked),
            planned: before.planned.saturating_add(sample.planned),
            selected: before.selected.saturating_add(sample.selected),
            millis: before.millis.saturating_add(sample.millis),
            cpu_millis: before.cpu_millis.saturating_add(sample.cpu_millis),
            features: before.features.max(sample.features),
            views: before.views.max(sample.views),
            counters: before.counters.max(sample.counters),
        };

        // The final sample of a process may repeat its last regular sample.
        if self
            .all
            .last()
            .is_some_and(|last| last.executions == sample.executions)
        {
            self.all.pop();
        }
        self.all.push(sample);
    }
}

#[cfg(test)]
mod tests {

    use super::*;

    fn after(executions: u64) -> Statistics {
        Statistics {
            executions,
            ..Statistics::default()
        }
    }

    #[test]
    fn a_slow_run_has_samples_at_intervals() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let mut log = Log::append(file.path().to_str().unwrap()).unwrap();
        log.tick(after(1200));

        log.start -= MAX_INTERVAL;
        log.tick(after(1201));
        assert_eq!(last_sample(file.path()).unwrap().executions, 1201);
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn a_full_disk_is_an_error_before_the_run() {
        let message = Log::append("/dev/full").unwrap_err().to_string();
        assert!(
            message.starts_with("could not write to the log /dev/full: No space left"),
            "{message}"
        );
    }

    #[test]
    fn the_samples_of_two_processes_are_combined() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("log");
        for executions in [100, 30] {
            let mut log = Log::append(path.to_str().unwrap()).unwrap();
            for execution in 1..=executions {
                log.tick(after(execution));
            }
            log.add(after(executions));
        }

        std::fs::write(&path, std::fs::read_to_string(&path).unwrap() + "{\"sam").unwrap();
        let samples = read(&path).unwrap();
        let executions: Vec<u64> = samples.iter().map(|sample| sample.executions).collect();
        assert_eq!(executions[..3], [1, 2, 3]);
        assert!(
            executions.is_sorted() && executions.contains(&100) && executions.last() == Some(&130),
            "{executions:?}"
        );
        assert!(executions.len() < 80, "{executions:?}");
        assert_eq!(last_sample(&path).unwrap().executions, 30);

        // The next process starts a new line after an incomplete one.
        Log::append(path.to_str().unwrap()).unwrap().tick(after(7));
        assert_eq!(read(&path).unwrap().last().unwrap().executions, 137);

        std::fs::write(&path, "{\"sam\n\n").unwrap();
        assert!(
            read(&path)
                .unwrap_err()
                .to_string()
                .contains(" is not a modelfuzz log: ")
        );
    }
}
