//! The four roles. Further nodes are idle workers, which only join.

use std::collections::BTreeSet;

use modelfuzz::{Context, Links, Node, NodeId, Value};
use serde::Serialize;

use crate::Settings;

const MASTER: NodeId = NodeId(0);
const CLIENT: NodeId = NodeId(1);
const SUPERVISOR: NodeId = NodeId(2);
const WORKER: NodeId = NodeId(3);

#[derive(Clone, Debug, Serialize)]
pub enum Message {
    Join,
    Job,
    Task {
        issued: u64,
    },
    Done,
    /// The master asks the supervisor to cancel the job.
    Stop,
    /// The supervisor passes that on to the worker.
    Cancel,
}

/// The spec variables that each role owns.
#[derive(Serialize)]
#[serde(untagged)]
enum State<'a> {
    Master {
        joined: &'a BTreeSet<NodeId>,
        job: &'a str,
        issued: u64,
    },
    Supervisor {
        relayed: bool,
    },
    Worker {
        finished: u64,
        cancelled: bool,
    },
    /// The client and the idle workers own none.
    Stateless {},
}

#[derive(Debug, Default)]
pub struct Process {
    id: u8,
    /// The number of nodes that must join: the supervisor and all workers.
    helpers: usize,
    settings: Settings,
    joined: BTreeSet<NodeId>,
    job: &'static str,
    /// The number of tasks that the master has issued, or the worker has finished.
    count: u64,
    is_stopped: bool,
}

impl Process {
    pub(crate) fn start(settings: &Settings, cx: &mut Context<'_, Self>) -> Self {
        let id = cx.id();
        match id {
            MASTER => {}
            CLIENT => cx.send(MASTER, Message::Job),
            _ => cx.send(MASTER, Message::Join),
        }

        let helpers = usize::from(cx.nodes()) - 2;
        Process {
            id: id.0,
            helpers,
            settings: *settings,
            job: "none",
            ..Process::default()
        }
    }

    fn issue(&mut self, cx: &mut Context<'_, Self>) {
        if self.count < self.settings.depth {
            self.count += 1;
            cx.send(WORKER, Message::Task { issued: self.count });
        }
    }
}

impl Node for Process {
    type Message = Message;
    const LINKS: Links = Links::Ordered;

    fn receive(&mut self, from: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        match message {
            Message::Join => {
                self.joined.insert(from);
            }
            Message::Job if self.joined.len() < self.helpers => self.job = "refused",
            Message::Job => {
                self.job = "running";
                self.issue(cx);
                cx.send(SUPERVISOR, Message::Stop);
            }
            Message::Done => self.issue(cx),
            Message::Stop => {
                self.is_stopped = true;
                cx.send(WORKER, Message::Cancel);
            }
            Message::Cancel => self.is_stopped = true,
            Message::Task { issued } => {
                // The bug: the last task does not check for a cancellation.
                let skips_check = issued == self.settings.depth && self.settings.has_bug;
                if skips_check || !self.is_stopped {
                    self.count = issued;
                    cx.send(MASTER, Message::Done);
                }
            }
        }
    }

    fn state(&self) -> impl Serialize {
        match NodeId(self.id) {
            MASTER => State::Master {
                joined: &self.joined,
                job: self.job,
                issued: self.count,
            },
            SUPERVISOR => State::Supervisor {
                relayed: self.is_stopped,
            },
            WORKER => State::Worker {
                finished: self.count,
                cancelled: self.is_stopped,
            },
            _ => State::Stateless {},
        }
    }

    fn describe(message: &Message) -> Value {
        Value::from_serde(message)
    }
}
