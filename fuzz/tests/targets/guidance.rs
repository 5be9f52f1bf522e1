//! State hashes lead the search to states that random schedules do not reach.

#![cfg(feature = "last_task")]

use crate::runner::{Directory, SUCCESS};

#[test]
fn cargo_test_finds_a_deep_bug() {
    let simulation = last_task_target::simulation().inject("unchecked_task");
    modelfuzz::test(&simulation)
        .runs(1500)
        .expect_failure("Finish needs ~cancelled");
}

#[test]
#[ignore = "daily"]
fn a_pruned_corpus_carries_the_progress_towards_a_deep_bug() {
    let directory = Directory::new();
    let run = |arguments: String| {
        directory.run("last_task", &format!("{arguments} --depth=200"), SUCCESS)
    };
    let progress = |corpus: &str| {
        let report = run(format!(
            "coverage --view=Progress --coverage=none --format=json {corpus}"
        ));
        let report: serde_json::Value = serde_json::from_str(&report.stdout).unwrap();
        report["states"]["distinct"].as_u64().unwrap()
    };

    // A single seed can go either way.
    let (mut continued, mut afresh) = (0, 0);
    for seed in 1..=4 {
        let [first, pruned, empty] = ["first", "pruned", "empty"].map(|it| format!("{it}-{seed}"));
        for name in [&first, &pruned, &empty] {
            directory.create(name);
        }

        run(format!("-runs=120 -seed={seed} {first}"));
        run(format!("-merge=1 {pruned} {first}"));
        assert_eq!(progress(&pruned), progress(&first));

        for corpus in [&pruned, &empty] {
            run(format!("-runs=400 -seed=1{seed} {corpus}"));
        }
        continued += progress(&pruned);
        afresh += progress(&empty).max(progress(&first));
    }
    assert!(continued > afresh, "{continued} and {afresh}");
}

/// Searches with a view, and returns how many values of `CommittedTerms` the corpus reaches.
fn committed_terms(view: &str, seed: u32) -> u64 {
    let directory = Directory::new();
    directory.create("corpus");

    // With the default length, both searches come close to the most terms that fit into a schedule.
    let length = "--max-choices=1200";
    directory.micro_raft(
        &format!("--view={view} {length} -runs=800 -seed={seed} corpus"),
        SUCCESS,
    );

    let coverage = "coverage --view=CommittedTerms --coverage=none --format=json corpus";
    let report = directory
        .micro_raft(&format!("{coverage} {length}"), SUCCESS)
        .stdout;
    let report: serde_json::Value = serde_json::from_str(&report).unwrap();
    report["states"]["distinct"].as_u64().unwrap()
}

#[test]
#[ignore = "slow"]
fn a_small_view_steers_the_search_of_a_large_spec() {
    // A single seed can go either way.
    let total = |view| (1..=6).map(|seed| committed_terms(view, seed)).sum::<u64>();

    let (steered, usual) = (total("CommittedTerms"), total("View"));
    assert!(steered >= usual + 10, "{steered} and {usual}");
}
