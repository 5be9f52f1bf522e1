//! A node: the first one is the transaction manager, and the others are resource managers.

use modelfuzz::{AdapterError, Context, Node, NodeId, Persistent, Request, Value};

use crate::disk::{Contents, Record};
use crate::injected_bugs::Bug;
use crate::manager::Manager;
use crate::message::{self, Message};
use crate::report;
use crate::resource::Resource;

pub type Cx<'a> = Context<'a, TwoPhaseCommit>;

/// The node that runs the transaction manager.
pub const MANAGER: NodeId = NodeId(0);

#[derive(Clone, Copy, Debug, Default)]
pub struct Settings {
    pub bug: Option<Bug>,
}

impl Settings {
    pub fn has(self, bug: Bug) -> bool {
        self.bug == Some(bug)
    }
}

#[derive(Debug)]
pub enum TwoPhaseCommit {
    Manager(Manager),
    Resource(Resource),
}

impl TwoPhaseCommit {
    pub(crate) fn start(settings: &Settings, cx: &mut Context<'_, Self>) -> TwoPhaseCommit {
        let id = cx.id();
        if id == MANAGER {
            TwoPhaseCommit::Manager(Manager::start(cx.nodes(), *settings, cx))
        } else {
            TwoPhaseCommit::Resource(Resource::start(id, *settings, cx))
        }
    }
}

impl Persistent for TwoPhaseCommit {
    type Durable = Contents;
}

impl Node for TwoPhaseCommit {
    type Message = Message;

    fn receive(&mut self, _: NodeId, message: Message, cx: &mut Cx<'_>) {
        match self {
            TwoPhaseCommit::Manager(manager) => manager.receive(&message, cx),
            TwoPhaseCommit::Resource(resource) => resource.receive(&message, cx),
        }
    }

    fn timeout(&mut self, cx: &mut Cx<'_>) {
        match self {
            TwoPhaseCommit::Manager(manager) => manager.timeout(cx),
            TwoPhaseCommit::Resource(resource) => resource.timeout(cx),
        }
    }

    fn accepts_call(&self, _: &str) -> bool {
        matches!(self, TwoPhaseCommit::Manager(manager) if manager.is_idle())
    }

    /// Starts a transaction for a client.
    fn call(&mut self, write: Request, cx: &mut Cx<'_>) -> Result<(), AdapterError> {
        let TwoPhaseCommit::Manager(manager) = self else {
            unreachable!("only the manager accepts writes");
        };

        // The number of the call names the transaction.
        manager.begin(write.number(), cx);
        Ok(())
    }

    fn synced(&mut self, cx: &mut Cx<'_>) {
        let id = match self {
            TwoPhaseCommit::Manager(_) => MANAGER,
            TwoPhaseCommit::Resource(resource) => resource.id,
        };
        cx.emit(report::synced(id));
    }

    fn describe(message: &Message) -> Value {
        message::describe(message)
    }
}

/// Writes a record and syncs the disk.
pub fn force(record: Record, cx: &mut Cx<'_>) {
    cx.disk().write(record);
    cx.disk().sync();
}

pub fn send(messages: &[Message], cx: &mut Cx<'_>) {
    for message in messages {
        cx.send(message.to, *message);
    }
}
