//! A target whose executions contain everything that a diagram can show. Nodes call each other, and
//! the spec allows each node to hear two calls.

use std::rc::Rc;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::operation::{AdapterError, Operation, Operations, Request};
use modelfuzz_core::system::System;
use modelfuzz_core::trace::{Event, Value};
use modelfuzz_core::{Description, Liveness, Options, Profile, SpecFiles, Target, TargetError};
use modelfuzz_simulator::{Cluster, Context, Durable, Node, Persistent};

const SPEC: &str = "---- MODULE Echo ----
EXTENDS Naturals
CONSTANT Node
VARIABLES heard, last
Init == heard = [i \\in Node |-> 0] /\\ last = {}
Call(i) == UNCHANGED <<heard, last>>
Hear(i, j) == heard[i] < 2 /\\ heard' = [heard EXCEPT ![i] = @ + 1] /\\ last' = {i, j}
Crash(i) == heard' = [heard EXCEPT ![i] = 0] /\\ UNCHANGED last
Next == \\E i, j \\in Node : Call(i) \\/ Hear(i, j) \\/ Crash(i)
Few == \\A i \\in Node : heard[i] < 2
====
";

const CONFIG: &str = "CONSTANT Node = {n1, n2, n3}\nINIT Init\nNEXT Next\n";

/// The text of every call. It contains HTML, which the report must escape.
const CALL: &str = "</svg><script>alert('&\"')</script>";

pub struct Echo;

impl Target for Echo {
    fn name(&self) -> &'static str {
        "echo"
    }

    fn description(&self) -> Description {
        let mut defaults = Options::default();
        defaults.max_choices = 1000;

        Description {
            defaults,
            ..Description::default()
        }
    }

    fn profile(&self, _: &Options) -> Result<Profile, TargetError> {
        Ok(Profile {
            ignored_events: vec!["Start", "DropMessage", "DuplicateMessage"],
            operations: Operations::new([Operation::write()])?,
            // No call ever returns.
            liveness: Liveness {
                calls: Some(Vec::new()),
                ..Liveness::default()
            },
            ..Profile::default()
        })
    }

    fn spec(&self, options: &Options) -> Result<SpecFiles, TargetError> {
        let invariant = options
            .extra
            .get("invariant")
            .map_or_else(String::new, |name| format!("INVARIANT {name}\n"));
        let config = format!("{CONFIG}{invariant}");
        let files = vec![
            ("Echo.tla".to_owned(), SPEC.to_owned()),
            ("Echo.cfg".to_owned(), config),
        ];
        Ok(SpecFiles::from_files(files, "Echo.tla", "Echo.cfg"))
    }

    fn system(&self, options: &Options) -> Result<Box<dyn System>, TargetError> {
        let cluster = Cluster::new(options.nodes, Rc::new(Caller::start), Default::default())?;
        Ok(Box::new(
            cluster.with_operations(self.profile(options)?.operations),
        ))
    }
}

struct Caller {
    id: NodeId,
    nodes: u8,
}

#[derive(Default)]
struct Nothing;

impl Durable for Nothing {
    type Write = ();

    fn apply(&mut self, (): &()) {}
}

impl Caller {
    fn start(cx: &mut Context<'_, Self>) -> Caller {
        let caller = Caller {
            id: cx.id(),
            nodes: cx.nodes(),
        };
        cx.emit(caller.event("Start"));
        caller
    }

    fn event(&self, name: &'static str) -> Event {
        Event::new(name).with("i", Value::Node(self.id))
    }

    fn others(&self) -> impl Iterator<Item = NodeId> + use<> {
        let id = self.id;
        (0..self.nodes)
            .map(NodeId)
            .filter(move |other| *other != id)
    }
}

impl Persistent for Caller {
    type Durable = Nothing;
}

impl Node for Caller {
    type Message = ();

    fn receive(&mut self, from: NodeId, (): (), cx: &mut Context<'_, Self>) {
        cx.emit(
            self.event("Hear")
                .with("j", Value::Node(from))
                .with("m", Self::describe(&())),
        );
    }

    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        cx.emit(self.event("Call"));
        for other in self.others() {
            cx.send(other, ());
        }
    }

    fn accepts_call(&self, _: &str) -> bool {
        true
    }

    fn call(&mut self, _: Request, cx: &mut Context<'_, Self>) -> Result<(), AdapterError> {
        cx.emit(self.event("Call"));
        cx.disk().write(());
        for other in self.others() {
            cx.send_after_sync(other, ());
        }
        Ok(())
    }

    fn describe((): &()) -> Value {
        Value::str(CALL)
    }
}
