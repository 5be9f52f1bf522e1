//! Ordinary fuzz targets, where libFuzzer provides `main` and mutates raw bytes.

use std::cell::RefCell;

use modelfuzz_core::schedule::Schedule;
use modelfuzz_core::{Owner, ScopedTarget, Target};
use modelfuzz_engine::execution::SetUpError;
use modelfuzz_engine::failure::Failure;
use modelfuzz_engine::features::COUNTERS;
use modelfuzz_engine::runner::Runner;
use modelfuzz_engine::search::Search;
use modelfuzz_runner::fuzz::flags::inherited_settings;
use modelfuzz_runner::{CommandError, Exit, print_message};

#[cfg(any(fuzzing, test))]
use crate::edges::HiddenEdges;
use crate::run::inherited_options;
use crate::signature::{self, OriginalSignature};
use crate::{panic_handlers, signals, timeout_watchdog};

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

        #[cfg(any(fuzzing, test))]
        checker.hidden_edges.clear();
        result.map_err(CommandError::from)
    });

    if let Err(error) = result {
        print_message(format_args!("error: {error}\n"));
        signals::exit(Exit::Usage as i32);
    }
}

struct Checker {
    runner: Runner<'static>,
    /// Used only to compute features, never to plan schedules.
    search: Search,
    #[cfg(any(fuzzing, test))]
    hidden_edges: HiddenEdges,
    original_signature: Option<OriginalSignature>,
}

impl Checker {
    fn new(target: &'static dyn Target) -> Result<Checker, CommandError> {
        let _scope = Owner::Modelfuzz.enter();
        let target = Box::leak(Box::new(ScopedTarget {
            target,
            after_choice: None,
        }));

        let settings = inherited_settings(target, &inherited_options()?)?;
        let mut runner = Runner::new(target, &settings.options)?;

        // The `libfuzzer-sys` panic hook would abort without printing the signature.
        panic_handlers::continue_after_panic();
        timeout_watchdog::install();

        // libFuzzer counts how often each feature occurs.
        let mut search = runner.new_search(settings.coverage);
        search.report_all_features();

        Ok(Checker {
            runner,
            search,
            #[cfg(any(fuzzing, test))]
            hidden_edges: HiddenEdges::find(target.description().runtime),
            original_signature: OriginalSignature::find(),
        })
    }

    fn execute(&mut self, schedule: &Schedule) -> Result<(), SetUpError> {
        let _scope = Owner::Modelfuzz.enter();
        let search = &mut self.search;
        let failure = self
            .runner
            .run_with(|execution| search.add(execution, schedule, &mut |_, _| {}))?;

        // An ordinary target has no verdict that could count this execution.
        if let Some(undecided) = self.runner.undecided()
            && !search.totals().ledger().waives(undecided)
        {
            return Err(SetUpError::Options(undecided.reason.clone()));
        }

        let Some(failure) = failure else {
            COUNTERS.set(search.features());
            return Ok(());
        };

        let original = self.original_signature.as_ref();
        let is_other_signature = original.is_some_and(|original| !original.is(&failure.signature));
        if is_other_signature || search.count_if_known(&failure) {
            return Ok(());
        }

        self.print(schedule, failure)?;
        std::process::abort()
    }

    /// Prints a failure and the choices that led to it.
    fn print(&mut self, schedule: &Schedule, mut failure: Failure) -> Result<(), SetUpError> {
        let applied = self.runner.applied_choices(schedule)?;
        let format = self.runner.execution().text_format();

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
