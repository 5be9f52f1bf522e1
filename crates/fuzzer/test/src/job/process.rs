//! Starts a job, passes on its output, and notices its end.

use std::ffi::OsString;
use std::fs::File;
use std::io::{self, Write};
use std::os::fd::{AsRawFd, FromRawFd, RawFd};
use std::os::unix::ffi::OsStringExt;
use std::os::unix::fs::FileExt;
use std::os::unix::net::UnixStream;
use std::os::unix::process::{CommandExt, ExitStatusExt, parent_id};
use std::path::{Path, PathBuf};
use std::process::{self, Command, ExitStatus, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use std::{env, ptr, thread};

use modelfuzz_core::Target;
use modelfuzz_core::black_box::BlackBox;
use modelfuzz_core::schedule::Schedule;

use super::link::Link;
use super::{Assignment, Message, Order, Request, Role, Verdict, randomness, serve};
use crate::Parameters;

/// Tells a job its parent, its two descriptors and its test, with a space between them.
const VARIABLE: &str = "MODELFUZZ_TEST_JOB";

/// The time between two looks at a job's output and its state.
pub const POLL: Duration = Duration::from_millis(50);

/// How much of the end of a job's standard error is kept.
const TAIL_BYTES: usize = 8192;

/// The time in which a job that has finished may exit by itself.
const GRACE_MILLISECONDS: u32 = 2000;

/// Starts the jobs of one simulation.
pub struct Launcher<'a> {
    pub target: &'a dyn Target,
    pub parameters: Parameters,
    /// The test's name and its earlier results, or `None` if jobs are forks.
    pub test: Option<(String, Vec<Verdict>)>,
}

/// A child process. It ends when this value is dropped, or with the thread that has started it.
pub struct Job {
    id: libc::pid_t,
    pub link: Link,
    black_box: File,
    outputs: [Output; 2],
    /// Whether its output is shown.
    is_heard: bool,
    pub has_arrived: bool,
    /// Whether it was asleep, if it has hung.
    hang: Option<bool>,
    _scratch: Option<Scratch>,
    status: Option<ExitStatus>,
}

/// How a job has ended.
pub struct Ending {
    /// `None` after a hang.
    pub status: Option<ExitStatus>,
    pub was_asleep: bool,
    /// The end of its standard error.
    pub output: String,
    /// Its last execution, as far as that got.
    pub schedule: Schedule,
    /// Whether the system was running.
    pub is_in_system: bool,
}

/// A standard stream of a job. A file never makes the job wait, and needs no thread to read it.
struct Output {
    file: File,
    position: u64,
    tail: Vec<u8>,
}

/// A job's directory for temporary files. Jobs do not disturb each other's, and one that dies leaves none behind.
struct Scratch(PathBuf);

impl Scratch {
    fn create() -> io::Result<Scratch> {
        let mut template = env::temp_dir()
            .join("modelfuzz-XXXXXX\0")
            .into_os_string()
            .into_vec();
        // SAFETY: the template is a C string, which the call changes in place.
        if unsafe { libc::mkdtemp(template.as_mut_ptr().cast()) }.is_null() {
            return Err(io::Error::last_os_error());
        }
        template.pop();
        std::path::absolute(OsString::from_vec(template)).map(Scratch)
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir_all(&self.0);
    }
}

impl Launcher<'_> {
    pub fn start(&self, role: Role) -> io::Result<Job> {
        let (own, theirs) = UnixStream::pair()?;
        let (black_box, outputs) = (memory_file()?, [Output::new()?, Output::new()?]);
        black_box.set_len(size_of::<BlackBox>() as u64)?;

        let is_heard = !matches!(role, Role::Execute);
        let mut order = Order {
            earlier: Vec::new(),
            target: super::identity(self.target),
            parameters: self.parameters.clone(),
            directory: env::current_dir().ok().map(Into::into),
            role,
        };

        let mut scratch = None;
        let id = if let Some((test, earlier)) = &self.test {
            let scratch = scratch.insert(Scratch::create()?);
            let id = start_again(
                test,
                [theirs.as_raw_fd(), black_box.as_raw_fd()],
                &outputs,
                &scratch.0,
            )?;
            drop(theirs);
            order.earlier.clone_from(earlier);
            Link::send(&own, &order);
            id
        } else {
            let assignment = Assignment {
                order,
                link: Link::new(theirs),
                black_box: black_box.try_clone()?,
            };
            fork(self.target, assignment, &outputs)?
        };

        Ok(Job {
            id,
            link: Link::new(own),
            black_box,
            outputs,
            is_heard,
            has_arrived: false,
            hang: None,
            _scratch: scratch,
            status: None,
        })
    }
}

