//! Tests the systems in this repository. Random schedules and fuzz runs must find the known and
//! injected bugs, and no others.
//!
//! Each test requires its system's Cargo feature. The slow tests run in `.ci/weekly`.

#![cfg_attr(
    not(feature = "all"),
    allow(dead_code, unused_imports, reason = "some tests are left out")
)]

use std::fs;

use modelfuzz_core::Target;
use modelfuzz_core::schedule::Schedule;
use modelfuzz_core::schedule::text::TextFormat;
use modelfuzz_testkit::browser;

use crate::runner::{
    CRASH, Directory, FAILURE, Output, RANDOM, SUCCESS, UNKNOWN, USAGE, repository,
};

/// Options for all checks that do not need the spec.
const WITHOUT_SPEC: &str = "--no-model --oracles=all";

/// Checks that no oracle rejects an execution, that the target is deterministic, and that its
/// corpus is up to date. `options` ignore known bugs.
fn check(target: &str, options: &str) {
    check_with_choices(target, options, 240);
}

/// Like [`check`], but sets the schedule length for the three-node searches.
fn check_with_choices(target: &str, options: &str, choices: usize) {
    check_corpus(target, options);
    let directory = Directory::new();

    for arguments in [
        &format!("-runs=500 --max-choices={choices}"),
        "-runs=100 --nodes=4 --max-choices=120",
        "-runs=100 --nodes=5 --max-choices=120",
    ] {
        directory.run(target, &format!("{RANDOM} {arguments} {options}"), SUCCESS);
    }
    short_run(
        &directory,
        target,
        &format!("{RANDOM} -runs=20 --max-choices={choices} --compare-evaluators {options}"),
    );
    directory.run(
        target,
        &format!("check-target --runs=30 {options}"),
        SUCCESS,
    );

    let statistics = directory
        .run(
            target,
            &format!("-runs=1000 -seed=1 --max-choices=60 {options}"),
            SUCCESS,
        )
        .statistics();
    assert!(statistics.features > 200, "{statistics:?}");
}

/// Checks that a target's corpus passes and reaches more features than the same number of new
/// schedules.
fn check_corpus(target: &str, options: &str) {
    let directory = Directory::new();
    let corpus = repository(&format!("corpus/{target}"));
    std::os::unix::fs::symlink(corpus, directory.path().join("corpus")).unwrap();

    // New schedules may show symptoms of a known bug, but only their features matter here.
    let words = options.split(' ');
    let others = Vec::from_iter(words.filter(|word| !word.starts_with("--oracles=")));
    let unchecked = format!("{} --oracles=none", others.join(" "));
    let count = directory.files("corpus").len();
    directory.create("drawn");
    short_run(
        &directory,
        target,
        &format!("-runs={count} -seed=1 drawn {unchecked}"),
    );

    let stored = directory.run(target, &format!("-runs=0 corpus {options}"), SUCCESS);
    let drawn = short_run(&directory, target, &format!("-runs=0 drawn {unchecked}"));
    let [stored, drawn] = [stored, drawn].map(|output| output.statistics().features);
    assert!(stored > drawn, "{stored} and {drawn}: see corpus/README.md");
}

/// Runs a search that must find no failure, but may be too short to try all of a target's settings.
fn short_run(directory: &Directory, target: &str, arguments: &str) -> Output {
    let output = Output::of(&mut directory.command(target, arguments));

    let mut code = SUCCESS;
    for line in output.stderr.lines() {
        if line.starts_with("unknown:") {
            assert!(line.contains("too short to check `setting/"), "{output:#?}");
            code = UNKNOWN;
        }
    }
    output.with_code(code)
}

/// Returns the name of the oracle that finds an injected bug first in random schedules.
fn oracle(target: &str, bug: &str, options: &str) -> String {
    let directory = Directory::new();
    let arguments = format!("{RANDOM} --inject={bug} {options}");
    let output = directory.run(target, &arguments, CRASH);

    let (oracle, _) = output.failure().split_once(':').unwrap();
    oracle.to_owned()
}

/// Checks which oracle finds each injected bug.
fn check_injected_bugs(
    target: &dyn Target,
    options: &str,
    expected: impl Fn(&str) -> &'static str,
) {
    assert!(!target.description().injected_bugs.is_empty());

    for (bug, _) in target.description().injected_bugs {
        let options = format!("--oracles=conformance,liveness --max-choices=240 {options}");
        assert_eq!(oracle(target.name(), bug, &options), expected(bug), "{bug}");
    }
}

