//! Tests executions that continue from a snapshot.

use std::fs;

use modelfuzz_testkit::check_snapshots;

use crate::fault_table::kinds;
use crate::python::python;
use crate::schedules::{register, store, write_spec};
use crate::{assert_contains, choices, events};

/// A prefix that is long enough for a snapshot.
const PREFIX: &str = "call n1 write\ncall n1 write\ntick n1\ncrash n2 keep\nrestart n2";

#[test]
fn a_snapshot_keeps_connections_files_and_output() {
    let setup = register("check.spec = 'Steps.tla'");
    write_spec(&setup, "Start(i, v) == x' = v\nPut(i, v) == x' = v", "");
    check_snapshots(&mut *setup.start(), &kinds(&["delay-threads"]), 0..12);

    // After a disk error, the server prints a line that is not a valid spec event.
    check_snapshots(
        &mut *register("").start(),
        &kinds(&["disk", "delay-threads"]),
        0..12,
    );
}

#[test]
fn a_snapshot_keeps_disk_faults_and_late_threads() {
    check_snapshots(
        &mut *store("").start(),
        &kinds(&["disk", "delay-threads"]),
        0..40,
    );
}

#[test]
fn a_short_prefix_has_no_snapshot() {
    let mut system = register("").start();
    events(&mut *system, "call n1 read");
    assert!(!system.save_snapshot());
}

#[test]
fn a_server_can_end_in_each_tail() {
    let setup = register("");
    let text = fs::read_to_string(setup.path("cluster.toml")).unwrap();
    setup.write("cluster.toml", text.replace("'GET'", "'DIE'"));
    let mut system = setup.start();

    events(&mut *system, &format!("{PREFIX}\ncall n3 read"));
    let expected = system.check().unwrap_err().to_string();
    assert_contains(&expected, "SIGABRT");

    events(&mut *system, PREFIX);
    assert!(system.save_snapshot());
    for _ in 0..2 {
        system.apply(choices("call n3 read")[0], &mut Vec::new());
        assert_eq!(system.check().unwrap_err().to_string(), expected);

        system.restore_snapshot();
        assert_eq!(system.check(), Ok(()));
    }
}

#[test]
fn a_snapshot_keeps_locked_mapped_and_removed_files() {
    // The digest of an execution contains all bytes that the server prints.
    let code = "
        import fcntl, mmap

        def open_file(name):
            return os.open(name, os.O_RDWR | os.O_CREAT)

        locked, mapped, removed = map(open_file, ['locked', 'mapped', 'removed'])
        os.remove('removed')
        os.ftruncate(mapped, 1)
        memory = mmap.mmap(mapped, 1)
        outside = os.open('/here/letters', os.O_RDONLY)

        def write():
            memory[0] += 1
            os.write(removed, b'a')
            fcntl.flock(locked, fcntl.LOCK_EX if memory[0] % 2 else fcntl.LOCK_UN)
            if memory[0] % 3 == 0:
                memory.flush()
            read()

        def read():
            print(os.pread(mapped, 1, 0), os.pread(removed, 99, 0), os.read(outside, 1))
            with open('locked') as file:
                try:
                    fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
                except BlockingIOError:
                    print('locked')";
    let setup = python(1, "", code);
    setup.write("letters", "abcdefghijklmnopqrstuvwxyz");
    let mut system = setup.start();

    events(&mut *system, "call n1 write\ncall n1 write\ncall n1 write");
    assert!(system.save_snapshot());
    for _ in 0..2 {
        system.watch_messages(true);
        for choice in choices("call n1 read\ncall n1 write") {
            system.apply(choice, &mut Vec::new());
        }

        let lines = system
            .processes()
            .unwrap()
            .take_output()
            .into_iter()
            .map(|(_, line)| line);
        assert_eq!(
            lines.collect::<Vec<_>>(),
            [r"b'\x03' b'aaa' b'd'", "locked", r"b'\x04' b'aaaa' b'e'"]
        );
        system.restore_snapshot();
    }

    check_snapshots(&mut *system, &kinds(&["disk", "delay-threads"]), 0..6);
}
