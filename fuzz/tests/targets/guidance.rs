//! State hashes lead the search to states that random schedules do not reach.

#![cfg(feature = "last_task")]

use crate::runner::{CRASH, Directory, Output, SUCCESS};

#[test]
fn cargo_test_finds_a_deep_bug() {
    let simulation = last_task_target::simulation().inject("unchecked_task");
    modelfuzz::test(&simulation)
        .runs(1500)
        .expect_failure("Finish needs ~cancelled");
}

#[test]
fn a_pruned_corpus_carries_the_progress_towards_a_deep_bug() {
    let directory = Directory::new();
    let mut corpus = "corpus-0".to_owned();
    directory.create(&corpus);

    // Each run is far too short to get there by itself.
    for seed in 1..=12 {
        directory.run(
            "last_task",
            &format!("-runs=60 -seed={seed} {corpus}"),
            SUCCESS,
        );

        let pruned = format!("corpus-{seed}");
        directory.create(&pruned);
        directory.run("last_task", &format!("-merge=1 {pruned} {corpus}"), SUCCESS);
        corpus = pruned;
    }

    // Even from the deepest state, the last steps take some luck.
    let finds_bug = |name: &str, seeds: &str, seed: u32| {
        let found = format!("{name}-{seed}");
        directory.create(&found);

        let run = format!("--inject=unchecked_task -runs=100 -seed={seed} {found} {seeds}");
        Output::of(&mut directory.command("last_task", &run)).code == Some(CRASH)
    };
    assert!(!(1..=5).any(|seed| finds_bug("afresh", "", seed)));
    assert!((1..=5).any(|seed| finds_bug("continued", &corpus, seed)));
}

/// Searches with a view, and returns how many values of `CommittedTerms` the corpus reaches.
fn committed_terms(view: &str, seed: u32) -> u64 {
    let directory = Directory::new();
    directory.create("corpus");
    directory.micro_raft(
        &format!("--view={view} -runs=2000 -seed={seed} corpus"),
        SUCCESS,
    );

    let coverage = "coverage --view=CommittedTerms --coverage=none --format=json corpus";
    let report = directory.micro_raft(coverage, SUCCESS).stdout;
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
