//! Runs the `server` target with disabled faults, known failures and a recovery condition. The
//! server's timeouts are known, so we can verify that `check-target` finds them.

#![cfg(all(feature = "server", target_arch = "x86_64"))]
#![allow(clippy::unwrap_used, reason = "a test panics when it fails")]

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use modelfuzz_core::schedule::Schedule;
use serde_json::Value;
use tempfile::TempDir;

const SUCCESS: i32 = 0;
const FAILURE: i32 = 1;
const USAGE: i32 = 2;
const UNKNOWN: i32 = 5;
const FUZZ_FAILURE: i32 = 77;

/// How every restart after a power failure fails.
const LOST_DATA: &str = "Assertion `has_data' failed";

const POWER_FAILURE: &str = "crash n1 lose\nrestart n1";

const SPEC: &str = r"---- MODULE Peers ----
CONSTANT Node
VARIABLE suspects
Init == suspects = [i \in Node |-> FALSE]
Suspect(i) == suspects' = [suspects EXCEPT ![i] = TRUE]
Trust(i) == suspects' = [suspects EXCEPT ![i] = FALSE]
Next == \E i \in Node : Suspect(i) \/ Trust(i)
AfterHealing == \A i \in Node : ~suspects[i]
====";

/// A directory with the program `heartbeat.c`.
struct Cluster(TempDir);

impl Cluster {
    fn new(keys: &str) -> Cluster {
        let cluster = Cluster::of("heartbeat.c");
        cluster.configure(keys, "");
        cluster
    }

    /// Returns a directory with another program, and without a cluster file.
    fn of(program: &str) -> Cluster {
        let directory = tempfile::tempdir().unwrap();
        let root = env!("CARGO_MANIFEST_DIR");
        let source = format!("{root}/../crates/servers/server/tests/programs/{program}");
        let compiled = Command::new("cc")
            .arg(source)
            .current_dir(&directory)
            .status();
        assert!(compiled.unwrap().success());
        Cluster(directory)
    }

    /// Writes the cluster file, passing extra `arguments` to the first node.
    fn configure(&self, keys: &str, arguments: &str) {
        let text = format!(
            "nodes = 2
            server.command = ['{{here}}/a.out', '{{port}}', '{{port.n2}}', {arguments}]
            roles.second.command = ['{{here}}/a.out', '{{port}}', '{{port.n1}}']
            client.protocol = 'lines'
            client.definite_errors = 'no quorum'
            {keys}
            [operations]
            set = {{ request = 'SET {{value}}', check = {} }}",
            keys.contains("check.api")
        );
        self.write("cluster.toml", &text);
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.0.path().join(name)).unwrap()
    }

    fn write(&self, name: &str, text: &str) {
        fs::write(self.0.path().join(name), text).unwrap();
    }

    /// Creates the corpus `seeds`, so that a run need not search for this schedule.
    fn seed(&self, schedule: &str) {
        let bytes = schedule.parse::<Schedule>().unwrap().to_bytes();
        fs::create_dir(self.0.path().join("seeds")).unwrap();
        fs::write(self.0.path().join("seeds/seed"), bytes).unwrap();
    }

    /// Runs a command and checks its exit code and that its output contains all `parts`. Returns
    /// the output.
    #[track_caller]
    fn run(&self, command: &str, code: i32, parts: &[&str]) -> String {
        let output = Command::new(env!("CARGO_BIN_EXE_server"))
            .args(modelfuzz_report::split_options(command).unwrap())
            .arg("--cluster=cluster.toml")
            .current_dir(&self.0)
            .output()
            .unwrap();

        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert_eq!(output.status.code(), Some(code), "{command}: {text}");
        for part in parts {
            assert!(text.contains(part), "{command}: no `{part}` in\n{text}");
        }
        text
    }
}

#[test]
fn a_fault_that_is_turned_off_causes_no_failure() {
    let cluster = Cluster::new("");
    cluster.write("lose", POWER_FAILURE);
    cluster.run("-runs=40 -seed=1", FUZZ_FAILURE, &[LOST_DATA]);

    cluster.configure(
        "faults.disable = ['crash lose']\nfaults.enable = ['crash-at']",
        "",
    );
    let parts = [
        "cannot be found: crash lose",
        " calls succeeded (",
        "the connection was closed (",
    ];
    cluster.run("-runs=40 -seed=1", SUCCESS, &parts);
    cluster.run("replay lose", USAGE, &["(`crash n1 lose`) does not run"]);

    cluster.configure("faults.disable = ['crash', 'client', 'timeout']", "");
    cluster.run("-runs=10 -seed=1", SUCCESS, &[]);

    cluster.configure("faults.disable = ['power']", "");
    cluster.run("-runs=1", USAGE, &["unknown fault or operation `power`"]);
}

