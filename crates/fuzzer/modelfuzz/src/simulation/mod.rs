//! A target made of in-process nodes and their checks.

mod byzantine;
mod foreign;
pub(crate) mod machines;
pub(crate) mod rust;
mod statics;
mod varying;

use std::any::Any;
use std::collections::BTreeSet;
use std::marker::PhantomData;
use std::ops::RangeInclusive;
use std::rc::Rc;

use modelfuzz_core::obligation::Waiver;
use modelfuzz_core::observation::Observe;
use modelfuzz_core::oracle::OracleKind;
use modelfuzz_core::schedule::fault::FaultTable;
use modelfuzz_core::schedule::{ChoiceKind, Configuration};
use modelfuzz_core::state::{Exception, FaultAction, Matching};
use modelfuzz_core::system::System;
use modelfuzz_core::{
    Api, Description, KnownFailure, Liveness, Options, Profile, SpecFiles, Target, TargetError,
    TargetOption,
};
use modelfuzz_simulator::{NODES, check_nodes};

use varying::Varying;

/// Events emitted by the simulated network. Most specs never remove a message, so they need no
/// matching actions.
const NETWORK_EVENTS: [&str; 2] = ["DropMessage", "DuplicateMessage"];

/// A user-supplied function that computes a value from the run's options.
type FromOptions<T> = Box<dyn Fn(&Options) -> Result<T, TargetError>>;

/// The part of a simulation that depends on the language of its nodes.
///
/// A trait object is compiled once, in the crate that creates the simulation, whereas generic
/// methods would be recompiled in every binary and test.
pub(crate) trait Nodes: Any {
    /// Returns the part of the profile that the nodes determine.
    fn profile(&self, options: &Options) -> Result<Profile, TargetError>;

    fn start(&self, options: &Options) -> Result<Box<dyn System>, TargetError>;
}

