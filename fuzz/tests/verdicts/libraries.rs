//! A library shares modelfuzz's process, so it has further ways to escape a verdict.

use super::*;

const SPEC: &str = r"---- MODULE Count ----
EXTENDS Naturals
CONSTANT Server
VARIABLE count
Init == count = [i \in Server |-> 0]
Add(i) == count' = [count EXCEPT ![i] = @ + 1]
Next == \E i \in Server : Add(i)
====";

const THREE_TIMEOUTS: &str = "timeout n2; timeout n2; timeout n2";
const SEARCH: &str = "seeds -seed=1 -runs=8 --max-choices=3";
const ROUND: &str = "campaign night --jobs=1 --runs=2 --max-choices=3";
const MERGE: &str = "campaign night --merge --seconds=1 --max-choices=3";

impl Project {
    /// Sets up `counter.c`, with a seed that reaches its bug.
    fn counter(flags: &[&str]) -> Project {
        let mut project = Project::of(
            env!("CARGO_BIN_EXE_shared_library"),
            "--library=counter.so --spec=Count.tla",
        );
        project.waiver = Some("--waive=activity -- The nodes only count.");
        project.write("Count.tla", SPEC);
        project.write(
            "Count.cfg",
            "CONSTANT Server = {n1, n2, n3} INIT Init NEXT Next",
        );
        project.write_schedule("seeds/mine/seed.txt", THREE_TIMEOUTS);

        project.build_counter(flags);
        project
    }

    fn build_counter(&self, flags: &[&str]) {
        let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/verdicts/counter.c");
        let include = concat!("-I", env!("CARGO_MANIFEST_DIR"), "/../sdk/c");
        self.compile(
            &[
                &[source, include, "-shared", "-fPIC", "-o", "counter.so"],
                flags,
            ]
            .concat(),
        );
    }
}

#[test]
fn a_library_cannot_exit_with_success() {
    for function in ["exit", "_exit", "_Exit"] {
        let project = Project::counter(&[&format!("-DON_THIRD_TIMEOUT={function}(0)")]);

        project.expect("seeds -runs=0", FOUND, "");
        project.expect("seeds -runs=0 --keep-going", FOUND, "exited with code 0");
        project.replay(THREE_TIMEOUTS, FAILED, "terminated the process");
    }
}

#[test]
fn a_forked_helper_may_exit() {
    let fork = "int code; if (!fork()) exit(0); wait(&code); if (code) abort()";
    let project = Project::counter(&[&format!("-DON_THIRD_TIMEOUT={fork}")]);

    project.expect(SEARCH, PASSED, "");
    project.replay(THREE_TIMEOUTS, PASSED, "");
}

#[test]
fn a_crash_after_the_last_execution_is_no_pass() {
    let project = Project::counter(&["-DON_UNLOAD=abort()"]);
    for form in ["", "--jobs=2", "--keep-going"] {
        project.expect(&format!("{SEARCH} {form}"), FOUND, "");
    }
}

#[test]
fn an_input_that_gets_its_job_killed_is_a_failure() {
    let project = Project::counter(&["-DON_THIRD_TIMEOUT=raise(SIGKILL)"]);
    project.start_campaign(THREE_TIMEOUTS);
    project.expect(ROUND, FAILED, "new: crash: signal 9");
}

#[test]
fn what_a_library_prints_decides_nothing() {
    let text = "error: this is a bug in modelfuzz, not in your system or spec";
    let project = Project::counter(&[&format!(
        "-DON_THIRD_TIMEOUT=write(2, {text:?}, {}); abort()",
        text.len()
    )]);

    project.expect("seeds -runs=0 --jobs=2", FOUND, "SIGABRT");
    project.expect("minimize seeds/mine --runs=1", FAILED, "SIGABRT");
}

