//! Tests copied files, auxiliary commands and known failures.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;

use modelfuzz_engine::execution::Execution;
use modelfuzz_engine::totals::Totals;
use modelfuzz_server::Server;

use crate::python::{command, python};
use crate::schedules::write_spec;
use crate::{Setup, assert_contains, choices, events, output, write_and_read};

#[test]
fn files_can_be_directories_and_binary_files() {
    let code = "
        def read():
            with open('data/inner/binary', 'rb') as file:
                print(contents('data/text'), file.read(), os.listdir('data/empty'))";
    let setup = python(2, "server.files.data = 'template'", code);
    fs::create_dir_all(setup.path("template/inner")).unwrap();
    fs::create_dir_all(setup.path("template/empty")).unwrap();
    setup.write("template/text", "{node}");
    setup.write("template/inner/binary", b"\xff\0{node}");

    // The initial files survive a power failure.
    assert_eq!(
        output(
            &mut *setup.start(),
            "crash n2 lose\nrestart n2\ncall n2 read"
        ),
        [r"n2: n2 b'\xff\x00{node}' []"]
    );
}

#[test]
fn a_relative_program_is_beside_the_cluster_file_unless_the_node_has_a_copy() {
    for (program, files, expected) in [
        ("bin/start", "", "n1: {node}"),
        ("./bin/start", "", "n1: {node}"),
        (
            "bin/../bin/start",
            "server.files.bi = 'code.py'",
            "n1: {node}",
        ),
        ("./bin/start", "server.files.bin = 'bin'", "n1: n1"),
        (
            "bin/start",
            "server.files.'bin/start' = 'bin/start'",
            "n1: n1",
        ),
    ] {
        let lines = format!("{files}\nroles.a.command = ['{program}', '{{port}}']");
        let setup = python(1, &lines, "read = lambda: print(os.environ['NAME'])");

        // `files` replaces the placeholder, so the output tells a copy from the original.
        let script = "#!/bin/sh\nNAME={node} exec python3 -S /here/serve.py $1 n1 /here/code.py";
        fs::create_dir(setup.path("bin")).unwrap();
        setup.write("bin/start", script);
        fs::set_permissions(setup.path("bin/start"), Permissions::from_mode(0o755)).unwrap();

        let found = output(&mut *setup.start(), "call n1 read");
        assert_eq!(found, [expected], "{program} {files}");
    }
}

#[test]
fn a_restart_sees_a_configuration_that_the_server_has_changed() {
    let code = "
        configuration = contents('server.conf')

        def write():
            append('server.conf', ' changed')

        def read():
            print(configuration)";
    let setup = python(1, "server.files.'server.conf' = 'template'", code);
    setup.write("template", "original");
    let mut system = setup.start();

    for (crash, expected) in [("keep", "n1: original changed"), ("lose", "n1: original")] {
        let schedule = format!("call n1 write\ncrash n1 {crash}\nrestart n1\ncall n1 read");
        assert_eq!(output(&mut *system, &schedule), [expected]);
    }
}

#[test]
fn setup_prepares_the_directory_of_each_node_once() {
    let lines = "server.files.name = 'template'\nbootstrap.init_command = ['sh', '-c', 'cat name >>id; rm name']";
    let setup = python(2, lines, "read = print_files");
    setup.write("template", "{node}");

    let schedule = "call n1 read\ncrash n2 lose\nrestart n2\ncall n2 read";
    assert_eq!(
        output(&mut *setup.start(), schedule),
        ["n1: [id=n1]", "n2: [id=n2]"]
    );
}

#[test]
fn a_setup_that_fails_is_an_error_with_its_output() {
    let lines = "bootstrap.init_command = ['sh', '-c', 'echo no space for data >&2; exit 3']";
    let error = python(1, lines, "").start_error();

    for part in ["init_command", "code 3", "no space for data"] {
        assert_contains(&error, part);
    }
}

#[test]
fn a_node_keeps_its_files_and_its_new_command_after_an_upgrade() {
    let version =
        |name| format!("def write(): append('log', '{name}')\ndef read(): print(contents('log'))");
    let lines = format!("server.upgrade_command = {}", command("new.py"));
    let setup = python(2, &lines, &version("old,"));
    setup.write("new.py", version("new,"));
    let mut system = setup.start();

    let schedule = "call n1 write\ncrash n1 keep\nupgrade n1\ncall n1 write\n\
                    crash n1 keep\nrestart n1\ncall n1 write\ncall n1 read\n\
                    crash n2 keep\nrestart n2\ncall n2 write\ncall n2 read";
    // The second execution must start with the old version again.
    for _ in 0..2 {
        assert_eq!(
            output(&mut *system, schedule),
            ["n1: old,new,new,", "n2: old,"]
        );
    }
}

