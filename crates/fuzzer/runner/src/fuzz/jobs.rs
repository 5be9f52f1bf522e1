//! Jobs: libFuzzer processes that search for a parent, which is `run` or a campaign's worker.
//!
//! Jobs add to the same corpus, and read each other's schedules once a minute. libFuzzer's own `-jobs` offers no combined view, and `-fork` spends most of its time
//! starting and merging.
//!
//! If the system kills or hangs a job, that becomes a failure like any other, and with `--keep-going` a
//! new job takes over.

use std::ffi::OsString;
use std::fs::{self, File};
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::ExitStatus;
use std::time::Instant;

use modelfuzz_core::Target;
use modelfuzz_core::schedule::Schedule;

use crate::bugs::{Sighting, sanitizer};
use crate::child::executions::ChildRunner;
use crate::child::{Event, Mailbox, Message, Supervisor, own_command};
use crate::fuzz::artifacts::Artifacts;
use crate::fuzz::recorded_input::{self, input_name};
use crate::fuzz::shutdown;
use crate::{CommandError, Exit, Settings, files, warn, write_text_beside};

/// How often a job may start, including its restarts.
pub(crate) const MAX_STARTS: usize = 10;

/// Each job must run the others' schedules again. In a short run, new ones find more bugs.
const RELOAD_SECONDS: u32 = 60;

/// libFuzzer's exit codes.
const TIMED_OUT: i32 = 70;
const OUT_OF_MEMORY: i32 = 71;

/// Says why `--keep-going` gives up at once.
pub const EMPTY_SCHEDULE_WARNING: &str =
    "stopping, because the system fails even with an empty schedule";

/// What the jobs are to do.
pub(crate) struct Plan<'a> {
    pub target: &'a dyn Target,
    pub settings: &'a Settings,
    /// A fuzz run's arguments, without the program name.
    pub arguments: Vec<OsString>,
    pub artifacts: Artifacts,
    /// The number of jobs that run at once.
    pub count: usize,
    /// The first job's seed, from which the others count up.
    pub seed: Option<u32>,
    pub seconds: Option<u32>,
    pub keeps_going: bool,
    /// The directory for each job's output, log and messages. Without it, jobs share our streams.
    pub directory: Option<PathBuf>,
    pub writes_journals: bool,
}

/// Returns the path of one of a job's files.
pub(crate) fn job_file(directory: &Path, number: usize, extension: &str) -> PathBuf {
    directory.join(format!("{number}.{extension}"))
}

/// Runs one schedule in a job with these libFuzzer flags, and returns its failure. It leaves no files.
pub(crate) fn run_once(
    target: &dyn Target,
    settings: &Settings,
    flags: &[String],
    schedule: &Schedule,
) -> Result<Option<Sighting>, CommandError> {
    let directory = tempfile::tempdir().map_err(files::no_temporary)?;
    let input = directory.path().join("input");
    fs::write(&input, schedule.to_bytes()).map_err(files::no_temporary)?;

    let mut words = [&settings.to_args(target), flags].concat();
    words.push(format!("-artifact_prefix={}/", directory.path().display()));
    let arguments = Vec::from_iter(words.into_iter().map(OsString::from).chain([input.into()]));

    let mut jobs = Jobs::start(Plan {
        target,
        settings,
        artifacts: Artifacts::from_arguments(&arguments),
        arguments,
        count: 1,
        seed: None,
        seconds: None,
        keeps_going: false,
        directory: Some(directory.path().to_owned()),
        writes_journals: false,
    })?;

    let mut result = Ok(None);
    while let Some(event) = jobs.next_event()? {
        if let JobEvent::Message(_, Message::Failures(sighting)) = event {
            result = Ok(Some(Sighting {
                file: None,
                ..sighting
            }));
        } else if let JobEvent::Message(_, Message::Error(exit, text)) = event {
            result = Err(CommandError::of_child(exit, text));
        }
    }
    result
}

