//! Tests operations with the built-in clients, the bootstrap, and status requests.

use modelfuzz_core::schedule::text::TextFormat;
use modelfuzz_core::system::System;
use modelfuzz_engine::runner::Runner;
use modelfuzz_server::Server;
use modelfuzz_testkit::failure;

use crate::{Setup, assert_contains, program};

/// Returns a cluster of two nodes that run `programs/store.py`. `lines` starts in line 6 of the
/// cluster file.
pub(crate) fn store(protocol: &str, lines: &str) -> Setup {
    let setup = Setup::new();
    setup.write("store.py", std::fs::read(program("store.py")).unwrap());

    let cluster = format!(
        "nodes = 2
        server.command = ['python3', '-S', '{{here}}/store.py', '{{port}}', '{protocol}']
        server.environment.PATH = '/usr/bin:/bin'
        client.protocol = '{protocol}'
        bootstrap.settle_time = '0s'
        {lines}"
    );
    setup.write("cluster.toml", cluster);
    setup
}

/// Applies a schedule. Returns its events, without those of calls, messages and crashes.
pub(crate) fn outcomes(setup: &Setup, system: &mut dyn System, schedule: &str) -> Vec<String> {
    let format = TextFormat::of(&Server, &setup.options).unwrap();
    let mut trace = Vec::new();
    system.reset(&mut trace);
    for choice in format.parse(schedule).unwrap().0 {
        system.apply(choice, &mut trace);
    }

    trace
        .retain(|event| !["observe Called", "Deliver", "Crash", "Restart"].contains(&&*event.name));
    let events = trace.iter().map(ToString::to_string);
    events.map(|event| event.replace("observe ", "")).collect()
}

/// Checks the events of some schedules.
#[track_caller]
pub(crate) fn assert_outcomes(setup: &Setup, cases: &[(&str, &[&str])]) {
    let mut system = setup.start();
    for (schedule, expected) in cases {
        let schedule = schedule.replace("; ", "\n");
        assert_eq!(
            outcomes(setup, &mut *system, &schedule),
            *expected,
            "{schedule}"
        );
        assert_eq!(system.setup_error(), None);
    }
}

#[test]
fn overlapping_calls_get_their_own_replies() {
    let setup = store(
        "lines",
        "operations = { slow = 'sleep 0.1', fast = 'echo {value}' }",
    );

    let expected = [
        "Returned(call = 2, result = 2)",
        r#"Returned(call = 1, result = "slept 0.1")"#,
    ];
    assert_outcomes(
        &setup,
        &[("call n1 slow; call n1 fast; tick n1", &expected)],
    );
}

#[test]
fn an_argument_can_come_from_the_results_of_several_operations() {
    let lines = "arguments.earlier = { result_of = ['first', 'second'] }
        operations = { first = 'echo 1', second = 'echo 2', third = 'echo 3', repeat = 'echo {earlier}' }";
    let setup = store("lines", lines);
    let mut system = setup.start();

    for (calls, expected) in [("first second third", 2), ("second first third", 1)] {
        let lines = calls.split(' ').map(|name| format!("call n1 {name}\n"));
        let schedule = String::from_iter(lines) + "call n1 repeat earlier=@last";
        assert_eq!(
            outcomes(&setup, &mut *system, &schedule)[3],
            format!("Returned(call = 4, result = {expected})")
        );
    }
}