/// A client that passes requests to `serve.py`. It refuses the first `join` request, and its reply
/// to a read is the number of these requests.
const CLIENT: &str = "
import json, socket, sys

joins = 0
for line in sys.stdin:
    call = json.loads(line)
    request = call['operation']
    print('asks for', request, file=sys.stderr)
    joins += request == 'join'
    try:
        if request == 'join' and joins == 1:
            raise OSError('not yet')
        with socket.create_connection(('127.0.0.1', call['port'])) as server:
            server.sendall(request.encode() + b'\\n')
            reply = server.recv(100).decode().strip()
        answer = {'result': joins if request == 'read' else reply}
    except OSError as error:
        answer = {'unknown': str(error)}
    print(json.dumps({'id': call['id'], **answer}), flush=True)
";

#[test]
fn a_client_program_sends_the_requests_and_the_bootstrap_retries_after_an_error() {
    let lines =
        "client.command = ['python3', '-S', '{here}/client.py']\nbootstrap.requests = ['n2 join']";
    let code = "
        def join():
            append('log', 'joined,')

        def write():
            append('log', 'written')

        read = print_files";
    let setup = python(2, lines, code);
    setup.write("client.py", CLIENT);
    let mut system = setup.start();

    let schedule = "call n2 write\ncall n1 read\ncall n2 read";
    assert_eq!(
        output(&mut *system, schedule),
        [
            "n3: asks for write",
            "n3: asks for read",
            "n1: []",
            "n3: asks for read",
            "n2: [log=joined,written]"
        ]
    );
    assert_eq!(
        events(&mut *system, schedule).last().unwrap(),
        "observe Returned(call = 3, result = 2)"
    );
}

