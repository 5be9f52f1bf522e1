//! Prints failures with the commands to replay and minimise them.

use std::path::Path;
use std::sync::OnceLock;

use modelfuzz_adapter::Target;
use modelfuzz_adapter::schedule::Schedule;
use modelfuzz_engine::failure::{CRASH, Failure};
use modelfuzz_report::{ExecutionLog, ReproFile, print_message};
use modelfuzz_runner::fuzz::artifacts::Artifacts;
use modelfuzz_runner::{Settings, next_commands, write_text_beside};

use crate::signals;

static CONTEXT: OnceLock<Context> = OnceLock::new();

/// The parts of a report that are the same for all failures.
#[derive(Debug)]
struct Context {
    target: &'static str,
    options: Vec<String>,
    choices: usize,
    /// The text file of a failure, without choices.
    file: ReproFile,
    artifacts: Artifacts,
}

/// Sets the target and the settings of the run. Only the first call has an effect.
pub(crate) fn install(
    target: &dyn Target,
    settings: &Settings,
    file: ReproFile,
    artifacts: Artifacts,
) {
    CONTEXT.get_or_init(|| Context {
        target: target.name(),
        options: settings.replay_args(target),
        choices: settings.options.choices,
        file,
        artifacts,
    });
}

/// Lets libFuzzer store the input of the reported failure, and ends the process.
pub(crate) fn store_input_and_exit() -> ! {
    #[cfg(not(any(fuzzing, sanitized)))]
    crate::sanitizer::store_input_and_exit();

    print_message(format_args!(
        "modelfuzz: libFuzzer stores the schedule like the input of a crash, so it reports a \
         deadly signal\n"
    ));
    signals::fail()
}

/// Prints a failure, and writes a text file next to the file that libFuzzer writes. The text file
/// of a panic has no events, because the system cannot run again.
pub(crate) fn print(failure: &Failure, input: &[u8], log: &ExecutionLog) {
    let context = CONTEXT
        .get()
        .expect("the context is installed before libFuzzer starts");
    let path = context.artifacts.path("crash", input);
    print_message(format_args!(
        "\n{}",
        text(failure, context.target, &context.options, &path)
    ));

    let schedule = Schedule::from_bytes(input, context.choices);
    let file = context.file.clone().with_schedule(schedule);
    let file = if failure.class.oracle == CRASH {
        file.with_class(&failure.class)
    } else {
        file.with_execution(log, Some(failure))
    };

    if let Err(error) = write_text_beside(Path::new(&path), &file) {
        print_message(format_args!("modelfuzz: {error}\n"));
    }
}

fn text(failure: &Failure, target: &str, options: &[String], path: &str) -> String {
    format!("{failure}{}", next_commands(target, path, options))
}

#[cfg(test)]
mod tests {
    use modelfuzz_engine::failure::Class;

    use super::*;

    #[test]
    fn reports_end_with_the_next_commands() {
        let class = Class {
            oracle: "conformance",
            detail: "Vote needs term".to_owned(),
        };
        let failure = Failure::new(
            class,
            "Vote(i = n1)".to_owned(),
            "why\nin detail".to_owned(),
        );
        let failure = Failure {
            choice: Some(4),
            ..failure
        };

        let expected = "\
failure: conformance: Vote needs term
  at choice 5 of the schedule
  event: Vote(i = n1)
  why
  in detail
  replay: modelfuzz replay toy 'my files/crash-1' --nodes=5 --inject=bad
  minimise: modelfuzz minimize toy 'my files/crash-1' --nodes=5 --inject=bad
";
        let options = ["--nodes=5".to_owned(), "--inject=bad".to_owned()];
        assert_eq!(
            text(&failure, "toy", &options, "my files/crash-1"),
            expected
        );
    }
}
