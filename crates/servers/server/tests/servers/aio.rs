//! Tests Linux AIO against the real kernel, and under disk faults.

use std::process::Command;

use crate::{Running, Setup, events, output};

/// Returns a node that uses AIO during its first tick.
fn node(mode: &str) -> Setup {
    let setup = Setup::new();
    setup.compile("aio", &[]);
    let command = format!("server.command = ['{{here}}/aio', '{mode}']");
    setup.write(
        "cluster.toml",
        format!("nodes = 1\nbootstrap.settle_time = '0s'\ntime.per_tick = '2s'\n{command}"),
    );
    setup
}

/// Applies a schedule that ends with a crash. Returns whether the write has survived.
fn survives(system: &mut Running, schedule: &str) -> bool {
    let lines = output(&mut **system, &format!("{schedule}\nrestart n1\ntick 1"));
    let size = lines.iter().rfind(|line| line.contains("size")).unwrap();
    size == "n1: size: 3"
}

#[test]
fn aio_has_the_same_results_as_on_linux() {
    let setup = node("calls");
    let on_linux = Command::new(setup.path("aio"))
        .arg("calls")
        .current_dir(setup.path(""))
        .output()
        .unwrap();
    assert!(on_linux.status.success());

    let mut system = setup.start();
    system.watch_messages(true);
    events(&mut *system, "tick 1");

    let lines = system.processes().unwrap().take_output().into_iter();
    let simulated: String = lines.map(|(_, line)| line + "\n").collect();
    assert_eq!(simulated, String::from_utf8(on_linux.stdout).unwrap());
}

#[test]
fn only_a_synced_write_survives_a_power_failure() {
    for (mode, is_synced) in [("write", false), ("fsync", true), ("dsync", true)] {
        let mut system = node(mode).start();

        assert!(survives(&mut system, "tick 1\ncrash n1 keep"));
        assert_eq!(survives(&mut system, "tick 1\ncrash n1 lose"), is_synced);
        assert!(!survives(&mut system, "crash-at n1 1 keep\ntick 1"));
    }
}

#[test]
fn a_slow_sync_delays_the_completion_but_not_the_thread() {
    for mode in ["fsync", "dsync"] {
        let mut system = node(mode).start();

        let slow = "slow-sync n1 3\ntick 1";
        assert_eq!(
            output(&mut *system, slow),
            ["n1: size: 0", "n1: submitted: 1"]
        );
        assert!(!survives(&mut system, &format!("{slow}\ncrash n1 lose")));

        for end in ["tick 4", "heal\ntick 1"] {
            let schedule = format!("{slow}\n{end}");
            assert!(output(&mut *system, &schedule)[2].contains("completed"));
            assert!(survives(&mut system, &format!("{schedule}\ncrash n1 lose")));
        }
    }
}

#[test]
fn a_disk_error_is_the_result_of_the_completion() {
    let mut system = node("write").start();

    for (fault, error) in [("disk n1 fails", libc::EIO), ("disk n1 full", libc::ENOSPC)] {
        let lines = output(&mut *system, &format!("{fault}\ntick 1"));
        assert_eq!(
            lines[1..],
            ["n1: submitted: 1", &format!("n1: completed: -{error}")]
        );
    }
}
