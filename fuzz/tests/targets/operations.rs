//! End-to-end tests of C targets with named operations.

use std::fs;

use crate::runner::{CRASH, Directory, FAILURE, Output, RANDOM, SUCCESS, USAGE, bytes, repository};
use crate::shared_library::{CONFIG, SPEC, compile, library};

/// Options that make the guide's store serve reads from its replicas.
const STALE: &str = "--options=reads=any --max-choices=60";

/// Creates a directory containing the guide's store.
fn store() -> Directory {
    let directory = Directory::new();
    compile(&directory, "docs/examples/c/store.c", &[]);
    directory
}

/// Rebuilds the store with part of its source replaced.
fn change_store(directory: &Directory, old: &str, new: &str) {
    let source = fs::read_to_string(repository("docs/examples/c/store.c")).unwrap();
    assert!(source.contains(old));

    directory.write("store.c", source.replace(old, new));
    compile(
        directory,
        directory.path().join("store.c").to_str().unwrap(),
        &[],
    );
}

#[track_caller]
fn run(directory: &Directory, arguments: &str, code: i32) -> Output {
    let arguments = format!("{arguments} --library=libsystem.so --no-model");
    directory.run("shared_library", &arguments, code)
}

/// Fuzzes the store until it returns a stale value. Returns the name of the input.
fn find_stale_read(directory: &Directory) -> String {
    let output = run(directory, &format!("-runs=5000 -seed=1 {STALE}"), CRASH);
    assert!(
        output.failure().starts_with("linearizability: "),
        "{output:#?}"
    );
    directory.schedule(".", "crash-")
}

/// Returns the lines that are calls.
fn calls(text: &str) -> Vec<&str> {
    Vec::from_iter(text.lines().filter(|line| line.starts_with("call ")))
}

#[test]
fn a_library_receives_calls_and_reports_their_outcomes() {
    let directory = library("CALLS");
    directory.write(
        "schedule",
        "call 7 n1 push key=key2 to=n2 force=TRUE\n\
         call n3 drop position=@7 next=@7\n\
         call n2 refuse\n",
    );

    let output = run(&directory, "replay schedule --format=events", SUCCESS);
    for event in [
        r#"Returned(call = 7, result = [position |-> 1, next |-> Nil, seen |-> <<7, "key2", n2, TRUE>>])"#,
        r#"Called(call = 1, operation = "drop", node = n3, position = 1, next = Nil)"#,
        r#"Streamed(call = 1, item = TRUE)"#,
        r#"Unknown(call = 1, error = "a long error")"#,
        r#"Failed(call = 2, error = "a long error")"#,
    ] {
        output.prints(event);
    }
}

#[test]
fn an_invalid_argument_is_an_error_not_a_failure() {
    for (bug, message) in [
        (
            "WRONG_NAME",
            "`kye` of `push`, but the operation has only value, key",
        ),
        (
            "WRONG_KIND",
            "`value` of `push` as a node, but its value is ",
        ),
    ] {
        let directory = library(bug);
        for command in ["check-target --runs=20", "-runs=100 -seed=1"] {
            let expected = format!("error: the adapter reads the argument {message}");
            run(&directory, command, USAGE).reports(&expected);
        }
        assert_eq!(directory.files("."), ["libsystem.so"]);
    }
}

#[test]
fn random_schedules_find_the_bug_and_no_false_failure() {
    let directory = store();
    run(
        &directory,
        &format!("{RANDOM} -runs=100 --max-choices=60"),
        SUCCESS,
    );

    let output = run(&directory, &format!("{RANDOM} -runs=200 {STALE}"), CRASH);
    assert!(output.failure().starts_with("linearizability: "));
}

#[test]
fn all_formats_show_calls_by_name() {
    let directory = store();
    let file = find_stale_read(&directory);
    assert!(directory.text(&format!("{file}.txt")).contains(" put key="));

    for format in ["text", "html"] {
        let command = format!("replay {file} --format={format} {STALE}");
        run(&directory, &command, FAILURE).prints(" put key=");
    }

    let command = format!("replay {file} --format=html {STALE}");
    run(&directory, &command, FAILURE).prints("Longest valid order");

    run(
        &directory,
        &format!("replay {file} --format=schedule"),
        SUCCESS,
    )
    .prints(" put key=");

    let output = directory.canary(&format!("replay {file}"), USAGE);
    output.reports("was recorded for target shared_library");
}

