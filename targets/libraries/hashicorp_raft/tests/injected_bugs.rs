//! Bugs that a patch adds to hashicorp/raft. Each must be found and minimised.
//!
//! `cargo test --release -p hashicorp_raft_target -- --ignored` runs the test, which takes some
//! minutes.

#![allow(clippy::unwrap_used, reason = "a failed test panics")]

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use hashicorp_raft_target::{IS_BUILT, simulation};
use modelfuzz_core::schedule::Rng;
use modelfuzz_engine::execution::Execution;
use modelfuzz_engine::scheduler::Random;
use modelfuzz_testkit::{is_built, minimized, options};

/// A patch to the library, and the event that the spec rejects.
struct Bug {
    name: &'static str,
    file: &'static str,
    old: &'static str,
    new: &'static str,
    option: &'static str,
    found: &'static str,
}

const BUGS: [Bug; 5] = [
    Bug {
        name: "vote_not_persisted",
        file: "raft.go",
        old: "if err := r.persistVote(req.Term, candidateBytes); err != nil {",
        new: "if err := error(nil); err != nil {",
        option: "pre-vote=off",
        found: "HandleVoteRequest",
    },
    Bug {
        name: "old_term_committed",
        file: "commitment.go",
        old: "quorumMatchIndex > c.commitIndex && quorumMatchIndex >= c.startIndex",
        new: "quorumMatchIndex > c.commitIndex",
        option: "pre-vote=off",
        found: "AdvanceCommit",
    },
    Bug {
        name: "conflict_not_truncated",
        file: "raft.go",
        old: "if entry.Term != storeEntry.Term {",
        new: "if false {",
        option: "pre-vote=off",
        found: "HandleAppendRequest",
    },
    Bug {
        name: "read_without_lease",
        file: "raft.go",
        old: "if v.quorumSize == 1 {",
        new: "if v.quorumSize > 0 {",
        option: "pre-vote=off",
        found: "ReadDone",
    },
    Bug {
        name: "early_change_of_members",
        file: "raft.go",
        old: "r.getCommitIndex() >= r.leaderState.commitment.startIndex {",
        new: "r.getCommitIndex() > 0 {",
        option: "membership=on",
        found: "ChangeMembers",
    },
];

/// The maximum length of a minimised schedule.
const MAX_CHOICES: usize = 15;

/// The maximum number of failures to minimise.
const MAX_FAILURES: usize = 10;

fn go(arguments: &[&str]) -> Command {
    let mut go = std::process::Command::new("go");
    go.args(arguments)
        .current_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("go"));
    go
}

/// Builds the node program with a copy of the library that has a bug.
fn build(bug: &Bug, directory: &Path) -> PathBuf {
    let found = go(&["list", "-m", "-f", "{{.Dir}}", "github.com/hashicorp/raft"])
        .output()
        .unwrap();
    assert!(found.status.success(), "{found:?}");
    let original = String::from_utf8(found.stdout).unwrap();

    let copy = directory.join(bug.name);
    if copy.exists() {
        fs::remove_dir_all(&copy).unwrap();
    }
    let mut copies = Command::new("cp");
    copies
        .args(["-r", "--no-preserve=mode", original.trim()])
        .arg(&copy);
    assert!(copies.status().unwrap().success());

    let source = fs::read_to_string(copy.join(bug.file)).unwrap();
    assert_eq!(
        source.matches(bug.old).count(),
        1,
        "{} does not fit this version",
        bug.name
    );
    fs::write(copy.join(bug.file), source.replace(bug.old, bug.new)).unwrap();

    let module = Path::new(env!("CARGO_MANIFEST_DIR")).join("go/go.mod");
    let file = directory.join(format!("{}.mod", bug.name));
    let replaced = format!(
        "\nreplace github.com/hashicorp/raft => {}\n",
        copy.display()
    );
    fs::write(&file, fs::read_to_string(&module).unwrap() + &replaced).unwrap();
    fs::copy(module.with_extension("sum"), file.with_extension("sum")).unwrap();

    let file = format!("-modfile={}", file.display());
    let program = directory.join(format!("{}.wasm", bug.name));
    let mut go = go(&[
        "build",
        "-buildmode=c-shared",
        "-ldflags=-checklinkname=0",
        &file,
        "-o",
    ]);
    go.arg(&program).arg(".");
    go.env("GOOS", "wasip1").env("GOARCH", "wasm");
    assert!(go.status().unwrap().success());
    program
}

#[test]
#[ignore = "builds the node program five times"]
fn injected_bugs_are_found() {
    if !is_built(IS_BUILT, "Go 1.27 or newer") {
        return;
    }

    let directory = Path::new(env!("CARGO_TARGET_TMPDIR"));
    let mut results = Vec::new();
    for bug in &BUGS {
        let program = format!("program={}", build(bug, directory).display());
        let ignored = "allow-bug=torn_vote,snapshot_conflict";
        let options = options(&simulation(), &[ignored, bug.option, &program]);
        let mut execution = Execution::new(&simulation(), &options).unwrap();
        let schedule = |seed| Random::with_macros(10).schedule(&mut Rng::new(seed), 120);

        // The minimiser can stop at a local minimum, so try several executions.
        let mut smallest = usize::MAX;
        let mut failures = 0;
        for seed in 0..20_000 {
            let run = execution.run(&schedule(seed), &mut ()).err();
            if !run.is_some_and(|run| run.signature.to_string().contains(bug.found)) {
                continue;
            }

            failures += 1;
            let choices = minimized(&simulation(), &schedule(seed), &options).0.len();
            println!("{}: execution {seed}, {choices} choices", bug.name);

            smallest = smallest.min(choices);
            if smallest <= MAX_CHOICES || failures == MAX_FAILURES {
                break;
            }
        }
        results.push((bug.name, smallest));
    }

    assert!(
        results.iter().all(|(_, choices)| *choices <= MAX_CHOICES),
        "{results:?}"
    );
}
