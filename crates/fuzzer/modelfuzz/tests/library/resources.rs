//! Tests with nodes that own a resource, such as a database directory.

use std::cell::RefCell;
use std::collections::BTreeSet;

use modelfuzz::{AdapterError, Context, Node, NodeId, Operation, Request, Simulation, Value};

thread_local! {
    static LOCKED: RefCell<BTreeSet<NodeId>> = RefCell::default();
}

/// A node that holds a lock for its lifetime. After the bug in `write`, its destructor also panics.
struct Owner {
    id: NodeId,
    is_broken: bool,
}

impl Owner {
    fn start(cx: &mut Context<'_, Self>) -> Self {
        let id = cx.id();
        let is_free = LOCKED.with_borrow_mut(|locked| locked.insert(id));
        assert!(is_free, "two clusters exist at the same time");

        let is_broken = false;
        Owner { id, is_broken }
    }
}

impl Node for Owner {
    type Message = ();

    fn call(&mut self, write: Request, cx: &mut Context<'_, Self>) -> Result<(), AdapterError> {
        let value: u64 = write.argument("value")?;
        self.is_broken = true;
        assert!(value < 30, "the real bug");
        self.is_broken = false;
        cx.succeed(write.number(), ());

        for peer in cx.peers() {
            cx.send(peer, ());
        }
        Ok(())
    }

    fn receive(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn describe((): &()) -> Value {
        Value::str("hello")
    }
}

impl Drop for Owner {
    fn drop(&mut self) {
        LOCKED.with_borrow_mut(|locked| locked.remove(&self.id));
        assert!(!self.is_broken, "a mutex is poisoned");
    }
}

#[test]
fn only_one_cluster_exists_at_a_time() {
    let simulation = Simulation::new("owner", Owner::start)
        .operation(Operation::write())
        .waive("activity", "The nodes are independent.")
        .reuse_thread()
        .max_choices(3);
    modelfuzz::test(&simulation).runs(20).run();
}

#[test]
fn a_panic_in_a_destructor_does_not_hide_the_bug() {
    let simulation = Simulation::new("owner", Owner::start).operation(Operation::write());
    modelfuzz::test(&simulation).expect_failure("the real bug");
    modelfuzz::test(&simulation.reuse_thread()).expect_failure("the real bug");
}
