//! The `replay` command.

use super::*;

#[test]
fn events_are_printed_with_a_hash() {
    let directory = Directory::new();
    let events = |count| {
        run_line(&format!(
            "replay --format=events {}",
            directory.file("file", &writes(count))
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
    let directory = Directory::new();
    let file = directory.file("file", &writes(4));

    let (out, _, exit) = run_line(&format!("replay {file}"));
    assert!(
        out.starts_with("   1. call n1 0\n       Add(node = n1)\n         count: 0 -> 1\n"),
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
fn a_system_panic_is_attributed_to_its_choice() {
    let directory = Directory::new();
    let file = directory.file("file", &writes(5));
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
fn printed_schedules_can_be_replayed() {
    let directory = Directory::new();
    let file = directory.file("bytes", &writes(4));
    let text = directory.path().join("text");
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
fn every_file_is_a_schedule_with_notes_on_ignored_parts() {
    let directory = Directory::new();
    let note = |name: &str, bytes: &[u8]| {
        let (out, err, exit) = run_line(&format!(
            "replay --format=schedule {}",
            directory.file(name, bytes)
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
        lines == 2 && err.contains("odd: ignoring trailing bytes"),
        "{err}"
    );

    let (lines, err) = note("long", &writes(20));
    assert_eq!((lines, &*err), (20, ""), "the target's limit is 8");
}

#[test]
fn text_files_contain_their_options_and_show_later_changes() {
    let directory = Directory::new();
    let file = directory.file("found", &writes(7));
    run_line(&format!("minimize {file} --inject=bad --nodes=4"));

    let text = format!("{file}.min.txt");
    let (out, err, exit) = run_line(&format!("replay {text}"));
    assert_eq!((err.as_str(), exit), (STILL_FAILS, Exit::Failure));
    assert!(!out.contains("differs"), "{out}");

    let choices = run_line(&format!("replay --format=schedule {text}")).0;
    assert_eq!(choices, "call n1 0\ncall n1 0\ncall n1 0\n");

    let fixed = fs::read_to_string(&text)
        .unwrap()
        .replace("--inject=bad", "")
        .replace("# spec 1:", "# spec 1:f");

    // This fix removes the event `Bad` altogether, which the user must confirm.
    let unconfirmed = directory.file("unconfirmed", fixed.as_bytes());
    let (_, err, exit) = run_line(&format!("replay {unconfirmed}"));
    assert!(err.contains("`Bad` is no longer reported"), "{err}");
    assert_eq!(exit, Exit::Unknown);

    let fixed = fixed.replace("# reported Add Bad", "# reported Add");
    let fixed = directory.file("fixed", fixed.as_bytes());
    let (_, err, exit) = run_line(&format!("replay {fixed}"));
    let notes = "note: the spec has changed since the schedule was recorded
\
                 note: the execution differs from the recorded one at choice 3 \
                 (call n1 0), event 1
  \
                 recorded: Bad(node = n1)
  \
                 now:      Add(node = n1)
";
    assert!(err.starts_with(&format!("{notes}fixed: ")), "{err}");
    assert_eq!(exit, Exit::Success);

    let changed = fs::read_to_string(&text)
        .unwrap()
        .replace("#> Bad(", "#> Worse(");
    let changed = directory.file("changed", changed.as_bytes());
    let (_, err, exit) = run_line(&format!("replay {changed}"));
    let difference = "the execution differs from the recorded one at choice 3 (call n1 0), \
                      event 1
  \
                      recorded: Worse(node = n1)
  \
                      now:      Bad(node = n1)
";
    assert!(err.contains(difference) && exit == Exit::Failure, "{err}");

    let other = directory.file(
        "other",
        b"# modelfuzz schedule, format 1\n# target gizmo\nheal\n",
    );
    let (_, err, exit) = run_line(&format!("replay {other}"));
    assert!(
        exit == Exit::Usage && err.contains("was recorded for target gizmo, not for toy"),
        "{err}"
    );
}

#[test]
fn a_recorded_failure_whose_check_is_off_is_unknown() {
    let directory = Directory::new();
    let text = "# modelfuzz schedule, format 1\n\
                # target toy\n\
                # options --inject=bad --no-model\n\
                # finding conformance: Bad needs count > 7\n\
                call n1 0\n\
                call n1 0\n\
                call n1 0\n";
    let (out, err, exit) = run_line(&format!(
        "replay {}",
        directory.file("old.txt", text.as_bytes())
    ));
    // Without the model, the failure goes undetected.
    assert_eq!(exit, Exit::Unknown, "{out}");
    assert!(
        err.contains("has no recording") && !err.contains("fixed"),
        "{err}"
    );

    let text = text.replace("--no-model", "--nodes=4");
    let (out, err, exit) = run_line(&format!(
        "replay {}",
        directory.file("old.txt", text.as_bytes())
    ));
    assert_eq!((err.as_str(), exit), ("", Exit::Failure), "{out}");
}

/// Returns the text file for a failure in the third write.
fn stored_failure(directory: &Directory) -> String {
    let file = directory.file("found", &writes(3));
    run_line(&format!("minimize {file} --inject=bad"));
    fs::read_to_string(format!("{file}.min.txt")).unwrap()
}

#[test]
fn a_failure_that_no_longer_applies_has_its_own_exit_code() {
    let directory = Directory::new();
    let text = stored_failure(&directory).replace("--inject=bad", "") + "#@ traffic n1->n2\n";
    let file = directory.file("old.txt", text.as_bytes());

    for format in ["text", "html", "events", "itf"] {
        let (_, err, exit) = run_line(&format!("replay {file} --format={format}"));
        assert!(err.contains("no longer applies: choice 3 "), "{err}");
        assert_eq!(exit, Exit::Differs);
    }
}

#[test]
fn options_that_hide_a_failure_do_not_fix_it() {
    let directory = Directory::new();
    let file = directory.file("old.txt", stored_failure(&directory).as_bytes());

    for option in ["--no-model", "--oracles=none", "--max-choices=2"] {
        let (_, err, exit) = run_line(&format!("replay {file} {option}"));
        assert_eq!(exit, Exit::Unknown, "{err}");
    }
}

#[test]
fn a_written_schedule_passes_only_if_all_its_choices_run() {
    let directory = Directory::new();
    let file = directory.file("long.txt", "heal\n".repeat(3).as_bytes());

    for (limit, expected) in [(3, Exit::Success), (2, Exit::Unknown)] {
        let (_, err, exit) = run_line(&format!("replay {file} --max-choices={limit}"));
        assert_eq!(exit, expected, "{err}");
    }
}

#[test]
fn replay_and_minimize_use_a_variation_that_exceeds_the_choice_limit() {
    // An earlier version failed after only two writes.
    let schedule = Schedule::from_bytes(&writes(2), 2);
    let mut runner = Runner::new(&Toy, &Toy.defaults()).unwrap();
    let mut recorder = modelfuzz_report::regression::Recorder::default();
    runner.run(&schedule, &mut recorder).unwrap();

    let mut old = Settings::defaults(&Toy).repro_file(&mut runner, &schedule);
    old.script = Some(recorder.into_script(&schedule));
    let text = old
        .with_signature(&"conformance: Bad needs count > 7")
        .text();

    let directory = Directory::new();
    let file = directory.file("old.txt", text.as_bytes());
    for (command, expected) in [("replay", Exit::Failure), ("minimize", Exit::Success)] {
        let (_, err, exit) = run_line(&format!("{command} {file} --inject=bad --max-choices=2"));
        assert!(err.contains("occurs in a variation"), "{err}");
        assert_eq!(exit, expected);
    }
}

#[test]
fn html_reports_never_overwrite_files() {
    let directory = Directory::new();
    let file = directory.file("file", &writes(4));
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
        err.contains("file.html already exists; choose another path with --out"),
        "{err}"
    );
    assert_eq!(fs::read_to_string(format!("{file}.html")).unwrap(), page);
}

#[test]
fn the_html_report_shows_the_choice_that_panics() {
    let directory = Directory::new();
    let file = directory.file("file", &writes(4));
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
    let directory = Directory::new();
    let file = directory.file("file", &writes(2));
    let (out, err, exit) = run_line(&format!("replay {file} --format=itf"));
    assert_eq!((err.as_str(), exit), ("", Exit::Success));
    assert!(out.starts_with("{\n"), "{out}");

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
        err.contains("invalid value 'svg' for '--format <FORMAT>'")
            && err.contains("text, verbose, json, html, "),
        "{err}"
    );

    let (_, err, exit) = run_line(&format!("replay {file} --format=itf --no-model"));
    assert_eq!(exit, Exit::Usage);
    assert!(err.contains("cannot be used with '--no-model'"), "{err}");
}

#[test]
fn the_nodes_line_sets_the_size_of_the_cluster() {
    let directory = Directory::new();
    let text = "\u{feff}# modelfuzz schedule, format 1\r\n# nodes 4\r\ncall n4 0\r\n";
    let file = directory.file("four.txt", text.as_bytes());

    let (out, err, exit) = run_line(&format!("replay {file}"));
    assert!(out.contains("Add(node = n4)"), "{out}");
    assert_eq!((err.as_str(), exit), ("", Exit::Success));
}

#[test]
fn a_hand_written_schedule_passes_only_if_each_choice_happens() {
    let directory = Directory::new();
    let file = directory.file("typo.txt", b"call n1 0\nheal\ndeliver n1->n2");

    let (_, err, exit) = run_line(&format!("replay {file}"));
    assert!(
        err.contains("choice 3 (`deliver n1->n2 1`) is impossible"),
        "{err}"
    );
    assert_eq!(exit, Exit::Usage);
}

#[test]
fn text_that_is_no_schedule_is_refused() {
    let directory = Directory::new();
    for bytes in [
        &b"{\"states\": []}\n"[..],
        b"\xff\xfeh\0e\0a\0l\0",
        b"# caf\xe9\ncall n1 0",
    ] {
        let (_, err, exit) = run_line(&format!("replay {}", directory.file("trace", bytes)));
        assert!(err.contains("is not a schedule"), "{err}");
        assert_eq!(exit, Exit::Usage);
    }

    let unsaved = directory.file("unsaved.txt", b"");
    assert_eq!(run_line(&format!("replay {unsaved}")).2, Exit::Usage);
}
