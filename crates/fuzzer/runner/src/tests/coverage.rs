//! The commands that draw schedules: `coverage` and `check-target`.

use super::*;

#[test]
fn a_seed_reproduces_the_random_schedules() {
    let report = |seed: u64| {
        run_line(&format!(
            "coverage --runs=20 --max-choices=60 --seed={seed}"
        ))
        .0
    };

    assert_eq!(report(1), report(1));
    assert_ne!(report(1), report(2));
}

#[test]
fn coverage_of_a_corpus_shows_what_is_missing() {
    let directory = Directory::new();
    let path = directory.path().display();
    let (out, err, exit) = run_line(&format!("coverage {path}"));
    assert_eq!((out.as_str(), exit), ("", Exit::Usage));
    assert_eq!(err, format!("error: {path} contains no schedules\n"));

    directory.file("one", &writes(2));
    directory.file("two", &writes(3));
    let (out, err, exit) = run_line(&format!("coverage {path}"));
    assert_eq!((err.as_str(), exit), ("", Exit::Success));
    assert!(
        out.starts_with("# toy: coverage of 2 corpus schedules\n\n## Properties\n"),
        "{out}"
    );
    assert!(
        out.contains("took 1 of 1 actions") && out.contains("| Add | 5 |"),
        "{out}"
    );
    assert!(out.contains("| spec states | 4 | 1 | 0.500 |"), "{out}");

    let (out, _, exit) = run_line("coverage --runs=20 --format=json");
    assert!(
        exit == Exit::Success && out.contains("\"executions\": 20"),
        "{out}"
    );
}

#[test]
fn check_target_finds_the_problems_of_the_toy() {
    // There is no other process in a test, so the check fails or differs.
    let (out, err, exit) = run_line("check-target --runs=30");
    assert!(err.is_empty() && exit != Exit::Success, "{out}");

    // The toy spec has one more node than the cluster, and the toy supports only writes.
    assert!(
        out.contains("PROBLEM constants: ")
            && out.contains("the configuration has n4, but the cluster has 3 nodes"),
        "{out}"
    );
    assert!(
        out.contains("PROBLEM choices: ") && out.contains("crash: had no effect in any of "),
        "{out}"
    );
    assert!(
        out.contains("note: no node could crash and restart"),
        "{out}"
    );

    for check in [
        "executions",
        "same system",
        "new system",
        "restart",
        "events",
        "actions",
    ] {
        assert!(
            out.contains(&format!("ok      {check}: ")),
            "{check}: {out}"
        );
    }

    let (out, _, _) = run_line("check-target --runs=30 --inject=bad --nodes=4");
    assert!(
        out.contains("ok      constants: ") && out.contains("FAILURE executions: "),
        "{out}"
    );
    assert!(
        out.contains(
            "run `modelfuzz run toy --inject=bad --nodes=4` to find and minimise a failure\n"
        ),
        "{out}"
    );
}
