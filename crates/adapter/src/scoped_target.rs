//! Wraps a target, so that a panic in its code counts as a failure of the system.

use std::mem::ManuallyDrop;
use std::path::Path;

use crate::cluster::{Applied, Movement, PendingLinks, System};
use crate::node::NodeId;
use crate::observation::Observe;
use crate::operation::Operations;
use crate::schedule::fault::FaultTable;
use crate::schedule::{Choice, Kind};
use crate::trace::Trace;
use crate::{Api, CheckError, Options, Owner, SpecFiles, Target, TargetError, Variant};

/// A target that sets the [`Owner`] of the thread for each call. Adapters do not need this type.
#[derive(Clone, Copy)]
pub struct ScopedTarget<'a> {
    /// The target of the user.
    pub target: &'a dyn Target,
    /// A function that runs after each choice. Tests use it to cause a panic of modelfuzz.
    pub after_choice: Option<fn()>,
}

// A method that is not forwarded would silently get its default.
#[deny(clippy::missing_trait_methods)]
impl Target for ScopedTarget<'_> {
    fn owner(&self) -> Owner {
        self.target.owner()
    }

    fn name(&self) -> &'static str {
        self.owner().run(|| self.target.name())
    }

    fn defaults(&self) -> Options {
        self.owner().run(|| self.target.defaults())
    }

    fn option_help(&self) -> &'static [(&'static str, &'static str)] {
        self.owner().run(|| self.target.option_help())
    }

    fn schedule_may_set(&self, option: &str) -> bool {
        self.owner().run(|| self.target.schedule_may_set(option))
    }

    fn injected_bugs(&self) -> &'static [(&'static str, &'static str)] {
        self.owner().run(|| self.target.injected_bugs())
    }

    fn spec(&self, options: &Options) -> Result<SpecFiles, TargetError> {
        self.owner().run(|| self.target.spec(options))
    }

    fn api(&self, options: &Options) -> Result<Option<Api>, TargetError> {
        self.owner().run(|| self.target.api(options))
    }

    fn ignored_events(&self) -> &'static [&'static str] {
        self.owner().run(|| self.target.ignored_events())
    }

    fn operations(&self, options: &Options) -> Result<Operations, TargetError> {
        self.owner().run(|| self.target.operations(options))
    }

    fn unused_choices(&self, options: &Options) -> Vec<Kind> {
        self.owner().run(|| self.target.unused_choices(options))
    }

    fn left_out_choices(&self, options: &Options) -> Vec<Kind> {
        self.owner().run(|| self.target.left_out_choices(options))
    }

    fn left_out_variants(&self, options: &Options) -> Vec<Variant> {
        self.owner().run(|| self.target.left_out_variants(options))
    }

    fn ignored_failures(&self, options: &Options) -> Vec<String> {
        self.owner().run(|| self.target.ignored_failures(options))
    }

    fn faults(&self) -> FaultTable {
        self.owner().run(|| self.target.faults())
    }

    fn observe(&self) -> Option<Observe> {
        self.owner().run(|| self.target.observe())
    }

    fn ticks_deliver_messages(&self) -> bool {
        self.owner().run(|| self.target.ticks_deliver_messages())
    }

    fn is_slow(&self) -> bool {
        self.owner().run(|| self.target.is_slow())
    }

    fn detects_hangs(&self) -> bool {
        self.owner().run(|| self.target.detects_hangs())
    }

    fn system(&self, options: &Options) -> Result<Box<dyn System>, TargetError> {
        let system = self.owner().run(|| self.target.system(options))?;

        Ok(Box::new(ScopedSystem {
            system: ManuallyDrop::new(system),
            owner: self.owner(),
            after_choice: self.after_choice,
        }))
    }
}

/// A system that sets the owner of the thread for each call.
struct ScopedSystem {
    /// The system. Its destructor needs the right owner, too.
    system: ManuallyDrop<Box<dyn System>>,
    owner: Owner,
    after_choice: Option<fn()>,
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
        if let Some(after_choice) = self.after_choice {
            after_choice();
        }
        applied
    }

    fn operations(&self) -> Option<Operations> {
        self.owner.run(|| self.system.operations())
    }

    fn check(&mut self) -> Result<(), CheckError> {
        self.owner.run(|| self.system.check())
    }

    fn healing_choices(&self) -> Option<usize> {
        self.owner.run(|| self.system.healing_choices())
    }

    fn check_healed(&mut self) -> Result<(), CheckError> {
        self.owner.run(|| self.system.check_healed())
    }

    fn nodes_with_timers(&self) -> Vec<NodeId> {
        self.owner.run(|| self.system.nodes_with_timers())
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

    fn pending(&self, links: &mut PendingLinks) {
        self.owner.run(|| self.system.pending(links));
    }

    fn watch_messages(&mut self, on: bool) {
        self.owner.run(|| self.system.watch_messages(on));
    }

    fn take_movements(&mut self) -> Vec<Movement> {
        self.owner.run(|| self.system.take_movements())
    }

    fn take_output(&mut self) -> Vec<(NodeId, String)> {
        self.owner.run(|| self.system.take_output())
    }

    fn dependencies(&self) -> Vec<(String, String)> {
        self.owner.run(|| self.system.dependencies())
    }

    fn propose_settings(&mut self) -> Vec<String> {
        self.owner.run(|| self.system.propose_settings())
    }

    fn dump(&mut self, folder: &Path) -> Result<Vec<Vec<String>>, TargetError> {
        self.owner.run(|| self.system.dump(folder))
    }
}

impl Drop for ScopedSystem {
    fn drop(&mut self) {
        let _scope = self.owner.enter();

        // SAFETY: nothing uses the field after this destructor.
        unsafe { ManuallyDrop::drop(&mut self.system) };
    }
}
