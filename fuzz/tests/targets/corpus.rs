//! The corpus captures the search's progress, so another process can resume a run.

use std::fs::File;
use std::time::{Duration, SystemTime};

use modelfuzz_runner::log;

use crate::runner::{
    CRASH, Directory, FAILING_SCHEDULE, FAILURE, Output, SUCCESS, UNKNOWN, USAGE, binary, bytes,
};

const HEADER: &str = "# modelfuzz schedule, format 1\n";

/// Runs `micro_raft` with short schedules and returns the number of features.
#[track_caller]
fn features(directory: &Directory, arguments: &str) -> usize {
    let output = directory.micro_raft(&format!("--max-choices=20 {arguments}"), SUCCESS);
    output.statistics().features
}

#[test]
fn a_new_process_has_the_features_of_the_last_run() {
    let directory = Directory::new();
    directory.create("corpus");

    let first = features(&directory, "-runs=100 -seed=1 corpus");

    // A run skips the features of some schedules and prefixes, but a corpus has them all.
    let loaded = features(&directory, "-runs=0 corpus");
    assert!(loaded >= first, "{loaded} of {first}");

    let report = directory.micro_raft("coverage --max-choices=20 --format=json corpus", SUCCESS);
    let report: serde_json::Value = serde_json::from_str(&report.stdout).unwrap();
    assert_eq!(report["features"], loaded);

    assert!(features(&directory, "-runs=200 -seed=2 corpus") > loaded);
}

#[test]
fn a_corpus_loses_no_feature_of_a_run() {
    let directory = Directory::new();
    directory.create("corpus");

    // A run computes the view after each choice, so the corpus has no further features.
    let first = features(&directory, "--coverage=view -runs=100 -seed=1 corpus");
    assert!(first > 100, "{first}");
    assert_eq!(
        features(&directory, "--coverage=view -runs=0 corpus"),
        first
    );
}

/// libFuzzer's mutators can produce any choice, even one that no scheduler draws.
#[test]
fn random_bytes_cause_no_failure() {
    let directory = Directory::new();
    directory.create_corpus("corpus", 40, 60);

    directory.micro_raft("-runs=0 corpus", SUCCESS);
    if cfg!(feature = "two_phase_commit") {
        directory.run("two_phase_commit", "-runs=0 corpus", SUCCESS);
    }
}

#[test]
fn merge_keeps_all_features_in_fewer_schedules() {
    let directory = Directory::new();
    directory.create("corpus");
    features(&directory, "-runs=100 -seed=1 corpus");
    let all = features(&directory, "-runs=0 corpus");

    directory.micro_raft(
        "merge --max-choices=20 --max-schedules=3 pruned corpus",
        SUCCESS,
    );
    assert_eq!(directory.files("pruned").len(), 3);

    directory.micro_raft("merge --max-choices=20 pruned corpus", SUCCESS);
    assert_eq!(features(&directory, "-runs=0 pruned"), all);
    assert!(directory.files("pruned").len() < directory.files("corpus").len());
    for (position, name) in (1..).zip(directory.files("pruned")) {
        assert!(name.contains(&format!("{position:04}-")), "{name}");
    }

    directory
        .micro_raft("merge --max-choices=20 pruned corpus", SUCCESS)
        .prints("added 0 of");
    directory
        .micro_raft("merge corpus ./corpus", USAGE)
        .reports("into itself");
}

#[test]
fn merge_copies_text_schedules_even_if_they_add_nothing() {
    let directory = Directory::new();
    directory.create("corpus");
    for name in ["one", "two"] {
        directory.write(&format!("corpus/{name}.txt"), format!("# {name}\nheal"));
    }

    // cargo-fuzz puts this flag first.
    let output = directory.canary("-artifact_prefix=found/ merge pruned corpus", SUCCESS);
    output.prints("added 2 of 2");
    assert_eq!(directory.text("pruned/two.txt"), "# two\nheal");

    directory.write("corpus/two.txt", "# edited\nheal");
    directory.canary("merge pruned corpus", SUCCESS);
    assert_eq!(directory.files("pruned").len(), 3);
}

#[test]
fn replay_checks_a_corpus_best_first() {
    let directory = Directory::new();
    directory.create("corpus");
    directory.canary("replay corpus", USAGE);

    let names = [format!("{:040}", 0), format!("0002-{:032}", 0)];
    for name in &names {
        directory.write(&format!("corpus/{name}"), bytes(FAILING_SCHEDULE));
    }

    let output = directory.canary("replay corpus", SUCCESS);
    output.prints("no failure in 2 schedules");
    let output = directory.canary("replay corpus --inject=panic", FAILURE);
    output.prints(&format!("replay canary corpus/{}", names[1]));
    directory.canary("replay corpus --format=html", USAGE);
}

