//! Runs simulations without writing to the checkout.

use std::fs;

use modelfuzz::{Simulation, Summary, TestError};

fn search<T>(simulation: &Simulation<T>, runs: u64) -> Result<Summary, TestError> {
    let directory = tempfile::tempdir().unwrap();
    let test = modelfuzz::test(simulation).failures(directory.path());
    test.runs(runs).try_run()
}

#[track_caller]
pub fn assert_passes<T>(simulation: &Simulation<T>, runs: u64) {
    match search(simulation, runs) {
        Ok(summary) => println!("{summary}"),
        Err(error) => panic!("{error}"),
    }
}

/// Replays hand-written schedules. An impossible choice is an error, so each of them takes effect.
#[track_caller]
pub fn assert_schedules_pass<T>(simulation: &Simulation<T>, schedules: &[String]) {
    let directory = tempfile::tempdir().unwrap();
    for (index, schedule) in schedules.iter().enumerate() {
        fs::write(directory.path().join(format!("{index}.txt")), schedule).unwrap();
    }

    let test = modelfuzz::test(simulation).failures(directory.path());
    match test.runs(0).try_run() {
        Ok(summary) => assert_eq!(summary.replayed, schedules.len()),
        Err(error) => panic!("{error}"),
    }
}

/// Like `expect_failure`, but also minimises the failure, and looks for a detail in its report.
#[track_caller]
pub fn assert_fails_with<T>(simulation: &Simulation<T>, runs: u64, expected: &str, detail: &str) {
    match search(simulation, runs) {
        Err(TestError::Failure {
            signature,
            explanation,
            ..
        }) => {
            assert!(signature.contains(expected), "{explanation}");
            assert!(explanation.contains(detail), "{explanation}");
        }
        Err(other) => panic!("expected a failure: {other}"),
        Ok(summary) => panic!("expected a failure, but the test passed:\n{summary}"),
    }
}

#[track_caller]
pub fn assert_setup_error<T>(simulation: &Simulation<T>, expected: &str) {
    match search(simulation, 20) {
        Err(TestError::Setup(error)) => assert!(error.contains(expected), "{error}"),
        Err(other) => panic!("expected a setup error: {other}"),
        Ok(summary) => panic!("expected a setup error, but the test passed:\n{summary}"),
    }
}
