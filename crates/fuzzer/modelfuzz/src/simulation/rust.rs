//! Simulations whose nodes are written in Rust.

use std::any::{type_name, type_name_of_val};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::observation::declared;
use modelfuzz_core::operation::{Operation, Operations};
use modelfuzz_core::schedule::ChoiceKind;
use modelfuzz_core::system::System;
use modelfuzz_core::{Liveness, Options, Profile, TargetError, environment};
use modelfuzz_simulator::{
    Checks, Cluster, ConditionResult, Context, Faults, Forge, Hooks, Links, Node, Start,
};

use super::{FromOptions, Nodes, Simulation, machines, only_once};

/// Nodes of type `N`, with their operations and checks.
pub(crate) struct RustNodes<N: Node> {
    start: FromOptions<Start<N>>,
    pub hooks: fn() -> Hooks<N>,
    pub operations: Vec<Operation>,
    pub checks: Checks<N>,
    pub faults: Faults,
    pub faulty: Vec<NodeId>,
    pub forge: Option<Forge<N>>,
    pub start_date: Option<Duration>,
    needs_new_threads: bool,
}

impl<N: Node> RustNodes<N> {
    pub fn new<S: 'static>(
        settings: impl Fn(&Options) -> Result<S, TargetError> + 'static,
        start: impl Fn(&S, &mut Context<'_, N>) -> N + 'static,
    ) -> RustNodes<N> {
        let start = Rc::new(start);
        RustNodes {
            start: Box::new(move |options| {
                let (settings, start) = (settings(options)?, Rc::clone(&start));
                Ok(Rc::new(move |cx| start(&settings, cx)))
            }),
            hooks: Hooks::default,
            operations: Vec::new(),
            checks: Checks::default(),
            faults: Faults::default(),
            faulty: Vec::new(),
            forge: None,
            start_date: None,
            needs_new_threads: true,
        }
    }
}

impl<N: Node + 'static> Simulation<N> {
    /// Creates a three-node simulation. Until you add checks, only panics and errors from
    /// [`Node::check`] count as failures.
    ///
    /// ```ignore
    /// Simulation::new("gossip", |_| Replica::default())
    /// Simulation::new("store", |cx| Store::recover(cx.id(), cx.disk().contents()))
    /// ```
    ///
    /// `start` creates a node, at the start of an execution and after each crash. `name` determines the
    /// directory where failures are stored. In a fuzz target, it must match the target's name.
    pub fn new(name: &'static str, start: impl Fn(&mut Context<'_, N>) -> N + 'static) -> Self {
        let origin = type_name_of_val(&start);
        Simulation::from_options(name, |_| Ok(()), move |(), cx| start(cx)).written_in(origin)
    }

    /// Creates a simulation whose nodes are configured from the command line. `settings` computes
    /// the first argument of `start`:
    ///
    /// ```ignore
    /// Simulation::from_options("raft", |options| options.is_on("pre-vote"), Server::start)
    ///     .options([TargetOption::switch("pre-vote", "ask for pre-votes before an election")])
    /// ```
    pub fn from_options<S: 'static>(
        name: &'static str,
        settings: impl Fn(&Options) -> Result<S, TargetError> + 'static,
        start: impl Fn(&S, &mut Context<'_, N>) -> N + 'static,
    ) -> Self {
        let origin = type_name_of_val(&start);
        let simulation = Simulation::of(name, Rc::new(RustNodes::new(settings, start)));
        simulation.written_in(origin).written_in(type_name::<N>())
    }

    /// Adds an operation that clients can call. Handle it in [`Node::call`].
    ///
    /// ```ignore
    /// simulation.operation(Operation::write())
    /// simulation.operation(Operation::new("get").with("key", Domain::keys(2)))
    /// ```
    pub fn operation(mut self, operation: Operation) -> Self {
        self.rust_nodes().operations.push(operation);
        self
    }

    /// Adds a safety check: a condition that must hold after every choice.
    ///
    /// The condition can inspect nodes and disks with [`Cluster::running`], [`Cluster::node`] and
    /// [`Cluster::disks`]. It returns either a `bool` or a `Result`, whose error is shown in the
    /// report.
    pub fn invariant<V: ConditionResult>(
        mut self,
        name: &'static str,
        condition: impl Fn(&Cluster<N>) -> V + 'static,
    ) -> Self {
        self.rust_nodes().checks.add_invariant(name, condition);
        self
    }

    /// Adds a liveness check: a condition that must eventually hold once the cluster has healed.
    ///
    /// Every schedule is followed by a stable phase, in which modelfuzz restarts crashed nodes,
    /// heals the network, and then delivers messages and fires timers in order until all of these
    /// conditions hold at once. A condition may well be false at first, so return the result
    /// instead of asserting it. It need not stay true, and is not checked during a tolerated outage.
    pub fn after_healing<V: ConditionResult>(
        mut self,
        name: &'static str,
        condition: impl Fn(&Cluster<N>) -> V + 'static,
    ) -> Self {
        self.rust_nodes().checks.add_after_healing(name, condition);
        self
    }

    /// Enables slow-disk faults, in which a node may receive more inputs before its writes are
    /// synced.
    ///
    /// Writes then complete in order, one step's at a time, with a call of [`Node::synced`] after each.
    /// A message sent with [`send_after_sync`](crate::Context::send_after_sync) waits only for the writes
    /// up to its own step, so it can arrive while later ones are pending, and a crash can still lose those.
    pub fn slow_disks(mut self) -> Self {
        self.rust_nodes().faults.has_slow_disks = true;
        self.update_faults()
    }

    /// Lets at most this many nodes be down or [recovering](Node::is_recovering) at once:
    ///
    /// ```ignore
    /// simulation.nodes(3).fault_budget(1)
    /// ```
    ///
    /// A protocol without disks needs this, because it loses data if too many nodes forget it together. A crash
    /// that would exceed the budget is skipped, also when a schedule is replayed or minimised.
    ///
    /// # Panics
    ///
    /// Panics if the budget is 0.
    pub fn fault_budget(mut self, nodes: u8) -> Self {
        assert!(
            nodes > 0,
            "the fault budget is 0: call `.disable(&[ChoiceKind::Crash])` instead"
        );
        self.rust_nodes().faults.budget = Some(nodes);
        self
    }

    /// Declares the names that nodes may pass to [`Context::decide`](crate::Context::decide).
    ///
    /// Use single words such as `slow-read`, or text schedules will show numbers instead. Add new
    /// names at the end, so that an existing corpus keeps its meaning.
    ///
    /// # Panics
    ///
    /// Panics if it is called twice.
    pub fn decisions(mut self, names: &'static [&'static str]) -> Self {
        let has_names = !self.rust_nodes().faults.decisions.is_empty();
        only_once("decisions", has_names, "list all names in one call");
        self.rust_nodes().faults.decisions = names;
        self.update_faults()
    }

    /// Runs all executions on the calling thread, which is faster for small systems.
    ///
    /// By default, every execution runs on a fresh thread, which resets the thread-local seeds of
    /// `HashMap` and `rand`. Use this method only if your nodes depend on neither.
    pub fn reuse_thread(mut self) -> Self {
        self.rust_nodes().needs_new_threads = false;
        self
    }

    pub(super) fn update_faults(mut self) -> Self {
        let faults = self.rust_nodes().faults.table();
        self.with_faults(faults)
    }

    pub(super) fn rust_nodes(&mut self) -> &mut RustNodes<N> {
        self.nodes_mut()
    }
}