#[test]
fn the_small_systems_pass_a_short_run() {
    let directory = Directory::new();

    for target in [
        "micro_raft",
        #[cfg(feature = "c_register")]
        "c_register",
        #[cfg(feature = "two_phase_commit")]
        "two_phase_commit",
    ] {
        directory.run(target, &format!("{RANDOM} -runs=8 --oracles=all"), SUCCESS);
    }
}

#[cfg(feature = "two_phase_commit")]
#[test]
#[ignore = "slow"]
fn two_phase_commit() {
    check("two_phase_commit", "--oracles=all");

    let target = two_phase_commit_target::simulation();
    check_injected_bugs(&target, "-runs=20000", |_| "conformance");

    for (bug, _) in target.description().injected_bugs {
        let oracle = oracle(
            "two_phase_commit",
            bug,
            &format!("-runs=20000 {WITHOUT_SPEC}"),
        );
        assert!(
            *bug != "inquiry_not_answered" || oracle == "liveness",
            "{oracle}"
        );
    }
}

#[cfg(feature = "c_register")]
#[test]
#[ignore = "slow"]
fn c_register() {
    check("c_register", "--oracles=all");
}

#[test]
#[ignore = "slow"]
fn micro_raft() {
    check("micro_raft", "--oracles=all");
    Directory::new().micro_raft(&format!("{RANDOM} -runs=1000 --oracles=all"), SUCCESS);

    for bug in ["read_without_quorum", "read_before_commit"] {
        assert_eq!(
            oracle("micro_raft", bug, &format!("-runs=4000 {WITHOUT_SPEC}")),
            "linearizability",
            "{bug}"
        );
    }
}

/// The rarest bugs need more executions than this test has.
#[test]
#[ignore = "slow"]
fn micro_raft_bugs_are_found_and_minimised() {
    let directory = Directory::new();
    let mut sizes = Vec::new();
    for (bug, _) in micro_raft_target::simulation().description().injected_bugs {
        let options = "-runs=4000 --max-choices=60 --oracles=conformance,liveness";
        let arguments = format!("{RANDOM} {options} --inject={bug} -artifact_prefix={bug}/");
        directory.create(bug);
        let output = Output::of(&mut directory.command("micro_raft", &arguments));

        let expected = match *bug {
            "candidate_gives_up" => "liveness: ",
            "rejection_asserted" => "crash: ",
            _ if output.code == Some(SUCCESS) => continue,
            _ => "conformance: ",
        };
        assert!(output.failure().starts_with(expected), "{bug}: {output:#?}");

        let file = directory.schedule(bug, "");
        directory.micro_raft(&format!("minimize {file}.txt --out={bug}/smaller"), SUCCESS);
        let bytes = fs::read(directory.path().join(bug).join("smaller")).unwrap();
        sizes.push(Schedule::from_bytes(&bytes, usize::MAX).0.len());
    }

    assert!(sizes.len() >= 39, "{sizes:?}");
    sizes.sort_unstable();
    assert!(sizes[sizes.len() / 2] <= 15, "{sizes:?}");
}

#[test]
#[ignore = "slow"]
fn minimize_is_at_least_as_good_as_libfuzzer() {
    let target = micro_raft_target::simulation();
    let format = TextFormat::of(&target, &target.defaults()).unwrap();

    for (bug, schedule) in [
        ("applied_twice", include_str!("schedules/applied_twice.txt")),
        (
            "commit_old_term",
            include_str!("schedules/commit_old_term.txt"),
        ),
    ] {
        let directory = Directory::new();
        let file = "found";
        directory.write(file, format.parse(schedule).unwrap().to_bytes());

        directory.micro_raft(
            &format!("minimize {file} --inject={bug} --out=ours"),
            SUCCESS,
        );

        // `cargo fuzz tmin` uses the same flags.
        let flags = "-minimize_crash=1 -runs=255 -exact_artifact_path=theirs -seed=1";

        // libFuzzer would leave the last choices to the stable phase, but our minimiser keeps them.
        let options = format!("--inject={bug} --oracles=conformance");
        directory.micro_raft(&format!("{flags} {options} {file}"), SUCCESS);
        directory.micro_raft(&format!("replay theirs {options}"), FAILURE);

        let theirs = directory.size("theirs");
        assert!(
            theirs < directory.size(file),
            "libFuzzer has removed nothing"
        );
        assert!(
            directory.size("ours") <= theirs,
            "{bug}: {} bytes, libFuzzer {theirs}",
            directory.size("ours")
        );
    }
}