#[test]
fn libfuzzer_selects_most_schedules_after_a_restart() {
    let directory = Directory::new();
    directory.create_corpus("corpus", 5, 20);

    let output = directory.micro_raft("--max-choices=20 -runs=200 -seed=1 corpus", SUCCESS);
    let statistics = output.stderr.split_once(" % of the schedules").unwrap().0;
    let percent: u32 = statistics.rsplit(' ').next().unwrap().parse().unwrap();
    assert!(percent >= 50, "{output:#?}");
}

#[test]
fn libfuzzer_replaces_an_input_with_a_shorter_one_that_has_its_model_features() {
    let directory = Directory::new();
    directory.create_corpus("corpus", 1, 20);
    let output = directory.canary(
        "--max-choices=20 -runs=300 -seed=1 -verbosity=1 corpus",
        SUCCESS,
    );

    // A line such as `#9 REDUCE ft: 80 corp: 4/960b` has the features, the inputs and their bytes.
    let corpus = |line: &str| -> Option<(String, u32)> {
        let (counts, rest) = line.split_once(" ft: ")?.1.split_once('/')?;
        Some((counts.to_owned(), rest.split_once('b')?.0.parse().ok()?))
    };
    let corpora = Vec::from_iter(output.stderr.lines().filter_map(corpus));
    let mut changes = corpora.array_windows();
    assert!(
        changes.any(|[old, new]| old.0 == new.0 && new.1 < old.1),
        "{output:#?}"
    );
}

#[test]
fn a_crash_file_has_the_size_of_its_cluster() {
    let directory = Directory::new();
    directory.write("five", bytes("configure nodes=5\ntimeout n5"));

    directory
        .micro_raft("replay five", SUCCESS)
        .prints("Timeout(i = n5");
    directory
        .micro_raft("replay five --nodes=3", SUCCESS)
        .prints("Timeout(i = n2");
}

#[test]
fn merge_needs_features() {
    let directory = Directory::new();
    directory.create("corpus");

    let output = directory.canary("merge --coverage=none pruned corpus", USAGE);
    output.reports("would keep no schedule");
    assert!(!directory.path().join("pruned").exists());
}

#[test]
fn merge_reports_a_schedule_that_fails() {
    let directory = Directory::new();
    directory.create("corpus");
    let (found, longer) = (
        format!("corpus/{:040}", 0),
        format!("heal\n{FAILING_SCHEDULE}"),
    );
    directory.write(&found, bytes(FAILING_SCHEDULE));
    directory.write("corpus/mine", bytes(&longer));

    let output = directory.canary("merge --inject=panic pruned corpus", FAILURE);
    output.reports(&format!("skipping {found}, which fails"));
    output.reports("keeping corpus/mine, which fails");
    assert_eq!(directory.files("pruned"), ["mine"]);
}

#[test]
fn pruning_keeps_every_file_that_a_person_has_named() {
    let in_subdirectory = format!("regressions/{:040}", 0);
    let files = [
        ("README.md", b"call me".to_vec()),
        (".gitattributes", b"* binary".to_vec()),
        ("mine", bytes("heal")),
        ("mine-again", bytes("heal")),
        ("regressions/backlog.txt", b"heal".to_vec()),
        (&in_subdirectory, bytes("heal")),
    ];

    for command in ["merge", "-merge=1"] {
        let directory = Directory::new();
        for name in ["corpus", "corpus/regressions", "pruned"] {
            directory.create(name);
        }
        for (name, contents) in &files {
            directory.write(&format!("corpus/{name}"), contents);
        }

        directory.canary(&format!("{command} pruned corpus"), SUCCESS);
        for (name, contents) in &files {
            let copy = std::fs::read(directory.path().join("pruned").join(name));
            assert_eq!(copy.ok().as_ref(), Some(contents), "{command}: {name}");
        }
    }
}

#[test]
fn merge_refuses_a_corpus_that_is_named_after_the_program_alone() {
    let directory = Directory::new();
    directory.create("found");
    let program = directory.path().join("kv_store");
    std::fs::hard_link(binary("canary"), &program).unwrap();

    let mut command = std::process::Command::new(program);
    command.args(["merge", "corpus/kv_store", "found"]);
    let output = Output::of(command.current_dir(directory.path())).with_code(USAGE);
    output.reports("merge into corpus/canary");
}

