//! The commands that draw schedules: `random`, `coverage` and `check-target`.

use super::*;

#[test]
fn random_counts_failures_by_class() {
    let (out, _, exit) = run_line("random --runs=300");
    assert!(
        out.contains("300 executions, ") && out.ends_with(" 0 failures\n"),
        "{out}"
    );
    assert_eq!(exit, Exit::Success);

    let folder = Folder::new();
    let path = folder.path().display();
    let (out, _, exit) = run_line(&format!(
        "random --runs=3000 --choices=40 --inject=bad --out={path}"
    ));
    assert_eq!(exit, Exit::Failure);
    assert_eq!(out.matches("failure: conformance: Bad").count(), 1, "{out}");

    let written = fs::read_dir(folder.path())
        .unwrap()
        .next()
        .unwrap()
        .unwrap()
        .path();
    let (_, _, exit) = run_line(&format!(
        "replay {} --choices=40 --inject=bad",
        written.display()
    ));
    assert_eq!(exit, Exit::Failure, "the written schedule fails again");

    let (out, _, _) = run_line("random --runs=3000 --choices=40 --inject=bad --max-failures=1");
    assert!(out.ends_with(" 1 failures\n"), "{out}");

    let again = out
        .lines()
        .find_map(|line| line.strip_prefix("  replay: modelfuzz random toy "))
        .unwrap();
    let (out, _, exit) = run_line(&format!("random {again}"));
    assert!(
        exit == Exit::Failure && out.contains("1 executions"),
        "{out}"
    );
}

#[test]
fn existing_files_are_not_overwritten() {
    let folder = Folder::new();
    let path = folder.path().display().to_string();
    let line = format!("random --runs=3000 --choices=40 --inject=bad --out={path}");
    assert_eq!(run_line(&line).2, Exit::Failure);
    assert_eq!(
        run_line(&line).2,
        Exit::Failure,
        "files with the same contents are no error"
    );

    let names: Vec<_> = fs::read_dir(folder.path())
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .collect();
    assert_eq!(names.len(), 2, "bytes and text");

    for name in names {
        let own = fs::read(&name).unwrap();
        fs::write(&name, "somebody's").unwrap();
        let (_, err, exit) = run_line(&line);
        assert_eq!(exit, Exit::Usage);
        assert!(err.contains("already exists"), "{err}");
        assert_eq!(fs::read(&name).unwrap(), b"somebody's");
        fs::write(&name, own).unwrap();
    }

    let (_, err, exit) = run_line("random --runs=1 --out=");
    assert!(
        exit == Exit::Usage && err.contains("the name of the folder is empty"),
        "{err}"
    );
}

#[test]
fn seeds_are_reproducible() {
    let folder = Folder::new();
    let names = |run: &str, seed: u64| {
        let path = folder.path().join(run);
        let (_, _, exit) = run_line(&format!(
            "random --seeds={} --runs=20 --seed={seed} --choices=60",
            path.display()
        ));
        assert_eq!(exit, Exit::Success);
        let mut names: Vec<_> = fs::read_dir(path)
            .unwrap()
            .map(|entry| entry.unwrap().file_name())
            .collect();
        names.sort();
        names
    };

    let first = names("a", 1);
    assert_eq!(first.len(), 20);
    assert_eq!(first, names("b", 1));
    assert_ne!(first, names("c", 2));
}

#[test]
fn coverage_of_a_corpus_shows_what_is_missing() {
    let folder = Folder::new();
    let path = folder.path().display();
    let (out, err, exit) = run_line(&format!("coverage {path}"));
    assert_eq!((out.as_str(), exit), ("", Exit::Usage));
    assert_eq!(err, format!("error: the folder {path} has no schedules\n"));

    folder.file("one", &writes(2));
    folder.file("two", &writes(3));
    let (out, err, exit) = run_line(&format!("coverage {path}"));
    assert_eq!((err.as_str(), exit), ("", Exit::Success));
    assert!(
        out.starts_with("# toy: coverage of 2 schedules of the corpus\n\n## Not reached\n"),
        "{out}"
    );
    assert!(
        out.contains("- actions never taken: none\n") && out.contains("| Add | 5 |"),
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

    // The spec of the toy has one node more than the cluster, and the toy supports only writes.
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
        out.contains("PROBLEM events: 2 kinds of events happened\n        Bad(node = n"),
        "{out}"
    );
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
