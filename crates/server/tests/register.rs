//! Runs small servers in C as they are, under schedules.

#![allow(clippy::unwrap_used, reason = "tests panic to fail")]

use std::path::{Path, PathBuf};
use std::process::Command;

use modelfuzz_adapter::cluster::{Applied, System};
use modelfuzz_adapter::schedule::Schedule;
use modelfuzz_adapter::{Options, Target};
use modelfuzz_server::Server;

/// Compiles `register.c`, and writes a cluster file with these lines and its command.
fn cluster(name: &str, lines: &str) -> PathBuf {
    cluster_of(
        "register",
        "'{port}', '{port.n1}', '{port.n2}', '{port.n3}'",
        name,
        lines,
    )
}

/// Compiles a server, and writes a cluster file with these lines and its command.
fn cluster_of(server: &str, arguments: &str, name: &str, lines: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
    std::fs::create_dir_all(&folder).unwrap();
    let program = folder.join(server);
    let source = Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("tests")
        .join(server)
        .with_extension("c");
    assert!(
        Command::new("cc")
            .arg("-rdynamic")
            .arg(source)
            .arg("-o")
            .arg(program)
            .status()
            .unwrap()
            .success()
    );
    let file = folder.join("cluster.toml");
    let command = format!("command = ['{{here}}/{server}', {arguments}]");
    let clients = "[requests]\nset = 'SET {value}'\nget = 'GET'";
    std::fs::write(
        &file,
        format!("{command}\nprotocol = 'lines'\n{lines}\n{clients}\n"),
    )
    .unwrap();
    file
}

fn options(file: &Path) -> Options {
    let mut options = Server.defaults();
    options
        .extra
        .insert("cluster".to_owned(), file.display().to_string());
    options
}

/// Applies a schedule and returns its events.
fn events(system: &mut dyn System, schedule: &str) -> Vec<String> {
    let mut trace = Vec::new();
    system.reset(&mut trace);
    for choice in schedule.parse::<Schedule>().unwrap().0 {
        assert_ne!(
            system.apply(choice, &mut trace),
            Applied::Skipped,
            "{choice}"
        );
    }
    trace.iter().map(ToString::to_string).collect()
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
    let mut system = Server.system(&options(&cluster("writes", ""))).unwrap();
    let found = events(&mut *system, "write n1\nread n2\ndeliver n1->n2 8\nread n2");
    assert_eq!(
        results(&found),
        ["call = 2, result = 0", "call = 3, result = 1"]
    );
    let again = events(&mut *system, "write n1\nread n2\ndeliver n1->n2 8\nread n2");
    assert_eq!(again, found);
}

#[test]
fn a_crash_can_lose_writes_that_are_not_synced() {
    let mut system = Server.system(&options(&cluster("crashes", ""))).unwrap();
    for (crash, register) in [("keep", 1), ("lose", 0)] {
        let found = events(
            &mut *system,
            &format!(
                "write n1\ndeliver n1->n2 8\ncrash n2 {crash}\nrestart n2\nread n2\ncrash n1 {crash}\nrestart n1\nread n1"
            ),
        );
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
    let mut system = Server
        .system(&options(&cluster_of(
            "store",
            "'{port}'",
            "disks",
            "nodes = 1",
        )))
        .unwrap();
    let restart = "crash n1 keep\nrestart n1\nread n1";
    for (schedule, value) in [
        ("write n1 2", 2),
        ("write n1\ndisk n1 fails\nwrite n1", 1),
        ("write n1\ndisk n1 fails\nwrite n1 2", 3),
        ("write n1\ndisk n1 full\nwrite n1 2", 1),
        (
            "write n1\ndisk n1 full\ncrash n1 keep\nrestart n1\nwrite n1",
            1,
        ),
        ("disk n1 full\nwrite n1\nheal\nwrite n1", 2),
        ("disk n1 fails\nheal\nwrite n1", 1),
    ] {
        let found = events(&mut *system, &format!("{schedule}\n{restart}"));
        let result = results(&found)
            .last()
            .unwrap()
            .rsplit(' ')
            .next()
            .unwrap()
            .to_owned();
        assert_eq!(result, value.to_string(), "{schedule}");
        assert_eq!(
            events(&mut *system, &format!("{schedule}\n{restart}")),
            found,
            "{schedule}"
        );
    }
}

#[test]
fn a_server_may_end_if_its_disk_fails() {
    let mut system = Server
        .system(&options(&cluster_of(
            "store",
            "'{port}'",
            "gives_up",
            "nodes = 1",
        )))
        .unwrap();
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
        "disk n1 full\ncrash n1 keep\nrestart n1\nheal\nrestart n1\nread n1",
    );
    assert_eq!(results(&found), ["call = 1, result = 0"]);
}

