//! Starts child processes, delivers their messages, and stops them.

use std::collections::VecDeque;
use std::ffi::OsString;
use std::io;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::Duration;

use super::{Mailbox, Message};
use crate::CommandError;
use crate::fuzz::shutdown;

/// The pause between two polls grows from the first of these to the second, because some children
/// live for milliseconds and others for hours.
const MIN_PAUSE: Duration = Duration::from_millis(1);
const MAX_PAUSE: Duration = Duration::from_millis(50);

/// What a supervisor has noticed. The number is the one that the child was started with.
#[derive(Debug)]
pub(crate) enum Event {
    Message(usize, Message),
    /// A child has exited, and all its messages have been delivered.
    Exited(usize, ExitStatus, Mailbox),
    /// Nothing has happened for a moment.
    Idle,
}

/// A group of child processes. They stop when it is dropped, or when this process dies.
#[derive(Debug, Default)]
pub(crate) struct Supervisor {
    children: Vec<Supervised>,
    events: VecDeque<Event>,
    pause: Duration,
}

#[derive(Debug)]
struct Supervised {
    number: usize,
    process: Child,
    mailbox: Mailbox,
    is_stopping: bool,
}

/// Returns a command that starts this program again.
pub(crate) fn own_command() -> Result<Command, CommandError> {
    let mut command = Command::new(crate::this_program().map_err(failed)?);
    command.stdin(Stdio::null());
    Ok(command)
}

/// Runs this program with other arguments and without output, and returns its messages.
///
/// # Errors
///
/// Fails if the process cannot be started.
pub fn messages_of(arguments: &[OsString]) -> Result<Vec<Message>, CommandError> {
    let mut command = own_command()?;
    command
        .args(arguments)
        .stdout(Stdio::null())
        .stderr(Stdio::null());

    let (mut supervisor, mut messages) = (Supervisor::default(), Vec::new());
    supervisor.start(0, command, Mailbox::create(None)?)?;
    while let Some(event) = supervisor.next_event()? {
        if let Event::Message(_, message) = event {
            messages.push(message);
        }
    }
    Ok(messages)
}

impl Supervisor {
    /// Starts a child, and returns its process ID.
    pub(crate) fn start(
        &mut self,
        number: usize,
        mut command: Command,
        mailbox: Mailbox,
    ) -> Result<u32, CommandError> {
        mailbox.attach(&mut command);
        let process = command.spawn().map_err(failed)?;
        let id = process.id();

        self.expect_message();
        self.children.push(Supervised {
            number,
            process,
            mailbox,
            is_stopping: false,
        });
        Ok(id)
    }

    /// Polls quickly again, because a child has got new work.
    pub(super) fn expect_message(&mut self) {
        self.pause = MIN_PAUSE;
    }

    /// Waits briefly for the next event. Returns `None` once all children have exited.
    pub(crate) fn next_event(&mut self) -> Result<Option<Event>, CommandError> {
        if self.events.is_empty() && !self.children.is_empty() {
            std::thread::sleep(self.pause);
            self.pause = MAX_PAUSE.min(self.pause + self.pause / 16);

            self.poll().map_err(failed)?;
            self.events.push_back(Event::Idle);
        }
        Ok(self.events.pop_front())
    }

    fn poll(&mut self) -> io::Result<()> {
        let mut index = 0;
        while let Some(child) = self.children.get_mut(index) {
            // In the other order, a last message could arrive between the two steps.
            let status = child.process.try_wait()?;
            for message in child.mailbox.receive()? {
                self.events.push_back(Event::Message(child.number, message));
            }

            if let Some(status) = status {
                let child = self.children.remove(index);
                self.events
                    .push_back(Event::Exited(child.number, status, child.mailbox));
            } else {
                index += 1;
            }
        }
        Ok(())
    }

    /// Asks each child, once, to stop after its current execution.
    pub(crate) fn stop(&mut self) {
        for child in self.children.iter_mut().filter(|child| !child.is_stopping) {
            child.is_stopping = true;
            shutdown::stop_job(child.process.id());
        }
    }

    /// Sends SIGKILL to all children.
    pub(crate) fn kill(&mut self) {
        for child in &mut self.children {
            child
                .process
                .kill()
                .expect("a process may kill its children");
        }
    }
}

impl Drop for Supervisor {
    fn drop(&mut self) {
        self.stop();
    }
}

fn failed(error: io::Error) -> CommandError {
    CommandError::Internal(format!("could not run a child process: {error}"))
}
