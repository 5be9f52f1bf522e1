//! Tests that subcommands accept Quint files and report Quint file names and line numbers.

use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};

use crate::{Directory, expect, has_quint};

const LOCK: &str = r#"module lock {
  import nodes.* from "./lib/nodes"
  var holders: Set[str]

  action init = holders' = Set()
  action acquire(node) = all { holders.size() == 0, holders' = holders.union(Set(node)) }
  action release(node) = all { /* é */ holders.contains(node), holders' = Set() }
  action step = {
    nondet node = NODES.oneOf()
    any { acquire(node), release(node) }
  }

  invariant exclusive = holders.size() <= 1
}"#;

const NODES: &str = r#"module nodes { pure val NODES = Set("n1", "n2", "n3") }"#;

const COUNTER: &str = "module counter {
  var count: int
  var result: int
  action init = all { count' = 0, result' = 0 }
  action increment = all { count' = count + 1, result' = count + 1 }
  action reset = all { count' = 0, result' = result }
  action step = any { increment, reset }
}";

fn with_lock(spec: &str) -> Directory {
    Directory::with(&[("lock.qnt", spec), ("lib/nodes.qnt", NODES)])
}

#[test]
fn check_needs_no_configuration() {
    if !has_quint() {
        return;
    }

    let directory = with_lock(&LOCK.replace("== 0", "<= 1"));
    let output = directory.expect("check lock.qnt", 1, &["exclusive is violated", "(acquire"]);
    assert!(!output.contains("warning"), "{output}");
}

#[test]
fn a_type_error_includes_the_quint_message() {
    if !has_quint() {
        return;
    }

    let directory = with_lock(&LOCK.replace("== 0", "== true"));
    directory.expect(
        "check lock.qnt",
        2,
        &["`quint typecheck` failed", "lock.qnt:6"],
    );
}

#[test]
fn a_rejected_log_reports_the_lines_of_the_quint_file() {
    if !has_quint() {
        return;
    }

    let directory = with_lock(&LOCK.replace('\n', "\r\n"));
    let line = |event, node| format!("{{\"event\": \"{event}\", \"node\": \"{node}\"}}\n");
    let log = line("acquire", "n1") + &line("release", "n2");
    directory.write("bad.log", &log);

    directory.expect(
        "validate lock.qnt bad.log",
        1,
        &["holders.contains(node)", "lock.qnt:7:40"],
    );
}

#[test]
fn a_history_is_checked_against_an_api_spec() {
    if !has_quint() {
        return;
    }

    let call = "{:process 0, :type :invoke, :f :increment}\n\
                {:process 0, :type :ok, :f :increment, :value 1}\n";
    let reset = call.replace("increment", "reset");
    let directory = Directory::with(&[
        ("counter.qnt", COUNTER),
        ("reset.edn", &[call, &reset, call].concat()),
        ("twice.edn", &call.repeat(2)),
    ]);

    let parts = ["reset.edn: accepted", "twice.edn: rejected"];
    directory.expect(
        "validate counter.qnt --history reset.edn twice.edn",
        1,
        &parts,
    );
}

