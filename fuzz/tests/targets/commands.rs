//! The `check-target`, `coverage` and `replay` subcommands, including argument errors.

use serde_json::Value;

use crate::runner::{CRASH, DIFFERS, Directory, FAILURE, Output, SUCCESS, USAGE, bytes};

#[test]
fn errors_name_the_argument() {
    let directory = Directory::new();
    for (arguments, message) in [
        ("--nodes=5", "invalid number of nodes 5: expected 3"),
        ("--nodez=3", "unexpected argument '--nodez' found"),
        (
            "--inject=segfalt",
            "no such bug; a bug with a similar name exists: 'segfault'",
        ),
        (
            "--max-choices",
            "a value is required for '--max-choices <N>'",
        ),
        (
            "repaly file",
            "no such file, directory or command: repaly; a command with a similar name exists: \
             'replay'",
        ),
        ("replay", "<FILE>"),
        ("replay nowhere", "could not read nowhere"),
        ("coverage --no-model", "'--no-model' cannot be used here"),
        (
            "coverage --format=pdf",
            "invalid value 'pdf' for '--format <FORMAT>'",
        ),
    ] {
        let output = directory.canary(arguments, USAGE);
        assert!(output.stderr.starts_with("error: "), "{output:#?}");
        output.reports(message);
    }
}

/// Returns the lines of `check-target` that start with a word.
fn lines<'a>(output: &'a Output, word: &str) -> Vec<&'a str> {
    output
        .stdout
        .lines()
        .filter(|line| line.starts_with(word))
        .collect()
}

#[test]
fn check_target_accepts_good_targets() {
    let directory = Directory::new();

    // A target with operations also gets a table of its calls.
    for (output, checks) in [
        (directory.canary("check-target --runs=10", SUCCESS), 12),
        (
            directory.micro_raft("check-target --runs=5 --nodes=4 --oracles=all", SUCCESS),
            15,
        ),
    ] {
        assert_eq!(lines(&output, "ok").len(), checks, "{output:#?}");
        output.prints("schedules ran again in another process");
    }
}

/// `bench.py determinism` compares this line.
#[test]
fn check_target_prints_a_hash_of_its_executions() {
    let line = |seed: u64| {
        let command = format!("check-target --runs=10 --seed={seed}");
        lines(
            &Directory::new().canary(&command, SUCCESS),
            "ok      other process",
        )
        .concat()
    };

    assert_eq!(line(1), line(1));
    assert_ne!(line(1), line(2));
}

#[test]
fn check_target_finds_all_kinds_of_nondeterminism() {
    for (bug, check) in [
        ("address", "other process"),
        ("nondeterminism", "same system"),
    ] {
        let directory = Directory::new();
        let output = directory.canary(&format!("check-target --runs=5 --inject={bug}"), DIFFERS);

        assert!(
            lines(&output, "PROBLEM")
                .iter()
                .any(|line| line.contains(check)),
            "{output:#?}"
        );
        output.prints("event ");
        output.prints("second execution: ");
        output.prints("spec state ");
    }
}

#[test]
fn maps_and_clocks_are_deterministic_across_processes() {
    // Ticks advance the clock, but the target declares them as unused.
    for (source, code) in [("random-map", SUCCESS), ("clock", FAILURE)] {
        let arguments = format!("check-target --runs=5 --inject={source}");
        let output = Directory::new().canary(&arguments, code);
        output.prints("ok      same system");
        output.prints("ok      other process");
    }
}

#[test]
fn check_target_finds_a_restart_that_loses_writes() {
    let directory = Directory::new();
    let output = directory.micro_raft(
        "check-target --inject=term_not_persisted --runs=20 --max-choices=100",
        FAILURE,
    );

    let problems = lines(&output, "PROBLEM");
    assert!(
        problems.len() == 1 && problems[0].contains("restart"),
        "{output:#?}"
    );
    output.prints("failed after a crash and restart that lost no writes:");
    output.prints("Restarted");
}

#[test]
fn coverage_lists_what_was_not_reached() {
    let directory = Directory::new();
    directory.create("corpus");
    directory.write("corpus/one", bytes("timeout n1\ntimeout n2\ntimeout n1\n"));
    directory.write("corpus/two", bytes("timeout n1\ntimeout n2\n"));

    let output = directory.canary("coverage corpus", SUCCESS);
    let start = "# canary: coverage of 2 corpus schedules\n\n## Properties\n";
    assert!(output.stdout.starts_with(start), "{output:#?}");
    for action in ["Copy", "Crash", "Restart"] {
        output.prints(&format!(": action {action}\n"));
    }
    output.prints("| Add | 5 |");

    let json: Value = serde_json::from_str(
        &directory
            .canary("coverage corpus --format=json", SUCCESS)
            .stdout,
    )
    .unwrap();
    // One of the four states occurs in only one schedule.
    assert_eq!(
        (&json["states"]["distinct"], &json["states"]["once"]),
        (&4.into(), &1.into())
    );
    assert_eq!(json["states"]["expected_new"], 0.5);
    assert_eq!(json["transitions"]["distinct"], 3);
}

