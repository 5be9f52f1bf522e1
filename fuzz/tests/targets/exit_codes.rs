//! Commands that end without a verdict: panics in modelfuzz itself, and closed pipes.

#[cfg(debug_assertions)]
use crate::runner::INTERNAL;
use crate::runner::{Directory, FAILING_SCHEDULE, OUTPUT_CLOSED, Output, bytes};

#[test]
#[cfg(debug_assertions)]
fn an_internal_panic_is_never_blamed_on_the_system() {
    let directory = Directory::new();
    directory.create("found");
    directory.create("corpus");
    directory.write("corpus/input", bytes(FAILING_SCHEDULE));

    for arguments in [
        "-runs=100 -artifact_prefix=found/",
        "-runs=100 --jobs=2",
        "-runs=100 -artifact_prefix=found/ --keep-going",
        "-runs=100 --jobs=2 --keep-going",
        "corpus/input",
        "replay corpus/input",
        "minimize corpus/input --out=found/small",
        "minimize corpus --out=found",
        "coverage corpus",
        "check-target --runs=1",
    ] {
        let mut command = directory.command("canary", arguments);
        let output = Output::of(command.env("MODELFUZZ_TEST_PANIC", "1")).with_code(INTERNAL);

        output.reports("library/core/src/");
        output.reports("overflow when adding durations");
        output.reports("this is a bug in modelfuzz");
        assert_eq!(output.failure(), "", "{arguments}");
        assert!(directory.files("found").is_empty(), "{arguments}");
        assert_eq!(directory.files("corpus"), ["input"], "{arguments}");
    }
}

#[test]
fn a_closed_pipe_does_not_turn_a_failure_into_success() {
    let directory = Directory::new();
    directory.write("input", bytes(FAILING_SCHEDULE));

    for arguments in ["replay input", "minimize ."] {
        let (reader, writer) = std::io::pipe().unwrap();
        drop(reader);

        let mut command = directory.command("canary", &format!("{arguments} --inject=panic"));
        Output::of(command.stdout(writer)).with_code(OUTPUT_CLOSED);
    }
}