#[test]
fn a_target_keeps_the_translation_and_watches_all_quint_files() {
    if !has_quint() {
        return;
    }

    let directory = with_lock(LOCK);
    directory.write(
        "Cargo.toml",
        "[package]\nname = \"a\"\nedition = \"2024\"\n",
    );
    directory.write("src/lib.rs", "");
    directory.expect(
        "new lock --spec=lock.qnt",
        0,
        &["acquire(node), release(node)"],
    );

    let module = directory.read("tests/lock/spec/mod.rs");
    assert_eq!(module.matches("check_quint").count(), 2, "{module}");
    assert!(module.contains(r#"include_str!("../../../lib/nodes.qnt")"#));

    let translation = directory.read("tests/lock/spec/lock.tla");
    assert!(!translation.contains(directory.path("").to_str().unwrap()));

    // The generated files work without Quint.
    directory.write("bad.log", r#"{"event": "release", "node": "n1"}"#);
    let mut command = directory.command("validate tests/lock/spec/lockFuzz.tla bad.log");
    command.arg("--config=tests/lock/spec/Fuzz.cfg");
    expect(command.env("PATH", ""), 1, &["lock.qnt:7:40"]);
}

#[test]
#[cfg(all(
    feature = "built-in-targets",
    target_os = "linux",
    target_arch = "x86_64"
))]
fn a_cluster_file_names_quint_files() {
    if std::process::Command::new("redis-server")
        .arg("--version")
        .output()
        .is_err()
    {
        return modelfuzz_testkit::skip("redis-server is missing");
    }
    if !has_quint() {
        return;
    }

    // This server loses its counter in a crash.
    let cluster = "
        server.command = ['redis-server', '--port', '{port}', '--save', '', '--logfile', 'log',
                   '--jemalloc-bg-thread', 'no']
        nodes = 1
        client.protocol = 'redis'
        check.api = 'counter.qnt'
        operations.increment = 'INCR a'";
    let directory = Directory::with(&[("cluster.toml", cluster), ("counter.qnt", COUNTER)]);
    directory.write(
        "lost.txt",
        "call n1 increment\ncrash n1 lose\nrestart n1\ncall n1 increment",
    );
    let replay = "replay server lost.txt --cluster=cluster.toml";
    directory.expect(replay, 1, &["result' = count + 1", "counter.qnt:5:"]);

    directory.write("cluster.toml", &cluster.replace("api", "spec"));
    let run = "run server --cluster=cluster.toml -runs=0";
    directory.expect(run, 0, &["no invariant is checked"]);
}

#[test]
fn a_missing_compiler_is_an_error_with_the_tested_version() {
    let mut setup = include_str!("../../.ci/setup").split_whitespace();
    let package = setup.find(|word| word.starts_with("@informalsystems/quint@"));

    let directory = with_lock(LOCK);
    let mut command = directory.command("check lock.qnt");
    expect(
        command.env("PATH", ""),
        2,
        &["npm install", package.unwrap()],
    );
}

#[test]
fn the_name_of_a_quint_file_is_neither_an_option_nor_a_command() {
    let name = "--out=$(id).qnt";
    let script = "#!/bin/sh\nprintf '[%s]' \"$@\" >&2\nexit 1\n";
    let directory = Directory::with(&[(name, LOCK), ("bin/quint", script)]);
    fs::set_permissions(
        directory.path("bin/quint"),
        fs::Permissions::from_mode(0o755),
    )
    .unwrap();

    let mut command = directory.command(&format!("check -- {name}"));
    expect(
        command.env("PATH", directory.path("bin")),
        2,
        &["[parse][/", "/--out=$(id).qnt]"],
    );
}

#[test]
fn a_link_does_not_turn_another_file_into_a_quint_spec() {
    let directory = Directory::with(&[("secret", "hunter2")]);
    symlink("secret", directory.path("m.qnt")).unwrap();

    let output = directory.expect("check m.qnt", 2, &["symbolic link"]);
    assert!(!output.contains("hunter2"));
}

#[test]
fn untranslated_pluscal_is_an_error_with_the_command_that_translates_it() {
    let module = "---- MODULE P ----\n(* --fair algorithm p { { skip } } *)\n====";
    let directory = Directory::with(&[("P.tla", module), ("Own.cfg", "INIT Init NEXT Next")]);
    for command in [
        "check P.tla",
        "check P.tla --config=Own.cfg",
        "new p --spec=P.tla",
    ] {
        directory.expect(command, 2, &["P.tla:2:4", "pcal.trans P.tla"]);
    }

    let translation = "VARIABLE pc\nInit == pc = 0\nNext == pc' = pc\n====";
    directory.write("P.tla", &module.replace("====", translation));
    directory.expect("check P.tla --config=Own.cfg", 0, &[]);
}
