//! Tests which calls make a node report its state.

use std::rc::Rc;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::operation::{AdapterError, Operation, Operations, Request};
use modelfuzz_core::schedule::text::TextFormat;
use modelfuzz_core::system::System;
use modelfuzz_core::trace::{Event, Trace, Value};
use modelfuzz_simulator::{Cluster, Context, Node};

struct Counter(i64);

impl Node for Counter {
    type Message = ();

    fn receive(&mut self, _: NodeId, _: (), _: &mut Context<'_, Self>) {}

    fn call(&mut self, request: Request, cx: &mut Context<'_, Self>) -> Result<(), AdapterError> {
        match request.name() {
            "add" => self.0 += 1,
            "send" => cx.send(cx.id(), ()),
            "emit" => cx.emit(Event::new("Step")),
            _ => {}
        }

        cx.succeed(request.number(), ());
        Ok(())
    }

    fn state(&self) -> impl serde_core::Serialize {
        Value::record([("count", Value::Int(self.0))])
    }
}

#[test]
fn a_call_is_reported_unless_it_only_replies() {
    let calls = [("add", 1), ("send", 1), ("emit", 1), ("look", 0)];
    let operations = Operations::new(calls.map(|(name, _)| Operation::new(name))).unwrap();
    let format = TextFormat::from(operations.clone());

    let cluster = Cluster::new(1, Rc::new(|_| Counter(0)), Default::default()).unwrap();
    let mut cluster = cluster.with_operations(operations);
    cluster.reset(&mut Trace::new());

    for (name, expected) in calls {
        let mut trace = Trace::new();
        let schedule = format.parse(&format!("call n1 {name}")).unwrap();
        cluster.apply(schedule.0[0], &mut trace);

        let reports = trace.iter().filter(|event| event.report.is_some());
        assert_eq!(reports.count(), expected, "{name}: {trace:?}");
    }
}
