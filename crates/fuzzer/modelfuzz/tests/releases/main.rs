//! Each release's example project still builds and passes, and the files that it stored keep their meaning.
//!
//! The files in a release's directory were written by that release. Never change or regenerate them.

#![allow(clippy::unwrap_used, reason = "a test panics when it fails")]

#[path = "ebe0db6b/project.rs"]
mod project;

use std::fs;
use std::path::{Path, PathBuf};

use modelfuzz::{Schedule, Summary, TestError};
use modelfuzz_core::Target;
use modelfuzz_testkit::failure;

const SIGNATURE: &str = "conformance: version differs from the spec after a message";

fn stored(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("tests/releases/ebe0db6b")
        .join(name)
}

fn test_with_stored_failure(has_bug: bool, runs: u64) -> Result<Summary, TestError> {
    let directory = tempfile::tempdir().unwrap();
    fs::copy(stored("failure.txt"), directory.path().join("failure.txt")).unwrap();

    let simulation = project::simulation(has_bug);
    modelfuzz::test(&simulation)
        .failures(directory.path())
        .runs(runs)
        .try_run()
}

#[test]
fn the_stored_failure_fails_until_its_bug_is_fixed() {
    let error = test_with_stored_failure(true, 0).unwrap_err();
    assert!(
        matches!(&error, TestError::Failure { signature, .. } if signature == SIGNATURE),
        "{error}"
    );

    let summary = test_with_stored_failure(false, 100).unwrap();
    assert_eq!(summary.fixed.len(), 1, "{summary}");
}

#[test]
fn the_binary_schedule_has_the_same_choices_and_the_same_failure() {
    let schedule = Schedule::from_bytes(&fs::read(stored("crash")).unwrap(), usize::MAX);
    assert_eq!(
        Ok(&schedule),
        fs::read_to_string(stored("crash.txt"))
            .unwrap()
            .parse()
            .as_ref()
    );

    for (has_bug, expected) in [(true, Some(SIGNATURE)), (false, None)] {
        let simulation = project::simulation(has_bug);
        let signature = failure(&simulation, &schedule, &simulation.defaults());
        assert_eq!(signature.as_deref(), expected);
    }
}
