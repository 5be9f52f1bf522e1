//! The loader's host processes. Each runs until its server blocks, then waits for commands.

pub(crate) mod affinity;
mod container;
pub(crate) mod dependencies;
mod environment;
pub(crate) mod host;
pub(crate) mod launch;
pub(crate) mod path_search;
pub(crate) mod restart;
pub(crate) mod used_files;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::fs::File;
use std::io::{self, BufReader, ErrorKind, Read, Write};
use std::ops::Range;
use std::os::fd::{AsRawFd, FromRawFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::process::Stdio;
use std::rc::{Rc, Weak};
use std::time::Duration;

use modelfuzz_loader::disk::{Disk, Transfer};
use modelfuzz_loader::image::Image;
use modelfuzz_loader::protocol::{
    Command, Connection, FRAME_HEADER, HANG_SECONDS, Launch, Report, Role, decode_frame,
    encode_frame,
};

use crate::debug::Stack;
use crate::process::used_files::UsedFiles;

/// The real time after which modelfuzz gives up on a process. The loader itself reports a hung
/// server much earlier, even on a busy machine.
const TIMEOUT: Duration = Duration::from_secs(20 * HANG_SECONDS as u64);

/// The size of the buffer for reports, in bytes.
const BUFFER_SIZE: usize = 8192;

/// The number of failed rewinds after which copies are always forked afresh. Some servers can never
/// be rewound, and their checkpoints would waste time.
const ALLOWED_FAILURES: usize = 2;

/// How many times a copy is reused. A rewind restores every page the copy has ever written, so
/// older copies are slower.
const USES_OF_A_COPY: usize = 256;

/// The loader executable, held in an in-memory file.
#[derive(Debug)]
pub(crate) struct Loader {
    file: File,
    /// An empty template process for each program. Servers are forked from it, so they share the
    /// file ranges it has preloaded.
    empty_processes: RefCell<BTreeMap<String, Process>>,
    pub used_files: UsedFiles,
}

impl Loader {
    pub(crate) fn new(used_files: UsedFiles) -> io::Result<Loader> {
        // SAFETY: the name is a C string.
        let fd = unsafe { libc::memfd_create(c"modelfuzz-loader".as_ptr(), libc::MFD_CLOEXEC) };
        if fd < 0 {
            return Err(io::Error::last_os_error());
        }

        // SAFETY: the descriptor is new, so it has no other owner.
        let mut file = unsafe { File::from_raw_fd(fd) };
        file.write_all(modelfuzz_loader::PROGRAM)?;
        Ok(Loader {
            file,
            empty_processes: RefCell::default(),
            used_files,
        })
    }

    pub(crate) fn pids(&self) -> Vec<libc::pid_t> {
        let processes = self.empty_processes.borrow();
        processes.values().map(|process| process.pid).collect()
    }

    /// Starts a server, runs it until it blocks, pauses or exits, and returns its reports.
    pub(crate) fn start(&self, launch: Launch, disk: &Disk) -> io::Result<(Process, Vec<Report>)> {
        let mut empty_processes = self.empty_processes.borrow_mut();
        let empty = match empty_processes.entry(launch.program.clone()) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => entry.insert(self.spawn(&launch.program)?),
        };

        let is_client = launch.role == Role::Client;
        let commands = [Command::Start {
            launch: Box::new(launch),
        }];
        // The loader requests only a few ranges, and each only once.
        loop {
            let mut process = empty.copy()?;
            process.used_files.is_client = is_client;
            process.send_disk(disk)?;
            let reports = process.run(&commands)?;
            let Some(Report::Needs { part }) = reports.last() else {
                return Ok((process, reports));
            };
            empty.run(&[Command::Preload { part: part.clone() }])?;
        }
    }

    /// Starts a process without a server. `ps` shows the name of the program.
    fn spawn(&self, program: &str) -> io::Result<Process> {
        let (own, other) = Sockets::pair()?;
        let child = std::process::Command::new(format!("/proc/self/fd/{}", self.file.as_raw_fd()))
            .arg0(format!("modelfuzz-loader {program}"))
            .env_clear()
            .current_dir("/")
            .stdin(OwnedFd::from(other.commands))
            .stdout(OwnedFd::from(other.reports))
            .stderr(Stdio::null())
            // Ctrl-C must not reach the server before modelfuzz has finished the execution.
            .process_group(0)
            .spawn()?;

        Process::new(own, child.id().cast_signed(), self.used_files.clone())
    }
}

