//! A target that consists of nodes in Rust, with its checks.

use modelfuzz_adapter::cluster::{Checks, Cluster, Node, System, Verdict};
use modelfuzz_adapter::observation::{Observe, declared};
use modelfuzz_adapter::operation::{Operation, Operations};
use modelfuzz_adapter::schedule::Kind;
use modelfuzz_adapter::{Api, Options, SpecFiles, Target, TargetError};

/// The events of the simulated network. Most specs never remove a message, so they need no action
/// for these events.
const NETWORK_EVENTS: [&str; 2] = ["DropMessage", "DuplicateMessage"];

/// A function that returns the spec for a number of nodes.
type SpecSource = Box<dyn Fn(u8) -> Result<SpecFiles, TargetError>>;

/// A cluster of nodes of the type `N`, with the checks that it must pass.
///
/// The documentation of the [crate](crate) has an example. Pass the simulation to [`test`] or
/// [`fuzz_target!`]. For options on the command line, or for a system that does not consist of
/// [`Node`]s, implement [`Target`] instead.
///
/// [`test`]: crate::test()
/// [`fuzz_target!`]: crate::fuzz_target
#[must_use]
pub struct Simulation<N: Node> {
    name: &'static str,
    defaults: Options,
    /// Whether the user has set the number of nodes.
    has_nodes: bool,
    node_options: N::Options,
    checks: Checks<N>,
    operations: Vec<Operation>,
    api: Option<Api>,
    spec: Option<SpecSource>,
    ignored_events: &'static [&'static str],
    left_out: Vec<Kind>,
}

impl<N: Node> Simulation<N> {
    /// Creates a simulation of three nodes, in which only panics and [`Node::check`] are failures.
    ///
    /// The name selects the folder of stored failures. A fuzz target must have the same name.
    pub fn new(name: &'static str) -> Simulation<N>
    where
        N::Options: Default,
    {
        Simulation::with_options(name, N::Options::default())
    }

    /// Creates a simulation that passes `options` to [`Node::start`].
    pub fn with_options(name: &'static str, options: N::Options) -> Simulation<N> {
        Simulation {
            name,
            defaults: Options {
                model: false,
                ..Options::default()
            },
            has_nodes: false,
            node_options: options,
            checks: Checks::default(),
            operations: Vec::new(),
            api: None,
            spec: None,
            ignored_events: &NETWORK_EVENTS,
            left_out: Vec::new(),
        }
    }

    /// Sets the number of nodes, from 1 to 16. The default is 3.
    pub fn nodes(mut self, nodes: u8) -> Self {
        self.defaults.nodes = nodes;
        self.has_nodes = true;
        self
    }

    /// Sets the number of nodes, unless [`Simulation::nodes`] sets it. Generated code calls this
    /// method with the number of nodes in the configuration of the spec.
    pub fn default_nodes(mut self, nodes: u8) -> Self {
        if !self.has_nodes {
            self.defaults.nodes = nodes;
        }
        self
    }

    /// Sets the maximum number of choices in a schedule. The default is 240.
    pub fn choices(mut self, choices: usize) -> Self {
        self.defaults.choices = choices;
        self
    }

    /// Adds an operation that clients can call. [`Node::call`] receives the calls.
    ///
    /// ```ignore
    /// simulation.operation(Operation::new("get").with("key", Range::keys(2)))
    /// ```
    pub fn operation(mut self, operation: Operation) -> Self {
        self.operations.push(operation);
        self
    }

    /// Checks the results of all calls against an API spec, which has one action for each
    /// operation:
    ///
    /// ```ignore
    /// simulation.api(ApiSpec::shipped("KeyValue"))
    /// simulation.api(ApiSpec::module("Store.tla", include_str!("Store.tla")))
    /// ```
    ///
    /// The calls must be linearizable. For other settings, pass an [`Api`].
    pub fn api(mut self, api: impl Into<Api>) -> Self {
        self.api = Some(api.into());
        self
    }

    /// Adds a condition that must hold after each choice.
    ///
    /// The condition reads nodes and disks with [`Cluster::running`], [`Cluster::node`] and
    /// [`Cluster::disks`]. It returns a `bool`, or a `Result` whose error appears in the report.
    pub fn invariant<V: Verdict>(
        mut self,
        name: &'static str,
        condition: impl Fn(&Cluster<N>) -> V + 'static,
    ) -> Self {
        self.checks.add_invariant(name, condition);
        self
    }

    /// Adds a condition that must become true after the cluster has healed.
    ///
    /// After each schedule, modelfuzz restarts all nodes and repairs the network. Then it delivers
    /// all messages and fires timers in order, until all these conditions hold at the same time. A
    /// condition may be false at first, so it must return its result instead of asserting.
    pub fn after_healing<V: Verdict>(
        mut self,
        name: &'static str,
        condition: impl Fn(&Cluster<N>) -> V + 'static,
    ) -> Self {
        self.checks.add_after_healing(name, condition);
        self
    }

    /// Sets the number of choices within which the conditions of [`Simulation::after_healing`] must
    /// become true. The default is 2,000. A system with short timers and long timeouts may need
    /// more.
    pub fn healing_choices(mut self, choices: usize) -> Self {
        self.checks.healing_choices = choices;
        self
    }

    /// Checks each event against a TLA+ spec, whose states also guide the search. `files` returns
    /// the spec for a number of nodes:
    ///
    /// ```ignore
    /// simulation.spec(|nodes| include_spec!("Lock.cfg", "Lock.tla").with_nodes("Node", nodes))
    /// ```
    ///
    /// Each event must be a step of the action with the same name. The cluster reports a crash as
    /// the event `Crash(i, kept)`. If the spec has no action for this event, use
    /// [`Simulation::leave_out`] or [`Simulation::ignore_events`].
    pub fn spec(mut self, files: impl Fn(u8) -> Result<SpecFiles, TargetError> + 'static) -> Self {
        self.spec = Some(Box::new(files));
        self.defaults.model = true;
        self
    }

    /// Names events that need no action in the spec. `DropMessage` and `DuplicateMessage` never
    /// need an action. If the spec has an action for an event, the spec still checks the event.
    pub fn ignore_events(mut self, names: &[&'static str]) -> Self {
        // `Target::ignored_events` returns a static slice, and a program creates few simulations.
        self.ignored_events = [self.ignored_events, names].concat().leak();
        self
    }

    /// Removes kinds of choice from all schedules, for faults that the system need not survive. For
    /// example, nodes never crash without [`Kind::Crash`]. The healing still uses all kinds.
    pub fn leave_out(mut self, kinds: &[Kind]) -> Self {
        self.left_out.extend(kinds);
        if kinds.contains(&Kind::Crash) {
            self.left_out.push(Kind::Restart);
        }
        self
    }
}

impl<N: Node<Options: Clone> + 'static> Target for Simulation<N> {
    fn name(&self) -> &'static str {
        self.name
    }

