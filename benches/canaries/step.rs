//! What one node did with one input.

use raft::ProgressState;
use raft::eraftpb::{Message, MessageType};

use super::world::{Item, View, World, bits, position};
use crate::node::Running;
use crate::step::Input;

#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub enum Kind {
    #[default]
    Other,
    Restart,
    Tick,
    /// The node applies a membership change.
    Change,
    Message,
}

/// The fields of a message that the scenarios need.
#[derive(Clone, Copy, Default)]
pub struct Arrived {
    pub kind: MessageType,
    pub from: usize,
    pub term: u64,
    /// For a snapshot, these two describe its last entry.
    pub index: u64,
    pub log_term: u64,
    /// The number of entries.
    pub count: u64,
    pub commit: u64,
    pub reject: bool,
    pub confirms_read: bool,
    /// A snapshot's members, as in [`View::members`].
    pub members: (u8, u8),
}

impl Arrived {
    fn of(message: &Message) -> Arrived {
        let mut arrived = Arrived {
            kind: message.msg_type,
            from: position(message.from).unwrap_or(0),
            term: message.term,
            index: message.index,
            log_term: message.log_term,
            count: message.entries.len() as u64,
            commit: message.commit,
            reject: message.reject,
            confirms_read: !message.context.is_empty(),
            members: (0, 0),
        };

        if message.msg_type == MessageType::MsgSnapshot {
            let snapshot = message.get_snapshot().get_metadata();
            let members = snapshot.get_conf_state();
            (arrived.index, arrived.log_term) = (snapshot.index, snapshot.term);
            arrived.members = (bits(&members.voters), bits(&members.voters_outgoing));
        }
        arrived
    }

    /// Returns the index of the message's last entry.
    pub fn last(&self) -> u64 {
        self.index + self.count
    }
}

/// What a leader knows about the sender of a message.
#[derive(Clone, Copy, Default)]
pub struct Sender {
    pub state: ProgressState,
    pub matched: u64,
}

impl Sender {
    fn of(message: &Arrived, node: &Running) -> Sender {
        match node.raft.raft.prs().get(message.from as u64 + 1) {
            Some(progress) => Sender {
                state: progress.state,
                matched: progress.matched,
            },
            None => Sender::default(),
        }
    }
}

#[derive(Default)]
pub struct Step {
    pub node: usize,
    pub kind: Kind,
    pub message: Arrived,
    pub before: View,
    pub after: View,
    pub sender_before: Sender,
    pub sender_after: Sender,
    /// Whether a snapshot replaced the log.
    pub restored: bool,
    /// The entries that the node's log has lost and gained.
    pub removed: Vec<Item>,
    pub added: Vec<Item>,
}

impl Step {
    pub fn begin(&mut self, node: &Running, input: &Input, world: &World) {
        self.node = node.id.index();
        self.before = world.views[self.node];
        self.kind = match input {
            Input::Restart => Kind::Restart,
            Input::Tick => Kind::Tick,
            Input::Change(_) => Kind::Change,
            Input::Message(_) => Kind::Message,
            _ => Kind::Other,
        };

        if let Input::Message(message) = input {
            self.message = Arrived::of(message);
            self.sender_before = Sender::of(&self.message, node);
        }
    }

    pub fn end(&mut self, node: &Running, restored: bool, world: &World) {
        self.after = world.views[self.node];
        self.restored = restored;
        if self.kind == Kind::Message {
            self.sender_after = Sender::of(&self.message, node);
        }
    }

    /// Returns the message if it has this type.
    pub fn got(&self, kind: MessageType) -> Option<&Arrived> {
        (self.kind == Kind::Message && self.message.kind == kind).then_some(&self.message)
    }

    /// Like [`Step::got`], unless the message is from an earlier term.
    pub fn got_fresh(&self, kind: MessageType) -> Option<&Arrived> {
        self.got(kind)
            .filter(|message| message.term >= self.before.term)
    }

    /// Like [`Step::got`], if the receiver leads in the message's term.
    pub fn got_as_leader(&self, kind: MessageType) -> Option<&Arrived> {
        self.got(kind)
            .filter(|message| self.before.leads() && message.term == self.before.term)
    }

    pub fn restarted(&self) -> bool {
        self.kind == Kind::Restart
    }

    pub fn elected(&self) -> bool {
        self.after.leads() && !self.before.leads()
    }

    pub fn deposed(&self) -> bool {
        self.before.leads() && !self.after.leads()
    }

    /// Returns the entries that a message has replaced.
    pub fn truncated(&self) -> &[Item] {
        if self.kind == Kind::Message {
            &self.removed
        } else {
            &[]
        }
    }
}