fn start_again(
    test: &str,
    descriptors: [RawFd; 2],
    outputs: &[Output; 2],
    scratch: &Path,
) -> io::Result<libc::pid_t> {
    let (parent, [link, black_box]) = (process::id(), descriptors);

    // This path still names our program after a rebuild.
    let mut command = Command::new("/proc/self/exe");
    command
        .arg0(env::args_os().next().unwrap_or_default())
        .args(["--exact", test, "--include-ignored", "--nocapture"])
        .env(VARIABLE, format!("{parent} {link} {black_box} {test}"))
        .env(
            &*randomness::VARIABLE.to_string_lossy(),
            randomness::value(),
        )
        .env("TMPDIR", scratch)
        .stdin(Stdio::null())
        .stdout(outputs[0].file.try_clone()?)
        .stderr(outputs[1].file.try_clone()?);

    let prepare = move || {
        follow(parent);
        for descriptor in descriptors {
            // SAFETY: the descriptor is open.
            unsafe { libc::fcntl(descriptor, libc::F_SETFD, 0) };
        }
        Ok(())
    };
    // SAFETY: the function makes only system calls.
    unsafe { command.pre_exec(prepare) };
    Ok(command.spawn()?.id().cast_signed())
}

fn fork(
    target: &dyn Target,
    assignment: Assignment,
    outputs: &[Output; 2],
) -> io::Result<libc::pid_t> {
    // No other thread may hold these locks at the fork. The job tries out the other ones before it arrives.
    let (mut stdout, stderr) = (io::stdout().lock(), io::stderr().lock());
    let _ = stdout.flush();

    let parent = process::id();
    // SAFETY: the allocator survives a fork, and the child never returns to the test.
    let id = unsafe { libc::fork() };
    drop((stdout, stderr));

    match id {
        ..0 => Err(io::Error::last_os_error()),
        0 => {
            follow(parent);
            for (output, standard) in outputs
                .iter()
                .zip([libc::STDOUT_FILENO, libc::STDERR_FILENO])
            {
                // SAFETY: no Rust value owns a standard stream.
                unsafe { libc::dup2(output.file.as_raw_fd(), standard) };
            }
            serve::serve(target, assignment, true)
        }
        _ => Ok(id),
    }
}

/// Gives this new process a group of its own, and makes it die with the thread that has started it.
fn follow(parent: u32) {
    // SAFETY: the calls have no preconditions.
    unsafe {
        libc::setpgid(0, 0);
        libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL);
    }
    if parent_id() != parent {
        serve::exit(1);
    }
}

/// Returns this process's assignment, the first time that a job's test asks for it.
#[expect(clippy::disallowed_methods, reason = "the parent sets a variable")]
pub(super) fn assignment() -> Option<Assignment> {
    static IS_TAKEN: AtomicBool = AtomicBool::new(false);

    // The system's own child processes inherit the variable.
    let value = env::var(VARIABLE).ok()?;
    let [parent, link, black_box, test] = Vec::from_iter(value.splitn(4, ' ')).try_into().ok()?;
    if parent.parse() != Ok(parent_id())
        || thread::current().name() != Some(test)
        || IS_TAKEN.swap(true, Ordering::Relaxed)
    {
        return None;
    }

    let [link, black_box] = [link.parse().ok()?, black_box.parse().ok()?];
    // SAFETY: the parent has passed these descriptors for this use, and they are taken once.
    let (mut link, black_box) = unsafe {
        libc::fcntl(link, libc::F_SETFD, libc::FD_CLOEXEC);
        libc::fcntl(black_box, libc::F_SETFD, libc::FD_CLOEXEC);
        (
            Link::new(UnixStream::from_raw_fd(link)),
            File::from_raw_fd(black_box),
        )
    };

    let order = link.wait().unwrap_or_else(|| serve::exit(1));
    Some(Assignment {
        order,
        link,
        black_box,
    })
}

impl Job {
    pub(super) fn send(&self, request: &Request) {
        Link::send(&self.link.stream, request);
    }

    /// Returns the next message for the caller, if it arrives in time.
    pub fn receive(&mut self, patience: Duration) -> Option<Message> {
        loop {
            match self.link.receive(patience)? {
                Message::Arrived => self.has_arrived = true,
                Message::Hung(is_asleep) => self.hang = Some(is_asleep),
                message => return Some(message),
            }
        }
    }

    /// Passes on new output. Returns whether the job has ended, and all its messages have been received.
    pub fn has_ended(&mut self) -> bool {
        // A process that the system has started may keep the link open.
        let had_exited = self.status.is_some();
        self.reap(if self.link.is_closed {
            0
        } else {
            libc::WNOHANG
        });
        self.pass_on_output();
        self.status.is_some() && (had_exited || self.link.is_closed)
    }

    /// Call this once the job has ended.
    pub fn ending(&self) -> Ending {
        let black_box = Mapping::of(&self.black_box);
        Ending {
            status: self.status.filter(|_| self.hang.is_none()),
            was_asleep: self.hang == Some(true),
            output: String::from_utf8_lossy(&self.outputs[1].tail).into_owned(),
            schedule: black_box.get().schedule(),
            is_in_system: black_box.get().current_call().is_some(),
        }
    }

