//! `--keep-going`: counts failures by signature, and saves, prints and minimises a selection.
//!
//! The first schedule for each signature is saved immediately, so an interrupted run loses none of
//! them. With `--jobs`, the jobs save these schedules and the parent does everything else.

mod group;
mod minimizer;
pub(crate) mod shared;

use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::time::Duration;

use modelfuzz_core::Target;
use modelfuzz_core::schedule::Schedule;
use modelfuzz_engine::failure::{Failure, Signature};
use modelfuzz_engine::minimize::default_limit;
use modelfuzz_report::{ReproFile, counted};
use modelfuzz_tla::shorten;

use crate::fuzz::artifacts::Artifacts;
use crate::fuzz::flags::CommandLine;
use crate::fuzz::{follow_up, signals};
use crate::printed_command::shell_command;
use crate::{CommandError, KnownBugs, print_message, write_schedule, write_text_beside};
pub(crate) use group::Failing;
use group::{FailureGroup, Stored};
use minimizer::{Minimizer, Progress, TurnResult};
use shared::Message;

const CRASH_MESSAGE: &str = "\
modelfuzz: --keep-going cannot continue after a failure that terminates the process
help: `modelfuzz minimize` accepts the file that libFuzzer writes
";

/// The line that follows the list of signatures if a process has ended early.
pub const INCOMPLETE_LIST: &str = "modelfuzz: this list omits the failure that terminated a process, which is reported \
     separately\n";

/// The final summary, prepared in advance because a signal handler may have to print it.
static ENDING: Mutex<Option<Ending>> = Mutex::new(None);

struct Ending {
    process: u32,
    /// The list of all signatures. It is empty if nothing has failed.
    summary: String,
    failure_code: i32,
}

/// A run's failures, grouped by signature.
pub struct FailureGroups {
    target: &'static str,
    options: Vec<String>,
    artifacts: Artifacts,
    /// The template for a failure's text file, with no choices filled in.
    file: ReproFile,
    known_bugs: KnownBugs,
    /// The parent process's directory, if this process is a job.
    job_directory: Option<PathBuf>,
    /// The number of messages that this job has sent.
    sent: u64,
    failure_code: i32,
    writes_reports: bool,
    minimizer: Minimizer,
    groups: Vec<FailureGroup>,
}

impl FailureGroups {
    /// Creates an empty list. Returns `None` without `--keep-going`. `file` describes the run.
    pub fn new(target: &dyn Target, line: &CommandLine, file: &ReproFile) -> Option<FailureGroups> {
        if !line.keep_going {
            return None;
        }

        let max_total_time = match line.number::<u32>("max_total_time") {
            None | Some(0) => None,
            Some(seconds) => Some(Duration::from_secs(seconds.into())),
        };
        let groups = FailureGroups {
            target: target.name(),
            options: line.settings.replay_args(target),
            artifacts: line.artifacts.clone(),
            file: file.clone(),
            known_bugs: KnownBugs::of(target, &line.settings.options),
            job_directory: line.job_directory.clone(),
            sent: 0,
            writes_reports: line.follows_up,
            failure_code: line.failure_code(),
            minimizer: Minimizer::new(default_limit(target.description().runtime), max_total_time),
            groups: Vec::new(),
        };
        groups.prepare_ending();
        Some(groups)
    }

    /// Returns the number of signatures.
    pub fn count(&self) -> usize {
        self.groups.len()
    }

    /// Returns whether this signature has been seen.
    pub fn contains(&self, signature: &Signature) -> bool {
        let text = signature.to_string();
        self.groups.iter().any(|group| group.signature == text)
    }

    /// Records the first failure with a signature and saves its schedule.
    ///
    /// # Errors
    ///
    /// Returns an error if a file cannot be written.
    pub fn add_first(&mut self, failure: &Failure, file: &ReproFile) -> Result<(), CommandError> {
        let signature = failure.signature.to_string();
        if let Some(directory) = &self.job_directory
            && !shared::claim(directory, &signature)?
        {
            return self.add_further(failure, &file.schedule);
        }

        let message = Message {
            signature,
            failures: 1,
            failing: Some(self.failing(failure, &file.schedule)),
            first: Some((failure.to_string(), self.store(file)?)),
        };

        if self.job_directory.is_some() {
            // Remember the signature so that this job counts later failures.
            self.position(&message.signature);
            return self.send(&message);
        }
        self.accept(message);
        Ok(())
    }

    /// Counts another failure with a known signature, keeping its schedule if it differs from the
    /// others.
    ///
    /// # Errors
    ///
    /// Returns an error if a job cannot write to its directory.
    pub fn add_further(
        &mut self,
        failure: &Failure,
        schedule: &Schedule,
    ) -> Result<(), CommandError> {
        let failing = self.failing(failure, schedule);
        let position = self.position(&failure.signature.to_string());

        let group = &mut self.groups[position];
        group.failures += 1;
        let differs = group.offer(&failing);

        if self.job_directory.is_none() {
            self.prepare_ending();
        } else if differs {
            self.send_count(position, Some(failing))?;
        }
        Ok(())
    }

