//! Finds a linearizability violation in a register with asynchronous replication, using the
//! built-in `Register` spec.
//!
//! `cargo run -p modelfuzz --example stale_read` fails on purpose. It prints the minimised schedule
//! and saves it in `target/stale_read`.

use modelfuzz::{
    AdapterError, ApiSpec, Context, Node, NodeId, Operation, Persistent, Request, Simulation,
};

const PRIMARY: NodeId = NodeId(0);

#[derive(Clone, Copy, PartialEq)]
enum ReadFrom {
    Primary,
    AnyReplica,
}

struct Replica {
    id: NodeId,
    read_from: ReadFrom,
}

impl Replica {
    fn start(&read_from: &ReadFrom, cx: &mut Context<'_, Self>) -> Self {
        Replica {
            id: cx.id(),
            read_from,
        }
    }
}

impl Persistent for Replica {
    type Durable = Option<u64>;
}

impl Node for Replica {
    type Message = u64;

    fn accepts_call(&self, operation: &str) -> bool {
        self.id == PRIMARY || (operation == "read" && self.read_from == ReadFrom::AnyReplica)
    }

    fn call(&mut self, request: Request, cx: &mut Context<'_, Self>) -> Result<(), AdapterError> {
        match request.name() {
            "read" => {
                let value = *cx.disk().contents();
                cx.succeed(request.number(), value);
            }
            "write" => {
                let value = request.argument("value")?;
                cx.disk().write(value);
                cx.disk().sync();

                // The primary acknowledges the write without waiting for its backups.
                for backup in cx.peers() {
                    cx.send(backup, value);
                }
                cx.succeed(request.number(), ());
            }
            _ => return Err(request.unhandled()),
        }
        Ok(())
    }

    fn receive(&mut self, _: NodeId, value: u64, cx: &mut Context<'_, Self>) {
        cx.disk().write(value);
    }
}

fn simulation(read_from: ReadFrom) -> Simulation<Replica> {
    Simulation::new("stale_read", move |cx| Replica::start(&read_from, cx))
        .operation(Operation::write())
        .operation(Operation::read())
        .api(ApiSpec::built_in("Register"))
        .max_choices(40)
}

fn main() {
    modelfuzz::test(&simulation(ReadFrom::Primary)).run();
    modelfuzz::test(&simulation(ReadFrom::AnyReplica))
        .failures("target/stale_read")
        .run();
}

#[test]
fn reads_from_the_primary_are_linearizable() {
    let simulation = simulation(ReadFrom::Primary);
    modelfuzz::test(&simulation).runs(100).run();
}

#[test]
fn reads_from_a_backup_can_be_stale() {
    modelfuzz::test(&simulation(ReadFrom::AnyReplica)).expect_failure("linearizability");
}
