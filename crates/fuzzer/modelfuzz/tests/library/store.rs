//! A complete target without a protocol spec: a key-value store, its operations, and an API spec
//! that checks their results.

use std::collections::BTreeMap;
use std::time::Duration;

use modelfuzz::{
    AdapterError, ApiSpec, Context, Domain, Links, Node, NodeId, Operation, Persistent, Request,
    Simulation, Value,
};
use serde::Serialize;

const PRIMARY: NodeId = NodeId(0);

#[derive(Clone, Debug, Serialize)]
enum Command {
    Put { key: String, value: u64 },
    Get { key: String },
}

#[derive(Clone, Debug, Serialize)]
enum Message {
    /// Forwards a call to the primary.
    Forward { call: u64, command: Command },
    /// Returns the result to the node that received the call.
    Answer { call: u64, result: Option<u64> },
}

/// An injected bug.
#[derive(Clone, Copy, Default, PartialEq)]
enum Bug {
    #[default]
    None,
    /// The primary answers before a write is on its disk.
    AnswersEarly,
    /// A node reports a timeout as a definite failure.
    TimeoutFails,
}

/// The primary holds the data, and the other nodes forward their clients' calls to it.
struct Store {
    data: BTreeMap<String, u64>,
    bug: Bug,
    /// The call that is waiting for a sync, and the node that received it.
    waiting: Option<(NodeId, u64)>,
}

impl Store {
    fn start(bug: &Bug, cx: &mut Context<'_, Self>) -> Self {
        let mut data = BTreeMap::new();
        data.extend(cx.disk().contents().clone());

        Store {
            data,
            bug: *bug,
            waiting: None,
        }
    }

    fn execute(&mut self, from: NodeId, call: u64, command: Command, cx: &mut Context<'_, Self>) {
        match command {
            Command::Get { key } => answer(from, call, self.data.get(&key).copied(), cx),
            Command::Put { key, value } => {
                self.data.insert(key.clone(), value);
                cx.disk().write((key, value));

                if self.bug == Bug::AnswersEarly {
                    answer(from, call, None, cx);
                } else {
                    self.waiting = Some((from, call));
                }
            }
        }
    }

    fn time_out(&self, call: u64, cx: &mut Context<'_, Self>) {
        // If the call has already succeeded, its client ignores this outcome.
        if self.bug == Bug::TimeoutFails {
            cx.fail(call, "timeout");
        } else {
            cx.give_up(call, "timeout");
        }
    }
}

fn answer(to: NodeId, call: u64, result: Option<u64>, cx: &mut Context<'_, Store>) {
    if to == PRIMARY {
        cx.succeed(call, result);
    } else {
        cx.send(to, Message::Answer { call, result });
    }
}

impl Persistent for Store {
    type Durable = Vec<(String, u64)>;
}

impl Node for Store {
    type Message = Message;

    const LINKS: Links = Links::Connections;

    fn call(&mut self, request: Request, cx: &mut Context<'_, Self>) -> Result<(), AdapterError> {
        let call = request.number();
        let key = request.argument("key")?;
        let command = match request.name() {
            "get" => Command::Get { key },
            "put" => Command::Put {
                key,
                value: request.argument("value")?,
            },
            _ => return Err(request.unhandled()),
        };

        if cx.id() == PRIMARY {
            self.execute(PRIMARY, call, command, cx);
        } else {
            cx.send(PRIMARY, Message::Forward { call, command });
            cx.set_timer(Duration::from_secs(1), move |node, cx| {
                node.time_out(call, cx)
            });
        }
        Ok(())
    }

    fn receive(&mut self, from: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        match message {
            Message::Forward { call, command } => self.execute(from, call, command, cx),
            Message::Answer { call, result } => cx.succeed(call, result),
        }
    }

    fn synced(&mut self, cx: &mut Context<'_, Self>) {
        if let Some((from, call)) = self.waiting.take() {
            answer(from, call, None, cx);
        }
    }

    fn describe(message: &Message) -> Value {
        Value::from_serde(message)
    }
}

fn without_api(bug: Bug) -> Simulation<Store> {
    let put = Operation::new("put")
        .with("key", Domain::keys(2))
        .with("value", Domain::Fresh);
    let get = Operation::new("get").with("key", Domain::keys(2));

    Simulation::new("store", move |cx| Store::start(&bug, cx))
        .operation(put)
        .operation(get)
}

fn simulation(bug: Bug) -> Simulation<Store> {
    without_api(bug)
        .api(ApiSpec::built_in("KeyValue"))
        .max_choices(60)
}

#[test]
fn the_store_is_linearizable() {
    modelfuzz::test(&simulation(Bug::None)).runs(300).run();
}

#[test]
fn a_lost_write_is_found() {
    modelfuzz::test(&simulation(Bug::AnswersEarly)).expect_failure("linearizability: ");
}

/// The same guarantees as `KeyValue`, as a user would write them.
const API: &str = r#"
---- MODULE Store ----
CONSTANT Nil
VARIABLES store, result

Init == store = [key \in {"key1", "key2"} |-> Nil] /\ result = Nil

Put(key, value) == store' = [store EXCEPT ![key] = value]
Get(key) == result' = store[key] /\ UNCHANGED store
====
"#;

#[test]
fn a_custom_spec_checks_the_results() {
    let with_spec = |bug| {
        without_api(bug)
            .api(ApiSpec::module("Store.tla", API))
            .max_choices(60)
    };

    modelfuzz::test(&with_spec(Bug::None)).runs(100).run();
    modelfuzz::test(&with_spec(Bug::TimeoutFails)).expect_failure("linearizability: ");
}
