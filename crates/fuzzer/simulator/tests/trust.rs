//! Tests for the boundary between modelfuzz and an adapter.

use std::rc::Rc;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::operation::{AdapterError, Operation, Operations, Request};
use modelfuzz_core::schedule::Unsynced;
use modelfuzz_core::system::{Applied, System};
use modelfuzz_core::trace::{Trace, Value};
use modelfuzz_core::{CheckError, Owner};
use modelfuzz_simulator::{Cluster, Context, Durable, Node, Persistent};

/// Checks that a panic here would be blamed on the system, and returns the value.
#[track_caller]
fn in_system<T>(value: T) -> T {
    assert_eq!(Owner::current(), Owner::System);
    value
}

/// A node, message and disk that checks the owner in each call.
#[derive(Debug, Default)]
struct Probe;

impl Clone for Probe {
    fn clone(&self) -> Probe {
        in_system(Probe)
    }
}

impl Durable for Probe {
    type Write = ();

    fn apply(&mut self, _: &()) {
        in_system(());
    }
}

impl Probe {
    fn start(_: &mut Context<'_, Self>) -> Probe {
        in_system(Probe)
    }
}

impl Persistent for Probe {
    type Durable = Probe;
}

impl Node for Probe {
    type Message = Probe;

    fn accepts_call(&self, _: &str) -> bool {
        in_system(true)
    }

    fn call(&mut self, _: Request, cx: &mut Context<'_, Self>) -> Result<(), AdapterError> {
        cx.disk().write(());
        cx.send(NodeId(1), in_system(Probe));
        Ok(())
    }

    fn receive(&mut self, _: NodeId, _: Probe, _: &mut Context<'_, Self>) {
        in_system(());
    }

    fn timeout(&mut self, _: &mut Context<'_, Self>) {
        in_system(());
    }

    fn crash(self, _: Unsynced, _: &mut Context<'_, Self>) {
        in_system(());
    }

    fn check(&mut self) -> Result<(), CheckError> {
        in_system(Ok(()))
    }

    fn describe(_: &Probe) -> Value {
        in_system(Value::Bool(true))
    }
}

#[test]
fn the_cluster_calls_an_adapter_as_the_system() {
    let _scope = Owner::Modelfuzz.enter();
    let mut cluster = Cluster::new(2, Rc::new(Probe::start), Default::default())
        .unwrap()
        .with_operations(Operations::new([Operation::write()]).unwrap());
    cluster.reset(&mut Vec::new());
    cluster.watch_messages(true);

    for choice in [
        "call n1 0 x2",
        "duplicate n1->n2",
        "deliver n1->n2",
        "drop n1->n2",
        "timeout n2",
        "crash n1 keep",
        "restart n1",
    ] {
        let applied = cluster.apply(choice.parse().unwrap(), &mut Trace::new());
        assert_ne!(applied, Applied::Skipped, "{choice}");
        cluster.check().unwrap();
    }
}
