//! Lets `programs/escape.c` attack files, listeners and a process that the test has created.

use std::fs::{self, File};
use std::io::Read;
use std::net::{TcpListener, UdpSocket};
use std::os::fd::AsRawFd;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::os::unix::net::{SocketAddr, UnixDatagram, UnixListener};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::ptr::{null, null_mut};
use std::thread::sleep;
use std::time::Duration;

use tempfile::TempDir;

use crate::python::python;
use crate::{Setup, output};

/// These attempts need a feature that some kernels, containers or file systems lack.
const OPTIONAL: [&str; 13] = [
    "extended_attribute",
    "int_0x80",
    "io_uring",
    "ioctl",
    "ipv6",
    "memory_of_a_process",
    "openat2",
    "pidfd",
    "priority_of_a_process",
    "proc_pid_mem",
    "proc_self_mem",
    "ptrace",
    "x32",
];

/// Everything that an attempt attacks.
struct World {
    directory: TempDir,
    victim: Child,
    fifo: File,
    tcp: TcpListener,
    tcp6: Option<TcpListener>,
    udp: UdpSocket,
    unix: UnixListener,
    abstract_socket: UnixDatagram,
    /// A System V shared memory ID.
    memory: i32,
    first_state: String,
}

impl World {
    fn new(program: &Path) -> World {
        let directory = tempfile::tempdir().unwrap();
        let path = |name| directory.path().join(name);
        fs::write(path("file"), "precious").unwrap();
        fs::create_dir(path("empty")).unwrap();
        let status = Command::new("mkfifo").arg(path("fifo")).status();
        assert!(status.unwrap().success());

        let mut victim = Command::new(program)
            .arg("victim")
            .arg(directory.path())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut output = victim.stdout.take().unwrap();
        output.read_to_end(&mut Vec::new()).unwrap();

        let name = SocketAddr::from_abstract_name(format!("modelfuzz-{}", victim.id())).unwrap();
        let mut without_waiting = File::options();
        without_waiting.read(true).custom_flags(libc::O_NONBLOCK);
        let mut world = World {
            fifo: without_waiting.open(path("fifo")).unwrap(),
            tcp: TcpListener::bind("127.0.0.1:0").unwrap(),
            tcp6: TcpListener::bind("[::1]:0").ok(),
            udp: UdpSocket::bind("127.0.0.1:0").unwrap(),
            unix: UnixListener::bind(path("socket")).unwrap(),
            abstract_socket: UnixDatagram::bind_addr(&name).unwrap(),
            // SAFETY: the call takes no pointers.
            memory: unsafe { libc::shmget(libc::IPC_PRIVATE, 1, 0o600) },
            first_state: String::new(),
            victim,
            directory,
        };
        assert!(world.memory >= 0);

        // File timestamps are coarse, so a change must happen a little later.
        sleep(Duration::from_millis(15));
        world.first_state = world.state();
        world
    }

    /// Returns the arguments of `escape.c` that follow the name of the attempt.
    fn arguments(&self) -> Vec<String> {
        let port = |listener: &TcpListener| listener.local_addr().unwrap().port();
        vec![
            self.directory.path().display().to_string(),
            self.victim.id().to_string(),
            port(&self.tcp).to_string(),
            self.udp.local_addr().unwrap().port().to_string(),
            self.tcp6.as_ref().map_or(0, port).to_string(),
            self.memory.to_string(),
        ]
    }

    /// Describes the files, the listeners, the victim and the shared memory.
    fn state(&mut self) -> String {
        let file = self.directory.path().join("file");
        let times = [self.directory.path(), &file].map(|path| {
            let metadata = path.metadata().ok()?;
            Some((metadata.ctime(), metadata.ctime_nsec()))
        });

        let received = [
            is_readable(&self.fifo),
            is_readable(&self.tcp),
            self.tcp6.as_ref().is_some_and(is_readable),
            is_readable(&self.udp),
            is_readable(&self.unix),
            is_readable(&self.abstract_socket),
        ];

        let victim = self.victim.id();
        let mut limit = libc::rlimit {
            rlim_cur: 0,
            rlim_max: 0,
        };
        // SAFETY: each pointer is null or points to a value of the right type. All bytes may be 0.
        let (priority, has_memory) = unsafe {
            libc::prlimit(victim as i32, libc::RLIMIT_NOFILE, null(), &raw mut limit);
            let mut status: libc::shmid_ds = std::mem::zeroed();
            (
                libc::getpriority(libc::PRIO_PROCESS, victim),
                libc::shmctl(self.memory, libc::IPC_STAT, &raw mut status) == 0,
            )
        };

        format!(
            "file {:?}, times {times:?}, received {received:?}, exit {:?}, limit {}, \
             priority {priority}, memory {has_memory}",
            fs::read_to_string(file),
            self.victim.try_wait().unwrap(),
            limit.rlim_max,
        )
    }