#[test]
fn the_search_finds_a_race_only_with_pauses() {
    let cluster = Cluster::of("race.c");
    let keys = "nodes = 1\nserver.command = ['{here}/a.out', 'abort']";
    cluster.write("cluster.toml", keys);
    cluster.run("-runs=100 -seed=1", SUCCESS, &[]);

    cluster.write(
        "cluster.toml",
        &format!("{keys}\nfaults.enable = ['pause']"),
    );
    let signature = "Assertion `seen != 2' failed";
    let run = "-runs=2000 -seed=1 -exact_artifact_path=found";
    cluster.run(run, FUZZ_FAILURE, &[signature]);
    cluster.run("replay found", FAILURE, &[signature, ". pause n1 "]);
    cluster.run("-runs=100 -seed=1 --disable=pause", SUCCESS, &[]);
}

#[test]
fn an_ignored_failure_does_not_end_a_run() {
    let cluster =
        Cluster::new("known_failures.test = { signature = 'has_data', reason = 'a test' }");
    cluster.write("lose", POWER_FAILURE);
    let ended = "the known failure \"has_data\" ended ";

    cluster.seed(POWER_FAILURE);
    cluster.run("seeds -runs=5 -seed=1", SUCCESS, &[ended]);
    cluster.run("replay lose", FAILURE, &[LOST_DATA, "note: runs suppress"]);

    let parts = ["job 1:\noperation", "job 2:\noperation", ended];
    cluster.run("-runs=5 -seed=1 --jobs=2", SUCCESS, &parts);
}

#[test]
fn a_campaign_does_not_take_a_suppressed_or_disabled_bug_for_fixed() {
    let cluster = Cluster::new("");
    cluster.run(
        "campaign night --jobs=1 --runs=4 --disable=crash",
        SUCCESS,
        &[],
    );
    cluster.write("night/corpus/lose.txt", POWER_FAILURE);

    cluster.run("campaign night --worker=0 --runs=4", SUCCESS, &[]);
    cluster.run("campaign night --merge --seconds=1", FAILURE, &[LOST_DATA]);

    let merge = "campaign night --merge --seconds=1 --known-failure='has_data -- a test'";
    cluster.run(
        merge,
        SUCCESS,
        &["ignored: ", "suppressed as a known failure: a test"],
    );

    fs::remove_file(cluster.0.path().join("night/corpus/lose.txt")).unwrap();
    let round = "campaign night --jobs=1 --runs=4 --disable=crash";
    cluster.run(
        round,
        SUCCESS,
        &["ignored: ", "the disabled choice `crash n"],
    );
}

#[test]
fn a_campaign_does_not_take_a_bug_that_weaker_options_hide_for_fixed() {
    let cluster = Cluster::new("");
    fs::create_dir(cluster.0.path().join("night")).unwrap();
    cluster.run("campaign night --merge", UNKNOWN, &[]);
    cluster.write("night/corpus/lose.txt", POWER_FAILURE);

    // Without a stable phase to restart the node, the failure needs both choices.
    let round = "campaign night --jobs=1 --runs=4";
    let line = format!("{round} --oracles=none --max-choices=2");
    cluster.run(&line, FAILURE, &[LOST_DATA]);

    let line = format!("{round} --oracles=conformance --max-choices=1");
    cluster.run(&line, FAILURE, &[LOST_DATA, "--max-choices=2"]);
}

