//! Memory leaks. Preloading GCC's LeakSanitizer saves a second build with a sanitizer.

use std::path::Path;
use std::process::Command;

use crate::runner::{CRASH, Directory, FAILING_SCHEDULE, Output, SUCCESS, UNKNOWN, bytes};

struct Sanitized {
    directory: Directory,
    library: String,
}

impl Sanitized {
    /// Skips the test if the compiler has no LeakSanitizer.
    fn new() -> Option<Sanitized> {
        let output = Output::of(Command::new("c++").arg("-print-file-name=liblsan.so"));
        let library = output.stdout.trim().to_owned();
        if !Path::new(&library).is_file() {
            modelfuzz_testkit::skip("liblsan is not installed");
            return None;
        }

        let directory = Directory::new();
        Some(Sanitized { directory, library })
    }

    #[track_caller]
    fn canary(&self, arguments: &str, code: i32) -> Output {
        let mut command = self.directory.command("canary", arguments);
        command.env("LD_PRELOAD", &self.library);
        Output::of(command.env("LSAN_OPTIONS", "symbolize=0")).with_code(code)
    }
}

#[test]
fn the_artifact_of_a_leak_reproduces_it() {
    let Some(run) = Sanitized::new() else { return };

    let output = run.canary("--inject=leak -seed=1 -runs=2000", CRASH);
    assert!(output.statistics().executions < 1000, "{output:#?}");

    let file = run.directory.schedule(".", "leak-");
    let output = run.canary(&format!("--inject=leak {file}"), CRASH);
    output.reports("Direct leak of");
    assert_eq!(output.failure(), "crash: memory leak");

    run.canary(&file, SUCCESS);

    let mut replay = run.directory.command("canary", &format!("replay {file}"));
    Output::of(&mut replay).with_code(UNKNOWN);
}

#[test]
fn the_parent_reports_the_leak_of_a_job() {
    let Some(run) = Sanitized::new() else { return };
    run.directory.create("corpus");
    run.directory.write("corpus/leaks", bytes(FAILING_SCHEDULE));

    let output = run.canary("--inject=leak -runs=0 --jobs=2 corpus", CRASH);
    output.reports("failure: crash: memory leak\n");
    output.reports("\n  output: ");
    output.reports("replay: cargo fuzz run canary leak-");
}

#[test]
fn a_leak_in_the_last_batch_is_traced_to_its_input() {
    let Some(run) = Sanitized::new() else { return };

    // libFuzzer loads the shortest input first.
    run.directory.create("corpus");
    run.directory.write("corpus/before", bytes("timeout n1"));
    run.directory.write("corpus/leaks", bytes(FAILING_SCHEDULE));
    run.directory
        .write("corpus/after", bytes(&"timeout n2\n".repeat(20)));
    run.canary("--inject=leak -runs=0 corpus", CRASH);

    let file = run
        .directory
        .path()
        .join(run.directory.schedule(".", "leak-"));
    assert_eq!(std::fs::read(file).unwrap(), bytes(FAILING_SCHEDULE));
}

#[test]
#[ignore = "daily"]
fn libfuzzer_minimises_a_leak() {
    let Some(run) = Sanitized::new() else { return };
    run.directory.write("input", bytes(FAILING_SCHEDULE));

    let flags = "-minimize_crash=1 -runs=20 -seed=1 -exact_artifact_path=small";
    run.canary(&format!("--inject=leak {flags} input"), SUCCESS);

    assert!(run.directory.size("small") < run.directory.size("input"));
    run.canary("--inject=leak small", CRASH);
}

#[test]
fn a_leak_does_not_disturb_the_minimisation_of_another_failure() {
    let Some(run) = Sanitized::new() else { return };

    // The crash leaks, and the spec rejects the delivery.
    let schedule = "timeout n1\n".repeat(5) + "timeout n3\ncrash n3 lose\ndeliver n3->n1";
    run.directory.write("input", bytes(&schedule));

    let flags = "-minimize_crash=1 -runs=200 -seed=1 -exact_artifact_path=small";
    run.canary(&format!("--inject=hidden-leak {flags} input"), SUCCESS);

    run.canary("--inject=forbidden small", CRASH);
}

#[test]
fn cargo_fuzz_can_format_an_input_that_leaks() {
    let Some(run) = Sanitized::new() else { return };
    run.directory.write("input", bytes(FAILING_SCHEDULE));

    let mut command = run.directory.command("canary", "--inject=leak input");
    command.env("LD_PRELOAD", &run.library);
    Output::of(command.env("RUST_LIBFUZZER_DEBUG_PATH", "text")).with_code(SUCCESS);

    assert!(run.directory.text("text").contains("crash n3"));
}

#[test]
fn modelfuzz_itself_does_not_leak() {
    let Some(run) = Sanitized::new() else { return };
    run.canary("-seed=1 -runs=40", SUCCESS);
}