    fn defaults(&self) -> Options {
        self.defaults.clone()
    }

    fn spec(&self, options: &Options) -> Result<SpecFiles, TargetError> {
        match &self.spec {
            Some(files) => files(options.nodes),
            None => Err(format!("the target {} has no spec", self.name).into()),
        }
    }

    fn operations(&self, _: &Options) -> Result<Operations, TargetError> {
        Operations::new(self.operations.clone())
    }

    fn api(&self, _: &Options) -> Result<Option<Api>, TargetError> {
        Ok(self.api.clone())
    }

    /// Lets the oracle `progress` see the calls.
    fn observe(&self) -> Option<Observe> {
        (!self.operations.is_empty()).then_some(declared)
    }

    fn ignored_events(&self) -> &'static [&'static str] {
        self.ignored_events
    }

    fn unused_choices(&self, _: &Options) -> Vec<Kind> {
        let mut kinds = Vec::new();
        if N::ORDERED_LINKS || N::HAS_CONNECTIONS {
            kinds.extend([Kind::Duplicate, Kind::Reorder]);
        }
        if !N::HAS_WRITES {
            kinds.push(Kind::Write);
        }
        kinds
    }

    fn left_out_choices(&self, _: &Options) -> Vec<Kind> {
        self.left_out.clone()
    }

    fn system(&self, options: &Options) -> Result<Box<dyn System>, TargetError> {
        let cluster = Cluster::<N>::new(options.nodes, self.node_options.clone())?
            .with_operations(self.operations(options)?)
            .with_checks(self.checks.clone());
        Ok(Box::new(cluster))
    }
}
