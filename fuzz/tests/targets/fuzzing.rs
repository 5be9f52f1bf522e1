//! Fuzz runs: coverage, schedulers, the flags of libFuzzer and corpora.

use modelfuzz_adapter::schedule::{Choice, NodeRef, Schedule};

use crate::runner::{CRASH, FAILURE, Folder, Output, SUCCESS, USAGE};

#[test]
fn the_spec_provides_coverage() {
    let folder = Folder::new();
    folder.create("corpus");
    folder.create("no-model");

    let output = folder.canary("-runs=20000 -seed=1 corpus", SUCCESS);
    output.reports("INFO: 65536 Extra Counters");
    assert!(
        !output.stderr.contains("no interesting inputs"),
        "{output:#?}"
    );

    let statistics = output.statistics();
    assert_eq!(statistics.executions, 20_000);
    assert!(
        statistics.states > 300,
        "the canary has 729 states: {statistics:?}"
    );

    let [(set, states), (_, steps), ..] = statistics.counters[..] else {
        panic!("{statistics:?}")
    };
    assert!(
        set <= statistics.states && (states, steps) == (1024, 512),
        "{statistics:?}"
    );

    let counters: usize = statistics.counters.iter().map(|(set, _)| set).sum();
    let kept = folder.files("corpus").len();
    assert!(
        kept > 200 && kept <= counters,
        "{kept} inputs: {statistics:?}"
    );

    let statistics = folder
        .canary("-runs=2000 -seed=1 --no-model no-model", SUCCESS)
        .statistics();
    assert_eq!(
        (statistics.executions, statistics.states, statistics.steps),
        (2000, 0, 0)
    );
    assert!(
        folder.files("no-model").len() <= 1,
        "{:?}",
        folder.files("no-model")
    );
}

#[test]
fn fewer_counters_keep_fewer_inputs() {
    let folder = Folder::new();
    folder.create("corpus");
    let counters = "--state-counters=64 --step-counters=32 --key-counters=8";
    let statistics = folder
        .canary(&format!("-runs=20000 -seed=1 {counters} corpus"), SUCCESS)
        .statistics();

    assert_eq!(
        statistics.counters[..2],
        [(64, 64), (32, 32)],
        "{statistics:?}"
    );
    assert!(
        statistics.states > 200 && folder.files("corpus").len() <= 64 + 32 + 8,
        "{statistics:?}"
    );
}

/// Returns the number of inputs that a run keeps with one kind of coverage.
fn kept(folder: &Folder, coverage: &str) -> usize {
    folder.create(coverage);
    folder.micro_raft(
        &format!("-runs=400 -seed=1 --coverage={coverage} {coverage}"),
        SUCCESS,
    );
    folder.files(coverage).len()
}

#[test]
fn coverage_can_be_selected() {
    let folder = Folder::new();
    assert!(kept(&folder, "none") <= 1);
    assert!(kept(&folder, "model") > 50);
    // Nearly every execution has a new sequence of events.
    assert!(kept(&folder, "events") > 300);

    if cfg!(fuzzing) {
        folder.micro_raft("-runs=10 --coverage=code", SUCCESS);
    } else {
        let message =
            "'--coverage=code' needs a binary with code coverage; build one with `cargo fuzz build";
        folder
            .micro_raft("-runs=10 --coverage=code", USAGE)
            .reports(message);
    }
}

#[test]
fn only_new_executions_are_checked_against_the_spec() {
    let folder = Folder::new();
    folder.create("corpus");
    let checked = |arguments: &str| {
        let line = folder.micro_raft(arguments, SUCCESS).statistics().line;
        let number = line
            .split(", ")
            .find_map(|part| part.strip_suffix(" executions checked against the spec"));
        number.map(|number| number.parse::<usize>().unwrap())
    };

    let some = checked("-runs=1500 -seed=1 corpus").unwrap();
    assert!((187..750).contains(&some), "{some} of 1500");
    assert_eq!(
        checked("-runs=0 corpus"),
        None,
        "the whole corpus is checked"
    );

    assert_eq!(checked("-runs=200 -seed=1 --check=all"), None);
    assert_eq!(checked("-runs=200 -seed=1 --coverage=none"), None);
}

