//! A complete target in one file: a lock server, its spec, and an injected bug that violates the
//! spec.

use modelfuzz::{Context, Durable, Event, Node, NodeId, Persistent, Simulation, SpecFiles, Value};
use serde::Serialize;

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

/// The spec steps that nodes emit.
#[derive(Serialize)]
enum LockEvent {
    Grant { i: NodeId },
    Hold { i: NodeId },
    Release { i: NodeId },
    Free { i: NodeId },
    Recover { h: Option<NodeId> },
}

#[derive(Clone, Debug, Serialize)]
enum Message {
    Acquire,
    Grant(u64),
    Release(u64),
}

/// The contents of a disk.
#[derive(Clone, Default)]
struct Stored {
    /// The node that holds the lock. Only the server stores it.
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
    /// The server's decision, while it is not yet durable.
    decision: Option<Event>,
}

const SERVER: NodeId = NodeId(0);

impl Persistent for LockNode {
    type Durable = Stored;
}

impl Node for LockNode {
    type Message = Message;

    fn receive(&mut self, from: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        match message {
            Message::Acquire if self.stored.holder.is_none() => {
                self.decide(
                    LockEvent::Grant { i: from },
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
                    LockEvent::Free { i: from },
                    Stored {
                        holder: None,
                        grant,
                    },
                    cx,
                );
            }
            Message::Grant(grant) if grant > self.stored.grant => {
                self.stored.grant = grant;
                cx.disk().write(self.stored.clone());
                self.holding = true;
                cx.emit(Event::from_serde(&LockEvent::Hold { i: self.id }));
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
            cx.emit(Event::from_serde(&LockEvent::Release { i: self.id }));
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
        Value::from_serde(message)
    }
}

impl LockNode {
    fn start(forgetful: &bool, cx: &mut Context<'_, Self>) -> Self {
        let id = cx.id();
        let stored = cx.disk().contents().clone();
        if cx.is_restarting() && id == SERVER {
            cx.emit(Event::from_serde(&LockEvent::Recover { h: stored.holder }));
        }

        LockNode {
            id,
            stored,
            holding: false,
            forgetful: *forgetful,
            decision: None,
        }
    }

    /// Grants or reclaims the lock. The event is emitted once the decision is on disk.
    fn decide(&mut self, step: LockEvent, stored: Stored, cx: &mut Context<'_, Self>) {
        let event = Event::from_serde(&step);
        self.stored = stored;
        if self.forgetful {
            cx.emit(event);
            return;
        }

        cx.disk().write(self.stored.clone());
        self.decision = Some(event);
    }
}

fn simulation(forgetful: bool) -> Simulation<LockNode> {
    Simulation::new("lock", move |cx| LockNode::start(&forgetful, cx)).spec_from_options(
        |options| {
            SpecFiles::new([("Lock.tla", SPEC)], "Lock.tla", ("Lock.cfg", CONFIG))
                .with_nodes("Node", options.nodes)
        },
    )
}

#[test]
fn the_lock_server_follows_its_spec() {
    modelfuzz::test(&simulation(false)).runs(100).run();
}

#[test]
fn the_injected_bug_is_found() {
    modelfuzz::test(&simulation(true)).expect_failure("conformance: ");
}
