//! The `minimize` command.

use super::*;

#[test]
fn minimize_writes_the_smallest_schedule_to_a_new_file() {
    let directory = Directory::new();
    let file = directory.file("found", &writes(7));
    let (out, _, exit) = run_line(&format!("minimize {file} --inject=bad"));
    assert_eq!(exit, Exit::Success);

    let small = format!("{file}.min");
    let start = "call n1 0\n\
                 call n1 0\n\
                 call n1 0\n\n\
                 failure: conformance: Bad needs count > 7\n\
                 minimised from 7 to 3 choices in ";
    let end = format!("\nreplay: modelfuzz replay toy {small} --inject=bad\n");
    assert!(out.starts_with(start) && out.ends_with(&end), "{out}");
    assert_eq!(fs::read(&small).unwrap(), writes(3));
    assert_eq!(fs::read(&file).unwrap(), writes(7));

    run_line(&format!("minimize {file} --inject=bad"));
    assert_eq!(fs::read(format!("{small}-2")).unwrap(), writes(3));

    let (_, err, exit) = run_line(&format!("minimize {file} --inject=bad --out={file}"));
    assert_eq!(exit, Exit::Usage);
    assert!(err.contains("already exists"), "{err}");
    assert_eq!(fs::read(&file).unwrap(), writes(7));
}

#[test]
fn minimize_needs_a_failure_and_respects_its_limits() {
    let directory = Directory::new();
    let file = directory.file("found", &writes(7));
    let (_, err, exit) = run_line(&format!("minimize {file}"));
    assert_eq!(exit, Exit::Usage);
    assert!(err.contains("does not fail with these options"), "{err}");

    let (out, err, exit) = run_line(&format!("minimize {file} --inject=panic --runs=1"));
    assert_eq!(exit, Exit::Success);
    assert!(
        err.contains("or at a limit") && out.contains("from 7 to 3 choices in 1 execution,"),
        "{out}"
    );

    let (out, _, _) = run_line(&format!(
        "minimize {file} --inject=panic --out={file}.panic"
    ));
    assert!(out.contains("failure: crash: panic at toy.rs:"), "{out}");
    assert!(out.contains("from 7 to 3 choices"), "{out}");
}

#[test]
fn an_output_file_named_txt_contains_text() {
    let directory = Directory::new();
    let file = directory.file("found", &writes(7));
    run_line(&format!("minimize {file} --inject=bad --out={file}.txt"));
    run_line(&format!("minimize {file}.txt"));

    for suffix in ["txt", "min.txt"] {
        assert!(ReproFile::has_header(
            &fs::read(format!("{file}.{suffix}")).unwrap()
        ));
    }
    assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 3);
}

#[test]
fn a_time_limit_keeps_the_best_schedule_so_far() {
    let directory = Directory::new();
    let args = MinimizeArgs {
        format: ResultFormat::Text,
        in_child: false,
        work_percent: None,
        path: directory.file("found", &writes(7)),
        out: None,
        limits: MinimizeLimits {
            runs: None,
            seconds: Some(0),
            timeout: None,
        },
        execution: parse_options(&Toy, &["--inject=bad".to_owned()])
            .unwrap()
            .execution,
    };

    let (mut out, mut err) = (Vec::new(), Vec::new());
    let mut console = Console {
        out: &mut out,
        err: &mut err,
    };
    crate::minimize::run(&Toy, &args, &mut console).unwrap();

    let text = String::from_utf8([out, err].concat()).unwrap();
    assert!(text.contains("to 3 choices in 1 execution,"), "{text}");
    assert!(text.contains("or at a limit"), "{text}");
}
