//! Server processes. Each process runs until it waits, and then waits for commands.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::io::{self, BufReader, ErrorKind};
use std::os::fd::AsRawFd;
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::Duration;
use std::{fmt, fs};

use crate::frame::{self, Command, Report};
use crate::sandbox;

/// The time after which a process that does not wait counts as stuck.
pub(crate) const HANG_TIMEOUT: Duration = Duration::from_secs(20);

/// The size of the buffer for reports, in bytes.
const BUFFER_SIZE: usize = 4096;

/// The reports of all processes about things that modelfuzz does not control.
///
/// All copies of the cluster share one value, so no report is lost with its copy.
#[derive(Debug, Default)]
struct Uncontrolled {
    calls: BTreeSet<String>,
    missing_parts: BTreeSet<String>,
}

/// The socket to which new processes connect.
#[derive(Debug)]
pub(crate) struct ControlSocket {
    listener: UnixListener,
    pub path: PathBuf,
    uncontrolled: Rc<RefCell<Uncontrolled>>,
}

impl ControlSocket {
    pub(crate) fn bind(path: PathBuf) -> io::Result<ControlSocket> {
        Ok(ControlSocket {
            listener: UnixListener::bind(&path)?,
            path,
            uncontrolled: Rc::default(),
        })
    }

    /// Waits until a process connects. Returns false after the timeout.
    pub(crate) fn poll(&self, timeout: Duration) -> io::Result<bool> {
        let mut wanted = libc::pollfd {
            fd: self.listener.as_raw_fd(),
            events: libc::POLLIN,
            revents: 0,
        };
        let milliseconds = i32::try_from(timeout.as_millis()).expect("the timeout is short");

        loop {
            // SAFETY: the pointer refers to one structure, which lives until the call returns.
            let ready = unsafe { libc::poll(&mut wanted, 1, milliseconds) };
            if ready >= 0 {
                return Ok(ready > 0);
            }

            // The timer of libFuzzer can interrupt the call.
            let error = io::Error::last_os_error();
            if error.kind() != ErrorKind::Interrupted {
                return Err(error);
            }
        }
    }

    /// Accepts a new process and lets it run until it waits. Returns the process with its reports.
    pub(crate) fn accept(&self) -> io::Result<(Process, Vec<Report>)> {
        let (stream, _) = self.listener.accept()?;
        stream.set_read_timeout(Some(HANG_TIMEOUT))?;
        let mut process = Process {
            stream: BufReader::with_capacity(BUFFER_SIZE, stream),
            uncontrolled: Rc::clone(&self.uncontrolled),
            pid: 0,
            next_timer: None,
        };

        let reports = process.receive()?;
        if process.pid <= 0 {
            return Err(io::Error::other("a process did not send its id"));
        }
        Ok((process, reports))
    }

    /// Returns a message for the user if a process has reported something that is not allowed.
    pub(crate) fn check(
        &self,
        allowed_calls: &[String],
        allows_missing_parts: bool,
    ) -> Result<(), String> {
        let uncontrolled = self.uncontrolled.borrow();
        if let Some(part) = uncontrolled.missing_parts.first()
            && !allows_missing_parts
        {
            return Err(sandbox::describe_missing(part));
        }

        let mut calls = Vec::new();
        for call in &uncontrolled.calls {
            if !allowed_calls.contains(call) {
                calls.push(format!("{call:?}"));
            }
        }
        if calls.is_empty() {
            return Ok(());
        }

        Err(format!(
            "a server does something that modelfuzz does not control: {}\n\
             help: if the server works although the call fails, add the text to `allow` in the \
             cluster file",
            calls.join(", ")
        ))
    }
}

/// A process under control, which waits for commands. It ends when this value is dropped.
#[derive(Debug)]
pub(crate) struct Process {
    /// The connection to the process. It is buffered, because a frame is read in two parts.
    stream: BufReader<UnixStream>,
    uncontrolled: Rc<RefCell<Uncontrolled>>,
    pub pid: libc::pid_t,
    /// The time until which the process waits, in nanoseconds since 1970.
    pub next_timer: Option<i64>,
}

impl Process {
    /// Sends commands and lets the process run until it waits again or ends.
    pub(crate) fn run(&mut self, commands: &[u8]) -> Result<Vec<Report>, Ending> {
        let sent = frame::send(self.stream.get_mut(), commands);
        match sent.and_then(|()| self.receive()) {
            Ok(reports) => Ok(reports),
            // A read fails with this error after `HANG_TIMEOUT`.
            Err(error) if error.kind() == ErrorKind::WouldBlock => {
                // SAFETY: the call takes no pointers. The process is stuck, so it still has this
                // id.
                unsafe { libc::kill(self.pid, libc::SIGKILL) };
                Err(Ending::Hang)
            }
            // This is an error of the setup, so it must not count as a bug of the server.
            Err(error) if error.kind() == ErrorKind::InvalidData => {
                let call = "invalid data on the connection to modelfuzz".to_owned();
                self.uncontrolled.borrow_mut().calls.insert(call);
                Err(Ending::Unknown)
            }
            Err(_) => Err(self.ending()),
        }
    }

