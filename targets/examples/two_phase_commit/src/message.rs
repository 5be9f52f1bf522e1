//! Messages and their representation in the spec.

use modelfuzz::{NodeId, Text, Value};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Message {
    pub from: NodeId,
    pub to: NodeId,
    /// The transaction.
    pub txn: u64,
    pub body: Body,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Body {
    /// The transaction manager asks for a vote.
    Prepare,
    /// A resource manager votes.
    Vote {
        /// Whether the sender is prepared to commit.
        yes: bool,
    },
    /// The transaction manager decided to commit.
    Commit,
    /// The transaction manager decided to abort, or does not know the transaction.
    Abort,
    /// A resource manager asks for the outcome of a transaction.
    Inquiry,
    /// A resource manager committed the transaction.
    Ack,
}

impl Body {
    const fn name(self) -> &'static str {
        match self {
            Body::Prepare => "Prepare",
            Body::Vote { .. } => "Vote",
            Body::Commit => "Commit",
            Body::Abort => "Abort",
            Body::Inquiry => "Inquiry",
            Body::Ack => "Ack",
        }
    }
}

impl Message {
    /// Creates the answer to this message.
    pub fn reply(self, body: Body) -> Message {
        Message {
            from: self.to,
            to: self.from,
            txn: self.txn,
            body,
        }
    }
}

/// Returns a message in the spec's representation.
pub fn describe(message: &Message) -> Value {
    let mut fields = vec![
        (Text::Borrowed("mtype"), Value::str(message.body.name())),
        (Text::Borrowed("mtxn"), Value::uint(message.txn)),
        (Text::Borrowed("msource"), Value::Node(message.from)),
        (Text::Borrowed("mdest"), Value::Node(message.to)),
    ];
    if let Body::Vote { yes } = message.body {
        fields.push((Text::Borrowed("myes"), Value::Bool(yes)));
    }
    Value::Record(fields)
}
