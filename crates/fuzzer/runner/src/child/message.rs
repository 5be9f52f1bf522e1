//! What a child process tells its parent, as JSON lines on a descriptor of its own.
//!
//! The descriptor refers to a file rather than a pipe. A child therefore never waits for a busy
//! parent, and a campaign's merge can read a worker's messages after both have died.

use std::fmt;
use std::fs::File;
use std::io::{self, Write};
use std::os::fd::{AsRawFd, FromRawFd, RawFd};
use std::os::unix::fs::FileExt;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Command;
use std::sync::OnceLock;

use serde::{Deserialize, Serialize};

use crate::bugs::{Cause, Sighting};
use crate::fuzz::shutdown;
use crate::fuzz::signals::check;
use crate::fuzz::verdict::Evidence;
use crate::json::{Details, FailureEntry};
use crate::log::Sample;
use crate::{CommandError, Exit};

/// The environment variable that tells a child its parent and its descriptor, as `PID:FD`.
const PARENT_VARIABLE: &str = "MODELFUZZ_PARENT";

static PARENT: OnceLock<Mailbox> = OnceLock::new();

/// A message from a child process.
#[derive(Debug, Serialize, Deserialize)]
pub enum Message {
    /// A warning for the user, without its label.
    Warning(String),
    /// The child is exiting for a reason that is not the system's fault.
    Error(Exit, String),

    /// A job's statistics so far.
    Progress(Sample),
    /// A job has done this much work. Unlike `Progress`, this does not depend on timing.
    Searched(u64),
    /// A job has found failures.
    Failures(Sighting),
    /// A job has saved an undecided mismatch, and the format is JSON.
    Undecided(Box<FailureEntry>),
    /// What a job has checked so far.
    Evidence(Box<Evidence>),
    /// Lines that a job has for the user, such as its table of operations.
    Summary(String),
    /// A job is exiting because it has completed its work or has reported a failure.
    Done,

    /// An execution begins.
    Began,
    /// A choice has run. This is its effect in binary form, which is empty if it had none.
    Applied(Vec<u8>),
    /// Only the execution's cleanup is left.
    Stopping,
    /// An execution has taken this much work.
    Worked(u64),
    /// An execution has ended, with this failure signature.
    Ended(Option<String>),
    /// The kind and description of everything that was observable about an execution.
    Observed(Vec<(String, String)>),
    /// This many nodes have crashed and restarted twice, with these problems.
    Restarted(usize, Vec<String>),

    /// The minimiser's result.
    Minimized {
        /// The text of a schedule file.
        file: String,
        /// The text that explains its failure, unless that is fatal.
        report: Option<String>,
        /// The same for programs.
        details: Option<Box<Details>>,
        /// The executions and the work that the search took.
        spent: [u64; 2],
        /// Whether the schedule needs no further turn.
        is_final: bool,
        /// Whether the minimiser has finished, rather than reached a limit.
        has_converged: bool,
    },
    /// The normal form of the minimised schedule, and the work that it took.
    Normalized(Cause, u64),
    /// The HTML report of the minimised schedule.
    Page(String),
    /// The exit code that `replay` has for a stored failure, and the file that still fails, if any.
    Rechecked(Exit, Option<String>),
}

/// The file that holds one child's messages.
#[derive(Debug)]
pub(crate) struct Mailbox {
    file: File,
    /// The end of the last line that was read.
    position: u64,
}

impl Mailbox {
    /// Creates an empty mailbox. Without a path, it disappears with the processes that use it.
    pub(crate) fn create(path: Option<&Path>) -> Result<Mailbox, CommandError> {
        let file = match path {
            Some(path) => {
                File::create_new(path).map_err(|it| CommandError::unwritable(path, it))?
            }
            None => crate::files::temporary()?,
        };
        Ok(Mailbox { file, position: 0 })
    }

    /// Reads the messages of a process that has exited.
    pub(crate) fn read(path: &Path) -> io::Result<Vec<Message>> {
        let file = File::open(path)?;
        Mailbox { file, position: 0 }.receive()
    }

    /// Lets the command's process [`connect`] to this mailbox.
    pub(super) fn attach(&self, command: &mut Command) {
        let descriptor = self.file.as_raw_fd();
        command.env(
            PARENT_VARIABLE,
            format!("{}:{descriptor}", std::process::id()),
        );

        // SAFETY: `fcntl` is async-signal-safe, and only affects the new process.
        unsafe { command.pre_exec(move || check(libc::fcntl(descriptor, libc::F_SETFD, 0))) };
    }

