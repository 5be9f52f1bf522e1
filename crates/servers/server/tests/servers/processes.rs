//! Tests what a process sees: locks, its working directory, scripts, clocks and random numbers.

use std::collections::BTreeSet;
use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use crate::python::{command, python};
use crate::{Setup, assert_contains, output};

#[test]
fn file_locks_end_with_their_process() {
    for lock in ["flock", "lockf"] {
        let code = format!(
            "
            import fcntl

            def lock(name):
                try:
                    file = os.open(name, os.O_RDWR | os.O_CREAT)
                    fcntl.{lock}(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
                    print('locked', name)
                except BlockingIOError:
                    print('busy', name)

            def write():
                lock('first')
                if os.fork() == 0:
                    lock('first')
                    lock('second')
                    os._exit(0)
                os.wait()
                lock('second')"
        );
        let schedule = "call n1 write\ncrash n1 keep\nrestart n1\ncall n1 write";
        let lines = output(&mut *python(1, "", &code).start(), schedule);

        let expected = [
            "n1: locked first",
            "n1: busy first",
            "n1: locked second",
            "n1: locked second",
        ];
        assert_eq!(lines, expected.repeat(2), "{lock}");
    }
}

#[test]
fn a_thread_that_spins_lets_the_owner_of_the_lock_run() {
    let setup = Setup::new();
    setup.write(
        "cluster.toml",
        "nodes = 1\ntime.per_timeout = '3600s'\nserver.command = ['{here}/spin_lock']",
    );

    for flags in [&[][..], &["-static"]] {
        setup.compile("spin_lock", flags);
        let lines = output(&mut *setup.start(), "timeout n1\ntick n1");
        assert_eq!(lines, ["n1: locked", "n1: unlocks"].repeat(2), "{flags:?}");
    }
}

#[test]
fn a_server_can_change_its_working_directory() {
    let code = "
        os.makedirs('data/logs', exist_ok=True)
        os.chdir('data/logs')

        def write():
            append('log', 'a')
            os.chdir('..')
            print(os.getcwd(), contents('logs/log'), contents('/node/data/logs/log'))";
    let schedule = "call n1 write\ncrash n1 keep\nrestart n1\ncall n1 write";

    assert_eq!(
        output(&mut *python(1, "", code).start(), schedule),
        ["n1: /node/data a a", "n1: /node/data aa aa"]
    );
}

#[test]
fn a_server_maps_a_copy_of_the_dynamic_linker_cache() {
    let code = "
        import mmap

        def read():
            cache = mmap.mmap(os.open('/etc/ld.so.cache', 0), 0, mmap.MAP_PRIVATE)
            is_real = 'ld.so.cache' in contents('/proc/self/maps')
            print(is_real, len(cache) % (128 << 10), cache.find(b'libc.so.6') > 0)";

    let lines = output(&mut *python(1, "", code).start(), "call n1 read");
    assert_eq!(lines, ["n1: False 0 True"]);
}

#[test]
fn a_script_can_start_the_server() {
    for shell in ["/bin/sh", "/usr/bin/env bash"] {
        let code = "
            def read():
                print(os.environ['NAME'], contents('starts').split())";
        let setup = python(2, "", code);
        let script = format!(
            r#"#!{shell}
            set -eu
            directory=$(dirname "$0")
            NAME=$(echo "$2" | tr n N)
            export NAME
            echo start >>starts
            exec python3 -S "$directory/serve.py" "$1" "$2" "$directory/code.py"
            "#
        );
        setup.write("start", script);
        fs::set_permissions(setup.path("start"), Permissions::from_mode(0o755)).unwrap();
        let cluster = fs::read_to_string(setup.path("cluster.toml")).unwrap();
        let own_command = "['{here}/start', '{port}', '{node}']";
        setup.write(
            "cluster.toml",
            cluster.replace(&command("code.py"), own_command),
        );

        let schedule = "call n1 read\ncrash n2 keep\nrestart n2\ncall n2 read";
        assert_eq!(
            output(&mut *setup.start(), schedule),
            ["n1: N1 ['start']", "n2: N2 ['start', 'start']"]
        );
    }
}

#[test]
fn the_wall_clock_jumps_while_the_monotonic_clock_does_not() {
    let code = "
        import time

        def write():
            global start
            start = time.time(), time.monotonic()
            in_thread(lambda: (time.sleep(1), print('awake')))

        def read():
            print(round(time.time() - start[0]), round(time.monotonic() - start[1]))";
    let mut system = python(2, "", code).start();

    for (choices, expected) in [
        ("clock-jump n1 +3", &["n1: 16 0"][..]),
        ("clock-jump n1 -2", &["n1: -4 0"]),
        ("clock-jump n2 +3", &["n1: 0 0"]),
        ("clock-jump n1 -3\ntick n1 4", &["n1: awake", "n1: -14 2"]),
    ] {
        let schedule = format!("call n1 write\n{choices}\ncall n1 read");
        assert_eq!(output(&mut *system, &schedule), expected, "{choices}");
    }
}

#[test]
fn each_node_and_each_restart_has_other_random_numbers() {
    // Runtimes take a seed when they start, before they look at any data.
    let code = "
        seed = os.urandom(8).hex()

        def read():
            print(seed)
            print(os.urandom(8).hex())";
    let mut system = python(2, "", code).start();
    let restart = "crash n1 keep\nrestart n1\ncall n1 read";
    let schedule = format!("call n1 read\ncall n2 read\n{restart}\n{restart}");

    let lines = output(&mut *system, &schedule);
    let numbers: BTreeSet<&str> = lines.iter().map(|line| &line[4..]).collect();
    assert_eq!(numbers.len(), 8, "{lines:?}");
    assert_eq!(output(&mut *system, &schedule), lines);
}

#[test]
fn random_numbers_after_the_start_differ_in_any_number_of_restarts() {
    let mut system = python(1, "", "def read(): print(os.urandom(8).hex())").start();
    let schedule = "crash n1 keep\nrestart n1\ncall n1 read\n".repeat(10);

    let lines = output(&mut *system, &schedule);
    assert_eq!(BTreeSet::from_iter(&lines).len(), 10, "{lines:?}");
}

#[test]
fn the_cpp_random_device_is_deterministic() {
    let setup = Setup::new();
    setup.write(
        "cluster.toml",
        "nodes = 2\nserver.command = ['{here}/a.out']",
    );
    setup.write(
        "main.cc",
        "#include <iostream>
        #include <random>
        #include <unistd.h>
        int main() { sleep(4); std::cout << std::random_device()() << std::endl; pause(); }",
    );
    let status = Command::new("c++")
        .arg("main.cc")
        .current_dir(setup.path(""))
        .status();
    assert!(status.unwrap().success());

    let lines = output(&mut *setup.start(), "tick 4");
    assert_ne!(lines[0][4..], lines[1][4..]);
    assert_eq!(output(&mut *setup.start(), "tick 4"), lines);
}

#[test]
fn threads_and_signals_behave_as_on_linux() {
    let setup = Setup::new();
    setup.write(
        "cluster.toml",
        "nodes = 1\nbootstrap.settle_time = '9s'\nserver.command = ['{here}/threads']",
    );

    setup.compile("threads", &["-O2"]);
    let error = setup.start_error();
    assert_contains(&error, "signal 11");
    assert_contains(&error, "the handler saw the address 0x8");
}
