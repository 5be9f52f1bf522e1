//! The negative controls of searches and of `check-target`.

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
    let project = Project::with_defaults("", &[RESTART, HEALTH, blind]);
    let command = "check-target --runs=20 --max-choices=6";
    project.expect(command, UNKNOWN, "UNKNOWN control/wipe: did not notice");

    project.configure(&[RESTART, HEALTH, blind, "waivers.control = 'a test'"]);
    project.expect(command, PASSED, "waived  control/wipe");
}

#[test]
fn an_api_spec_notices_a_wipe_without_a_restart_check() {
    for (words, code) in [("", PASSED), ("forget", FAILED)] {
        let project = Project::store(words, &[API, "check.stable_calls = ['set', 'get']"]);
        project.expect(
            "check-target --runs=20",
            code,
            "their writes (linearizability)",
        );
    }
}

#[test]
fn a_pass_says_how_much_evidence_it_has() {
    let checks = "check = { api = 'KeyValue', restart = 'crash lose' }";
    let output =
        Project::with_defaults("", &[checks]).full_search(PASSED, "3 of them negative controls");
    assert!(output.contains("; the rarest, `"), "{output}");
}

#[test]
fn a_timestamp_does_not_pass_for_the_effect_of_a_write() {
    let other_keys = "operations.set = 'POST /set/app.{key}/{value}'";
    let project = Project::with_defaults("forget json clock", &[RESTART, other_keys]);
    project.full_search(UNKNOWN, "does not check `control/wipe`");

    // Each job runs the controls, and their parent gives the verdict.
    let jobs = "run --jobs=2 --seed=1 --runs=25 --max-choices=20";
    project.expect(jobs, UNKNOWN, "does not check `control/wipe`");

    project.configure(&[
        RESTART,
        other_keys,
        "waivers = { 'control/wipe' = 'a test', 'effect/set' = 'a test' }",
    ]);
    project.full_search(PASSED, "");
}

#[test]
fn a_node_is_not_compared_with_itself() {
    let read = "operations.get = { request = 'n1 GET /get/{key}', compare = true }";
    let project = Project::with_defaults("replicate stale", &[REPLICAS, read]);
    project.full_search(UNKNOWN, "`control/freeze`");
}

#[test]
fn an_api_spec_must_constrain_a_result() {
    let project = Project::with_defaults("forget", &["check.api = 'Lax.tla'"]);
    project.write(
        "Lax.tla",
        "---- MODULE Lax ----
        VARIABLES last, result
        Init == last = 0 /\\ result = 0
        Set(key, value) == last' = value /\\ UNCHANGED result
        Get(key) == UNCHANGED <<last, result>>
        ====",
    );
    project.full_search(UNKNOWN, "does not check `control/wipe`");
}

#[test]
fn something_must_notice_a_server_that_stops_answering() {
    let project = Project::with_defaults("wedge", &[API, "check.stable_calls = []"]);
    project.full_search(UNKNOWN, "`control/mute`");
}

#[test]
fn a_power_failure_must_follow_a_write_closely() {
    // The write's effect is seconds old when the power fails, because the stable call waits for a timer.
    let checks = "check = { restart = 'crash lose', stable_calls = [] }
        operations.set = { request = 'POST /set/{key}/{value}', weight = 0 }
        bootstrap.async_requests = ['n1 POST /set/key1/1']";
    let project = Project::with_defaults("", &[checks, HEALTH, "waivers.restart = 'a test'"]);
    let output = project.full_search(UNKNOWN, "`control/late-sync`");
    assert!(!output.contains("`control/wipe`"), "{output}");
}

#[test]
fn a_real_failure_in_the_schedule_of_a_control_is_reported() {
    // The search is over before it has crashed the node, but the control crashes it.
    let project = Project::with_defaults("forget", &[API]);
    project.write_schedule("seeds/seed.txt", "call n1 set key=key2; heal");
    for number in 0..5 {
        project.write_schedule(
            &format!("seeds/{number}.txt"),
            &format!("call n1 set key=key2; tick {}", number + 1),
        );
    }
    project.expect("seeds -runs=5", FOUND, "failure: linearizability");
}

#[test]
fn evidence_counts_for_each_value_of_a_setting() {
    let setting = "variables.words = ['safe', 'auth']\ncheck.stable_calls = []";
    let project = Project::with_defaults("", &[RESTART, HEALTH, setting]);

    let output = project.expect(
        "-seed=1 -runs=60 --max-choices=20",
        UNKNOWN,
        "`control/wipe/words=auth`",
    );
    assert!(
        output.contains("`restart/read-after-write/words=auth`"),
        "{output}"
    );
    assert!(!output.contains("words=safe`"), "{output}");
}