#[test]
fn patterns_decide_the_outcome() {
    let lines = "client.definite_errors = 'full'
        client.indefinite_errors = 'busy'
        arguments.word = ['full', 'busy', 'other']
        [operations]
        echo = 'GET /echo/{word}'
        refuse = 'GET /refuse/{word}'
        get = { request = 'GET /get/{key}', expected_errors = '^404', result = '$status' }";

    assert_outcomes(
        &store("http", lines),
        &[
            (
                "call n1 echo word=other",
                &[r#"Returned(call = 1, result = "other")"#],
            ),
            (
                "call n1 echo word=busy",
                &[r#"Unknown(call = 1, error = "200 busy")"#],
            ),
            (
                "call n1 refuse word=full",
                &[r#"Failed(call = 1, error = "500 error: full")"#],
            ),
            (
                "call n1 refuse word=other",
                &[r#"Unknown(call = 1, error = "500 error: other")"#],
            ),
            (
                "call n1 get key=key1",
                &["Returned(call = 1, result = 404)"],
            ),
        ],
    );
}

#[test]
fn clients_follow_redirects() {
    let operations = "operations.put = { request = 'GET /at/7002/put/a/b', result = '.port | to_node(\"port\")' }";
    assert_outcomes(
        &store("http", operations),
        &[
            ("call n1 put", &["Returned(call = 1, result = n2)"]),
            (
                "crash n2 keep; call n1 put",
                &[r#"Failed(call = 1, error = "n2 refuses the connection")"#],
            ),
        ],
    );
}

#[test]
fn the_requests_of_one_call_share_a_connection_and_their_replies() {
    let lines = "client.definite_errors = 'full'
        arguments.to = 'node'
        [operations]
        recall = 'recall'
        steps = [
            'remember {value}',
            { send = '{to} put a b', save.other = 'fromjson | .port' },
            { send = 'recall', save.note = '.' },
            'echo {note} {other}',
        ]
        fails_late = ['put a b', 'refuse full', 'put b c']
        size = 'size'";

    assert_outcomes(
        &store("lines", lines),
        &[
            (
                "call 9 n1 steps to=n2; call n1 recall",
                &[
                    r#"Returned(call = 9, result = "9 7002")"#,
                    r#"Returned(call = 1, result = "None")"#,
                ],
            ),
            (
                "call n1 fails_late; call n1 size",
                &[
                    r#"Unknown(call = 1, error = "error: full")"#,
                    "Returned(call = 2, result = 1)",
                ],
            ),
        ],
    );
}

#[test]
fn a_reply_can_name_the_receiver_of_a_later_request() {
    let lines = "arguments.word = [7002, 'nobody']
        operations.ask = [
            { send = 'echo {word}', save.leader = 'to_node(\"port\")' },
            '{leader} echo {node} {port.leader}',
        ]";

    assert_outcomes(
        &store("lines", lines),
        &[
            (
                "call n1 ask word=7002",
                &[r#"Returned(call = 1, result = "n2 7002")"#],
            ),
            (
                "call n1 ask word=nobody",
                &[r#"Unknown(call = 1, error = "`leader` is no node")"#],
            ),
        ],
    );
}

#[test]
fn an_argument_can_be_a_part_of_an_earlier_result() {
    let lines = "arguments.size = { result_of = 'put', path = '.size' }
        operations.put = { request = 'put {value} x', result = 'fromjson | {size: .size}' }
        operations.echo = 'echo {size}'";
    let setup = store("lines", lines);

    let schedule = "call 7 n1 put\ncall 8 n1 put\ncall 9 n2 echo size=@7";
    let events = outcomes(&setup, &mut *setup.start(), schedule);
    assert_eq!(events[2], "Returned(call = 9, result = 1)");
}

#[test]
fn a_stream_has_items_until_its_connection_ends() {
    let expected = [
        "Returned(call = 1, result = TRUE)",
        r#"Streamed(call = 1, item = "a")"#,
        r#"Streamed(call = 1, item = "end")"#,
        "Returned(call = 2, result = 1)",
        r#"Unknown(call = 1, error = "the connection was closed")"#,
    ];

    for (protocol, watch, put, parse) in [
        ("lines", "watch", "put a b", "fromjson | "),
        ("http", "GET /watch", "GET /put/a/b", ""),
    ] {
        let lines = format!(
            "[operations]
            watch = {{ request = '{watch}', result = '{parse}.created', stream = '{parse}.events[].key' }}
            put = {{ request = '{put}', result = '{parse}.size' }}"
        );
        let schedule = "call n1 watch; call n1 put; crash n1 keep";
        assert_outcomes(&store(protocol, &lines), &[(schedule, &expected)]);
    }
}

/// Checks the `client` choice for a cluster with the operations `put` and `size`.
pub(crate) fn assert_client_faults(setup: &Setup) {
    let mut system = setup.start();
    // Returns the names of the outcomes, and whether the server has received the write.
    let mut run = |faults: &str| {
        let schedule = format!("{faults}; heal; call n1 size").replace("; ", "\n");
        let mut events = outcomes(setup, &mut *system, &schedule);
        let size = events.pop().unwrap();

        let names = events.iter().map(|event| event.split(',').next().unwrap());
        (
            Vec::from_iter(names).join(" "),
            size.ends_with("result = 1)"),
        )
    };

    for (fault, has_arrived) in [("requests", false), ("replies", true)] {
        let delayed = format!("client n1 {fault}; call n1 put; tick n1; call n2 size");
        let late = "Returned(call = 2 Returned(call = 1";
        assert_eq!(run(&delayed), (late.to_owned(), true), "{fault}");

        let broken = "Returned(call = 2 Unknown(call = 1";
        let schedule = format!("{delayed}; client n1 break");
        assert_eq!(run(&schedule), (broken.to_owned(), has_arrived), "{fault}");
    }
}

#[test]
fn schedules_delay_and_break_client_connections() {
    assert_client_faults(&store(
        "lines",
        "operations = { put = 'put a b', size = 'size' }",
    ));
}

#[test]
fn form_waits_for_replies_and_saves_them() {
    let lines = "bootstrap.requests = [
            'n1 after 2',
            { send = 'n2 age', retry_until = 'age 4' },
            { send = 'all echo id=x{number}', save.id = 'first(scan(\"=(.*)\")[0])' },
            'n1-n2 put a {id.n2}',
        ]
        operations = { age = 'age', get = 'get a', own = { request = 'echo {id}', result = 'to_node(\"id\")' } }";

    let expected = [
        r#"Returned(call = 1, result = "age 4")"#,
        r#"Returned(call = 2, result = "x2")"#,
        "Returned(call = 3, result = n1)",
    ];
    assert_outcomes(
        &store("lines", lines),
        &[("call n2 age; call n1 get; call n1 own", &expected)],
    );
}

#[test]
fn a_status_without_a_spec_may_contain_nil() {
    let lines = "operations.put = { request = 'put a b', check = false }
        status.Size = { request = 'size', result = '{one: (first(scan(\"1\")) // null)}' }";
    let setup = store("lines", lines);

    let format = TextFormat::of(&Server, &setup.options).unwrap();
    let schedule = format.parse("call n1 put\ntick n1").unwrap();
    assert_eq!(failure(&Server, &schedule, &setup.options), None);
}

#[test]
fn a_changed_status_is_an_event_of_the_spec() {
    let lines = "check.spec = 'Sizes.tla'
        operations.put = { request = 'put a b', result = 'fromjson | .size' }
        status.Size = 'size'";
    let setup = store("lines", lines);
    setup.write("Sizes.cfg", "INIT Init NEXT Next CONSTANT Node = {n1, n2}");
    setup.write(
        "Sizes.tla",
        r"---- MODULE Sizes ----
        CONSTANT Node
        VARIABLE size
        Init == size = [i \in Node |-> 0]
        Size(i, result) == size' = [size EXCEPT ![i] = result]
        Next == \E i \in Node : Size(i, 0)
        AfterHealing == \A i, j \in Node : size[i] = size[j]
        ====",
    );

    let expected = [
        "Size(i = n1, result = 0)",
        "Size(i = n2, result = 0)",
        "Returned(call = 1, result = 1)",
        "Size(i = n2, result = 1)",
        "Returned(call = 2, result = 1)",
        "Size(i = n1, result = 0)",
    ];
    assert_outcomes(
        &setup,
        &[(
            "call n2 put; call n2 put; crash n1 keep; restart n1",
            &expected,
        )],
    );

    let format = TextFormat::of(&Server, &setup.options).unwrap();
    let run = |text| failure(&Server, &format.parse(text).unwrap(), &setup.options);
    assert_eq!(run("call n1 put\ncall n2 put"), None);
    assert_contains(
        &run("call n1 put").unwrap().to_string(),
        "liveness: AfterHealing needs",
    );
}

#[test]
fn the_api_spec_checks_the_results() {
    // The nodes share no data, so the calls of the stable phase would always fail.
    let lines = "check.api = 'KeyValue'
        check.stable_calls = []
        [operations]
        write = { request = 'put {key} {value}', action = 'Put' }
        get = { request = 'get {key}', expected_errors = 'missing', result = 'first(scan(\"^[0-9]+\"))' }
        size = { request = 'size', check = false }";
    let setup = store("lines", lines);

    let format = TextFormat::of(&Server, &setup.options).unwrap();
    let run = |read: &str| {
        let text = format!("call n1 write key=key1\ncall n1 size\n{read}");
        failure(&Server, &format.parse(&text).unwrap(), &setup.options)
    };
    assert_eq!(run("call n1 get key=key1\ncall n1 get key=key2"), None);
    assert_contains(
        &run("call n2 get key=key1").unwrap().to_string(),
        "linearizability",
    );
}

#[test]
fn the_error_for_missing_data_must_be_classified() {
    let with = |put: &str, get: &str| {
        let operations = format!("operations = {{ put = '{put}', get = '{get}' }}");
        store("lines", &format!("check.api = 'KeyValue'\n{operations}"))
    };

    let error = with("put {key} {value}", "get {key}").start_error();
    assert_contains(&error, "`operations.get`: this reply is not a result");
    assert_contains(&error, "error: missing");

    // This read also starts to work after the writes, but only because they take time.
    with("sleep 2.{value}", "after 2").start();
}

#[test]
fn a_request_that_only_works_after_the_trial_is_not_a_setup_error() {
    let lines = "operations = { put = 'put a {value}', get = 'after 10' }";
    let setup = store("lines", lines);

    let mut runner = Runner::new(&Server, &setup.options).unwrap();
    let processes = runner.execution_mut().system_mut().processes().unwrap();
    assert_eq!(processes.healthy_results("get"), Some(&[][..]));
}

#[test]
fn an_invalid_entry_is_an_error_with_its_line() {
    let cases = [
        (
            "operations.a = 'get {kye}'",
            "`operations.a`: unknown placeholder `{kye}`",
        ),
        (
            "operations.a = { requst = 'x' }",
            "unknown key `operations.a.requst`\nhelp: did you mean `request`?",
        ),
        (
            "operations.a = { request = 'x', result = 'kvs' }",
            "`operations.a`: invalid jq filter `kvs`",
        ),
        (
            "operations.a = { request = 'x', definite_errors = '(' }",
            "`operations.a`: invalid pattern `(`",
        ),
        (
            "operations.a = { arguments = ['key'] }",
            "`operations.a`: the operation has no `request`",
        ),
        (
            "operations.a = 'x {port.key}'",
            "`operations.a`: invalid placeholder `{port.key}`",
        ),
        (
            "operations.a = 'x {port.n3}'",
            "`operations.a`: unknown node `n3`: the cluster has 2 nodes",
        ),
        (
            r#"operations.a = "x\ny""#,
            "`operations.a`: the request \"x\\ny\" has several lines",
        ),
        (
            "arguments.to = 'nodes'",
            "`arguments.to`: invalid domain \"nodes\": expected",
        ),
        (
            "bootstrap.requests = ['n1 x {id}']",
            "`bootstrap.requests`: unknown placeholder `{id}`",
        ),
        (
            "bootstrap.requests = ['n1-n3 x']",
            "`bootstrap.requests`: unknown node `n3`",
        ),
        (
            "status.A = { request = 'size', result = '., .' }",
            "`status.A`: the filter has several outputs",
        ),
        // The remaining errors need the replies of the servers.
        (
            "bootstrap.requests = ['n1 refuse no']",
            "`bootstrap.requests`: the request `n1 refuse no` failed on n1 for 60 seconds: error: no",
        ),
        (
            "bootstrap.requests = [{ send = 'n1 size', retry_until = '1' }]",
            "`bootstrap.requests`: the request `n1 size` failed on n1 for 60 seconds: the reply does not match `1`: 0",
        ),
        (
            "operations.a = 'refuse no'",
            "`operations.a`: the request fails on all nodes of a healthy cluster: error: no",
        ),
        (
            "operations.a = 'sleep 100'",
            "`operations.a`: no node of a healthy cluster answers",
        ),
        (
            "operations.a = { request = 'put a b', result = 'fromjson | .sise' }",
            "`operations.a`: `.sise` finds nothing",
        ),
        (
            "operations.a = { request = 'put a b', result = 'fromjson | .sise' }\nbootstrap.async_requests = ['n1 size']",
            "`operations.a`: `.sise` finds nothing",
        ),
        (
            "operations = { a = { request = 'watch', stream = 'fromjson | .evnts[]' }, b = 'put {value} b' }",
            "`operations.a`: the filter `fromjson | .evnts[]` failed",
        ),
        ("status.A = 'refuse no'", "`status.A`: the request fails"),
    ];

    for (line, expected) in cases {
        let error = store("lines", line).start_error();
        assert_contains(&error, &format!("cluster.toml:6: {expected}"));
    }
}

#[test]
fn a_reply_without_a_request_is_an_error() {
    let setup = store(
        "lines",
        "operations = { watch = 'watch', put = 'put {value} b' }",
    );
    let mut system = setup.start();

    outcomes(&setup, &mut *system, "call n1 watch\ncall n1 put");
    assert_contains(
        &system.setup_error().unwrap(),
        "n1 sent more replies than it received requests",
    );
}

#[test]
fn an_argument_client_names_the_client_of_a_call_from_its_start() {
    let lines = "check.api = 'Lock'
        check.stable_calls = []
        arguments.client = ['a', 'b']
        operations.acquire = { request = 'echo {value}', arguments = ['client'] }
        operations.release = { request = 'refuse timeout', arguments = ['client'] }";
    let setup = store("lines", lines);

    let format = TextFormat::of(&Server, &setup.options).unwrap();
    let run = |releaser: &str| {
        let text = format!(
            "call n1 acquire client=a\ncall n2 release client={releaser}\ncall n1 acquire client=b"
        );
        failure(&Server, &format.parse(&text).unwrap(), &setup.options)
    };
    assert_eq!(run("a"), None);
    assert!(run("b").is_some());
}

#[test]
fn the_first_calls_also_have_different_arguments() {
    // Only the replies to two different words are results.
    let lines = "client.indefinite_errors = '^(a a|b b)'
        arguments = { one = ['a', 'b'], other = ['a', 'b'] }
        operations.echo = 'echo {one} {other}'";
    store("lines", lines).start();
}