    /// Receives frames until the process waits. Returns the reports that concern the cluster.
    fn receive(&mut self) -> io::Result<Vec<Report>> {
        let mut reports = Vec::new();
        loop {
            for report in frame::receive(&mut self.stream)? {
                match report {
                    Report::Hello { pid } => self.pid = pid,
                    Report::Uncontrolled { text } => {
                        self.uncontrolled.borrow_mut().calls.insert(text);
                    }
                    Report::Missing { part } => {
                        self.uncontrolled.borrow_mut().missing_parts.insert(part);
                    }
                    Report::Waits { until } => {
                        self.next_timer = if until < 0 { None } else { Some(until) };
                        return Ok(reports);
                    }
                    report => reports.push(report),
                }
            }
        }
    }

    /// Returns a copy of the process that works in another folder.
    pub(crate) fn copy(&mut self, control: &ControlSocket, folder: &Path) -> io::Result<Process> {
        let command = Command::Copy {
            socket: &control.path,
            folder,
        };
        if let Err(ending) = self.run(&command.encode()) {
            return Err(io::Error::other(format!("a copied process {ending}")));
        }

        if !control.poll(HANG_TIMEOUT)? {
            return Err(io::Error::other("a copy of a server did not start"));
        }
        let (copy, _) = control.accept()?;
        Ok(copy)
    }

    /// Finds out how the process ended.
    ///
    /// The parent of a copy is the original process, which waits for commands. So the status stays
    /// in `/proc` until the parent makes the next copy.
    fn ending(&self) -> Ending {
        // The kernel closes the connection shortly before the process becomes a zombie.
        for _ in 0..HANG_TIMEOUT.as_millis() {
            let Ok(stat) = fs::read_to_string(format!("/proc/{}/stat", self.pid)) else {
                break;
            };
            if let Some(status) = zombie_status(&stat) {
                return Ending::from_status(status);
            }
            std::thread::sleep(Duration::from_millis(1));
        }
        Ending::Unknown
    }
}

/// Returns the exit status in the text of `/proc/PID/stat`, if the process has ended.
fn zombie_status(stat: &str) -> Option<i32> {
    // The name of the program can contain anything. The next field is the state, which is `Z` or
    // `X` after the end. The last field is the exit status.
    let (_name, fields) = stat.rsplit_once(") ")?;
    if !fields.starts_with(['Z', 'X']) {
        return None;
    }
    fields.split_whitespace().next_back()?.parse().ok()
}

/// The way in which a process ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ending {
    Exit(i32),
    Signal(i32),
    /// The process did not wait, so modelfuzz killed it.
    Hang,
    Unknown,
}

impl Ending {
    /// Converts a status in the format of `wait`.
    pub(crate) fn from_status(status: i32) -> Ending {
        if libc::WIFEXITED(status) {
            Ending::Exit(libc::WEXITSTATUS(status))
        } else {
            Ending::Signal(libc::WTERMSIG(status))
        }
    }
}

impl fmt::Display for Ending {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Ending::Exit(code) => write!(f, "exited with code {code}"),
            Ending::Signal(signal) => {
                write!(f, "was killed by signal {signal}{}", signal_name(signal))
            }
            Ending::Hang => write!(
                f,
                "did not wait for anything within {} seconds",
                HANG_TIMEOUT.as_secs()
            ),
            Ending::Unknown => write!(f, "ended"),
        }
    }
}

fn signal_name(signal: i32) -> &'static str {
    match signal {
        libc::SIGILL => " (SIGILL)",
        libc::SIGABRT => " (SIGABRT)",
        libc::SIGBUS => " (SIGBUS)",
        libc::SIGFPE => " (SIGFPE)",
        libc::SIGKILL => " (SIGKILL)",
        libc::SIGSEGV => " (SIGSEGV)",
        libc::SIGTERM => " (SIGTERM)",
        _ => "",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn statuses_name_the_signal_or_the_code() {
        let describe = |status| Ending::from_status(status).to_string();
        assert_eq!(describe(6), "was killed by signal 6 (SIGABRT)");
        assert_eq!(describe(139), "was killed by signal 11 (SIGSEGV)");
        assert_eq!(describe(1 << 8), "exited with code 1");
    }
}
