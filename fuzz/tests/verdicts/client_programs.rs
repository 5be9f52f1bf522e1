//! Client programs that leave calls open, with and without a good reason.

use super::*;

/// A client whose thread pool hides every exception. It parses values with `PARSE`.
const CLIENT: &str = r"
import json, socket, sys, time
from concurrent.futures import ThreadPoolExecutor

def is_blocking(call):
    return call['arguments'].get('value') in (98, 99)

def send(call):
    path = '/'.join(['', call['operation'], *map(str, call['arguments'].values())])
    if is_blocking(call):
        path = '/events'
    with socket.create_connection(('127.0.0.1', call['port'])) as server:
        server.sendall(f'GET {path} HTTP/1.1\r\n\r\n'.encode())
        body = server.recv(999).split(b'\r\n\r\n')[1]
    return PARSE(body) if call['operation'] == 'get' else None

def await_server(call):
    while socket.socket().connect_ex(('127.0.0.1', call['port'])):
        time.sleep(1)

def handle(call):
    try:
        outcome = {'result': send(call)}
    except (OSError, IndexError) as error:
        ON_ERROR
        outcome = {'unknown': str(error)}
    print(json.dumps({'id': call['id'], **outcome}) + '\n', end='', flush=True)

pool, queue = ThreadPoolExecutor(99), ThreadPoolExecutor(1)
for call in map(json.loads, sys.stdin):
    (queue if is_blocking(call) else pool).submit(handle, call)
";

fn client(parse: &str, on_error: &str) -> String {
    CLIENT.replace("PARSE", parse).replace("ON_ERROR", on_error)
}

fn with_client(words: &str, parse: &str, on_error: &str) -> Project {
    let project = Project::store(words, &[]);
    project.write("client.py", &client(parse, on_error));

    let cluster = format!(
        "nodes = 1
        server.command = ['{{here}}/store', '{{port}}', '1', '{words}', '{{env.WORDS}}']
        client.command = ['/usr/bin/python3', '-S', '{{here}}/client.py']
        check = {{ api = 'KeyValue', stable_calls = ['set'] }}
        operations.set = {{ arguments = ['key', 'value'] }}
        operations.get = {{ arguments = ['key'] }}"
    );
    project.write("base.toml", &cluster);
    project
}

#[test]
fn a_dropped_reply_does_not_hide_a_lost_write() {
    with_client("forget", "json.loads", "").replay(LOST_WRITE, FAILED, "linearizability");

    // `int` cannot parse `null`.
    let project = with_client("forget", "int", "");
    project.replay(LOST_WRITE, UNKNOWN, "did not answer a call of `get`");
    project.search(LOST_WRITE, UNKNOWN, "no thread pool hides an exception");

    for (operation, code) in [("set", UNKNOWN), ("get", PASSED)] {
        project.configure(&[&format!("waivers.'answers/{operation}' = 'a test'")]);
        project.replay(LOST_WRITE, code, "");
    }
}

#[test]
fn a_waived_check_is_not_listed_as_passed() {
    let project = with_client("forget", "int", "");
    project.configure(&["waivers.answers = 'a test'"]);

    project.replay(LOST_WRITE, PASSED, "");
    project.expect("coverage schedule.txt", PASSED, "| waived | answers |");
}

#[test]
fn a_dropped_reply_is_noticed_however_the_schedule_ends() {
    let project = with_client("forget", "int", "");
    project.configure(&["check.stable_calls = []"]);

    for end in ["", "; crash n1 keep", "; crash n1 lose"] {
        let schedule = format!("{LOST_WRITE}; tick{end}");
        project.replay(&schedule, UNKNOWN, "did not answer a call of `get`");
    }
}

#[test]
fn other_executions_do_not_excuse_a_client_that_hangs() {
    let project = with_client("forget", "int", "");
    project.configure(&["check.stable_calls = []"]);

    // The only worker hangs on a missing value, so no later call reaches the store.
    let parse = "(lambda body: int(body) if body.isdigit() else time.sleep(1e6))";
    project.write("client.py", &client(parse, "").replace("(99)", "(1)"));

    project.write_schedule("seeds/lost.txt", LOST_WRITE);
    project.write_schedule("seeds/kept.txt", &format!("{WRITE}; call n1 get key=key2"));
    project.expect(
        "-seed_inputs=seeds/lost.txt,seeds/kept.txt -seed=1 -runs=6 --max-choices=6",
        UNKNOWN,
        "did not answer a call of `get`",
    );
}

#[test]
fn a_dropped_reply_is_not_a_fix() {
    let mut project = with_client("", "json.loads", "");
    project.configure(&["check.stable_calls = []"]);
    project.words = "forget";
    project.record(LOST_WRITE, "");

    project.write("client.py", &client("int", ""));
    project.revisit("", UNKNOWN, "did not answer a call of `get`");

    project.words = "";
    project.write("client.py", &client("json.loads", ""));
    project.revisit("", PASSED, "fixed: ");
}

#[test]
fn an_open_call_passes_if_a_connection_reset_ends_it() {
    // The store never answers these requests, and the client has no timeout. It sends the second
    // only once the first has ended.
    let schedule = "call 98 n1 set key=key1; call 99 n1 set key=key1";

    for (on_error, code, part) in [
        ("", PASSED, ""),
        ("time.sleep(50)", PASSED, ""),
        ("raise", UNKNOWN, "did not answer a call of `set`"),
    ] {
        with_client("", "json.loads", on_error).replay(schedule, code, part);
    }
}

#[test]
fn an_open_call_may_wait_for_a_server_that_is_down() {
    let project = with_client("", "json.loads", "await_server(call)");
    project.configure(&["check.stable_calls = []"]);

    for crash in ["keep", "lose"] {
        let schedule = format!("call 98 n1 set key=key1; crash n1 {crash}");
        project.replay(&schedule, PASSED, "");
    }
}

#[test]
fn an_open_call_may_outlast_its_server() {
    // After the reset, the client makes the store exit, and answers a little later.
    let on_error = "pool.submit(send, {**call, 'operation': 'compact', 'arguments': {}}); \
                    time.sleep(5)";
    with_client("exit", "json.loads", on_error).replay("call 98 n1 set key=key1", PASSED, "");
}
