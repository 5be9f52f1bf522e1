//! `replay --once` and `--break-at`.

use std::fs::File;
use std::process::Command;

use crate::runner::{
    Directory, FAILING_SCHEDULE, FAILURE, Output, SUCCESS, UNKNOWN, USAGE, binary,
};

fn directory() -> Directory {
    let directory = Directory::new();
    directory.write("schedule.txt", FAILING_SCHEDULE);
    directory
}

#[test]
fn the_systems_output_appears_once_under_its_choice() {
    let directory = directory();
    let log = File::create(directory.path().join("log")).unwrap();
    let mut command = directory.command("canary", "replay schedule.txt --inject=print --once");
    command.stdout(log.try_clone().unwrap()).stderr(log);
    Output::of(&mut command).with_code(SUCCESS);

    let log = directory.text("log");
    let printed = "   9. timeout n1\nprinted to stdout\nprinted to stderr\n";
    assert!(log.contains(printed), "{log}");

    // The system prints in the last two choices.
    assert_eq!(log.matches("printed to stdout").count(), 2, "{log}");
}

#[test]
fn one_execution_does_not_show_that_a_failure_is_fixed() {
    let directory = directory();
    directory.canary(
        "minimize schedule.txt --inject=panic --out=short.txt --runs=1",
        SUCCESS,
    );
    let output = directory.canary("replay short.txt --once", FAILURE);
    assert!(output.failure().starts_with("crash: "));

    let output = directory.canary("replay short.txt --once --inject=print", UNKNOWN);
    output.reports("replay without --once");
}

#[test]
fn a_debugger_stops_before_the_choice() {
    let directory = directory();
    let replay = "replay schedule.txt --inject=print --break-at=9";
    directory.canary(replay, USAGE).reports("needs a debugger");

    if Command::new("gdb").arg("--version").output().is_err() {
        return modelfuzz_testkit::skip("gdb is not installed");
    }
    let mut gdb = Command::new("gdb");
    gdb.args([
        "-nx",
        "-batch",
        "-readnever",
        "-ex",
        "run",
        "-ex",
        "continue",
        "--args",
    ])
    .arg(binary("canary"))
    .args(replay.split(' '))
    .current_dir(directory.path());

    let output = Output::of(&mut gdb);
    let (before, after) = output.stdout.split_once("SIGTRAP").expect(&output.stderr);
    assert!(
        before.contains("   9. ") && !before.contains("printed to"),
        "{before}"
    );
    assert!(
        after.contains("printed to") && after.contains("no failure"),
        "{after}"
    );
}