/// What the parent has to act on. Jobs are numbered from 1.
pub(crate) enum JobEvent {
    Message(usize, Message),
    /// A job has ended without saying why, and no input is to blame.
    Lost(usize, ExitStatus),
    Idle,
}

pub(crate) struct Jobs<'a> {
    plan: Plan<'a>,
    supervisor: Supervisor,
    started: Vec<Job>,
    start: Instant,
    /// The names of the inputs that have killed a job.
    fatal_inputs: Vec<String>,
    is_stopping: bool,
    /// The exit code of the job that has ended last.
    pub last_code: Option<i32>,
}

#[derive(Clone, Copy, Default)]
struct Job {
    process: u32,
    /// The number of jobs that it replaces.
    restarts: usize,
    is_done: bool,
    has_failure: bool,
    has_error: bool,
}

impl<'a> Jobs<'a> {
    #[expect(clippy::disallowed_methods, reason = "the user limits the time")]
    pub(crate) fn start(plan: Plan<'a>) -> Result<Jobs<'a>, CommandError> {
        let mut jobs = Jobs {
            plan,
            supervisor: Supervisor::default(),
            started: Vec::new(),
            start: Instant::now(),
            fatal_inputs: Vec::new(),
            is_stopping: false,
            last_code: None,
        };
        for _ in 0..jobs.plan.count {
            jobs.start_job(0, jobs.plan.seconds)?;
        }
        Ok(jobs)
    }

    fn start_job(&mut self, restarts: usize, seconds: Option<u32>) -> Result<(), CommandError> {
        let number = self.started.len() + 1;
        let seed = self
            .plan
            .seed
            .map(|seed| seed.wrapping_add(number as u32 - 1));

        // The last occurrence of a flag wins.
        let mut command = own_command()?;
        if self.plan.count > 1 {
            command.arg(format!("-reload={RELOAD_SECONDS}"));
        } else if self.plan.directory.is_some() || self.plan.keeps_going {
            command.arg("-reload=0");
        }
        command.args(&self.plan.arguments);
        command.args(seed.map(|seed| format!("-seed={seed}")));
        command.args(seconds.map(|seconds| format!("-max_total_time={seconds}")));
        command.args(
            self.fatal_inputs
                .iter()
                .map(|name| format!("--fatal-input={name}")),
        );

        let mut messages = None;
        if let Some(directory) = &self.plan.directory {
            let file = |extension| job_file(directory, number, extension);
            let output = File::create_new(file("txt"));
            let output = output.map_err(|error| CommandError::unwritable(&file("txt"), error))?;

            command.stdout(output.try_clone()?).stderr(output);
            command.arg("--log").arg(file("log"));
            if self.plan.writes_journals {
                command.arg("--journal").arg(file("journal"));
            }
            messages = Some(file("messages"));
        }

        let mailbox = Mailbox::create(messages.as_deref())?;
        self.started.push(Job {
            process: self.supervisor.start(number, command, mailbox)?,
            restarts,
            ..Job::default()
        });
        Ok(())
    }

    /// Asks the jobs to stop after their current executions.
    pub(crate) fn stop(&mut self) {
        self.is_stopping = true;
        self.supervisor.stop();
    }

    /// Waits briefly for the next event. Returns `None` once all jobs have exited.
    pub(crate) fn next_event(&mut self) -> Result<Option<JobEvent>, CommandError> {
        let event = self.supervisor.next_event()?;
        if shutdown::is_requested() {
            self.stop();
        }

        Ok(match event {
            None => None,
            Some(Event::Idle) => Some(JobEvent::Idle),
            Some(Event::Exited(number, status, mailbox)) => {
                Some(self.examine_exit(number, status, &mailbox)?)
            }
            Some(Event::Message(number, message)) => {
                let job = &mut self.started[number - 1];
                job.is_done |= matches!(message, Message::Done);
                job.has_failure |= matches!(message, Message::Failures(_));
                job.has_error |= matches!(message, Message::Error(..));
                Some(JobEvent::Message(number, message))
            }
        })
    }

    fn examine_exit(
        &mut self,
        number: usize,
        status: ExitStatus,
        mailbox: &Mailbox,
    ) -> Result<JobEvent, CommandError> {
        let job = self.started[number - 1];
        self.last_code = status.code();
        let is_interrupted = status.code() == Some(shutdown::EXIT_CODE)
            || matches!(status.signal(), Some(libc::SIGINT | libc::SIGTERM));

        // Even a job that is done can still crash, in a library's destructor.
        let is_explained = job.has_error || job.is_done && (status.success() || job.has_failure);
        if is_explained || is_interrupted && self.is_stopping {
            return Ok(JobEvent::Idle);
        }

        let last = recorded_input::last_input(self.plan.artifacts.prefix(), job.process);
        let Some((recorder, input)) = last.filter(|_| !is_interrupted) else {
            return Ok(JobEvent::Lost(number, status));
        };
        let Some(signature) = self.fatal_signature(&input, status) else {
            return Ok(JobEvent::Lost(number, status));
        };

        // A campaign's merge reads the mailbox.
        let message = Message::Failures(self.save_fatal(&input, signature)?);
        mailbox.send(&message)?;
        recorded_input::remove(&recorder);

        if self.plan.keeps_going && !self.is_stopping {
            self.restart(&input, job.restarts + 1)?;
        }
        Ok(JobEvent::Message(number, message))
    }

    /// Runs the input that has ended a job again, to give it the signature that `minimize` will see.
    /// Returns `None` if the input is not to blame.
    fn fatal_signature(&self, input: &[u8], status: ExitStatus) -> Option<String> {
        // Without libFuzzer's limit, this input could exhaust the machine's memory.
        if status.code() == Some(OUT_OF_MEMORY) {
            return Some(sanitizer::OUT_OF_MEMORY.to_owned());
        }

        let Plan {
            target, settings, ..
        } = self.plan;
        let schedule = Schedule::from_bytes(input, usize::MAX);
        if let Ok(outcome) = ChildRunner::new(target, settings, None).run(&schedule)
            && let Some(failure) = outcome.failure
            && !(outcome.was_killed && shutdown::is_requested())
        {
            return Some(failure.signature.to_string());
        }

        // libFuzzer handles the signals of a crash, so any other has come from outside. And a job that
        // cannot write to its mailbox has only the exit code for its error.
        match status.code()? {
            TIMED_OUT => Some("crash: the execution timed out".to_owned()),
            code if code == Exit::Usage as i32 || code == Exit::Internal as i32 => None,
            _ => Some("crash: the process was terminated".to_owned()),
        }
    }

    fn save_fatal(&self, input: &[u8], signature: String) -> Result<Sighting, CommandError> {
        let Plan {
            target,
            settings,
            ref artifacts,
            ..
        } = self.plan;
        let schedule = Schedule::from_bytes(input, usize::MAX);

        let file = (settings.allowing(&schedule))
            .template(target)
            .with_schedule(schedule)
            .with_signature(&signature);
        let path = match recorded_input::kept_at(artifacts.prefix(), artifacts.exact(), input) {
            Some(path) => {
                if let Err(error) = write_text_beside(path.as_ref(), &file) {
                    warn(error);
                }
                path
            }
            None => artifacts.add(&file)?,
        };
        Ok(Sighting::fatal(&file, path))
    }

    /// Replaces a job that an input has killed, for the time that is left.
    fn restart(&mut self, input: &[u8], restarts: usize) -> Result<(), CommandError> {
        let elapsed = self.start.elapsed().as_secs() as u32;
        let seconds = self.plan.seconds.map(|total| total.saturating_sub(elapsed));

        if input.is_empty() {
            warn(EMPTY_SCHEDULE_WARNING);
        } else if restarts == MAX_STARTS {
            warn(format_args!(
                "stopping, because the system has ended the process {restarts} times"
            ));
        } else if seconds != Some(0) {
            self.fatal_inputs.push(input_name(input));
            self.start_job(restarts, seconds)?;
        }
        Ok(())
    }
}