    /// Adds the failures that jobs have found.
    ///
    /// # Errors
    ///
    /// Returns an error if the directory cannot be read.
    pub fn receive(&mut self, job_directory: &Path) -> Result<(), CommandError> {
        for message in shared::receive(job_directory)? {
            self.accept(message);
        }
        Ok(())
    }

    /// Prints new signatures and runs the minimiser turns earned by `searched` search executions.
    /// Calls `before_output` before printing anything.
    ///
    /// Call this between two executions, when libFuzzer's timeout does not apply.
    ///
    /// # Errors
    ///
    /// Returns an error if a file cannot be written, or if `minimize` cannot start or has an
    /// internal error.
    pub fn report(
        &mut self,
        searched: u64,
        mut before_output: impl FnMut(),
    ) -> Result<(), CommandError> {
        if self.job_directory.is_some() {
            return Ok(());
        }

        for position in 0..self.groups.len() {
            if let Some(report) = self.groups[position].report.take() {
                let schedule = self.describe(&self.groups[position].stored[0], "  ");
                before_output();
                print_message(format_args!("\n{report}{schedule}\n"));
            }
        }

        loop {
            for position in 0..self.groups.len() {
                if self.groups[position].is_ready_for_more() {
                    self.store_waiting(position)?;
                }
            }

            let Some((position, index)) = self.next_turn(searched) else {
                return Ok(());
            };
            before_output();
            self.minimize(position, index)?;
        }
    }

    /// Saves any waiting schedules. A job sends its final counts instead.
    ///
    /// # Errors
    ///
    /// Returns an error if a file cannot be written.
    pub fn finish(&mut self) -> Result<(), CommandError> {
        for position in 0..self.groups.len() {
            if self.job_directory.is_some() {
                self.send_count(position, None)?;
            } else {
                while self.store_waiting(position)? {}
            }
        }
        Ok(())
    }

    /// Returns a signature's index, adding it if it is new.
    fn position(&mut self, text: &str) -> usize {
        let known = self.groups.iter().position(|group| group.signature == text);
        known.unwrap_or_else(|| {
            self.groups.push(FailureGroup::new(text));
            self.groups.len() - 1
        })
    }

    /// Sends the number of failures since the last message about a signature.
    fn send_count(
        &mut self,
        position: usize,
        failing: Option<Failing>,
    ) -> Result<(), CommandError> {
        let group = &mut self.groups[position];
        let message = Message {
            signature: group.signature.clone(),
            failures: std::mem::take(&mut group.failures),
            failing,
            first: None,
        };
        self.send(&message)
    }

    fn send(&mut self, message: &Message) -> Result<(), CommandError> {
        let directory = self
            .job_directory
            .as_ref()
            .expect("only jobs send messages");
        self.sent += 1;
        shared::send(directory, self.sent, message)
    }

    fn accept(&mut self, message: Message) {
        let position = self.position(&message.signature);
        self.groups[position].failures += message.failures;

        if let Some(failing) = message.failing {
            if let Some((report, path)) = message.first {
                self.groups[position].report = Some(report);
                self.add_stored(position, path, failing);
            } else {
                self.groups[position].offer(&failing);
            }
        }
        self.prepare_ending();
    }

    fn failing(&self, failure: &Failure, schedule: &Schedule) -> Failing {
        Failing::new(
            schedule,
            failure.choices_of(schedule),
            &self.file.text_format,
        )
    }

    /// Writes a schedule and its text file. Returns the path of the schedule.
    fn store(&self, file: &ReproFile) -> Result<String, CommandError> {
        let path = self
            .artifacts
            .free_path("crash", &file.schedule.to_bytes(), file);
        write_schedule(Path::new(&path), &file.schedule)?;

        if let Err(error) = write_text_beside(Path::new(&path), file) {
            print_message(format_args!("modelfuzz: {error}\n"));
        }
        Ok(path)
    }

    /// Saves a signature's next waiting schedule, and returns whether there was one.
    fn store_waiting(&mut self, position: usize) -> Result<bool, CommandError> {
        let Some(failing) = self.groups[position].take_waiting() else {
            return Ok(false);
        };

        // The schedule does not run again, so its file has no events.
        let file = self.file.clone().with_schedule(failing.schedule());
        let path = self.store(&file.with_signature(&self.groups[position].signature))?;

        self.add_stored(position, path, failing);
        self.prepare_ending();
        Ok(true)
    }

    fn add_stored(&mut self, position: usize, path: String, failing: Failing) {
        let group = &mut self.groups[position];
        let mut stored = Stored::new(path, failing);
        stored.compare(&group.signature, &self.known_bugs);
        group.stored.push(stored);
    }

