//! Simulations whose nodes are written in Rust.

use std::rc::Rc;

use modelfuzz_core::observation::declared;
use modelfuzz_core::operation::{Operation, Operations};
use modelfuzz_core::schedule::ChoiceKind;
use modelfuzz_core::system::System;
use modelfuzz_core::{Liveness, Options, Profile, TargetError};
use modelfuzz_simulator::{Checks, Cluster, Faults, Links, Node, Verdict};

use super::{FromOptions, Nodes, Simulation};

/// Nodes of the type `N`, with their operations and their checks.
pub(crate) struct RustNodes<N: Node> {
    node_options: FromOptions<N::Options>,
    pub operations: Vec<Operation>,
    pub checks: Checks<N>,
    pub faults: Faults,
    needs_new_threads: bool,
}

impl<N: Node> RustNodes<N> {
    pub fn new(node_options: FromOptions<N::Options>) -> RustNodes<N> {
        RustNodes {
            node_options,
            operations: Vec::new(),
            checks: Checks::default(),
            faults: Faults::default(),
            needs_new_threads: true,
        }
    }
}

impl<N: Node + 'static> Simulation<N> {
    /// Creates a simulation of three nodes, in which only panics and [`Node::check`] are failures.
    ///
    /// The name selects the directory of stored failures. A fuzz target must have the same name.
    pub fn new(name: &'static str) -> Simulation<N>
    where
        N::Options: Default,
    {
        Simulation::from_options(name, |_| Ok(N::Options::default()))
    }

    /// Creates a simulation that passes `options` to [`Node::start`].
    pub fn with_options(name: &'static str, options: N::Options) -> Simulation<N>
    where
        N::Options: Clone,
    {
        Simulation::from_options(name, move |_| Ok(options.clone()))
    }

    /// Creates a simulation whose nodes depend on the command line. `node_options` returns the
    /// value for [`Node::start`]:
    ///
    /// ```ignore
    /// Simulation::from_options("raft", |options| options.is_on("pre-vote"))
    ///     .options([TargetOption::switch("pre-vote", "ask for pre-votes before an election")])
    /// ```
    pub fn from_options(
        name: &'static str,
        node_options: impl Fn(&Options) -> Result<N::Options, TargetError> + 'static,
    ) -> Simulation<N> {
        let nodes = RustNodes::<N>::new(Box::new(node_options));
        Simulation::of(name, Rc::new(nodes))
    }

    /// Adds an operation that clients can call. [`Node::call`] receives the calls.
    ///
    /// ```ignore
    /// simulation.operation(Operation::write())
    /// simulation.operation(Operation::new("get").with("key", Domain::keys(2)))
    /// ```
    pub fn operation(mut self, operation: Operation) -> Self {
        self.rust_nodes().operations.push(operation);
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
        self.rust_nodes().checks.add_invariant(name, condition);
        self
    }

    /// Adds a condition that must become true after the cluster has healed.
    ///
    /// In the stable phase, modelfuzz restarts all nodes and repairs the network. Then it delivers
    /// all messages and fires timers in order, until all these conditions hold at the same time. A
    /// condition may be false at first, so it must return its result instead of asserting.
    pub fn after_healing<V: Verdict>(
        mut self,
        name: &'static str,
        condition: impl Fn(&Cluster<N>) -> V + 'static,
    ) -> Self {
        self.rust_nodes().checks.add_after_healing(name, condition);
        self
    }

    /// Lets disks be slow: a node may get further inputs before its writes are synced.
    ///
    /// The disk is still synced before a message of [`send_after_sync`](crate::Context::send_after_sync)
    /// leaves the node.
    pub fn slow_disks(mut self) -> Self {
        self.rust_nodes().faults.has_slow_disks = true;
        let faults = self.rust_nodes().faults.table();
        self.with_faults(faults)
    }

    /// Declares the names that nodes pass to [`Context::decide`](crate::Context::decide). Each name
    /// is one word. Add new names at the end, and the corpus keeps its meaning.
    pub fn decisions(mut self, names: &'static [&'static str]) -> Self {
        self.rust_nodes().faults.decisions = names;
        let faults = self.rust_nodes().faults.table();
        self.with_faults(faults)
    }

    /// Runs all executions on the calling thread, which is faster for small systems.
    ///
    /// By default, each execution has a new thread, so that `HashMap` and `rand` get the same seeds
    /// again. Call this method only if the nodes depend on neither.
    pub fn reuse_thread(mut self) -> Self {
        self.rust_nodes().needs_new_threads = false;
        self
    }

    fn rust_nodes(&mut self) -> &mut RustNodes<N> {
        self.nodes_mut()
    }
}

impl<N: Node + 'static> Nodes for RustNodes<N> {
    fn profile(&self, _: &Options) -> Result<Profile, TargetError> {
        let mut unused = self.faults.unused();
        if N::LINKS != Links::Unordered {
            unused.extend([ChoiceKind::Duplicate, ChoiceKind::Reorder]);
        }

        Ok(Profile {
            operations: Operations::new(self.operations.clone())?,
            observe: (!self.operations.is_empty()).then_some(declared),
            liveness: Liveness {
                has_conditions: self.checks.needs_healing(),
                ..Liveness::default()
            },
            sometimes: Some(modelfuzz_assert::recording::declared()),
            unused,
            needs_new_threads: self.needs_new_threads,
            ..Profile::default()
        })
    }

    fn start(&self, options: &Options) -> Result<Box<dyn System>, TargetError> {
        let cluster = Cluster::<N>::stopped(options.nodes, (self.node_options)(options)?)?
            .with_operations(Operations::new(self.operations.clone())?)
            .with_faults(self.faults)
            .with_checks(self.checks.clone());
        Ok(Box::new(cluster))
    }
}
