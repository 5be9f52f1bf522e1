//! A target that consists of nodes in the process of modelfuzz, with its checks.

mod foreign;
pub(crate) mod rust;
mod varying;

use std::any::Any;
use std::marker::PhantomData;
use std::ops::RangeInclusive;
use std::rc::Rc;

use modelfuzz_core::observation::Observe;
use modelfuzz_core::schedule::fault::FaultTable;
use modelfuzz_core::schedule::{ChoiceKind, Configuration};
use modelfuzz_core::system::System;
use modelfuzz_core::{
    Api, Description, KnownFailure, Liveness, Options, Profile, SpecFiles, Target, TargetError,
    TargetOption,
};
use modelfuzz_simulator::{NODES, check_nodes};

use varying::Varying;

/// The events of the simulated network. Most specs never remove a message, so they need no action
/// for these events.
const NETWORK_EVENTS: [&str; 2] = ["DropMessage", "DuplicateMessage"];

/// A function of the user that returns a value for the options of a run.
type FromOptions<T> = Box<dyn Fn(&Options) -> Result<T, TargetError>>;

/// The part of a simulation that depends on the language of its nodes.
///
/// The code of a trait object is compiled once, in the crate that creates the simulation. Generic
/// methods would be compiled again in each binary and each test.
pub(crate) trait Nodes: Any {
    /// Returns the facts that follow from the nodes alone.
    fn profile(&self, options: &Options) -> Result<Profile, TargetError>;

    fn start(&self, options: &Options) -> Result<Box<dyn System>, TargetError>;
}

/// A cluster of nodes, with the checks that it must pass.
///
/// `N` is a type that implements [`Node`](crate::Node), or the code of nodes in
/// [another language](Simulation::foreign).
///
/// The documentation of the [crate](crate) has an example. Pass the simulation to [`test`] or
/// [`fuzz_target!`].
///
/// [`test`]: crate::test()
/// [`fuzz_target!`]: crate::fuzz_target
#[must_use]
pub struct Simulation<N> {
    name: &'static str,
    /// The nodes. A running system shares them, because it may need to start them again.
    nodes: Rc<dyn Nodes>,
    node_type: PhantomData<fn() -> N>,
    description: Description,
    /// Whether the user has set the number of nodes.
    has_nodes: bool,
    node_range: RangeInclusive<u8>,
    api: Option<Api>,
    spec: Option<FromOptions<SpecFiles>>,
    observe: Option<Observe>,
    #[cfg(feature = "tracing")]
    tracing_target: Option<String>,
    ignored_events: Vec<&'static str>,
    known_failures: Vec<KnownFailure>,
    required: Vec<String>,
    disabled: Vec<ChoiceKind>,
    unused: Vec<ChoiceKind>,
    liveness: Liveness,
}

impl<N> Simulation<N> {
    pub(crate) fn of(name: &'static str, nodes: Rc<dyn Nodes>) -> Simulation<N> {
        let mut description = Description::default();
        description.defaults.model = false;

        Simulation {
            name,
            nodes,
            node_type: PhantomData,
            description,
            has_nodes: false,
            node_range: NODES,
            api: None,
            spec: None,
            observe: None,
            #[cfg(feature = "tracing")]
            tracing_target: None,
            ignored_events: NETWORK_EVENTS.into(),
            known_failures: Vec::new(),
            required: Vec::new(),
            disabled: Vec::new(),
            unused: Vec::new(),
            liveness: Liveness::default(),
        }
    }

    /// Returns the nodes for a change. `T` is the type that the constructor has created.
    pub(crate) fn nodes_mut<T: Nodes>(&mut self) -> &mut T {
        let nodes =
            Rc::get_mut(&mut self.nodes).expect("no system runs while a simulation is built");
        let nodes: &mut dyn Any = nodes;
        nodes
            .downcast_mut()
            .expect("the constructor has created this type")
    }

    pub(crate) fn with_faults(mut self, faults: FaultTable) -> Self {
        self.description.faults = faults;
        self
    }

    /// Sets the number of nodes, from 1 to 16. The default is 3.
    pub fn nodes(mut self, nodes: u8) -> Self {
        self.description.defaults.nodes = nodes;
        self.has_nodes = true;
        self
    }

    /// Sets the number of nodes, unless [`Simulation::nodes`] sets it. Generated code calls this
    /// method with the number of nodes in the configuration of the spec.
    pub fn default_nodes(mut self, nodes: u8) -> Self {
        if !self.has_nodes {
            self.description.defaults.nodes = nodes;
        }
        self
    }

    /// Limits the numbers of nodes that `--nodes` may select. The default is `1..=16`.
    pub fn node_range(mut self, supported: RangeInclusive<u8>) -> Self {
        self.node_range = supported;
        self
    }

