//! The `shared_library` target, which runs systems in shared libraries: a correct library, and
//! libraries with bugs.

use std::process::Command;

use crate::runner::{
    CRASH, DIFFERS, Directory, FAILURE, INDEPENDENT, Output, RANDOM, SUCCESS, TIMEOUT, USAGE,
    repository,
};

/// The bugs in `shared_library.c`. Each is a macro defined as its index.
const BUGS: &str = "NONE VERSION NO_SCHEMA SCHEMA CREATE ABORT SEGFAULT LOOP DEADLOCK APPLY \
                    JUNK CUT NAME OTHER_NODE DEEP NULL_WORDS CHECK EXIT TO_NOBODY TO_ITSELF \
                    DIGEST FLAKY SILENT INTERRUPTS DECLARATION CALLS WRONG_NAME WRONG_KIND DROP_ABORTS \
                    DROP_KILLS NO_CALLS USES_SIGNALS ASSERTS SLOW_DISK";

pub const SPEC: &str = "---- MODULE Any ----
EXTENDS Naturals
CONSTANTS n1, n2, n3
VARIABLE n
Init == n = 0
Write(v) == n' = v
Crash(i, kept) == UNCHANGED n
Next == Write(n + 1)
====";

pub const CONFIG: &str = "CONSTANTS n1 = n1 n2 = n2 n3 = n3\nINIT Init\nNEXT Next\n";

/// Compiles a library into `libsystem.so` in a directory.
pub fn compile(directory: &Directory, source: &str, macros: &[String]) {
    let mut command = Command::new("cc");
    command.args([
        "-shared",
        "-fPIC",
        "-pthread",
        "-O1",
        "-Wall",
        "-Wextra",
        "-Werror",
        "-o",
        "libsystem.so",
        "-I",
    ]);
    command
        .arg(repository("sdk/c"))
        .arg(repository(source))
        .args(macros)
        .current_dir(directory.path());
    Output::of(&mut command).with_code(0);
}

/// Creates a directory with a library that has a bug.
pub fn library(bug: &str) -> Directory {
    let directory = Directory::new();
    compile_with_bug(&directory, bug);
    directory
}

fn compile_with_bug(directory: &Directory, bug: &str) {
    let mut macros: Vec<String> = BUGS
        .split(' ')
        .enumerate()
        .map(|(index, name)| format!("-D{name}={index}"))
        .collect();
    macros.push(format!("-DBUG={bug}"));
    compile(directory, "fuzz/tests/targets/shared_library.c", &macros);
}

/// Runs a command on a library with a bug.
#[track_caller]
fn run(bug: &str, arguments: &str, code: i32) -> (Directory, Output) {
    let directory = library(bug);
    directory.write("Any.tla", SPEC);
    directory.write("Any.cfg", CONFIG);

    let output = directory.run(
        "shared_library",
        &format!("{arguments} --library=libsystem.so --spec=Any.tla"),
        code,
    );
    (directory, output)
}

#[test]
fn a_correct_library_passes_and_its_injected_bug_is_found() {
    let directory = Directory::new();
    compile(&directory, "targets/examples/c_register/register.c", &[]);
    for file in ["Register.tla", "Fuzz.cfg"] {
        std::fs::copy(
            repository("targets/examples/c_register").join(file),
            directory.path().join(file),
        )
        .unwrap();
    }

    let run = |arguments: &str, code: i32| {
        let options = "--library=libsystem.so --spec=Register.tla --config=Fuzz.cfg";
        directory.run("shared_library", &format!("{arguments} {options}"), code)
    };

    run(&format!("{RANDOM} -runs=100 --oracles=all"), SUCCESS);
    run("check-target --runs=10 --unused=tick", SUCCESS);

    let bug = "--options=bug=stale_ack_counted";
    let output = run(&format!("-runs=100000 -seed=1 -verbosity=0 {bug}"), CRASH);
    assert!(output.failure().starts_with("conformance: "), "{output:#?}");

    let file = directory.schedule(".", "crash-");
    run(&format!("replay {file} {bug}"), FAILURE);
    run(&format!("replay {file}"), DIFFERS).prints("no failure in");

    // The text file records the options, but only the command line may set them.
    run(&format!("replay {file}.txt"), USAGE).reports(bug);
    run(&format!("replay {file}.txt {bug}"), FAILURE);
}

#[test]
fn libraries_that_cannot_be_used_are_rejected() {
    for (bug, message) in [
        (
            "VERSION",
            "the library uses version 2 of sdk/c/modelfuzz.h, but modelfuzz needs \
             version 1",
        ),
        ("NO_SCHEMA", "mf_schema returned NULL"),
        (
            "SCHEMA",
            "invalid line 2 of mf_schema `evnt Read`: expected `event NAME FIELD ...`",
        ),
        (
            "DECLARATION",
            "mf_schema: invalid declaration `operation get key=keys`",
        ),
        ("CREATE", "out of licences"),
    ] {
        run(bug, "-runs=50", USAGE).1.reports(message);
    }
}

#[test]
fn errors_name_the_option() {
    let directory = Directory::new();
    compile(&directory, "targets/examples/c_register/register.c", &[]);
    directory.write("text.so", "no library");

    for (options, message) in [
        ("", "missing option `--library=FILE`"),
        ("--library=none.so", "--library=none.so: ./none.so: "),
        ("--library=text.so", "--library=text.so: ./text.so: "),
        (
            "--library=libsystem.so --spec=none.tla",
            "none.tla: No such file",
        ),
        (
            "--library=libsystem.so --unused=ticks",
            "invalid value `ticks` for `--unused`: expected any of deliver, ",
        ),
        (
            "--library=libsystem.so --options=bug",
            "invalid option `bug` in `--options`: expected key=value",
        ),
    ] {
        directory
            .run("shared_library", &format!("-runs=1 {options}"), USAGE)
            .reports(message);
    }
}

