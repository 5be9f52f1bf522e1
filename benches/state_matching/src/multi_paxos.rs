//! Multi-Paxos for a register, checked against the PlusCal spec `MultiPaxos-SMR`.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use modelfuzz::{ChoiceKind, Context, Node, NodeId, Simulation, Value};
use serde::Serialize;

use crate::Bug;

pub const BUGS: &[Bug] = &[
    "promises-stale-ballot",
    "accepts-stale-ballot",
    "ignores-votes",
    "commits-alone",
    "commits-any-slot",
    "omits-accept-reply",
];

type Command = &'static str;

/// The spec has one slot for each command.
const COMMANDS: [Command; 3] = ["w1", "w2", "r1"];
const NIL: Command = "nil";
const MAJORITY: usize = 2;

thread_local! {
    /// The commands that the clients keep sending to every leader until they get an answer.
    static PENDING: RefCell<Vec<Command>> = const { RefCell::new(Vec::new()) };
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
enum Status {
    Empty,
    Preparing,
    Accepting,
    Committed,
}

#[derive(Clone, Copy, Debug, Serialize)]
pub struct Vote {
    bal: u64,
    cmd: Command,
}

#[derive(Clone, Copy, Serialize)]
struct Instance {
    status: Status,
    cmd: Command,
    voted: Vote,
}

/// Slots are numbered from 1.
#[derive(Clone, Debug, Serialize)]
#[serde(tag = "type")]
pub enum Message {
    Prepare {
        src: NodeId,
        bal: u64,
    },
    PrepareReply {
        src: NodeId,
        bal: u64,
        votes: [Vote; 3],
    },
    Accept {
        src: NodeId,
        bal: u64,
        slot: usize,
        cmd: Command,
    },
    AcceptReply {
        src: NodeId,
        bal: u64,
        slot: usize,
    },
    CommitNotice {
        upto: usize,
    },
}

pub struct Replica {
    bug: Bug,
    leader: Option<NodeId>,
    value: Command,
    committed: usize,
    prepared: u64,
    promised: u64,
    instances: [Instance; 3],
    promises: BTreeMap<NodeId, [Vote; 3]>,
    accepted: [BTreeSet<NodeId>; 3],
}

impl Replica {
    fn start(bug: &Bug, _: &mut Context<'_, Self>) -> Self {
        PENDING.set(COMMANDS.to_vec());

        let empty = Instance {
            status: Status::Empty,
            cmd: NIL,
            voted: Vote { bal: 0, cmd: NIL },
        };
        Replica {
            bug,
            leader: None,
            value: NIL,
            committed: 0,
            prepared: 0,
            promised: 0,
            instances: [empty; 3],
            promises: BTreeMap::new(),
            accepted: Default::default(),
        }
    }

    fn broadcast(&mut self, message: Message, cx: &mut Context<'_, Self>) {
        for peer in cx.peers() {
            cx.send(peer, message.clone());
        }
        self.receive(cx.id(), message, cx);
    }

    fn reply(&mut self, to: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        if to == cx.id() {
            self.receive(to, message, cx);
        } else {
            cx.send(to, message);
        }
    }

    fn promise(&mut self, leader: NodeId, bal: u64, cx: &mut Context<'_, Self>) {
        (self.leader, self.promised) = (Some(leader), bal);
        for instance in &mut self.instances {
            if instance.status == Status::Accepting {
                instance.status = Status::Preparing;
            }
        }

        let (src, votes) = (cx.id(), self.instances.map(|instance| instance.voted));
        self.reply(leader, Message::PrepareReply { src, bal, votes }, cx);
    }

    /// Proposes the latest vote of each slot again.
    fn recover(&mut self, cx: &mut Context<'_, Self>) {
        self.prepared = self.promised;
        if self.bug == "ignores-votes" {
            self.promises.retain(|node, _| *node == cx.id());
        }

        for index in 0..COMMANDS.len() {
            let votes = self.promises.values().map(|votes| votes[index]);
            let cmd = votes
                .max_by_key(|vote| vote.bal)
                .map_or(NIL, |vote| vote.cmd);

            self.instances[index].cmd = cmd;
            if cmd != NIL && self.instances[index].status != Status::Committed {
                self.propose(index + 1, cmd, cx);
            }
        }
    }

    fn propose(&mut self, slot: usize, cmd: Command, cx: &mut Context<'_, Self>) {
        let (src, bal) = (cx.id(), self.prepared);
        self.broadcast(
            Message::Accept {
                src,
                bal,
                slot,
                cmd,
            },
            cx,
        );
    }

    /// Commits the next slot and returns its command, if it has one.
    fn commit(&mut self) -> Option<Command> {
        let instance = self.instances.get_mut(self.committed);
        let instance = instance.filter(|instance| instance.status == Status::Accepting)?;

        instance.status = Status::Committed;
        self.committed += 1;
        if instance.cmd.starts_with('w') {
            self.value = instance.cmd;
        }
        Some(instance.cmd)
    }

    fn commit_accepted(&mut self, cx: &mut Context<'_, Self>) {
        let quorum = if self.bug == "commits-alone" {
            1
        } else {
            MAJORITY
        };
        while self
            .accepted
            .get(self.committed)
            .is_some_and(|nodes| nodes.len() >= quorum)
            && let Some(command) = self.commit()
        {
            PENDING.with_borrow_mut(|pending| pending.retain(|other| *other != command));
            self.broadcast(
                Message::CommitNotice {
                    upto: self.committed,
                },
                cx,
            );
        }
    }
}

impl Node for Replica {
    type Message = Message;

    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        let src = cx.id();
        if self.leader != Some(src) {
            (self.prepared, self.promises, self.accepted) = Default::default();
            let bal = (self.promised / 3 + 1) * 3 + u64::from(src.0);
            return self.broadcast(Message::Prepare { src, bal }, cx);
        }

        let is_new = |cmd: &Command| self.instances.iter().all(|instance| instance.cmd != *cmd);
        if self.prepared == self.promised
            && let Some(cmd) = PENDING.with_borrow(|pending| pending.iter().copied().find(is_new))
            && let Some(index) = self
                .instances
                .iter()
                .position(|it| it.status == Status::Empty)
        {
            self.propose(index + 1, cmd, cx);
        }
    }

    fn receive(&mut self, _: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        let leads = self.leader == Some(cx.id());
        match message {
            Message::Prepare { src, bal }
                if bal > self.promised || self.bug == "promises-stale-ballot" =>
            {
                self.promise(src, bal, cx);
            }
            Message::PrepareReply { src, bal, votes }
                if leads && bal == self.promised && self.prepared == 0 =>
            {
                self.promises.insert(src, votes);
                if self.promises.len() >= MAJORITY {
                    self.recover(cx);
                }
            }
            Message::Accept {
                src,
                bal,
                slot,
                cmd,
            } if (bal >= self.promised || self.bug == "accepts-stale-ballot")
                && bal > self.instances[slot - 1].voted.bal =>
            {
                (self.leader, self.promised) = (Some(src), bal);
                self.instances[slot - 1] = Instance {
                    status: Status::Accepting,
                    cmd,
                    voted: Vote { bal, cmd },
                };
                if self.bug != "omits-accept-reply" {
                    self.reply(
                        src,
                        Message::AcceptReply {
                            src: cx.id(),
                            bal,
                            slot,
                        },
                        cx,
                    );
                }
            }
            Message::AcceptReply { src, bal, slot } if leads && bal == self.prepared => {
                self.accepted[slot - 1].insert(src);
                self.commit_accepted(cx);
            }
            Message::CommitNotice { upto }
                if !leads && (upto == self.committed + 1 || self.bug == "commits-any-slot") =>
            {
                self.commit();
            }
            _ => {}
        }
    }

    fn describe(message: &Message) -> Value {
        Value::from_serde(message)
    }

    // glue
    fn state(&self) -> impl Serialize {
        let node = Value::record([
            (
                "leader",
                self.leader.map_or(Value::str("none"), Value::from),
            ),
            ("kvalue", Value::str(self.value)),
            ("commitUpTo", self.committed.into()),
            ("balPrepared", self.prepared.into()),
            ("balMaxKnown", self.promised.into()),
            ("insts", Value::from_serde(&self.instances)),
        ]);
        Value::record([("node", node)])
    }
}

pub fn simulation(bug: Bug) -> Simulation<Replica> {
    Simulation::new("multi_paxos", move |cx| Replica::start(&bug, cx))
        .max_choices(60)
        .disable(&[ChoiceKind::Crash])
        .message_variable("msgs") // glue
        .buffered_messages(&["PrepareReply", "AcceptReply"]) // glue
        .unsent_messages(&["PrepareReply", "AcceptReply"]) // glue
        .known_failure("needs ~terminated", "the spec stops after its last command") // glue
        .waive(
            "conformance/undecided/remote-read",
            "the spec's leader sees undelivered promises",
        ) // glue
}
