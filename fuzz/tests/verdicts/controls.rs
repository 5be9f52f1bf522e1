//! The negative controls of `check-target`.

use super::*;

#[test]
fn a_sound_setup_notices_every_control() {
    let project = Project::store("replicate", &[REPLICAS, RESTART, TESTS]);
    project.write_test("a/parallel_driver_load", "exit 0");
    project.write_test("a/finally_check", "exit 0");

    let output = project.expect("check-target --runs=6 --max-choices=30", PASSED, "");
    for (control, oracle) in [
        ("wipe", "restart"),
        ("freeze", "replicas"),
        ("mute", "availability"),
        ("fail-test", "test"),
    ] {
        let start = format!("ok      control/{control}: noticed");
        let line = output.lines().find(|line| line.starts_with(&start));
        assert!(
            line.is_some_and(|line| line.ends_with(&format!("({oracle})"))),
            "{output}"
        );
    }
}

#[test]
fn a_missed_control_needs_a_waiver() {
    // Only the control objects, because the obligations of the restart check are waived.
    let blind = "check.ignore = ['.get']\nwaivers.restart = 'a test'";
    let project = Project::store("", &[RESTART, HEALTH, blind]);
    let command = "check-target --runs=20 --max-choices=6";
    project.expect(command, UNKNOWN, "UNKNOWN control/wipe: did not notice");

    project.configure(&[RESTART, HEALTH, blind, "waivers.control = 'a test'"]);
    project.expect(command, PASSED, "waived  control/wipe");
}

#[test]
fn an_api_spec_notices_a_wipe_without_a_restart_check() {
    for (words, code) in [("", PASSED), ("forget", FAILED)] {
        let project = Project::store(words, &[API, "check.stable_calls = ['get']"]);
        project.expect(
            "check-target --runs=20",
            code,
            "their writes (linearizability)",
        );
    }
}