/// One end of the connection to a process.
///
/// Each direction has its own socket. With a single socket, a read would wake the sender as it
/// waits for the answer, doubling the number of context switches.
struct Sockets {
    commands: UnixStream,
    reports: UnixStream,
}

impl Sockets {
    fn pair() -> io::Result<(Sockets, Sockets)> {
        let (commands, reports) = (UnixStream::pair()?, UnixStream::pair()?);
        let own = Sockets {
            commands: commands.0,
            reports: reports.0,
        };
        let other = Sockets {
            commands: commands.1,
            reports: reports.1,
        };
        Ok((own, other))
    }
}

/// A child process that waits for commands. It is killed on drop, or when modelfuzz exits.
///
/// An error from any method means that modelfuzz has lost control. It says nothing about the
/// server.
#[derive(Debug)]
pub(crate) struct Process {
    commands: UnixStream,
    /// The socket is buffered, because a frame is read in two parts.
    reports: BufReader<UnixStream>,
    pid: libc::pid_t,
    used_files: UsedFiles,
    /// The disk state known to both sides. A copy inherits it from its original.
    transfer: Box<Transfer>,
    /// The state of an original that [reuses its copies](Process::reuse_copies).
    reuse: Option<Rc<RefCell<Reuse>>>,
    /// The `reuse` state of the process this one was copied from.
    original: Weak<RefCell<Reuse>>,
}

/// The last copy of a process, which a rewind turns into the next copy.
#[derive(Debug)]
struct Reuse {
    retired: Option<Process>,
    /// The maximum size of a copy's checkpoint, in bytes.
    max_saved: u64,
    /// The number of further rewinds that may fail. Each successful rewind allows one more.
    allowed_failures: usize,
    /// The number of copies so far.
    copies: usize,
}

impl Process {
    fn new(sockets: Sockets, pid: libc::pid_t, used_files: UsedFiles) -> io::Result<Process> {
        let process = Process {
            commands: sockets.commands,
            reports: BufReader::with_capacity(BUFFER_SIZE, sockets.reports),
            pid,
            used_files,
            transfer: Box::default(),
            reuse: None,
            original: Weak::new(),
        };
        process.reports.get_ref().set_read_timeout(Some(TIMEOUT))?;
        Ok(process)
    }

    /// Sends commands and returns the answer.
    pub(crate) fn run(&mut self, commands: &[Command]) -> io::Result<Vec<Report>> {
        let sent = self.commands.write_all(&encode_frame(commands));
        let mut reports = self.answer(sent)?;

        if let Some(Report::Unsupported { stack, .. }) = reports.last_mut() {
            *stack = Stack::of_call(self).lines;
            reports.extend(self.run(&[])?);
        }
        Ok(reports)
    }

    /// Returns the answer to a frame. `sent` is the result of sending the frame.
    fn answer(&mut self, sent: io::Result<()>) -> io::Result<Vec<Report>> {
        let Err(error) = sent else {
            return self.receive();
        };

        // If the loader has exited, its last frame is more informative than the write error.
        if matches!(
            error.kind(),
            ErrorKind::BrokenPipe | ErrorKind::ConnectionReset
        ) {
            self.receive()?;
        }
        Err(error)
    }

    fn receive(&mut self) -> io::Result<Vec<Report>> {
        let frame = self.read_frame().map_err(|error| match error.kind() {
            ErrorKind::WouldBlock => io::Error::other("its process is not responding"),
            _ => io::Error::other(
                "its process was killed, possibly because the machine ran out of memory",
            ),
        })?;

        let mut reports = decode_frame(&frame)
            .ok_or_else(|| io::Error::other("its process sent invalid data"))?;
        reports.retain(|report| {
            match report {
                Report::Uses { path, is_program } => self.used_files.add(path, *is_program),
                Report::Reaches { file, function } => {
                    self.used_files.add_function(*file, *function)
                }
                _ => return true,
            }
            false
        });

        match reports.last() {
            Some(Report::Broken { reason }) => {
                Err(io::Error::other(format!("the loader failed: {reason}")))
            }
            Some(&Report::HostRefuses { call, error, size }) => {
                Err(host::refusal(self.pid, call, error.into(), size))
            }
            _ => Ok(reports),
        }
    }

    fn read_frame(&mut self) -> io::Result<Vec<u8>> {
        let mut length = [0; FRAME_HEADER];
        self.reports.read_exact(&mut length)?;

        let mut frame = vec![0; u32::from_le_bytes(length) as usize];
        self.reports.read_exact(&mut frame)?;
        Ok(frame)
    }

