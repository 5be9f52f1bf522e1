//! What cargo-fuzz and ClusterFuzz expect from a target. `.ci/steps/cargo-fuzz` runs the real tools.

use crate::runner::{
    CRASH, Directory, FAILING_SCHEDULE, FAILURE, Output, SUCCESS, USAGE, binary, bytes,
};

/// Returns the `cargo fuzz fmt` output for a schedule.
fn formatted(schedule: &str, options: &str) -> String {
    let directory = Directory::new();
    directory.write("file", bytes(schedule));

    let mut command = directory.command("canary", &format!("file {options}"));
    Output::of(command.env("RUST_LIBFUZZER_DEBUG_PATH", "text")).with_code(SUCCESS);
    directory.text("text")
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

#[test]
fn value_profiles_are_turned_off() {
    let features = |flag: &str| {
        let output = Directory::new().run("canary", &format!("-runs=20 -seed=1 {flag}"), SUCCESS);
        let last = output.stderr.lines().rfind(|line| line.contains("DONE"));
        let count = last
            .unwrap()
            .split("ft: ")
            .nth(1)
            .unwrap()
            .split(' ')
            .next();
        (count.unwrap().to_owned(), output)
    };

    let (count, output) = features("-use_value_profile=1");
    assert!(output.stderr.contains("ignoring '-use_value_profile'"));
    assert_eq!(count, features("").0);
}

/// Runs `canary` with the environment that `cargo fuzz` gives it.
fn under_cargo_fuzz(directory: &Directory, arguments: &str) -> Output {
    let mut command = directory.command("canary", arguments);
    command.env("RUSTFLAGS", " -Cpasses=sancov-module --cfg fuzzing");
    Output::of(command.env("CARGO_MANIFEST_DIR", "fuzz"))
}

/// Returns the rest of the last line that starts with `start`.
fn printed<'a>(output: &'a Output, start: &str) -> &'a str {
    let mut lines = output.stderr.lines().rev();
    let rest = lines.find_map(|line| line.strip_prefix(start));
    rest.unwrap_or_else(|| panic!("no line starts with {start:?}: {output:#?}"))
}

#[test]
fn the_binary_that_finds_a_failure_minimises_reports_and_replays_it() {
    for flags in [
        "--inject=forbidden",
        "--inject=panic",
        "--inject=forbidden -fork=1",
    ] {
        let directory = Directory::new();
        let output = under_cargo_fuzz(&directory, &format!("{flags} -seed=1")).with_code(CRASH);
        output.reports("  minimised from ");

        // cargo-fuzz takes every new file in this directory for a failing input.
        let input = directory.schedule(".", "crash-");
        assert_eq!(directory.files("."), [input, "text".to_owned()]);
        assert!(
            directory
                .text(printed(&output, "  report: "))
                .contains("<html")
        );

        // The CLI is on the `PATH`, but it would compile the target again.
        let (program, arguments) = printed(&output, "  replay: ").split_once(' ').unwrap();
        assert_eq!(program, binary("canary").to_str().unwrap());
        assert_eq!(
            directory.canary(arguments, FAILURE).failure(),
            output.failure()
        );
    }
}

#[test]
fn tmin_saves_and_names_one_result() {
    let directory = Directory::new();
    directory.write("input", bytes(&FAILING_SCHEDULE.repeat(2)));

    let arguments = "--inject=panic -minimize_crash=1 -runs=100 -seed=1 input";
    let output = under_cargo_fuzz(&directory, arguments).with_code(SUCCESS);

    let result = directory.schedule(".", "minimized-from-");
    assert_eq!(directory.files("."), ["input", &result, "text"]);
    assert_eq!(directory.files("text"), [format!("{result}.txt")]);

    let last = output.stderr.lines().last().unwrap();
    assert_eq!(
        last,
        format!("modelfuzz: minimised from 20 to 6 choices: {result}")
    );
    assert!(!output.stderr.contains("CRASH_MIN"), "{output:#?}");

    // The text file supplies `--inject`.
    assert_eq!(directory.canary(&result, CRASH).failure(), output.failure());
}

#[test]
fn tmin_fails_for_an_input_that_passes() {
    let directory = Directory::new();
    directory.write("input", bytes("heal\nheal"));

    let output = directory.canary("-minimize_crash=1 -runs=10 input", FAILURE);
    output.reports("did not crash");
    assert_eq!(directory.files("."), ["input"]);
}

/// Moves a failure's text file to where a cargo-fuzz binary would write it.
fn move_text_file(directory: &Directory, file: &str) {
    directory.create("text");
    let path = |start| directory.path().join(format!("{start}{file}.txt"));
    std::fs::rename(path(""), path("text/")).unwrap();
}

#[test]
fn an_input_fails_again_without_its_options() {
    let directory = Directory::new();
    let (output, file) = directory.find("forbidden");
    move_text_file(&directory, &file);

    let repeated = directory.canary(&file, CRASH);
    assert_eq!(repeated.failure(), output.failure());
    repeated.reports("using the options in text/crash-");
}