    /// Sets the maximum number of choices in a schedule. The default is 240.
    pub fn max_choices(mut self, choices: usize) -> Self {
        self.description.defaults.choices = choices;
        self
    }

    /// Adds options to the command line of the fuzz target. A test uses their defaults.
    ///
    /// The functions of [`Simulation::from_options`] and [`Simulation::spec`] read the values with
    /// [`Options::is_on`] and [`Options::extra_or`].
    ///
    /// # Panics
    ///
    /// Panics if more than 14 options [vary](TargetOption::varying).
    pub fn options(mut self, options: impl IntoIterator<Item = TargetOption>) -> Self {
        self.description.options.extend(options);
        assert!(
            self.description.varying_options().len() <= Configuration::MAX_OPTIONS,
            "at most 14 options can vary"
        );
        self
    }

    /// Lists the bugs that `--inject` may select, as pairs of name and description.
    ///
    /// The selected name is [`Options::injected_bug`]. The macro
    /// [`injected_bugs!`](crate::injected_bugs) defines such a list together with an enum.
    pub fn injected_bugs(mut self, bugs: &'static [(&'static str, &'static str)]) -> Self {
        self.description.injected_bugs = bugs;
        self
    }

    /// Selects one of the [injected bugs](Simulation::injected_bugs), as `--inject` does.
    pub fn inject(mut self, bug: &str) -> Self {
        self.description.defaults.injected_bug = Some(bug.to_owned());
        self
    }

    /// Checks the results of all calls against an API spec, which has one action for each
    /// operation:
    ///
    /// ```ignore
    /// simulation.api(ApiSpec::built_in("KeyValue"))
    /// simulation.api(ApiSpec::module("Store.tla", include_str!("Store.tla")))
    /// ```
    ///
    /// The calls must be linearizable. For other settings, pass an [`Api`].
    pub fn api(mut self, api: impl Into<Api>) -> Self {
        self.api = Some(api.into());
        self
    }

    /// Checks each event against a TLA+ spec, whose states also guide the search. `files` returns
    /// the spec for the options of a run:
    ///
    /// ```ignore
    /// simulation.spec(|options| {
    ///     include_spec!("Lock.cfg", "Lock.tla").with_nodes("Node", options.nodes)
    /// })
    /// ```
    ///
    /// Each event must be a step of the action with the same name. The cluster reports a crash as
    /// the event `Crash(i, kept)`. If the spec has no action for this event, use
    /// [`Simulation::disable`] or [`Simulation::ignore_events`].
    pub fn spec(
        mut self,
        files: impl Fn(&Options) -> Result<SpecFiles, TargetError> + 'static,
    ) -> Self {
        self.spec = Some(Box::new(files));
        self.description.defaults.model = true;
        self
    }

    /// Reports each event of the crate `tracing` with this target, as `cx.emit` does:
    ///
    /// ```ignore
    /// simulation.events_from_tracing("spec")
    ///
    /// // In the system. On the node `n2`, this is the event `Store(i = n2, v = 7)`.
    /// tracing::info!(target: "spec", v = 7, "Store");
    /// ```
    ///
    /// The message is the name of the action. If no field has the name of the first parameter, this
    /// parameter gets the node. Log lists and records as JSON: `entries = %json!(entries)`.
    ///
    /// Events count in each method and timer of a node that has a [`Context`](crate::Context). Other
    /// subscribers get nothing from this thread meanwhile. The simulation does not start if a
    /// feature of `tracing` such as `max_level_info` removes events at compile time.
    #[cfg(feature = "tracing")]
    pub fn events_from_tracing(mut self, target: &str) -> Self {
        self.tracing_target = Some(target.to_owned());
        self
    }

    /// Promises that the other nodes make progress while a minority is down or cut off. The stable
    /// phase then begins with such faults, if the schedule has not ended them.
    pub fn tolerates_minority(mut self) -> Self {
        self.liveness.tolerates_minority = true;
        self
    }

    /// Names the operations that must succeed in the stable phase, in the order of their calls. With
    /// an empty list, the phase makes no calls.
    ///
    /// The default is the first operation with a [fresh](crate::Domain::Fresh) argument, and then the
    /// operation `get` or `read`.
    pub fn stable_calls(mut self, operations: &[&str]) -> Self {
        self.liveness.calls = Some(operations.iter().map(ToString::to_string).collect());
        self
    }

    /// Sets the number of rounds that the system needs to reach a goal of the stable phase. A goal
    /// fails after four times as many rounds.
    ///
    /// A round is one tick of each node, or else one timer. The default is 200 for ticks and 500 for
    /// timers. A system with short timers and long timeouts may need more.
    ///
    /// # Panics
    ///
    /// Panics if `rounds` is 0.
    pub fn stable_rounds(mut self, rounds: usize) -> Self {
        assert!(rounds > 0, "`stable_rounds` needs a number above 0");
        self.liveness.rounds = Some(rounds);
        self
    }

