//! Server processes. Each process runs until it waits, and then waits for commands.

use std::fs::{self, File, OpenOptions};
use std::io::{self, BufReader};
use std::os::fd::AsRawFd;
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command as Program, Stdio};
use std::time::Duration;

use crate::frame::{self, Command, Report};

/// The places where programs are searched. The environment of the user does not count, so that all runs are equal.
const PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/// The maximum size of the memory that a server reserves, in megabytes.
const MEMORY: u32 = 16_384;

/// The program of a server, and its environment.
#[derive(Clone, Debug)]
pub struct Launch<'a> {
    pub command: &'a [String],
    pub environment: &'a [(String, String)],
    /// The number of the node, starting at 1.
    pub node: usize,
    /// The folder in which the program runs.
    pub folder: &'a Path,
    /// The file for its output.
    pub output: &'a Path,
    /// The libraries to preload.
    pub preload: &'a str,
    /// The socket to which the process connects.
    pub socket: &'a Path,
}

impl Launch<'_> {
    /// Starts the program.
    pub fn spawn(&self) -> io::Result<Child> {
        let (program, arguments) = self
            .command
            .split_first()
            .ok_or_else(|| io::Error::other("the command is empty"))?;
        fs::create_dir_all(self.folder)?;
        let output = OpenOptions::new()
            .create(true)
            .append(true)
            .open(self.output)?;
        let mut program = Program::new(find_program(program));
        program
            .args(arguments)
            .current_dir(self.folder)
            .env_clear()
            .env("PATH", PATH)
            .env("TZ", "UTC");
        program
            .env("HOME", self.folder)
            .envs(self.environment.iter().map(|(name, value)| (name, value)));
        program
            .env("LD_PRELOAD", self.preload)
            .env("MF_CONTROL", self.socket)
            .env("MF_NODE", self.node.to_string());
        program
            .env("MF_MEMORY", MEMORY.to_string())
            .env("MF_SECONDS", PATIENCE.as_secs().to_string());
        program
            .stdin(Stdio::null())
            .stdout(output.try_clone()?)
            .stderr(output)
            .spawn()
    }
}

/// Returns the path of a program. A server that knows its own path then never names the folder in which it runs.
fn find_program(name: &str) -> PathBuf {
    let paths = PATH.split(':').map(|folder| Path::new(folder).join(name));
    paths
        .filter(|_| !name.contains('/'))
        .find(|path| path.is_file())
        .unwrap_or_else(|| PathBuf::from(name))
}

/// The time after which a process that does not wait counts as stuck.
const PATIENCE: Duration = Duration::from_secs(20);

/// The size of the buffer for reports, in bytes.
const BUFFER: usize = 4096;

/// A process under control, which waits for commands. It ends when this value is dropped.
#[derive(Debug)]
pub struct Process {
    /// The connection to the process. It is buffered, because a frame is read in two parts.
    stream: BufReader<UnixStream>,
    pub pid: u32,
    /// The time until which the process waits, in nanoseconds. It is negative if the process has no timer.
    pub waits_until: i64,
    /// Whether the process has not opened a file in its folder yet.
    pub is_fresh: bool,
}

impl Process {
    /// Accepts the connection of a copy that another process makes.
    ///
    /// # Errors
    ///
    /// Fails if the copy ends before it connects.
    pub fn accept_copy(listener: &UnixListener) -> io::Result<(usize, Process, Vec<Report>)> {
        let mut wanted = libc::pollfd {
            fd: listener.as_raw_fd(),
            events: libc::POLLIN,
            revents: 0,
        };
        let milliseconds = i32::try_from(PATIENCE.as_millis()).unwrap_or(i32::MAX);
        // SAFETY: the pointer refers to one structure, which lives until the call returns.
        match unsafe { libc::poll(&mut wanted, 1, milliseconds) } {
            1 => Process::accept(listener),
            _ => Err(io::Error::new(
                io::ErrorKind::TimedOut,
                "a copy of a server did not start",
            )),
        }
    }

