//! Tests executions that continue from a snapshot.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread::sleep;
use std::time::Duration;

use modelfuzz_testkit::check_snapshots;

use crate::schedules::{register, store, write_spec};
use crate::{Setup, assert_contains, events};

/// A prefix that is long enough for a snapshot.
const PREFIX: &str = "write n1 2\ntick n1\ncrash n2 keep\nrestart n2";

#[test]
fn a_snapshot_keeps_connections_files_and_output() {
    let setup = register("spec = 'Steps.tla'");
    write_spec(&setup, "Start(i, v) == x' = v\nPut(i, v) == x' = v", "");
    check_snapshots(&mut *setup.start(), 0..12);
}

#[test]
fn a_snapshot_keeps_disk_faults_and_late_threads() {
    check_snapshots(&mut *store("").start(), 0..40);
}

#[test]
fn a_short_prefix_has_no_snapshot() {
    let mut system = register("").start();
    events(&mut *system, "read n1");
    assert!(!system.save_snapshot());
}

#[test]
fn a_server_can_end_in_each_tail() {
    let setup = register("");
    let text = fs::read_to_string(setup.path("cluster.toml")).unwrap();
    setup.write("cluster.toml", text.replace("'GET'", "'DIE'"));
    let mut system = setup.start();

    events(&mut *system, &format!("{PREFIX}\nread n3"));
    let expected = system.check().unwrap_err().to_string();
    assert_contains(&expected, "SIGABRT");

    events(&mut *system, PREFIX);
    assert!(system.save_snapshot());
    for _ in 0..2 {
        system.apply("read n3".parse().unwrap(), &mut Vec::new());
        assert_eq!(system.check().unwrap_err().to_string(), expected);

        system.restore_snapshot();
        assert_eq!(system.check(), Ok(()));
    }
}

#[test]
fn there_is_no_snapshot_if_a_copy_could_differ() {
    let setup = Setup::new();
    setup.compile("use_file", &[]);

    for action in [
        "open",
        "remove",
        "link",
        "lock",
        "map",
        "protect",
        "set_time",
        "read_outside",
    ] {
        let cluster = format!("command = ['{{here}}/use_file', '{action}']\nnodes = 1");
        setup.write("cluster.toml", cluster);
        let mut system = setup.start();

        events(&mut *system, "crash n1 keep\nrestart n1\ntimeout n1");
        assert_eq!(system.save_snapshot(), action == "open", "{action}");

        system.apply("timeout n1".parse().unwrap(), &mut Vec::new());
        assert_eq!(system.check(), Ok(()), "{action}");
        assert_eq!(system.setup_error(), None, "{action}");
    }
}

#[test]
fn snapshots_leave_no_processes_or_folders() {
    let setup = register("");
    let program = setup.path("register").canonicalize().unwrap();
    let mut system = setup.start();

    events(&mut *system, PREFIX);
    assert!(system.save_snapshot());
    system.restore_snapshot();
    // Each node has a process for restarts, for resets, for the snapshot and for the execution.
    await_processes(&program, 3 * 4);

    events(&mut *system, PREFIX);
    let processes = await_processes(&program, 3 * 3);
    let root = processes[0].join("cwd/../..").canonicalize().unwrap();

    // Another test may reuse the name of the folder, but not the name of this file.
    let marker = root.join("marker");
    fs::write(&marker, "").unwrap();
    assert!(system.save_snapshot());
    drop(system);
    await_processes(&program, 0);
    assert!(!marker.exists());
}

/// Waits until `count` processes run a program. Returns their folders in `/proc`.
#[track_caller]
fn await_processes(program: &Path, count: usize) -> Vec<PathBuf> {
    let mut processes = Vec::new();
    for _ in 0..1000 {
        processes = fs::read_dir("/proc")
            .unwrap()
            .map(|entry| entry.unwrap().path())
            .filter(|process| fs::read_link(process.join("exe")).is_ok_and(|exe| exe == program))
            .collect();
        if processes.len() == count {
            return processes;
        }
        sleep(Duration::from_millis(10));
    }
    panic!("expected {count} processes: {processes:?}");
}

#[test]
fn the_copies_of_a_snapshot_are_not_left_to_the_first_process() {
    let setup = register("");
    let program = setup.path("register").canonicalize().unwrap();
    let mut system = setup.start();

    events(&mut *system, PREFIX);
    let before = await_processes(&program, 3 * 3);
    assert!(system.save_snapshot());
    let after = await_processes(&program, 3 * 4);
    let copy = after.iter().find(|one| !before.contains(one)).unwrap();

    // The process of the snapshot ends before its copy.
    let snapshot = parent_id(copy);
    let kill = Command::new("sh")
        .args(["-c", &format!("kill -9 {snapshot}")])
        .status();
    assert!(kill.unwrap().success());
    while parent_id(copy) == snapshot {
        sleep(Duration::from_millis(10));
    }

    assert!(before.contains(&Path::new("/proc").join(parent_id(copy))));
}

fn parent_id(process: &Path) -> String {
    let status = fs::read_to_string(process.join("status")).unwrap();
    let id = status.lines().find_map(|line| line.strip_prefix("PPid:"));
    id.unwrap().trim().to_owned()
}