#[test]
fn the_novelty_filter_does_not_miss_a_failure() {
    let folder = Folder::new();
    let executions = |check: &str| {
        let arguments = "random --inject=batch_trusted --max-failures=1 --runs=20000 --choices=240";
        let output = folder.micro_raft(&format!("{arguments} --check={check}"), FAILURE);
        let summary = output.stdout.lines().last().unwrap();
        let (number, _) = summary.split_once(' ').unwrap();
        number.parse::<usize>().unwrap()
    };

    assert_eq!(executions("new"), executions("all"));
}

#[test]
fn symmetry_merges_states() {
    let folder = Folder::new();
    let states = |option: &str| {
        let output =
            folder.micro_raft(&format!("random --runs=300 --choices=60 {option}"), SUCCESS);
        let summary = output.stdout.lines().last().unwrap().to_owned();
        let number = summary
            .split(", ")
            .find_map(|part| part.strip_suffix(" model states"))
            .unwrap()
            .to_owned();
        number.trim_start_matches('~').parse::<u64>().unwrap()
    };

    let (plain, symmetric) = (states(""), states("--symmetry"));
    assert!(symmetric * 10 < plain * 8, "{symmetric} of {plain}");
    folder.micro_raft("random --runs=1 --nodes=6 --symmetry", USAGE);
}

#[test]
fn schedulers_write_schedules_that_replay() {
    let folder = Folder::new();
    let options = "--inject=stale_append --no-model --oracles=agreement,quorum";
    for (scheduler, out) in [("pct:3", "pct"), ("novelty", "novelty")] {
        let arguments = format!(
            "random --scheduler={scheduler} --runs=3000 --max-failures=1 --out={out} {options}"
        );
        folder.micro_raft(&arguments, FAILURE);
        folder.micro_raft(
            &format!("replay {} {options}", folder.schedule(out, "")),
            FAILURE,
        );
    }
}

#[test]
fn the_printed_command_repeats_a_failure() {
    let folder = Folder::new();
    let bug = "--inject=duplicates_forgotten";
    let output = folder.micro_raft(
        &format!("random --scheduler=novelty --max-failures=1 --first=7 {bug}"),
        FAILURE,
    );

    let (_, rest) = output
        .stdout
        .split_once("modelfuzz random micro_raft ")
        .unwrap();
    let command = rest.lines().next().unwrap();

    assert_eq!(
        folder
            .micro_raft(&format!("random {command}"), FAILURE)
            .failure(),
        output.failure(),
        "{command}"
    );
}

/// The novelty scheduler replaces choices during an execution, so libFuzzer must write the replaced
/// ones.
#[test]
fn failures_of_fuzz_runs_replay() {
    for bug in [
        "old_snapshot_installed",
        "rejection_asserted",
        "duplicates_forgotten",
    ] {
        for seed in 1..=2 {
            let folder = Folder::new();
            let output =
                folder.micro_raft(&format!("--inject={bug} -runs=100000 -seed={seed}"), CRASH);

            let file = folder.schedule(".", "crash-");
            let replayed = folder.micro_raft(&format!("replay {file} --inject={bug}"), FAILURE);
            assert!(
                !output.failure().is_empty() && replayed.failure() == output.failure(),
                "{output:#?}{replayed:#?}"
            );
        }
    }
}

#[test]
fn equal_seeds_give_equal_corpora() {
    let folder = Folder::new();
    let corpus = |name: &str, option: &str| {
        folder.create(name);
        folder.micro_raft(&format!("-runs=300 -seed=1 {option} {name}"), SUCCESS);
        folder.files(name)
    };

    let first = corpus("first", "");
    assert!(first.len() > 20 && first == corpus("second", ""));

    // An odd length ends in the middle of a choice.
    let short = corpus("short", "-max_len=101");
    assert!(
        short.len() > 20
            && short
                .iter()
                .all(|name| folder.size(&format!("short/{name}")) <= 101)
    );
}

#[test]
fn the_users_flags_win_over_default_flags() {
    let folder = Folder::new();
    let limit = |arguments: &str| {
        let output = folder.canary(&format!("-runs=100 {arguments}"), SUCCESS);
        let (_, last) = output.stderr.rsplit_once(" lim: ").unwrap();
        last.split(' ').next().unwrap().parse::<usize>().unwrap()
    };

    assert_eq!(limit(""), 480, "two bytes for each of 240 choices");
    assert_eq!(limit("--choices=20"), 40);
    assert_eq!(limit("-max_len=10"), 10);
}

