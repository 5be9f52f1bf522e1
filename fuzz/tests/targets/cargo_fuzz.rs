//! The things that cargo-fuzz and ClusterFuzz ask of a target. `.ci/cargo-fuzz` runs the real tools.

use crate::runner::{
    CRASH, FAILING_SCHEDULE, FAILURE, Folder, Output, SUCCESS, USAGE, binary, bytes,
};

/// Returns the text of `cargo fuzz fmt` for a schedule.
fn formatted(schedule: &str, options: &str) -> String {
    let folder = Folder::new();
    folder.write("file", bytes(schedule));

    let mut command = folder.command("canary", &format!("file {options}"));
    Output::of(command.env("RUST_LIBFUZZER_DEBUG_PATH", "text")).with_code(SUCCESS);
    folder.text("text")
}

#[test]
fn fmt_shows_the_nodes_that_act() {
    let text = formatted("timeout n135\nheal\ncrash n5 lose", "");
    assert_eq!(text, "timeout n3\ncrash n2 lose\n");
}

#[test]
fn fmt_works_for_each_kind_of_failure() {
    for bug in ["forbidden", "panic", "segfault", "stack-overflow"] {
        let text = formatted(FAILING_SCHEDULE, &format!("--inject={bug}"));
        assert!(text.starts_with("timeout n1\ntimeout n2\n"), "{text}");
    }
}

/// Moves the text file of a failure to the folder that a binary of cargo-fuzz uses.
fn move_text_file(folder: &Folder, file: &str) {
    folder.create("text");
    let path = |start| folder.path().join(format!("{start}{file}.txt"));
    std::fs::rename(path(""), path("text/")).unwrap();
}

#[test]
fn an_input_fails_again_without_its_options() {
    let folder = Folder::new();
    let (output, file) = folder.find("forbidden");
    move_text_file(&folder, &file);

    let repeated = folder.canary(&file, CRASH);
    assert_eq!(repeated.failure(), output.failure());
    repeated.reports("using the options in text/crash-");
}

#[cfg(feature = "shared_library")]
#[test]
fn the_text_file_of_an_input_cannot_name_code() {
    let folder = Folder::new();
    folder.write("file", bytes("heal"));
    folder.create("text");
    folder.write(
        "text/file.txt",
        "# modelfuzz schedule, format 1\n# target shared_library\n# options --library=evil.so\n",
    );

    let output = folder.run("shared_library", "file", USAGE);
    output.reports("only the command line may set options that can run code");
}

/// Without the filter, libFuzzer would accept a smaller input with the other cause.
#[test]
#[ignore = "slow"]
fn libfuzzer_keeps_the_cause_while_it_minimises() {
    let folder = Folder::new();
    let options = "--inject=two-bugs --max-choices=60 -seed=1";
    folder.canary(&format!("{options} --keep-going -runs=2000"), CRASH);

    let minimized = folder.minimized(".");
    assert!(minimized.len() >= 2, "{minimized:?}");

    for minimized in minimized {
        let file = minimized.strip_suffix(".min").unwrap();
        let flags = format!("-minimize_crash=1 -runs=300 -exact_artifact_path={file}.small");
        let output = folder.canary(&format!("{options} {flags} {file}"), SUCCESS);
        assert!(!output.stderr.contains("mismatch"), "{output:#?}");

        let replay = |file| folder.canary(&format!("replay {file} --inject=two-bugs"), FAILURE);
        let small = format!("{file}.small");
        assert_eq!(replay(small.as_str()).failure(), replay(file).failure());
        assert!(folder.size(&small) < folder.size(file));
    }
}

#[test]
fn a_failure_ends_with_lines_for_clusterfuzz_unless_the_run_is_quiet() {
    let folder = Folder::new();
    let output = folder.canary("--inject=forbidden -seed=1", CRASH);

    let file = folder.schedule(".", "crash-");
    output.reports(&format!("Test unit written to {file}\n"));
    let last = output.stderr.lines().last().unwrap();
    assert!(last.starts_with("ASSERTION FAILED: FuzzerHash="), "{last}");
    assert!(!output.stderr.contains("sanitizer"), "{output:#?}");

    let (quiet, _) = Folder::new().find("forbidden");
    assert!(!quiet.stderr.contains("ASSERTION"), "{quiet:#?}");
}

#[test]
fn a_file_beside_the_binary_has_its_options() {
    let folder = Folder::new();
    folder.create("out");
    let copy = folder.path().join("out/copy");
    std::fs::hard_link(binary("canary"), &copy).unwrap();

    let run = |arguments: &[&str]| {
        let mut command = std::process::Command::new(&copy);
        Output::of(command.args(arguments).current_dir(folder.path()))
    };

    folder.write("out/copy.modelfuzz", "# A comment\n--inject=$OUT/bug\n");
    run(&[])
        .with_code(USAGE)
        .reports("/out/bug' for '--inject'");
    run(&["--inject=panic"]).with_code(CRASH);
}

#[cfg(feature = "two_phase_commit")]
#[test]
fn an_ordinary_target_gets_the_check_and_the_counters() {
    let folder = Folder::new();
    folder.create("corpus");

    // The binary has no code coverage, so only the spec can fill the corpus. A lucky run finds the
    // bug after a few inputs.
    let output = folder.run("ordinary", "-seed=1 -runs=200000 corpus", CRASH);
    assert!(output.failure().starts_with("conformance: "), "{output:#?}");
    assert!(folder.files("corpus").len() > 1);
    assert!(!output.stderr.contains("Custom"), "{output:#?}");

    let file = folder.schedule(".", "crash-");
    let replay = format!("replay {file} --inject=late_vote_counted");
    let replayed = folder.run("two_phase_commit", &replay, FAILURE);
    assert_eq!(replayed.failure(), output.failure());
}
