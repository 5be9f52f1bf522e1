//! Checks that servers inherit no open file, and leave no process or directory behind.
//!
//! Each test re-runs itself as a *controller*: a process in a new session that stands in for
//! modelfuzz. This lets the test kill the controller and find every process it started.

#![expect(
    clippy::disallowed_methods,
    reason = "the environment tells a test that it is the controller"
)]

use std::env;
use std::fs;
use std::os::fd::AsRawFd;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::thread::{self, sleep};
use std::time::Duration;

use crate::limits::{cluster, misbehaving_server};
use crate::{Setup, events};

/// The environment variable with the cluster file of the controller.
const CLUSTER: &str = "MODELFUZZ_TEST_CLUSTER";

/// Returns the setup of the controller, if this process is one.
fn controller_setup() -> Option<Setup> {
    let mut setup = Setup::new();
    setup.set_option("cluster", &env::var(CLUSTER).ok()?);
    Some(setup)
}

/// Runs the current test in a new session. Its temporary directory is `tmp` in the setup.
fn start_controller(setup: &Setup) -> Child {
    fs::create_dir_all(setup.path("tmp")).unwrap();

    let mut command = Command::new(env::current_exe().unwrap());
    command
        .args(["--exact", thread::current().name().unwrap()])
        .env(CLUSTER, setup.path("cluster.toml"))
        .env("TMPDIR", setup.path("tmp"))
        .current_dir(setup.path("tmp"))
        .stdin(Stdio::null());
    // SAFETY: `setsid` takes no pointers and no locks.
    unsafe {
        command.pre_exec(|| {
            libc::setsid();
            Ok(())
        })
    };
    command.spawn().unwrap()
}

/// A live process.
#[derive(Debug)]
struct Process {
    /// The directory in `/proc`.
    directory: PathBuf,
    /// The processor time, in hundredths of a second.
    time: u64,
}

/// Lists the processes of a session, except for the controller.
fn servers(session: u32) -> Vec<Process> {
    let mut processes = Vec::new();
    for entry in fs::read_dir("/proc").unwrap() {
        let directory = entry.unwrap().path();
        let Ok(status) = fs::read_to_string(directory.join("stat")) else {
            continue;
        };
        let Some((start, fields)) = status.rsplit_once(") ") else {
            continue;
        };

        let fields: Vec<&str> = fields.split(' ').collect();
        // `self` and `thread-self` are aliases for this process.
        let is_controller = start.starts_with(&format!("{session} ")) || directory.is_symlink();
        if fields[0] != "Z" && fields[3] == session.to_string() && !is_controller {
            let time = fields[11].parse().unwrap();
            processes.push(Process { directory, time });
        }
    }
    processes
}

/// Waits until the servers of a session satisfy a condition.
#[track_caller]
fn await_servers(session: u32, condition: impl Fn(&[Process]) -> bool) {
    for _ in 0..400 {
        if condition(&servers(session)) {
            return;
        }
        sleep(Duration::from_millis(50));
    }
    panic!("unexpected processes: {:?}", servers(session));
}

#[track_caller]
fn assert_nothing_is_left(setup: &Setup, controller: &Child) {
    await_servers(controller.id(), <[_]>::is_empty);
    assert_eq!(fs::read_dir(setup.path("tmp")).unwrap().count(), 0);
}

#[test]
fn no_process_or_directory_remains_after_a_normal_end() {
    if let Some(setup) = controller_setup() {
        let mut system = setup.start();
        let mut counts = Vec::new();
        for _ in 0..20 {
            // The node crashes while it has a child.
            let schedule = "timeout n2\ncrash n2 keep\nrestart n2\ntimeout n1\ntimeout n1";
            events(&mut *system, schedule);
            assert!(system.save_snapshot());
            system.restore_snapshot();
            counts.push(servers(std::process::id()).len());
        }

        // The number of processes does not grow with the number of executions.
        await_servers(std::process::id(), |servers| servers.len() <= counts[5]);
        drop(system);

        // SAFETY: the call accepts a null pointer. It fails if not even a zombie is left.
        let child = unsafe { libc::waitpid(-1, std::ptr::null_mut(), libc::WNOHANG) };
        assert_eq!(child, -1);
        return await_servers(std::process::id(), <[_]>::is_empty);
    }

    let setup = misbehaving_server();
    setup.write("cluster.toml", cluster("execution", "idle_child"));
    let mut controller = start_controller(&setup);

    assert!(controller.wait().unwrap().success());
    assert_nothing_is_left(&setup, &controller);
}

#[test]
fn no_process_or_directory_remains_after_modelfuzz_is_killed() {
    if let Some(setup) = controller_setup() {
        let mut system = setup.start();
        // The test itself must not leave a directory.
        fs::remove_dir(setup.path("")).unwrap();
        events(&mut *system, "crash n1 keep\nrestart n1\ntimeout n2");
        return;
    }

    for (action, flags) in [("count", &["-static"][..]), ("count_in_child", &[])] {
        let setup = Setup::new();
        setup.compile("misbehave", flags);
        setup.write("cluster.toml", cluster("execution", action));
        let mut controller = start_controller(&setup);

        let spins = |server: &Process| server.time >= 10;
        await_servers(controller.id(), |servers| servers.iter().any(spins));
        controller.kill().unwrap();
        controller.wait().unwrap();

        assert_nothing_is_left(&setup, &controller);
    }
}

#[test]
fn a_server_inherits_no_open_file() {
    if let Some(setup) = controller_setup() {
        let secret = fs::File::create(setup.path("secret")).unwrap();
        // SAFETY: the call takes no pointers. Without flags, the descriptor survives `exec`.
        unsafe { libc::fcntl(secret.as_raw_fd(), libc::F_SETFD, 0) };
        let _system = setup.start();

        let own = fs::read_dir("/proc/self/fd").unwrap();
        let files = |entries: fs::ReadDir| -> Vec<PathBuf> {
            let links = entries.map(|entry| fs::read_link(entry.unwrap().path()));
            links.flatten().filter(|file| file != "/dev/null").collect()
        };
        let own = files(own);
        let servers = servers(std::process::id());
        assert!(own.contains(&setup.path("secret")) && !servers.is_empty());

        for server in servers {
            for file in files(fs::read_dir(server.directory.join("fd")).unwrap()) {
                assert!(!own.contains(&file), "{file:?}");
            }
        }
        return;
    }

    let setup = misbehaving_server();
    setup.write("cluster.toml", cluster("never", "nothing"));
    assert!(start_controller(&setup).wait().unwrap().success());
}