    fn reap(&mut self, flags: libc::c_int) {
        let mut status = 0;
        while self.status.is_none() {
            // SAFETY: the process is our child, and has not been reaped.
            match unsafe { libc::waitpid(self.id, &raw mut status, flags) } {
                0 => return,
                ..0 if io::Error::last_os_error().kind() == io::ErrorKind::Interrupted => {}
                // If the test ignores SIGCHLD, the status is lost.
                _ => {
                    self.status = Some(ExitStatus::from_raw(status));
                    // SAFETY: the number is not reused while the job's group has members.
                    unsafe { libc::kill(-self.id, libc::SIGKILL) };
                }
            }
        }
    }

    /// Uses the macros, so that the test harness captures the output like the test's own.
    #[expect(clippy::print_stderr, reason = "see above")]
    fn pass_on_output(&mut self) {
        if self.has_arrived {
            let [out, error] = self
                .outputs
                .each_mut()
                .map(|it| it.take(self.status.is_some()));
            if self.is_heard {
                print!("{out}");
                eprint!("{error}");
            }
        }
    }

    /// Ends the job without letting it clean up.
    pub fn kill(&mut self) {
        if self.status.is_none() {
            // SAFETY: the process is our child, and has not been reaped.
            unsafe { libc::kill(self.id, libc::SIGKILL) };
            self.reap(0);
        }
    }
}

impl Drop for Job {
    fn drop(&mut self) {
        self.link.end();
        for _ in 0..GRACE_MILLISECONDS {
            self.reap(libc::WNOHANG);
            if self.status.is_some() {
                break;
            }
            thread::sleep(Duration::from_millis(1));
        }
        self.kill();
        self.pass_on_output();
    }
}

impl Output {
    fn new() -> io::Result<Output> {
        let file = memory_file()?;
        // SAFETY: the descriptor is open.
        unsafe { libc::fcntl(file.as_raw_fd(), libc::F_SETFL, libc::O_APPEND) };
        Ok(Output {
            file,
            position: 0,
            tail: Vec::new(),
        })
    }

    /// Removes the new lines, or all that is new at the end.
    fn take(&mut self, is_complete: bool) -> String {
        let end = self.file.metadata().map_or(0, |it| it.len());
        let mut bytes = vec![0; end.saturating_sub(self.position) as usize];
        if self.file.read_exact_at(&mut bytes, self.position).is_err() {
            return String::new();
        }
        if !is_complete {
            bytes.truncate(
                bytes
                    .iter()
                    .rposition(|it| *it == b'\n')
                    .map_or(0, |at| at + 1),
            );
        }

        self.position += bytes.len() as u64;
        self.tail.extend_from_slice(&bytes);
        self.tail
            .drain(..self.tail.len().saturating_sub(TAIL_BYTES));

        let mode = libc::FALLOC_FL_PUNCH_HOLE | libc::FALLOC_FL_KEEP_SIZE;
        // SAFETY: the descriptor is open. The call only frees the memory of what we have read.
        unsafe { libc::fallocate(self.file.as_raw_fd(), mode, 0, self.position as _) };
        String::from_utf8_lossy(&bytes).into_owned()
    }
}

fn memory_file() -> io::Result<File> {
    // SAFETY: the name is a C string, and the new descriptor belongs to nobody else.
    match unsafe { libc::memfd_create(c"modelfuzz".as_ptr(), libc::MFD_CLOEXEC) } {
        ..0 => Err(io::Error::last_os_error()),
        // SAFETY: see above.
        descriptor => Ok(unsafe { File::from_raw_fd(descriptor) }),
    }
}

/// A black box in memory that two processes share.
pub struct Mapping(*mut libc::c_void);

impl Mapping {
    pub fn of(file: &File) -> Mapping {
        let (size, access) = (size_of::<BlackBox>(), libc::PROT_READ | libc::PROT_WRITE);
        // SAFETY: the kernel chooses the address.
        let address = unsafe {
            libc::mmap(
                ptr::null_mut(),
                size,
                access,
                libc::MAP_SHARED,
                file.as_raw_fd(),
                0,
            )
        };
        assert!(
            address != libc::MAP_FAILED,
            "{}",
            io::Error::last_os_error()
        );
        Mapping(address)
    }

    pub fn get(&self) -> &BlackBox {
        // SAFETY: the file has this size, any bytes are valid, and all fields are atomic.
        unsafe { &*self.0.cast() }
    }
}

impl Drop for Mapping {
    fn drop(&mut self) {
        // SAFETY: no reference outlives this value.
        unsafe { libc::munmap(self.0, size_of::<BlackBox>()) };
    }
}
