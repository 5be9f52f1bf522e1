//! `--keep-going`: a fuzz run continues after failures.

use std::process::Command;

use modelfuzz_runner::fuzz::recorded_input::input_name;

use crate::runner::{CRASH, Directory, FAILING_SCHEDULE, FAILURE, Output, SUCCESS, binary, bytes};

const BASE: &str = "--keep-going --max-choices=60 -seed=1 -verbosity=0";

/// A schedule that triggers the `forbidden` bug, with one needless choice.
const FORBIDDEN_COPY: &str = "timeout n3\ntimeout n2\n\
                              timeout n1\ntimeout n1\ntimeout n1\ntimeout n1\ntimeout n1\n\
                              crash n2 lose\ndeliver n2->n1";

/// A signature in the list at the end of a run.
#[derive(Debug)]
struct FailureGroup {
    text: String,
    failures: u64,
    /// The arguments of `replay` for each stored schedule.
    replays: Vec<String>,
}

fn listed_signatures(output: &Output) -> Vec<FailureGroup> {
    let (_, summary) = output.stderr.split_once(" failure signature").unwrap();

    let mut signatures: Vec<FailureGroup> = Vec::new();
    for line in summary.lines().skip(1) {
        if let Some((_, arguments)) = line.split_once("replay: modelfuzz replay canary ") {
            let signature = signatures.last_mut().unwrap();
            signature.replays.push(arguments.to_owned());
        } else if !line.starts_with("    ") {
            let (times, text) = line.trim().split_once(": ").unwrap();
            signatures.push(FailureGroup {
                text: text.to_owned(),
                failures: times.split_once(' ').unwrap().0.parse().unwrap(),
                replays: Vec::new(),
            });
        }
    }
    signatures
}

/// Checks that every signature was printed once, that its listed schedules reproduce it, and that
/// the first of them is minimised.
#[track_caller]
fn check_signatures(directory: &Directory, output: &Output, count: usize) {
    let printed = output.stderr.matches("failure: ").count();
    assert_eq!(printed, count, "{output:#?}");

    let signatures = listed_signatures(output);
    assert_eq!(signatures.len(), count, "{output:#?}");

    for signature in signatures {
        for arguments in &signature.replays {
            let replayed = directory.canary(&format!("replay {arguments}"), FAILURE);
            assert_eq!(replayed.failure(), signature.text);
        }

        // With two bugs, many smaller schedules have the other signature, so the size varies.
        let (file, _) = signature.replays[0].split_once(' ').unwrap();
        let (original, _) = file.split_once('.').unwrap();
        assert!(directory.size(file) < directory.size(original), "{file}");
    }
}

#[test]
fn each_signature_gets_a_minimised_schedule() {
    for jobs in [1, 2] {
        let directory = Directory::new();
        directory.create("corpus");
        directory.create("seeds");
        directory.write("seeds/panic", bytes(FAILING_SCHEDULE));
        directory.write("seeds/forbidden", bytes(FORBIDDEN_COPY));

        let output = directory.canary(
            &format!("{BASE} --inject=two-bugs -runs=40 --jobs={jobs} corpus seeds"),
            CRASH,
        );
        check_signatures(&directory, &output, 2);
        assert!(output.statistics().executions > 30 * jobs, "{output:#?}");

        // No failing input has entered the corpus.
        directory.canary("--inject=two-bugs -runs=0 corpus", SUCCESS);
    }
}

#[test]
fn a_rebuild_does_not_stop_a_running_program_from_starting_itself() {
    let directory = Directory::new();
    directory.create("corpus");
    directory.write("corpus/input", bytes(FAILING_SCHEDULE));

    let run_deleted = |arguments: &str, code| {
        let script = r#"cp "$0" copy && exec 9<copy && rm copy && exec /proc/self/fd/9 "$@""#;
        let mut command = Command::new("sh");
        command
            .args(["-c", script])
            .arg(binary("canary"))
            .args(arguments.split_whitespace())
            .current_dir(directory.path());
        Output::of(&mut command).with_code(code)
    };

    for jobs in [1, 2] {
        let options = format!("{BASE} --inject=panic -runs=0 --jobs={jobs} corpus");
        check_signatures(&directory, &run_deleted(&options, CRASH), 1);
    }
    run_deleted("check-target --runs=2", SUCCESS);
}

