//! Wraps a target so that panics in its code are blamed on the system under test.

use std::mem::{DropGuard, ManuallyDrop};
use std::time::Duration;

use crate::black_box::BlackBox;
use crate::node::NodeId;
use crate::obligation::Obligation;
use crate::schedule::{Choice, Configuration};
use crate::search::SearchPolicy;
use crate::system::{Applied, Controllable, Movement, PendingLinks, Processes, Status, System};
use crate::trace::Trace;
use crate::{CheckError, Description, Options, Owner, Profile, SpecFiles, Target, TargetError};

/// A target that sets the thread's [`Owner`] around every call. Adapters do not need this type.
#[derive(Clone, Copy)]
pub struct ScopedTarget<'a> {
    /// The user's target.
    pub target: &'a dyn Target,
    /// A hook that runs after every choice. Tests use it to trigger an internal panic.
    pub after_choice: Option<fn()>,
    /// What records the executions, in case one ends the process.
    pub black_box: Option<&'static BlackBox>,
}

impl<'a> ScopedTarget<'a> {
    /// Wraps a target.
    pub fn new(target: &'a dyn Target) -> ScopedTarget<'a> {
        ScopedTarget {
            target,
            after_choice: None,
            black_box: None,
        }
    }

    fn owner(&self) -> Owner {
        self.target.description().owner
    }
}

// Any method that is not forwarded would silently fall back to its default.
#[deny(clippy::missing_trait_methods)]
impl Target for ScopedTarget<'_> {
    fn name(&self) -> &'static str {
        self.target.name()
    }

    fn description(&self) -> Description {
        self.target.description()
    }

    fn defaults(&self) -> Options {
        self.target.defaults()
    }

    fn profile(&self, options: &Options) -> Result<Profile, TargetError> {
        self.owner().run(|| self.target.profile(options))
    }

    fn spec(&self, options: &Options) -> Result<SpecFiles, TargetError> {
        self.owner().run(|| self.target.spec(options))
    }

    fn search_policy(&self, profile: &Profile) -> Option<Box<dyn SearchPolicy>> {
        // Only modelfuzz's own targets have a policy.
        self.target.search_policy(profile)
    }

    fn system(&self, options: &Options) -> Result<Box<dyn System>, TargetError> {
        let system = self.owner().run(|| self.target.system(options))?;

        Ok(Box::new(ScopedSystem {
            system: ManuallyDrop::new(system),
            scope: Scope {
                owner: self.owner(),
                black_box: self.black_box,
            },
            after_choice: self.after_choice,
        }))
    }
}

/// A system that sets the thread's owner around every call.
struct ScopedSystem {
    /// Dropped manually, so that its destructor also runs under the right owner.
    system: ManuallyDrop<Box<dyn System>>,
    scope: Scope,
    after_choice: Option<fn()>,
}

#[derive(Clone, Copy)]
struct Scope {
    owner: Owner,
    black_box: Option<&'static BlackBox>,
}

impl Scope {
    #[inline]
    fn run<T>(self, call: impl FnOnce() -> T) -> T {
        self.black_box.inspect(|it| it.set_busy(true));
        let _busy = DropGuard::new(self.black_box, |it| _ = it.inspect(|it| it.set_busy(false)));
        self.owner.run(call)
    }
}

#[deny(clippy::missing_trait_methods)]
impl System for ScopedSystem {
    fn nodes(&self) -> u8 {
        self.scope.run(|| self.system.nodes())
    }

    fn reset(&mut self, trace: &mut Trace) {
        self.reset_to(Configuration::default(), trace);
    }

    fn reset_to(&mut self, configuration: Configuration, trace: &mut Trace) {
        if let Some(black_box) = self.scope.black_box {
            black_box.begin(configuration);
        }
        (self.scope).run(|| self.system.reset_to(configuration, trace));
    }

    fn stop(&mut self) {
        self.scope.run(|| self.system.stop());
    }

    fn apply(&mut self, choice: Choice, trace: &mut Trace) -> Applied {
        let scope = self.scope;
        let mut apply = || scope.run(|| self.system.apply(choice, trace));
        let applied = match scope.black_box {
            Some(black_box) => black_box.applying(choice, apply),
            None => apply(),
        };

        // Every subcommand and scheduler passes through here mid-execution.
        if let Some(after_choice) = self.after_choice {
            after_choice();
        }
        applied
    }

    fn check(&mut self) -> Result<(), CheckError> {
        self.scope.run(|| self.system.check())
    }

    fn check_healed(&mut self) -> Result<(), CheckError> {
        self.scope.run(|| self.system.check_healed())
    }

    fn elapsed(&self) -> Duration {
        self.scope.run(|| self.system.elapsed())
    }

    fn status(&self) -> Status {
        self.scope.run(|| self.system.status())
    }

    fn accepts_call(&self, node: NodeId, operation: &str) -> bool {
        self.scope.run(|| self.system.accepts_call(node, operation))
    }

    fn setup_error(&self) -> Option<String> {
        self.scope.run(|| self.system.setup_error())
    }

    fn obligations(&self, profile: &Profile) -> Vec<(Obligation, bool)> {
        self.scope.run(|| self.system.obligations(profile))
    }

    fn digest(&mut self) -> Option<u64> {
        self.scope.run(|| self.system.digest())
    }

    fn save_snapshot(&mut self) -> bool {
        self.scope.black_box.inspect(|it| it.save());
        self.scope.run(|| self.system.save_snapshot())
    }

    fn restore_snapshot(&mut self) {
        self.scope.black_box.inspect(|it| it.restore());
        self.scope.run(|| self.system.restore_snapshot());
    }

    fn pending(&self, links: &mut PendingLinks) {
        self.scope.run(|| self.system.pending(links));
    }

    fn preview(&mut self, choice: Choice) -> Vec<crate::trace::Value> {
        self.scope.run(|| self.system.preview(choice))
    }

    fn has_used_tcp(&self) -> bool {
        self.scope.run(|| self.system.has_used_tcp())
    }

    fn report_calls(&mut self, operations: &[&'static str]) {
        self.scope.run(|| self.system.report_calls(operations));
    }

    fn keep_past_messages(&mut self, on: bool) {
        self.scope.run(|| self.system.keep_past_messages(on));
    }

    fn watch_messages(&mut self, on: bool) {
        self.scope.run(|| self.system.watch_messages(on));
    }

    fn controllable(&mut self) -> Option<&mut dyn Controllable> {
        self.system.controllable()
    }

    fn take_movements(&mut self) -> Vec<Movement> {
        self.scope.run(|| self.system.take_movements())
    }

    fn processes(&mut self) -> Option<&mut dyn Processes> {
        // `Processes` is both implemented and called by modelfuzz.
        self.system.processes()
    }
}

impl Drop for ScopedSystem {
    fn drop(&mut self) {
        // SAFETY: nothing uses the field after this destructor.
        (self.scope).run(|| unsafe { ManuallyDrop::drop(&mut self.system) });
    }
}
