//! Work that runs in a child process, because the system may crash or hang.
//!
//! The child is this program with the hidden `task` subcommand, and reads its [`Task`] from standard
//! input.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Seek, SeekFrom, Write};
use std::os::fd::{AsFd, AsRawFd};
use std::process::{ExitStatus, Stdio};
use std::time::{Duration, Instant};
use std::{iter, thread};

use modelfuzz_core::schedule::Schedule;
use modelfuzz_core::{Owner, Target};
use serde::{Deserialize, Serialize};

use super::{Event, Mailbox, Message, Supervisor, executions, has_parent, own_command, send};
use crate::minimize::Turn;
use crate::{
    CommandError, Console, Exit, Outcome, Settings, TaskArgs, check_target, files, stored_failure,
};

/// The name of the hidden subcommand.
const TASK_COMMAND: &str = "task";

/// The flag of a task whose parent detects and describes its crashes and hangs.
pub const WATCHED: &str = "--watched";

/// The time that a stopped task gets for finishing its execution and sending its result.
const GRACE_PERIOD: Duration = Duration::from_secs(10);

/// How much of the end of a child's standard error is kept.
const MAX_OUTPUT_BYTES: u64 = 8192;

/// What a child process is to do. Schedules are in binary form.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Task {
    /// Run this schedule and those that follow on standard input, and report each choice.
    Execute(Vec<u8>),
    /// Run schedules, and report everything that is observable.
    Observe(Vec<Vec<u8>>),
    /// Crash and restart a node in each of these schedules.
    Restart(Vec<Vec<u8>>),
    Minimize(Turn),
    /// Find out whether the failure in a file is fixed.
    Recheck {
        path: String,
        choices: usize,
        /// The options with which it failed. They are only compared with the child's own.
        recorded_options: Vec<String>,
    },
}

/// Runs the subcommand in the child process.
pub(crate) fn run_task(target: &dyn Target, args: &TaskArgs, console: &mut Console<'_>) -> Outcome {
    if !has_parent() {
        return Err(CommandError::usage(format!(
            "'{TASK_COMMAND}' is for internal use"
        )));
    }

    let settings = args.execution.to_search_args().settings(target)?;
    let decode = |bytes: Vec<u8>| Schedule::from_bytes(&bytes, usize::MAX);

    let failed = |error| CommandError::Internal(format!("could not read the task: {error}"));
    let mut lines = take_input().map_err(failed)?.lines();
    let mut receive = || serde_json::from_str::<Task>(&lines.next()?.ok()?).ok();

    match receive().expect("the parent has written a task") {
        Task::Execute(first) => {
            let further = iter::from_fn(|| match receive()? {
                Task::Execute(bytes) => Some(bytes),
                other => unreachable!("{other:?} follows an execution"),
            });
            executions::send_all(
                target,
                &settings,
                iter::once(first).chain(further).map(decode),
            )?;
        }
        Task::Observe(schedules) => {
            let schedules = Vec::from_iter(schedules.into_iter().map(decode));
            check_target::send_observations(target, &settings, &schedules)?;
        }
        Task::Restart(schedules) => {
            let schedules = Vec::from_iter(schedules.into_iter().map(decode));
            send(&check_target::try_restarts(target, &settings, &schedules)?)?;
        }
        Task::Minimize(turn) => turn.run(target, settings)?,
        Task::Recheck {
            path,
            choices,
            recorded_options,
        } => {
            let mut args = args.execution.clone();
            if choices > settings.options.max_choices {
                args.choices = Some(choices);
            }
            stored_failure::send_recheck(target, &args, &path, recorded_options, console)?;
        }
    }
    Ok(Exit::Success)
}

/// Takes standard input for the tasks. A system that read it would wait for the parent, and be blamed for a hang.
fn take_input() -> io::Result<impl BufRead> {
    let input = File::from(io::stdin().as_fd().try_clone_to_owned()?);
    let empty = File::open("/dev/null")?;

    // SAFETY: the file is open, and no Rust value owns standard input.
    if unsafe { libc::dup2(empty.as_raw_fd(), libc::STDIN_FILENO) } < 0 {
        return Err(io::Error::last_os_error());
    }
    Ok(BufReader::new(input))
}

impl Task {
    /// Writes the task for [`run_task`].
    pub(super) fn write(&self, mut input: impl Write) -> io::Result<()> {
        let json = serde_json::to_string(self).expect("a task has no maps");
        input.write_all((json + "\n").as_bytes())
    }
}

/// A task whose process has exited.
#[derive(Debug)]
pub(crate) struct Finished {
    pub messages: Vec<Message>,
    /// Why the child gave up, unless the system was responsible.
    pub error: Option<CommandError>,
    /// `None` if the child was killed for taking too long.
    pub status: Option<ExitStatus>,
    /// The end of its standard error.
    pub output: String,
}

/// Runs tasks in child processes.
pub(crate) struct TaskRunner<'a> {
    options: Vec<String>,
    /// The number of tasks that run at once.
    pub processes: usize,
    /// Once this returns true, running tasks are stopped and the others never start.
    pub must_stop: &'a dyn Fn() -> bool,
}

