//! Setups in which a check could be skipped, or could overlook a bug.

use super::*;

const SILENT: &str = "availability: a node does not answer";

#[test]
fn compared_reads_send_the_token_from_a_login() {
    let login = "operations.login = 'POST /login'
        grammar.token = { result_of = 'login' }
        client.headers.token = '{token}'";
    let schedule = format!("call n1 login; {WRITE}");

    for (words, code, part) in [
        ("auth replicate", PASSED, ""),
        ("auth replicate stale", FAILED, "disagree on get"),
        (
            "auth replicate forget",
            FAILED,
            "get changes after a restart",
        ),
    ] {
        Project::store(words, &[REPLICAS, RESTART, HEALTH, login]).replay(&schedule, code, part);
    }
}

#[test]
fn a_read_that_a_healthy_node_never_answers_hides_no_other_read() {
    for (path, gap) in [
        ("backups", "`replicas/other/n3`"),
        ("events", "`replicas/other/n1`"),
    ] {
        let read = format!("operations.other = {{ request = 'GET /{path}', compare = true }}");
        let mut project = Project::store("replicate", &[REPLICAS, &read]);
        project.search(WRITE, UNKNOWN, gap);

        project.words = "stale";
        project.replay(WRITE, FAILED, "disagree on get");
    }
}

#[test]
fn a_node_that_stays_silent_is_a_failure_unless_that_is_waived() {
    let project = Project::store("replicate wedge", &[]);
    let schedule = format!("{WRITE}; crash n3 keep");

    for (name, code) in [
        ("n2", FAILED),
        ("after/get", FAILED),
        ("n3", PASSED),
        ("after/set", PASSED),
    ] {
        project.configure(&[
            REPLICAS,
            &format!("waivers.'availability/{name}' = 'a test'"),
        ]);
        project.replay(&schedule, code, if code == FAILED { SILENT } else { "" });
    }
}

#[test]
fn a_wrapper_script_does_not_hide_the_exit_of_its_server() {
    let command = "server.command = ['sh', '-c', '{here}/store {port} 1 exit & sleep 1000000']";
    Project::store("", &[RESTART, COMPACT, command]).replay("call n1 compact", FAILED, SILENT);
}

#[test]
fn a_read_that_shows_no_write_covers_no_operation() {
    let project = Project::store("forget", &[RESTART, HEALTH, "check.ignore = ['.get']"]);
    let output = project.search(WRITE, UNKNOWN, "no write changed a compared answer");

    let row = output
        .lines()
        .find(|line| line.starts_with("set "))
        .unwrap();
    assert!(row.contains("crashes only"), "{row}");
}

#[test]
fn a_comparison_varies_every_argument() {
    let operations = "arguments.field = ['a', 'b']
        operations.set = 'POST /set/{key}.{field}/{value}'
        operations.get = { request = 'GET /get/{key}.{field}', compare = true }";
    let project = Project::store("forget-b", &[RESTART, operations]);
    project.replay(
        "call n1 set key=key2 field=b",
        FAILED,
        "key=key2 field=b still differ",
    );
}

#[test]
fn a_power_failure_follows_the_last_write_at_once() {
    let checks = "check = { restart = 'crash lose', stable_calls = ['set'] }";
    Project::store("", &[checks]).replay("heal", PASSED, "");
    Project::store("replicate late-sync", &[checks]).replay("heal", FAILED, "get changes");
}

#[test]
fn everything_that_the_user_declares_must_run() {
    let upgrade = "server.upgrade_command = ['{here}/store', '{port}', '1']";
    let project = Project::store("", &[upgrade]);
    project.search(WRITE, UNKNOWN, "does not check `fault/upgrade`");

    project.configure(&[upgrade, "faults.enable = ['upgrade']"]);
    project.search(
        "call n1 set key=key1; crash n1 keep; upgrade n1",
        PASSED,
        "",
    );

    project.configure(&["variables.words = [1, 2, 3, 4, 5, 6, 7, 8]"]);
    project.search(WRITE, UNKNOWN, "too short to check `setting/words/");

    project.configure(&[RESTART]);
    project.expect(
        "seeds -runs=5 --oracles=none",
        UNKNOWN,
        "turn off the stable phase",
    );
    project.expect(
        "seeds -runs=5 --oracles=liveness,agreement",
        UNKNOWN,
        "`agreement`",
    );
}

#[test]
fn a_stable_call_needs_no_weight() {
    let project = Project::store("abort", &[COMPACT, "check.stable_calls = ['compact']"]);
    project.replay("heal", FAILED, "SIGABRT");
    project.expect("replay schedule.txt --disable=compact", PASSED, "");
}

#[test]
fn a_background_child_does_not_hide_an_exit_code() {
    let project = Project::store("", &[TESTS]);
    project.write_test("a/parallel_driver_check", "sleep 10000 &\nexit 1");
    project.replay(
        "call n1 parallel_driver_check",
        FAILED,
        "exited with code 1",
    );
}

#[test]
fn a_driver_that_never_exits_needs_a_waiver() {
    let project = Project::store("", &[TESTS]);
    project.write_test("a/parallel_driver_slow", "sleep 10000; exit 1");

    let seed = "call n1 parallel_driver_slow; call n1 set key=key1";
    project.search(seed, UNKNOWN, "`test/a/parallel_driver_slow`");

    project.configure(&[
        TESTS,
        "waivers.'test/a/parallel_driver_slow' = 'It only adds load.'",
    ]);
    project.search(seed, PASSED, "");
}

