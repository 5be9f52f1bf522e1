//! Mistakes in a cluster file that would otherwise hide a bug.

use super::*;

#[test]
fn a_write_must_change_a_compared_answer() {
    let delete = "operations.delete = 'POST /delete/{key}'";
    Project::with_defaults("", &[RESTART, delete]).full_search(PASSED, "");

    let misspelt = delete.replace("{key}", "${key}");
    Project::with_defaults("", &[RESTART, &misspelt]).full_search(UNKNOWN, "`effect/delete`");

    let grouped = "operations.delete = { request = 'POST /delete/${key}', group = 'keys' }";
    Project::with_defaults("", &[RESTART, grouped]).full_search(UNKNOWN, "`effect/delete`");

    let grouped = grouped.replace('$', "");
    Project::with_defaults("", &[RESTART, &grouped]).full_search(PASSED, "");
}

#[test]
fn an_effect_can_be_waived_before_there_is_a_comparison() {
    let lines = "operations.delete = 'POST /delete/${key}'\nwaivers.'effect/delete' = 'a test'";
    Project::with_defaults("", &[RESTART, lines]).full_search(PASSED, "waived `effect/delete`");

    let lines = lines.replace('$', "");
    let output = Project::with_defaults("", &[API, &lines]).full_search(PASSED, "waived");
    assert!(!output.contains("matches no obligation"), "{output}");
}

#[test]
fn each_compared_read_must_change() {
    let read =
        "operations.other = { request = 'GET /get/key1', result = '.vaule? // 0', compare = true }";
    Project::with_defaults("", &[RESTART, read]).full_search(UNKNOWN, "`effect/other`");
}

#[test]
fn a_replaced_read_must_say_whether_it_is_compared() {
    let project = Project::store("", &[RESTART, "operations.get = 'GET /get/{key}'"]);
    project.replay(WRITE, INVALID, "repeat `compare = true`");
}

#[test]
fn a_compared_read_needs_a_comparison() {
    let read = "operations.health = { request = 'GET /health', check = false, compare = true }";
    Project::with_defaults("", &[API, read]).full_search(UNKNOWN, "`results/health`");
}

#[test]
fn a_node_may_not_refuse_for_ever_what_all_healthy_nodes_serve() {
    let lines = "nodes = 3\nclient.definite_errors = '^(409|503)'\ncheck.stable_calls = ['get']";
    let project = Project::store("replicate wedge", &[lines, COMPACT]);
    project.replay("crash n3 keep", FAILED, "a node does not serve get");

    // The operation might have removed the node.
    project.replay("call n1 compact; crash n3 keep", PASSED, "");

    project.configure(&[lines, "waivers.'availability/n3' = 'a test'"]);
    project.replay("crash n3 keep", PASSED, "");
}

#[test]
fn an_outage_is_no_expected_error() {
    let set = "operations.set = { request = 'POST /set/{key}/{value}', expected_errors = '^503' }";
    let project = Project::with_defaults("wedge-writes", &[RESTART, set]);
    project.replay("crash n1 keep", INVALID, "remove it from `expected_errors`");
}

/// Declares a `set` whose errors with these statuses are results.
fn set_expecting(statuses: &str) -> String {
    format!(
        "operations.set = {{ request = 'POST /set/{{key}}/{{value}}', expected_errors = '^({statuses})' }}"
    )
}

#[test]
fn an_expected_error_may_not_last_for_ever_after_a_fault() {
    let set = set_expecting("500");
    let project = Project::with_defaults("fail-writes", &[RESTART, &set]);
    project.replay(WRITE, PASSED, "");
    project.replay("crash n1 keep", UNKNOWN, "a new cluster does not give: 500");
    project.full_search(UNKNOWN, "`expected-error/set`");

    project.configure(&[
        RESTART,
        &set,
        "waivers.'expected-error/set' = 'It is full.'",
    ]);
    project.replay("crash n1 keep", PASSED, "");
}

#[test]
fn not_found_may_be_the_outage_of_a_write() {
    let project = Project::with_defaults("lose-bucket", &[RESTART, &set_expecting("404")]);
    project.replay("crash n1 keep", UNKNOWN, "a new cluster does not give: 404");
}

