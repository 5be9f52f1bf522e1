//! A stored failure is fixed only if its check ran and its scenario took place.

use super::*;

impl Project {
    pub fn record(&self, schedule: &str, options: &str) {
        self.write_schedule("found.txt", schedule);
        fs::create_dir(self.path("stored")).unwrap();
        self.expect(
            &format!("minimize found.txt --out=stored/bug.txt {options}"),
            PASSED,
            "",
        );
    }

    /// Checks what has become of the recorded failure, as a file and in its directory.
    #[track_caller]
    pub fn revisit(&self, options: &str, code: i32, part: &str) {
        self.expect(&format!("replay stored/bug.txt {options}"), code, part);
        self.expect(&format!("minimize stored {options}"), code, part);
    }
}

#[test]
fn a_fix_needs_the_recorded_check_and_working_operations() {
    let mut project = Project::store("", &[RESTART, HEALTH]);
    project.words = "forget";
    project.record(WRITE, "");
    project.revisit(
        "--disable=check.restart",
        UNKNOWN,
        "`restart` was not checked",
    );

    project.configure(&[RESTART, HEALTH, "check.ignore = ['.get']"]);
    project.revisit("", UNKNOWN, "`restart/get` was not checked");
    project.configure(&[RESTART, HEALTH]);

    project.words = "forget auth";
    project.revisit("", DIFFERS, "no longer succeeds");

    project.words = "";
    project.revisit("", PASSED, "fixed: ");
}

#[test]
fn a_failure_keeps_its_settings_and_all_its_choices() {
    let project = Project::store("", &[API, "variables.words = ['forget', 'safe']"]);
    project.record(LOST_WRITE, "");
    project.revisit("--max-choices=2", UNKNOWN, "a part of the schedule");

    project.expect("minimize found.txt --out=binary", PASSED, "");
    project.configure(&[API, "variables.words = ['safe', 'forget']"]);
    project.revisit("", FAILED, "configure words=forget");
    project.expect("replay binary", UNKNOWN, "no longer decodes");
}

#[test]
fn a_failure_keeps_its_options() {
    let project = Project::store("", &[COMPACT]);
    let script = "exec {here}/store {port} {number} $([ {number} = 4 ] && echo abort)";
    let base = BASE.replace("nodes = 1", "variables.words = ''");
    project.write("base.toml", &base);
    project.configure(&[
        COMPACT,
        &format!("server.command = ['sh', '-c', '{script}']"),
    ]);

    project.record("call n4 compact", "--nodes=4");
    project.revisit("", FAILED, "SIGABRT");
}

#[test]
fn a_failure_is_followed_after_a_change() {
    let mut project = Project::store("rare", &[campaigns::POKE]);
    project.record(campaigns::RARE_CALL, "");

    project.expect("minimize found.txt --out=binary", PASSED, "");

    project.words = "twice";
    project.expect("replay binary --max-choices=77", FAILED, "in a variation");
    project.revisit("", FAILED, "in a variation");
}

#[test]
fn a_test_command_that_now_hangs_is_not_fixed() {
    let project = Project::store("", &[TESTS]);
    project.write_test("a/parallel_driver_check", "exit 1");
    project.record("call n1 parallel_driver_check", "");

    project.write_test("a/parallel_driver_check", "sleep 10000");
    project.expect(
        "replay stored/bug.txt",
        UNKNOWN,
        "parallel_driver_check` was not checked",
    );
}

#[test]
fn another_setting_is_no_fix() {
    let setting = "variables.words = ['forget', 'safe']";
    for recorded in ["", "--set=words=forget"] {
        let project = Project::store("safe", &[API, setting]);
        project.record(LOST_WRITE, recorded);
        project.revisit(
            "--set=words=safe",
            UNKNOWN,
            r#"`words` was "forget", and is now "safe""#,
        );

        project.configure(&[API]);
        project.revisit("--set=words=safe", UNKNOWN, "`words` no longer exists");
    }
}

#[test]
fn an_unchecked_operation_or_another_cluster_size_is_no_fix() {
    let mut project = Project::store("", &[API]);
    project.words = "forget";
    project.record(LOST_WRITE, "");

    project.configure(&[
        API,
        "operations.get = { request = 'GET /get/{key}', check = false, compare = true }",
    ]);
    project.revisit("", UNKNOWN, SAME_SYSTEM);

    project.words = "";
    project.configure(&[API, "nodes = 2", "client.called_nodes = ['n1']"]);
    project.revisit("", UNKNOWN, "the number of nodes was 1");
}

