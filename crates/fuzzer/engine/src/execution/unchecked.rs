//! Runs choices only to see what the nodes do.

use modelfuzz_core::assertion::recording;
use modelfuzz_core::schedule::{Choice, Configuration};

use super::{Execution, Observer};

impl Execution {
    /// Resets the system, but none of the checks.
    pub(crate) fn begin_unchecked(
        &mut self,
        configuration: Configuration,
        observer: &mut dyn Observer,
    ) {
        (self.checkpoint, self.recorded) = (None, None);
        self.trace.clear();
        self.system.watch_messages(observer.watches_messages());
        self.system.reset_to(configuration, &mut self.trace);
        self.show_effects(observer);
    }

    /// Applies a choice after [`Execution::begin_unchecked`].
    pub(crate) fn step_unchecked(&mut self, choice: Choice, observer: &mut dyn Observer) {
        self.apply_unchecked(choice);
        self.show_effects(observer);
    }

    fn show_effects(&mut self, observer: &mut dyn Observer) {
        self.report_effects(observer);
        for event in self.trace.drain(..) {
            observer.event(&event);
        }
        recording::clear();
    }
}