#[cfg(feature = "shared_library")]
#[test]
fn the_text_file_of_an_input_cannot_name_code() {
    let directory = Directory::new();
    directory.write("file", bytes("heal"));
    directory.create("text");
    directory.write(
        "text/file.txt",
        "# modelfuzz schedule, format 1\n# target shared_library\n# options --library=evil.so\n",
    );

    let output = directory.run("shared_library", "file", USAGE);
    output.reports("only the command line may set options that can run code");
}

/// Without the filter, libFuzzer would accept a smaller input with the other signature.
#[test]
#[ignore = "slow"]
fn libfuzzer_preserves_the_signature_while_minimising() {
    let directory = Directory::new();
    let options = "--inject=two-bugs --max-choices=60 -seed=1";
    directory.canary(&format!("{options} --keep-going -runs=2000"), CRASH);

    let minimized = directory.minimized(".");
    assert!(minimized.len() >= 2, "{minimized:?}");

    for minimized in minimized {
        let file = minimized.strip_suffix(".short.txt").unwrap();
        let flags = format!("-minimize_crash=1 -runs=300 -exact_artifact_path={file}.small");
        directory.canary(&format!("{options} {flags} {file}"), SUCCESS);

        let replay = |file| directory.canary(&format!("replay {file} --inject=two-bugs"), FAILURE);
        let small = format!("{file}.small");
        assert_eq!(replay(small.as_str()).failure(), replay(file).failure());
        assert!(directory.size(&small) < directory.size(file));
    }
}

#[test]
fn a_failure_ends_with_lines_for_clusterfuzz_unless_the_run_is_quiet() {
    let directory = Directory::new();
    let output = directory.canary("--inject=forbidden -seed=1", CRASH);

    let file = directory.schedule(".", "crash-");
    output.reports(&format!("Test unit written to {file}\n"));
    let last = output.stderr.lines().last().unwrap();
    assert!(last.starts_with("ASSERTION FAILED: FuzzerHash="), "{last}");
    assert!(!output.stderr.contains("sanitizer"), "{output:#?}");

    let (quiet, _) = Directory::new().find("forbidden");
    assert!(!quiet.stderr.contains("ASSERTION"), "{quiet:#?}");
}

#[test]
fn a_file_beside_the_binary_has_its_options() {
    let directory = Directory::new();
    directory.create("out");
    let copy = directory.path().join("out/copy");
    std::fs::hard_link(binary("canary"), &copy).unwrap();

    let run = |arguments: &[&str]| {
        let mut command = std::process::Command::new(&copy);
        Output::of(command.args(arguments).current_dir(directory.path()))
    };

    directory.write("out/copy.modelfuzz", "# A comment\n--inject=$OUT/bug\n");
    run(&[])
        .with_code(USAGE)
        .reports("/out/bug' for '--inject'");
    run(&["--inject=panic"]).with_code(CRASH);
}

#[cfg(feature = "two_phase_commit")]
#[test]
fn an_ordinary_target_gets_the_check_and_the_counters() {
    let directory = Directory::new();
    directory.create("corpus");

    // The binary has no code coverage, so only the spec can fill the corpus.
    directory.write("corpus/seed", bytes("call n1 0\ndeliver n1->n2"));
    directory.run("ordinary", "-seed=1 -runs=200 -max_len=48 corpus", SUCCESS);
    assert!(directory.files("corpus").len() > 2);

    let late_vote = "call n1 0\nduplicate n1->n2\ndeliver n1->n2 2\ndeliver n2->n1 2";
    directory.write("corpus/late-vote", bytes(late_vote));
    let output = directory.run("ordinary", "-runs=0 corpus", CRASH);
    assert!(output.failure().starts_with("conformance: "), "{output:#?}");
    assert!(!output.stderr.contains("Custom"), "{output:#?}");

    let file = directory.schedule(".", "crash-");
    let replay = format!("replay {file} --inject=late_vote_counted");
    let replayed = directory.run("two_phase_commit", &replay, FAILURE);
    assert_eq!(replayed.failure(), output.failure());
}

#[cfg(feature = "two_phase_commit")]
#[test]
fn an_ordinary_target_takes_options_from_the_environment() {
    let directory = Directory::new();
    directory.create("corpus");
    directory.write("corpus/seed", bytes("call n1 0\ndeliver n1->n2"));

    let run = |options: &str| {
        let mut command = directory.command("ordinary", "-seed=1 -runs=200 -max_len=48 corpus");
        Output::of(command.env("MODELFUZZ_OPTIONS", options))
    };

    run("--nodes=many").with_code(USAGE).reports("'many'");
    run("--coverage=none").with_code(SUCCESS);
    assert_eq!(directory.files("corpus").len(), 1);
}