    /// Lets [`Process::copy`] rewind retired copies, which is faster than forking. The server of
    /// this process must never run again.
    ///
    /// A reusable copy keeps a checkpoint of the server's used pages. Copies whose checkpoint would
    /// exceed `max_saved` bytes are not reused.
    pub(crate) fn reuse_copies(&mut self, max_saved: u64) {
        self.reuse = Some(Rc::new(RefCell::new(Reuse {
            retired: None,
            max_saved,
            allowed_failures: ALLOWED_FAILURES,
            copies: 0,
        })));
    }

    /// Returns this process to its original for reuse, or kills it if it is not wanted.
    pub(crate) fn retire(self) {
        if let Some(reuse) = self.original.upgrade() {
            reuse.borrow_mut().retired = Some(self);
        }
    }

    /// Lists this process and its retired copy.
    pub(crate) fn pids(&self) -> impl Iterator<Item = libc::pid_t> + use<> {
        let reuse = self.reuse.as_ref().map(|reuse| reuse.borrow());
        let retired = reuse.and_then(|reuse| Some(reuse.retired.as_ref()?.pid));
        retired.into_iter().chain([self.pid])
    }

    /// Returns a copy of the process, with its own threads, connections and disk.
    pub(crate) fn copy(&mut self) -> io::Result<Process> {
        let Some(shared) = self.reuse.clone() else {
            return self.fork(None);
        };

        let mut reuse = shared.borrow_mut();
        reuse.copies += 1;
        if reuse.copies.is_multiple_of(USES_OF_A_COPY) {
            reuse.retired = None;
        }

        if let Some(mut copy) = reuse.retired.take() {
            if copy.run(&[Command::Rewind])?.pop() == Some(Report::Rewound { is_done: true }) {
                reuse.allowed_failures += 1;
                copy.transfer = self.transfer.clone();
                return Ok(copy);
            }
            reuse.allowed_failures = reuse.allowed_failures.saturating_sub(1);
        }

        if reuse.allowed_failures == 0 {
            return self.fork(None);
        }
        let mut copy = self.fork(Some(reuse.max_saved))?;
        copy.original = Rc::downgrade(&shared);
        Ok(copy)
    }

    fn fork(&mut self, max_saved: Option<u64>) -> io::Result<Process> {
        let (own, other) = Sockets::pair()?;
        let frame = encode_frame(&[Command::Copy { max_saved }]);
        let sent = send_with_sockets(&self.commands, &frame, &other);

        match self.answer(sent)?.pop() {
            Some(Report::Copied { pid }) if is_child(pid) => {
                let mut copy = Process::new(own, pid, self.used_files.clone())?;
                copy.transfer = self.transfer.clone();
                Ok(copy)
            }
            _ => Err(io::Error::other("its process was not copied")),
        }
    }

    /// Returns the server's current disk, excluding in-memory files.
    pub(crate) fn disk(&mut self) -> io::Result<Disk> {
        let mut reports = self.run(&[Command::SendDisk])?;
        while let Some(Report::Disk { part }) = reports.pop()
            && let Some(is_complete) = self.transfer.receive(part)
        {
            if is_complete {
                return Ok(self.transfer.disk().clone());
            }
            reports = self.receive()?;
        }
        Err(io::Error::other("its process did not send the disk"))
    }

    /// Sends the disk with which the server will start or resume.
    pub(crate) fn send_disk(&mut self, disk: &Disk) -> io::Result<()> {
        for part in self.transfer.send(disk) {
            if self.run(&[Command::ReceiveDisk { part }])?.pop() != Some(Report::DiskReceived) {
                return Err(io::Error::other("its process did not receive the disk"));
            }
        }
        Ok(())
    }

    /// Selects a process of the node for [`Process::image`] and [`Process::memory`]. The oldest
    /// process has the index 0. Returns its id, if the index exists.
    pub(crate) fn select(&mut self, index: usize) -> io::Result<Option<u32>> {
        match self.run(&[Command::Select { index }])?.pop() {
            Some(Report::Selected { pid }) => Ok(pid),
            _ => Err(io::Error::other("its process did not list its children")),
        }
    }

    /// Lists the connections that end with an RST if the server is killed now.
    pub(crate) fn resets(&mut self) -> io::Result<Vec<Connection>> {
        match self.run(&[Command::ListResets])?.pop() {
            Some(Report::Resets { connections }) => Ok(connections),
            _ => Err(io::Error::other("its process did not list its connections")),
        }
    }