#[test]
fn a_campaign_follows_a_bug_that_a_code_change_has_moved() {
    let cluster = Cluster::of("heartbeat.c");
    let break_restart_of = |node: &str| {
        let script = format!(
            "[ -e data ] && [ {{node}} = {node} ] && exit 3; rm -f data; exec $0 {{port}} {{port}}"
        );
        let command = format!("server.command = ['sh', '-c', '{script}', '{{here}}/a.out']");
        cluster.write("cluster.toml", &format!("nodes = 2\n{command}"));
    };
    let round = "campaign night --jobs=1 --runs=4 --max-choices=5";
    let merge = "campaign night --merge --max-choices=5";

    break_restart_of("n1");
    fs::create_dir(cluster.0.path().join("night")).unwrap();
    cluster.run(merge, UNKNOWN, &[]);
    cluster.write("night/corpus/seed.txt", "crash n1 keep\nrestart n1");
    cluster.run(round, FAILURE, &["needs crash"]);

    break_restart_of("n2");
    cluster.run(merge, FAILURE, &["needs crash"]);
    let parts = ["crash n2", "occurs with the stored schedule"];
    cluster.run("replay night/failures/1.txt", FAILURE, &parts);

    break_restart_of("none");
    cluster.run(round, SUCCESS, &["no longer seen: "]);
}

#[test]
fn a_campaign_discards_its_evidence_when_a_cluster_file_or_the_api_spec_changes() {
    let cluster = http_register(HTTP_READ);
    cluster.write("base.toml", &cluster.read("cluster.toml"));
    cluster.write(
        "cluster.toml",
        "extends = 'base.toml'\ncheck.api = 'Own.tla'",
    );
    cluster.write("Own.tla", "---- MODULE Own ----\nEXTENDS Register\n====");
    cluster.write("notes", "");

    let keeps_evidence = || {
        let round = "campaign night --jobs=1 --runs=4 --max-choices=5 --disable=crash";
        cluster.run(round, SUCCESS, &[]);

        let state: Value = cluster.read("night/state.json").parse().unwrap();
        let last = state["rounds"].as_array().unwrap().last().unwrap();
        state["evidence"]["ledger"]["executions"].as_u64() > last["executions"].as_u64()
    };
    assert!(!keeps_evidence());

    for name in ["notes", "cluster.toml", "base.toml", "Own.tla"] {
        cluster.write(name, &(cluster.read(name) + "\n# changed"));
        assert_eq!(keeps_evidence(), name == "notes", "{name}");
    }
}

#[test]
fn a_campaign_reports_executions_that_were_only_partly_checked() {
    for (held, code, verdict) in [(2, SUCCESS, "passed"), (1, UNKNOWN, "unknown")] {
        let cluster = http_register(HTTP_READ);
        let campaign = "campaign night --max-choices=5 --disable=crash";
        for index in 0..2 {
            cluster.run(
                &format!("{campaign} --worker={index} --runs=4"),
                SUCCESS,
                &[],
            );
        }

        // Reaching the real limits would take too long.
        for worker in fs::read_dir(cluster.0.path().join("night/workers")).unwrap() {
            let path = worker.unwrap().path().join("1.messages");
            let messages = fs::read_to_string(&path).unwrap();
            let line = messages.lines().rfind(|line| line.contains("Evidence"));
            let mut message: Value = line.unwrap().parse().unwrap();
            let tally = &mut message["Evidence"]["ledger"]["tallies"]["api"];
            (tally["undecided"], tally["held"]) = (1.into(), held.into());
            fs::write(path, format!("{message}\n")).unwrap();
        }

        let warnings = ["undecided in 2 of "];
        cluster.run(&format!("{campaign} --merge"), code, &warnings);
        let page = cluster.read("night/report/index.html");
        assert!(warnings.iter().all(|it| page.contains(it)), "{page}");

        let report: Value = cluster.read("night/report/report.json").parse().unwrap();
        let mut rows = report["properties"].as_array().unwrap().iter();
        let row = rows.find(|row| row["name"] == "api").unwrap();
        assert_eq!(row["verdict"], verdict);
    }
}

