//! Fuzz runs: coverage, libFuzzer flags and corpora.

use std::fs;
use std::process::Command;

use crate::runner::{
    CRASH, Directory, FAILING_SCHEDULE, FAILURE, Output, RANDOM, SUCCESS, USAGE, bytes,
};

#[test]
fn coverage_can_be_selected() {
    let run = |options: &str| {
        let directory = Directory::new();
        directory.create("corpus");

        let output = directory.micro_raft(
            &format!("-runs=50 --max-choices=20 -seed=1 {options} corpus"),
            SUCCESS,
        );
        assert!(
            !output.stderr.contains("no interesting inputs"),
            "{output:#?}"
        );
        (output.statistics(), directory.files("corpus").len())
    };

    let mut features = Vec::new();
    for coverage in ["model", "view", "events"] {
        let (statistics, kept) = run(&format!("--coverage={coverage}"));
        assert!(kept > 2, "{coverage}: {kept} inputs");
        assert!((kept..=50).contains(&statistics.checked), "{statistics:?}");
        assert!((1..=statistics.features).contains(&statistics.counters.unwrap()));

        assert!(!features.contains(&statistics.features), "{coverage}");
        features.push(statistics.features);
    }

    let (statistics, kept) = run("--coverage=none");
    assert_eq!((statistics.features, kept), (0, 0));

    let (statistics, kept) = run("--no-model");
    assert!(statistics.checked == 0 && kept > 2, "{statistics:?}");
}

/// `modelfuzz run` passes `--project`, and cargo-fuzz does not.
#[test]
fn modelfuzz_run_prints_no_line_for_new_inputs() {
    for (arguments, has_lines) in [
        ("", true),
        ("--project=.", false),
        ("--project=. -verbosity=1", true),
    ] {
        let output = Directory::new().canary(&format!("-runs=20 {arguments}"), SUCCESS);
        assert_eq!(output.stderr.contains("\tNEW "), has_lines, "{output:#?}");
    }
}

#[test]
fn the_printed_seed_reproduces_a_run() {
    let (first, second) = (Directory::new(), Directory::new());
    let output = first.canary("--project=. -runs=20", SUCCESS);
    let seed = output
        .stderr
        .split_whitespace()
        .find(|word| word.starts_with("--seed="))
        .unwrap();
    second.canary(&format!("--project=. -runs=20 {seed}"), SUCCESS);

    let corpus = "fuzz/corpus/canary";
    assert!(!first.files(corpus).is_empty());
    assert_eq!(first.files(corpus), second.files(corpus));
}

#[test]
#[ignore = "slow"]
fn symmetry_merges_states() {
    let directory = Directory::new();
    let states = |option: &str| {
        let output = directory.micro_raft(
            &format!("coverage --runs=300 --max-choices=60 {option}"),
            SUCCESS,
        );
        let (_, row) = output.stdout.split_once("| spec states | ").unwrap();
        let (number, _) = row.split_once(' ').unwrap();
        number.trim_start_matches('~').parse::<u64>().unwrap()
    };

    let (plain, symmetric) = (states(""), states("--symmetry"));
    assert!(symmetric * 10 < plain * 8, "{symmetric} of {plain}");
    directory.micro_raft("coverage --runs=1 --nodes=6 --symmetry", USAGE);
}

#[test]
fn the_printed_command_reproduces_a_random_failure() {
    let directory = Directory::new();
    let options = "--inject=stale_append --no-model --oracles=agreement,quorum";
    let output = directory.micro_raft(&format!("{RANDOM} -runs=9000 {options}"), CRASH);

    let (_, rest) = output
        .stderr
        .split_once("modelfuzz replay micro_raft ")
        .unwrap();
    let arguments = rest.lines().next().unwrap();
    let replayed = directory.micro_raft(&format!("replay {arguments}"), FAILURE);
    assert_eq!(replayed.failure(), output.failure(), "{arguments}");
}

#[test]
fn the_printed_command_works_without_the_cli() {
    let directory = Directory::new();
    fs::create_dir_all(directory.path().join("corpus/canary")).unwrap();
    directory.write("corpus/canary/seed", bytes(FAILING_SCHEDULE));

    let mut run = directory.command("canary", "run --inject=panic --runs=9");
    let output = Output::of(run.env("PATH", "")).with_code(CRASH);
    output.reports("minimised from");
    output.reports(".short.html");

    let (_, replay) = output.stderr.split_once("  replay: ").unwrap();
    let mut shell = Command::new("/bin/sh");
    shell.args(["-c", replay]).current_dir(directory.path());
    let replayed = Output::of(shell.env("PATH", "")).with_code(FAILURE);
    assert_eq!(replayed.failure(), output.failure());
}

#[test]
fn a_corpus_with_the_name_of_the_run_command_is_not_skipped_silently() {
    let directory = Directory::new();
    directory.create("run");

    Output::of(&mut directory.command("canary", "run --runs=1")).reports("write './run'");
}

/// The search replaces choices during an execution, so libFuzzer must write the new choices.
#[test]
#[ignore = "slow"]
fn failures_of_fuzz_runs_replay() {
    for bug in [
        "old_snapshot_installed",
        "rejection_asserted",
        "duplicates_forgotten",
    ] {
        for seed in 1..=2 {
            let directory = Directory::new();
            let output =
                directory.micro_raft(&format!("--inject={bug} -runs=100000 -seed={seed}"), CRASH);

            let file = directory.schedule(".", "crash-");
            let replayed = directory.micro_raft(&format!("replay {file} --inject={bug}"), FAILURE);
            assert!(
                !output.failure().is_empty() && replayed.failure() == output.failure(),
                "{output:#?}{replayed:#?}"
            );
        }
    }
}

