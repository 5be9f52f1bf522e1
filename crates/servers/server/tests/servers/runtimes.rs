//! Runs programs on the JVM and in Go, Erlang and Python. No cluster file has `allow_unsupported`.

use std::fs;
use std::process::Command;

use modelfuzz_testkit::skip;

use crate::python::python;
use crate::{Setup, assert_contains, events, output, program};

/// Returns whether a program runs with an argument. Skips the test otherwise.
pub(crate) fn is_installed(name: &str, argument: &str) -> bool {
    let is_installed = Command::new(name).arg(argument).output().is_ok();
    if !is_installed {
        skip(&format!("`{name}` is not installed"));
    }
    is_installed
}

/// Returns a directory with a file of `programs/runtimes`, in which a command has run.
pub(crate) fn build(source: &str, command: &[&str]) -> Setup {
    let setup = Setup::new();
    let text = fs::read(program(&format!("runtimes/{source}"))).unwrap();
    setup.write(source, text);

    let status = Command::new(command[0])
        .args(&command[1..])
        .current_dir(setup.path(""))
        .status();
    assert!(status.unwrap().success(), "{command:?}");
    setup
}

/// Returns the output of n1 after a restart. Checks that a second execution makes the same calls.
fn output_of_restart(setup: &Setup) -> String {
    let schedule = "crash n1 keep\nrestart n1\ntick n1 2";
    let mut system = setup.start();
    let lines = output(&mut *system, schedule);
    let digest = system.digest();

    assert_eq!(output(&mut *system, schedule), lines);
    assert_eq!(system.digest(), digest);

    let own = lines.iter().filter_map(|line| line.strip_prefix("n1: "));
    own.collect::<Vec<_>>().join("\n")
}

#[test]
fn the_jvm_needs_no_settings() {
    if !is_installed("javac", "-version") {
        return;
    }
    let setup = build("Features.java", &["javac", "Features.java"]);
    let cluster = "nodes = 1\nserver.command = ['java', '-cp', '{here}', 'Features']";
    setup.write("cluster.toml", cluster);

    assert_contains(
        &output_of_restart(&setup),
        "host n1/127.0.1.1\n\
         addresses [0:0:0:0:0:0:0:1%lo, 127.0.0.1, 127.0.1.1]\n\
         eth0 /10.0.1.1\n\
         threads 42\n\
         selector 1\n\
         file 7\n\
         child",
    );
}

#[test]
fn a_go_panic_is_a_failure_of_the_choice_that_causes_it() {
    if !is_installed("go", "version") {
        return;
    }
    let setup = build("panics.go", &["go", "build", "panics.go"]);
    let cluster = "nodes = 1\nserver.command = ['{here}/panics']\ntime.per_timeout = '3600s'";
    setup.write("cluster.toml", cluster);
    let mut system = setup.start();

    events(&mut *system, "timeout n1");
    let failure = system.check().unwrap_err().to_string();
    assert_contains(&failure, "panic: the timer has fired");
}

#[test]
fn go_needs_no_settings() {
    if !is_installed("go", "version") {
        return;
    }
    let setup = build("features.go", &["go", "build", "features.go"]);
    setup.write(
        "cluster.toml",
        "nodes = 1\nserver.command = ['{here}/features']",
    );

    assert_eq!(
        output_of_restart(&setup),
        "host n1 [127.0.1.1] server\n\
         interface lo 65536 [127.0.0.1/8 127.0.1.1/8 ::1/128]\n\
         interface eth0 1500 [10.0.1.1/24]\n\
         signal hangup\n\
         accepted at 127.0.1.1:7946\n\
         child"
    );
}

#[test]
fn python_needs_no_settings() {
    let venv = ["python3", "-m", "venv", "--without-pip", "venv"];
    let setup = build("features.py", &venv);

    // The user's `python3` may be a shim from a version manager, such as pyenv.
    for python in ["python3", "{here}/venv/bin/python"] {
        let cluster = format!("nodes = 1\nserver.command = ['{python}', '{{here}}/features.py']");
        setup.write("cluster.toml", cluster);

        assert_eq!(
            output_of_restart(&setup),
            "log n1 [(1, 'lo'), (2, 'eth0')]\n\
             threads 42\n\
             asyncio b'hello\\n'\n\
             starts 2\n\
             child\n\
             exit code 1",
            "{python}"
        );
    }
}

/// Returns a cluster of Erlang nodes that evaluate expressions.
fn erlang(nodes: u8, code: &str) -> Setup {
    let setup = Setup::new();
    let command =
        format!("['erl', '-noinput', '-sname', 'a', '-setcookie', 'b', '-eval', '{code}']");
    setup.write(
        "cluster.toml",
        format!("nodes = {nodes}\nserver.command = {command}"),
    );
    setup
}

#[test]
fn erlang_nodes_find_each_other_without_settings() {
    if !is_installed("erl", "-version") {
        return;
    }
    let code = r#"io:format("~w~n", [rpc:call(a@n2, erlang, node, [])])"#;

    assert_eq!(output_of_restart(&erlang(2, code)), "a@n2");
}

