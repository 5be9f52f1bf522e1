//! Simulations whose nodes are async functions.

use std::marker::PhantomData;
use std::pin::pin;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{self, Poll, Wake, Waker};

use modelfuzz_core::obligation::{Need, Obligation};
use modelfuzz_core::system::System;
use modelfuzz_core::{Options, Profile, TargetError};

use super::node::{AsyncNode, Functions, Handle, Handler, RANDOM, STUCK_CONDITION, Settings};
use super::{Error, Host, decisions};
use crate::simulation::Nodes;
use crate::simulation::machines::parse_date;
use crate::simulation::rust::RustNodes;
use crate::{Cluster, ConditionResult, NodeId, Operation, Request, Simulation, Value};

/// How many times a condition may wait for the nodes' tasks.
const MAX_QUERIES: usize = 256;

/// The node type for [`Simulation::tokio`]. `T` is the value that each node's start function
/// returns.
#[derive(Debug)]
pub struct Tokio<T>(PhantomData<T>);

struct AsyncNodes {
    nodes: RustNodes<AsyncNode>,
    functions: Rc<Functions>,
}

impl AsyncNodes {
    fn new(functions: Functions) -> AsyncNodes {
        let functions = Rc::new(functions);
        let shared = Rc::clone(&functions);

        let mut nodes = RustNodes::new(
            move |options| Settings::new(&shared, options),
            AsyncNode::start,
        );
        nodes.hooks = AsyncNode::hooks;
        nodes.faults.decisions = decisions::DECISIONS;
        nodes.faults.impossible_decision = cfg!(not(tokio_unstable)).then_some(decisions::PREEMPT);
        nodes.faults.has_directories = true;

        // Other checks cannot see a node until it has started, so they could pass vacuously.
        let name = "every node's start function returns";
        nodes.checks.add_after_healing(name, have_started);
        nodes.checks.are_async = true;

        AsyncNodes { nodes, functions }
    }
}

impl Nodes for AsyncNodes {
    fn profile(&self, options: &Options) -> Result<Profile, TargetError> {
        Ok(Profile {
            // An async node accepts every call once it has started.
            call_filter: None,
            obligations: Vec::from_iter(cfg!(not(tokio_unstable)).then(no_preemption)),
            ..self.nodes.profile(options)?
        })
    }

    fn start(&self, options: &Options) -> Result<Box<dyn System>, TargetError> {
        self.nodes.start(options)
    }
}

/// Tells the user what a build without tokio's hooks leaves out.
fn no_preemption() -> Obligation {
    let claim = "spawned tasks switch at locks and channels";
    let help = "build with `--cfg tokio_unstable`: see docs/guides/async.md";
    let obstacle = format!(
        "races at ready locks and channels in spawned tasks are only explored if you {help}"
    );
    Obligation::new(decisions::PREEMPT, Need::Optional, claim, help).blocked_if(true, &obstacle)
}

impl<T: 'static> Simulation<Tokio<T>> {
    /// Creates a simulation of three async nodes. See the [module documentation](crate::tokio) for
    /// an example.
    ///
    /// `start` runs whenever a node starts or restarts. It should spawn the node's tasks and return
    /// a handle for [operations and conditions](AsyncSimulation) to use. If it returns an error,
    /// the execution fails.
    pub fn tokio(
        name: &'static str,
        start: impl AsyncFn(Host) -> Result<T, Error> + 'static,
    ) -> Simulation<Tokio<T>> {
        let (origin, start) = (std::any::type_name_of_val(&start), Rc::new(start));
        let nodes = AsyncNodes::new(Functions {
            start: Box::new(move |host| {
                let start = Rc::clone(&start);
                Box::pin(async move { Ok(Rc::new(start(host).await?) as Handle) })
            }),
            operations: Default::default(),
            host_names: Rc::default(),
        });

        let faults = nodes.nodes.faults.table();
        Simulation::of(name, Rc::new(nodes))
            .written_in(origin)
            .with_faults(faults)
            .options([RANDOM])
    }
}

/// An extension trait that adds operations and conditions to async nodes whose start function
/// returns a `T`.
// These are not inherent methods because they would be ambiguous wherever a `Node` type is
// inferred.
pub trait AsyncSimulation<T> {
    /// Adds an operation that clients can call. Each call runs as a new task on its node.
    ///
    /// ```ignore
    /// simulation.operation(Operation::write(), async |store, request| {
    ///     Ok(store.write(request.argument("value")?).await?)
    /// })
    /// ```
    ///
    /// If the handler returns an error, the call's outcome is treated as unknown. Return
    /// [`Refused`](super::Refused) if it definitely had no effect.
    #[must_use]
    fn operation<V: Into<Value>>(
        self,
        operation: Operation,
        handler: impl AsyncFn(&T, Request) -> Result<V, Error> + 'static,
    ) -> Self;

    /// Adds a condition that must hold after every choice. It receives the handles of all running
    /// nodes that have finished starting.
    #[must_use]
    fn invariant<V: ConditionResult>(
        self,
        name: &'static str,
        condition: impl Fn(&[&T]) -> V + 'static,
    ) -> Self;

