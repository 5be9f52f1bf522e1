//! Tests choices, events and cluster file errors.

use modelfuzz_core::Target;
use modelfuzz_server::Server;

use crate::{Setup, assert_contains, events, write_and_read};

/// Returns three nodes of `register.c`, with more lines in the cluster file.
pub(crate) fn register(lines: &str) -> Setup {
    let ports = "'{port}', '{port.n1}', '{port.n2}', '{port.n3}'";
    cluster_of("register", ports, lines)
}

/// Returns one node of `store.c`, with more lines in the cluster file.
pub(crate) fn store(lines: &str) -> Setup {
    cluster_of("store", "'{port}'", &format!("nodes = 1\n{lines}"))
}

fn cluster_of(server: &str, arguments: &str, lines: &str) -> Setup {
    let setup = Setup::new();
    setup.compile(server, &["-rdynamic"]);

    let command = format!("server.command = ['{{here}}/{server}', {arguments}]");
    let operations = write_and_read("SET {value}", "GET");
    setup.write(
        "cluster.toml",
        format!("{command}\nclient.protocol = 'lines'\n{operations}\n{lines}\n"),
    );
    setup
}

/// Returns the last number that a client received.
fn last_result(events: &[String]) -> u64 {
    let (_, number) = results(events).last().unwrap().rsplit_once(' ').unwrap();
    number.parse().unwrap()
}

/// Returns the results that clients received.
fn results(events: &[String]) -> Vec<&str> {
    events
        .iter()
        .filter_map(|event| event.strip_prefix("observe Returned(")?.strip_suffix(")"))
        .collect()
}

#[test]
fn the_schedule_decides_when_a_write_arrives() {
    let mut system = register("").start();
    let found = events(
        &mut *system,
        "call n1 write\ncall n2 read\ndeliver n1->n2 8\ncall n2 read",
    );
    assert_eq!(
        results(&found),
        ["call = 2, result = 0", "call = 3, result = 1"]
    );

    let again = events(
        &mut *system,
        "call n1 write\ncall n2 read\ndeliver n1->n2 8\ncall n2 read",
    );
    assert_eq!(again, found);
}

#[test]
fn a_call_with_a_count_is_made_that_many_times() {
    let mut system = cluster_of("register", "'{port}'", "nodes = 1").start();

    let found = events(&mut *system, "call n1 write x3\ncall n1 read");

    assert_eq!(results(&found).last(), Some(&"call = 4, result = 3"));
}

#[test]
fn schedules_can_name_every_node_of_a_large_cluster() {
    // n17 is 16 away from n1, so the two would be confused if a node had only three or four bits.
    let ports = "'{port}', '{port.n17}'";
    let mut system = cluster_of("register", ports, "nodes = 20").start();

    for (choices, expected) in [
        ("deliver n1->n17 8", 1),
        ("partition {n20}\ntick", 1),
        ("partition {n17}\ntick", 0),
    ] {
        let schedule = format!("call n1 write\n{choices}\ncall n17 read");
        assert_eq!(
            last_result(&events(&mut *system, &schedule)),
            expected,
            "{schedule}"
        );
    }
}

#[test]
fn a_crash_can_lose_writes_that_are_not_synced() {
    let mut system = register("").start();

    for (crash, register) in [("keep", 1), ("lose", 0)] {
        let schedule = format!(
            "call n1 write\ndeliver n1->n2 8\n\
             crash n2 {crash}\nrestart n2\ncall n2 read\n\
             crash n1 {crash}\nrestart n1\ncall n1 read"
        );
        let found = events(&mut *system, &schedule);
        assert_eq!(
            results(&found),
            [
                &format!("call = 2, result = {register}"),
                "call = 3, result = 1"
            ],
            "{crash}"
        );
    }
}

#[test]
fn a_disk_can_fail_once_or_be_full_until_the_cluster_heals() {
    let mut system = store("").start();
    let restart = "crash n1 keep\nrestart n1\ncall n1 read";

    for (schedule, value) in [
        ("call n1 write\ncall n1 write", 2),
        ("call n1 write\ndisk n1 fails\ncall n1 write", 1),
        (
            "call n1 write\ndisk n1 fails\ncall n1 write\ncall n1 write",
            3,
        ),
        (
            "call n1 write\ndisk n1 full\ncall n1 write\ncall n1 write",
            1,
        ),
        (
            "call n1 write\ndisk n1 full\ncrash n1 keep\nrestart n1\ncall n1 write",
            1,
        ),
        ("disk n1 full\ncall n1 write\nheal\ncall n1 write", 2),
        ("disk n1 fails\nheal\ncall n1 write", 1),
    ] {
        let found = events(&mut *system, &format!("{schedule}\n{restart}"));
        assert_eq!(last_result(&found), value, "{schedule}");
        assert_eq!(
            events(&mut *system, &format!("{schedule}\n{restart}")),
            found,
            "{schedule}"
        );
    }
}