    /// Translates events into [observations](crate::observation), such as "this node has applied an
    /// entry". The oracles that `--oracles` selects check these observations without a spec.
    pub fn observe(mut self, observe: Observe) -> Self {
        self.observe = Some(observe);
        self
    }

    /// Names events that need no action in the spec. `DropMessage` and `DuplicateMessage` never
    /// need an action. If the spec has an action for an event, the spec still checks the event.
    pub fn ignore_events(mut self, names: &[&'static str]) -> Self {
        self.ignored_events.extend(names);
        self
    }

    /// Suppresses the failures whose signature contains a string such as `invariant: Durable`.
    ///
    /// A matching failure ends its execution, but the search continues. The run's summary shows the
    /// number of matches with `reason`, and `replay` still reports the failure. Setup errors, spec
    /// errors, hangs, process exits and failures before the first choice are never suppressed.
    ///
    /// # Panics
    ///
    /// Panics if `reason` is empty.
    pub fn known_failure(mut self, signature: &str, reason: &str) -> Self {
        assert!(!reason.trim().is_empty(), "a known failure needs a reason");
        self.known_failures
            .push(KnownFailure::signature(signature, reason));
        self
    }

    /// Names actions of the spec and [assertions](crate::assert_sometimes) that must happen at least
    /// once in a run:
    ///
    /// ```ignore
    /// simulation.require(&["BecomeLeader", "a follower installs a snapshot"])
    /// ```
    ///
    /// Otherwise the verdict is "unknown": a test fails, and a fuzz run exits with code 5. An action
    /// happens when a node reports an event with the name of the action.
    pub fn require(mut self, names: &[&str]) -> Self {
        self.required
            .extend(names.iter().map(|name| (*name).to_owned()));
        self
    }

    /// Removes kinds of choice from all schedules, for faults that the system need not survive. For
    /// example, nodes never crash without [`ChoiceKind::Crash`]. The stable phase still restarts nodes
    /// and fires timers.
    pub fn disable(mut self, kinds: &[ChoiceKind]) -> Self {
        self.disabled.extend(kinds);
        if kinds.contains(&ChoiceKind::Crash) {
            self.disabled.push(ChoiceKind::Restart);
        }
        self
    }

    /// Names kinds of choice that have no effect on the nodes, such as [`ChoiceKind::Tick`] for nodes
    /// without a clock. The search then spends no time on them.
    ///
    /// `modelfuzz check-target` reports a kind that has an effect after all.
    pub fn unused(mut self, kinds: &[ChoiceKind]) -> Self {
        self.unused.extend(kinds);
        self
    }
}

#[doc(hidden)]
impl<N> Target for Simulation<N> {
    fn name(&self) -> &'static str {
        self.name
    }

    fn description(&self) -> Description {
        self.description.clone()
    }

    fn profile(&self, options: &Options) -> Result<Profile, TargetError> {
        let mut first = options.clone();
        Configuration::default().apply(&self.description.varying_options(), &mut first);
        let mut profile = self.nodes.profile(&first)?;

        profile.api = self.api.clone().or(profile.api);
        profile.observe = self.observe.or(profile.observe);
        profile.ignored_events.extend(&self.ignored_events);
        profile.known_failures = self.known_failures.clone();
        profile.required = self.required.clone();
        profile.disabled.kinds.extend(&self.disabled);
        profile.unused.extend(&self.unused);
        profile.liveness = Liveness {
            has_conditions: profile.liveness.has_conditions,
            ..self.liveness.clone()
        };
        Ok(profile)
    }

    fn spec(&self, options: &Options) -> Result<SpecFiles, TargetError> {
        match &self.spec {
            Some(files) => files(options),
            None => Err(format!("the target {} has no spec", self.name).into()),
        }
    }

    fn system(&self, options: &Options) -> Result<Box<dyn System>, TargetError> {
        let system = self.start(options)?;

        #[cfg(feature = "tracing")]
        if let Some(target) = &self.tracing_target {
            let spec = self.spec.as_ref().map(|files| files(options)).transpose()?;
            return Ok(Box::new(crate::traced::Traced::new(system, target, spec)?));
        }
        Ok(system)
    }
}

impl<N> Simulation<N> {
    fn start(&self, options: &Options) -> Result<Box<dyn System>, TargetError> {
        check_nodes(options.nodes, self.node_range.clone())?;

        let varying = self.description.varying_options();
        if !varying.iter().any(|option| options.is_any(option.name)) {
            return self.nodes.start(options);
        }

        let nodes = Rc::clone(&self.nodes);
        let start = Rc::new(move |options: &Options| nodes.start(options));
        Ok(Box::new(Varying::new(start, varying, options)?))
    }
}
