//! The log of a run: the growth of its coverage, as JSON with one object a line.
//!
//! Several processes may append to the same file, one after the other. Each process counts from 0.

use std::fs::{File, OpenOptions};
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::path::Path;
use std::time::Instant;

use cpu_time::ProcessTime;
use modelfuzz_cli::{CommandError, print_message};
use modelfuzz_engine::coverage::{CoverageObserver, Distinct, Statistics};
use serde::{Deserialize, Serialize};

/// The coverage of a process after some executions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sample {
    /// The number of executions.
    pub executions: u64,
    /// The time since the process started, in milliseconds.
    pub millis: u64,
    /// The CPU time of the process, in milliseconds.
    pub cpu_millis: u64,
    /// The number of spec states.
    pub states: u64,
    /// The number of steps between spec states.
    pub transitions: u64,
    /// The number of features that libFuzzer saw.
    pub features: u64,
    /// The number of values of coverage keys.
    #[serde(default)]
    pub coverage_keys: u64,
}

/// The coverage of a process at its end.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reached {
    /// The actions of the spec that events took.
    pub actions: Vec<String>,
    /// A sample of the hashes of spec states; see [`modelfuzz_engine::coverage::MinHash`].
    pub states: Vec<u64>,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Line {
    /// The start of a process.
    Start,
    Sample(Sample),
    Reached(Reached),
}

/// Writes a log.
#[derive(Debug)]
pub struct Log {
    file: File,
    start: Instant,
    /// The number of executions at which the next sample is due.
    next: u64,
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
            is_torn: !ends_with_newline(path),
        };

        log.write(&Line::Start).map_err(failed)?;
        Ok(log)
    }

    /// Adds a sample if one is due. The number of executions grows by a twelfth between two
    /// samples, so short and long runs have curves of the same resolution.
    #[inline]
    pub fn tick(&mut self, executions: u64, coverage: &CoverageObserver<'_>) {
        if executions >= self.next {
            self.next = executions + (executions / 12).max(1);
            self.write_or_warn(&Line::Sample(self.sample(executions, coverage)));
        }
    }

    /// Adds the last sample and the coverage at the end.
    pub fn end(&mut self, executions: u64, coverage: &CoverageObserver<'_>) {
        self.write_or_warn(&Line::Sample(self.sample(executions, coverage)));

        let reached = Reached {
            actions: coverage.actions().to_vec(),
            states: coverage.states().hashes().collect(),
        };
        self.write_or_warn(&Line::Reached(reached));
    }

    fn sample(&self, executions: u64, coverage: &CoverageObserver<'_>) -> Sample {
        let Statistics {
            states,
            transitions,
            coverage_keys,
        } = coverage.statistics();
        let distinct = |distinct: Distinct| match distinct {
            Distinct::Exactly(count) | Distinct::About(count) => count as u64,
        };

        Sample {
            executions,
            millis: self.start.elapsed().as_millis() as u64,
            cpu_millis: ProcessTime::now().as_duration().as_millis() as u64,
            states: distinct(states.distinct),
            transitions: distinct(transitions.distinct),
            features: coverage.features() as u64,
            coverage_keys: distinct(coverage_keys.distinct),
        }
    }

    /// Writes a line. Prints a warning at the first error, because a run is useful without its log.
    fn write_or_warn(&mut self, line: &Line) {
        // A failed write sets this flag, so a series of errors gives one warning.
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
            // End the incomplete line, so that it does not spoil this line.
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

/// Reads a log. Returns the samples of all processes in order, and everything that the processes
/// reached.
///
/// A process that continues with the corpus of an earlier one reaches the same states again. So the
/// curve stays flat until the process has reached more states than the earlier one.
///
/// # Errors
///
/// Returns an error if the file cannot be read or is not a log. Incomplete lines are ignored.
pub fn read(path: &Path) -> Result<(Vec<Sample>, Reached), CommandError> {
    let text = std::fs::read_to_string(path).map_err(|error| {
        CommandError::usage(format!("could not read {}: {error}", path.display()))
    })?;

    let mut samples = Samples::default();
    let mut reached = Reached::default();
    let mut states = modelfuzz_engine::coverage::MinHash::default();
    for (index, line) in text.lines().filter(|line| !line.is_empty()).enumerate() {
        match serde_json::from_str(line) {
            Ok(Line::Start) => samples.start(),
            Ok(Line::Sample(sample)) => samples.add(sample),
            Ok(Line::Reached(end)) => {
                reached.actions.extend(end.actions);
                states.merge(&end.states);
            }
            // A process that was killed leaves an incomplete line.
            Err(_) if index > 0 => {}
            Err(error) => {
                return Err(CommandError::usage(format!(
                    "{} is not a log of modelfuzz: {error}",
                    path.display()
                )));
            }
        }
    }

    reached.actions.sort();
    reached.actions.dedup();
    reached.states = states.hashes().collect();
    Ok((samples.all, reached))
}

/// Combines the samples of several processes.
#[derive(Default)]
struct Samples {
    /// The last sample of the processes before.
    before: Sample,
    all: Vec<Sample>,
}

impl Samples {
    fn start(&mut self) {
        self.before = self.all.last().copied().unwrap_or_default();
    }

    /// Adds a sample of the current process. Executions and times add up. Coverage does not,
    /// because processes reach the same states.
    fn add(&mut self, sample: Sample) {
        let before = self.before;
        let sample = Sample {
            // A damaged log may contain any numbers.
            executions: before.executions.saturating_add(sample.executions),
            millis: before.millis.saturating_add(sample.millis),
            cpu_millis: before.cpu_millis.saturating_add(sample.cpu_millis),
            states: before.states.max(sample.states),
            transitions: before.transitions.max(sample.transitions),
            features: before.features.max(sample.features),
            coverage_keys: before.coverage_keys.max(sample.coverage_keys),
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
    use modelfuzz_engine::coverage::{Capacities, Counters};

    use super::*;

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
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("log");
        let counters = Counters::new();
        for executions in [100, 30] {
            let mut log = Log::append(path.to_str().unwrap()).unwrap();
            let coverage = CoverageObserver::new(&counters, Capacities::default());
            for execution in 1..=executions {
                log.tick(execution, &coverage);
            }
            log.end(executions, &coverage);
        }

        std::fs::write(&path, std::fs::read_to_string(&path).unwrap() + "{\"sam").unwrap();
        let (samples, reached) = read(&path).unwrap();
        let executions: Vec<u64> = samples.iter().map(|sample| sample.executions).collect();
        assert_eq!(executions[..3], [1, 2, 3]);
        assert!(
            executions.is_sorted() && executions.contains(&100) && executions.last() == Some(&130),
            "{executions:?}"
        );
        assert!(executions.len() < 80, "{executions:?}");
        assert_eq!(reached, Reached::default());

        // The next process starts a new line after an incomplete one.
        Log::append(path.to_str().unwrap())
            .unwrap()
            .tick(7, &CoverageObserver::new(&counters, Capacities::default()));
        assert_eq!(read(&path).unwrap().0.last().unwrap().executions, 137);

        std::fs::write(&path, "{\"sam\n\n").unwrap();
        assert!(
            read(&path)
                .unwrap_err()
                .to_string()
                .contains(" is not a log of modelfuzz: ")
        );
    }
}
