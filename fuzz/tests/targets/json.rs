//! `--format=json`: standard output is one object, however a command ends.

use serde_json::{Value, json};

use crate::runner::{CRASH, Directory, FAILING_SCHEDULE, FAILURE, Output, SUCCESS, UNKNOWN, USAGE};

#[track_caller]
fn object(output: &Output, verdict: &str) -> Value {
    let object: Value =
        serde_json::from_str(&output.stdout).unwrap_or_else(|_| panic!("{output:#?}"));
    assert_eq!(object["verdict"], verdict, "{object:#}");
    assert_eq!(object["exit_code"], json!(output.code));
    object
}

#[test]
fn every_command_gives_the_input_and_the_guard_of_a_rejected_event() {
    let directory = Directory::new();
    let run = |command: &str, code| {
        let output = directory.canary(&format!("{command} --inject=forbidden --format=json"), code);
        let failure = object(&output, "failure")["failures"][0].clone();

        let action = failure["action"].as_str().unwrap();
        let guard = failure["guard"]["text"].as_str().unwrap();
        assert_eq!(
            failure["signature"],
            format!("conformance: {action} needs {guard}")
        );
        assert!(failure["input"].as_str().unwrap().starts_with(action));
        assert!(
            failure["guard"]["place"]
                .as_str()
                .unwrap()
                .contains(".tla:")
        );
        assert_ne!(failure["guard"]["values"], json!({}));
        assert_ne!(failure["schedule"], json!([]));
        failure
    };

    let found = run("run --seed=1 --runs=5000", CRASH);
    let file = found["file"].as_str().unwrap();
    for (command, code) in [
        ("replay", FAILURE),
        ("replay --once", FAILURE),
        ("minimize", SUCCESS),
    ] {
        assert_eq!(
            run(&format!("{command} {file}"), code)["guard"],
            found["guard"]
        );
    }
}

#[test]
fn the_systems_own_output_stays_out_of_the_object() {
    let directory = Directory::new();
    directory.write("schedule.txt", FAILING_SCHEDULE);

    let output = directory.canary("replay schedule.txt --inject=print --format json", SUCCESS);
    assert_eq!(object(&output, "ok")["failures"], json!([]));
    output.reports("printed to stdout");
}

#[test]
fn errors_crashes_and_unknown_verdicts_have_a_message() {
    let directory = Directory::new();
    directory.write("schedule.txt", FAILING_SCHEDULE);

    for (command, code, verdict, message) in [
        ("replay missing", USAGE, "error", "missing"),
        ("check-target --rnus=1", USAGE, "error", "--rnus"),
        ("run -fork=2", USAGE, "error", "-fork"),
        (
            "run --inject=mute --runs=30",
            UNKNOWN,
            "unknown",
            "unknown: ",
        ),
        (
            "replay schedule.txt --inject=segfault",
            FAILURE,
            "failure",
            "terminated",
        ),
    ] {
        let output = directory.canary(&format!("{command} --format=json"), code);
        let object = object(&output, verdict);
        assert!(
            object["message"].as_str().unwrap().contains(message),
            "{object:#}"
        );
    }
}

#[test]
fn a_minimiser_that_starts_over_still_prints_the_object() {
    let directory = Directory::new();
    directory.write("schedule.txt", crate::failures::HIDES_A_FATAL_BUG);

    let command = "minimize schedule.txt --inject=hidden-segfault --runs=60 --format=json";
    let output = directory.canary(command, SUCCESS);
    output.reports("starts over");
    assert_eq!(object(&output, "failure")["failures"][0]["action"], "Copy");
}

#[test]
fn check_target_announces_each_difference_and_keeps_its_files_together() {
    let directory = Directory::new();
    let command = "check-target --inject=unchecked_task --depth=1 --nodes=4 --runs=10 --seed=2 --max-choices=16 --format=json";
    let output = directory.run("last_task", command, FAILURE);

    let object = object(&output, "failure");
    assert_eq!(object["checks"][0]["name"], "differences");
    assert_eq!(object["checks"][0]["result"], "failure");

    let signature = object["failures"][0]["signature"].as_str().unwrap();
    let (early, _) = output.stderr.split_once("FAILURE differences").unwrap();
    assert_eq!(
        early.matches(&format!("found   {signature}\n")).count(),
        1,
        "{early}"
    );

    let file = object["failures"][0]["file"].as_str().unwrap();
    assert!(file.starts_with("fuzz/artifacts/last_task/") && directory.has(file));
    assert_eq!(directory.files("."), ["fuzz"]);
}
