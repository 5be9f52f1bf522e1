//! A node that serves a counter.

use std::sync::{Arc, Mutex, mpsc};
use std::thread;

use modelfuzz::tokio::{AsyncSimulation, Host, Tokio};
use modelfuzz::{ApiSpec, Operation, Simulation};
use tokio::sync::oneshot;
use tokio::task::spawn_blocking;

use crate::Error;
use crate::stores::Counter;

type Reply = oneshot::Sender<Result<u64, Error>>;

/// The two usual ways of calling a blocking store from async code.
pub enum Node {
    /// Each call is a `spawn_blocking` task.
    BlockingTasks(Arc<Mutex<Counter>>),
    /// A thread owns the store, and receives the calls.
    OwnThread(mpsc::Sender<Reply>),
}

impl Node {
    /// Uses the counter from tokio's blocking pool.
    pub fn with_blocking_tasks(counter: Counter) -> Node {
        Node::BlockingTasks(Arc::new(Mutex::new(counter)))
    }

    /// Moves the counter to a thread, which returns when the node is dropped.
    pub fn with_own_thread(mut counter: Counter) -> Node {
        let (requests, inbox) = mpsc::channel::<Reply>();
        thread::spawn(move || {
            for reply in inbox {
                // The caller is gone if the node has crashed.
                let _ = reply.send(counter());
            }
        });
        Node::OwnThread(requests)
    }

    async fn increment(&self) -> Result<u64, Error> {
        match self {
            Node::BlockingTasks(counter) => {
                let counter = counter.clone();
                spawn_blocking(move || counter.lock().expect("no call has panicked")()).await?
            }
            Node::OwnThread(requests) => {
                let (reply, result) = oneshot::channel();
                requests.send(reply)?;
                result.await?
            }
        }
    }
}

/// Returns a simulation of one node, whose counter must be linearizable and survive any crash.
pub fn simulation(
    name: &'static str,
    start: impl Fn(&Host) -> Result<Node, Error> + 'static,
) -> Simulation<Tokio<Node>> {
    Simulation::tokio(name, async move |host| Ok(start(&host)?))
        .nodes(1)
        .operation(Operation::new("increment"), async |node, _| {
            Ok(node.increment().await?)
        })
        .api(ApiSpec::built_in("Counter"))
        .stable_calls(&["increment"])
        .max_choices(40)
}