#[test]
fn the_verdict_is_unknown_if_no_final_test_command_runs() {
    let (quick, endless) = ("true", "sleep 100000");
    for (first, body, others, code) in [
        (
            "parallel_driver_a",
            quick,
            "finally_b eventually_c",
            SUCCESS,
        ),
        (
            "parallel_driver_a",
            endless,
            "finally_b eventually_c",
            UNKNOWN,
        ),
        ("parallel_driver_a", endless, "eventually_b", SUCCESS),
        ("anytime_a", quick, "eventually_b", UNKNOWN),
        ("anytime_a", quick, "anytime_b", SUCCESS),
    ] {
        let cluster = Cluster::new(
            "client.test_directory = 'main'
             waivers.'test/main/parallel_driver_a' = 'It may run for ever.'",
        );
        fs::create_dir(cluster.0.path().join("main")).unwrap();

        let others = others.split(' ').map(|name| (name, quick));
        for (name, body) in others.chain([(first, body)]) {
            let path = cluster.0.path().join("main").join(name);
            fs::write(&path, format!("#!/bin/sh\n{body}")).unwrap();
            fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
        }

        let run = "-runs=12 -seed=1 --max-choices=10 --disable=crash";
        let output = cluster.run(run, code, &[]);
        assert_eq!(output.contains("check `test`"), code == UNKNOWN);
    }
}

#[test]
fn lists_can_be_repeated_and_replay_needs_no_ignore() {
    let cluster = Cluster::new("");
    cluster.seed(POWER_FAILURE);
    let run = "seeds -runs=4 -seed=1 -exact_artifact_path=found";

    let without = format!("{run} --disable='crash lose' --disable=partition");
    cluster.run(&without, SUCCESS, &["crash lose", "partition"]);

    let ignore = format!(
        "{run} --known-failure='first cause -- a test' --known-failure='has_data -- not fixed yet'"
    );
    cluster.run(
        &ignore,
        SUCCESS,
        &["\"first cause\" ended 0", "\"has_data\" ended"],
    );

    let printed = " found --cluster=cluster.toml\n";
    cluster.run(
        &format!("{run} --known-failure='other -- a test'"),
        FUZZ_FAILURE,
        &[printed],
    );
    cluster.run("replay found.txt", FAILURE, &[LOST_DATA]);
    cluster.run(
        "replay found.txt --known-failure='other -- a test'",
        USAGE,
        &["'--known-failure'"],
    );

    let head =
        "# modelfuzz schedule, format 1\n# options --known-failure='has_data -- not fixed yet'";
    cluster.write("hidden", &format!("{head}\ncrash n1 lose\nrestart n1"));
    cluster.run("minimize hidden", SUCCESS, &[LOST_DATA]);
    cluster.run("replay hidden", FAILURE, &[LOST_DATA]);
}

#[test]
fn servers_must_recover_after_a_partition() {
    let cluster = Cluster::new("");
    cluster.write("Peers.tla", SPEC);
    cluster.write("Peers.cfg", "INIT Init NEXT Next CONSTANT Node = {n1, n2}");
    cluster.write("log.toml", "ignore_lines = ['^[^{]']");
    cluster.write("cut", "partition {n1}\ntick n1 2");
    let keys = "check.spec = 'Peers.tla'\ncheck.log_format = 'log.toml'\nfaults.disable = ['crash', 'timeout']";

    cluster.configure(keys, "");
    cluster.run("replay cut", SUCCESS, &["the stable phase follows with"]);

    cluster.configure(keys, "'resentful'");
    let parts = ["failure: liveness: AfterHealing needs", "~suspects[i]"];
    cluster.run("replay cut", FAILURE, &parts);
}

#[test]
fn check_target_finds_the_timeouts_of_a_server() {
    // The server suspects its peer after 620 ms, and accepts writes again after 2,500 ms.
    let parts = [
        "time.per_timeout = \"700ms\" (now 1000ms)",
        "n1 after 1, n2 after 1",
        "n1 printed: {\"event\": \"Suspect\"}",
        "unusual: n1 700 ms, n2 700 ms",
        "a node crashes: n1 3000 ms, n2 3000 ms",
        "time.per_tick = \"1000ms\" (now 500ms)",
    ];
    Cluster::new("faults.disable = ['crash lose']").run("check-target --runs=1", SUCCESS, &parts);
}

#[test]
fn a_replay_whose_search_reaches_its_limit_has_no_verdict() {
    let cluster = Cluster::new("check.api = 'Api.tla'");
    // The search would have to try every ordering of the calls with delayed replies.
    cluster.write(
        "Api.tla",
        r"---- MODULE Api ----
        EXTENDS Naturals, Sequences
        VARIABLES log, result
        Init == log = <<>> /\ result = 0
        Set(value) == value < 99 /\ log' = Append(log, value)
        ====",
    );
    let delayed = "call n1 set\n".repeat(30);
    cluster.write(
        "calls.txt",
        &format!("client n1 replies\n{delayed}call 99 n2 set\ntick n1"),
    );

    cluster.run("replay calls.txt", UNKNOWN, &["unknown: the search"]);
}