#[test]
fn equal_seeds_give_equal_corpora() {
    let directory = Directory::new();
    let corpus = |name: &str, option: &str| {
        directory.create(name);
        directory.canary(
            &format!("-runs=100 -seed=1 --coverage=view {option} {name}"),
            SUCCESS,
        );
        directory.files(name)
    };

    let first = corpus("first", "");
    assert!(first.len() > 1 && first == corpus("second", ""));

    // An odd length ends in the middle of a choice.
    let short = corpus("short", "-max_len=403");
    assert!(
        short.len() > 1
            && short
                .iter()
                .all(|name| directory.size(&format!("short/{name}")) <= 403)
    );
}

#[test]
fn the_users_flags_win_over_default_flags() {
    let directory = Directory::new();
    let limit = |arguments: &str| {
        let output = directory.canary(&format!("-runs=10 {arguments}"), SUCCESS);
        let (_, last) = output.stderr.rsplit_once(" lim: ").unwrap();
        last.split(' ').next().unwrap().parse::<usize>().unwrap()
    };

    assert_eq!(limit(""), 19200, "16 bytes for each of 1,200 choices");
    assert_eq!(limit("--max-choices=20"), 320);
    assert_eq!(limit("-max_len=20"), 20);
}

#[test]
fn child_processes_inherit_the_options() {
    for (flags, code) in [("-jobs=2 -workers=2", FAILURE), ("-fork=1", CRASH)] {
        let directory = Directory::new();
        directory.canary(
            &format!("--inject=panic {flags} -runs=500000 -seed=1"),
            code,
        );
        assert!(
            directory
                .files(".")
                .iter()
                .any(|name| name.starts_with("crash-")),
            "{:?}",
            directory.files(".")
        );
    }

    let directory = Directory::new();
    let run = |arguments: &str| {
        Output::of(
            directory
                .command("canary", arguments)
                .env("MODELFUZZ_OPTIONS", "--nodes=5"),
        )
    };

    run("-runs=1")
        .with_code(USAGE)
        .reports("invalid number of nodes 5");
    run("-runs=1 --nodes=3").with_code(SUCCESS);
}

#[test]
#[ignore = "slow"]
fn libfuzzer_minimises_a_failure() {
    let directory = Directory::new();
    let (_, file) = directory.find("panic");

    let flags = "-minimize_crash=1 -runs=3000 -exact_artifact_path=small -seed=2";
    directory.canary(&format!("--inject=panic {flags} {file}"), SUCCESS);

    // The bug needs six choices of 16 bytes. If the input lets other nodes pass the value on, no
    // deletion can remove their deliveries.
    assert!(
        (96..=160).contains(&directory.size("small")),
        "{} bytes",
        directory.size("small")
    );
    directory.canary("replay small --inject=panic", FAILURE);
}

#[test]
fn the_last_line_shows_the_share_of_libfuzzer() {
    for jobs in [1, 2] {
        let output = Directory::new().canary(
            &format!("-runs=300 --max-choices=10 -seed=1 --jobs={jobs}"),
            SUCCESS,
        );

        let last = output.stderr.lines().last().unwrap();
        let (_, share) = last.split_once("; ").expect(last);
        let (percent, _) = share.split_once(" % of the schedules").expect(last);
        assert!((1..=10).contains(&percent.parse().unwrap()), "{last}");
    }
}

#[test]
fn the_hashes_of_a_view_count_by_default() {
    let directory = Directory::new();
    directory.create_corpus("corpus", 20, 30);

    let features = |option: &str| {
        let output = directory.micro_raft(&format!("-runs=0 {option} corpus"), SUCCESS);
        output.statistics().features
    };

    // This operator has only a few values.
    assert!(features("") > features("--view=LatestTerm") + 20);
}

#[test]
fn a_corpus_may_contain_any_file() {
    let directory = Directory::new();
    directory.create("corpus");
    for (name, bytes) in [
        ("empty", vec![]),
        ("odd", vec![7; 3]),
        ("large", vec![0x05; 100_000]),
    ] {
        directory.write(&format!("corpus/{name}"), bytes);
    }

    // An obligation without evidence can add an execution.
    let output = directory.canary("-runs=10 -reload=0 corpus", SUCCESS);
    assert!(output.statistics().executions >= 10, "{output:#?}");
}

#[test]
#[ignore = "slow"]
fn a_corpus_may_have_fifty_thousand_files() {
    let directory = Directory::new();
    directory.create_corpus("corpus", 50_000, 8);
    let files = directory.files("corpus");
    assert!(files.len() > 45_000, "{} files", files.len());

    let read = |file: &String| std::fs::read(directory.path().join("corpus").join(file)).unwrap();
    let before: Vec<Vec<u8>> = files.iter().map(read).collect();
    assert!(
        directory
            .canary("corpus -runs=60000 -seed=1 --max-choices=60", SUCCESS)
            .statistics()
            .executions
            >= 50_000
    );

    directory.create("merged");
    directory.canary("-set_cover_merge=1 merged corpus", SUCCESS);
    let merged = directory.files("merged").len();
    assert!(merged > 1 && merged < 12_500, "{merged} files");

    directory
        .canary("coverage corpus", SUCCESS)
        .prints("states");
    directory
        .canary("minimize corpus --runs=1", SUCCESS)
        .prints("0 bugs;");
    assert!(
        files.iter().map(read).eq(before),
        "a file of the corpus has changed"
    );
}