#[cfg(feature = "omnipaxos")]
#[test]
#[ignore = "slow"]
fn omnipaxos() {
    check("omnipaxos", "--oracles=all");
    check_injected_bugs(
        &omnipaxos_target::simulation(),
        "-runs=3000",
        |_| "conformance",
    );

    let oracle = oracle(
        "omnipaxos",
        "last_entry_not_persisted",
        &format!("-runs=3000 {WITHOUT_SPEC}"),
    );
    // An assertion in the crate or the adapter may detect the lost entry first.
    let oracles = ["agreement", "durability", "quorum", "crash", "assertion"];
    assert!(oracles.contains(&oracle.as_str()), "{oracle}");
}

#[cfg(feature = "chitchat")]
#[test]
#[ignore = "slow"]
fn chitchat() {
    modelfuzz_testkit::check_parallel_searches(chitchat_target::simulation, 1000);

    let output = Directory::new().run("chitchat", "-seed=1 -runs=20000", CRASH);
    output.reports("the nodes see these keys of");
}

#[cfg(feature = "openraft")]
#[test]
#[ignore = "slow"]
fn openraft() {
    modelfuzz_testkit::check_parallel_searches(openraft_target::simulation, 1000);

    let ignored = "--allow-bug=late_entries,early_purge,blocked_election,log_gap";
    check("openraft", &format!("--oracles=all {ignored}"));
    check_injected_bugs(
        &openraft_target::simulation(),
        &format!("-runs=3000 {ignored}"),
        |bug| match bug {
            "apply_panics" => "crash",
            _ => "conformance",
        },
    );

    let arguments = format!("{RANDOM} -runs=20000 --snapshots=off --membership=off");
    let output = Directory::new().run("openraft", &arguments, CRASH);
    output.reports("SendLate needs");
}

#[cfg(feature = "gossip")]
#[test]
fn the_example_of_the_readme_fails_as_shown() {
    let output = Directory::new().run("gossip", "-seed=1 -runs=1000", CRASH);

    let readme = fs::read_to_string(repository("README.md")).unwrap();
    let shown = format!("gossip\nfailure: {}\n", output.failure());
    assert!(readme.contains(&shown), "{output:#?}");
}

#[cfg(feature = "raft_rs")]
const RAFT_RS_BUGS: &str = "--allow-bug=next_index_not_above_match";

#[cfg(feature = "raft_rs")]
#[test]
#[ignore = "slow"]
fn raft_rs() {
    check("raft_rs", &format!("--oracles=all {RAFT_RS_BUGS}"));

    for (bug, nodes) in [("ack_before_sync", 3), ("double_vote", 4)] {
        let oracle = oracle(
            "raft_rs",
            bug,
            &format!("-runs=60000 --nodes={nodes} {WITHOUT_SPEC}"),
        );
        // The crate panics if the leader commits an entry that the node has lost.
        let oracles = [
            "agreement",
            "quorum",
            "commit",
            "leader",
            "durability",
            "linearizability",
            "crash",
        ];
        assert!(oracles.contains(&oracle.as_str()), "{bug}: {oracle}");
    }
}

#[cfg(feature = "raft_rs")]
#[test]
fn the_report_of_the_readme_fits_on_one_screen() {
    const SCRIPT: &str = r#"
        const texts = (selector) => [...document.querySelectorAll(selector)]
            .filter((node) => node.getBoundingClientRect().bottom <= innerHeight)
            .map((node) => node.textContent);
        const report = document.createElement("pre");
        report.id = "report";
        report.textContent = JSON.stringify({ rows: texts(".line"), labels: texts(".chart text") });
        document.body.append(report);"#;

    let directory = Directory::new();
    directory.write("bug.txt", include_str!("schedules/raft_rs_555.txt"));
    let replay = directory.run("raft_rs", "replay bug.txt --format=html", FAILURE);

    let window = (1400, 1100);
    let Some(report) = browser::run_script(&replay.stdout, SCRIPT, directory.path(), window, false)
    else {
        return;
    };
    let report: serde_json::Value = serde_json::from_str(&report).unwrap();

    // The first row is the start.
    let rows = report["rows"].as_array().unwrap();
    assert_eq!(rows.len(), 1 + 12, "{report}");
    assert!(rows[3].to_string().contains("BecomeLeader"), "{report}");
    assert!(rows[12].to_string().contains("failure"), "{report}");
    assert_eq!(report["labels"][0], "VoteRequest");
}