#[test]
fn one_template_does_not_vouch_for_another() {
    let project = Project::store("", &[TESTS]);
    project.write_test("a/parallel_driver_load", "exit 0");
    project.write_test("a/finally_check", "exit 0");
    project.write_test("b/parallel_driver_load", "sleep 10000");
    project.write_test("b/finally_check", "exit 1");

    project.search(
        "call n1 parallel_driver_load_a",
        UNKNOWN,
        "`test/b/finally_check`",
    );
}

#[test]
fn an_always_assertion_must_be_reached() {
    let project = Project::store("", &[TESTS]);
    for (must_hit, code, part) in [(true, UNKNOWN, "`assertion/safe`"), (false, PASSED, "")] {
        let record = serde_json::json!({"antithesis_assert": {
            "assert_type": "always", "message": "safe", "hit": false, "must_hit": must_hit,
            "condition": false,
        }});
        let script = format!("echo '{record}' >>$ANTITHESIS_SDK_LOCAL_OUTPUT");

        project.write_test("a/parallel_driver_load", &script);
        project.search("call n1 parallel_driver_load", code, part);
    }
}

#[test]
fn a_slow_sync_that_has_ended_does_not_excuse_a_late_exit() {
    let project = Project::store("abort", &[COMPACT, "faults.enable = ['disk', 'slow-sync']"]);
    let earlier = "slow-sync n1 8; call n1 set key=key1; tick 8; tick 8; ".repeat(2);
    let late_exit = "disk n1 fails; call n1 set key=key1; tick 8; call n1 compact";
    project.replay(&(earlier + late_exit), FAILED, "SIGABRT");
}

#[test]
fn a_reply_cannot_put_control_characters_in_a_failure() {
    let read = "operations.odd = { request = 'GET /odd', compare = true }";
    let output = Project::store("", &[RESTART, read]).replay("heal", FAILED, "]0;title");
    assert!(!output.contains('\x1b'), "{output:?}");
}

#[test]
fn a_read_that_waits_for_lost_data_is_a_failure() {
    let project = Project::store("forget", &[RESTART, "client.indefinite_errors = 'null'"]);
    project.replay(WRITE, FAILED, "get changes after a restart");
}

#[test]
fn a_misnamed_test_command_is_a_gap() {
    let project = Project::store("", &[TESTS]);
    for name in ["parallel_driver_a", "helper_b", "final_check"] {
        project.write_test(&format!("a/{name}"), "true");
    }
    project.search(
        "call n1 parallel_driver_a",
        UNKNOWN,
        "does not check `test/a/final_check`\n",
    );
}

#[test]
fn an_error_pattern_cannot_hide_missing_data() {
    let project = Project::store("forget not-found", &[API, "client.definite_errors = '^4'"]);
    project.replay(LOST_WRITE, INVALID, "could hide data loss");
}

#[test]
fn an_operation_that_never_succeeds_is_a_gap() {
    let delete = "operations.delete = 'POST /remove/{key}'";
    for (check, gap) in [(API, "`api/delete`"), (RESTART, "`calls/delete`")] {
        Project::with_defaults("", &[check, delete]).full_search(UNKNOWN, gap);
    }
}

#[test]
fn results_must_be_checked_unless_the_file_says_otherwise() {
    let project = Project::with_defaults("forget", &[]);
    project.full_search(UNKNOWN, "nothing checks the results of `set`");

    project.configure(&[
        "operations.set = { request = 'POST /set/{key}/{value}', check = false }
        operations.get = { request = 'GET /get/{key}', check = false, compare = false }",
    ]);
    project.full_search(PASSED, "");
}

#[test]
fn every_key_must_be_readable_after_healing() {
    let project = Project::with_defaults("damage-2", &[API]);
    project.replay("tick 1", PASSED, "");
    project.replay("crash n1 keep", FAILED, "a key stays unreadable for get");
}

#[test]
fn a_server_without_a_typical_write_or_read_must_still_answer() {
    let project = Project::with_defaults("wedge", &[]);
    project.write(
        "cluster.toml",
        "server.command = ['{here}/store', '{port}', '1', 'wedge']
        nodes = 1
        client.protocol = 'http'
        check.api = 'One.tla'
        operations.visit = 'POST /visit'",
    );
    project.write(
        "One.tla",
        "---- MODULE One ----\nVARIABLE result\nInit == result = 1\nVisit == result' = 1\n====",
    );
    project.replay("crash n1 keep", FAILED, "no call of visit succeeds");
}

#[test]
fn a_difference_between_replicas_is_found_before_a_call_erases_it() {
    let project = Project::store("replicate", &[REPLICAS]);
    let compared = |schedule: &str, equal: &str| {
        project.write_schedule("schedule.txt", schedule);
        let event = format!("Compared(equal = {equal})");
        project.expect("replay schedule.txt --format=verbose", PASSED, &event);
    };

    compared(&format!("{WRITE}; sleep 10; compare"), "FALSE");
    compared(&format!("{WRITE}; sleep 3000; compare"), "TRUE");
}