#[test]
fn a_server_may_exit_if_its_disk_fails() {
    let mut system = store("").start();
    let found = events(&mut *system, "disk n1 full\ncrash n1 keep\nrestart n1");
    assert_eq!(
        found,
        [
            "Crash(i = n1, kept = TRUE)",
            "Restart(i = n1)",
            "Crash(i = n1, kept = TRUE)"
        ]
    );
    assert_eq!(system.check(), Ok(()));

    let found = events(
        &mut *system,
        "disk n1 full\ncrash n1 keep\nrestart n1\nheal\nrestart n1\ncall n1 read",
    );
    assert_eq!(results(&found), ["call = 1, result = 0"]);
}

#[test]
fn threads_can_run_late() {
    let mut system = store("").start();

    for (schedule, value) in [
        ("call n1 write\ncall n1 read", 1),
        (
            "call n1 write\ndelay-threads n1 1\ncall n1 write\ncall n1 read",
            1,
        ),
        (
            "call n1 write\ndelay-threads n1 1\ncall n1 write\ncall n1 read\ncall n1 read",
            2,
        ),
        (
            "call n1 write\ndelay-threads n1 2\ncall n1 write\ncall n1 read\ncall n1 read",
            1,
        ),
        (
            "delay-threads n1 8\ncall n1 write\ntick n1 1\ncall n1 read",
            1,
        ),
    ] {
        let found = events(&mut *system, schedule);
        assert_eq!(last_result(&found), value, "{schedule}");
    }
}

#[test]
fn a_server_that_exits_is_a_failure_with_its_output() {
    let setup = register("");
    let text = std::fs::read_to_string(setup.path("cluster.toml")).unwrap();
    setup.write("cluster.toml", text.replace("'GET'", "'DIE'"));
    let mut system = setup.start();

    events(&mut *system, "call n3 read");
    assert_eq!(system.setup_error(), None);
    let message = system.check().unwrap_err().to_string();
    let first = message.lines().next().unwrap();
    assert!(
        first.starts_with("a server was killed by signal 6 (SIGABRT): Assertion `"),
        "{message}"
    );
    assert!(
        first.contains("asked to die") && message.contains("output from n3:"),
        "{message}"
    );

    events(&mut *system, "call n1 write");
    assert_eq!(system.check(), Ok(()));
}

#[test]
fn lines_of_the_output_are_events_of_a_spec() {
    let setup = register("check.spec = 'Steps.tla'");
    write_spec(&setup, "Start(i, v) == x' = v\nPut(i, v) == x' = v", "");
    assert_eq!(Server.spec(&setup.options).unwrap().root, "Steps.tla");
    let mut system = setup.start();

    let found = events(&mut *system, "call n1 write\ndeliver n1->n2 8");
    assert_eq!(
        found
            .iter()
            .filter(|event| event.starts_with("Start"))
            .count(),
        3
    );
    assert_eq!(found.last().unwrap(), "Put(i = n2, v = 1)");
}

/// Writes a spec, and the patterns of the lines that are its events.
pub(crate) fn write_spec(setup: &Setup, actions: &str, patterns: &str) {
    let module = format!(
        "---- MODULE Steps ----\nCONSTANT Node\nVARIABLE x\n\
         Init == x = 0\n{actions}\nNext == FALSE\n===="
    );
    setup.write("Steps.tla", module);
    setup.write(
        "Steps.cfg",
        "INIT Init NEXT Next CONSTANT Node = {n1, n2, n3}",
    );
    setup.write(
        "log.toml",
        format!("[patterns]\n{patterns}\n[types]\nj = 'node'\n"),
    );
}

#[test]
fn the_default_spec_has_the_nodes_of_the_cluster_file() {
    let setup = Setup::new();
    setup.write("cluster.toml", "server.command = ['true']\nnodes = 4");

    let spec = Server.spec(&setup.options).unwrap();
    let (_, config) = spec.files.last().unwrap();
    assert_contains(config, "{n1, n2, n3, n4}");
}

#[test]
fn errors_of_a_cluster_file_name_the_file_or_the_program() {
    let setup = Setup::new();

    for (lines, expected) in [
        (
            "server.command = ['no-such-server']",
            "could not start `no-such-server`",
        ),
        ("server.command = ['false']", "a server exited with code 1"),
        ("comand = []", "cluster.toml:1: "),
        (
            "server.command = ['x']\nroles.a.command = []",
            "`roles.a.command`: expected a program",
        ),
        (
            "server.command = ['x']\nnodes = 0",
            "`nodes`: invalid value 0",
        ),
        (
            "server.command = ['x']\nbootstrap.async_requests = ['n4 GET']",
            "the cluster has 3 nodes",
        ),
    ] {
        setup.write("cluster.toml", lines);
        assert_contains(&setup.start_error(), expected);
    }

    let missing = Server.system(&Server.defaults()).err().unwrap();
    assert_contains(&missing.to_string(), "missing option `--cluster=FILE`");
}