    /// Accepts the connection of a new process. Returns the number of its node and its reports.
    pub fn accept(listener: &UnixListener) -> io::Result<(usize, Process, Vec<Report>)> {
        let (stream, _) = listener.accept()?;
        stream.set_nonblocking(false)?;
        stream.set_read_timeout(Some(PATIENCE))?;
        let mut stream = BufReader::with_capacity(BUFFER, stream);
        let reports = frame::receive(&mut stream)?;
        let hello = reports.iter().find_map(|report| match report {
            Report::Hello { node, pid } => Some((*node as usize, *pid)),
            _ => None,
        });
        let (node, pid) =
            hello.ok_or_else(|| io::Error::other("a process did not say which node it is"))?;
        let mut process = Process {
            stream,
            pid,
            waits_until: 0,
            is_fresh: false,
        };
        process.note_waiting(&reports);
        Ok((node, process, reports))
    }

    /// Sends commands and lets the process run until it waits again.
    ///
    /// # Errors
    ///
    /// Returns a description of the end of the process if it ended, or if it did not wait and was killed.
    pub fn run(&mut self, commands: &[u8]) -> Result<Vec<Report>, String> {
        let reports = frame::send(self.stream.get_mut(), commands)
            .and_then(|()| frame::receive(&mut self.stream));
        match reports {
            Ok(reports) => {
                self.note_waiting(&reports);
                Ok(reports)
            }
            Err(error)
                if matches!(
                    error.kind(),
                    io::ErrorKind::WouldBlock | io::ErrorKind::TimedOut
                ) =>
            {
                kill(self.pid);
                Err(format!(
                    "did not wait for anything within {} seconds",
                    PATIENCE.as_secs()
                ))
            }
            Err(_) => Err(self.ending()),
        }
    }

    fn note_waiting(&mut self, reports: &[Report]) {
        for report in reports {
            if let Report::Waits { until } | Report::WaitsBeforeData { until } = report {
                self.waits_until = *until;
                self.is_fresh = matches!(report, Report::WaitsBeforeData { .. });
            }
        }
    }

    /// Asks the process for a copy of itself that works in another folder. [`Process::accept`] returns the copy.
    ///
    /// # Errors
    ///
    /// Returns a description of the end of the process if it ended.
    pub fn copy(&mut self, socket: &Path, folder: &Path) -> Result<(), String> {
        let (socket, folder) = (socket.to_string_lossy(), folder.to_string_lossy());
        let mut commands = Vec::new();
        frame::push(
            &mut commands,
            Command::Copy {
                socket: &socket,
                folder: &folder,
            },
        );
        self.run(&commands).map(drop)
    }

    /// Describes how the process ended: a signal or an exit code.
    ///
    /// The process is a child of the process that it was copied from, which waits for commands. So the status stays in
    /// `/proc` until that process makes the next copy.
    fn ending(&self) -> String {
        for _ in 0..1000 {
            let text = fs::read_to_string(format!("/proc/{}/stat", self.pid)).unwrap_or_default();
            let mut fields = text
                .rsplit(") ")
                .next()
                .unwrap_or_default()
                .split_whitespace();
            match fields.next() {
                Some("Z" | "X") => {
                    let status = fields
                        .next_back()
                        .and_then(|status| status.parse().ok())
                        .unwrap_or(0);
                    return describe_status(status);
                }
                Some(_) => std::thread::sleep(Duration::from_millis(1)),
                None => break,
            }
        }
        "ended".to_owned()
    }
}

/// Kills a process.
fn kill(pid: u32) {
    let Ok(pid) = i32::try_from(pid) else { return };
    // SAFETY: the call has no requirements. The process is stuck, so the number still belongs to it.
    unsafe { libc::kill(pid, libc::SIGKILL) };
}

/// Describes the status of a process that ended, in the format of `wait`.
pub fn describe_status(status: i32) -> String {
    match (status & 127, status >> 8 & 255) {
        (0, code) => format!("exited with code {code}"),
        (signal, _) => format!("was killed by signal {signal}{}", signal_name(signal)),
    }
}

fn signal_name(signal: i32) -> &'static str {
    match signal {
        4 => " (SIGILL)",
        6 => " (SIGABRT)",
        7 => " (SIGBUS)",
        8 => " (SIGFPE)",
        9 => " (SIGKILL)",
        11 => " (SIGSEGV)",
        15 => " (SIGTERM)",
        _ => "",
    }
}

/// Empties a file that processes append to.
pub fn empty(output: &Path) -> io::Result<()> {
    File::create(output).map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn statuses_name_the_signal_or_the_code() {
        assert_eq!(describe_status(6), "was killed by signal 6 (SIGABRT)");
        assert_eq!(describe_status(139), "was killed by signal 11 (SIGSEGV)");
        assert_eq!(describe_status(1 << 8), "exited with code 1");
    }
}
