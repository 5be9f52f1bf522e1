//! Every kind of failure must be found, reported and saved, and `minimize` must accept its input.

use crate::runner::{CRASH, Directory, FAILING_SCHEDULE, FAILURE, SUCCESS, TIMEOUT, bytes};

/// Finds an injected bug and runs the input again, with the bug and without it.
fn find(bug: &str, message: &str) -> (Directory, String, String) {
    let directory = Directory::new();
    let (output, file) = directory.find(bug);
    output.reports(message);

    // On a busy machine, reporting any other failure can take longer than a second.
    let (flag, code) = match bug {
        "hang" => ("-timeout=1", TIMEOUT),
        _ => ("", CRASH),
    };
    directory.canary(&format!("--inject={bug} {flag} {file}"), code);
    directory.canary(&file, SUCCESS);
    (directory, file, output.stderr)
}

/// Finds an injected bug, and checks that the report and `replay` describe the same failure.
fn find_and_replay(bug: &str, signature: &str, reason: &str) {
    let (directory, file, report) = find(bug, reason);
    for line in [
        format!("failure: {signature}"),
        format!("modelfuzz replay canary {file} --inject={bug}\n"),
        format!("modelfuzz minimize canary {file} --inject={bug}\n"),
    ] {
        assert!(report.contains(&line), "the report lacks {line}:\n{report}");
    }

    let output = directory.canary(&format!("replay {file} --inject={bug}"), FAILURE);
    assert!(output.failure().starts_with(signature), "{output:#?}");

    let choice = |text: &str| {
        let line = text.lines().find(|line| line.contains("at choice"));
        line.unwrap().to_owned()
    };
    assert_eq!(choice(&output.stdout), choice(&report));
}

#[test]
fn violation() {
    find_and_replay("forbidden", "conformance: Copy", "up[i]");
}

#[test]
fn panic() {
    find_and_replay(
        "panic",
        "crash: panic at injected_bugs.rs:",
        "an injected panic",
    );
}

#[test]
fn panic_that_the_system_catches() {
    find_and_replay(
        "caught-panic",
        "crash: panic at injected_bugs.rs:",
        "an injected panic",
    );
}

#[test]
fn panic_in_another_thread() {
    find_and_replay(
        "thread-panic",
        "crash: panic at injected_bugs.rs:",
        "an injected panic",
    );
}

#[test]
fn segmentation_fault() {
    find("segfault", "modelfuzz: SIGSEGV");
}

#[test]
fn segmentation_fault_in_another_thread() {
    find("thread-segfault", "modelfuzz: SIGSEGV");
}

#[test]
fn stack_overflow() {
    find("stack-overflow", "modelfuzz: SIGSEGV");
}

#[test]
#[ignore = "daily"]
fn endless_loop() {
    find("hang", "libFuzzer: timeout");
}

#[test]
fn exit() {
    find("exit", "fuzz target exited");
}

/// The injected bugs that crash, and the signatures of the failures.
const CRASHES: [(&str, &str); 5] = [
    ("segfault", "crash: signal 11 (SIGSEGV)"),
    ("thread-segfault", "crash: signal 11 (SIGSEGV)"),
    ("stack-overflow", "crash: stack overflow"),
    ("exit", "crash: the process exited with code 0"),
    ("panic", "crash: panic at injected_bugs.rs:"),
];

/// Creates a directory with the schedule, and returns options with an injected bug and a time limit.
fn failing_schedule(bug: &str) -> (Directory, String) {
    let directory = Directory::new();
    directory.create("found");
    directory.write("found/file", bytes(FAILING_SCHEDULE));

    // An execution may take a second if other tests run at the same time.
    let timeout = if bug == "hang" { 2 } else { 30 };
    (directory, format!("--inject={bug} --timeout={timeout}"))
}

#[test]
fn inputs_that_crash_can_be_minimised() {
    for (bug, signature) in CRASHES {
        check_minimize(bug, signature);
    }
}

