//! A system that emits its events through the `tracing` crate.

mod subscriber;
mod vocabulary;

use std::time::Duration;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::obligation::Obligation;
use modelfuzz_core::schedule::{Choice, Configuration};
use modelfuzz_core::system::{
    Applied, Controllable, Movement, PendingLinks, Processes, Status, System,
};
use modelfuzz_core::trace::Trace;
use modelfuzz_core::{CheckError, Profile, SpecFiles, TargetError};
use tracing::dispatcher::{Dispatch, with_default};
use tracing::level_filters::{LevelFilter, STATIC_MAX_LEVEL};
use tracing::subscriber::NoSubscriber;

use subscriber::EventSubscriber;
use vocabulary::Vocabulary;

/// A system whose nodes run with our subscriber as the thread's default.
pub(crate) struct Traced {
    system: Box<dyn System>,
    dispatch: Dispatch,
    /// A second subscriber. If a process has only one, `tracing` lets the first thread that reaches
    /// a macro decide whether the macro is enabled. Another test could then disable our events.
    _second: Dispatch,
}

impl Traced {
    /// Wraps a system to capture the `tracing` events with this target.
    pub fn new(
        system: Box<dyn System>,
        target: &str,
        spec: Option<SpecFiles>,
    ) -> Result<Traced, TargetError> {
        check_max_level(STATIC_MAX_LEVEL)?;

        let vocabulary = match spec {
            Some(files) => Vocabulary::load(files)?,
            None => Vocabulary::default(),
        };
        let subscriber = EventSubscriber {
            target: target.to_owned(),
            vocabulary,
        };

        Ok(Traced {
            system,
            _second: Dispatch::new(NoSubscriber::new()),
            dispatch: Dispatch::new(subscriber),
        })
    }
}

/// Rejects builds that compile out any level, since there is no way to tell which events are
/// missing.
fn check_max_level(level: LevelFilter) -> Result<(), TargetError> {
    if level == LevelFilter::TRACE {
        return Ok(());
    }

    Err(TargetError::Other(format!(
        "`events_from_tracing` could miss events, because the `tracing` crate was compiled with \
         the `max_level_{level}` or `release_max_level_{level}` feature\n\
         help: turn this feature off for tests and fuzz targets; `cargo tree -e features -i tracing` \
         shows the package that enables it"
    )))
}

// Any method that is not forwarded would silently fall back to its default.
#[deny(clippy::missing_trait_methods)]
impl System for Traced {
    fn reset(&mut self, trace: &mut Trace) {
        with_default(&self.dispatch, || self.system.reset(trace));
    }

    fn reset_to(&mut self, configuration: Configuration, trace: &mut Trace) {
        with_default(&self.dispatch, || {
            self.system.reset_to(configuration, trace)
        });
    }

    fn apply(&mut self, choice: Choice, trace: &mut Trace) -> Applied {
        with_default(&self.dispatch, || self.system.apply(choice, trace))
    }

    fn stop(&mut self) {
        self.system.stop();
    }

    fn nodes(&self) -> u8 {
        self.system.nodes()
    }

    fn setup_error(&self) -> Option<String> {
        self.system.setup_error()
    }

    fn obligations(&self, profile: &Profile) -> Vec<(Obligation, bool)> {
        self.system.obligations(profile)
    }

    fn preview(&mut self, choice: Choice) -> Vec<modelfuzz_core::trace::Value> {
        self.system.preview(choice)
    }

    fn has_used_tcp(&self) -> bool {
        self.system.has_used_tcp()
    }

    fn report_calls(&mut self, operations: &[&'static str]) {
        self.system.report_calls(operations);
    }

    fn keep_past_messages(&mut self, on: bool) {
        self.system.keep_past_messages(on);
    }

    fn watch_messages(&mut self, on: bool) {
        self.system.watch_messages(on);
    }

    fn check(&mut self) -> Result<(), CheckError> {
        self.system.check()
    }

    fn check_healed(&mut self) -> Result<(), CheckError> {
        self.system.check_healed()
    }

    fn elapsed(&self) -> Duration {
        self.system.elapsed()
    }

    fn status(&self) -> Status {
        self.system.status()
    }

    fn accepts_call(&self, node: NodeId, operation: &str) -> bool {
        self.system.accepts_call(node, operation)
    }

    fn digest(&mut self) -> Option<u64> {
        self.system.digest()
    }

    fn save_snapshot(&mut self) -> bool {
        self.system.save_snapshot()
    }

    fn restore_snapshot(&mut self) {
        self.system.restore_snapshot();
    }

    fn pending(&self, links: &mut PendingLinks) {
        self.system.pending(links);
    }

    fn controllable(&mut self) -> Option<&mut dyn Controllable> {
        self.system.controllable()
    }

    fn take_movements(&mut self) -> Vec<Movement> {
        self.system.take_movements()
    }

    fn processes(&mut self) -> Option<&mut dyn Processes> {
        self.system.processes()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_build_without_some_level_is_an_error() {
        assert_eq!(check_max_level(LevelFilter::TRACE), Ok(()));

        let error = check_max_level(LevelFilter::DEBUG).unwrap_err();
        assert!(error.to_string().contains("`max_level_debug`"), "{error}");
    }
}
