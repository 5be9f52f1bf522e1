//! A system with options that vary from schedule to schedule.

use std::rc::Rc;
use std::time::Duration;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::obligation::Obligation;
use modelfuzz_core::schedule::{Choice, Configuration};
use modelfuzz_core::system::{
    Applied, Control, Controllable, Movement, PendingLinks, Processes, Status, System,
};
use modelfuzz_core::trace::Trace;
use modelfuzz_core::{CheckError, Options, Profile, TargetError, TargetOption};

/// Starts the nodes with fully resolved options.
pub(super) type Start = Rc<dyn Fn(&Options) -> Result<Box<dyn System>, TargetError>>;

/// Recreates the system whenever the configuration changes between executions.
pub(super) struct Varying {
    start: Start,
    varying: Vec<TargetOption>,
    options: Options,
    configuration: Configuration,
    /// `None` only while the system is being replaced.
    system: Option<Box<dyn System>>,
    /// Whether no choice has been applied yet in this execution.
    is_at_start: bool,
    watches_messages: bool,
    keeps_past_messages: bool,
    control: Option<Control>,
    /// Why the nodes failed to start with a configuration.
    error: Option<String>,
}

impl Varying {
    /// Starts the system with the first value of each option.
    pub fn new(
        start: Start,
        varying: Vec<TargetOption>,
        options: &Options,
    ) -> Result<Varying, TargetError> {
        let mut first = options.clone();
        let configuration = Configuration::default().apply(&varying, &mut first);

        Ok(Varying {
            system: Some(start(&first)?),
            start,
            varying,
            options: options.clone(),
            configuration,
            is_at_start: true,
            watches_messages: false,
            keeps_past_messages: false,
            control: None,
            error: None,
        })
    }

    /// Returns the part of a configuration that has an effect, and the resulting options.
    fn resolve(&self, configuration: Configuration) -> (Configuration, Options) {
        let mut options = self.options.clone();
        let used = configuration.apply(&self.varying, &mut options);
        (used, options)
    }

    fn replace_system(&mut self, configuration: Configuration, options: &Options) {
        // The old nodes must release their resources before new nodes start.
        self.system = None;

        let system = match (self.start)(options) {
            Ok(system) => {
                self.configuration = configuration;
                system
            }
            Err(error) => {
                self.error = Some(error.to_string());
                let (_, earlier) = self.resolve(self.configuration);
                (self.start)(&earlier).expect("the nodes have started with these options before")
            }
        };

        let system = self.system.insert(system);
        system.watch_messages(self.watches_messages);
        system.keep_past_messages(self.keeps_past_messages);
        self.set_control(self.control);
    }

    fn get(&self) -> &dyn System {
        self.system.as_deref().expect("the nodes have started")
    }

    fn get_mut(&mut self) -> &mut dyn System {
        self.system.as_deref_mut().expect("the nodes have started")
    }
}

impl Controllable for Varying {
    fn controls(&mut self, has_stable_calls: bool) -> Vec<Control> {
        let system = self.get_mut().controllable();
        system.map_or_else(Vec::new, |it| it.controls(has_stable_calls))
    }

    fn set_control(&mut self, control: Option<Control>) {
        self.control = control;
        if let Some(system) = self.system.as_mut().and_then(|it| it.controllable()) {
            system.set_control(control);
        }
    }

    fn stored(&mut self) -> u64 {
        let system = self.system.as_mut().and_then(|it| it.controllable());
        system.map_or(0, Controllable::stored)
    }
}

// Any method that is not forwarded would silently fall back to its default.
#[deny(clippy::missing_trait_methods)]
impl System for Varying {
    fn nodes(&self) -> u8 {
        self.get().nodes()
    }

    fn reset(&mut self, trace: &mut Trace) {
        self.reset_to(Configuration::default(), trace);
    }

    fn reset_to(&mut self, configuration: Configuration, trace: &mut Trace) {
        // There is no system if a node panicked while starting.
        let (used, options) = self.resolve(configuration);
        if used != self.configuration || self.system.is_none() {
            self.replace_system(used, &options);
        }

        self.is_at_start = true;
        self.get_mut().reset(trace);
    }

    fn stop(&mut self) {
        if let Some(system) = &mut self.system {
            system.stop();
        }
    }

    fn apply(&mut self, choice: Choice, trace: &mut Trace) -> Applied {
        let is_first = std::mem::take(&mut self.is_at_start);
        if !matches!(choice, Choice::Configure(_)) {
            return self.get_mut().apply(choice, trace);
        }

        // The reset has already applied the first choice.
        if is_first && self.configuration != Configuration::default() {
            Applied::Done(Choice::Configure(self.configuration))
        } else {
            Applied::Skipped
        }
    }

    fn setup_error(&self) -> Option<String> {
        self.error.clone().or_else(|| self.get().setup_error())
    }

    fn obligations(&self, profile: &Profile) -> Vec<(Obligation, bool)> {
        self.system
            .as_ref()
            .map_or_else(Vec::new, |it| it.obligations(profile))
    }

    fn preview(&mut self, choice: Choice) -> Vec<modelfuzz_core::trace::Value> {
        self.get_mut().preview(choice)
    }

    fn has_used_tcp(&self) -> bool {
        self.get().has_used_tcp()
    }

    fn report_calls(&mut self, operations: &[&'static str]) {
        self.get_mut().report_calls(operations);
    }

    fn keep_past_messages(&mut self, on: bool) {
        self.keeps_past_messages = on;
        self.get_mut().keep_past_messages(on);
    }

    fn watch_messages(&mut self, on: bool) {
        self.watches_messages = on;
        self.get_mut().watch_messages(on);
    }

    fn check(&mut self) -> Result<(), CheckError> {
        self.get_mut().check()
    }

    fn check_healed(&mut self) -> Result<(), CheckError> {
        self.get_mut().check_healed()
    }

    fn elapsed(&self) -> Duration {
        // This may be called after a panic.
        self.system
            .as_deref()
            .map_or(Duration::ZERO, System::elapsed)
    }

    fn status(&self) -> Status {
        self.get().status()
    }

    fn accepts_call(&self, node: NodeId, operation: &str) -> bool {
        self.get().accepts_call(node, operation)
    }

    fn digest(&mut self) -> Option<u64> {
        self.get_mut().digest()
    }

    fn save_snapshot(&mut self) -> bool {
        self.get_mut().save_snapshot()
    }

    fn restore_snapshot(&mut self) {
        self.get_mut().restore_snapshot();
    }

    fn pending(&self, links: &mut PendingLinks) {
        self.get().pending(links);
    }

    fn controllable(&mut self) -> Option<&mut dyn Controllable> {
        Some(self)
    }

    fn take_movements(&mut self) -> Vec<Movement> {
        // This may be called after a panic.
        let system = self.system.as_mut();
        system.map_or_else(Vec::new, |system| system.take_movements())
    }

    fn processes(&mut self) -> Option<&mut dyn Processes> {
        None
    }
}