#[test]
fn a_weaker_check_is_no_fix() {
    let mut project = Project::store("", &["check.restart = 'crash lose'"]);
    project.words = "forget";
    project.record(WRITE, "");

    let blind = "operations.get = { request = 'GET /get/{key}', compare = true, result = '1' }";
    project.configure(&["check.restart = 'crash lose'", blind]);
    project.revisit("", UNKNOWN, SAME_SYSTEM);

    project.words = "";
    project.configure(&[RESTART]);
    project.revisit("", UNKNOWN, "the cluster file has changed as well");

    let text = fs::read_to_string(project.path("stored/bug.txt")).unwrap();
    project.write("stored/bug.txt", &text.replace("# checks", "# accepted"));
    project.revisit("", PASSED, "fixed: ");
}

#[test]
fn a_directory_may_have_a_known_failure_but_must_have_files() {
    let known = "known_failures.exit = { signature = 'code 4', reason = 'a test' }";
    let mut project = Project::store("", &[known]);
    project.words = "exit-on-set";
    project.write("all/found/bug", WRITE);

    project.expect("minimize all/found", PASSED, "known failure: a test");
    project.expect("minimize all", INVALID, "such as all/found");
}

#[test]
fn no_change_to_the_cluster_file_fixes_an_unchanged_system() {
    let exit = "known_failures.exit = { exit_after = 'shutting down', reason = 'a test' }";
    let other_request = "operations.compact = { request = 'GET /health', check = false }";
    let waiver = "waivers.'availability/n3' = 'a test'";
    let late = format!("{WRITE}; tick 8; call n1 get key=key2");

    for (words, before, schedule, after) in [
        (
            "exit",
            vec![COMPACT],
            "call n1 compact",
            vec![COMPACT, exit],
        ),
        (
            "abort",
            vec![COMPACT],
            "call n1 compact",
            vec![other_request],
        ),
        (
            "replicate wedge",
            vec![REPLICAS],
            "crash n3 keep",
            vec![REPLICAS, waiver],
        ),
        (
            "expire",
            vec![API],
            &*late,
            vec![API, "time.per_tick = '1ms'"],
        ),
    ] {
        let project = Project::store(words, &before);
        project.record(schedule, "");
        project.configure(&after);
        project.expect("replay stored/bug.txt", UNKNOWN, SAME_SYSTEM);

        // Not even the user can confirm such a fix.
        let text = fs::read_to_string(project.path("stored/bug.txt")).unwrap();
        project.write("stored/bug.txt", &text.replace("# checks", "# accepted"));
        project.expect("replay stored/bug.txt", UNKNOWN, SAME_SYSTEM);
    }
}

#[test]
fn comments_and_formatting_are_no_change_to_the_cluster_file() {
    let mut project = Project::store("", &[API]);
    project.words = "forget";
    project.record(LOST_WRITE, "");

    project.words = "";
    project.configure(&["# A comment.\n[check]\napi = \"KeyValue\""]);
    project.revisit("", PASSED, "fixed: ");
}

#[test]
fn a_corrected_api_spec_is_a_fix() {
    let project = Project::store("", &["check.api = 'Store.tla'"]);
    let spec = |condition: &str| {
        let text = format!(
            "---- MODULE Store ----
            VARIABLE result
            Init == result = 0
            Set(key, value) == {condition} /\\ UNCHANGED result
            Get(key) == UNCHANGED result
            ===="
        );
        project.write("Store.tla", &text);
    };

    spec("FALSE");
    project.record(WRITE, "");
    spec("TRUE");
    project.revisit("", PASSED, "fixed: ");
}

#[test]
fn an_error_reply_is_no_fix() {
    for (bug, schedule, next_version) in [
        ("abort", "call n1 compact", "abort v2"),
        ("forget", LOST_WRITE, "damage-2"),
    ] {
        let project = Project::store("", &[API, COMPACT]);
        project.build(bug);
        project.record(&format!("{schedule}; call n1 get key=key1"), "");

        project.build(next_version);
        project.expect("replay stored/bug.txt", DIFFERS, "no longer applies");

        project.build("");
        project.expect("replay stored/bug.txt", PASSED, "fixed: ");
    }
}