    /// Returns the signature index and schedule index to minimise next.
    fn next_turn(&self, searched: u64) -> Option<(usize, usize)> {
        let mut due = Vec::new();
        for (position, group) in self.groups.iter().enumerate() {
            for (index, stored) in group.stored.iter().enumerate() {
                let is_allowed = self.minimizer.allows(stored.progress, index == 0, searched);
                if is_allowed && !stored.is_duplicate {
                    due.push((stored.is_known, stored.progress.turns, index, position));
                }
            }
        }

        // New bugs come first, and then the schedules with the fewest turns.
        let (_, _, index, position) = due.into_iter().min()?;
        (!self.minimizer.must_stop()).then_some((position, index))
    }

    /// Minimises a schedule for one turn and prints the result.
    fn minimize(&mut self, position: usize, index: usize) -> Result<(), CommandError> {
        let stored = &self.groups[position].stored[index];
        let (progress, out) = (stored.progress, stored.next_path());
        let command = self.command("minimize", &stored.path);

        let result = self
            .minimizer
            .take_turn(progress, &self.options, &stored.path, &out)
            .map_err(|error| {
                CommandError::Internal(format!("could not run `{command}`: {error}"))
            })?;

        let minimized = match result {
            TurnResult::Complete | TurnResult::Incomplete => {
                let bytes = std::fs::read(&out)
                    .map_err(|error| CommandError::unreadable(Path::new(&out), error))?;
                let schedule = Schedule::from_bytes(&bytes, usize::MAX);
                Some(Failing::new(&schedule, &schedule.0, &self.file.text_format))
            }
            TurnResult::Stopped => None,
            TurnResult::InternalError => {
                return Err(CommandError::Internal(format!(
                    "`{command}` failed with an internal error"
                )));
            }
        };

        let group = &mut self.groups[position];
        group.stored[index].progress = Progress {
            turns: progress.turns + 1,
            last: Some(result),
        };
        let Some(minimized) = minimized else {
            return Ok(());
        };

        group.set_minimized(index, out, minimized);
        group.stored[index].compare(&group.signature, &self.known_bugs);
        self.prepare_ending();

        let stored = &mut self.groups[position].stored[index];
        if stored.is_duplicate {
            return Ok(());
        }
        if self.writes_reports {
            let must_stop = || self.minimizer.must_stop();
            stored.html_report = follow_up::write_report(&stored.path, &self.options, &must_stop);
            self.prepare_ending();
        }

        let group = &self.groups[position];
        print_message(format_args!(
            "modelfuzz: minimised a schedule with this signature: {}\n{}\n",
            shorten(&group.signature),
            self.describe(&group.stored[index], "  ")
        ));
        Ok(())
    }

    fn command(&self, name: &str, path: &str) -> String {
        shell_command(name, self.target, &[path], &self.options)
    }

    /// Describes a stored schedule for the summary.
    fn describe(&self, stored: &Stored, indent: &str) -> String {
        let mut text = format!("{indent}{}\n", stored.title());
        for note in &stored.notes {
            push_line!(text, "{indent}  {note}");
        }

        if stored.progress.last != Some(TurnResult::Complete) {
            let minimize = self.command("minimize", &stored.path);
            push_line!(text, "{indent}  minimise: {minimize}");
        }
        if let Some(report) = &stored.html_report {
            push_line!(text, "{indent}  report: {report}");
        }
        let replay = self.command("replay", &stored.path);
        push_line!(text, "{indent}  replay: {replay}");
        text
    }

    fn prepare_ending(&self) {
        let mut summary = match self.groups.len() {
            0 => String::new(),
            count => format!(
                "modelfuzz: the run found {}:\n",
                counted(count, "failure signature")
            ),
        };
        for group in &self.groups {
            push_line!(
                summary,
                "  {}: {}",
                counted(group.failures as usize, "time"),
                shorten(&group.signature)
            );
            for stored in group.listed() {
                summary += &self.describe(stored, "    ");
            }
        }

        *ENDING.lock().expect("no code panics with this lock") = Some(Ending {
            process: std::process::id(),
            summary,
            failure_code: self.failure_code,
        });
    }
}

/// Prints the list of signatures before exiting, and returns the failure exit code if there are
/// any. May be called from a signal handler.
pub fn print_summary(has_crashed: bool) -> Option<i32> {
    let ending = ENDING.try_lock().ok()?;
    // Processes forked by the system inherit this value.
    let ending = ending
        .as_ref()
        .filter(|ending| ending.process == std::process::id())?;

    if has_crashed {
        signals::write(CRASH_MESSAGE.as_bytes());
    }
    if ending.summary.is_empty() {
        return None;
    }

    signals::write(ending.summary.as_bytes());
    if has_crashed {
        signals::write(INCOMPLETE_LIST.as_bytes());
    }
    Some(ending.failure_code)
}
