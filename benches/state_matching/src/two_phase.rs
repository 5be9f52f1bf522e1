//! Two-phase commit with crashes and retransmissions, for TwoPhase.tla.

use std::collections::BTreeSet;

use modelfuzz::{Context, Node, NodeId, Persistent, Simulation, Value};
use serde::Serialize;

use crate::Bug;

pub const BUGS: &[Bug] = &["commits_early", "aborts_after_prepare", "forgets_decision"];

const COORDINATOR: NodeId = NodeId(0);

#[derive(Clone, Copy, Debug, Serialize)]
pub enum Message {
    Prepared { rm: NodeId },
    Commit,
    Abort,
}

#[derive(Clone, Copy, PartialEq, Serialize)] // glue
#[serde(rename_all = "lowercase")] // glue
pub enum Phase {
    Init,
    Working,
    Prepared,
    Committed,
    Aborted,
}

pub struct Member {
    id: NodeId,
    phase: Phase,
    prepared: BTreeSet<NodeId>,
    bug: Bug,
}

impl Member {
    fn start(bug: &Bug, cx: &mut Context<'_, Self>) -> Self {
        let id = cx.id();
        let first = if id == COORDINATOR {
            Phase::Init
        } else {
            Phase::Working
        };
        let (phase, prepared) = cx
            .disk()
            .contents()
            .clone()
            .unwrap_or((first, BTreeSet::new()));
        let mut member = Member {
            id,
            phase,
            prepared,
            bug,
        };

        // A participant loses unprepared work in a crash.
        if cx.is_restarting() && phase == Phase::Working {
            member.enter(Phase::Aborted, cx);
        }
        if id == COORDINATOR && *bug == "forgets_decision" {
            member.phase = Phase::Init;
        }
        member
    }

    fn enter(&mut self, phase: Phase, cx: &mut Context<'_, Self>) {
        self.phase = phase;
        cx.disk().write((phase, self.prepared.clone()));
    }

    fn announce(&self, cx: &mut Context<'_, Self>) {
        for peer in cx.peers() {
            match self.phase {
                Phase::Prepared if peer == COORDINATOR => {
                    cx.send_after_sync(peer, Message::Prepared { rm: self.id })
                }
                Phase::Committed if self.id == COORDINATOR => {
                    cx.send_after_sync(peer, Message::Commit)
                }
                Phase::Aborted if self.id == COORDINATOR => {
                    cx.send_after_sync(peer, Message::Abort)
                }
                _ => {}
            }
        }
    }
}

impl Persistent for Member {
    type Durable = Option<(Phase, BTreeSet<NodeId>)>;
}

impl Node for Member {
    type Message = Message;

    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        match self.phase {
            Phase::Init => self.enter(Phase::Aborted, cx),
            Phase::Working => self.enter(Phase::Prepared, cx),
            Phase::Prepared if self.bug == "aborts_after_prepare" => self.enter(Phase::Aborted, cx),
            _ => {}
        }
        self.announce(cx);
    }

    fn receive(&mut self, _: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        match message {
            Message::Prepared { rm } if self.phase == Phase::Init => {
                self.prepared.insert(rm);
                let needed = cx.peers().count() - usize::from(self.bug == "commits_early");
                let is_ready = self.prepared.len() >= needed;
                self.enter(
                    if is_ready {
                        Phase::Committed
                    } else {
                        Phase::Init
                    },
                    cx,
                );
                self.announce(cx);
            }
            Message::Prepared { .. } => self.announce(cx),
            Message::Commit => self.enter(Phase::Committed, cx),
            Message::Abort => self.enter(Phase::Aborted, cx),
        }
    }

    fn describe(message: &Message) -> Value {
        Value::from_serde(message)
    }

    // The rest of this block is glue.
    fn state(&self) -> impl Serialize {
        let phase = Value::from_serde(&self.phase);
        if self.id == COORDINATOR {
            let prepared = self.prepared.clone().into();
            Value::record([("tmState", phase), ("tmPrepared", prepared)])
        } else {
            Value::record([("rmState", phase)])
        }
    }
}

pub fn simulation(bug: Bug) -> Simulation<Member> {
    Simulation::new("two_phase", move |cx| Member::start(&bug, cx))
        .nodes(4)
        .max_choices(60)
        .message_variable("msgs") // glue
}