#[test]
fn minimize_removes_calls_without_changing_the_others() {
    let directory = store();
    directory.create("found");
    directory.write(
        "found/long",
        "call n1 put key=1\ncall n1 get key=1\ncall n2 put key=0\n\
         call n1 put key=0\ncall n1 get key=0\ncall n1 put key=1\ncall n2 get key=0\n",
    );

    // The read on n1 syncs the disk, which lets the write return. A timeout has the same effect.
    let output = run(&directory, &format!("minimize found {STALE}"), FAILURE);
    output.prints("    call 4 n1 put key=0\n");

    let output = run(
        &directory,
        &format!("minimize found/long --out=small {STALE}"),
        SUCCESS,
    );
    let small = calls(&output.stdout);
    assert_eq!(small[0], "call 4 n1 put key=0");
    assert_eq!(small.last(), Some(&"call 7 n2 get key=0"));
    assert_eq!(calls(&directory.text("small.txt")), small);
}

#[test]
fn a_crash_is_minimised_in_child_processes_and_by_libfuzzer() {
    let directory = library("DROP_ABORTS");
    run(&directory, "-runs=5000 -seed=1 --max-choices=20", CRASH);
    let file = directory.schedule(".", "crash-");

    let output = run(&directory, &format!("minimize {file}"), SUCCESS);
    output.reports("each execution runs in a child process");
    let small = calls(&output.stdout);
    assert!(
        small.len() == 3 && small[2].contains(" drop position=@"),
        "{small:?}"
    );

    let flags = "-minimize_crash=1 -runs=300 -seed=1 -exact_artifact_path=tiny";
    run(&directory, &format!("{flags} {file}"), SUCCESS);
    assert_eq!(directory.size("tiny"), 3 * 16);
    run(&directory, "tiny", CRASH);
}

#[test]
fn a_text_file_survives_a_new_operation_before_the_others() {
    let directory = store();
    let file = find_stale_read(&directory);

    let put = "\"operation put";
    change_store(
        &directory,
        put,
        &format!("\"operation delete key=one_of(0)\\n\" {put}"),
    );
    let output = run(&directory, &format!("replay {file}.txt {STALE}"), FAILURE);
    assert!(!output.stderr.contains("warning"), "{output:#?}");

    // The binary form identifies operations by index.
    let output = run(
        &directory,
        &format!("replay {file} --format=schedule"),
        SUCCESS,
    );
    output.reports(&format!(
        "if you have changed the operations since then, use {file}.txt"
    ));
}

#[test]
fn an_input_matches_its_text_file_however_it_encodes_a_call() {
    let directory = store();

    // Both calls use key 0, and have an argument byte that their operation ignores.
    let schedule = "call 1 n1 0 2 9\ntimeout n1\ncall 2 n2 1 4 9";
    directory.write("input", bytes(schedule));
    run(&directory, &format!("input {STALE}"), CRASH);

    let output = run(&directory, &format!("replay input {STALE}"), FAILURE);
    output.reports("still fails");

    let output = run(&directory, &format!("input {STALE}"), CRASH);
    assert!(!output.stderr.contains("already exists"), "{output:#?}");

    // The fix makes replicas read the primary's copy.
    change_store(&directory, "node[step->node].memory", "node[PRIMARY].disk");
    run(&directory, &format!("replay input {STALE}"), SUCCESS).reports("fixed: ");
}

#[test]
fn a_corpus_with_calls_is_merged_and_loaded_again() {
    let directory = store();
    directory.create("corpus");
    directory.create("by_libfuzzer");
    let run = |arguments: &str| {
        run(
            &directory,
            &format!("{arguments} --max-choices=60"),
            SUCCESS,
        )
    };
    run("corpus -runs=200 -seed=1");

    run("merge merged corpus");
    run("-merge=1 by_libfuzzer corpus");
    let features = |corpus| run(&format!("{corpus} -runs=0")).statistics().features;
    assert!(features("corpus") > 100);
    assert_eq!(features("merged"), features("corpus"));
    assert_eq!(features("by_libfuzzer"), features("corpus"));
}

