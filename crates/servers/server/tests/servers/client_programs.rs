//! Tests client programs.

use crate::schedules::write_spec;
use crate::workloads::{assert_client_faults, assert_outcomes, outcomes, store};
use crate::{Setup, assert_contains};

/// A client for `store.py` that runs test-specific code only on the value 99, so that the trial
/// requests succeed.
const CLIENT: &str = r"
import json, socket, sys, threading

def answer(call, **fields):
    print(json.dumps({'id': call['id'], **fields}) + '\n', end='', flush=True)

def ask(call, request):
    with socket.create_connection(('127.0.0.1', call['port'])) as server:
        server.sendall(request.encode() + b'\n')
        return json.loads(server.recv(100))

def handle(call):
    try:
        if call['operation'] == 'put':
            answer(call, result=ask(call, 'put a b'))
        elif call['operation'] == 'size':
            answer(call, result=ask(call, 'size'))
        elif call['operation'] == 'echo':
            answer(call, item='7')
            answer(call, result=call['arguments'], client=call['port'])
            answer(call, item=None)
        else:
            answer(call, failed='no such operation')
    except (OSError, ValueError) as error:
        answer(call, unknown=str(error))

for line in sys.stdin:
    call = json.loads(line)
    if call['arguments'].get('value') == 99:
        exec(sys.argv[1])
    threading.Thread(target=handle, args=[call]).start()
";

const KILL_THREAD: &str = "threading.Thread(target=int, args=['NONE']).start()";

fn with_client(misbehaviour: &str, client: &str) -> Setup {
    let lines = format!(
        r#"client.command = ['python3', '-S', '{{here}}/client.py', "{misbehaviour}"]
        arguments.to = 'node'
        [operations]
        put = {{}}
        size = {{}}
        echo = {{ arguments = ['key', 'value', 'to'] }}
        other = {{}}"#
    );
    let setup = store("lines", &lines);
    setup.write("client.py", client);
    setup
}

#[test]
fn a_program_gets_arguments_and_reports_outcomes_and_items() {
    let echoed = [
        r#"Streamed(call = 5, item = "7")"#,
        r#"Returned(call = 5, result = [key |-> "key2", to |-> "n1", value |-> 5], client = 7002)"#,
        "Streamed(call = 5, item = Nil)",
    ];
    assert_outcomes(
        &with_client("", CLIENT),
        &[
            ("call 5 n2 echo key=key2 to=n1", &echoed),
            (
                "call n1 other",
                &[r#"Failed(call = 1, error = "no such operation")"#],
            ),
        ],
    );
}

#[test]
fn schedules_delay_and_break_the_connections_of_a_program() {
    assert_client_faults(&with_client("", CLIENT));
}

#[test]
fn a_program_that_misbehaves_is_an_error_not_a_failure() {
    let cases = [
        (
            "1 / 0",
            "the client program exited with code 1: ZeroDivisionError",
        ),
        (KILL_THREAD, "ValueError: invalid literal"),
        ("sys.exit()", "the client program exited with code 0"),
        (
            "print('connected', flush=True)",
            "line 1 from the client program is invalid: it is not a JSON object",
        ),
        ("import time; time.sleep(999)", "the client program hangs"),
        (
            "import os; os.close(1); input(); input()",
            "has closed its standard input or output",
        ),
        (
            "for _ in range(999): print('x' * 99999, end='')",
            "has written over",
        ),
        ("answer(dict(id=50), result=1)", "no call has the id 50"),
        ("answer(call, unknown='timeout')", "already has an outcome"),
    ];

    for (misbehaviour, expected) in cases {
        let setup = with_client(misbehaviour, CLIENT);
        let mut system = setup.start();
        outcomes(
            &setup,
            &mut *system,
            "call 99 n1 echo key=key1 to=n1\ncall n1 size\ntick n1 8",
        );

        let error = system.setup_error().unwrap();
        assert_contains(&error, expected);
        assert_contains(&error, "\nhelp: ");
        assert!(system.check().is_ok());
    }
}

#[test]
fn a_known_failure_allows_only_its_own_exception_in_a_client_thread() {
    let misbehaviour = "t = threading.Thread(name='reaper', target=int, args=['NONE']); \
        t.start(); t.join(); print('KeyError: retrying', file=sys.stderr)";

    for (pattern, is_allowed) in [("ValueError", true), ("reaper", true), ("KeyError", false)] {
        let setup = with_client(misbehaviour, CLIENT);
        let cluster = std::fs::read_to_string(setup.path("cluster.toml")).unwrap();
        let known = format!("known_failures.a = {{ exception = '{pattern}', reason = 'a test' }}");
        setup.write("cluster.toml", format!("{known}\n{cluster}"));

        let mut system = setup.start();
        outcomes(&setup, &mut *system, "call 99 n1 echo key=key1 to=n1");
        assert_eq!(system.setup_error().is_none(), is_allowed, "{pattern}");
    }
}

#[test]
fn a_program_that_does_not_flush_or_answer_is_an_error() {
    for client in [
        CLIENT
            .replace("flush=True", "file=out")
            .replace("def answer", "out = open(1, 'w')\ndef answer"),
        "import time\ntime.sleep(9999)".to_owned(),
    ] {
        let error = with_client("", &client).start_error();
        assert_contains(
            &error,
            "cluster.toml:9: `operations.put`: no node of a healthy cluster answers",
        );
        assert_contains(&error, "flush its standard output");
    }
}

#[test]
fn the_log_of_a_program_is_not_a_failure_of_a_spec() {
    let setup = with_client("print('retrying', file=sys.stderr)", CLIENT);
    let cluster = std::fs::read_to_string(setup.path("cluster.toml")).unwrap();
    setup.write(
        "cluster.toml",
        format!("check.spec = 'Steps.tla'\n{cluster}"),
    );
    write_spec(&setup, "Ask(i) == x' = i", "");

    let mut system = setup.start();
    outcomes(&setup, &mut *system, "call 99 n1 echo key=key1 to=n1");
    assert!(system.check().is_ok());
}