    /// Returns the threads and mappings of the server.
    pub(crate) fn image(&mut self) -> io::Result<Image> {
        match self.run(&[Command::SendImage])?.pop() {
            Some(Report::Image { image }) => Ok(*image),
            _ => Err(io::Error::other("its process did not send its threads")),
        }
    }

    /// Returns the server's readable, non-zero pages, by address.
    pub(crate) fn memory(&mut self, range: Range<u64>) -> io::Result<BTreeMap<u64, Vec<u8>>> {
        let Range { start, end } = range;
        match self.run(&[Command::SendMemory { start, end }])?.pop() {
            Some(Report::Memory { pages }) => Ok(pages),
            _ => Err(io::Error::other("its process did not send its memory")),
        }
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // SAFETY: the calls write nothing. The process is our child, so its ID is not reused before
        // `waitpid` returns.
        unsafe {
            libc::kill(self.pid, libc::SIGKILL);
            // libFuzzer's timer can interrupt the call.
            while libc::waitpid(self.pid, std::ptr::null_mut(), 0) < 0
                && io::Error::last_os_error().kind() == ErrorKind::Interrupted
            {}
        }
    }
}

/// Returns whether a process is a child of this process. modelfuzz kills no other process, whatever
/// a server tells it.
fn is_child(pid: libc::pid_t) -> bool {
    let mut info = std::mem::MaybeUninit::uninit();
    let options = libc::WEXITED | libc::WNOHANG | libc::WNOWAIT;
    // SAFETY: the kernel writes only to `info`.
    unsafe { libc::waitid(libc::P_PID, pid.cast_unsigned(), info.as_mut_ptr(), options) == 0 }
}

/// Sends a short frame, together with sockets.
fn send_with_sockets(stream: &UnixStream, frame: &[u8], sockets: &Sockets) -> io::Result<()> {
    /// A control message with two descriptors.
    #[repr(C)]
    struct Rights(libc::cmsghdr, [libc::c_int; 2]);

    let header = libc::cmsghdr {
        cmsg_len: size_of::<Rights>(),
        cmsg_level: libc::SOL_SOCKET,
        cmsg_type: libc::SCM_RIGHTS,
    };
    let descriptors = [sockets.commands.as_raw_fd(), sockets.reports.as_raw_fd()];
    let mut rights = Rights(header, descriptors);
    let mut part = libc::iovec {
        iov_base: frame.as_ptr().cast_mut().cast(),
        iov_len: frame.len(),
    };
    let message = libc::msghdr {
        msg_name: std::ptr::null_mut(),
        msg_namelen: 0,
        msg_iov: &raw mut part,
        msg_iovlen: 1,
        msg_control: (&raw mut rights).cast(),
        msg_controllen: size_of::<Rights>(),
        msg_flags: 0,
    };

    // SAFETY: the kernel only reads the message and the values to which it points.
    if unsafe { libc::sendmsg(stream.as_raw_fd(), &raw const message, libc::MSG_NOSIGNAL) } < 0 {
        return Err(io::Error::last_os_error());
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a process whose loader exited after sending these reports.
    fn ended_process(reports: &[Report]) -> Process {
        let (own, mut other) = Sockets::pair().unwrap();
        if !reports.is_empty() {
            other.reports.write_all(&encode_frame(reports)).unwrap();
        }

        // Closing is not enough, because the child of another test may have a copy of the sockets.
        other.commands.shutdown(std::net::Shutdown::Both).unwrap();
        other.reports.shutdown(std::net::Shutdown::Both).unwrap();

        #[expect(clippy::zombie_processes, reason = "`Process` waits for its child")]
        let child = std::process::Command::new("true").spawn().unwrap();
        Process::new(own, child.id().cast_signed(), UsedFiles::default()).unwrap()
    }

    #[test]
    fn each_request_to_an_ended_loader_says_why_it_has_ended() {
        let broken = Report::Broken {
            reason: "no seccomp".to_owned(),
        };
        let cases = [
            (vec![broken], "the loader failed: no seccomp"),
            (vec![], "its process was killed"),
        ];

        for (reports, expected) in cases {
            let errors = [
                ended_process(&reports).run(&[]).unwrap_err(),
                ended_process(&reports).copy().unwrap_err(),
            ];
            for error in errors {
                assert!(error.to_string().contains(expected), "{error}");
            }
        }
    }
}
