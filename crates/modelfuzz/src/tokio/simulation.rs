//! Simulations whose nodes are async functions.

use std::fmt;
use std::marker::PhantomData;
use std::pin::pin;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{self, Poll, Wake, Waker};

use modelfuzz_core::system::System;
use modelfuzz_core::{Options, Profile, TargetError};

use super::node::{AsyncNode, Functions, Handle, Handler, RANDOM, STUCK_CONDITION, Settings};
use super::{Host, decisions};
use crate::simulation::Nodes;
use crate::simulation::rust::RustNodes;
use crate::{Cluster, Operation, Request, Simulation, Value, Verdict};

/// The number of times that a condition can wait for the tasks of the nodes.
const MAX_QUERIES: usize = 256;

/// Any error. The operator `?` converts other errors to this type.
pub type Error = Box<dyn std::error::Error>;

/// The error of a call that has had no effect, and will never have one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refused(pub String);

impl fmt::Display for Refused {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for Refused {}

/// The nodes of [`Simulation::tokio`]. `T` is the value that the function of a node returns.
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

        let mut nodes = RustNodes::new(Box::new(move |options| Settings::new(&shared, options)));
        nodes.faults.decisions = decisions::DECISIONS;

        // Other checks do not see a node until then. So they could pass without checking anything.
        let name = "the function of each node returns";
        nodes.checks.add_after_healing(name, have_started);

        AsyncNodes { nodes, functions }
    }
}

impl Nodes for AsyncNodes {
    fn profile(&self, options: &Options) -> Result<Profile, TargetError> {
        self.nodes.profile(options)
    }

    fn start(&self, options: &Options) -> Result<Box<dyn System>, TargetError> {
        self.nodes.start(options)
    }
}

impl<T: 'static> Simulation<Tokio<T>> {
    /// Creates a simulation of three async nodes. The [module](crate::tokio) has an example.
    ///
    /// `start` runs when a node starts or restarts. It spawns the tasks of the node, and returns a
    /// value for [operations and conditions](AsyncSimulation). An error of `start` is a failure.
    pub fn tokio(
        name: &'static str,
        start: impl AsyncFn(Host) -> Result<T, Error> + 'static,
    ) -> Simulation<Tokio<T>> {
        let start = Rc::new(start);
        let nodes = AsyncNodes::new(Functions {
            start: Box::new(move |host| {
                let start = Rc::clone(&start);
                Box::pin(async move { Ok(Rc::new(start(host).await?) as Handle) })
            }),
            operations: Default::default(),
        });

        let faults = nodes.nodes.faults.table();
        Simulation::of(name, Rc::new(nodes))
            .with_faults(faults)
            .options([RANDOM])
    }
}

/// The operations and the conditions of async nodes whose function returns a `T`.
// As inherent methods, they would be ambiguous wherever the compiler infers the type of a `Node`.
pub trait AsyncSimulation<T> {
    /// Adds an operation that clients can call. Each call is a new task on its node.
    ///
    /// ```ignore
    /// simulation.operation(Operation::write(), async |store, request| {
    ///     Ok(store.write(request.argument("value")?).await?)
    /// })
    /// ```
    ///
    /// After an error, the outcome of the call is unknown. Return [`Refused`] if the call has
    /// certainly had no effect.
    #[must_use]
    fn operation<V: Into<Value>>(
        self,
        operation: Operation,
        handler: impl AsyncFn(&T, Request) -> Result<V, Error> + 'static,
    ) -> Self;

    /// Adds a condition that must hold after each choice. The condition gets the values of all
    /// running nodes that have started.
    #[must_use]
    fn invariant<V: Verdict>(
        self,
        name: &'static str,
        condition: impl Fn(&[&T]) -> V + 'static,
    ) -> Self;

    /// Adds a condition that must become true after the cluster has healed. The condition gets the
    /// values of all nodes, in order.
    ///
    /// The condition can wait for locks and for the answers of tasks, but not for timers or for the
    /// network. It must not change the nodes.
    #[must_use]
    fn after_healing<V: Verdict>(
        self,
        name: &'static str,
        condition: impl AsyncFn(&[&T]) -> V + 'static,
    ) -> Self;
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

    fn invariant<V: Verdict>(
        mut self,
        name: &'static str,
        condition: impl Fn(&[&T]) -> V + 'static,
    ) -> Self {
        let checks = &mut self.nodes_mut::<AsyncNodes>().nodes.checks;
        checks.add_invariant(name, move |cluster| condition(&values(cluster)));
        self
    }

    fn after_healing<V: Verdict>(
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
}

fn value_of<T: 'static>(handle: &Handle) -> &T {
    let value = handle.downcast_ref();
    value.expect("the function of the node returns this type")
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
                "the function of {id} still waits\n\
                 help: if the function has an endless loop, pass the loop to `tokio::spawn`"
            ));
        }

        // Later conditions run tasks, which must then have no other work.
        if node.is_interrupted {
            return Err(format!("{id} has tasks that are ready"));
        }
    }
    Ok(())
}

/// Polls a condition, and runs the tasks of all nodes whenever the condition waits. Returns `None`
/// if no task wakes the condition.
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
