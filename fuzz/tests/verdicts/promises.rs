//! Each enabled fault happens, each node comes back from it, and each promise in a cluster file is tested.

use super::*;

#[test]
fn a_server_that_never_listens_again_fails() {
    let lines = ["nodes = 3"];
    let project = Project::with_defaults("replicate", &lines);
    project.replay("crash n3 keep", PASSED, "");

    project.build("locked");
    project.replay("crash n3 keep", FAILED, "n3 has not opened its port again");

    project.configure(&[&lines[..], &["waivers.'availability/n3' = 'a standby'"]].concat());
    project.replay("crash n3 keep", PASSED, "");
}

#[test]
fn without_a_stable_phase_such_a_server_still_prevents_a_pass() {
    let project = Project::store("locked", &[]);
    project.search("heal", UNKNOWN, "`fault/crash/n1`");
}

#[test]
fn a_short_search_causes_the_crash_that_it_has_missed() {
    let project = Project::store("", &[]);
    let search = "-seed=1 -runs=5 --max-choices=4 --disable=client";
    project.expect(search, PASSED, "");

    project.build("fragile");
    for seed in 1..=4 {
        project.expect(&format!("{search} -seed={seed}"), FOUND, "exited");
    }
}

#[test]
fn tolerating_a_minority_needs_a_stable_call() {
    let project = Project::store("replicate", &[REPLICAS, "check.tolerates_minority = true"]);
    project.search(WRITE, INVALID, "waive `minority`");
}

#[test]
fn a_schedule_cannot_ask_for_more_nodes_than_the_cluster_file_has() {
    let schedule = "# modelfuzz schedule, format 1; # nodes 5; crash n5 keep";
    Project::store("", &[API]).replay(schedule, INVALID, "asks for 5 nodes");
}

#[test]
fn a_failure_with_the_checks_of_an_earlier_version_says_so() {
    let mut project = Project::store("", &[RESTART]);
    project.words = "forget";
    project.record(WRITE, "");
    project.words = "";

    let text = fs::read_to_string(project.path("stored/bug.txt")).unwrap();
    project.write("stored/bug.txt", &text.replace("cluster-file=", "restart="));
    project.revisit("", UNKNOWN, "an earlier version of modelfuzz");
}