#[test]
fn a_run_counts_failures_and_keeps_schedules_with_other_faults() {
    for jobs in [1, 2] {
        let directory = Directory::new();
        directory.create("corpus");
        for (name, fault) in [
            ("a", "partition {n1}\nheal"),
            ("b", "partition {n2}\nheal"),
            ("c", "duplicate n1->n2"),
        ] {
            let schedule = format!("{fault}\n{FAILING_SCHEDULE}");
            directory.write(&format!("corpus/{name}"), bytes(&schedule));
        }

        // A conflicting file stops the minimiser, so the schedules keep their faults.
        for name in directory.files("corpus") {
            let input = std::fs::read(directory.path().join("corpus").join(name)).unwrap();
            directory.write(&format!("crash-{}.min", input_name(&input)), "notes");
        }

        let options = format!("{BASE} --inject=panic -runs=0 --jobs={jobs} corpus");
        let output = directory.canary(&options, CRASH);

        let [signature] = &listed_signatures(&output)[..] else {
            panic!("{output:#?}");
        };
        assert_eq!(signature.failures, 3 * jobs, "{output:#?}");
        assert_eq!(signature.replays.len(), 2, "{output:#?}");
        output.reports("duplicate");
        output.reports("partition");
    }
}

#[test]
fn a_stored_failure_names_a_known_bug_but_hides_nothing() {
    let directory = Directory::new();
    directory.write("input", bytes(FAILING_SCHEDULE));
    directory.canary("minimize input --inject=panic --out=small", SUCCESS);

    let stored = directory.text("small.txt");
    directory.create("findings");

    let with_note = stored.replace("# finding", "# note A restart panics.\n# finding");
    let other_signature = stored.replace("an injected panic", "another panic");
    for (file, note) in [
        (
            with_note,
            "the known bug restart has the same signature: A restart panics.",
        ),
        (other_signature, "no known bug has this signature"),
    ] {
        directory.write("findings/restart.txt", file);

        for options in ["", BASE] {
            let output = directory.canary(&format!("{options} --inject=panic input"), CRASH);
            output.reports(note);
        }
        directory
            .canary("replay input --inject=panic", FAILURE)
            .prints(note);
    }
}

#[test]
fn a_run_continues_after_all_kinds_of_panics() {
    for bug in ["panic", "caught-panic", "thread-panic"] {
        let directory = Directory::new();
        directory.create("corpus");
        directory.write("corpus/input", bytes(FAILING_SCHEDULE));

        let output = directory.canary(
            &format!("{BASE} --inject={bug} -runs=20 -reload=0 corpus"),
            CRASH,
        );
        check_signatures(&directory, &output, 1);
        assert_eq!(output.statistics().executions, 20);
    }
}

#[test]
fn a_timed_run_exits_with_the_failure_code() {
    let directory = Directory::new();
    directory.create("corpus");
    directory.write("corpus/input", bytes(FAILING_SCHEDULE));

    let flags = "-max_total_time=1 -error_exitcode=9";
    directory
        .canary(&format!("{BASE} --inject=panic {flags} corpus"), 9)
        .reports("the run found 1 failure signature");
}

#[test]
fn a_run_without_failures_succeeds() {
    for jobs in [1, 2] {
        Directory::new().canary(&format!("{BASE} -runs=20 --jobs={jobs}"), SUCCESS);
    }
}

#[test]
fn a_crash_ends_the_run_with_an_explanation() {
    for jobs in [1, 2] {
        let directory = Directory::new();
        directory.create("corpus");
        directory.write("corpus/input", bytes(FAILING_SCHEDULE));

        let output = directory.canary(
            &format!("{BASE} --inject=segfault --jobs={jobs} corpus"),
            CRASH,
        );
        output.reports("--keep-going cannot continue after a failure that terminates the process");
        output.reports(&directory.schedule(".", "crash-"));
    }
}

#[test]
fn existing_files_stay() {
    for suffix in ["", ".txt", ".min"] {
        let directory = Directory::new();
        let input = bytes(FAILING_SCHEDULE);
        let notes = format!("crash-{}{suffix}", input_name(&input));
        directory.write("input", input);
        directory.write(&notes, "notes");

        let output = directory.canary(&format!("{BASE} --inject=panic input"), CRASH);
        assert_eq!(directory.text(&notes), "notes");

        let (_, arguments) = output.stderr.rsplit_once("replay canary ").unwrap();
        directory.canary(&format!("replay {arguments}"), FAILURE);
    }
}