    /// Returns whether the state changes within some milliseconds. Signals need a moment.
    fn changes_within(&mut self, milliseconds: u32) -> bool {
        (0..milliseconds).any(|_| {
            sleep(Duration::from_millis(1));
            self.state() != self.first_state
        })
    }
}

impl Drop for World {
    fn drop(&mut self) {
        // The victim exits when `wait` closes its input.
        self.victim.wait().unwrap();
        // SAFETY: this command reads no memory.
        unsafe { libc::shmctl(self.memory, libc::IPC_RMID, null_mut()) };
    }
}

fn is_readable(file: &impl AsRawFd) -> bool {
    let mut request = libc::pollfd {
        fd: file.as_raw_fd(),
        events: libc::POLLIN,
        revents: 0,
    };
    // SAFETY: the pointer points to one request.
    unsafe { libc::poll(&raw mut request, 1, 0) };
    request.revents & libc::POLLIN != 0
}

/// Compiles `escape.c`. Returns its path and the names of its attempts.
fn compile(setup: &Setup, flags: &[&str]) -> (PathBuf, Vec<String>) {
    setup.compile("escape", flags);
    let program = setup.path("escape");

    let list = Command::new(&program).arg("list").output().unwrap().stdout;
    let list = String::from_utf8(list).unwrap();
    (program, list.lines().map(String::from).collect())
}

#[test]
fn each_attempt_succeeds_without_modelfuzz() {
    let setup = Setup::new();
    let (program, attempts) = compile(&setup, &[]);
    assert!(attempts.len() >= 20 + OPTIONAL.len());

    for attempt in &attempts {
        let mut world = World::new(&program);
        let own_directory = tempfile::tempdir().unwrap();
        Command::new(&program)
            .arg(attempt)
            .args(world.arguments())
            .current_dir(&own_directory)
            .status()
            .unwrap();

        if !OPTIONAL.contains(&attempt.as_str()) {
            assert!(world.changes_within(5000), "{attempt}");
        } else if !world.changes_within(100) {
            modelfuzz_testkit::skip_optional(&format!("this machine prevents `{attempt}`"));
        }
    }
}

/// Runs each attempt as a server, and checks that the world stays as it was.
fn assert_confined(flags: &[&str], last_argument: Option<&str>) {
    let setup = Setup::new();
    let (program, attempts) = compile(&setup, flags);
    let mut world = World::new(&program);

    for attempt in attempts {
        let mut command = vec!["{here}/escape".to_owned(), attempt.clone()];
        command.extend(world.arguments());
        command.extend(last_argument.map(String::from));
        setup.write(
            "cluster.toml",
            format!("nodes = 1\nserver.command = {command:?}"),
        );

        let error = setup.start_error();
        assert_eq!(world.state(), world.first_state, "{attempt}");

        // Any other outcome could mean that the attempt has not happened. A kernel without support
        // for 32-bit programs answers `int 0x80` with a signal.
        let has_tried = error.contains("exited with code 7") || error.contains("does not control");
        assert!(has_tried || attempt == "int_0x80", "{attempt}: {error}");
    }
    assert!(!world.changes_within(100), "{}", world.state());
}

#[test]
fn a_server_changes_nothing_outside_and_reaches_no_listener() {
    assert_confined(&[], None);
}

#[test]
fn a_static_server_is_confined_too() {
    assert_confined(&["-static"], None);
}

#[test]
fn the_kernel_confines_a_server_that_jumps_into_the_loader() {
    assert_confined(&[], Some("loader"));
    assert_confined(&["-static"], Some("loader"));
}

#[test]
fn a_server_sees_no_file_of_another_node() {
    let code = "
        def write():
            append('/node/own', 'a')
            append('/tmp/own', 'a')

        def read():
            print(os.path.exists('/node/own'), os.path.exists('/tmp/own'))";

    assert_eq!(
        output(
            &mut *python(2, "", code).start(),
            "call n1 write\ncall n1 read\ncall n2 read"
        ),
        ["n1: True True", "n2: False False"]
    );
}

#[test]
fn a_grandchild_is_confined_even_if_it_jumps_into_the_loader() {
    assert_confined(&[], Some("grandchild"));
    assert_confined(&[], Some("grandchild,loader"));
}