/// A builder for a simulated cluster and the checks that it must pass.
///
/// `N` is either a [`Node`](crate::Node) implementation or code written in [another
/// language](Simulation::foreign).
///
/// Pass the finished simulation to [`test`] or [`fuzz_target!`]. See the [crate
/// documentation](crate) for an example.
///
/// [`test`]: crate::test()
/// [`fuzz_target!`]: crate::fuzz_target
#[must_use]
pub struct Simulation<N> {
    name: &'static str,
    /// Shared with the running system, which may need to start the nodes again.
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
    ignored_fields: Vec<String>,
    matching: Matching,
    known_failures: Vec<KnownFailure>,
    required: Vec<String>,
    waivers: Vec<Waiver>,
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
            ignored_fields: Vec::new(),
            matching: Matching::default(),
            known_failures: Vec::new(),
            required: Vec::new(),
            waivers: Vec::new(),
            disabled: Vec::new(),
            unused: Vec::new(),
            liveness: Liveness::default(),
        }
    }

    /// Borrows the nodes mutably. `T` must be the type that the constructor created.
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
        self.description.defaults.sizes.clear();
        self.has_nodes = true;
        self
    }

    /// Lets each schedule choose among these numbers of nodes. Some bugs are far easier to find with three nodes
    /// than with five, and others the reverse.
    ///
    /// The search gives each size the same time. A schedule that names no size has the first.
    /// [`Simulation::nodes`] and `--nodes` select a single size.
    ///
    /// # Panics
    ///
    /// Panics if there is no size, or if one is listed twice.
    #[track_caller]
    pub fn sizes(mut self, sizes: impl IntoIterator<Item = u8>) -> Self {
        let sizes = Vec::from_iter(sizes);
        assert!(
            !sizes.is_empty() && BTreeSet::from_iter(&sizes).len() == sizes.len(),
            "invalid value {sizes:?} for `sizes`: list each number of nodes once, as in [3, 5]"
        );

        self = self.nodes(sizes[0]);
        self.description.defaults.sizes = sizes;
        self
    }

    /// Sets the number of nodes unless [`Simulation::nodes`] overrides it. Generated code uses this
    /// to match the spec's configuration.
    pub fn default_nodes(mut self, nodes: u8) -> Self {
        if !self.has_nodes {
            self.description.defaults.nodes = nodes;
        }
        self
    }

    /// Restricts the cluster sizes that `--nodes` accepts. The default is `1..=16`.
    pub fn node_range(mut self, supported: RangeInclusive<u8>) -> Self {
        self.node_range = supported;
        self
    }

    /// Sets the maximum number of choices in a schedule.
    ///
    /// By default, schedules start with at most 120 choices. While a choice stays cheap, they grow to 480, or to
    /// 1,200 with more than three nodes.
    pub fn max_choices(mut self, choices: usize) -> Self {
        self.description.defaults.ask_for_choices(choices);
        self
    }

    /// Adds command-line options to the fuzz target. Tests use their default values.
    ///
    /// Read them with [`Options::is_on`] and [`Options::extra_or`] in the closures passed to
    /// [`Simulation::from_options`] and [`Simulation::spec_from_options`].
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

    /// Declares the bugs that `--inject` can enable, as `(name, description)` pairs.
    ///
    /// The selected bug is available as [`Options::injected_bug`]. The
    /// [`injected_bugs!`](crate::injected_bugs) macro generates this list along with a matching
    /// enum.
    pub fn injected_bugs(mut self, bugs: &'static [(&'static str, &'static str)]) -> Self {
        self.description.injected_bugs = bugs;
        self
    }

    /// Enables one of the [injected bugs](Simulation::injected_bugs), like `--inject`.
    pub fn inject(mut self, bug: &str) -> Self {
        self.description.defaults.injected_bug = Some(bug.to_owned());
        self
    }

    /// Checks the client history against an API spec, which has one action per operation:
    ///
    /// ```ignore
    /// simulation.api(ApiSpec::built_in("KeyValue"))
    /// simulation.api(ApiSpec::module("Store.tla", include_str!("Store.tla")))
    /// ```
    ///
    /// By default the history must be linearizable. Pass an [`Api`] to change the consistency model
    /// or other settings.
    ///
    /// # Panics
    ///
    /// Panics if the simulation already has an API spec.
    pub fn api(mut self, api: impl Into<Api>) -> Self {
        only_once(
            "api",
            self.api.is_some(),
            "use one simulation for each API spec",
        );
        self.api = Some(api.into());
        self
    }

    /// Checks every step against a TLA+ spec, whose states also guide the search:
    ///
    /// ```ignore
    /// simulation.spec(include_spec!("Lock.cfg", "Lock.tla"))
    /// ```
    ///
    /// If the nodes [report their state](crate::Node::state), the spec must be able to reach it.
    ///
    /// Every event must be a valid step of the action with the same name. The cluster itself emits
    /// `Crash(i, kept)` when a node crashes. If the nodes report only events and your spec has no
    /// such action, either turn crashes off with [`Simulation::disable`] or skip the event with
    /// [`Simulation::ignore_events`].
    ///
    /// # Panics
    ///
    /// Panics if the simulation already has a spec.
    pub fn spec(self, files: SpecFiles) -> Self {
        self.spec_from_options(move |_| Ok(files.clone()))
    }

    /// Like [`Simulation::spec`], for a spec whose constants depend on the run's options:
    ///
    /// ```ignore
    /// simulation.spec_from_options(|options| {
    ///     include_spec!("Lock.cfg", "Lock.tla").with_nodes("Node", options.nodes)
    /// })
    /// ```
    pub fn spec_from_options(
        mut self,
        files: impl Fn(&Options) -> Result<SpecFiles, TargetError> + 'static,
    ) -> Self {
        only_once(
            "spec",
            self.spec.is_some(),
            "use one simulation for each spec",
        );
        self.spec = Some(Box::new(files));
        self.description.defaults.model = true;
        self
    }

    /// Matches the messages that nodes send and receive with this spec variable:
    ///
    /// ```ignore
    /// simulation.message_variable("msgs")
    /// ```
    ///
    /// The variable may be a set, a bag or a queue, or hold one of these per node, per link or per round. The
    /// nodes must [report their state](crate::Node::state), and
    /// [`Node::spec_messages`](crate::Node::spec_messages) translates their messages.
    ///
    /// Call this once for each variable, if the spec has several. They must then hold sets.
    ///
    /// A quorum in `\E S \in SUBSET msgs` is not enumerated if a larger one would also do, unless a reported
    /// variable records the choice or the report has events.
    pub fn message_variable(mut self, name: &'static str) -> Self {
        if !self.matching.message_variables.contains(&name) {
            self.matching.message_variables.push(name);
        }
        self
    }

    /// Declares spec actions that may not wait:
    ///
    /// ```ignore
    /// simulation.urgent(&["OnQuorumOfNilPrevotes"])
    /// ```
    ///
    /// It is a failure if a node has handled an input, and such an action could still change its reported state or
    /// send a message. Only the messages that it has sent, or received from correct nodes, since its last crash count.
    /// Those from earlier inputs must be [buffered](Simulation::buffered_messages).
    pub fn urgent(mut self, actions: &[&'static str]) -> Self {
        self.matching.urgent.extend(actions);
        self
    }

    /// Declares the kinds of message that a node may handle later than their delivery, or never:
    ///
    /// ```ignore
    /// simulation.buffered_messages(&["Promise"])
    /// ```
    ///
    /// Use this if an action counts a quorum of replies, or if the code ignores messages that would change
    /// only unreported variables.
    ///
    /// By default, a message counts as handled at its delivery if that fits the node's state, and otherwise
    /// as lost. A kind is the value of the spec message's `type` field, or `"message"` if it has none.
    /// A failure that this declaration would resolve names it.
    ///
    /// State matching can no longer notice that the code ignores one of these messages.
    pub fn buffered_messages(self, kinds: &[&'static str]) -> Self {
        self.with_exception(Exception::Buffered, kinds)
    }

    /// Declares the kinds of message that the spec may send although the code does not:
    ///
    /// ```ignore
    /// simulation.unsent_messages(&["Promise"])
    /// ```
    ///
    /// Use this if a node addresses such a message to itself, and the message does not name its receiver. No
    /// other node can handle an unsent message. Kinds are named as in [`Simulation::buffered_messages`].
    ///
    /// State matching then notices an omission only if the node has received a message and sends nothing.
    pub fn unsent_messages(self, kinds: &[&'static str]) -> Self {
        self.with_exception(Exception::Unsent, kinds)
    }

    fn with_exception(mut self, exception: Exception, kinds: &[&'static str]) -> Self {
        let declared = kinds.iter().map(|kind| (exception, (*kind).into()));
        self.matching.exceptions.extend(declared);
        self
    }

    /// Declares a spec action that models a fault:
    ///
    /// ```ignore
    /// simulation.fault_action(FaultAction::Restart, "Recover")
    /// ```
    ///
    /// State matching then takes the action only when the simulation injects the fault. Otherwise it
    /// could explain a bug, such as a node that forgets its vote. Conventional names such as `Crash`,
    /// `Restart`, `DropMessage` and `DuplicateMessage` need no declaration. A name that the next-state
    /// relation lacks is a setup error.
    ///
    /// For PlusCal, the name may be a label or one of its branches, as in `rloop:476`. A node that
    /// recovers all its state still conforms to a spec whose restart action loses some.
    pub fn fault_action(mut self, fault: FaultAction, name: &'static str) -> Self {
        self.matching.fault_actions.push((fault, name));
        self
    }

    /// Declares the spec action in which a node takes a client's request:
    ///
    /// ```ignore
    /// simulation.request_action("write", "ReceiveClientRequest")
    /// ```
    ///
    /// State matching then takes the action only when a node handles a call of that operation, and at most once
    /// for each call. If the action chooses from a constant set, as in `\E v \in Values`, it gets the argument
    /// named `v`, or else any argument that the set contains. An infinite set that has none of them gets the
    /// call's number, or a value in the report. Several operations may share an action.
    ///
    /// Do not declare an action that the code takes later, for example after forwarding the request.
    pub fn request_action(mut self, operation: &'static str, action: &'static str) -> Self {
        self.matching.request_actions.push((operation, action));
        self
    }

    /// Treats every `tracing` event with this target as if it had been passed to `cx.emit`:
    ///
    /// ```ignore
    /// simulation.events_from_tracing("spec")
    ///
    /// // In your system's code. On node `n2`, this emits `Store(i = n2, v = 7)`.
    /// tracing::info!(target: "spec", v = 7, "Store");
    /// ```
    ///
    /// The event's message names the action. If no field matches the action's first parameter, that
    /// parameter is bound to the current node. Log lists and records as JSON, as in
    /// `entries = %json!(entries)`.
    ///
    /// Events are captured in every node method and timer that receives a
    /// [`Context`](crate::Context), during which other subscribers see nothing from this thread.
    /// The simulation refuses to start if a `tracing` feature such as `max_level_info` compiles
    /// events out.
    ///
    /// # Panics
    ///
    /// Panics if it is called twice.
    #[cfg(feature = "tracing")]
    pub fn events_from_tracing(mut self, target: &str) -> Self {
        let has_target = self.tracing_target.is_some();
        only_once(
            "events_from_tracing",
            has_target,
            "give all events the same target",
        );
        self.tracing_target = Some(target.to_owned());
        self
    }

    /// Requires the cluster to make progress while a minority of its nodes is down or partitioned
    /// away. If a schedule ends during such an outage, the stable phase starts with the outage
    /// still in place.
    pub fn tolerates_minority(mut self) -> Self {
        self.liveness.tolerates_minority = true;
        self
    }

    /// Sets the operations that must succeed in the stable phase, in the order they are called.
    /// Pass an empty list to make no calls.
    ///
    /// The default is the first operation with a [fresh](crate::Domain::Fresh) argument, followed
    /// by `get` or `read`.
    pub fn stable_calls(mut self, operations: &[&str]) -> Self {
        self.liveness.calls = Some(operations.iter().map(ToString::to_string).collect());
        self
    }

    /// Sets how many rounds the system needs to reach each goal in the stable phase. A liveness
    /// failure is reported after four times that many.
    ///
    /// A round is one tick on every node or, in a system without ticks, one timer firing. The
    /// default is 200 rounds with ticks and 500 with timers. Systems that combine short timers with
    /// long timeouts may need more.
    ///
    /// # Panics
    ///
    /// Panics if `rounds` is 0.
    pub fn stable_rounds(mut self, rounds: usize) -> Self {
        assert!(rounds > 0, "`stable_rounds` must be greater than 0");
        self.liveness.rounds = Some(rounds);
        self
    }

    /// Sets a function that translates events into [observations](crate::observation), such as
    /// "this node applied an entry", and enables oracles that check them without a spec:
    ///
    /// ```ignore
    /// simulation.observe(&["agreement", "leader"], observe)
    /// ```
    ///
    /// The other oracles are `quorum`, `commit` and `durability`. A fuzz run can select any with
    /// `--oracles`. If an enabled oracle gets nothing to check, the verdict is "unknown".
    ///
    /// # Panics
    ///
    /// Panics on any other name, or if it is called twice.
    pub fn observe(mut self, oracles: &[&str], observe: Observe) -> Self {
        use OracleKind::{Agreement, Commit, Durability, Leader, Quorum};
        const KINDS: [OracleKind; 5] = [Agreement, Quorum, Commit, Leader, Durability];

        only_once(
            "observe",
            self.observe.is_some(),
            "translate all events in one function",
        );

        // `all` is rejected, because it excuses oracles that get nothing to check.
        let enabled = &mut self.description.defaults.oracles;
        for name in oracles {
            let Some(kind) = KINDS.into_iter().find(|kind| kind.name() == *name) else {
                let names = KINDS.map(OracleKind::name).join(", ");
                panic!("invalid oracle `{name}`: expected one of {names}");
            };
            *enabled = enabled.with(kind);
        }

        self.observe = Some(observe);
        self
    }

    /// Allows these events to have no matching action in the spec, as `DropMessage` and
    /// `DuplicateMessage` always may. An event that does have an action is still checked.
    pub fn ignore_events(mut self, names: &[&'static str]) -> Self {
        self.ignored_events.extend(names);
        self
    }

    /// Allows events to carry these fields for reports and oracles. Any other field that is not a
    /// parameter of the event's action is a setup error, because the spec would not check it.
    ///
    /// An action that does have such a parameter still receives the field.
    pub fn ignore_fields(mut self, names: &[&str]) -> Self {
        self.ignored_fields
            .extend(names.iter().map(ToString::to_string));
        self
    }

    /// Suppresses the failures whose signature contains a string such as `invariant: Durable`.
    ///
    /// A matching failure ends its execution, but the search continues. The run's summary shows the
    /// number of matches with `reason`, and `replay` still reports the failure. Setup errors, spec
    /// errors, hangs, process exits and failures before the first choice are never suppressed.
    ///
    /// If the failure is a message that the code omits, the execution goes on as if it had been lost.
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

    /// Lets a run pass without evidence for an obligation, which would otherwise make its verdict
    /// "unknown":
    ///
    /// ```ignore
    /// simulation.waive("api/compare_and_swap", "This version refuses all swaps.")
    /// ```
    ///
    /// A name covers all its parts, and `*` matches any one component. A violation is still a
    /// failure. Reports list the waiver with its reason, which must not be empty.
    pub fn waive(mut self, obligation: &str, reason: &str) -> Self {
        self.waivers.push(Waiver::new(obligation, reason));
        self
    }

    /// Requires each of these spec actions and [`sometimes` assertions](crate::assert_sometimes) to
    /// occur at least once in a run:
    ///
    /// ```ignore
    /// simulation.require(&["BecomeLeader", "a follower installs a snapshot"])
    /// ```
    ///
    /// If one never does, the verdict is "unknown": a test fails, and a fuzz run exits with code 5.
    /// An action occurs when a node emits an event with its name.
    pub fn require(mut self, names: &[&str]) -> Self {
        self.required
            .extend(names.iter().map(|name| (*name).to_owned()));
        self
    }

    /// Disables these choice kinds in every schedule.
    ///
    /// Use this for faults that the system is not designed to tolerate. For example, disabling
    /// [`ChoiceKind::Crash`] means that nodes never crash. The stable phase still restarts nodes
    /// and fires timers.
    pub fn disable(mut self, kinds: &[ChoiceKind]) -> Self {
        self.disabled.extend(kinds);
        if kinds.contains(&ChoiceKind::Crash) {
            self.disabled.push(ChoiceKind::Restart);
        }
        self
    }

    /// Tells the search not to waste time on choice kinds that have no effect, such as
    /// [`ChoiceKind::Tick`] for nodes without a clock.
    ///
    /// `modelfuzz check-target` reports any that turn out to have an effect.
    pub fn unused(mut self, kinds: &[ChoiceKind]) -> Self {
        self.unused.extend(kinds);
        self
    }
}

/// Refuses a second call of a builder method, which would silently replace a check.
#[track_caller]
fn only_once(method: &str, was_called: bool, help: &str) {
    assert!(!was_called, "`{method}` was called twice: {help}");
}

fn check_request_actions(profile: &Profile) -> Result<(), TargetError> {
    let known = Vec::from_iter(profile.operations.iter().map(|it| &*it.name));
    let mut declared = profile.matching.request_actions.iter();

    match declared.find(|(operation, _)| !known.contains(operation)) {
        Some((operation, action)) => Err(format!(
            "the request action `{action}` belongs to `{operation}`, but the operations are {known:?}\n\
             help: correct the name, or add the operation"
        )
        .into()),
        None => Ok(()),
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
        profile.ignored_fields = Some(self.ignored_fields.clone());
        profile.matching = self.matching.clone();
        check_request_actions(&profile)?;
        profile.known_failures = self.known_failures.clone();
        profile.required = self.required.clone();
        profile.waivers = self.waivers.clone();
        profile.disabled.kinds.extend(&self.disabled);
        profile.disabled.faults = self.description.faults;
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
            None => Err(format!("target {} has no spec", self.name).into()),
        }
    }

    fn system(&self, options: &Options) -> Result<Box<dyn System>, TargetError> {
        #[cfg(all(
            target_os = "linux",
            target_env = "gnu",
            not(target_feature = "crt-static")
        ))]
        crate::replaced::learn();

        let system = self.start(options)?;
        self.check_injected_bug()?;

        #[cfg(feature = "tracing")]
        if let Some(target) = &self.tracing_target {
            let spec = self.spec.as_ref().map(|files| files(options)).transpose()?;
            return Ok(Box::new(crate::traced::Traced::new(system, target, spec)?));
        }
        Ok(system)
    }
}

impl<N> Simulation<N> {
    fn check_injected_bug(&self) -> Result<(), TargetError> {
        let names = Vec::from_iter(self.description.injected_bugs.iter().map(|(name, _)| *name));
        match self.description.defaults.injected_bug.as_deref() {
            Some(bug) if !names.contains(&bug) => Err(format!(
                "`inject` names the bug `{bug}`, but `injected_bugs` declares [{}]",
                names.join(", ")
            )
            .into()),
            _ => Ok(()),
        }
    }

    fn start(&self, options: &Options) -> Result<Box<dyn System>, TargetError> {
        check_nodes(options.nodes, self.node_range.clone())?;
        self.check_faulty_nodes(options.nodes)?;

        let nodes = Rc::clone(&self.nodes);
        let requests = Vec::from_iter(self.matching.request_actions.iter().map(|it| it.0));
        let start = Rc::new(move |options: &Options| {
            let mut system = nodes.start(options)?;
            system.report_calls(&requests);
            Ok(system)
        });

        let varying = self.description.varying_options();
        if !varying.iter().any(|option| options.is_any(option.name)) {
            return start(options);
        }
        Ok(Box::new(Varying::new(start, varying, options)?))
    }
}