/// Returns a cluster with an extra spec definition and extra cluster file keys.
fn with_spec(definition: &str, keys: &str) -> Cluster {
    let cluster = Cluster::of("heartbeat.c");
    cluster.write(
        "Peers.tla",
        &SPEC.replace("\n====", &format!("\n{definition}\n====")),
    );
    cluster.write("Peers.cfg", "INIT Init NEXT Next CONSTANT Node = {n1, n2}");
    cluster.write("log.toml", "ignore_lines = ['^[^{]']");

    let spec = "check.spec = 'Peers.tla'\ncheck.log_format = 'log.toml'\nfaults.disable = ['crash', 'timeout']";
    cluster.configure(&format!("{spec}\n{keys}"), "");
    cluster
}

#[test]
fn a_run_in_which_no_call_succeeds_has_the_verdict_unknown() {
    // A reply needs a heartbeat, and no time passes in these schedules.
    let run = "-runs=30 -seed=1 --max-choices=1 --oracles=conformance";
    let parts = ["no reply (", "does not check `calls`"];
    Cluster::new("").run(run, UNKNOWN, &parts);
}

#[test]
fn a_system_that_never_serves_a_call_gets_no_verdict() {
    // A reply needs a heartbeat, and the stable phase ends before the next heartbeat.
    let cluster = Cluster::new("time.per_tick = '1ms'\ncheck.stable_rounds = 1");
    let parts = [
        "the last call received no reply",
        "no call succeeded, even without faults",
    ];

    cluster.run("-runs=1000", UNKNOWN, &parts);
    cluster.run("-runs=1000 --jobs=2", UNKNOWN, &parts[1..]);
}

#[test]
fn a_cluster_file_can_require_actions() {
    let run = |keys, code, expected| {
        let cluster = with_spec("Forget == suspects' = suspects", keys);

        // `Suspect` needs a long partition.
        cluster.seed("partition {n1}\ntick n1 4");
        cluster.run("seeds -runs=5 -seed=1", code, &[expected]);
    };

    let missing = "modelfuzz: actions that never occurred: Forget\n";
    run("check.require = ['Trust']", SUCCESS, missing);

    let unknown = "too short to check `require/Forget`\n";
    run("check.require = ['Trust', 'Forget']", UNKNOWN, unknown);
}

#[test]
fn a_failure_without_any_choice_stops_the_run_at_once() {
    let stops = "stopping, because the system fails even with an empty schedule";
    let run = "--keep-going -runs=1000";

    // The spec rejects the first line of each server.
    let cluster = with_spec(
        "",
        "known_failures.test = { signature = 'Trust', reason = 'a test' }",
    );
    cluster.write(
        "Peers.tla",
        &SPEC.replace("Trust(i) ==", "Trust(i) == suspects[i] /\\"),
    );
    cluster.run(run, FUZZ_FAILURE, &[stops, "modelfuzz: 1 execution,"]);
    cluster.run(
        &format!("{run} --jobs=2"),
        FUZZ_FAILURE,
        &[stops, "modelfuzz: 2 executions"],
    );

    cluster.write("empty", "# modelfuzz schedule, format 1\n");
    let parts = ["n1 | {\"event\": \"Trust\"}", "when the system started"];
    cluster.run("replay empty --format=verbose", FAILURE, &parts);

    // This spec fails only at the end of the empty schedule.
    cluster.write(
        "Peers.tla",
        &SPEC.replace(": ~suspects[i]", ": suspects[i]"),
    );
    cluster.run(run, FUZZ_FAILURE, &[stops, "modelfuzz: 1 execution,"]);
}

/// A read for `http_register.c` that treats a 404 as a missing value.
const HTTP_READ: &str = "request = 'GET /value'
    expected_errors = '^404'
    result = 'if $status == 404 then null else . end'";