impl<N: Node + 'static> Nodes for RustNodes<N> {
    fn profile(&self, _: &Options) -> Result<Profile, TargetError> {
        if self.forge.is_some() && self.faulty.is_empty() {
            return Err(
                "`forge` is set, but no node is faulty\nhelp: call `.faulty(&[NodeId(3)])`".into(),
            );
        }

        if self.faults.has_directories && !self.needs_new_threads {
            return Err("`directories` needs a new thread for each execution\nhelp: remove `.reuse_thread()`".into());
        }

        let mut unused = Vec::new();
        if self.faults.is_any_enabled() {
            unused = self.faults.unused();
        }
        if N::LINKS != Links::Unordered {
            unused.extend([ChoiceKind::Duplicate, ChoiceKind::Reorder]);
        }

        let mut definitions = BTreeMap::new();
        for name in self.checks.names() {
            definitions.insert(format!("condition/{name}"), String::new());
        }

        Ok(Profile {
            operations: Operations::new(self.operations.clone())?,
            observe: (!self.operations.is_empty()).then_some(declared),
            liveness: Liveness {
                has_conditions: self.checks.needs_healing(),
                ..Liveness::default()
            },
            definitions,
            assertions: Some(modelfuzz_assert::recording::declared()),
            unused,
            needs_new_threads: self.needs_new_threads,
            has_invariants: self.checks.has_invariants(),
            has_fault_budget: self.faults.budget.is_some(),
            call_filter: Some("Node::accepts_call"),
            ..Profile::default()
        })
    }

    fn start(&self, options: &Options) -> Result<Box<dyn System>, TargetError> {
        let mut start = (self.start)(options)?;
        if let Some(date) = self.start_date {
            start = Rc::new(move |cx| {
                environment::set_start_date(date);
                start(cx)
            });
        }

        let mut cluster = Cluster::new(options.nodes, start, (self.hooks)())?
            .with_operations(Operations::new(self.operations.clone())?)
            .with_faults(self.faults)
            .with_faulty_nodes(&self.faulty, self.forge.clone())
            .with_checks(self.checks.clone());
        if self.faults.has_directories {
            cluster = machines::with_directories(cluster, options)?;
        }
        Ok(Box::new(cluster))
    }
}