    /// Adds a condition that must eventually hold once the cluster has healed. It receives every
    /// node's handle, in node order.
    ///
    /// The condition may await locks and replies from tasks, but not timers or the network. It must
    /// not modify the nodes.
    #[must_use]
    fn after_healing<V: ConditionResult>(
        self,
        name: &'static str,
        condition: impl AsyncFn(&[&T]) -> V + 'static,
    ) -> Self;

    /// Gives a node a further host name, such as `replica-1.example.com`. Its first one is what `gethostname` returns.
    ///
    /// # Panics
    ///
    /// Panics if the name is invalid or taken.
    #[must_use]
    fn host_name(self, node: NodeId, name: &str) -> Self;

    /// Sets the day on which `SystemTime` starts, like [`Simulation::start_date`].
    ///
    /// Each client call adds a microsecond to `SystemTime`, so that successive calls get different timestamps.
    #[must_use]
    fn start_date(self, date: &str) -> Self;
}

impl<T: 'static> AsyncSimulation<T> for Simulation<Tokio<T>> {
    fn operation<V: Into<Value>>(
        mut self,
        operation: Operation,
        handler: impl AsyncFn(&T, Request) -> Result<V, Error> + 'static,
    ) -> Self {
        let handler = Rc::new(handler);
        let handler: Handler = Box::new(move |handle, request| {
            let handler = Rc::clone(&handler);
            Box::pin(async move { Ok(handler(value_of(&handle), request).await?.into()) })
        });

        let AsyncNodes { nodes, functions } = self.nodes_mut();
        let name = operation.name.to_string();
        functions.operations.borrow_mut().insert(name, handler);
        nodes.operations.push(operation);
        self
    }

    fn invariant<V: ConditionResult>(
        mut self,
        name: &'static str,
        condition: impl Fn(&[&T]) -> V + 'static,
    ) -> Self {
        let checks = &mut self.nodes_mut::<AsyncNodes>().nodes.checks;
        checks.add_invariant(name, move |cluster| {
            if cluster.running().any(AsyncNode::is_stalled) {
                return Ok(());
            }
            condition(&values(cluster)).violation().map_or(Ok(()), Err)
        });
        self
    }

    fn after_healing<V: ConditionResult>(
        mut self,
        name: &'static str,
        condition: impl AsyncFn(&[&T]) -> V + 'static,
    ) -> Self {
        let checks = &mut self.nodes_mut::<AsyncNodes>().nodes.checks;
        checks.add_after_healing(name, move |cluster| {
            let verdict = evaluate(cluster, async { condition(&values(cluster)).await });
            verdict
                .ok_or(STUCK_CONDITION)?
                .violation()
                .map_or(Ok(()), Err)
        });
        self
    }

    #[track_caller]
    fn host_name(mut self, node: NodeId, name: &str) -> Self {
        let functions = &self.nodes_mut::<AsyncNodes>().functions;
        functions.host_names.borrow_mut().add(node, name);
        self
    }

    #[track_caller]
    fn start_date(mut self, date: &str) -> Self {
        self.nodes_mut::<AsyncNodes>().nodes.start_date = Some(parse_date(date));
        self
    }
}

fn value_of<T: 'static>(handle: &Handle) -> &T {
    let value = handle.downcast_ref();
    value.expect("the start function returns this type")
}

fn values<T: 'static>(cluster: &Cluster<AsyncNode>) -> Vec<&T> {
    let handles = cluster.running().filter_map(AsyncNode::handle);
    handles.map(value_of).collect()
}

fn have_started(cluster: &Cluster<AsyncNode>) -> Result<(), String> {
    for node in cluster.running() {
        let id = node.host.id();
        if node.handle().is_none() {
            return Err(format!(
                "{id}'s start function has not returned\n\
                 help: if it loops forever, move the loop into a task with `tokio::spawn`"
            ));
        }

        // Later conditions run the tasks, so no other work may be pending.
        if node.is_interrupted || node.is_stalled() {
            return Err(format!("{id} still has runnable tasks"));
        }
    }
    Ok(())
}

/// Polls a condition, running every node's tasks whenever it is pending. Returns `None` if no task
/// wakes it.
fn evaluate<V>(cluster: &Cluster<AsyncNode>, condition: impl Future<Output = V>) -> Option<V> {
    let mut condition = pin!(condition);
    let woken = Arc::new(Woken::default());
    let waker = Waker::from(Arc::clone(&woken));
    let mut cx = task::Context::from_waker(&waker);

    let runtime = cluster.running().find_map(|node| node.runtime.as_ref());
    let runtime = runtime.expect("a healed cluster has a running node");

    for _ in 0..MAX_QUERIES {
        if let Poll::Ready(verdict) = runtime.enter(|| condition.as_mut().poll(&mut cx)) {
            return Some(verdict);
        }

        for node in cluster.running() {
            node.answer_queries();
        }
        if !woken.0.swap(false, Ordering::Relaxed) {
            break;
        }
    }

    for node in cluster.running() {
        node.stuck_conditions.update(|count| count + 1);
    }
    None
}

#[derive(Default)]
struct Woken(AtomicBool);

impl Wake for Woken {
    fn wake(self: Arc<Self>) {
        self.0.store(true, Ordering::Relaxed);
    }
}