/// Returns a cluster that runs `http_register.c`, given the keys of its `read` operation.
fn http_register(read: &str) -> Cluster {
    let cluster = Cluster::of("http_register.c");
    let text = format!(
        "nodes = 1
        server.command = ['{{here}}/a.out', '{{port}}']
        client.protocol = 'http'
        check.api = 'Register'
        [operations]
        write = 'PUT /value {{value}}'
        [operations.read]
        {read}"
    );
    cluster.write("cluster.toml", &text);
    cluster.write("calls", "call n1 read\ncall n1 write\ncall n1 read");
    cluster
}

#[test]
fn an_unclassified_404_is_a_setup_error() {
    let run = "-runs=20 -seed=1 --disable=crash";
    let parts = [
        "`operations.read`: this reply is not a result",
        "expected_errors = \"^404\"",
    ];

    http_register("request = 'GET /value'").run(run, USAGE, &parts);
    http_register("request = 'GET /value'\nindefinite_errors = '^404'").run(run, SUCCESS, &[]);
}

#[test]
fn the_node_count_must_not_contradict_the_cluster_file() {
    let cluster = http_register(HTTP_READ);
    for command in ["-runs=1 --nodes=3", "replay calls --nodes=2"] {
        cluster.run(command, USAGE, &["the cluster file sets `nodes = 1`"]);
    }
    cluster.run("replay calls --nodes=1", SUCCESS, &[]);
}

#[test]
fn a_wrong_type_is_a_failure_unless_the_healthy_cluster_returns_it() {
    let cluster = http_register(HTTP_READ);
    let signature = "linearizability: read returned a result of the wrong type";
    cluster.run(
        "-runs=200 -seed=1 -exact_artifact_path=found",
        FUZZ_FAILURE,
        &[signature],
    );
    cluster.run("replay found.txt", FAILURE, &[signature]);

    let always = http_register(&HTTP_READ.replace("else .", "else \"text\""));
    always.run(
        "replay calls",
        USAGE,
        &["cannot compare", "`result` filter"],
    );
}

#[test]
fn a_request_that_never_worked_is_a_setup_error() {
    let cluster = http_register("request = 'GET /typo'\ndefinite_errors = '^404'");
    for command in ["-runs=10", "replay calls", "minimize calls"] {
        cluster.run(
            command,
            USAGE,
            &["error: `read` never succeeds, even without faults"],
        );
    }
}

/// Returns a register whose reads are all wrong, so that even the empty schedule fails.
fn broken_register() -> Cluster {
    http_register("request = 'GET /value'\nexpected_errors = '^404'\nresult = '-1'")
}

#[test]
fn the_verdict_is_unknown_if_known_failures_end_every_execution() {
    let cluster = broken_register();
    let run = "-runs=6 -seed=1 --max-choices=5 --known-failure='linearizability -- a test'";
    let parts = ["a known failure ended it"];

    cluster.run(run, UNKNOWN, &parts);
    cluster.run(&format!("{run} --jobs=2"), UNKNOWN, &parts);
}

#[test]
fn a_run_without_reads_has_the_verdict_unknown() {
    let run = "-runs=5 -seed=1 --disable=crash";
    let parts = ["check `api/read-after-write`"];
    http_register(&format!("{HTTP_READ}\nweight = 0")).run(run, UNKNOWN, &parts);

    let cluster = http_register(HTTP_READ);
    cluster.run(run, SUCCESS, &[]);

    let run = format!("{run} --disable=read");
    cluster.run(&run, UNKNOWN, &parts);
    cluster.run(&format!("{run} --jobs=2"), UNKNOWN, &parts);
}