#[test]
fn threads_can_run_late() {
    let mut system = Server
        .system(&options(&cluster_of(
            "store",
            "'{port}'",
            "threads",
            "nodes = 1",
        )))
        .unwrap();
    let mut read = |schedule: &str| {
        events(&mut *system, schedule)
            .last()
            .unwrap()
            .rsplit(' ')
            .next()
            .unwrap()
            .to_owned()
    };
    assert_eq!(read("write n1\nread n1"), "1)");
    assert_eq!(read("write n1\nlate n1 1\nwrite n1\nread n1"), "1)");
    assert_eq!(
        read("write n1\nlate n1 1\nwrite n1\nread n1\nread n1"),
        "2)"
    );
    assert_eq!(
        read("write n1\nlate n1 2\nwrite n1\nread n1\nread n1"),
        "1)"
    );
    assert_eq!(read("late n1 8\nwrite n1\ntick n1 1\nread n1"), "1)");
}

#[test]
fn a_server_that_ends_is_a_failure_with_its_last_words() {
    let file = cluster("ends", "");
    let text = std::fs::read_to_string(&file)
        .unwrap()
        .replace("'GET'", "'DIE'");
    std::fs::write(&file, text).unwrap();
    let mut system = Server.system(&options(&file)).unwrap();
    events(&mut *system, "read n3");
    let message = system.check().unwrap_err().to_string();
    let first = message.lines().next().unwrap();
    assert!(
        first.starts_with("a server was killed by signal 6 (SIGABRT): Assertion `"),
        "{message}"
    );
    assert!(
        first.contains("asked to die") && message.contains("the output of n3:"),
        "{message}"
    );
    events(&mut *system, "write n1");
    assert_eq!(system.check(), Ok(()));
}

