//! A complete target in one file: a lock server, its spec, and an injected bug that violates the
//! spec.

#![allow(clippy::unwrap_used, reason = "a test panics when it fails")]

use modelfuzz_adapter::cluster::{Boot, Cluster, Context, Durable, Node, System};
use modelfuzz_adapter::node::NodeId;
use modelfuzz_adapter::schedule::Rng;
use modelfuzz_adapter::trace::{Event, Value};
use modelfuzz_adapter::{Options, SpecFiles, Target, TargetError};
use modelfuzz_engine::execution::Execution;
use modelfuzz_engine::oracle::Failure;
use modelfuzz_engine::scheduler::{Random, Scheduler};

const SPEC: &str = r"
---------------------------- MODULE Lock ----------------------------
EXTENDS Naturals, FiniteSets
CONSTANTS Node, Nil
VARIABLES holder, \* the node to which the server gave the lock, or Nil
          holds   \* the nodes that use the lock

Init == holder = Nil /\ holds = {}

Grant(i) == holder = Nil /\ holder' = i /\ UNCHANGED holds
Hold(i)  == holder = i /\ holds' = holds \cup {i} /\ UNCHANGED holder
Release(i) == i \in holds /\ holds' = holds \ {i} /\ UNCHANGED holder
Free(i)  == holder = i /\ i \notin holds /\ holder' = Nil /\ UNCHANGED holds
Crash(i) == holds' = holds \ {i} /\ UNCHANGED holder

\* The server restarts. Its disk may or may not contain the last decision.
Recover(h) ==
  \/ h = holder /\ UNCHANGED <<holder, holds>>
  \/ h # Nil /\ Grant(h)
  \/ h = Nil /\ \E i \in Node : Free(i)

Next ==
  \/ \E i \in Node : Grant(i) \/ Hold(i) \/ Release(i) \/ Free(i) \/ Crash(i)
  \/ \E h \in Node \cup {Nil} : Recover(h)

Exclusive == Cardinality(holds) <= 1
=====================================================================
";

const CONFIG: &str = "
CONSTANTS Node = {n1, n2, n3} Nil = Nil
INIT Init
NEXT Next
INVARIANT Exclusive
";

#[derive(Clone)]
enum Message {
    Acquire,
    Grant(u64),
    Release(u64),
}

/// The contents of a disk.
#[derive(Clone, Default)]
struct Stored {
    /// The node that has the lock. Only the server stores it.
    holder: Option<NodeId>,
    /// The number of the latest grant.
    grant: u64,
}

impl Durable for Stored {
    type Write = Stored;

    fn apply(&mut self, write: &Stored) {
        *self = write.clone();
    }
}

/// Node 1 is the server. The other nodes are clients, which want the lock.
struct LockNode {
    id: NodeId,
    stored: Stored,
    holding: bool,
    /// An injected bug: the server writes nothing to its disk.
    forgetful: bool,
    /// The decision of the server that is not on its disk yet.
    decision: Option<Event>,
}

const SERVER: NodeId = NodeId(0);

impl Node for LockNode {
    type Message = Message;
    type Durable = Stored;
    type Options = bool;

    fn start(id: NodeId, _: u8, forgetful: &bool, boot: Boot, cx: &mut Context<'_, Self>) -> Self {
        let stored = cx.disk.contents().clone();
        if boot == Boot::Again && id == SERVER {
            let holder = stored.holder.map_or(Value::constant("Nil"), Value::Node);
            cx.emit(Event::new("Recover").with("h", holder));
        }

        LockNode {
            id,
            stored,
            holding: false,
            forgetful: *forgetful,
            decision: None,
        }
    }