#[test]
fn bugs_of_a_library_are_failures() {
    let invalid = "check: invalid output from the library: ";
    for (bug, signature) in [
        ("APPLY", "check: assertion failed".to_owned()),
        ("CHECK", "check: a < b".to_owned()),
        ("JUNK", format!("{invalid}unknown record kind 99")),
        (
            "CUT",
            format!("{invalid}a record has 7 words, but only 0 are left"),
        ),
        (
            "NAME",
            format!("{invalid}unknown name 5: the schema has 3 lines, starting at 0"),
        ),
        (
            "OTHER_NODE",
            format!("{invalid}a step on n1 wrote a record for n2"),
        ),
        (
            "DEEP",
            format!("{invalid}a value is nested more than 64 levels deep, in field v of Write"),
        ),
        (
            "TO_NOBODY",
            format!("{invalid}n1 sends a message to n10: expected another node from n1 to n3"),
        ),
        (
            "TO_ITSELF",
            format!("{invalid}n1 sends a message to n1: expected another node from n1 to n3"),
        ),
        (
            "NULL_WORDS",
            format!("{invalid}4 words at an invalid address"),
        ),
    ] {
        assert_eq!(
            run(bug, &format!("{RANDOM} -runs=50"), CRASH).1.failure(),
            signature
        );
    }

    run("NONE", &format!("{RANDOM} -runs=50 {INDEPENDENT}"), SUCCESS);
}

#[test]
fn fuzzing_keeps_inputs_that_crash_or_hang() {
    for (bug, prefix, code) in [
        ("ABORT", "crash-", CRASH),
        ("SEGFAULT", "crash-", CRASH),
        ("LOOP", "timeout-", TIMEOUT),
    ] {
        // On a busy machine, reporting a crash can take longer than a second.
        let flag = if code == TIMEOUT { "-timeout=1" } else { "" };
        let (directory, _) = run(
            bug,
            &format!("-runs=100000 -seed=1 -verbosity=0 {flag}"),
            code,
        );

        let file = directory.schedule(".", prefix);
        directory.run(
            "shared_library",
            &format!("{flag} --library=libsystem.so --spec=Any.tla {file}"),
            code,
        );
    }
}

/// libFuzzer's handler deadlocks if the system holds a lock that it needs. That is usually the
/// allocator's lock, but a test can hold the lock of standard error reliably.
#[test]
#[ignore = "slow"]
fn a_timeout_that_libfuzzer_cannot_report() {
    let (directory, output) = run("DEADLOCK", "-runs=100000 -seed=1 -timeout=1", TIMEOUT);
    output.reports("libFuzzer could not write the input to a file");

    compile_with_bug(&directory, "NONE");
    let arguments = "-runs=100 -seed=1 --library=libsystem.so --spec=Any.tla";
    directory
        .run("shared_library", arguments, SUCCESS)
        .reports("the input may be the cause: killed-");
}

#[test]
fn commands_report_that_the_system_ended_the_process() {
    for command in ["coverage --runs=20", "check-target --runs=20"] {
        run("EXIT", command, FAILURE)
            .1
            .reports("the system terminated the process");
        let (_, output) = run("ABORT", command, FAILURE);
        output.reports("SIGABRT");
        output.reports("the system terminated the process");
    }
}

#[test]
fn minimize_keeps_the_message_of_the_library() {
    let (directory, _) = run("CHECK", &format!("{RANDOM} -runs=50"), CRASH);

    let file = directory.schedule(".", "crash-");
    let options = "--library=libsystem.so --spec=Any.tla --out=small";
    let output = directory.run(
        "shared_library",
        &format!("minimize {file} {options}"),
        SUCCESS,
    );

    assert_eq!(output.failure(), "check: a < b");
    assert!(
        directory.text("small.txt").contains("check: a < b"),
        "{}",
        directory.text("small.txt")
    );
}

#[test]
fn check_target_reports_failures_and_changed_digests() {
    let (_, output) = run("CHECK", "check-target --runs=5", FAILURE);
    output.prints(
        "FAILURE executions: 5 of 5 schedules ended in a failure\n        \
         for example, check: a < b\n",
    );

    run("DIGEST", "check-target --runs=5", DIFFERS)
        .1
        .prints("system hash 1\n");
}

#[test]
fn a_library_can_report_its_state_instead_of_events() {
    let directory = Directory::new();
    compile(&directory, "docs/examples/c/store.c", &[]);
    let spec = include_str!("../../../docs/examples/c/Versions.tla");
    directory.write("Versions.tla", spec);
    directory.write(
        "Versions.cfg",
        include_str!("../../../docs/examples/c/Versions.cfg"),
    );

    let run = |arguments: &str, code: i32| {
        let options = "--library=libsystem.so --spec=Versions.tla --message-variable=msgs";
        directory.run(
            "shared_library",
            &format!("{RANDOM} {arguments} {options}"),
            code,
        )
    };
    run("-runs=100", SUCCESS);
    run("-runs=1000 --options=copies=any", CRASH).reports("Copy needs m > version[i]");

    directory.write("Versions.tla", spec.replace("{version'[Primary]}", "{0}"));
    run("-runs=100", CRASH).reports("a message that the spec does not");
}
