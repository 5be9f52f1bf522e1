//! Single-decree Paxos in which every node is a proposer and an acceptor, for Paxos.tla.

use std::collections::BTreeMap;

use modelfuzz::{Context, Node, NodeId, Persistent, Simulation, Value};
use serde::Serialize;

use crate::Bug;

pub const BUGS: &[Bug] = &["ignores_votes", "breaks_promise", "forgets_vote"];

const MAX_BALLOT: i64 = 11;

#[derive(Clone, Copy, Debug, Serialize)]
#[serde(tag = "type")] // glue
pub enum Message {
    #[serde(rename = "1a")] // glue
    Prepare { bal: i64 },
    #[serde(rename = "1b")] // glue
    Promise {
        acc: NodeId,
        bal: i64,
        mbal: i64,
        mval: Option<u8>,
    },
    #[serde(rename = "2a")] // glue
    Accept { bal: i64, val: u8 },
    #[serde(rename = "2b")] // glue
    Accepted { acc: NodeId, bal: i64, val: u8 },
}

#[derive(Clone, Copy, Serialize)] // glue
pub struct Acceptor {
    #[serde(rename = "maxBal")] // glue
    promised: i64,
    #[serde(rename = "maxVBal")] // glue
    voted_in: i64,
    #[serde(rename = "maxVal")] // glue
    vote: Option<u8>,
}

pub struct Paxos {
    nodes: u8,
    acceptor: Acceptor,
    /// The ballot for which this node is collecting promises.
    ballot: Option<i64>,
    promises: BTreeMap<NodeId, (i64, Option<u8>)>,
    bug: Bug,
}

impl Paxos {
    fn start(bug: &Bug, cx: &mut Context<'_, Self>) -> Self {
        let mut acceptor = cx.disk().contents().unwrap_or(Acceptor {
            promised: -1,
            voted_in: -1,
            vote: None,
        });
        if *bug == "forgets_vote" {
            (acceptor.voted_in, acceptor.vote) = (-1, None);
        }

        Paxos {
            nodes: cx.nodes(),
            acceptor,
            ballot: None,
            promises: BTreeMap::new(),
            bug,
        }
    }

    fn send(&mut self, to: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        if to == cx.id() {
            self.receive(to, message, cx);
        } else {
            cx.send_after_sync(to, message);
        }
    }

    fn broadcast(&mut self, message: Message, cx: &mut Context<'_, Self>) {
        // Storing its own promise first keeps a node from reusing a ballot after a crash.
        for node in [cx.id()].into_iter().chain(cx.peers()) {
            self.send(node, message, cx);
        }
    }
}

impl Persistent for Paxos {
    type Durable = Option<Acceptor>;
}

impl Node for Paxos {
    type Message = Message;

    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        let mut own = (cx.id().0.into()..=MAX_BALLOT).step_by(self.nodes.into());
        if let Some(bal) = own.find(|ballot| *ballot > self.acceptor.promised) {
            self.ballot = Some(bal);
            self.promises.clear();
            self.broadcast(Message::Prepare { bal }, cx);
        }
    }

    fn receive(&mut self, from: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        let acc = cx.id();
        match message {
            Message::Prepare { bal } if bal > self.acceptor.promised => {
                self.acceptor.promised = bal;
                cx.disk().write(self.acceptor);

                let (mbal, mval) = (self.acceptor.voted_in, self.acceptor.vote);
                self.send(
                    from,
                    Message::Promise {
                        acc,
                        bal,
                        mbal,
                        mval,
                    },
                    cx,
                );
            }
            Message::Promise {
                bal, mbal, mval, ..
            } if self.ballot == Some(bal) => {
                self.promises.insert(from, (mbal, mval));
                if 2 * self.promises.len() > self.nodes.into() {
                    let latest = self.promises.values().max().and_then(|(_, vote)| *vote);
                    let val = latest
                        .filter(|_| self.bug != "ignores_votes")
                        .unwrap_or(acc.0);
                    self.ballot = None;
                    self.broadcast(Message::Accept { bal, val }, cx);
                }
            }
            Message::Accept { bal, val }
                if bal >= self.acceptor.promised || self.bug == "breaks_promise" =>
            {
                self.acceptor = Acceptor {
                    promised: bal,
                    voted_in: bal,
                    vote: Some(val),
                };
                cx.disk().write(self.acceptor);
                self.send(from, Message::Accepted { acc, bal, val }, cx);
            }
            _ => {}
        }
    }

    fn describe(message: &Message) -> Value {
        Value::from_serde(message)
    }

    // The rest of this block is glue.
    fn state(&self) -> impl Serialize {
        self.acceptor
    }
}

pub fn simulation(bug: Bug) -> Simulation<Paxos> {
    Simulation::new("paxos", move |cx| Paxos::start(&bug, cx))
        .message_variable("msgs") // glue
        .buffered_messages(&["1b"]) // glue
        .unsent_messages(&["1b", "2b"]) // glue
        .waive("conformance/handled/2b", "the spec has no learners") // glue
}