#[test]
#[ignore = "daily"]
fn minimize_groups_inputs_that_crash() {
    for (bug, signature) in CRASHES {
        check_directory(bug, signature);
    }
}

#[test]
#[ignore = "slow"]
fn inputs_that_hang_can_be_minimised_and_grouped() {
    let signature = "crash: the execution timed out";
    check_minimize("hang", signature);
    check_directory("hang", signature);
}

/// Triggers the bug `forbidden`. Without the sixth timeout, it triggers the fatal bug first.
pub const HIDES_A_FATAL_BUG: &str = "timeout n1\n\
                                 timeout n1\n\
                                 timeout n1\n\
                                 timeout n1\n\
                                 timeout n2\n\
                                 timeout n2\n\
                                 timeout n2\n\
                                 timeout n2\n\
                                 timeout n2\n\
                                 timeout n1\n\
                                 timeout n1\n\
                                 timeout n3\n\
                                 crash n3 lose\n\
                                 deliver n3->n2 1\n";

#[test]
fn a_system_that_reads_standard_input_does_not_wait_for_the_minimiser() {
    let directory = Directory::new();
    directory.write("file", bytes(FAILING_SCHEDULE));

    let command = "minimize file --inject=input-exit --timeout=20 --runs=3";
    let output = directory.canary(command, SUCCESS);
    assert!(output.failure().contains("exit"), "{output:#?}");
}

#[test]
fn minimize_survives_a_smaller_schedule_that_crashes() {
    check_hidden_bug("minimize", "hidden-segfault", 30);
    check_hidden_bug("minimise", "hidden-exit", 30);
}

#[test]
#[ignore = "slow"]
fn minimize_survives_a_smaller_schedule_that_hangs() {
    check_hidden_bug("minimize", "hidden-hang", 2);
}

fn check_hidden_bug(spelling: &str, bug: &str, timeout: u32) {
    let directory = Directory::new();
    directory.create("found");
    directory.write("found/file", bytes(HIDES_A_FATAL_BUG));
    let options = format!("--inject={bug} --timeout={timeout} --runs=60");

    let command = format!("{spelling} found/file --out=small {options}");
    let output = directory.canary(&command, SUCCESS);
    output.reports("a smaller schedule crashes or hangs");
    assert!(output.failure().starts_with("conformance"), "{output:#?}");
    output.prints("from 14 to 8 choices");

    let output = directory.canary(&format!("minimize found {options}"), FAILURE);
    output.prints("; 8 choices;");
}

fn check_minimize(bug: &str, signature: &str) {
    let (directory, options) = failing_schedule(bug);

    let output = directory.canary(
        &format!("minimize found/file --out=small {options}"),
        SUCCESS,
    );
    assert!(output.failure().starts_with(signature), "{output:#?}");
    output.prints("from 10 to 6 choices");

    let text = directory.text("small.txt");
    assert!(
        text.contains(&format!("# options --inject={bug}\n")),
        "{text}"
    );
    assert!(text.contains(signature), "{text}");
}

fn check_directory(bug: &str, signature: &str) {
    let (directory, options) = failing_schedule(bug);

    // The command must continue past the input that kills the process.
    directory.write("found/a", []);
    directory.write("found/z", []);
    std::fs::copy(
        directory.path().join("found/file"),
        directory.path().join("found/other"),
    )
    .unwrap();

    let output = directory.canary(&format!("minimize found --out=out {options}"), FAILURE);
    output.prints(signature);
    output.prints("6 choices; 2 files");
    output.prints("1 bug; 2 files did not fail");
    assert_eq!(
        directory.files("out").len(),
        2,
        "{:?}",
        directory.files("out")
    );

    // The text files of schedules are not counted.
    directory
        .canary(&format!("minimize out --runs=1 {options}"), FAILURE)
        .prints("6 choices; 1 file");
}