    fn receive(&mut self, from: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        match message {
            Message::Acquire if self.stored.holder.is_none() => {
                self.decide(
                    "Grant",
                    from,
                    Stored {
                        holder: Some(from),
                        grant: self.stored.grant + 1,
                    },
                    cx,
                );
                cx.send_after_sync(from, Message::Grant(self.stored.grant));
            }
            Message::Release(grant)
                if self.stored.holder == Some(from) && grant == self.stored.grant =>
            {
                self.decide(
                    "Free",
                    from,
                    Stored {
                        holder: None,
                        grant,
                    },
                    cx,
                );
            }
            Message::Grant(grant) if grant > self.stored.grant => {
                self.stored.grant = grant;
                cx.disk.write(self.stored.clone());
                self.holding = true;
                cx.emit(Event::new("Hold").with("i", Value::Node(self.id)));
            }
            _ => {}
        }
    }

    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        if self.id == SERVER {
            return;
        }

        if self.holding {
            self.holding = false;
            cx.emit(Event::new("Release").with("i", Value::Node(self.id)));
            cx.send(SERVER, Message::Release(self.stored.grant));
        } else {
            cx.send(SERVER, Message::Acquire);
        }
    }

    fn synced(&mut self, cx: &mut Context<'_, Self>) {
        if let Some(event) = self.decision.take() {
            cx.emit(event);
        }
    }

    fn describe(message: &Message) -> Value {
        match message {
            Message::Acquire => Value::str("acquire"),
            Message::Grant(grant) => Value::Seq(vec![Value::str("grant"), Value::uint(*grant)]),
            Message::Release(grant) => Value::Seq(vec![Value::str("release"), Value::uint(*grant)]),
        }
    }

    fn accepts_write(&self) -> bool {
        false
    }

    fn write(&mut self, _: u64, _: &mut Context<'_, Self>) {}
}

impl LockNode {
    /// Gives the lock to a client or takes it back. The event is emitted when the decision is on
    /// disk.
    fn decide(
        &mut self,
        name: &'static str,
        node: NodeId,
        stored: Stored,
        cx: &mut Context<'_, Self>,
    ) {
        let event = Event::new(name).with("i", Value::Node(node));
        self.stored = stored;
        if self.forgetful {
            cx.emit(event);
            return;
        }

        cx.disk.write(self.stored.clone());
        self.decision = Some(event);
    }
}

struct Lock;

impl Target for Lock {
    fn name(&self) -> &'static str {
        "lock"
    }

    fn injected_bugs(&self) -> &'static [(&'static str, &'static str)] {
        &[("forgetful", "the server writes nothing to its disk")]
    }

    fn spec(&self, options: &Options) -> Result<SpecFiles, TargetError> {
        SpecFiles::new([("Lock.tla", SPEC)], "Lock.tla", ("Lock.cfg", CONFIG))
            .with_nodes("Node", options.nodes)
    }

    fn ignored_events(&self) -> &'static [&'static str] {
        &["DropMessage", "DuplicateMessage"]
    }

    fn system(&self, options: &Options) -> Result<Box<dyn System>, TargetError> {
        Ok(Box::new(Cluster::<LockNode>::new(
            options.nodes,
            options.injected_bug.is_some(),
        )?))
    }
}

/// Runs random schedules until one fails.
fn search(options: &Options, schedules: u64) -> Option<Failure> {
    let mut execution = Execution::new(&Lock, options).unwrap();
    let mut scheduler = Random::with_macros(10);

    (0..schedules).find_map(|seed| {
        let schedule = scheduler.schedule(&mut Rng::new(seed), options.choices);
        execution.run(&schedule, &mut ()).err()
    })
}

#[test]
fn the_lock_server_follows_its_spec() {
    assert_eq!(search(&Lock.defaults(), 3_000), None);
}

#[test]
fn the_injected_bug_is_found() {
    let options = Options {
        injected_bug: Some("forgetful".to_owned()),
        ..Lock.defaults()
    };

    let failure = search(&options, 3_000).unwrap();
    assert_eq!(
        failure.class.to_string(),
        "conformance: Recover needs i \\notin holds"
    );
}