/// Fuzzes without a corpus until a bug is found, replays the input and lets libFuzzer minimise it.
#[cfg(feature = "raft_rs")]
#[test]
#[ignore = "slow"]
fn raft_rs_bugs_are_found_by_fuzzing() {
    for (bug, nodes, signature) in [
        ("double_vote", 4, "conformance: BecomeLeader needs"),
        ("ack_before_sync", 3, "conformance: Handle"),
    ] {
        let directory = Directory::new();
        let options =
            format!("--inject={bug} --nodes={nodes} --oracles=conformance {RAFT_RS_BUGS}");
        let output = directory.run(
            "raft_rs",
            &format!("-runs=300000 -seed=1 -verbosity=0 {options}"),
            CRASH,
        );
        assert!(output.failure().starts_with(signature), "{output:#?}");

        let file = directory.schedule(".", "crash-");
        let replay =
            |file: &str| directory.run("raft_rs", &format!("replay {file} {options}"), FAILURE);
        assert_eq!(replay(&file).failure(), output.failure());

        let flags = "-minimize_crash=1 -runs=1000 -seed=1 -exact_artifact_path=small";
        directory.run("raft_rs", &format!("{flags} {options} {file}"), SUCCESS);
        assert!(directory.size("small") < directory.size(&file));
        assert!(replay("small").failure().starts_with("conformance: "));
    }

    let directory = Directory::new();
    let output = directory.run("raft_rs", "-runs=300000 -seed=1 -verbosity=0", CRASH);
    assert!(output.failure().contains("next > match"), "{output:#?}");

    // Allowing a bug does not count as fixing it.
    let replay = format!(
        "replay {} {RAFT_RS_BUGS}",
        directory.schedule(".", "crash-")
    );
    directory
        .run("raft_rs", &replay, UNKNOWN)
        .prints("no failure");
}

#[cfg(feature = "etcd_raft")]
#[test]
#[ignore = "slow"]
fn etcd_raft() {
    if modelfuzz_testkit::is_built(etcd_raft_target::IS_BUILT, "Go 1.27 or newer") {
        check("etcd_raft", "--oracles=all");
    } else {
        check_missing("etcd_raft", "this build does not contain etcd_raft");
    }
}

#[cfg(feature = "redis_raft")]
#[test]
#[ignore = "slow, and needs REDIS_RAFT_DIR"]
fn redis_raft() {
    check(
        "redis_raft",
        "--oracles=all --allow-bug=commit_past_request,next_index_not_above_match",
    );
}

#[cfg(feature = "redis_raft")]
#[test]
fn a_target_without_its_library_says_how_to_provide_it() {
    if redis_raft_target::IS_BUILT {
        return modelfuzz_testkit::skip_optional("unset REDIS_RAFT_DIR to test the error message");
    }

    check_missing(
        "redis_raft",
        "set the environment variable REDIS_RAFT_DIR to a directory that contains its raft.h",
    );
}

/// Checks the target of a system that is not in the build.
fn check_missing(target: &str, message: &str) {
    let output = Directory::new().run(target, "-runs=1", USAGE);
    output.reports(message);
}

#[cfg(feature = "c_raft")]
#[test]
#[ignore = "slow"]
fn c_raft() {
    if !modelfuzz_testkit::is_built(c_raft_target::IS_BUILT, "C-Raft (Debian: libraft-dev)") {
        return check_missing("c_raft", "this build does not contain C-Raft");
    }

    let allowed = "--allow-bug=next_index_not_above_match";
    check_with_choices("c_raft", &format!("--patch-bug=all {allowed}"), 60);

    let keeping = |bug: &str| format!("--patch-bug=all,-{bug} {allowed}");
    for (options, failure) in [
        (
            keeping("success_echoes_last_index"),
            "reply.mindex <= Vouched(m)",
        ),
        (
            keeping("old_term_committed"),
            "log[i][c].term = currentTerm[i]",
        ),
        // Figure 8 of the Raft paper: a leader commits an entry of an earlier term, and the entry
        // is lost.
        (
            keeping("old_term_committed") + ",old_term_committed",
            "invariant: LeaderCompleteness",
        ),
    ] {
        // A symptom of another known bug may stop the run first, so try several seeds.
        let is_found = (1..=8).any(|seed| {
            let arguments = format!("-runs=50000 -seed={seed} -reload=0 {options}");
            let output = Directory::new().run("c_raft", &arguments, CRASH);
            output.failure().contains(failure)
        });
        assert!(is_found, "{failure}");
    }
}
