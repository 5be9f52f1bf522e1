//! Tests for the reports that a test writes beside its stored failures.

#![allow(clippy::unwrap_used, reason = "a test panics when it fails")]

use std::fs;
use std::path::{Path, PathBuf};
use std::thread;

use modelfuzz::Simulation;
use tempfile::tempdir;

use crate::files;
use crate::slow_tests::Counter;

/// Returns a simulation whose long stable phase fails, unless the system is fixed.
fn simulation(is_fixed: bool) -> Simulation<Counter> {
    Simulation::new("counter", |_| Counter(0))
        .max_choices(10)
        .stable_rounds(30)
        .after_healing("the system is fixed", move |_| is_fixed)
}

/// Runs a failing test, and returns its output and the path of its HTML report.
fn fail(simulation: &Simulation<Counter>, directory: &Path) -> (String, PathBuf) {
    let test = modelfuzz::test(simulation).failures(directory);
    let text = test.try_run().unwrap_err().to_string();

    let mut lines = text.lines();
    let path = lines.find_map(|line| line.strip_prefix("HTML report: "));
    let path = PathBuf::from(path.unwrap_or_else(|| panic!("no report: {text}")));
    (text, path)
}

fn pass(directory: &Path) {
    let simulation = simulation(true);
    let test = modelfuzz::test(&simulation).failures(directory);
    test.runs(0).try_run().unwrap();
}

#[test]
fn each_run_replaces_the_previous_report() {
    let directory = tempdir().unwrap();
    let reports = directory.path().join("reports");
    let gitignore = reports.join(".gitignore");

    // Each stable phase has a different length, and thus a different report.
    for rounds in [30, 31, 32] {
        let (_, page) = fail(&simulation(false).stable_rounds(rounds), directory.path());
        let mut others = files(&reports);
        let original = others.remove(1);
        assert!(
            original.to_string_lossy().contains(".from-"),
            "{original:?}"
        );
        assert_eq!(others, [gitignore.clone(), page]);
    }
    assert_eq!(files(&directory).len(), 1);
    assert!(fs::read_to_string(&gitignore).unwrap().ends_with("\n*\n"));

    pass(directory.path());
    assert_eq!(files(&reports).len(), 2, "only the original schedule stays");
}

#[test]
fn a_test_leaves_the_users_files_alone() {
    let directory = tempdir().unwrap();
    let (_, page) = fail(&simulation(false), directory.path());

    let copy = page.with_extension("old.html");
    fs::copy(&page, &copy).unwrap();
    let edited = [page.with_file_name(".gitignore"), page];
    for path in &edited {
        fs::write(path, "mine").unwrap();
    }

    let simulation = simulation(false);
    let test = modelfuzz::test(&simulation).failures(directory.path());
    let text = test.try_run().unwrap_err().to_string();
    assert!(text.contains("could not write the HTML report"), "{text}");
    assert!(!text.contains("see the HTML report"), "{text}");

    assert!(copy.exists());
    for path in &edited {
        assert_eq!(fs::read_to_string(path).unwrap(), "mine");
    }
}

#[test]
fn a_test_leaves_the_reports_of_other_tests_alone() {
    let directory = tempdir().unwrap();
    let path = directory.path().to_owned();

    // One name is a prefix of the other.
    let name = format!("{}::other", thread::current().name().unwrap());
    let other = thread::Builder::new().name(name);
    let other = other.spawn(move || fail(&simulation(false), &path).1);
    let page = other.unwrap().join().unwrap();

    pass(directory.path());
    assert!(page.exists());
}

#[test]
fn no_report_recommends_a_command_line_option() {
    // A safety failure shows a part of the stable phase, and a liveness failure none of it.
    let late = simulation(false).invariant("counts are low", |cluster| {
        cluster.running().all(|node| node.0 < 20)
    });

    for (simulation, part) in [
        (simulation(false), "; see the HTML report\n"),
        (late, " more choices)\n"),
    ] {
        let directory = tempdir().unwrap();
        let (text, page) = fail(&simulation, directory.path());
        let page = fs::read_to_string(page).unwrap();

        assert!(text.contains(part), "{text}");
        assert!(page.contains(" more choices)"), "{page}");
        assert!(!(text + &page).contains("--format"));
    }
}
