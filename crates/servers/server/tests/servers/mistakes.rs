//! Searches for the classic mistakes of `programs/durable.c` and `programs/checksum.c`.

use std::fs;

use modelfuzz_engine::features::CoverageSource;
use modelfuzz_engine::runner::Runner;
use modelfuzz_engine::search::Search;
use modelfuzz_server::Server;

use crate::{Setup, assert_contains, program};

/// Searches from an empty corpus. Returns the first failure. The storage `checksum` has its own
/// program.
fn search(storage: &str, mistake: &str, executions: u64) -> Option<String> {
    let mut setup = Setup::new();
    let name = if storage == "checksum" {
        storage
    } else {
        "durable"
    };
    setup.compile(name, &[]);
    let cluster = fs::read_to_string(program(&format!("{name}.toml")))
        .unwrap()
        .replace("{env.STORAGE}", storage)
        .replace("{env.MISTAKE}", mistake);
    setup.write("cluster.toml", cluster);
    setup.write("Number.tla", fs::read(program("Number.tla")).unwrap());
    setup.options.oracles = "linearizability,liveness".parse().unwrap();

    let options = &setup.options;
    let runner = &mut Runner::new(&Server, options).unwrap();
    let (mut search, mut totals) = (
        Search::new(runner, CoverageSource::default()),
        runner.new_totals(),
    );
    for seed in 0..executions {
        if let (_, Some(failure)) = search
            .run_next(runner, &mut totals, usize::MAX, seed)
            .unwrap()
        {
            println!("{mistake}: {} executions", seed + 1);
            return Some(format!("{}\n{}", failure.signature, failure.reason));
        }
    }
    None
}

#[test]
fn each_classic_mistake_fails_within_1000_executions() {
    for (storage, mistake, expected) in [
        ("log", "reply-before-sync", "linearizability"),
        ("log", "two-writes", "is_complete"),
        ("file", "rename-without-file-sync", "has_value"),
        ("file", "rename-without-directory-sync", "linearizability"),
    ] {
        let failure = search(storage, mistake, 1000).expect(mistake);
        assert_contains(&failure, expected);
    }
}

#[test]
fn the_correct_versions_pass_30_executions() {
    assert_eq!(search("log", "none", 30), None);
    assert_eq!(search("file", "none", 30), None);
}

#[test]
#[ignore = "takes minutes"]
fn the_correct_versions_pass_10000_executions() {
    assert_eq!(search("log", "none", 10_000), None);
    assert_eq!(search("file", "none", 10_000), None);
}

#[test]
fn a_server_that_trusts_its_disk_fails_within_1000_executions() {
    for (mistake, note) in [
        ("no-checksum", "in /node/value was flipped"),
        ("no-length", "/node/value was cut"),
        ("no-file", "/node/value was removed"),
        ("no-directory-sync", "directory entries on n1: /node/value"),
    ] {
        let failure = search("checksum", mistake, 1000).expect(mistake);
        assert!(failure.starts_with("linearizability"), "{failure}");
        assert_contains(&failure, note);
    }
}

#[test]
fn a_server_with_checksums_passes_30_executions() {
    assert_eq!(search("checksum", "none", 30), None);
}

#[test]
#[ignore = "takes minutes"]
fn a_server_with_checksums_passes_10000_executions() {
    assert_eq!(search("checksum", "none", 10_000), None);
}