/// Describes a server that prints a `tracing` line with these fields, and then runs `rest`.
fn traced(fields: &str, rest: &str) -> Setup {
    let line = format!(r#"{{"level":"INFO","fields":{{{fields}}},"target":"spec"}}"#);
    let code = format!("def read(*_): print(r'{line}', flush=True); {rest}");
    let setup = python(1, "check.spec = 'Steps.tla'", &code);
    write_spec(&setup, "Store(i, v) == x' = v", "");
    setup
}

#[test]
fn tracing_lines_are_events() {
    let setup = traced(r#""message":"Store","v":"{\"a\": [1, 2]}""#, "");
    let found = events(&mut *setup.start(), "call n1 read");
    assert_contains(&found.concat(), "v = [a |-> <<1, 2>>])");
}

#[test]
fn a_line_that_does_not_fit_the_spec_is_a_setup_error() {
    for fields in [r#""message":"Store""#, r#""event":"Stor""#] {
        let mut system = traced(fields, "").start();
        events(&mut *system, "call n1 read");
        assert_eq!(system.check(), Ok(()));

        let error = system.setup_error().unwrap();
        assert_contains(&error, "`log_format` key");
        assert!(!error.contains("--"), "{error}");
    }
}

#[test]
fn a_crash_after_an_invalid_line_is_still_a_failure() {
    let mut system = traced(r#""event":"Stor""#, "import os; os.abort()").start();
    events(&mut *system, "call n1 read");

    assert_eq!(system.setup_error(), None);
    assert_contains(system.check().unwrap_err().message(), "SIGABRT");
}

#[test]
fn lines_of_the_client_program_are_events() {
    let lines = "client.command = ['python3', '-S', '{here}/client.py']
        check.spec = 'Steps.tla'
        check.log_format = 'log.toml'";
    let setup = python(2, lines, "read = print_files");
    setup.write("client.py", CLIENT);
    write_spec(
        &setup,
        "Ask(i, r) == x' = r",
        r"Ask = '^asks for (?<r>\w+)'",
    );

    let found = events(&mut *setup.start(), "call n1 read");
    assert_eq!(found[1], r#"Ask(i = "client", r = "read")"#);
}

#[test]
fn only_the_wall_clock_jumps_at_the_restart_point() {
    let code = "
        import time

        wall, monotonic = time.time(), time.monotonic()
        append('log', 'entry')
        print(round(time.time() - wall), round(time.monotonic() - monotonic))";
    let schedule = "tick n1 8\ncrash n1 keep\nrestart n1";

    for (lines, expected) in [("", "n1: 4 0"), ("server.cold_restart = true", "n1: 0 0")] {
        let mut system = python(1, lines, code).start();
        assert_eq!(output(&mut *system, schedule), [expected]);
    }
}

#[test]
fn each_restart_takes_a_millisecond_on_the_wall_clock() {
    let code = "
        import time

        read = lambda: print(time.time_ns() // 10**6)";
    let schedule = "call n1 read\ncrash n1 keep\nrestart n1\n".repeat(6);

    for lines in ["", "server.cold_restart = true"] {
        let mut system = python(1, lines, code).start();
        let times = output(&mut *system, &schedule);

        assert_eq!(times.len(), 6);
        assert!(times.is_sorted_by(|old, new| old < new), "{times:?}");
    }
}

#[test]
fn a_timeout_does_not_wake_a_thread_that_sleeps_forever() {
    let code = "
        import time

        in_thread(lambda: time.sleep(2**31))
        start = time.time()
        read = lambda: print(round(time.time() - start))";
    let mut system = python(1, "bootstrap.settle_time = '0s'", code).start();

    assert_eq!(output(&mut *system, "timeout n1\ncall n1 read"), ["n1: 1"]);
}

#[test]
fn only_a_process_that_has_printed_the_line_may_exit() {
    let code = "
        def write():
            print('I was removed')

        def read():
            os._exit(1)";
    let mut system = python(
        1,
        "known_failures.a = { exit_after = 'was removed$', reason = 'a test' }",
        code,
    )
    .start();

    for (schedule, is_failure) in [
        ("call n1 read", true),
        ("call n1 write\ncall n1 read", false),
        (
            "call n1 write\ncall n1 read\nrestart n1\ncall n1 read",
            true,
        ),
    ] {
        events(&mut *system, schedule);
        assert_eq!(system.check().is_err(), is_failure, "{schedule}");
    }

    let error = python(
        1,
        "known_failures.a = { exit_after = 'removed|', reason = 'a test' }",
        code,
    )
    .start_error();
    assert_contains(&error, "matches an empty line");
}

#[test]
fn only_abort_after_allows_an_abort_and_it_allows_no_other_ending() {
    for (key, ending, is_failure) in [
        (
            "known_failures.a = { abort_after = 'donor', reason = 'a test' }",
            "os.abort()",
            false,
        ),
        (
            "known_failures.a = { abort_after = 'other', reason = 'a test' }",
            "os.abort()",
            true,
        ),
        (
            "known_failures.a = { exit_after = 'donor', reason = 'a test' }",
            "os.abort()",
            true,
        ),
        (
            "known_failures.a = { abort_after = 'donor', reason = 'a test' }",
            "os._exit(1)",
            true,
        ),
        (
            "known_failures.a = { abort_after = 'donor', reason = 'a test' }",
            "os.kill(os.getpid(), 11)",
            true,
        ),
    ] {
        let code = format!(
            "
        def write():
            print('my donor has left')

        def read():
            {ending}"
        );

        let mut system = python(1, key, &code).start();
        events(&mut *system, "call n1 write\ncall n1 read");
        assert_eq!(system.check().is_err(), is_failure, "{key}, {ending}");
    }
}

#[test]
fn a_run_counts_tolerated_exits_and_gives_their_reason() {
    let lines = "known_failures.a = { exit_after = 'removed', reason = 'by design' }
        check.stable_calls = []";
    let setup = python(1, lines, "def read(): print('removed'); os._exit(1)");
    let mut execution = Execution::new(&Server, &setup.options).unwrap();
    let mut totals = Totals::new(&setup.options, &execution);

    for schedule in ["call n1 read", "call n1 write"] {
        totals.begin(0..1);
        execution
            .begin_with(&choices(schedule), &mut totals)
            .unwrap();
        totals.end(&mut execution, &choices(schedule), None);
    }
    assert_contains(
        &totals.text(),
        "\"removed\" was tolerated in 1 of 2 executions: by design",
    );
}

#[test]
fn an_operation_may_end_the_server_that_its_argument_names() {
    let code = "
        def remove(node):
            if node == NODE:
                print('I was removed')
                os._exit(0)

        remove_n1 = lambda: remove('n1')
        remove_n2 = lambda: remove('n2')";
    let setup = python(
        2,
        "known_failures.a = { exit_after = 'was removed$', reason = 'a test' }",
        code,
    );

    let text = fs::read_to_string(setup.path("cluster.toml")).unwrap();
    let text = text.replace(
        &write_and_read("write", "read"),
        "arguments.server = 'node'\noperations.remove = 'remove_{server}'",
    );
    setup.write("cluster.toml", text);

    // Startup fails unless a trial request succeeds.
    setup.start();
}
