//! Separates panics of modelfuzz from panics of the system.
//!
//! The main thread belongs to [`Owner::Modelfuzz`]. [`ScopedTarget`] hands the thread over for each
//! call of the target or its system, and the panic hook looks at the owner.

use std::mem::ManuallyDrop;
use std::panic;

use modelfuzz_adapter::cluster::{Applied, Movement, Pending, System};
use modelfuzz_adapter::observation::Observe;
use modelfuzz_adapter::schedule::{Choice, Kind, Schedule};
use modelfuzz_adapter::trace::Trace;
use modelfuzz_adapter::{CheckError, Options, Owner, SpecFiles, Target, TargetError};
use modelfuzz_cli::{Exit, is_test_panic_requested, print_bug_notice, test_panic};

use crate::{input_recorder, signals};

/// Lets a panic of modelfuzz end the process with [`Exit::Internal`].
///
/// The process ends before the panic unwinds, so no `catch_unwind` can take the panic for a
/// failure. Later hooks must pass panics of modelfuzz on to this hook.
pub(crate) fn install_panic_hook() {
    let print_panic = panic::take_hook();
    panic::set_hook(Box::new(move |info| {
        print_panic(info);

        if Owner::current() == Owner::Modelfuzz {
            print_bug_notice();
            exit_without_failure(Exit::Internal);
        }
    }));
}

/// Ends the process during an execution, and stores no input.
pub(crate) fn exit_without_failure(exit: Exit) -> ! {
    input_recorder::discard();

    // The exit handlers would report that the system has ended the process.
    signals::exit(exit as i32)
}

/// A target that sets the owner of the thread for each call.
pub(crate) struct ScopedTarget<'a>(pub &'a dyn Target);

// A method that is not forwarded would silently get its default.
#[deny(clippy::missing_trait_methods)]
impl Target for ScopedTarget<'_> {
    fn owner(&self) -> Owner {
        self.0.owner()
    }

    fn name(&self) -> &'static str {
        self.owner().run(|| self.0.name())
    }

    fn defaults(&self) -> Options {
        self.owner().run(|| self.0.defaults())
    }

    fn option_help(&self) -> &'static [(&'static str, &'static str)] {
        self.owner().run(|| self.0.option_help())
    }

    fn schedule_may_set(&self, option: &str) -> bool {
        self.owner().run(|| self.0.schedule_may_set(option))
    }

    fn injected_bugs(&self) -> &'static [(&'static str, &'static str)] {
        self.owner().run(|| self.0.injected_bugs())
    }

    fn spec(&self, options: &Options) -> Result<SpecFiles, TargetError> {
        self.owner().run(|| self.0.spec(options))
    }

    fn ignored_events(&self) -> &'static [&'static str] {
        self.owner().run(|| self.0.ignored_events())
    }

    fn unused_choices(&self, options: &Options) -> Vec<Kind> {
        self.owner().run(|| self.0.unused_choices(options))
    }

    fn left_out_choices(&self, options: &Options) -> Vec<Kind> {
        self.owner().run(|| self.0.left_out_choices(options))
    }

    fn optional_choices(&self, options: &Options) -> Vec<Kind> {
        self.owner().run(|| self.0.optional_choices(options))
    }

    fn observe(&self) -> Option<Observe> {
        self.owner().run(|| self.0.observe())
    }

    fn script(&self, options: &Options, schedule: &Schedule) -> Result<String, TargetError> {
        self.owner().run(|| self.0.script(options, schedule))
    }

    fn ticks_deliver_messages(&self) -> bool {
        self.owner().run(|| self.0.ticks_deliver_messages())
    }

    fn is_slow(&self) -> bool {
        self.owner().run(|| self.0.is_slow())
    }

    fn system(&self, options: &Options) -> Result<Box<dyn System>, TargetError> {
        let system = self.owner().run(|| self.0.system(options))?;

        Ok(Box::new(ScopedSystem {
            system: ManuallyDrop::new(system),
            owner: self.owner(),
            has_test_panic: is_test_panic_requested(),
        }))
    }
}

/// A system that sets the owner of the thread for each call.
struct ScopedSystem {
    /// The system. Its destructor needs the right owner, too.
    system: ManuallyDrop<Box<dyn System>>,
    owner: Owner,
    has_test_panic: bool,
}

#[deny(clippy::missing_trait_methods)]
impl System for ScopedSystem {
    fn nodes(&self) -> u8 {
        self.owner.run(|| self.system.nodes())
    }

    fn reset(&mut self, trace: &mut Trace) {
        self.owner.run(|| self.system.reset(trace));
    }

    fn apply(&mut self, choice: Choice, trace: &mut Trace) -> Applied {
        let applied = self.owner.run(|| self.system.apply(choice, trace));

        // All commands and schedulers pass this point in the middle of an execution.
        if self.has_test_panic {
            test_panic();
        }
        applied
    }

    fn check(&mut self) -> Result<(), CheckError> {
        self.owner.run(|| self.system.check())
    }

    fn setup_error(&self) -> Option<String> {
        self.owner.run(|| self.system.setup_error())
    }

    fn digest(&mut self) -> Option<u64> {
        self.owner.run(|| self.system.digest())
    }

    fn save_snapshot(&mut self) -> bool {
        self.owner.run(|| self.system.save_snapshot())
    }

    fn restore_snapshot(&mut self) {
        self.owner.run(|| self.system.restore_snapshot());
    }

    fn pending(&self) -> Vec<Pending> {
        self.owner.run(|| self.system.pending())
    }

    fn watch_messages(&mut self, on: bool) {
        self.owner.run(|| self.system.watch_messages(on));
    }

    fn take_movements(&mut self) -> Vec<Movement> {
        self.owner.run(|| self.system.take_movements())
    }
}

impl Drop for ScopedSystem {
    fn drop(&mut self) {
        let _scope = self.owner.enter();

        // SAFETY: nothing uses the field after this destructor.
        unsafe { ManuallyDrop::drop(&mut self.system) };
    }
}