#[test]
fn keep_going_stores_and_minimises_calls() {
    let directory = store();
    run(
        &directory,
        &format!("--keep-going -runs=100 -seed=1 {STALE}"),
        CRASH,
    );

    let small = &directory.minimized(".")[0];
    let text = directory.text(small);
    assert!(calls(&text)[0].contains(" put key="), "{text}");
    run(&directory, &format!("replay {small} {STALE}"), FAILURE);
}

#[test]
fn the_input_of_a_killed_run_has_calls_by_name() {
    let directory = library("DROP_KILLS");
    let fuzz = "-runs=5000 -seed=1 --library=libsystem.so --no-model";
    let run = |arguments: &str| Output::of(&mut directory.command("shared_library", arguments));

    assert_eq!(run(fuzz).code, None);
    run(fuzz).reports("an earlier process was killed");

    // The file includes the calls chosen during the execution, so it kills the process again.
    let file = directory.schedule(".", "killed-") + ".txt";
    assert!(directory.text(&file).contains(" drop position=@"));
    let replay = format!("replay {file} --library=libsystem.so");
    assert_eq!(run(&replay).code, None);
}

#[test]
fn check_target_and_coverage_count_calls() {
    let output = run(&store(), "check-target --runs=10", SUCCESS);
    assert!(!output.stdout.contains("client:"), "{output:#?}");

    let output = run(&library("NO_CALLS"), "check-target --runs=5", FAILURE);
    output.prints("and let a node accept it");

    let directory = library("CALLS");
    directory.write("Any.tla", SPEC);
    directory.write("Any.cfg", CONFIG);
    let coverage = "coverage --runs=5 --library=libsystem.so --spec=Any.tla";
    let output = directory.run("shared_library", coverage, SUCCESS);
    output.prints("| call ");
}

#[test]
fn the_stable_phase_calls_operations() {
    let directory = store();
    let command = &format!("{RANDOM} -runs=20 --max-choices=60 --oracles=liveness");
    run(&directory, command, SUCCESS);

    // The system is not blamed when a schedule runs out of call numbers.
    directory.write("long", "call n1 get key=0\n".repeat(300));
    run(&directory, "replay long --max-choices=300", SUCCESS);

    change_store(
        &directory,
        "step->node != PRIMARY",
        "s->node[PRIMARY].disk.version > 1",
    );
    let output = run(&directory, command, CRASH);
    assert!(output.failure().starts_with("liveness: no "), "{output:#?}");
}

#[test]
fn a_library_can_name_a_file_as_its_api_spec() {
    let directory = store();
    change_store(&directory, "api KeyValue", "api Forgetful.tla");
    run(&directory, "-runs=20", USAGE).reports("Forgetful.tla");

    directory.write(
        "Forgetful.tla",
        "---- MODULE Forgetful ----\n\
         CONSTANT Nil\n\
         VARIABLE result\n\
         Init == result = Nil\n\
         Put(key) == result' = Nil\n\
         Get(key) == result' = Nil\n\
         ====",
    );
    let output = run(&directory, &format!("{RANDOM} -runs=20"), CRASH);
    assert!(output.failure().starts_with("linearizability: "));
}

/// modelfuzz loads the library early, to read its operations.
#[test]
fn a_library_keeps_its_signal_handlers() {
    let output = run(
        &library("USES_SIGNALS"),
        "-runs=10 -seed=1 --nodes=1",
        SUCCESS,
    );

    // Each of the 1,200 choices has room for a call.
    output.reports(" lim: 19200 ");
}

#[test]
fn a_sync_of_a_slow_disk_says_how_many_writes_are_pending() {
    let directory = library("SLOW_DISK");
    let syncs = |schedule: &str| {
        directory.write("schedule", schedule);
        let output = run(&directory, "replay schedule --format=events", SUCCESS);

        let lines = output.stdout.lines();
        Vec::from_iter(lines.filter_map(|line| Some(line.strip_prefix("Synced")?.to_owned())))
    };

    // The disk is synced before the fourth call.
    assert_eq!(
        syncs("slow-disk n1 3\ncall n1 store x4\n")[..3],
        ["(left = 2)", "(left = 1)", "(left = 0)"]
    );
    assert_eq!(syncs("call n1 store x4\n")[..3], ["(left = 0)"; 3]);
}
