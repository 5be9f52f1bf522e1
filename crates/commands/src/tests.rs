//! Runs each command with its arguments and checks the output.

use std::fs;
use std::path::PathBuf;

use super::toy::Toy;
use super::*;
use modelfuzz_adapter::schedule::{Choice, NodeRef, Schedule};

/// Runs a command line. Returns the standard output, the standard error and the exit code.
fn run_line(line: &str) -> (String, String, Exit) {
    let (mut out, mut err) = (Vec::new(), Vec::new());
    let arguments: Vec<String> = line.split_whitespace().map(str::to_owned).collect();
    let mut console = Console {
        out: &mut out,
        err: &mut err,
    };
    let exit = run(&Toy, &arguments, &mut console).expect("the line starts with a command");
    (
        String::from_utf8(out).unwrap(),
        String::from_utf8(err).unwrap(),
        exit,
    )
}

/// A temporary folder for one test.
struct Folder(PathBuf);

impl Folder {
    fn new(test: &str) -> Folder {
        let path = std::env::temp_dir().join(format!("modelfuzz-{test}-{}", std::process::id()));
        let _ = fs::remove_dir_all(&path);
        fs::create_dir_all(&path).unwrap();
        Folder(path)
    }

    fn file(&self, name: &str, bytes: &[u8]) -> String {
        let path = self.0.join(name);
        fs::write(&path, bytes).unwrap();
        path.to_str().unwrap().to_owned()
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

/// Returns the bytes of a schedule with `count` writes to the first node.
fn writes(count: usize) -> Vec<u8> {
    Schedule(vec![
        Choice::Write {
            node: NodeRef(0),
            count: 1
        };
        count
    ])
    .to_bytes()
}

#[test]
fn other_words_are_not_commands() {
    let mut console = Console {
        out: &mut Vec::new(),
        err: &mut Vec::new(),
    };
    assert_eq!(run(&Toy, &[], &mut console), None);
    assert_eq!(run(&Toy, &["-runs=5".to_owned()], &mut console), None);
    assert_eq!(run(&Toy, &["corpus".to_owned()], &mut console), None);
    assert_eq!(similar_command("raplay").as_deref(), Some("replay"));
}

#[test]
fn help_lists_all_commands_options_and_injected_bugs() {
    let (out, err, exit) = run_line("help");
    assert_eq!((err.as_str(), exit), ("", Exit::Success));
    for command in [
        "replay",
        "minimize",
        "triage",
        "random",
        "coverage",
        "check-target",
    ] {
        assert!(
            out.contains(&format!("\n  {command} ")),
            "{command} is missing in\n{out}"
        );
    }
    assert!(!out.contains("verdict"), "{out}");
    assert_eq!(run_line("--help").0, out);
    let (out, _, exit) = run_line("replay --help");
    assert_eq!(exit, Exit::Success);
    for word in [
        "--nodes <N>",
        "--speed <VALUE>",
        "[default: slow]",
        "panic: the third write panics",
    ] {
        assert!(out.contains(word), "{word} is missing in\n{out}");
    }
    let (_, err, exit) = run_line("help reply");
    assert_eq!(exit, Exit::Usage);
    assert!(err.contains("'reply'"), "{err}");
}

#[test]
fn events_are_printed_with_a_hash() {
    let folder = Folder::new("events");
    let events = |count| {
        run_line(&format!(
            "replay --format=events {}",
            folder.file("file", &writes(count))
        ))
    };
    let (out, err, exit) = events(2);
    assert_eq!((err.as_str(), exit), ("", Exit::Success));
    let lines: Vec<&str> = out.lines().collect();
    assert_eq!(lines[..2], ["Add(node = n1)", "Add(node = n1)"]);
    assert!(
        lines[2].starts_with("2 events, hash ") && lines.len() == 3,
        "{out}"
    );
    assert_eq!(events(2).0, out);
    assert_ne!(events(3).0.lines().last(), out.lines().last());
}

#[test]
fn replay_shows_the_steps_and_the_failure() {
    let folder = Folder::new("replay");
    let file = folder.file("file", &writes(4));
    let (out, _, exit) = run_line(&format!("replay {file}"));
    assert!(
        out.starts_with("   1. write n1 1\n       Add(node = n1)\n         count: 0 -> 1\n"),
        "{out}"
    );
    assert!(out.ends_with("\nno failure in 4 choices\n"), "{out}");
    assert_eq!(exit, Exit::Success);
    let (out, _, exit) = run_line(&format!("replay {file} --inject=bad"));
    assert!(
        out.contains("Bad(node = n1)") && out.contains("failure: conformance: Bad"),
        "{out}"
    );
    assert_eq!(exit, Exit::Failure);
}

#[test]
fn a_panic_of_the_system_is_a_failure_of_its_choice() {
    let folder = Folder::new("panic");
    let file = folder.file("file", &writes(5));
    let (out, _, exit) = run_line(&format!("replay {file} --inject=panic"));
    assert_eq!(exit, Exit::Failure);
    assert!(out.contains("failure: crash: panic at toy.rs:"), "{out}");
    assert!(
        out.contains(": the counter fell over\n  at choice 3 of the schedule\n"),
        "{out}"
    );
    assert!(out.contains("and broke"), "{out}");
}

#[test]
fn random_counts_failures_by_class() {
    let (out, _, exit) = run_line("random --runs=300");
    assert!(
        out.contains("300 executions, ") && out.ends_with(" 0 failures\n"),
        "{out}"
    );
    assert_eq!(exit, Exit::Success);
    let folder = Folder::new("random");
    let path = folder.0.display();
    let (out, _, exit) = run_line(&format!(
        "random --runs=3000 --choices=40 --inject=bad --out={path}"
    ));
    assert_eq!(exit, Exit::Failure);
    assert_eq!(out.matches("failure: conformance: Bad").count(), 1, "{out}");
    let written = fs::read_dir(&folder.0)
        .unwrap()
        .next()
        .unwrap()
        .unwrap()
        .path();
    let (_, _, exit) = run_line(&format!(
        "replay {} --choices=40 --inject=bad",
        written.display()
    ));
    assert_eq!(exit, Exit::Failure, "the written schedule fails again");
    let (out, _, _) = run_line("random --runs=3000 --choices=40 --inject=bad --max-failures=1");
    assert!(out.ends_with(" 1 failures\n"), "{out}");
    let again = out
        .lines()
        .find_map(|line| line.strip_prefix("  replay: modelfuzz random toy "))
        .unwrap();
    let (out, _, exit) = run_line(&format!("random {again}"));
    assert!(
        exit == Exit::Failure && out.contains("1 executions"),
        "{out}"
    );
}

#[test]
fn printed_schedules_can_be_replayed() {
    let folder = Folder::new("schedule-text");
    let file = folder.file("bytes", &writes(4));
    let text = folder.0.join("text");
    let (_, err, exit) = run_line(&format!(
        "replay {file} --format=schedule --out={}",
        text.display()
    ));
    assert_eq!(
        (err, exit),
        (format!("wrote {}\n", text.display()), Exit::Success)
    );
    let replayed = run_line(&format!("replay {} --inject=bad", text.display()));
    assert_eq!(replayed, run_line(&format!("replay {file} --inject=bad")));
    assert_eq!(replayed.2, Exit::Failure);
}

#[test]
fn existing_files_are_not_overwritten() {
    let folder = Folder::new("overwrites");
    let path = folder.0.display().to_string();
    let line = format!("random --runs=3000 --choices=40 --inject=bad --out={path}");
    assert_eq!(run_line(&line).2, Exit::Failure);
    assert_eq!(
        run_line(&line).2,
        Exit::Failure,
        "files with the same contents are no error"
    );
    let names: Vec<_> = fs::read_dir(&folder.0)
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .collect();
    assert_eq!(names.len(), 2, "bytes and text");
    for name in names {
        let own = fs::read(&name).unwrap();
        fs::write(&name, "somebody's").unwrap();
        let (_, err, exit) = run_line(&line);
        assert_eq!(exit, Exit::Usage);
        assert!(err.contains("already exists"), "{err}");
        assert_eq!(fs::read(&name).unwrap(), b"somebody's");
        fs::write(&name, own).unwrap();
    }
    let (_, err, exit) = run_line("random --runs=1 --out=");
    assert!(
        exit == Exit::Usage && err.contains("the name of the folder is empty"),
        "{err}"
    );
}

#[test]
fn seeds_are_reproducible() {
    let folder = Folder::new("seeds");
    let names = |run: &str, seed: u64| {
        let path = folder.0.join(run);
        let (_, _, exit) = run_line(&format!(
            "random --seeds={} --runs=20 --seed={seed} --choices=60",
            path.display()
        ));
        assert_eq!(exit, Exit::Success);
        let mut names: Vec<_> = fs::read_dir(path)
            .unwrap()
            .map(|entry| entry.unwrap().file_name())
            .collect();
        names.sort();
        names
    };
    let first = names("a", 1);
    assert_eq!(first.len(), 20);
    assert_eq!(first, names("b", 1));
    assert_ne!(first, names("c", 2));
}

#[test]
fn every_file_is_a_schedule_with_notes_on_ignored_parts() {
    let folder = Folder::new("files");
    let note = |name: &str, bytes: &[u8]| {
        let (out, err, exit) = run_line(&format!(
            "replay --format=schedule {}",
            folder.file(name, bytes)
        ));
        assert_eq!(exit, Exit::Success);
        (out.lines().count(), err)
    };
    let (lines, err) = note("empty", b"");
    assert!(
        lines == 0 && err.ends_with("empty is empty, so the schedule has no choices\n"),
        "{err}"
    );
    let (lines, err) = note("odd", &[writes(2), vec![7]].concat());
    assert!(
        lines == 2 && err.contains("odd: the last byte is ignored"),
        "{err}"
    );
    let (lines, err) = note("long", &writes(20));
    assert!(
        lines == 8
            && err.ends_with("long: only the first 8 choices are run; --choices=20 runs all\n"),
        "{err}"
    );
}

#[test]
fn unreadable_files_are_errors() {
    let folder = Folder::new("unreadable");
    let large = folder.file("large", &vec![0; (16 << 20) + 1]);
    for (path, why) in [
        ("/no/such/file", "could not read /no/such/file: "),
        (folder.0.to_str().unwrap(), " is a folder, expected a file"),
        (
            "/dev/null",
            "/dev/null is a pipe, a socket or a device, expected a regular file",
        ),
        (
            &large,
            "large is not a schedule: it is larger than 16777216 bytes",
        ),
    ] {
        for format in ["text", "events", "schedule"] {
            let (_, err, exit) = run_line(&format!("replay --format={format} {path}"));
            assert!(err.starts_with("error: ") && err.contains(why), "{err}");
            assert_eq!(exit, Exit::Usage);
        }
    }
    for line in [
        format!("random --seeds={large}/below"),
        format!("random --out={large}/below"),
    ] {
        let (_, err, exit) = run_line(&line);
        assert!(err.contains("large/below") && exit == Exit::Usage, "{err}");
    }
}

#[test]
fn very_long_names_are_cut() {
    let name = "n".repeat(1 << 20);
    for line in [
        format!("random --{name}=1"),
        format!("replay {name}"),
        format!("random --speed=1 --inject={name}"),
    ] {
        let (_, err, exit) = run_line(&line);
        assert_eq!(exit, Exit::Usage);
        assert!(
            err.len() < 2_000 && err.contains("nnn...nnn"),
            "{} bytes",
            err.len()
        );
    }
}

#[test]
fn coverage_of_a_corpus_shows_what_is_missing() {
    let folder = Folder::new("coverage");
    let path = folder.0.display();
    let (out, err, exit) = run_line(&format!("coverage {path}"));
    assert_eq!((out.as_str(), exit), ("", Exit::Usage));
    assert_eq!(err, format!("error: the folder {path} has no schedules\n"));
    folder.file("one", &writes(2));
    folder.file("two", &writes(3));
    let (out, err, exit) = run_line(&format!("coverage {path}"));
    assert_eq!((err.as_str(), exit), ("", Exit::Success));
    assert!(
        out.starts_with("# toy: coverage of 2 schedules of the corpus\n\n## Not reached\n"),
        "{out}"
    );
    assert!(
        out.contains("- actions never taken: none\n") && out.contains("| Add | 5 |"),
        "{out}"
    );
    assert!(out.contains("| spec states | 4 | 1 | 0.500 |"), "{out}");
    let (out, _, exit) = run_line("coverage --runs=20 --format=json");
    assert!(
        exit == Exit::Success && out.contains("\"executions\": 20"),
        "{out}"
    );
}

#[test]
fn wrong_arguments_are_explained() {
    for (line, why) in [
        ("replay", "<FILE>"),
        ("replay a b", "unexpected argument 'b' found"),
        ("replay --nodes=9 a", "could not read a: "),
        ("random --runz=5", "unexpected argument '--runz' found"),
        ("random --nodes=9", "toy has 3 or 4 nodes"),
        (
            "random --scheduler=swarm",
            "invalid value 'swarm' for '--scheduler': expected random, uniform, novelty or ",
        ),
        ("triage a b", "unexpected argument 'b' found"),
        (
            "check-target --runs=0",
            "invalid value '0' for '--runs <N>'",
        ),
        ("coverage --runs=0", "invalid value '0' for '--runs <N>'"),
        ("random --runs=0", "invalid value '0' for '--runs <N>'"),
        (
            "random --max-failures=0",
            "invalid value '0' for '--max-failures <N>'",
        ),
        (
            "minimize a --timeout=0",
            "invalid value '0' for '--timeout <SECONDS>'",
        ),
        (
            "triage a --timeout=0",
            "invalid value '0' for '--timeout <SECONDS>'",
        ),
    ] {
        let (out, err, exit) = run_line(line);
        assert!(out.is_empty() && err.contains(why), "{line}: {err}");
        assert_eq!(exit, Exit::Usage, "{line}");
    }
}

#[test]
fn minimize_writes_the_smallest_schedule_to_a_new_file() {
    let folder = Folder::new("minimize");
    let file = folder.file("found", &writes(7));
    let (out, _, exit) = run_line(&format!("minimize {file} --inject=bad"));
    assert_eq!(exit, Exit::Success);
    let small = format!("{file}.min");
    let start = "write n1 1\nwrite n1 1\nwrite n1 1\n\nfailure: conformance: Bad has no action\n\
                 minimised from 7 to 3 choices in ";
    let end = format!("\nreplay: modelfuzz replay toy {small} --inject=bad\n");
    assert!(out.starts_with(start) && out.ends_with(&end), "{out}");
    assert_eq!(fs::read(&small).unwrap(), writes(3));
    assert_eq!(fs::read(&file).unwrap(), writes(7));
    let again = run_line(&format!("minimize {file} --inject=bad"));
    assert_eq!(
        again.2,
        Exit::Success,
        "a file with the same schedule is no error"
    );
    let (_, err, exit) = run_line(&format!("minimize {file} --inject=bad --out={file}"));
    assert_eq!(exit, Exit::Usage);
    assert!(err.contains("already exists"), "{err}");
    assert_eq!(fs::read(&file).unwrap(), writes(7));
}

#[test]
fn text_files_contain_their_options_and_show_later_changes() {
    let folder = Folder::new("text");
    let file = folder.file("found", &writes(7));
    run_line(&format!("minimize {file} --inject=bad --nodes=4"));
    let text = format!("{file}.min.txt");
    let (out, err, exit) = run_line(&format!("replay {text}"));
    assert_eq!((err.as_str(), exit), ("", Exit::Failure));
    assert!(!out.contains("differs"), "{out}");
    let choices = run_line(&format!("replay --format=schedule {text}")).0;
    assert_eq!(choices, "write n1 1\nwrite n1 1\nwrite n1 1\n");
    let fixed = fs::read_to_string(&text)
        .unwrap()
        .replace("--inject=bad", "")
        .replace("# spec 1:", "# spec 1:f");
    let fixed = folder.file("fixed", fixed.as_bytes());
    let (out, err, exit) = run_line(&format!("replay {fixed}"));
    let note = "note: the spec has changed since the schedule was recorded\n";
    assert_eq!((err.as_str(), exit), (note, Exit::Differs));
    let difference = "the execution differs from the recorded one at choice 3 (write n1 1), event 1\n  \
                      recorded: Bad(node = n1)\n  now:      Add(node = n1)\n";
    assert!(out.ends_with(difference), "{out}");
    let other = folder.file(
        "other",
        b"# modelfuzz schedule, format 1\n# target gizmo\nheal\n",
    );
    let (_, err, exit) = run_line(&format!("replay {other}"));
    assert!(
        exit == Exit::Usage && err.contains("was recorded for the target gizmo, not for toy"),
        "{err}"
    );
}

#[test]
fn a_recorded_failure_that_does_not_happen_is_a_difference() {
    let folder = Folder::new("text-old");
    let text = "# modelfuzz schedule, format 1\n# target toy\n# options --inject=bad --no-model\n\
                # finding conformance: Bad has no action\nwrite n1 1\nwrite n1 1\nwrite n1 1\n";
    let (out, err, exit) = run_line(&format!(
        "replay {}",
        folder.file("old.txt", text.as_bytes())
    ));
    // Without the model, the failure does not show.
    assert_eq!((err.as_str(), exit), ("", Exit::Differs), "{out}");
    assert!(
        out.ends_with("  recorded: conformance: Bad has no action\n  now:      no failure\n"),
        "{out}"
    );
    let text = text.replace("--no-model", "--nodes=4");
    let (out, err, exit) = run_line(&format!(
        "replay {}",
        folder.file("old.txt", text.as_bytes())
    ));
    assert_eq!((err.as_str(), exit), ("", Exit::Failure), "{out}");
}

/// An error in the options of a file names the file, unless the command line replaces the option.
#[test]
fn wrong_options_in_a_file_are_explained() {
    let folder = Folder::new("text-options");
    let commands = [
        "replay",
        "replay --format=events",
        "replay --format=html",
        "minimize",
    ];
    for (options, why) in [
        ("--nodes=999", "invalid value '999' for '--nodes <N>'"),
        ("--runz=1", "unexpected argument '--runz' found"),
        ("--nodes", "a value is required for '--nodes <N>'"),
        ("nodes", "unexpected argument 'nodes' found"),
    ] {
        let text = format!("# modelfuzz schedule, format 1\n# options {options}\nwrite n1 1\n");
        let file = folder.file("found.txt", text.as_bytes());
        for command in commands {
            let (_, err, exit) = run_line(&format!("{command} {file}"));
            assert_eq!(exit, Exit::Usage);
            assert!(
                err.starts_with(&format!("error: in the line '# options' of {file}: {why}")),
                "{err}"
            );
        }
    }
    let file = folder.file(
        "found.txt",
        b"# modelfuzz schedule, format 1\n# options --nodes=9\nwrite n1 1\n",
    );
    for command in commands {
        let (_, err, exit) = run_line(&format!("{command} {file}"));
        let expected = format!(
            "error: --nodes=9: toy has 3 or 4 nodes\nnote: the file {file} sets these options: --nodes=9\n"
        );
        assert_eq!((err, exit), (expected, Exit::Usage), "{command}");
    }
    let file = folder.file(
        "found.txt",
        b"# modelfuzz schedule, format 1\n# options --nodes=8\nwrite n1 1\n",
    );
    assert_eq!(
        run_line(&format!("replay {file} --nodes=3")).2,
        Exit::Success
    );
    let (_, err, _) = run_line(&format!("replay {file} --nodes=0"));
    assert!(
        err.starts_with("error: invalid value '0' for '--nodes <N>'"),
        "{err}"
    );
}

/// Errors of output files are reported before the command runs, and no file is left.
#[test]
fn output_files_are_checked_first() {
    let folder = Folder::new("outputs");
    let file = folder.file("found", &writes(7));
    for (line, why) in [
        (
            format!("minimize {file} --inject=bad --out={file}/below"),
            "could not write ",
        ),
        (
            format!("minimize {file} --inject=bad --out={}", folder.0.display()),
            " is a folder, expected a file",
        ),
        (
            format!("replay {file} --format=html --out={file}/below"),
            "could not write ",
        ),
        (
            "random --runs=1 --out=/proc".to_owned(),
            "could not write to the folder /proc: ",
        ),
    ] {
        let (out, err, exit) = run_line(&line);
        assert_eq!((out.as_str(), exit), ("", Exit::Usage), "{line}");
        assert!(err.contains(why), "{err}");
    }
    assert_eq!(fs::read_dir(&folder.0).unwrap().count(), 1);
}

#[test]
fn check_target_finds_the_problems_of_the_toy() {
    // There is no other process in a test, so the check fails or differs.
    let (out, err, exit) = run_line("check-target --runs=30");
    assert!(err.is_empty() && exit != Exit::Success, "{out}");
    // The spec of the toy has one node more than the cluster, and the toy supports only writes.
    assert!(
        out.contains("PROBLEM constants: ")
            && out.contains("the configuration has n4, but the cluster has 3 nodes"),
        "{out}"
    );
    assert!(
        out.contains("PROBLEM choices: ") && out.contains("crash: had no effect in any of "),
        "{out}"
    );
    assert!(
        out.contains("note: no node could crash and restart"),
        "{out}"
    );
    for check in [
        "executions",
        "same system",
        "new system",
        "restart",
        "events",
        "actions",
    ] {
        assert!(
            out.contains(&format!("ok      {check}: ")),
            "{check}: {out}"
        );
    }
    let (out, _, _) = run_line("check-target --runs=30 --inject=bad --nodes=4");
    assert!(
        out.contains("PROBLEM events: 2 kinds of events happened\n        Bad(node = n"),
        "{out}"
    );
    assert!(
        out.contains("ok      constants: ") && out.contains("FAILURE executions: "),
        "{out}"
    );
    assert!(
        out.contains(
            "run `modelfuzz run toy --inject=bad --nodes=4` to find and minimise a failure\n"
        ),
        "{out}"
    );
}

#[test]
fn minimize_needs_a_failure_and_respects_its_limits() {
    let folder = Folder::new("minimize-limits");
    let file = folder.file("found", &writes(7));
    let (_, err, exit) = run_line(&format!("minimize {file}"));
    assert_eq!(exit, Exit::Usage);
    assert!(err.contains("does not fail with these options"), "{err}");
    let (out, err, exit) = run_line(&format!("minimize {file} --inject=panic --executions=1"));
    assert_eq!(exit, Exit::Success);
    assert!(
        err.contains("a limit was reached") && out.contains("from 7 to 7 choices in 1 executions"),
        "{out}"
    );
    let (out, _, _) = run_line(&format!(
        "minimize {file} --inject=panic --out={file}.panic"
    ));
    assert!(out.contains("failure: crash: panic at toy.rs:"), "{out}");
    assert!(out.contains("from 7 to 3 choices"), "{out}");
}

#[test]
fn triage_groups_files_by_cause() {
    let folder = Folder::new("triage");
    for count in [2, 3, 5, 8] {
        folder.file(&format!("{count}"), &writes(count));
    }
    let path = folder.0.to_str().unwrap().to_owned();
    let (out, _, exit) = run_line(&format!("triage {path} --inject=bad --out={path}/out"));
    assert_eq!(exit, Exit::Failure);
    let expected = format!(
        "conformance: Bad has no action\n  3 files, such as {path}/3; minimised to 3 choices:\n    write n1 1\n    write n1 1\n    write n1 1\n"
    );
    assert!(out.starts_with(&expected), "{out}");
    assert!(
        out.ends_with("1 causes; 1 files do not fail with these options\n"),
        "{out}"
    );
    let written: Vec<_> = fs::read_dir(folder.0.join("out")).unwrap().collect();
    assert_eq!(written.len(), 2, "bytes and text");
    assert_eq!(run_line(&format!("triage {path}")).2, Exit::Success);
    assert_eq!(run_line(&format!("triage {path}/3")).2, Exit::Usage);
}

#[test]
fn pages_are_written_to_new_files_only() {
    let folder = Folder::new("html");
    let file = folder.file("file", &writes(4));
    let line = format!("replay {file} --inject=bad --format=html --out={file}.html");
    let (out, err, exit) = run_line(&line);
    assert_eq!(
        (out, err, exit),
        (String::new(), format!("wrote {file}.html\n"), Exit::Failure)
    );
    let page = fs::read_to_string(format!("{file}.html")).unwrap();
    assert!(
        page.contains("<section id=\"step-3\" class=\"row in violation\"")
            && page.contains("toy --inject=bad"),
        "{page}"
    );
    let (out, err, exit) = run_line(&line);
    assert_eq!((out.as_str(), exit), ("", Exit::Usage));
    assert!(
        err.contains("file.html already exists; name another one with --out"),
        "{err}"
    );
    assert_eq!(fs::read_to_string(format!("{file}.html")).unwrap(), page);
}

#[test]
fn a_page_has_a_row_for_the_choice_that_panics() {
    let folder = Folder::new("html-panic");
    let file = folder.file("file", &writes(4));
    let (out, _, exit) = run_line(&format!(
        "replay {file} --inject=panic --format=html --out=-"
    ));
    assert_eq!(exit, Exit::Failure);
    assert!(
        out.contains("<section id=\"step-3\" class=\"row in violation\"")
            && !out.contains("step-4"),
        "{out}"
    );
    assert!(out.contains("the counter fell over"), "{out}");
}

#[test]
fn replay_has_formats_for_other_tools() {
    let folder = Folder::new("formats");
    let file = folder.file("file", &writes(2));
    for (format, start) in [
        ("mermaid", "sequenceDiagram\n"),
        ("shiviz", "client {"),
        ("itf", "{\n"),
        ("ndjson", "{\"kind\":\"modelfuzz\""),
    ] {
        let (out, err, exit) = run_line(&format!("replay {file} --format={format}"));
        assert_eq!((err.as_str(), exit), ("", Exit::Success));
        assert!(out.starts_with(start), "{out}");
    }
    let (out, err, exit) = run_line(&format!("replay {file} --format=tla --out={file}.tla"));
    assert_eq!((out.as_str(), exit), ("", Exit::Success));
    assert!(
        err.contains("TLC: cd ") && err.contains("tlc2.TLC ExplainedTrace"),
        "{err}"
    );
    let module = fs::read_to_string(format!("{file}.tla/ExplainedTrace.tla")).unwrap();
    assert!(
        module.contains("\\/ traceStep = 1 /\\ traceStep' = 2 /\\ Add(n1)"),
        "{module}"
    );
    let (_, err, exit) = run_line(&format!("replay {file} --format=tla --out={file}.tla"));
    assert!(
        exit == Exit::Usage && err.contains("already exists"),
        "{err}"
    );
    let (_, err, exit) = run_line(&format!("replay {file} --format=svg"));
    assert_eq!(exit, Exit::Usage);
    assert!(
        err.contains("invalid value 'svg' for '--format <FORMAT>'") && err.contains("text, html, "),
        "{err}"
    );
    let (_, err, exit) = run_line(&format!("replay {file} --format=itf --no-model"));
    assert_eq!(exit, Exit::Usage);
    assert!(err.contains("cannot be used with '--no-model'"), "{err}");
}

#[test]
fn a_mistake_in_a_text_schedule_is_reported() {
    let folder = Folder::new("mistake");
    for (text, message) in [
        ("restart\n", "line 1"),
        ("# a comment\nheal\ncrash n255 loose\n", "line 3"),
        ("writ n1\nheal\n", "line 1"),
    ] {
        let path = folder.file("schedule", text.as_bytes());
        let (_, err, exit) = run_line(&format!("replay {path}"));
        assert_eq!(exit, Exit::Usage, "{err}");
        assert!(
            err.starts_with(&format!("error: {path} is not a schedule: {message}")),
            "{err}"
        );
    }
}

#[test]
fn a_number_of_executions_is_positive() {
    let (_, err, exit) = run_line("random --runs=0");
    assert_eq!(exit, Exit::Usage);
    assert!(
        err.starts_with("error: invalid value '0' for '--runs <N>': expected a positive number"),
        "{err}"
    );
}