    /// Appends a message.
    pub(crate) fn send(&self, message: &Message) -> Result<(), CommandError> {
        // The first newline ends any message that a kill or a full disk has cut short.
        let json = serde_json::to_string(message).expect("all keys are strings");
        let written = (&self.file).write_all(format!("\n{json}\n").as_bytes());
        written.map_err(|error| CommandError::usage(format!("could not write a result: {error}")))
    }

    /// Returns the complete messages that have arrived since the last call.
    pub(super) fn receive(&mut self) -> io::Result<Vec<Message>> {
        let length = self.file.metadata()?.len().saturating_sub(self.position);
        let mut bytes = vec![0; length as usize];
        self.file.read_exact_at(&mut bytes, self.position)?;

        let mut messages = Vec::new();
        for line in bytes.split_inclusive(|&byte| byte == b'\n') {
            if line.ends_with(b"\n") {
                self.position += line.len() as u64;
                messages.extend(serde_json::from_slice(line).ok());
            }
        }
        Ok(messages)
    }
}

/// If a supervisor has started this process, takes over its descriptor and arranges to exit with it.
///
/// # Errors
///
/// Fails if the parent has already exited.
///
/// # Safety
///
/// No other thread may use the environment.
#[expect(clippy::disallowed_methods, reason = "the parent sets a variable")]
pub unsafe fn connect() -> Result<(), CommandError> {
    let Ok(value) = std::env::var(PARENT_VARIABLE) else {
        return Ok(());
    };
    // SAFETY: the caller's promise. Our own children must not mistake that process for their parent.
    unsafe { std::env::remove_var(PARENT_VARIABLE) };

    let Some((parent, descriptor)) = parse_variable(&value) else {
        return Err(CommandError::usage(format!(
            "invalid value '{value}' for {PARENT_VARIABLE}: the variable is internal, so unset it"
        )));
    };
    if !shutdown::follow_parent(parent) {
        return Err(CommandError::Internal(
            "the parent process has exited".to_owned(),
        ));
    }

    // SAFETY: the call fails unless the descriptor is open, and the parent has passed it for this use.
    let file = unsafe {
        check(libc::fcntl(descriptor, libc::F_SETFD, libc::FD_CLOEXEC))?;
        File::from_raw_fd(descriptor)
    };
    PARENT.get_or_init(|| Mailbox { file, position: 0 });
    Ok(())
}

fn parse_variable(value: &str) -> Option<(u32, RawFd)> {
    let (parent, descriptor) = value.split_once(':')?;
    Some((parent.parse().ok()?, descriptor.parse().ok()?))
}

/// Returns whether [`connect`] has found a supervisor.
pub fn has_parent() -> bool {
    PARENT.get().is_some()
}

/// Sends a message to the supervisor, if there is one.
///
/// # Errors
///
/// Fails if the disk is full.
pub fn send(message: &Message) -> Result<(), CommandError> {
    PARENT.get().map_or(Ok(()), |parent| parent.send(message))
}

/// Sends a [`Message::Error`], and returns whether a supervisor will receive it. This does not allocate,
/// so a signal handler may call it.
pub fn send_error(exit: Exit, text: fmt::Arguments<'_>) -> bool {
    #[derive(Serialize)]
    enum Borrowed<'a> {
        Error(Exit, fmt::Arguments<'a>),
    }

    PARENT.get().is_some_and(|parent| {
        let mut file = &parent.file;
        serde_json::to_writer(file, &Borrowed::Error(exit, text)).is_ok()
            && file.write_all(b"\n").is_ok()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn received(mailbox: &mut Mailbox) -> String {
        format!("{:?}", mailbox.receive().unwrap())
    }

    #[test]
    fn a_message_arrives_once_it_is_complete() {
        let mut mailbox = Mailbox::create(None).unwrap();

        write!(mailbox.file, r#"{{"Searched":1"#).unwrap();
        assert_eq!(received(&mut mailbox), "[]");

        writeln!(mailbox.file, "2}}").unwrap();
        assert_eq!(received(&mut mailbox), "[Searched(12)]");
        assert_eq!(received(&mut mailbox), "[]");
    }

    #[test]
    fn a_torn_message_does_not_damage_the_next() {
        let mut mailbox = Mailbox::create(None).unwrap();

        write!(mailbox.file, r#"{{"Warning":"the di"#).unwrap();
        mailbox.send(&Message::Done).unwrap();
        assert_eq!(received(&mut mailbox), "[Done]");
    }
}