#[test]
#[ignore = "slow"]
fn random_schedules_cover_all_actions() {
    let directory = Directory::new();
    let output = directory.canary("coverage --runs=300", SUCCESS);
    output.prints("coverage of 300 random schedules");
    for gap in [": action ", "never occurred", "UNKNOWN"] {
        assert!(!output.stdout.contains(gap), "{output:#?}");
    }

    let output = directory.micro_raft("coverage --runs=500", SUCCESS);
    output.prints("| HandleAppendRequest | ");
    assert!(!output.stdout.contains(": action "), "{output:#?}");
}

#[test]
fn coverage_shows_the_log_of_a_fuzz_run() {
    let directory = Directory::new();
    directory.create("corpus");
    let output = directory.canary(
        "-runs=100 -seed=1 -verbosity=0 --log=log.ndjson corpus",
        SUCCESS,
    );
    let features = output.statistics().features;
    directory
        .canary("coverage corpus", SUCCESS)
        .prints(&format!("The schedules reach {features} features."));

    directory.canary(
        "coverage corpus --log=log.ndjson --format=html --out=report.html",
        SUCCESS,
    );

    let page = directory.text("report.html");
    assert!(
        page.contains("Coverage during the logged run")
            && page.matches("class=\"curve").count() == 4,
        "{page}"
    );
    assert!(page.contains("<figcaption>Canary.tla"), "{page}");

    directory
        .canary("coverage corpus --log=log.ndjson", SUCCESS)
        .prints(" executions of the logged run found ");
}

#[test]
fn a_text_file_replays_with_the_recorded_options() {
    let directory = Directory::new();
    let (_, file) = directory.find("forbidden");

    let text = directory.text(&format!("{file}.txt"));
    let head = "# modelfuzz schedule, format 1\n\
                # target canary\n\
                # nodes 3\n\
                # options --inject=forbidden\n\
                # spec 1:";
    assert!(
        text.contains(head) && text.contains("\n#> Copy(i = "),
        "{text}"
    );

    let output = directory.canary(&format!("replay {file}.txt"), FAILURE);
    assert!(
        !output.stdout.contains("differs from the recorded one"),
        "{output:#?}"
    );
    assert!(
        output.failure().starts_with("conformance: Copy"),
        "{output:#?}"
    );

    let choices = |file: &str| {
        directory
            .canary(&format!("replay --format=schedule {file}"), SUCCESS)
            .stdout
    };
    assert_eq!(choices(&format!("{file}.txt")), choices(&file));

    for file in [&format!("{file}.txt"), &file] {
        directory
            .micro_raft(&format!("replay {file}"), USAGE)
            .reports("was recorded for target canary");
    }
}

#[test]
fn replay_shows_where_an_execution_differs_from_the_recorded_one() {
    let directory = Directory::new();
    directory.create("corpus");
    directory.write(
        "corpus/seed",
        bytes("timeout n1\ntimeout n2\ndeliver n1->n2"),
    );
    directory.micro_raft("-runs=0 --inject=vote_twice corpus", CRASH);
    let file = format!("{}.txt", directory.schedule(".", "crash-"));
    directory.micro_raft(&format!("replay {file}"), FAILURE);

    let text = directory.text(&file);
    directory.write("fixed", text.replace("# options --inject=vote_twice\n", ""));
    let output = directory.micro_raft("replay fixed", SUCCESS);
    output.reports("\nfixed: ");

    directory.write("changed", text.replacen("#> ", "#> Other", 1));
    let output = directory.micro_raft("replay changed", FAILURE);
    output.reports("the execution differs from the recorded one ");
    output.reports("\n  recorded: Other");
    output.reports("\nstill fails: ");

    directory.write("other-spec", text.replace("# spec 1:", "# spec 1:0"));
    let output = directory.micro_raft("replay other-spec", FAILURE);
    output.reports("note: the spec has changed since the schedule was recorded");
}

#[test]
fn replay_finds_nondeterminism() {
    let directory = Directory::new();
    directory.write("file", []);

    let output = directory.canary("replay file --inject=nondeterminism", DIFFERS);
    output.prints("the system is not deterministic");
    output.prints(
        "after 0 equal events\n  \
         first execution:  (end of the execution)\n  \
         second execution: Add(i = n1)\n",
    );
}

/// The canary's configuration contains a SPECIFICATION.
#[test]
fn a_trace_spec_needs_no_init_in_the_configuration() {
    let directory = Directory::new();
    directory.write("file", bytes("timeout n1\ncrash n1 lose\n"));
    directory.canary("replay file --format=tla --out=trace", SUCCESS);

    let module = directory.text("trace/ExplainedTrace.tla");
    assert!(
        module.contains("TraceInit == (Init) /\\ traceStep = 0"),
        "{module}"
    );
}

#[test]
fn all_commands_reject_invalid_text_files_and_leave_them_unchanged() {
    let directory = Directory::new();
    let newer = "# modelfuzz schedule, format 2\n# target canary\ncall n1 0\n";
    directory.write("newer", newer);

    for command in [
        "replay newer",
        "minimize newer",
        "coverage newer",
        "replay newer --format=html",
    ] {
        let message =
            "newer is not a schedule: unsupported format '2': this version reads format 1";
        directory.canary(command, USAGE).reports(message);
    }
    assert_eq!(directory.text("newer"), newer);

    directory.write("wrong", "# modelfuzz schedule, format 1\ncrash x\n");
    directory
        .canary("replay wrong", USAGE)
        .reports("wrong is not a schedule: line 2, column 7");
}