impl TaskRunner<'_> {
    /// Creates a runner with one process and no limits.
    pub(crate) fn new(target: &dyn Target, settings: &Settings) -> Self {
        TaskRunner {
            options: settings.replay_args(target),
            processes: 1,
            must_stop: &|| false,
        }
    }

    /// Runs a task that is never stopped. Fails if the child has an error.
    pub(crate) fn run(&self, task: Task) -> Result<Finished, CommandError> {
        let mut result = None;
        self.run_all(&[task], |_, finished| {
            result = Some(finished);
            Ok(())
        })?;

        let mut finished = result.expect("the task has started");
        finished.error.take().map_or(Ok(finished), Err)
    }

    /// Returns a function that waits for a task. It starts at once if it `may_overlap` with the caller's work.
    pub(crate) fn defer(
        self,
        task: Task,
        may_overlap: bool,
    ) -> Box<dyn FnOnce() -> Result<Finished, CommandError>> {
        let options = self.options;
        let run = move || {
            let _scope = Owner::Modelfuzz.enter();
            let (processes, must_stop) = (1, &|| false);
            TaskRunner {
                options,
                processes,
                must_stop,
            }
            .run(task)
        };
        if !may_overlap {
            return Box::new(run);
        }

        let thread = thread::Builder::new().spawn(run);
        Box::new(|| thread?.join().expect("a panic ends the process"))
    }

    /// Calls `accept` with the index and result of each task, as soon as it has finished.
    #[expect(clippy::disallowed_methods, reason = "a stopped task has a time limit")]
    pub(crate) fn run_all(
        &self,
        tasks: &[Task],
        mut accept: impl FnMut(usize, Finished) -> Result<(), CommandError>,
    ) -> Result<(), CommandError> {
        let mut supervisor = Supervisor::default();
        let mut waiting = tasks.iter().enumerate();
        let mut running = BTreeMap::new();
        let mut stopped_at = None;
        let mut has_killed = false;

        loop {
            if (self.must_stop)() {
                supervisor.stop();
                stopped_at.get_or_insert_with(Instant::now);
            } else {
                for (index, task) in waiting.by_ref().take(self.processes - running.len()) {
                    running.insert(index, self.start(&mut supervisor, index, task)?);
                }
            }

            match supervisor.next_event()? {
                None => return Ok(()),
                Some(Event::Message(index, message)) => {
                    running
                        .get_mut(&index)
                        .expect("it runs")
                        .messages
                        .push(message);
                }
                Some(Event::Exited(index, status, mailbox)) => {
                    let task = running.remove(&index).expect("it ran");
                    accept(
                        index,
                        task.finish((!has_killed).then_some(status), &mailbox)?,
                    )?;
                }
                Some(Event::Idle) => {
                    if stopped_at.is_some_and(|time| time.elapsed() > GRACE_PERIOD) {
                        supervisor.kill();
                        has_killed = true;
                    }
                }
            }
        }
    }

    fn start(
        &self,
        supervisor: &mut Supervisor,
        index: usize,
        task: &Task,
    ) -> Result<RunningTask, CommandError> {
        let mut input = files::temporary()?;
        let written = task.write(&input).and_then(|()| input.rewind());
        written.map_err(files::no_temporary)?;
        RunningTask::start(supervisor, index, &self.options, input.into())
    }
}

pub(super) struct RunningTask {
    pub messages: Vec<Message>,
    output: File,
}

impl RunningTask {
    pub(super) fn start(
        supervisor: &mut Supervisor,
        index: usize,
        options: &[String],
        input: Stdio,
    ) -> Result<RunningTask, CommandError> {
        let output = files::temporary()?;
        let mut command = own_command()?;
        command.arg(TASK_COMMAND).args(options).stdin(input);
        command.stdout(Stdio::null()).stderr(output.try_clone()?);

        supervisor.start(index, command, Mailbox::create(None)?)?;
        Ok(RunningTask {
            messages: Vec::new(),
            output,
        })
    }

    pub(super) fn finish(
        mut self,
        status: Option<ExitStatus>,
        mailbox: &Mailbox,
    ) -> Result<Finished, CommandError> {
        // If the disk is full, the child could not report, and the system is not to blame.
        mailbox.send(&Message::Done)?;

        let start = self
            .output
            .metadata()?
            .len()
            .saturating_sub(MAX_OUTPUT_BYTES);
        let mut output = Vec::new();
        self.output.seek(SeekFrom::Start(start))?;
        self.output.read_to_end(&mut output)?;

        let error = self.messages.iter().find_map(|message| match message {
            Message::Error(exit, text) => Some(CommandError::of_child(*exit, text.clone())),
            _ => None,
        });
        Ok(Finished {
            messages: self.messages,
            error,
            status,
            output: String::from_utf8_lossy(&output).into_owned(),
        })
    }
}

impl Finished {
    /// Returns whether the child ran to its end.
    pub(crate) fn is_success(&self) -> bool {
        self.status.is_some_and(|status| status.success())
    }
}