#[test]
fn the_expected_errors_of_followers_do_not_stand_in_for_a_leader() {
    let lines = ["nodes = 3\ncheck.replicas = true", &set_expecting("409")];
    Project::with_defaults("replicate", &lines).replay("crash n1 keep", PASSED, "");

    let project = Project::with_defaults("replicate step-down", &lines);
    project.replay("crash n1 keep", UNKNOWN, "`expected-error/set`");
}

#[test]
fn an_expected_error_counts_if_a_healthy_cluster_gives_it_too() {
    let set = set_expecting("409|500");
    let write_and_crash = format!("{WRITE}; crash n1 keep");

    for words in ["create-once", "read-only"] {
        Project::with_defaults(words, &[RESTART, &set]).replay(&write_and_crash, PASSED, "");
    }

    let project = Project::with_defaults("create-once fail-writes", &[RESTART, &set]);
    project.replay("crash n1 keep", UNKNOWN, "`expected-error/set`");
}

#[test]
fn the_stable_calls_must_include_a_write() {
    let project = Project::with_defaults("wedge-writes", &[API, "check.stable_calls = ['get']"]);
    project.full_search(UNKNOWN, "`stable-call/set`");
}

#[test]
fn a_read_may_have_any_name() {
    let reads =
        "operations.get = { request = 'GET /health', compare = false, check = false, weight = 0 }
        operations.fetch = { request = 'GET /get/{key}', action = 'Get' }";
    let project = Project::with_defaults("damage-2", &[API, reads]);
    project.full_search(UNKNOWN, "`stable-call/fetch`");

    project.configure(&[API, reads, "check.stable_calls = ['set', 'fetch']"]);
    project.replay("crash n1 keep", FAILED, "a key stays unreadable for fetch");
}

#[test]
fn a_key_must_have_an_effect() {
    let upgrade = "faults.enable = ['upgrade']
        server.upgrade_command = ['{here}/store', '{port}', '{number}', '{var.words}', '{env.WORDS}']";

    for (lines, gap) in [
        (upgrade, "the same command and image"),
        ("nodes = 2\nbootstrap.spare_nodes = ['n2']", "`fault/join`"),
        ("time.per_tick = '2ms'", "`time`"),
    ] {
        Project::store("", &[API, lines]).search(LOST_WRITE, UNKNOWN, gap);
    }
}

#[test]
fn a_disabled_name_must_not_be_ambiguous() {
    let lines = "faults.disable = ['client']\noperations.client = 'GET /health'";
    Project::store("", &[lines]).replay(WRITE, INVALID, "both a fault and an operation");
}

#[test]
fn a_crash_report_is_noticed_wherever_standard_error_goes() {
    for place in ["server.log", "/dev/null"] {
        let command = format!(
            "server.command = ['/bin/sh', '-c', 'exec {{here}}/store {{port}} 1 panic x >>{place} 2>&1']"
        );
        let project = Project::store("", &[&command, COMPACT]);
        project.replay("call n1 compact", FAILED, "a panic at main.rs:49");
    }
}

#[test]
fn another_cluster_file_is_no_fix() {
    let mut project = Project::store("", &[API]);
    project.write(
        "variant.toml",
        "extends = 'cluster.toml'\nvariables.words = 'forget'",
    );

    project.option = "--cluster=variant.toml";
    project.record(LOST_WRITE, "");

    project.option = "--cluster=cluster.toml";
    project.revisit("", UNKNOWN, "the cluster file has changed as well");
}

#[test]
fn a_changed_script_of_a_request_is_no_fix() {
    let get = "operations.get = { request = '$ sh {here}/get.sh {key}', compare = false }";
    let project = Project::store("", &[API, get]);

    project.write("get.sh", "echo 7");
    project.record("call n1 get key=key1; tick 1", "");

    project.write("get.sh", "echo null");
    project.revisit("", UNKNOWN, SAME_SYSTEM);

    project.build("v2");
    project.revisit("", UNKNOWN, "the clients' files have changed as well");
}