#[test]
fn a_filter_that_crashes_is_not_blamed_on_the_server() {
    let parts =
        ["error: a jq filter in the cluster file overflowed the stack or ran out of memory"];

    for filter in [r#""[" * 1000000 | fromjson"#, r#""x" * 999999999999999999"#] {
        let at_startup = http_register(&HTTP_READ.replace("else .", &format!("else {filter}")));
        at_startup.run("-runs=10", USAGE, &parts);

        // The value is empty only after a power failure.
        let branch = format!(r#"elif . == "" then {filter} else"#);
        let later = http_register(&HTTP_READ.replace("else", &branch));
        later.write("lose", "call n1 write\ncrash n1 lose\nrestart n1");
        later.run("replay calls", SUCCESS, &[]);
        for command in [
            "replay lose",
            "minimize lose",
            "-runs=200 -seed=1",
            "-runs=200 -seed=1 --jobs=2",
        ] {
            let text = later.run(command, USAGE, &parts);
            assert!(
                !text.contains("crash-") && !text.contains("recovered"),
                "{text}"
            );
        }
    }
}

#[test]
fn a_filter_has_limited_time_and_memory() {
    for (filter, problem) in [
        (
            r#""x" * 9999 | explode | .[] as $a | .[] as $b | .[] | empty"#,
            "ran for over 5s",
        ),
        (
            r#"["x" * 9999 | explode[] | "x" * 300000] | length"#,
            "used over 256 MiB",
        ),
    ] {
        let cluster = http_register(&HTTP_READ.replace("else .", &format!("else {filter}")));
        cluster.run("-runs=10", USAGE, &[problem, filter]);
    }
}

#[test]
fn reports_show_the_http_messages_of_clients() {
    let cluster = http_register(HTTP_READ);
    let parts = [
        "call 1 receives from n1: HTTP 404",
        "call 2 sends to n1: PUT /value 2",
        "call 3 receives from n1: HTTP 200 2",
    ];
    cluster.run("replay calls", SUCCESS, &parts);

    cluster.run("replay calls --format=html --out=report.html", SUCCESS, &[]);
    let html = cluster.read("report.html");
    assert!(parts.iter().all(|part| html.contains(part)), "{html}");
}

#[test]
fn another_cluster_does_not_inherit_a_recording() {
    // The empty schedule fails, so every run finds the same input.
    let name = "crash-da39a3ee5e6b4b0d3255bfef95601890afd80709";
    let cluster = broken_register();
    let read = |name: &str| cluster.read(name);
    for _ in 0..2 {
        cluster.run("-runs=10", FUZZ_FAILURE, &[&format!("{name} ")]);
    }

    cluster.write(
        "cluster.toml",
        &read("cluster.toml").replace("nodes = 1", "nodes = 2"),
    );
    cluster.run("-runs=10", FUZZ_FAILURE, &[&format!("{name}-new ")]);
    assert!(read(&format!("{name}.txt")).contains("# nodes 1"));
    assert!(read(&format!("{name}-new.txt")).contains("# nodes 2"));

    let exact = format!("-runs=10 -exact_artifact_path={name}");
    cluster.run(&exact, FUZZ_FAILURE, &["records another setup"]);
}

#[test]
fn reports_show_the_http_messages_of_a_client_program() {
    let cluster = Cluster::of("http_register.c");
    cluster.write(
        "client.py",
        r"import json, socket, sys
for line in sys.stdin:
    with socket.create_connection(('127.0.0.1', 7001)) as server:
        server.send(b'GET /value HTTP/1.0\r\n\r\n')
        server.recv(999)
    print(json.dumps({'id': json.loads(line)['id'], 'result': None}), flush=True)",
    );
    cluster.write(
        "cluster.toml",
        "nodes = 1
        server.command = ['{here}/a.out', '{port}']
        client.command = ['/usr/bin/python3', '-S', '{here}/client.py']
        operations.read.check = false",
    );
    cluster.write("calls", "call n1 read");

    let parts = [
        "the client sends to n1: GET /value",
        "n1 sends to the client: HTTP 404 Not Found",
    ];
    cluster.run("replay calls", SUCCESS, &parts);
}

#[test]
fn an_input_matches_its_text_file_even_if_a_grammar_is_ambiguous() {
    let cluster = Cluster::of("register.c");
    cluster.write(
        "cluster.toml",
        "nodes = 1
        server.command = ['{here}/a.out', '{port}']
        client.protocol = 'lines'
        operations.get = '{(GET|GE{(T|TS)})}'",
    );

    // The call uses the second way to spell `GET`, whereas parsing its text finds the first.
    let call = [&[0xc1, 0, 0, 1, 0, 0][..], &[1; 10]].concat();
    fs::write(cluster.0.path().join("input"), call).unwrap();
    let text = "# modelfuzz schedule, format 1\n# target server\ncall 1 n1 get `GET`";
    cluster.write("input.txt", text);

    let output = cluster.run("replay input", SUCCESS, &["get `GET`"]);
    assert!(!output.contains("differ from"), "{output}");

    cluster.write("input.txt", &text.replace("GET", "GETS"));
    cluster.run("replay input", SUCCESS, &["differ from"]);
}
