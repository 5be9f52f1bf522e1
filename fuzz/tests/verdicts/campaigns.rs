//! A campaign judges only the current code, and retires a bug only if `replay` finds it fixed.

use super::*;

/// An operation with one fatal call, which no short search finds.
pub const POKE: &str = "grammar.d = [0, 1, 2, 3, 4, 5, 6, 7, 8, 9]
    operations.poke = { request = 'GET /get/{d}{d}{d}{d}{d}{d}', check = false }";
pub const RARE_CALL: &str = "call n1 poke `GET /get/271828`";

const ROUND: &str = "campaign night --jobs=1 --runs=2 --max-choices=4";

impl Project {
    pub fn start_campaign(&self, seed: &str) {
        fs::create_dir(self.path("night")).unwrap();
        self.expect("campaign night --merge", UNKNOWN, "");
        self.write_schedule("night/corpus/seed.txt", seed);
    }
}

/// Returns a campaign that has stored the rare bug, and no longer has its seed.
fn with_rare_bug(round: &str) -> Project {
    let mut project = Project::store("", &[POKE]);
    project.words = "rare";
    project.start_campaign(RARE_CALL);
    project.expect(round, FAILED, "SIGABRT");

    project.write_schedule("night/corpus/seed.txt", WRITE);
    project
}

#[test]
fn evidence_expires_with_the_code_and_the_environment() {
    let mut project = Project::store("", &[API]);
    let merge = "campaign night --merge --max-choices=4";
    project.start_campaign(LOST_WRITE);
    project.expect(ROUND, PASSED, "");
    project.expect(merge, PASSED, "");

    project.build("forget");
    project.expect(merge, UNKNOWN, "has changed since the last round");

    project.build("");
    project.words = "read-only";
    project.expect(ROUND, UNKNOWN, "`api/read-after-write`");
}

#[test]
fn a_fixed_bug_is_noticed_when_it_returns() {
    let mut project = with_rare_bug(ROUND);

    project.words = "";
    project.expect(ROUND, PASSED, "no longer seen: ");

    project.words = "rare twice";
    project.expect(ROUND, FAILED, "SIGABRT");
}

#[test]
fn a_bug_may_outgrow_the_choice_limit() {
    let round = ROUND.replace("=4", "=1");
    let mut project = with_rare_bug(&round);

    project.words = "rare twice";
    for _ in 0..2 {
        project.expect(&round, FAILED, "--max-choices=2");
    }
}

#[test]
fn a_renamed_operation_retires_no_bug() {
    let project = with_rare_bug(ROUND);
    project.configure(&[&POKE.replace("poke", "probe")]);
    project.expect(ROUND, UNKNOWN, "unverified: ");

    fs::remove_file(project.path("night/failures/1.txt")).unwrap();
    project.expect(ROUND, PASSED, "its file was removed");
}

#[test]
fn a_known_failure_retires_no_other_bug() {
    let known = "known_failures.exit = { signature = 'code 4', reason = 'a test' }";
    let mut project = Project::store("forget", &[API, known]);
    project.start_campaign(LOST_WRITE);
    project.expect(ROUND, FAILED, "");

    project.words = "exit-on-set";
    project.expect(ROUND, UNKNOWN, "unverified: linearizability");
    project.expect("minimize night/failures", UNKNOWN, "now hides the one in");
}

#[test]
fn a_weaker_test_command_is_no_fix() {
    let project = Project::store("", &[TESTS]);
    project.write_test("a/parallel_driver_check", "exit 1");
    project.start_campaign("call n1 parallel_driver_check");
    project.expect(ROUND, FAILED, "");

    project.write_test("a/parallel_driver_check", "exit 0");
    project.expect(ROUND, UNKNOWN, "unverified: ");
}

#[test]
fn each_of_the_users_seeds_runs_or_is_reported() {
    let project = Project::store("rare", &[POKE, COMPACT]);
    project.start_campaign(WRITE);
    project.write("night/corpus/disabled.txt", "call n1 compact");
    project.write("night/corpus/invalid.txt", "call n1 typo");
    project.expect(ROUND, UNKNOWN, "invalid.txt is not a schedule");

    fs::remove_file(project.path("night/corpus/invalid.txt")).unwrap();
    project.expect(ROUND, UNKNOWN, "disabled.txt contains the disabled choice");
    fs::remove_file(project.path("night/corpus/disabled.txt")).unwrap();

    // This server is so slow that a worker samples a single schedule.
    let text = fs::read_to_string(project.path("night/state.json")).unwrap();
    let mut state: serde_json::Value = text.parse().unwrap();
    state["load_micros"] = u32::MAX.into();
    project.write("night/state.json", &state.to_string());

    for number in 0..100 {
        project.write(&format!("night/corpus/{number:040}"), "heal");
    }
    project.write("night/corpus/seed.txt", RARE_CALL);
    project.expect(ROUND, FAILED, "SIGABRT");
}

#[test]
fn the_user_can_confirm_a_fix_that_prevents_the_scenario() {
    let mut project = Project::store("forget", &[API, "waivers.api = 'a test'"]);
    project.start_campaign(LOST_WRITE);
    project.expect(ROUND, FAILED, "");

    project.words = "read-only";
    project.expect(ROUND, UNKNOWN, "no longer takes place");

    let text = fs::read_to_string(project.path("night/failures/1.txt")).unwrap();
    project.write("night/failures/1.txt", &(text + "# fixed at choice 1\n"));
    project.expect(ROUND, PASSED, "no longer seen: ");
}

#[test]
fn evidence_expires_with_a_file_that_only_executions_read() {
    let script = "[ -e started ] && . {here}/restart.sh; : >started; exec {here}/store {port} 1";
    let command = format!("server.command = ['sh', '-c', '{script}', '{{var.words}}']");
    let project = Project::store("", &[API, &command]);
    project.write("restart.sh", "true");
    project.start_campaign(LOST_WRITE);
    project.expect(ROUND, PASSED, "");

    project.write("restart.sh", "exit 1");
    project.expect(
        "campaign night --merge --max-choices=4",
        UNKNOWN,
        "has changed since",
    );
}

#[test]
fn a_merge_does_not_blame_new_code_for_the_failures_of_the_last_round() {
    let mut project = with_rare_bug(ROUND);
    project.words = "";

    let output = project.expect(
        "campaign night --merge --max-choices=4",
        UNKNOWN,
        "no longer seen: ",
    );
    assert!(
        output.contains("has changed since the last round"),
        "{output}"
    );
}