/// Checks the exit codes of all the commands that judge a corpus.
#[track_caller]
fn judge(directory: &Directory, target: &str, options: &str, [command, run]: [i32; 2], text: &str) {
    for (arguments, code) in [
        ("replay corpus", command),
        ("merge pruned corpus", command),
        ("-runs=0 corpus", run),
        ("-runs=0 --format=json corpus", run),
        ("-runs=1 -fork=1 corpus", run),
    ] {
        let output = directory.run(target, &format!("{arguments} {options}"), code);
        let printed = output.stdout + &output.stderr;
        assert!(printed.contains(text), "{arguments}: {printed}");
    }
}

#[test]
fn a_stored_schedule_runs_whole_however_short_the_new_ones_are() {
    for contents in [bytes(FAILING_SCHEDULE), FAILING_SCHEDULE.into()] {
        let directory = Directory::new();
        directory.create("corpus");
        directory.write(&format!("corpus/0001-{:032}", 0), contents);

        let options = "--inject=panic --max-choices=3";
        judge(&directory, "canary", options, [FAILURE, CRASH], "panic");
        directory.canary(&format!("coverage corpus {options}"), FAILURE);
        directory.canary("--inject=panic -max_len=32 -runs=0 corpus", CRASH);
    }
}

#[test]
fn a_long_seed_does_not_make_new_schedules_longer() {
    let directory = Directory::new();
    directory.create("new");
    directory.create_corpus("long", 1, 60);
    directory.micro_raft(
        "--max-choices=10 -runs=200 -seed=1 -reduce_inputs=0 new long",
        SUCCESS,
    );

    let sizes = (directory.files("new").into_iter()).map(|it| directory.size(&format!("new/{it}")));
    assert_eq!(sizes.max(), Some(10 * 16));
}

#[test]
fn a_stored_schedule_runs_with_its_header() {
    // With the usual three nodes, n4 is n1, and no node votes twice.
    let election = "timeout n1\ntimeout n4\ndeliver n1->n4";
    let directory = Directory::new();
    directory.create("corpus");
    directory.write("corpus/four.txt", format!("{HEADER}# nodes 4\n{election}"));

    let bug = "--inject=vote_twice";
    judge(
        &directory,
        "micro_raft",
        bug,
        [FAILURE, CRASH],
        "conformance",
    );
    directory.micro_raft(&format!("replay corpus --nodes=3 {bug}"), SUCCESS);
    directory.micro_raft("-runs=0 corpus", SUCCESS);
    directory
        .micro_raft("coverage corpus", UNKNOWN)
        .reports("corpus/four.txt");
}

#[test]
fn a_file_that_cannot_run_makes_the_verdict_unknown() {
    let directory = Directory::new();
    directory.create("corpus");
    directory.write("corpus/good", bytes("heal"));
    directory.write(
        "corpus/odd.txt",
        format!("{HEADER}# options --inject=panic\nheal"),
    );

    let reason = "corpus/odd.txt needs `--inject=panic`";
    judge(&directory, "canary", "", [UNKNOWN; 2], reason);
    directory.canary("replay corpus --inject=panic", SUCCESS);
}

#[test]
fn a_corpus_cannot_turn_checks_off() {
    let directory = Directory::new();
    directory.create("corpus");
    let header = format!("{HEADER}# options --no-model --oracles=none --max-choices=1\n");
    directory.write(
        "corpus/a.txt",
        header + "timeout n1\ntimeout n2\ndeliver n1->n2",
    );

    directory.micro_raft("replay corpus --inject=vote_twice", FAILURE);
}

/// `cargo fuzz coverage` does this.
#[test]
fn every_file_of_a_corpus_can_be_an_argument() {
    let directory = Directory::new();
    directory.write("README.md", "call me");
    directory.write(".gitattributes", "* binary");
    directory.write("binary", bytes("heal"));
    directory.write("text.txt", FAILING_SCHEDULE);

    let files = "README.md .gitattributes binary text.txt";
    assert_eq!(directory.canary(files, SUCCESS).statistics().executions, 2);
    directory.canary(&format!("--inject=panic {files}"), CRASH);
    directory
        .canary("README.md", USAGE)
        .reports("README.md is not a schedule");
}

