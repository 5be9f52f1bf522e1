//! Runs that find no failure but must not pass, and assertions in C libraries.

use crate::runner::{
    CRASH, DIFFERS, Directory, FAILURE, INDEPENDENT, INTERRUPTED, Output, SUCCESS, UNKNOWN, USAGE,
};
use crate::shared_library::{CONFIG, SPEC, library};

#[track_caller]
fn command(directory: &Directory, arguments: &str, code: i32) -> Output {
    let arguments = format!("{arguments} --library=libsystem.so --no-model --oracles=none");
    directory.run("shared_library", &arguments, code)
}

#[track_caller]
fn run(directory: &Directory, arguments: &str, code: i32) -> Output {
    command(directory, &format!("{arguments} {INDEPENDENT}"), code)
}

#[test]
fn a_run_in_which_no_call_succeeds_has_the_verdict_unknown() {
    for (bug, options, executions) in [
        ("SILENT", "", 20),
        ("SILENT", "--keep-going", 20),
        ("SILENT", "--jobs=2", 40),
        ("SILENT", "--jobs=2 --keep-going", 40),
        ("NO_CALLS", "", 20),
    ] {
        // With some seeds, the search adds an execution for a fault that it has missed.
        let output = run(
            &library(bug),
            &format!("-runs=20 -seed=1 {options}"),
            UNKNOWN,
        );
        output.reports(&format!("modelfuzz: {executions} executions"));
        output.reports("\nunknown: this setup does not check `calls`");
    }
}

#[test]
fn a_shared_library_takes_waivers_on_its_command_line() {
    let arguments = "-runs=20 --library=libsystem.so --no-model --oracles=none --nodes=1";
    let directory = library("SILENT");
    let mut command = directory.command("shared_library", arguments);

    let output = Output::of(command.arg("--waive=calls -- It never replies.")).with_code(SUCCESS);
    output.reports("waived `calls`: It never replies.");
}

#[test]
fn commands_that_do_not_search_have_no_such_verdict() {
    let directory = library("SILENT");
    directory.create_corpus("corpus", 10, 20);
    directory.create("merged");

    for arguments in [
        "-runs=4",
        "-runs=4 --jobs=2",
        "-runs=0 corpus",
        &format!("corpus/{:040}", 1),
        "-merge=1 merged corpus",
    ] {
        let output = run(&directory, arguments, SUCCESS);
        assert!(!output.stderr.contains("unknown:"), "{output:#?}");
    }
}

#[test]
fn a_forked_run_has_the_verdict_of_one_job() {
    let directory = library("SILENT");
    let output = run(&directory, "-fork=1 -runs=20 --max-choices=20", UNKNOWN);
    output.reports("\nunknown: this setup does not check `calls`");

    // A service tests each build with this many runs.
    run(&directory, "-fork=1 -runs=4 --max-choices=20", SUCCESS);
    run(
        &library("NONE"),
        "-fork=1 -runs=200 --max-choices=20",
        SUCCESS,
    );
}

#[test]
fn an_interrupted_run_keeps_its_exit_code() {
    let output = run(&library("INTERRUPTS"), "-runs=1000 -seed=1", INTERRUPTED);
    output.reports("\n0 of ");
    assert!(!output.stderr.contains("unknown:"), "{output:#?}");
}

#[test]
fn a_run_ends_with_the_actions_that_never_happened() {
    let directory = library("NONE");
    directory.write(
        "Any.tla",
        SPEC.replace("Next ==", "Lose == n' = 0\nNext == Lose \\/"),
    );
    directory.write("Any.cfg", CONFIG);

    for jobs in [1, 2] {
        let arguments =
            format!("-runs=20 --jobs={jobs} --library=libsystem.so --spec=Any.tla {INDEPENDENT}");
        let output = directory.run("shared_library", &arguments, SUCCESS);
        output.reports("\nmodelfuzz: actions that never occurred: Lose\n");
    }
}

#[test]
fn c_libraries_support_assertions() {
    let directory = library("ASSERTS");

    let output = run(&directory, "-runs=300 -seed=1 --keep-going", CRASH);
    for part in [
        "the run found 2 bugs",
        "failure: assertion: the list is short",
        "failure: assertion: a drop of the second position",
        "modelfuzz: assertions that never held: \"the length is negative\"\n",
    ] {
        output.reports(part);
    }

    directory.write(
        "pushes",
        "call n1 push key=key1 to=n1 force=TRUE\n".repeat(4),
    );
    let output = command(&directory, "replay pushes", FAILURE);
    output.prints("failure: assertion: the list is short\n  at choice 4 ");
}

#[test]
fn a_flaky_failure_in_a_directory_is_not_an_internal_error() {
    let directory = library("FLAKY");
    directory.create("found");
    directory.write("found/bug.txt", "call n1 0");
    directory.write("once", "");

    command(&directory, "minimize found", DIFFERS).reports("does not fail in the same way");
}

#[test]
fn a_run_names_the_checks_that_its_options_turn_off() {
    let output = Directory::new().micro_raft("-runs=20 -seed=1 --oracles=leader", SUCCESS);
    for check in ["conformance", "liveness"] {
        output.reports(&format!("modelfuzz: `{check}` was not checked"));
    }
}

#[test]
fn a_node_that_dies_in_a_control_is_not_blamed() {
    let directory = Directory::new();
    for command in [
        "-runs=10",
        "-runs=40",
        "run --runs=40",
        "check-target --runs=10",
    ] {
        directory.canary(&format!("{command} --inject=wipe-panic"), SUCCESS);

        for bug in ["wipe-abort", "wipe-exit"] {
            let output = directory.canary(&format!("{command} --inject={bug}"), USAGE);
            output.reports("waive `control/wipe`");
        }
    }

    let output = directory.canary("-runs=40 -timeout=2 --inject=wipe-hang", USAGE);
    output.reports("waive `control/wipe`");
}
