//! `minimize DIR`: groups stored failures by bug.

use crate::runner::{Directory, FAILING_SCHEDULE, FAILURE, SUCCESS, USAGE};

const COMMAND: &str = "minimize found --inject=panic";

fn with_failures() -> Directory {
    let directory = Directory::new();
    directory.create("found");
    directory.write("found/passes", "heal");
    directory.write("found/short", FAILING_SCHEDULE);
    directory.write(
        "found/long",
        format!("partition {{n1}}\nheal\n{FAILING_SCHEDULE}"),
    );
    directory
}

#[test]
fn each_bug_is_listed_once() {
    let directory = with_failures();
    directory.canary("minimize found", SUCCESS);

    let output = directory.canary(COMMAND, FAILURE);
    output.prints("an injected panic\n  needs crash; 6 choices; 2 files\n    ");
    output.prints("  replay: modelfuzz replay canary found/short --inject=panic\n");
    output.prints("\n1 bug; 1 file did not fail with these options\n");
}

#[test]
fn the_results_overwrite_no_file() {
    let directory = with_failures();
    let command = format!("{COMMAND} --out=out --runs=20");

    // Files with the same contents are no error.
    directory.canary(&command, FAILURE);
    directory.canary(&command, FAILURE);

    let names = directory.files("out");
    assert_eq!(names.len(), 2, "bytes and text");

    for path in names.iter().map(|name| format!("out/{name}")) {
        directory.write(&path, "somebody's");
        directory.canary(&command, USAGE).reports("already exists");
        assert_eq!(directory.text(&path), "somebody's");
        std::fs::remove_file(directory.path().join(path)).unwrap();
    }

    directory
        .canary(&format!("{COMMAND} --out="), USAGE)
        .reports("the directory name is empty");
}
