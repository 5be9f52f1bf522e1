//! Tests how long after a disk error a server may exit.

use crate::crash_reports::signature;
use crate::python::python;
use crate::{Running, assert_contains, events};

/// Starts a node that, on a failed write, runs these steps in a thread and then exits.
fn node(steps: &str) -> Running {
    let code = format!(
        "
        import time

        def stop():
            {steps}
            print('giving up')
            os._exit(1)

        def write():
            try:
                append('log', 'entry')
            except OSError:
                in_thread(stop)"
    );
    python(1, "time.per_tick = '1s'\ntime.per_timeout = '9s'", &code).start()
}

#[track_caller]
fn assert_planned(system: &mut Running, schedule: &str) {
    let found = events(&mut **system, schedule);
    assert_eq!(system.check(), Ok(()), "{schedule}");
    assert!(found.iter().any(|event| event.starts_with("Crash")));
}

const DISK_ERROR: &str = "disk n1 fails\ncall n1 write";

#[test]
fn an_exit_is_planned_only_within_two_seconds() {
    let schedule = format!("tick n1 5\n{DISK_ERROR}\ntick n1 5");
    assert_planned(&mut node("time.sleep(1.9)"), &schedule);

    let mut system = node("time.sleep(2.1)");
    let found = signature(&mut *system, &schedule).unwrap();
    assert_eq!(found, "a server exited with code 1: giving up");
    assert_contains(&system.check().unwrap_err().to_string(), "for 2100 ms");
}

#[test]
fn the_last_disk_error_counts() {
    let mut system = node("time.sleep(3)");
    assert_planned(
        &mut system,
        &format!("{DISK_ERROR}\ntick n1 2\n{DISK_ERROR}\ntick n1 2"),
    );
}

#[test]
fn the_time_in_which_the_schedule_holds_a_server_does_not_count() {
    let mut system = node("time.sleep(0.1)");
    assert_planned(&mut system, &format!("{DISK_ERROR}\ntimeout n1"));

    let slow = format!("slow-sync n1 5\n{DISK_ERROR}\ntick n1 6");
    assert_planned(&mut node("sync('.')"), &slow);
}

#[test]
fn the_planned_exit_of_an_earlier_process_is_not_the_signature() {
    let code = "
        def write():
            try:
                append('log', 'entry')
            except OSError:
                print('panic: the disk has failed')
                os._exit(2)

        def read():
            print('no quorum')
            os._exit(1)";

    let schedule = format!("{DISK_ERROR}\nrestart n1\ncall n1 read");
    assert_eq!(
        signature(&mut *python(1, "", code).start(), &schedule).unwrap(),
        "a server exited with code 1: no quorum"
    );
}