#[test]
fn lines_of_the_output_are_events_of_a_spec() {
    let file = cluster("spec", "spec = 'Register.tla'");
    let module = "---- MODULE Register ----\nCONSTANT Node\nVARIABLE value\nInit == value = 0\nStart(i, v) == value' = v\n\
                  Put(i, v) == value' = v\nNext == FALSE\n====";
    std::fs::write(file.with_file_name("Register.tla"), module).unwrap();
    std::fs::write(
        file.with_file_name("Register.cfg"),
        "INIT Init NEXT Next CONSTANT Node = {n1, n2, n3}",
    )
    .unwrap();
    let options = options(&file);
    assert_eq!(Server.spec(&options).unwrap().root, "Register.tla");
    let mut system = Server.system(&options).unwrap();
    let found = events(&mut *system, "write n1\ndeliver n1->n2 8");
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
fn write_spec(file: &Path, actions: &str, patterns: &str) {
    let module = format!(
        "---- MODULE Steps ----\nCONSTANT Node\nVARIABLE x\nInit == x = 0\n{actions}\nNext == FALSE\n===="
    );
    std::fs::write(file.with_file_name("Steps.tla"), module).unwrap();
    std::fs::write(
        file.with_file_name("Steps.cfg"),
        "INIT Init NEXT Next CONSTANT Node = {n1, n2, n3}",
    )
    .unwrap();
    std::fs::write(
        file.with_file_name("log.toml"),
        format!("[patterns]\n{patterns}\n[types]\nj = 'node'\n"),
    )
    .unwrap();
}

#[test]
fn messages_between_servers_are_events_of_a_spec() {
    let file = cluster(
        "messages",
        "spec = 'Steps.tla'\nlog_format = 'log.toml'\nmessages = 'lines'",
    );
    let patterns = r"
        Send = '^send n\d+->(?<j>n\d+) PUT (?<v>\d+)$'
        Receive = '^deliver (?<j>n\d+)->n\d+ PUT (?<v>\d+)$'";
    write_spec(
        &file,
        "Send(i, j, v) == x' = v\nReceive(i, j, v) == x' = v",
        patterns,
    );
    let mut system = Server.system(&options(&file)).unwrap();
    let found = events(&mut *system, "write n1\ndeliver n1->n2 8");
    assert_eq!(
        found.last_chunk().unwrap(),
        &[
            "Send(i = n1, j = n2, v = 1)",
            "Receive(i = n2, j = n1, v = 1)"
        ]
    );
}

#[test]
fn the_state_that_a_probe_reads_is_an_event_of_a_spec() {
    let lines = "nodes = 1\nspec = 'Steps.tla'\nlog_format = 'log.toml'\nprobes = ['probe.so']";
    let file = cluster_of("store", "'{port}'", "probes", lines);
    write_spec(
        &file,
        "Change(i, v) == x' = v",
        r"Change = '^newest=(?<v>\d+)'",
    );
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/probe.c");
    let library = file.with_file_name("probe.so");
    let compiled = Command::new("cc")
        .args(["-shared", "-fPIC", "-o"])
        .args([&library, &source])
        .status();
    assert!(compiled.unwrap().success());
    let mut system = Server.system(&options(&file)).unwrap();
    let mut found = events(
        &mut *system,
        "write n1\nread n1\nwrite n1\ncrash n1 keep\nrestart n1",
    );
    found.retain(|event| event.starts_with("Change"));
    assert_eq!(
        found,
        [0, 1, 3, 3].map(|value| format!("Change(i = n1, v = {value})"))
    );
}

#[test]
fn errors_of_a_cluster_file_name_the_file_or_the_program() {
    let error = |lines: &str| {
        let file = Path::new(env!("CARGO_TARGET_TMPDIR")).join("wrong.toml");
        std::fs::write(&file, lines).unwrap();
        Server.system(&options(&file)).err().unwrap().to_string()
    };
    for (lines, expected) in [
        (
            "command = ['no-such-server']",
            "could not start `no-such-server`",
        ),
        ("command = ['false']", "a server exited with code 1"),
        ("comand = []", "wrong.toml: "),
        (
            "command = ['python3', '-c', 'import socket as s; s.socket(s.AF_INET, s.SOCK_DGRAM).bind((\"127.0.0.1\", 9))']",
            "something that modelfuzz does not simulate: datagrams",
        ),
    ] {
        let message = error(lines);
        assert!(message.contains(expected), "{lines}: {message}");
    }
    let missing = Server.system(&Server.defaults()).err().unwrap().to_string();
    assert!(
        missing.starts_with("missing option `--cluster=FILE`"),
        "{missing}"
    );
}

#[test]
fn a_script_repeats_a_schedule_with_real_processes() {
    let file = cluster("script", "settle = 0");
    let schedule: Schedule = "write n1 1\nread n2\ncrash n3 keep\nheal".parse().unwrap();
    let script = file.with_file_name("script.py");
    std::fs::write(&script, Server.script(&options(&file), &schedule).unwrap()).unwrap();
    let output = Command::new("python3")
        .arg(&script)
        .arg(file.with_file_name("servers"))
        .output()
        .unwrap();
    let text = String::from_utf8(output.stdout).unwrap();
    let expected = [
        "write n1 1\n    ok\nread n2\n    1\ncrash n3 keep\nheal (this script cannot do that)\n",
        "n1: runs;",
        "n3: ended by itself with code -9;",
    ];
    assert!(
        expected.iter().all(|part| text.contains(part)),
        "{text}\n{}",
        String::from_utf8_lossy(&output.stderr)
    );
}
