//! Ordinary fuzz targets, where libFuzzer provides `main` and mutates raw bytes.

use std::cell::RefCell;
use std::ffi::OsString;

use modelfuzz_core::schedule::Schedule;
use modelfuzz_core::{Owner, ScopedTarget, Target};
use modelfuzz_engine::execution::SetUpError;
use modelfuzz_engine::failure::Failure;
use modelfuzz_engine::features::COUNTERS;
use modelfuzz_pipeline::{Input, Outcome, Session};
use modelfuzz_runner::child::{self, Message};
use modelfuzz_runner::edges::Edges;
use modelfuzz_runner::fuzz::flags::inherited_settings;
use modelfuzz_runner::{CommandError, Exit, print_message};

use crate::run::inherited_options;
use crate::{panic_handlers, signals, signature, timeout_watchdog};

/// The flag that marks the child processes in which libFuzzer tries smaller inputs.
const MINIMIZING: &str = "-minimize_crash_internal_step=1";

thread_local! {
    /// The system and its checks. libFuzzer runs all inputs on one thread. The value is leaked
    /// because its destructor would run the code under test after the last input.
    static CHECKER: RefCell<Option<&'static mut Checker>> = const { RefCell::new(None) };
}

/// Runs and checks a schedule, and sets libFuzzer's counters. Only the first call creates the
/// target.
///
/// A failure aborts the process so that libFuzzer saves the input. An error in the target or its
/// spec exits with code 2.
pub fn execute<T: Target + 'static>(schedule: &Schedule, create: impl FnOnce() -> T) {
    let result = CHECKER.with_borrow_mut(|checker| {
        let checker = match checker {
            Some(checker) => checker,
            None => {
                let target = Box::leak(Box::new(create()));
                checker.insert(Box::leak(Box::new(Checker::new(target)?)))
            }
        };
        let result = checker.execute(schedule);

        checker.edges.hide();
        crate::stack_depth::hide();
        result.map_err(CommandError::from)
    });

    if let Err(error) = result {
        print_message(format_args!("error: {error}\n"));
        signals::exit(Exit::Usage as i32);
    }
}

struct Checker {
    /// Used only to check schedules and compute features, never to plan them.
    session: Session<'static>,
    edges: Edges,
    /// While libFuzzer minimises an input, the signature of the check that it fails, if any.
    original: Option<Option<String>>,
}

impl Checker {
    fn new(target: &'static dyn Target) -> Result<Checker, CommandError> {
        let _scope = Owner::Modelfuzz.enter();
        let target = Box::leak(Box::new(ScopedTarget::new(target)));

        // SAFETY: libFuzzer's own threads do not use the environment, and the system has not started.
        unsafe { child::connect() }?;
        let settings = inherited_settings(target, &inherited_options()?)?;
        // SAFETY: libFuzzer runs one input at a time, and the target has one simulation.
        unsafe { modelfuzz_pipeline::isolate(target) }?;
        let session = Session::new(target, settings)?;

        // The `libfuzzer-sys` panic hook would abort without printing the signature.
        panic_handlers::continue_after_panic();
        timeout_watchdog::install();

        Ok(Checker {
            session,
            edges: Edges::find(target.description().runtime),
            original: original_signature()?,
        })
    }

    fn execute(&mut self, schedule: &Schedule) -> Result<(), SetUpError> {
        let _scope = Owner::Modelfuzz.enter();
        let outcome = (self.session).run(Input::Stored(schedule), &mut |_, _| {}, &mut ())?;
        let Session {
            runner,
            search,
            totals,
            ..
        } = &self.session;

        // An ordinary target has no verdict that could count this execution.
        if let Some(undecided) = runner.undecided()
            && !totals.ledger().waives(undecided)
        {
            return Err(SetUpError::Options(undecided.reason.clone()));
        }

        let failure = match outcome {
            Outcome::Failed(found) => found.failure,
            Outcome::Ignored if runner.undecided().is_none() => return Ok(()),
            Outcome::Passed | Outcome::Ignored => {
                COUNTERS.set(search.features());
                return Ok(());
            }
        };

        let signature = Some(failure.signature.to_string());
        if self.original.as_ref().is_some_and(|it| *it != signature) {
            return Ok(());
        }

        // If the parent is not told, it only rejects all smaller inputs.
        let _ = child::send(&Message::Ended(signature));
        self.print(schedule, failure)?;
        std::process::abort()
    }

    /// Prints a failure and the choices that led to it.
    fn print(&mut self, schedule: &Schedule, mut failure: Failure) -> Result<(), SetUpError> {
        let applied = self.session.runner.applied_choices(schedule)?;
        let format = self.session.runner.execution().text_format();

        let mut text = "\nchoices that took effect:\n".to_owned();
        for (number, choice) in (1..).zip(&applied.0) {
            text += &format!("{number:4}. {}\n", format.show(*choice));
        }

        failure.choice = failure.choice.and(applied.0.len().checked_sub(1));
        print_message(format_args!("{text}\n{failure}"));
        print_message(signature::lines(&failure.signature));
        Ok(())
    }
}

/// Returns [`Checker::original`]. The original input runs in a child process, since it may crash.
fn original_signature() -> Result<Option<Option<String>>, CommandError> {
    let mut arguments: Vec<OsString> = std::env::args_os().skip(1).collect();
    let Some(position) = arguments.iter().position(|word| word == MINIMIZING) else {
        return Ok(None);
    };
    arguments.remove(position);
    arguments.retain(|word| !word.to_string_lossy().starts_with("-exact_artifact_path="));

    Ok(Some(match child::messages_of(&arguments)?.pop() {
        Some(Message::Ended(signature)) => signature,
        _ => None,
    }))
}