#[test]
#[cfg(feature = "raft_rs")]
fn a_stall_is_found_behind_other_schedules() {
    const BUG: &str = "--inject=silent_non_voter";

    let directory = Directory::new();
    directory.create("corpus");
    let stall = crate::runner::repository("tests/findings/raft_rs/silent_non_voter.txt");
    directory.run(
        "raft_rs",
        &format!("{BUG} -exact_artifact_path=stall {}", stall.display()),
        CRASH,
    );

    let name = |position: usize| format!("corpus/{position:04}-{:032}", 0);
    directory.write(&name(1), bytes("heal"));
    std::fs::rename(
        directory.path().join("stall"),
        directory.path().join(name(2)),
    )
    .unwrap();
    directory
        .run("raft_rs", &format!("replay corpus {BUG}"), FAILURE)
        .prints(&name(2));
}

#[test]
#[ignore = "daily"]
fn libfuzzer_merges_keep_nearly_all_features() {
    let directory = Directory::new();
    directory.create("corpus");
    features(&directory, "-runs=40 -seed=1 corpus");
    let all = features(&directory, "-runs=0 corpus");

    for mode in ["merge", "set_cover_merge"] {
        directory.create(mode);
        directory.micro_raft(
            &format!("--max-choices=20 -{mode}=1 {mode} corpus"),
            SUCCESS,
        );

        // libFuzzer sees only one of two features that share a counter in an execution.
        let kept = features(&directory, &format!("-runs=0 {mode}"));
        assert!(kept * 100 >= all * 98, "{mode}: {kept} of {all}");
    }
}

#[test]
#[ignore = "daily"]
fn forked_processes_add_features_to_the_corpus() {
    let directory = Directory::new();
    directory.create("corpus");
    let before = features(&directory, "-runs=4 -seed=1 corpus");

    directory.micro_raft("--max-choices=20 -fork=1 -runs=1 corpus", SUCCESS);
    assert!(features(&directory, "-runs=0 corpus") > before);
}

#[test]
#[ignore = "daily"]
fn a_seed_reproduces_a_run_despite_corpus_reloading() {
    let run = |flags: &str| {
        let directory = Directory::new();
        directory.create("corpus");

        // libFuzzer reruns recent files that added no features. These files differ only in a
        // trailing byte, which is not a complete choice.
        for last in 0..5 {
            let name = format!("corpus/{last}");
            directory.write(&name, [0, 0, 0, 0, 0, 0, 0, 0, last]);
            let file = File::open(directory.path().join(name)).unwrap();
            file.set_modified(SystemTime::now() + Duration::from_secs(3600))
                .unwrap();
        }

        features(&directory, &format!("-seed=1 --log=log {flags} corpus"));
        let samples = log::read(&directory.path().join("log")).unwrap();
        let last = samples.last().unwrap();
        (
            last.executions,
            last.checked,
            last.features,
            directory.files("corpus"),
        )
    };

    let reloaded = run("-max_total_time=1");
    assert_eq!(run(&format!("-reload=0 -runs={}", reloaded.0)), reloaded);
}

#[test]
fn a_run_that_only_loads_its_corpus_says_so() {
    let directory = Directory::new();
    directory.create("corpus");

    for (runs, must_warn) in [(20, false), (3, true), (0, false)] {
        let output = directory.micro_raft(
            &format!("--max-choices=60 -runs={runs} -seed=1 corpus"),
            SUCCESS,
        );
        assert_eq!(output.stderr.contains("tried no new schedule"), must_warn);
    }
}

#[test]
fn the_warnings_of_jobs_are_shown_once() {
    let directory = Directory::new();
    directory.create_corpus("corpus", 20, 3);

    let output = directory.canary("--jobs=2 -runs=3 -max_time=1 corpus", SUCCESS);
    for warning in ["tried no new schedule", "unrecognized flag '-max_time=1'"] {
        assert_eq!(output.stderr.matches(warning).count(), 1, "{output:#?}");
    }
}

#[test]
fn a_merged_link_works_in_another_checkout() {
    let directory = Directory::new();
    for name in ["here", "here/old", "here/shared"] {
        directory.create(name);
    }
    directory.write("here/shared/a.txt", "timeout n1");
    directory.write("here/old/b.txt", "timeout n2");
    for (target, link) in [("../shared/a.txt", "a.txt"), ("b.txt", "c.txt")] {
        std::os::unix::fs::symlink(target, directory.path().join("here/old").join(link)).unwrap();
    }

    directory.canary("merge here/new here/old", SUCCESS);
    std::fs::remove_dir_all(directory.path().join("here/old")).unwrap();
    std::fs::rename(
        directory.path().join("here"),
        directory.path().join("there"),
    )
    .unwrap();

    assert_eq!(directory.text("there/new/a.txt"), "timeout n1");
    assert_eq!(directory.text("there/new/c.txt"), "timeout n2");
}