#[test]
fn a_library_that_prints_while_it_hangs_still_times_out() {
    let project =
        Project::counter(&[r#"-DON_THIRD_TIMEOUT=while (write(2, ".", 1)) usleep(10000)"#]);
    project.expect(
        "minimize seeds/mine/seed.txt --runs=1 --timeout=2",
        PASSED,
        "timed out",
    );
}

#[test]
fn assertions_cannot_go_unheard() {
    let project = Project::counter(&[r#"-DON_CREATE=MF_ALWAYS(0, "valid")"#]);
    project.expect(SEARCH, INVALID, r#""valid" failed in mf_create"#);

    project.build_counter(&[r#"-DON_DESTROY=MF_ALWAYS(0, "clean")"#]);
    project.expect(SEARCH, INVALID, r#""clean" failed in mf_destroy"#);

    project.write("symbols", "{ local: mf_assertion_handler; };");
    project.build_counter(&["-Wl,--version-script=symbols", "-s", "-O2"]);
    project.expect(SEARCH, INVALID, "does not export `mf_assertion_handler`");
}

#[test]
fn one_node_does_not_vouch_for_the_state_of_another() {
    let bug = "-DON_THIRD_TIMEOUT=if (step->node == 1) s->count[1] = 0";
    let project = Project::counter(&[bug]);
    project.record(THREE_TIMEOUTS, "");

    project.build_counter(&[bug, "-DREPORTS=step->node != 1"]);
    project.search("timeout n1", UNKNOWN, "`conformance/state/n2`");
    project.revisit("", UNKNOWN, "`conformance/state/n2`");
}

#[test]
fn an_empty_state_counts_only_if_the_spec_has_no_variable_for_the_node() {
    let project = Project::counter(&["-DIS_STATELESS=step->node == 1"]);
    project.expect(SEARCH, UNKNOWN, "`conformance/state/n2`");

    let spec = SPEC
        .replace(r"\in Server", r"\in Server \ {Client}")
        .replace("CONSTANT Server", "CONSTANT Server, Client");
    project.write("Count.tla", &spec);
    project.write(
        "Count.cfg",
        "CONSTANT Server = {n1, n2, n3} Client = n2 INIT Init NEXT Next",
    );
    project.write("seeds/server.txt", "timeout n1");
    project.expect(SEARCH, PASSED, "checked by the spec");

    let spec = spec
        .replace("VARIABLE count", "VARIABLE count, total")
        .replace("|-> 0]", r"|-> 0] /\ total = 0")
        .replace("@ + 1]", r"@ + 1] /\ UNCHANGED total");
    project.write("Count.tla", &spec);
    project.expect(SEARCH, UNKNOWN, "no other node reports `total`");
}

#[test]
fn a_node_cannot_switch_to_an_empty_state() {
    let project = Project::counter(&["-DIS_STATELESS=s->count[step->node] == 3"]);
    project.expect(SEARCH, INVALID, "is empty, although it had fields before");
}

#[test]
fn a_bug_is_not_fixed_by_omitting_its_field() {
    let bug = "-DON_THIRD_TIMEOUT=if (step->node == 1) s->count[1] = 0";
    let project = Project::counter(&[bug]);
    let valid = r"valid == [i \in Server |-> IF count[i] >= 0 THEN 1 ELSE 0]";
    project.write(
        "Count.tla",
        &SPEC.replace("====", &format!("{valid}\n====")),
    );
    project.record(THREE_TIMEOUTS, "");

    project.build_counter(&[bug, "-DOMITS_COUNT=step->node == 1"]);
    project.revisit("", UNKNOWN, "`n2.count` is no longer reported");
}

#[test]
fn the_last_line_counts_the_values_of_the_view() {
    let project = Project::counter(&[]);
    let view = "HasCounted == \\E i \\in Server : count[i] > 0\n====";
    project.write("Count.tla", &SPEC.replace("====", view));
    project.write("seeds/idle.txt", "heal");

    let search = format!("{SEARCH} --view=HasCounted");
    project.expect(&search, PASSED, " features, 2 view values, ");
}

#[test]
fn a_view_hides_no_value_in_the_coverage_report() {
    let project = Project::counter(&[]);
    project.write(
        "Count.tla",
        &SPEC.replace("====", "Nodes == DOMAIN count\n===="),
    );
    project.expect("coverage seeds/mine --view=Nodes", PASSED, "| count | 4 |");
}

#[test]
fn evidence_expires_with_a_dependency() {
    let project = Project::counter(&[]);
    let build = |body: &str| {
        project.write("helper.c", &format!("void help(void) {{ {body}; }}"));
        project.compile(&["helper.c", "-shared", "-fPIC", "-o", "helper.so"]);
    };

    build("");
    project.build_counter(&["-DON_THIRD_TIMEOUT=void help(void); help()", "./helper.so"]);
    project.start_campaign(THREE_TIMEOUTS);
    project.expect(ROUND, PASSED, "");
    project.expect(MERGE, PASSED, "");

    build("__builtin_trap()");
    project.expect(MERGE, UNKNOWN, "has changed since");
}

#[test]
fn a_campaign_does_not_pass_without_all_its_workers_and_seeds() {
    let project = Project::counter(&[]);
    project.start_campaign(THREE_TIMEOUTS);
    project.expect(ROUND, PASSED, "");

    project.write("night/workers/2-0-alive/lock", "");
    let lock = fs::File::open(project.path("night/workers/2-0-alive/lock")).unwrap();
    lock.lock().unwrap();
    project.expect(MERGE, UNKNOWN, "results of 1 running worker");

    project.write("night/corpus/mine/a,b.txt", "heal");
    project.expect(
        "campaign night --worker=1 --runs=1",
        INVALID,
        "remove the comma",
    );
}

#[test]
fn an_artifact_without_a_recording_is_never_cleared() {
    let project = Project::counter(&[]);
    let check = |name: &str, code| {
        project.write(&format!("{name}/{name}"), "\0\0\0\0");
        for command in ["replay", "run", "run --keep-going"] {
            project.expect(&format!("{command} {name}/{name}"), code, "");
        }
        project.expect(&format!("minimize {name}"), code, "");

        // OSS-Fuzz would take any other exit code for a crash.
        project.expect(&format!("{name}/{name}"), PASSED, "");
    };

    for name in [
        "crash-1",
        "killed-1",
        "leak-1",
        "oom-1",
        "timeout-1",
        "minimized-from-1",
    ] {
        check(name, UNKNOWN);
    }
    check(&format!("my_crash-{:040}", 1), UNKNOWN);
    check(&format!("my_killed-{:040}", 1), UNKNOWN);
    check("after-crash-1", PASSED);

    project.write("killed-1.txt", "heal");
    project.expect("replay killed-1.txt", UNKNOWN, "a memory limit");
}

#[test]
fn an_error_in_a_view_is_not_fixed_by_leaving_the_view_out() {
    let project = Project::counter(&[]);
    let view = "Partial == {<<0, 1, 2>>[count[i] + 1] : i \\in Server}\n====";
    project.write("Count.tla", &SPEC.replace("====", view));

    project.expect(
        &format!("{SEARCH} --view=Partial -exact_artifact_path=found"),
        FOUND,
        "not an index",
    );
    for file in ["found", "found.txt"] {
        project.expect(&format!("replay {file}"), FAILED, "still fails");
    }

    let text = project.expect(
        &format!("run {SEARCH} --view=Partial"),
        FOUND,
        "minimised from 3 to",
    );
    let short = text
        .split_whitespace()
        .rfind(|it| it.ends_with(".short.txt"));
    project.expect(&format!("replay {}", short.unwrap()), FAILED, "still fails");
}

#[test]
fn a_fatal_crash_that_has_moved_is_not_fixed() {
    let project = Project::counter(&["-DON_THIRD_TIMEOUT=abort()"]);
    project.record(THREE_TIMEOUTS, "--runs=1");

    project.build_counter(&["-DON_THIRD_TIMEOUT=if (step->node == 2) abort()"]);
    project.revisit("", UNKNOWN, "remove the `# finding` line");

    let text = fs::read_to_string(project.path("stored/bug.txt")).unwrap();
    project.write("stored/bug.txt", &text.replace("# finding", "# once"));
    project.revisit("", PASSED, "");
}

#[test]
fn a_failure_in_the_cleanup_belongs_to_the_schedule_that_caused_it() {
    for (code, part) in [
        (r#"MF_UNREACHABLE("dirty")"#, "during the cleanup"),
        ("abort()", "SIGABRT"),
    ] {
        let project = Project::counter(&[&format!("-DON_RESET=if (s->count[1] == 3) {code}")]);

        project.expect("seeds -runs=0", FOUND, part);
        project.replay(THREE_TIMEOUTS, FAILED, part);
        project.expect(
            "minimize schedule.txt",
            PASSED,
            "during the cleanup\nminimised from 3 to 3 choices",
        );
    }
}

#[test]
fn undefined_behaviour_is_a_failure() {
    let overflow = "-DON_THIRD_TIMEOUT=volatile int large = INT32_MAX; large++";
    let project = Project::counter(&[overflow, "-fsanitize=undefined"]);
    project.expect(SEARCH, INVALID, "-fno-sanitize-recover=all");

    project.build_counter(&[overflow, "-fsanitize=undefined", "-static-libubsan"]);
    project.expect(SEARCH, INVALID, "-static-libubsan");

    project.build_counter(&[
        overflow,
        "-fsanitize=undefined",
        "-fno-sanitize-recover=all",
    ]);
    project.expect(
        "seeds -runs=0 --keep-going",
        FOUND,
        "signed integer overflow",
    );
    project.replay(THREE_TIMEOUTS, FAILED, "signed integer overflow");
}

#[test]
fn a_user_signal_does_not_end_a_run_with_success() {
    for signal in ["SIGUSR1", "SIGUSR2"] {
        let project = Project::counter(&[&format!("-DON_THIRD_TIMEOUT=raise({signal})")]);
        project.expect(&format!("{SEARCH} --keep-going"), FOUND, "crash: signal");
    }
}

#[test]
fn a_node_cannot_stop_reporting_its_state() {
    let silence = "-DREPORTS=s->count[step->node] < 3 && step->kind != MF_RESTART";
    let project = Project::counter(&[silence]);
    project.expect(SEARCH, FOUND, "an MF_TIMEOUT step reports no state");
    project.replay(
        "crash n1 keep; restart n1",
        FAILED,
        "an MF_RESTART step reports no state",
    );

    project.build_counter(&[silence, r#"-DON_THIRD_TIMEOUT=MF_UNREACHABLE("cause")"#]);
    project.replay(THREE_TIMEOUTS, FAILED, "failure: assertion: cause");
}

#[test]
fn the_ledger_sees_the_assertions_in_the_cleanup() {
    let project = Project::counter(&[r#"-DON_RESET=MF_SOMETIMES(0, "rare")"#]);
    project.expect(SEARCH, PASSED, r#"never held: "rare""#);
}

#[test]
fn a_forgotten_or_changed_option_is_no_fix() {
    let project = Project::counter(&[r#"-DON_THIRD_TIMEOUT=MF_ALWAYS(0, "few")"#]);
    project.expect(
        "minimize seeds/mine/seed.txt --out=bug --options=a=1",
        PASSED,
        "",
    );

    project.build_counter(&[]);
    project.expect("replay bug", UNKNOWN, "`--options` was");
    project.expect(
        "replay bug --options=a=1 --library-seed=2",
        UNKNOWN,
        "`--library-seed` was",
    );
    project.expect("replay bug --options=a=1", PASSED, "fixed: ");
}

#[test]
fn a_sanitizer_error_has_its_own_signature_and_needs_the_sanitizer() {
    let text = "SUMMARY: AddressSanitizer: double-free a.c:1 in f";
    let project = Project::counter(&[&format!(
        "-DON_THIRD_TIMEOUT=write(2, {text:?}, {}); _exit(1)",
        text.len()
    )]);

    let command = "seeds -runs=0 --keep-going -artifact_prefix=stored/ -create_missing_dirs=1";
    let output = project.expect(command, FOUND, "crash: AddressSanitizer: double-free\n");
    assert!(output.contains("replay: cargo fuzz run "), "{output}");

    project.build_counter(&[]);
    project.expect("minimize stored", UNKNOWN, "need a sanitizer");
}

#[test]
fn each_job_has_its_own_seed() {
    let project = Project::counter(&[]);
    project.expect("seeds -seed=7 -runs=8 --jobs=2", PASSED, "");

    for (job, seed) in [(1, 7), (2, 8)] {
        let output = fs::read_to_string(project.path(&format!("jobs/run-1/{job}.txt"))).unwrap();
        assert!(output.contains(&format!("Seed: {seed}\n")), "{output}");
    }
}

#[test]
fn a_job_does_not_reload_the_corpus() {
    // libFuzzer would reload it after a second.
    let project = Project::counter(&["-DON_THIRD_TIMEOUT=usleep(500000)"]);
    let search = "seeds -seed=1 -max_total_time=2 -verbosity=2 --max-choices=3 --keep-going";

    let text = project.expect(search, PASSED, "INITED");
    assert!(!text.contains("Reload: "), "{text}");
}

#[test]
#[ignore = "daily"]
fn jobs_continue_from_each_other_s_schedules() {
    let project = Project::counter(&["-DON_THIRD_TIMEOUT=usleep(100000)"]);
    project.expect(
        "seeds -seed=1 -max_total_time=70 -verbosity=2 --jobs=2",
        PASSED,
        "",
    );

    let output = fs::read_to_string(project.path("jobs/run-1/1.txt")).unwrap();
    assert!(output.contains("Reload: "), "{output}");
}

#[test]
fn a_signal_in_the_middle_of_minimising_keeps_the_failure() {
    // Only the minimiser has another parent than this test.
    let project = Project::counter(&[&format!(
        "-DON_THIRD_TIMEOUT=s->count[step->node] = 0; static int calls; \
         if (getppid() != {} && !calls++) {{ kill(getppid(), SIGINT); pause(); }}",
        std::process::id()
    )]);

    project.expect(&format!("run {SEARCH}"), FOUND, "\n  minimise: ");
}

#[test]
fn a_survey_lists_each_difference_until_it_is_accepted() {
    let project = Project::counter(&["-DON_THIRD_TIMEOUT=s->count[step->node] = 0"]);
    let survey = "check-target --runs=4 --max-choices=30 --unused=call,deliver,drop";

    let text = project.expect(survey, FAILED, "FAILURE differences: 1 in");
    for part in ["; 3 choices", "the code has 0, the spec has 2", ".short"] {
        assert!(text.contains(part), "{text}");
    }

    let mut command = Command::new(project.binary);
    command
        .current_dir(project.path("."))
        .args(survey.split(' ').chain(project.option.split(' ')));
    let output = command
        .arg("--known-failure=count differs -- it wraps")
        .output()
        .unwrap();

    let text = String::from_utf8_lossy(&output.stdout);
    assert!(
        text.contains("differences: none") && text.contains("\"count differs\" ended"),
        "{text}"
    );
}

#[test]
fn a_shared_library_can_disable_a_choice_kind() {
    let project = Project::counter(&["-DON_THIRD_TIMEOUT=s->count[step->node] = 0"]);
    let search = "-seed=1 -runs=20 --max-choices=60";

    project.expect(search, FOUND, "count differs");
    project.expect(&format!("{search} --disable=timeout"), UNKNOWN, "unknown: ");
}

#[test]
fn one_undecided_execution_is_stored_and_prevents_a_pass() {
    // The count may fall only for a secret that the model does not follow.
    let secret = r"VARIABLES count, secret
Init == count = [i \in Server |-> 0] /\ secret = 0
Add(i) == count' = [count EXCEPT ![i] = @ + 1] /\ secret' \in IF count[i] = 0 THEN 1..9 ELSE {secret}
Wrap(i) == secret = 5 /\ count' = [count EXCEPT ![i] = 0] /\ UNCHANGED secret
Next == \E i \in Server : Add(i) \/ Wrap(i)
====";
    let project = Project::counter(&["-DON_THIRD_TIMEOUT=s->count[step->node] = 0"]);
    project.write(
        "Count.tla",
        &(SPEC.split("VARIABLE").next().unwrap().to_owned() + secret),
    );
    project.expect(SEARCH, PASSED, "");

    let limited = format!("{SEARCH} --max-matching-states=2");
    for text in [
        "the schedule is in undecided-",
        "help: report secret",
        "`conformance` held in",
    ] {
        project.expect(&limited, UNKNOWN, text);
    }
    for form in ["--jobs=2", "--keep-going"] {
        project.expect(
            &format!("{limited} {form}"),
            UNKNOWN,
            "conformance/undecided/hidden-state",
        );
    }
    for command in ["replay", "minimize"] {
        let line = format!("{command} seeds/mine/seed.txt --max-matching-states=2");
        project.expect(&line, UNKNOWN, "too many spec states");
    }

    let merge = "merge merged seeds/mine --max-matching-states=2";
    project.expect(merge, UNKNOWN, "seed.txt, which is undecided");
}
