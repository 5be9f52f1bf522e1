//! Help output and errors in arguments and files.

use super::*;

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
    for command in ["replay", "minimize", "merge", "coverage", "check-target"] {
        assert!(
            out.contains(&format!("\n  {command} ")),
            "{command} is missing in\n{out}"
        );
    }
    assert!(!out.contains("task"), "{out}");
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
fn unreadable_files_are_errors() {
    let directory = Directory::new();
    let large = directory.file("large", &vec![0; (16 << 20) + 1]);
    for (path, why) in [
        ("/no/such/file", "could not read /no/such/file: "),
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

    let (_, err, exit) = run_line(&format!("minimize . --out={large}/below"));
    assert!(err.contains("large/below") && exit == Exit::Usage, "{err}");
}

#[test]
fn very_long_names_are_truncated() {
    let name = "n".repeat(20_000);
    for line in [
        format!("coverage --{name}=1"),
        format!("replay {name}"),
        format!("coverage --speed=1 --inject={name}"),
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
fn invalid_arguments_are_explained() {
    for (line, why) in [
        ("replay", "<FILE>"),
        ("replay a b", "unexpected argument 'b' found"),
        ("replay --nodes=9 a", "could not read a: "),
        ("coverage --runz=5", "unexpected argument '--runz' found"),
        ("coverage --nodes=9", "toy has 3 or 4 nodes"),
        (
            "replay a --coverage=none",
            "unexpected argument '--coverage' found",
        ),
        ("minimize a --view=V", "unexpected argument '--view' found"),
        (
            "check-target --symmetry",
            "unexpected argument '--symmetry' found",
        ),
        ("coverage a --runs=5", "cannot be used with '--runs <N>'"),
        ("minimize a b", "unexpected argument 'b' found"),
        (
            "check-target --runs=0",
            "invalid value '0' for '--runs <N>'",
        ),
        ("coverage --runs=0", "invalid value '0' for '--runs <N>'"),
        (
            "minimize a --timeout=0",
            "invalid value '0' for '--timeout <SECONDS>'",
        ),
    ] {
        let (out, err, exit) = run_line(line);
        assert!(out.is_empty() && err.contains(why), "{line}: {err}");
        assert_eq!(exit, Exit::Usage, "{line}");
    }
}

/// An invalid option in a file is reported with the file name, unless the command line overrides
/// it.
#[test]
fn invalid_options_in_a_file_are_explained() {
    let directory = Directory::new();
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
        let text = format!("# modelfuzz schedule, format 1\n# options {options}\ncall n1 0\n");
        let file = directory.file("found.txt", text.as_bytes());
        for command in commands {
            let (_, err, exit) = run_line(&format!("{command} {file}"));
            assert_eq!(exit, Exit::Usage);
            assert!(
                err.starts_with(&format!("error: in the '# options' line of {file}: {why}")),
                "{err}"
            );
        }
    }

    let file = directory.file(
        "found.txt",
        b"# modelfuzz schedule, format 1\n# options --nodes=9\ncall n1 0\n",
    );
    for command in commands {
        let (_, err, exit) = run_line(&format!("{command} {file}"));
        let expected = format!(
            "error: --nodes=9: toy has 3 or 4 nodes\n\
             note: the file {file} sets these options: --nodes=9\n"
        );
        assert_eq!((err, exit), (expected, Exit::Usage), "{command}");
    }

    let file = directory.file(
        "found.txt",
        b"# modelfuzz schedule, format 1\n# options --nodes=8\ncall n1 0\n",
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

/// Output file errors are reported before the command runs, and leave no file behind.
#[test]
fn output_files_are_checked_first() {
    let directory = Directory::new();
    let file = directory.file("found", &writes(7));
    for (line, why) in [
        (
            format!("minimize {file} --inject=bad --out={file}/below"),
            "could not write ",
        ),
        (
            format!(
                "minimize {file} --inject=bad --out={}",
                directory.path().display()
            ),
            " is a directory, expected a file",
        ),
        (
            format!("replay {file} --format=html --out={file}/below"),
            "could not write ",
        ),
        (
            "minimize . --out=/proc".to_owned(),
            "could not write to the directory /proc: ",
        ),
    ] {
        let (out, err, exit) = run_line(&line);
        assert_eq!((out.as_str(), exit), ("", Exit::Usage), "{line}");
        assert!(err.contains(why), "{err}");
    }
    assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 1);
}

#[test]
fn a_mistake_in_a_text_schedule_is_reported() {
    let directory = Directory::new();
    for (text, message) in [
        ("restart\n", "line 1"),
        ("# a comment\nheal\ncrash n255 loose\n", "line 3"),
        ("writ n1\nheal\n", "line 1"),
    ] {
        let path = directory.file("schedule", text.as_bytes());
        let (_, err, exit) = run_line(&format!("replay {path}"));
        assert_eq!(exit, Exit::Usage, "{err}");
        assert!(
            err.starts_with(&format!("error: {path} is not a schedule: {message}")),
            "{err}"
        );
    }
}

#[test]
fn the_execution_count_must_be_positive() {
    let (_, err, exit) = run_line("coverage --runs=0");
    assert_eq!(exit, Exit::Usage);
    assert!(
        err.starts_with("error: invalid value '0' for '--runs <N>': expected a positive number"),
        "{err}"
    );
}

#[test]
fn options_with_spaces_survive_in_a_text_file() {
    let directory = Directory::new();
    let file = directory.file("found", &writes(7));
    let speed = "--speed=it's --nodes=4 or a+b";
    let (out, _, _) = run_words(&Toy, &["minimize", &file, "--inject=bad", speed]);
    assert!(
        out.ends_with(" \"--speed=it's --nodes=4 or a+b\"\n"),
        "{out}"
    );

    let text = fs::read_to_string(format!("{file}.min.txt")).unwrap();
    let recorded = ReproFile::parse_comments(&text).unwrap();
    assert_eq!(recorded.options, ["--inject=bad", speed]);

    let (_, err, exit) = run_line(&format!("replay {file}.min.txt"));
    assert_eq!((err.as_str(), exit), (STILL_FAILS, Exit::Failure));

    let damaged = directory.file("damaged", text.replace("a+b\"", "a+b").as_bytes());
    let (_, err, exit) = run_line(&format!("replay {damaged}"));
    assert!(
        exit == Exit::Usage && err.contains("unterminated quote"),
        "{err}"
    );
}