#[test]
fn child_processes_inherit_the_options() {
    for (flags, code) in [("-jobs=2 -workers=2", FAILURE), ("-fork=1", CRASH)] {
        let folder = Folder::new();
        folder.canary(
            &format!("--inject=panic {flags} -runs=500000 -seed=1"),
            code,
        );
        assert!(
            folder
                .files(".")
                .iter()
                .any(|name| name.starts_with("crash-")),
            "{:?}",
            folder.files(".")
        );
    }

    let folder = Folder::new();
    let run = |arguments: &str| {
        Output::of(
            folder
                .command("canary", arguments)
                .env("MODELFUZZ_OPTIONS", "--nodes=5"),
        )
    };

    run("-runs=1")
        .with_code(USAGE)
        .reports("no configuration for 5 nodes");
    run("-runs=1 --nodes=3").with_code(SUCCESS);
}

#[test]
fn libfuzzer_minimises_a_failure() {
    let folder = Folder::new();
    let (_, file) = folder.find("panic");

    let flags = "-minimize_crash=1 -runs=3000 -exact_artifact_path=small -seed=2";
    folder.canary(&format!("--inject=panic {flags} {file}"), SUCCESS);

    // The bug needs five writes and a crash.
    assert!(
        (12..=16).contains(&folder.size("small")),
        "{} bytes",
        folder.size("small")
    );
    folder.canary("replay small --inject=panic", FAILURE);
}

#[test]
fn libfuzzer_merges_a_corpus_by_coverage_of_the_spec() {
    let folder = Folder::new();
    folder.canary("random --seeds=seeds --runs=100", SUCCESS);

    folder.create("merged");
    folder.canary("-merge=1 merged seeds", SUCCESS);
    let merged = folder.files("merged").len();
    assert!((2..=100).contains(&merged), "{merged} files");

    let counters = |corpus: &str| {
        folder
            .canary(&format!("-runs=0 {corpus}"), SUCCESS)
            .statistics()
            .counters
    };
    assert_eq!(counters("merged")[..2], counters("seeds")[..2]);
}

#[test]
fn cargo_fuzz_fmt_prints_the_schedule_as_text() {
    let folder = Folder::new();
    let schedule = Schedule(vec![
        Choice::Write {
            node: NodeRef(1),
            count: 1,
        },
        Choice::Heal,
    ]);
    folder.write("file", schedule.to_bytes());

    Output::of(
        folder
            .command("canary", "file")
            .env("RUST_LIBFUZZER_DEBUG_PATH", "text"),
    )
    .with_code(SUCCESS);
    assert_eq!(folder.text("text"), format!("{schedule}\n"));

    assert_eq!(
        folder
            .canary("replay file --format=schedule", SUCCESS)
            .stdout,
        format!("{schedule}\n")
    );
}

#[test]
fn a_corpus_may_contain_any_file() {
    let folder = Folder::new();
    folder.create("corpus");
    for (name, bytes) in [
        ("empty", vec![]),
        ("odd", vec![7; 3]),
        ("large", vec![0x55; 100_000]),
    ] {
        folder.write(&format!("corpus/{name}"), bytes);
    }

    assert_eq!(
        folder
            .canary("-runs=100 corpus", SUCCESS)
            .statistics()
            .executions,
        100
    );
}

#[test]
#[ignore = "slow"]
fn a_corpus_may_have_fifty_thousand_files() {
    let folder = Folder::new();
    folder.canary("random --seeds=corpus --runs=50000 --choices=8", SUCCESS);
    let files = folder.files("corpus");
    assert!(files.len() > 45_000, "{} files", files.len());

    let read = |file: &String| std::fs::read(folder.path().join("corpus").join(file)).unwrap();
    let before: Vec<Vec<u8>> = files.iter().map(read).collect();
    assert!(
        folder
            .canary("corpus -runs=60000 -seed=1 --choices=60", SUCCESS)
            .statistics()
            .executions
            >= 50_000
    );

    folder.create("merged");
    folder.canary("-set_cover_merge=1 merged corpus", SUCCESS);
    let merged = folder.files("merged").len();
    assert!(merged > 100 && merged < 12_500, "{merged} files");

    folder.canary("coverage corpus", SUCCESS).prints("states");
    folder
        .canary("triage corpus --seconds=1", SUCCESS)
        .prints("0 causes;");
    assert!(
        files.iter().map(read).eq(before),
        "a file of the corpus has changed"
    );
}
