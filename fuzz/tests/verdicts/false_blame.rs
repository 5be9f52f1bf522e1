//! Correct servers with unusual habits, and mistakes in a cluster file that look like bugs.

use super::*;

#[test]
fn a_key_need_not_be_overwritten() {
    let project = Project::with_defaults("create-once", &[API]);
    project.replay("call n1 set key=key1", PASSED, "");
    project.full_search(PASSED, "");

    // A healthy node never gives this error.
    let project = Project::with_defaults("create-once wedge", &[API]);
    project.replay(
        "call n1 set key=key1; crash n1 keep",
        FAILED,
        "no call of set succeeds",
    );
}

#[test]
fn another_node_may_lead_after_the_restart_check() {
    let schedule = format!("{WRITE}; tick 8");
    for (words, code, part) in [
        ("", PASSED, ""),
        ("forget", FAILED, "get changes after a restart"),
    ] {
        let mut project = Project::store("replicate leader-reads", &[RESTART, "nodes = 2"]);
        project.words = words;
        project.replay(&schedule, code, part);
    }
}

#[test]
fn a_misspelt_filter_with_a_default_is_no_data_loss() {
    let read = |field| {
        format!(
            "operations.get = {{ request = 'GET /get/{{key}}', result = '.{field} // null', compare = true }}"
        )
    };

    let project = Project::with_defaults("json", &[API, &read("value")]);
    project.replay(WRITE, PASSED, "");

    project.configure(&[API, &read("vaule")]);
    project.replay(WRITE, INVALID, "`.vaule` finds nothing in the replies");
}

#[test]
fn a_failure_of_the_empty_schedule_points_at_the_cluster_file() {
    let hint = "suspect the cluster file first";
    let other_keys = "operations.set = 'POST /set/app.{key}/{value}'";
    Project::with_defaults("", &[API, other_keys]).full_search(FOUND, hint);

    let output = Project::with_defaults("forget", &[API]).replay(LOST_WRITE, FAILED, "");
    assert!(!output.contains(hint), "{output}");
}