#[test]
fn erlang_starts_a_program_during_an_execution() {
    if !is_installed("erl", "-version") {
        return;
    }
    let code = r#"timer:sleep(3200), io:format(os:cmd("echo b"))"#;

    assert_eq!(output(&mut *erlang(1, code).start(), "tick 2"), ["n1: b"]);
}

#[test]
fn postgresql_recovers_in_the_background_from_a_killed_process_and_a_crash() {
    let versions = fs::read_dir("/usr/lib/postgresql").into_iter().flatten();
    let mut programs = versions.map(|version| version.unwrap().path().join("bin/initdb"));
    let Some(initdb) = programs.find(|program| program.exists()) else {
        return skip("PostgreSQL is not installed");
    };

    let setup = Setup::new();
    let control = initdb.with_file_name("pg_ctl");
    let cluster = format!(
        "nodes = 1
        bootstrap.init_command = [{initdb:?}, 'data']
        server.command = [{control:?}, 'start', '--pgdata=data', '--options=-k /run']"
    );
    setup.write("cluster.toml", cluster);
    let mut system = setup.start();

    for fault in ["kill n1 1", "crash n1 lose\nrestart n1"] {
        let text = output(&mut *system, &format!("{fault}\ntick 2")).concat();
        assert_contains(&text, "automatic recovery in progress");
        assert_contains(&text, "ready to accept connections");
    }
}

#[test]
fn the_monotonic_clocks_of_the_nodes_differ() {
    let code = "
        import time
        start = time.monotonic()

        def read():
            print(round(start, 3))";

    assert_eq!(
        output(
            &mut *python(2, "", code).start(),
            "call n1 read\ncall n2 read"
        ),
        ["n1: 1000.0", "n2: 1001.0"]
    );
}

#[test]
fn an_alarm_sends_signals_until_it_is_turned_off() {
    let code = "
        import signal, time

        def ring(*_):
            print(round(time.monotonic() - start, 1))

        def read():
            global start
            start = time.monotonic()
            signal.signal(signal.SIGALRM, ring)

            signal.alarm(9)
            print(signal.setitimer(signal.ITIMER_REAL, 0.3, 0.5))
            time.sleep(1)
            print(signal.alarm(0))";

    assert_eq!(
        output(&mut *python(1, "", code).start(), "call n1 read\ntick n1 8"),
        ["n1: (9.0, 0.0)", "n1: 0.3", "n1: 0.8", "n1: 1"]
    );
}

#[test]
fn a_descriptor_receives_blocked_signals() {
    let code = "
        import ctypes, select, signal, struct

        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGCHLD])
        mask = struct.pack('Q120x', 1 << signal.SIGCHLD - 1)
        file = ctypes.CDLL(None).signalfd(-1, mask, 0)
        epoll = select.epoll()
        epoll.register(file, select.EPOLLIN | select.EPOLLET)

        def read():
            print(len(epoll.poll(0)))
            child = os.fork() or os._exit(7)
            epoll.poll()
            number, pid, status = struct.unpack('I8xI24xI84x', os.read(file, 500))
            print(number, pid == child, status)";

    assert_eq!(
        output(
            &mut *python(1, "", code).start(),
            "call n1 read\ncall n1 read"
        ),
        ["n1: 0", "n1: 17 True 7", "n1: 0", "n1: 17 True 7"]
    );
}

#[test]
fn timers_fire_while_nodes_exchange_messages_without_a_break() {
    let code = "
        import time
        own = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        own.bind((NODE, 5000))

        @in_thread
        def echo():
            while True:
                own.sendto(*own.recvfrom(100))

        def play():
            own.sendto(b'ball', ('n2', 5000))
            time.sleep(0.3)
            print('timer')

        def read():
            global write
            write = play";
    // modelfuzz tries each operation alone at the start, which would be slow with these messages,
    // so only a write after a read sends them.
    let schedule = "call n1 read\ncall n1 write\ntick n1 1";

    assert_eq!(
        output(&mut *python(2, "", code).start(), schedule),
        ["n1: timer"]
    );
}

#[test]
fn a_unix_socket_passes_descriptors_with_their_message() {
    let code = "
        def read():
            sender, receiver = socket.socketpair()
            for text in [b'one', b'two', b'lost']:
                output, input = os.pipe()
                os.write(input, text)
                socket.send_fds(sender, [b'ab'], [output])
                os.close(output)

            for _ in range(2):
                data, [file], _, _ = socket.recv_fds(receiver, 100, 5)
                print(data, os.read(file, 100))

            data, files, flags, _ = receiver.recvmsg(100)
            print(data, files, flags == socket.MSG_CTRUNC)
            try:
                os.write(input, b'x')
            except BrokenPipeError:
                print('closed')";

    assert_eq!(
        output(&mut *python(1, "", code).start(), "call n1 read"),
        [
            "n1: b'ab' b'one'",
            "n1: b'ab' b'two'",
            "n1: b'ab' [] True",
            "n1: closed"
        ]
    );
}
