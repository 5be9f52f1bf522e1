//! Tests nodes with several processes.

use std::fs;

use crate::python::python;
use crate::{Setup, assert_contains, events, output};

/// Returns a cluster with one node, which runs a shell script.
fn script(text: &str) -> Setup {
    let setup = Setup::new();
    setup.write("start", text);
    setup.write(
        "cluster.toml",
        "nodes = 1\nbootstrap.settle_time = '200ms'\nserver.command = ['sh', '{here}/start']",
    );
    setup
}

/// Three workers count in private and in shared memory. The parent replaces a worker that exits.
const WORKERS: &str = "
    import mmap, time
    shared = mmap.mmap(-1, 1)

    def start_worker(name):
        if os.fork() == 0:
            own = []
            while True:
                time.sleep(0.5)
                shared[0] += 1
                own.append(shared[0])
                print(name, own)

    def write():
        print('status', os.wait()[1])
        start_worker('new')

    for name in 'abc':
        start_worker(name)";

#[test]
fn copies_and_rewinds_of_a_tree_behave_like_a_tree_that_was_never_copied() {
    // A cluster is not copied while it forms.
    let mut reference = python(1, "bootstrap.settle_time = '3200ms'", WORKERS).start();
    let lines = reference.processes().unwrap().start_output().iter();
    let expected: Vec<String> = lines.map(|(id, line)| format!("{id}: {line}")).collect();
    assert_eq!(expected.len(), 18);
    assert!(expected[17].ends_with(", 18]"), "{expected:?}");

    let mut system = python(1, "bootstrap.settle_time = '1200ms'", WORKERS).start();
    let mut real_processes = Vec::new();
    for _ in 0..4 {
        assert_eq!(output(&mut *system, "tick 4"), expected[6..]);
        real_processes.push(fs::read_to_string("/proc/thread-self/children").unwrap());

        output(&mut *system, "tick 1\nkill n1 2\ncall n1 write\ntick 2");
        assert!(system.save_snapshot());
    }

    real_processes.dedup();
    assert_eq!(real_processes.len(), 1, "each rewind has succeeded");
}

#[test]
fn a_schedule_kills_one_process_and_the_others_continue() {
    let mut system = python(1, "bootstrap.settle_time = '200ms'", WORKERS).start();
    let text = output(&mut *system, "kill n1 2\ncall n1 write\ntick 2").join("\n");

    for part in [
        "kills process 1102: /usr/bin/python3",
        "status 9",
        "n1: a [",
        "n1: c [",
        "n1: new [",
    ] {
        assert_contains(&text, part);
    }
    assert!(!text.contains("n1: b ["), "{text}");
}

#[test]
fn a_script_that_ends_with_its_killed_server_is_not_a_failure() {
    let mut system = script("echo starts; sleep 1000; exit 3").start();

    for wait in ["", "tick 8\n"] {
        let lines = output(&mut *system, &format!("{wait}kill n1 1\nrestart n1"));
        assert_eq!(lines.last().unwrap(), "n1: starts");
    }
}

#[test]
fn a_kill_does_not_excuse_a_much_later_exit() {
    let mut system = script("sleep 1000; sleep 3; exit 3").start();

    events(&mut *system, "kill n1 1\ntick 8");
    assert_contains(
        &system.check().unwrap_err().to_string(),
        "3000 ms after the last `kill`",
    );
}

#[test]
fn programs_in_the_background_run_until_one_of_them_fails() {
    let mut system = script("(sleep 1; echo one; sleep 1; exit 5) &\nsleep 1000 &").start();

    for start in ["", "crash n1 keep\nrestart n1\n"] {
        assert_eq!(output(&mut *system, &format!("{start}tick 3")), ["n1: one"]);

        events(&mut *system, &format!("{start}tick 5"));
        assert_contains(
            &system.check().unwrap_err().to_string(),
            "exited with code 5",
        );
    }
}

#[test]
fn a_helper_does_not_hide_the_exit_of_its_server() {
    let code = "
        os.system('sleep 1000 &')

        def write():
            os._exit(0)";
    let mut system = python(1, "", code).start();

    events(&mut *system, "call n1 write");
    assert_contains(
        &system.check().unwrap_err().to_string(),
        "exited with code 0",
    );
}

#[test]
fn two_programs_can_have_the_same_addresses() {
    // Debian's Python is always at the same address.
    let program = "python3 -S -c 'import time, sys\nwhile True: time.sleep(1); print(sys.argv[1])'";
    let mut system = script(&format!("PATH=/usr/bin\n{program} a &\n{program} b")).start();

    for _ in 0..3 {
        let mut lines = output(&mut *system, "tick 4");
        lines.sort();
        assert_eq!(lines, ["n1: a", "n1: a", "n1: b", "n1: b"]);
    }
}

#[test]
fn processes_see_each_other_in_proc() {
    let text = "sleep 1000 >log &\nsleep 1\ncd /proc/$!\necho /proc/[0-9]*\n\
                tr '\\0' '\\n' <cmdline\ngrep PPid status\nreadlink fd/1\nwait";

    assert_eq!(
        output(&mut *script(text).start(), "tick 2"),
        [
            "n1: /proc/1100 /proc/1101",
            "n1: sleep",
            "n1: 1000",
            "n1: PPid:\t1100",
            "n1: /node/log"
        ]
    );
}

#[test]
fn a_dump_has_a_core_file_for_each_process() {
    let setup = script("sleep 1000; exit");
    let mut system = setup.start();

    let commands = system
        .processes()
        .unwrap()
        .dump(&setup.path("dump"))
        .unwrap();
    assert_eq!(commands.len(), 2);
    assert_contains(&commands[1].join(" "), "bin/sleep");
    assert!(setup.path("dump/n1.1101.core").exists());
}

#[test]
fn a_message_of_a_worker_sends_sigio_to_its_parent() {
    // nginx prepares the sockets to its workers in this way.
    let code = "
        import fcntl, signal, termios
        own, other = socket.socketpair()
        signal.signal(signal.SIGIO, lambda *_: print(own.recv(9)))
        fcntl.ioctl(own, termios.FIOASYNC, b'true')
        fcntl.fcntl(own, fcntl.F_SETOWN, os.getpid())

        def write():
            if os.fork() == 0:
                os._exit(other.send(b'ready'))";

    let lines = output(&mut *python(1, "", code).start(), "call n1 write");
    assert_eq!(lines, ["n1: b'ready'"]);
}

#[test]
fn a_child_does_not_split_the_mappings_of_its_parent() {
    // After a crash, Redis overwrites each writable mapping that is not called `[stack]`.
    let code = "
        def named_mappings():
            return [line for line in contents('/proc/self/maps').splitlines() if len(line.split()) > 5]

        def write():
            before = named_mappings()
            if os.fork() == 0:
                os._exit(0)
            print(named_mappings() == before)";

    assert_eq!(
        output(&mut *python(1, "", code).start(), "call n1 write"),
        ["n1: True"]
    );
}
