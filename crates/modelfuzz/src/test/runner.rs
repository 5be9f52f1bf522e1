//! Runs schedules in the thread of a test. A panic of the system is a failure like any other.
//!
//! Other tests run in the same process at the same time. So the panic hook only handles a panic in
//! a thread that is running a schedule, and passes all other panics on.

use std::cell::{Cell, RefCell};
use std::panic::{self, AssertUnwindSafe};
use std::sync::Once;

use modelfuzz_adapter::schedule::Schedule;
use modelfuzz_adapter::{Options, Owner, Target};
use modelfuzz_engine::execution::{Execution, Observer};
use modelfuzz_engine::failure::{CRASH, Failure, panicked};
use modelfuzz_engine::minimize::AppliedChoices;

use super::TestError;

thread_local! {
    static IS_EXECUTING: Cell<bool> = const { Cell::new(false) };

    /// The first panic of the system in the current execution.
    static PANIC: RefCell<Option<Failure>> = const { RefCell::new(None) };
}

pub struct Runner<'a> {
    pub target: &'a dyn Target,
    pub options: Options,
    /// The execution. It is only missing while the runner replaces it.
    execution: Option<Execution>,
}

impl<'a> Runner<'a> {
    /// Starts a system for the target and loads its spec.
    pub fn new(target: &'a dyn Target, options: &Options) -> Result<Runner<'a>, TestError> {
        install_panic_hook();

        Ok(Runner {
            target,
            options: options.clone(),
            execution: Some(Execution::new(target, options).map_err(TestError::setup)?),
        })
    }

    pub fn execution(&mut self) -> &mut Execution {
        self.execution.as_mut().expect("the system has started")
    }

    /// Runs a schedule. Returns its failure and the choices that had an effect.
    pub fn run(
        &mut self,
        schedule: &Schedule,
        observer: &mut dyn Observer,
    ) -> Result<(Option<Failure>, AppliedChoices), TestError> {
        let mut applied = AppliedChoices::default();
        let mut failure =
            self.catch(|execution| execution.run(schedule, &mut (&mut applied, observer)))?;

        // The panic hook does not know the choice.
        if let Some(failure) = &mut failure
            && failure.class.oracle == CRASH
        {
            failure.choice = applied.last_index();
        }
        Ok((failure, applied))
    }

    /// Calls a function that runs a schedule, and returns the failure, if there is one.
    pub fn catch(
        &mut self,
        run: impl FnOnce(&mut Execution) -> Result<(), Failure>,
    ) -> Result<Option<Failure>, TestError> {
        let outcome = executing(|| run(self.execution()));

        // The hook also records a panic that the system caught.
        if let Some(panic) = PANIC.take() {
            self.replace_system()?;
            return Ok(Some(panic));
        }

        match outcome {
            Ok(Ok(())) => Ok(None),
            Ok(Err(failure)) if failure.is_setup_error() => Err(TestError::Setup(failure.reason)),
            Ok(Err(failure)) => Ok(Some(failure)),
            // modelfuzz has panicked, or another test has replaced the hook.
            Err(panic) => panic::resume_unwind(panic),
        }
    }

    /// Starts a new system, because a panic may have left the old system in an inconsistent state.
    fn replace_system(&mut self) -> Result<(), TestError> {
        let mut old = self.execution.take().expect("the system has started");

        // A broken node may panic again when it is dropped, and two such panics at once would abort
        // the process. A reset drops one node after the other.
        let mut attempts = 0..=self.options.nodes;
        if attempts.any(|_| executing(|| old.reset_system()).is_ok()) {
            // The old nodes must release their resources before new nodes start.
            drop(old);
        } else {
            std::mem::forget(old);
        }
        PANIC.take();

        *self = Runner::new(self.target, &self.options)?;
        Ok(())
    }
}

/// Calls a function that runs the system. The hook records its panics in [`PANIC`].
fn executing<T>(run: impl FnOnce() -> T) -> std::thread::Result<T> {
    IS_EXECUTING.set(true);
    let outcome = panic::catch_unwind(AssertUnwindSafe(run));
    IS_EXECUTING.set(false);
    outcome
}

fn install_panic_hook() {
    static INSTALL: Once = Once::new();

    INSTALL.call_once(|| {
        let previous_hook = panic::take_hook();
        panic::set_hook(Box::new(move |info| {
            if !IS_EXECUTING.get() {
                previous_hook(info);
            } else if Owner::current() == Owner::System {
                PANIC.with_borrow_mut(|first| {
                    first.get_or_insert_with(|| panicked(info));
                });
            } else {
                previous_hook(info);
                modelfuzz_cli::print_bug_notice();
            }
        }));
    });
}
