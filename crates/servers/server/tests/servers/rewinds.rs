//! Tests that executions reuse processes, and that no execution sees the changes of an earlier one.

use std::collections::BTreeSet;
use std::fs;

use crate::python::python;
use crate::{Running, Setup, output};

/// The lines of `programs/memory.c` before and after its changes.
const LINES: [&str; 2] = [
    "n1: 2 1 2 0 3 4 5 6 0 0 7 1f80 1000",
    "n1: 9 9 9 9 9 0 9 9 0 0 7 5f80 1000",
];

const SCHEDULE: &str = "timeout n1\ntimeout n1";

fn start(action: &str) -> Running {
    let setup = Setup::new();
    setup.compile("memory", &[]);
    setup.write(
        "cluster.toml",
        format!("nodes = 1\nbootstrap.settle_time = '0s'\nserver.command = ['{{here}}/memory', '{action}']"),
    );
    setup.start()
}

/// Lists the host processes of this test's servers.
fn processes() -> BTreeSet<String> {
    let children = fs::read_to_string("/proc/thread-self/children").unwrap();
    children.split_whitespace().map(str::to_owned).collect()
}

/// Checks that a schedule has the same output and the same processes in several executions.
#[track_caller]
fn assert_rewinds(system: &mut Running, schedule: &str, expected: &[&str]) {
    assert_eq!(output(&mut **system, schedule), expected);
    let first = (processes(), system.digest());

    for _ in 0..4 {
        assert_eq!(output(&mut **system, schedule), expected);
        assert_eq!((processes(), system.digest()), first);
    }
}

#[test]
fn a_rewind_restores_pages_mappings_files_and_registers() {
    assert_rewinds(&mut start("nothing"), SCHEDULE, &LINES);
}

#[test]
fn a_rewind_restores_pages_that_a_child_shares() {
    assert_rewinds(&mut start("fork"), "timeout n1", &LINES[..1]);
}

#[test]
fn a_crashed_process_and_a_restarted_process_are_rewound() {
    let schedule = "timeout n1\ncrash n1 keep\nrestart n1\ntimeout n1\ntimeout n1";
    let expected = [LINES[0], LINES[0], LINES[1]];
    assert_rewinds(&mut start("nothing"), schedule, &expected);
}

#[test]
fn a_process_is_rewound_after_a_snapshot() {
    let mut system = start("nothing");
    for _ in 0..3 {
        assert_eq!(output(&mut *system, SCHEDULE), LINES);
        assert!(system.save_snapshot());
        system.restore_snapshot();
    }
}

#[test]
fn a_process_that_cannot_be_rewound_is_replaced() {
    let mut system = start("exec");
    for _ in 0..5 {
        assert_eq!(output(&mut *system, SCHEDULE), [LINES[0]; 2]);
    }
}

#[test]
fn a_server_with_100_megabytes_is_rewound() {
    assert_rewinds(&mut start("100"), SCHEDULE, &LINES);
}

#[test]
fn a_server_with_200_megabytes_gets_a_new_process_for_each_execution() {
    let mut system = start("200");
    let mut earlier = processes();

    for _ in 0..5 {
        assert_eq!(output(&mut *system, SCHEDULE), LINES);
        assert_ne!(std::mem::replace(&mut earlier, processes()), earlier);
    }
}

#[test]
fn all_processes_share_the_large_parts_of_a_program() {
    let mut system = start("nothing");
    output(&mut *system, "crash n1 keep\nrestart n1");

    // The array of 12 MiB is not mapped from its file, and no process has a copy of its own.
    for process in processes() {
        let text = fs::read_to_string(format!("/proc/{process}/smaps_rollup")).unwrap();
        let kilobytes = |name: &str| -> u32 {
            let line = text.lines().find(|line| line.starts_with(name)).unwrap();
            line.split_whitespace().nth(1).unwrap().parse().unwrap()
        };
        assert!(kilobytes("Shared_Dirty:") >= 12 << 10, "{text}");
    }
}

#[test]
fn a_huge_read_only_mapping_follows_its_file_and_is_rewound() {
    let code = "
        from ctypes import CDLL, c_long, string_at
        from mmap import MAP_SHARED, PROT_READ

        file = os.open('db', os.O_RDWR | os.O_CREAT)
        os.write(file, b'ab')
        mmap = CDLL(None).mmap
        mmap.restype = c_long
        start = mmap(None, c_long(2 << 40), PROT_READ, MAP_SHARED, file, c_long(0))

        def write():
            os.pwrite(file, b'c', 0)
            os.pwrite(file, b'd', 9000)

        def read():
            os.ftruncate(file, 10000)
            print(string_at(start), string_at(start + 9000))";

    assert_rewinds(
        &mut python(1, "", code).start(),
        "call n1 read\ncall n1 write\ncall n1 read",
        &["n1: b'ab' b''", "n1: b'cb' b'd'"],
    );
}
