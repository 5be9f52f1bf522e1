//! `--keep-going`: a fuzz run continues after failures.

use std::process::Command;

use modelfuzz_runner::fuzz::recorded_input::input_name;

use crate::runner::{CRASH, Directory, FAILING_SCHEDULE, FAILURE, Output, SUCCESS, binary, bytes};

const BASE: &str = "--keep-going --max-choices=60 -seed=1 -verbosity=0";

/// A schedule that triggers the `forbidden` bug, with one needless choice.
const FORBIDDEN_COPY: &str = "timeout n3\ntimeout n2\n\
                              timeout n1\ntimeout n1\ntimeout n1\ntimeout n1\ntimeout n1\n\
                              crash n2 lose\ndeliver n2->n1";

/// A bug in the list at the end of a run.
#[derive(Debug, Default)]
struct Bug {
    signature: String,
    /// The arguments of `replay`.
    replay: String,
}

fn listed_bugs(output: &Output) -> Vec<Bug> {
    let (_, summary) = output.stderr.split_once("the run found ").unwrap();

    let mut bugs = Vec::new();
    let mut bug = Bug::default();
    for line in summary.lines().skip(1) {
        if let Some((_, arguments)) = line.split_once("replay: modelfuzz replay canary ") {
            bug.replay = arguments.to_owned();
            bugs.push(std::mem::take(&mut bug));
        } else if !line.starts_with(' ') {
            bug.signature = line.to_owned();
        }
    }
    bugs
}

/// Checks that every signature was printed once, and is listed with a minimised schedule that
/// reproduces it.
#[track_caller]
fn check_signatures(directory: &Directory, output: &Output, count: usize) {
    let printed = output.stderr.matches("failure: ").count();
    assert_eq!(printed, count, "{output:#?}");

    let bugs = listed_bugs(output);
    assert_eq!(bugs.len(), count, "{output:#?}");

    for bug in bugs {
        let replayed = directory.canary(&format!("replay {}", bug.replay), FAILURE);
        assert_eq!(replayed.failure(), bug.signature);

        // With two bugs, many smaller schedules have the other signature, so the size varies.
        let (file, _) = bug.replay.split_once(' ').unwrap();
        let (original, _) = file.split_once('.').unwrap();
        let size = bytes(&directory.text(file)).len() as u64;
        assert!(size < directory.size(original), "{file}");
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

        let options = format!("{BASE} --inject=panic -runs=0 --jobs={jobs} corpus");
        let output = directory.canary(&options, CRASH);
        check_signatures(&directory, &output, 1);
        output.reports(&format!("needs crash; 6 choices; {} executions", 3 * jobs));

        // The search was too short to pay for minimising the others.
        output.reports("may show other bugs; to find out, run: modelfuzz minimize canary . ");
        let mut texts = directory.files(".");
        texts.retain(|name| name.ends_with(".txt"));
        for fault in ["\nduplicate ", "\npartition "] {
            assert!(
                texts
                    .iter()
                    .any(|name| directory.text(name).contains(fault)),
                "{fault}"
            );
        }
    }
}

#[test]
fn a_seed_reproduces_the_files_and_the_list_of_bugs() {
    let run = || {
        let directory = Directory::new();
        directory.create("corpus");
        directory.write("corpus/panic", bytes(FAILING_SCHEDULE));
        directory.write("corpus/forbidden", bytes(FORBIDDEN_COPY));

        let output = directory.canary(&format!("{BASE} --inject=two-bugs -runs=100 corpus"), CRASH);
        let (_, list) = output.stderr.split_once("the run found").unwrap();
        (list.to_owned(), directory.files("."))
    };
    assert_eq!(run(), run());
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

    // On a busy machine, the time may run out before the minimiser has joined all failures into one bug.
    let flags = "-max_total_time=1 -error_exitcode=9";
    directory
        .canary(&format!("{BASE} --inject=panic {flags} corpus"), 9)
        .reports("modelfuzz: the run found ");
}

#[test]
fn a_run_without_failures_succeeds() {
    for jobs in [1, 2] {
        Directory::new().canary(&format!("{BASE} -runs=20 --jobs={jobs}"), SUCCESS);
    }
}

#[test]
fn a_run_continues_after_the_system_has_ended_the_process() {
    for (bug, jobs, signature) in [
        ("segfault", 1, "crash: signal 11 (SIGSEGV)"),
        ("segfault", 2, "crash: signal 11 (SIGSEGV)"),
        ("exit", 1, "crash: the process exited with code 0"),
    ] {
        let directory = Directory::new();
        directory.create("corpus");
        directory.write("corpus/input", bytes(FAILING_SCHEDULE));

        let options = format!("{BASE} --inject={bug} --jobs={jobs} -runs=0 corpus");
        let output = directory.canary(&options, CRASH);
        output.reports(&directory.schedule(".", "crash-"));
        assert_eq!(listed_bugs(&output)[0].signature, signature);

        // Each job's successor has skipped the input, and run the empty one again.
        output.reports(&format!("choices; {jobs} execution"));
        assert!(output.statistics().executions >= 2 * jobs, "{output:#?}");
    }
}

#[test]
fn existing_files_stay() {
    for suffix in ["", ".txt", ".short.txt"] {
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
