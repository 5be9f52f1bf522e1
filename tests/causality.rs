//! `modelfuzz causality` finds the choices that trigger five planted bugs.

#![cfg(test)]
#![cfg(all(feature = "built-in-targets", target_os = "linux"))]
#![cfg(all(target_arch = "x86_64", target_env = "gnu"))]

use std::fs;
use std::process::Command;

use serde_json::Value;
use tempfile::TempDir;

const SERVERS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/servers");

/// Each bug with a failing schedule, in which a star marks the responsible choice.
const BUGS: [(&str, &str); 5] = [
    (
        "no_sync",
        "call n1 read; call n1 write; tick n1; *crash n1 lose; tick n1; restart n1; tick n1; \
         call n1 compact; call n1 read",
    ),
    (
        "bad_compaction",
        "call n1 read; call n1 write; tick n1; *call n1 compact; call n1 read; tick n1; \
         crash n1 keep; restart n1; call n1 read",
    ),
    (
        "ignored_error",
        "call n1 write; tick n1; call n1 read; *disk n1 fails; call n1 write; call n1 read; tick n1; \
         crash n1 keep; restart n1; call n1 read",
    ),
    (
        "wall_clock",
        "call n1 read; call n1 write; tick n1; *clock-jump n1 -8; tick n1; tick n1; \
         call n1 compact; tick n1; call n1 read",
    ),
    (
        "leak",
        "call n1 write; call n1 read; tick n1; *call n1 compact; tick n1; call n1 read; \
         call n1 write; call n1 read; call n1 write; tick n1; call n1 write",
    ),
];

/// Returns a directory with the server and its cluster file.
fn prepare() -> TempDir {
    let directory = tempfile::tempdir().unwrap();
    let cluster = directory.path().join("cluster.toml");
    fs::copy(format!("{SERVERS}/late_symptoms.toml"), cluster).unwrap();

    let mut cc = Command::new("cc");
    cc.args([&format!("{SERVERS}/late_symptoms.c"), "-o", "late_symptoms"]);
    assert!(cc.current_dir(&directory).status().unwrap().success());
    directory
}

fn causality(directory: &TempDir, bug: &str, schedule: &str, options: &str, code: i32) -> String {
    let choices = schedule.replace("; ", "\n").replace('*', "");
    fs::write(directory.path().join("schedule"), choices).unwrap();

    let line =
        format!("causality server schedule --cluster=cluster.toml --set=bug={bug} {options}");
    let output = Command::new(env!("CARGO_BIN_EXE_modelfuzz"))
        .args(line.split_whitespace())
        .current_dir(directory)
        .output()
        .unwrap();

    assert_eq!(output.status.code(), Some(code), "{output:?}");
    String::from_utf8(if code == 0 {
        output.stdout
    } else {
        output.stderr
    })
    .unwrap()
}

#[test]
fn the_rate_rises_at_the_responsible_choice() {
    check_responsible_choices(&BUGS[..1]);
}

#[test]
#[ignore = "slow"]
fn the_rate_rises_at_the_responsible_choice_of_each_bug() {
    check_responsible_choices(&BUGS);
}

fn check_responsible_choices(bugs: &[(&str, &str)]) {
    let directory = prepare();

    for (bug, schedule) in bugs {
        let text = causality(&directory, bug, schedule, "--format=json --runs=60", 0);
        let analysis: Value = serde_json::from_str(&text).unwrap();

        // The step that exposes the damage may count as well.
        let index = schedule.split("; ").position(|it| it.starts_with('*'));
        let found = analysis["responsible_choices"].as_array().unwrap();
        assert!(
            found.contains(&(index.unwrap() + 1).into()),
            "{bug}: {text}"
        );
        assert!(found.len() <= 3, "{bug}: {text}");
    }
}

#[test]
fn the_result_shows_what_the_server_printed_at_that_moment() {
    let bug = "leak";
    let schedule = "call n1 compact; call n1 write; call n1 write; call n1 write";
    let directory = prepare();

    let text = causality(&directory, bug, schedule, "--runs=60", 0);
    let expected = "\n  1. call n1 compact\n       n1 | compacting\n";
    assert!(text.contains(expected), "{text}");

    let page = causality(&directory, bug, schedule, "--format=html --runs=60", 0);
    let expected = "<details open><summary>1. call n1 compact</summary><pre>n1 | compacting</pre>";
    assert!(page.contains(expected) && page.contains("<svg"), "{page}");
}

#[test]
fn a_passing_schedule_is_an_error() {
    let error = causality(&prepare(), "none", BUGS[0].1, "", 2);
    assert!(error.contains("does not fail"), "{error}");
}
