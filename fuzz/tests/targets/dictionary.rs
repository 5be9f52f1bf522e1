//! Dictionaries: sequences of choices with which the search starts some schedules and tails.

use crate::runner::{CRASH, Directory, SUCCESS, USAGE, repository};

/// The search needs tens of thousands of executions for this bug.
#[cfg(feature = "two_phase_commit")]
#[test]
#[ignore = "daily"]
fn an_entry_leads_to_a_bug_that_the_same_run_misses() {
    let directory = Directory::new();
    let options = "--inject=ack_for_oldest --symptoms-only=on --nodes=7";
    let run = format!("--project=. -seed=1 -runs=200 -exact_artifact_path=failure {options}");
    directory.run("two_phase_commit", &run, SUCCESS);

    // The entry lacks the last choice of the failure, which the search must find.
    let stored = repository("benches/hard_bugs/schedules/ack_for_oldest.txt");
    let replay = format!("replay {} --format=schedule", stored.display());
    let schedule = directory.run("two_phase_commit", &replay, SUCCESS).stdout;
    let (start, _) = schedule.trim_end().rsplit_once('\n').unwrap();

    let directory = Directory::new();
    directory.write("start", start);
    let replay = format!("replay start {options} --format=dictionary");
    let entry = directory.run("two_phase_commit", &replay, SUCCESS).stdout;

    directory.create("dictionaries");
    directory.write("dictionaries/two_phase_commit.dict", entry);
    let output = directory.run("two_phase_commit", &run, CRASH);
    assert_eq!(output.failure(), "invariant: Agreement");
}

#[test]
fn a_foreign_entry_is_skipped_but_an_invalid_line_is_an_error() {
    let directory = Directory::new();
    directory.write("words", "# Words\n\"timeout\"\n");

    let output = directory.canary("-dict=words -runs=4", SUCCESS);
    output.reports("words:2: the entry has 7 bytes, but each choice needs 16");

    directory.write("words", "timeout");
    let output = directory.canary("-dict=words -runs=4", USAGE);
    output.reports("words:1: expected a quoted string");
}

#[cfg(feature = "raft_rs")]
#[test]
fn built_in_entries_match_their_comments() {
    use modelfuzz_core::operation::{Operation, Operations};

    let path = repository("dictionaries/raft_rs.dict");
    let entries = modelfuzz_runner::dictionary::read(&path).unwrap();

    let operations = Operations::new([Operation::write(), Operation::read()]).unwrap();
    let format = operations.into();
    let text = std::fs::read_to_string(path).unwrap();
    for entry in &entries {
        let lines = modelfuzz_runner::dictionary::entry(entry, &format);
        assert!(text.contains(&lines), "{lines}");
    }
    assert!(!entries.is_empty());
}
