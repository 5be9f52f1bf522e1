//! Handles panics in a target binary, whether in modelfuzz or in the system under test.

use std::panic::PanicHookInfo;

use modelfuzz_engine::failure::{Failure, panicked};
use modelfuzz_engine::panics::{self, Handlers};
use modelfuzz_runner::child::send_error;
use modelfuzz_runner::fuzz::standard_error;
use modelfuzz_runner::{Exit, json};

use crate::{input_recorder, report, signals};

/// Makes the runner return the system's panics as failures.
pub(crate) fn continue_after_panic() {
    panics::handle_all_threads(Handlers {
        modelfuzz: report_bug,
        system: None,
    });
}

/// Makes a panic in the system save the input and exit.
pub(crate) fn exit_after_panic() {
    panics::handle_all_threads(Handlers {
        modelfuzz: report_bug,
        system: Some(report_failure),
    });
}

/// Exits during an execution without saving the input.
pub(crate) fn exit_without_failure(exit: Exit) -> ! {
    input_recorder::discard();

    // The exit handlers would blame the system for the exit.
    signals::exit(exit as i32)
}

fn report_bug(info: &PanicHookInfo<'_>) -> ! {
    standard_error::reopen();
    panics::print_bug(info);
    report::alert("error: a bug in modelfuzz");
    json::abort(
        Exit::Internal,
        format_args!("modelfuzz {info}\n{}", panics::BUG_NOTICE),
    );
    send_error(
        Exit::Internal,
        format_args!("a child process {info}\n{}", panics::BUG_NOTICE),
    );
    exit_without_failure(Exit::Internal)
}

fn report_failure(info: &PanicHookInfo<'_>) -> ! {
    input_recorder::freeze();
    standard_error::reopen();
    panics::print(info);

    if let Some((input, choice)) = input_recorder::current() {
        let failure = Failure {
            choice: Some(choice),
            ..panicked(info)
        };
        report::fail(
            &failure,
            &input,
            &report::unrecorded(&input, &failure.signature),
        );
    }

    // No execution is running, so libFuzzer reports the panic like a crash.
    signals::fail()
}
