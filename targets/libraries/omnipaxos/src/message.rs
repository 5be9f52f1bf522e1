//! Messages and their representation in the spec.

use modelfuzz::{NodeId, Text, Value as Term};
use omnipaxos::ballot_leader_election::Ballot;
use omnipaxos::messages::Message;
use omnipaxos::messages::ballot_leader_election::{BLEMessage, HeartbeatMsg};
use omnipaxos::messages::sequence_paxos::{PaxosMessage, PaxosMsg};
use omnipaxos::util::{LogSync, SequenceNumber};

use crate::storage::Value;

/// A message on a link.
#[derive(Clone, Debug)]
pub enum Wire {
    Crate(Message<Value>),
    /// A restarted server connects to another server.
    Hello {
        /// The sender.
        from: NodeId,
        /// The receiver.
        to: NodeId,
    },
}

/// Converts the crate's ID for a server, which starts at 1.
pub fn node(pid: u64) -> NodeId {
    NodeId(u8::try_from(pid - 1).expect("the number belongs to a node"))
}

/// Returns the crate's ID for a node.
pub fn pid(node: NodeId) -> u64 {
    u64::from(node.0) + 1
}

/// A ballot in the spec is `round * WIDTH + server`, so all servers must have smaller numbers.
pub const WIDTH: u64 = 16;

/// Returns a ballot in the spec's representation. A missing ballot is 0.
pub fn ballot(ballot: Ballot) -> Term {
    Term::uint(u64::from(ballot.n) * WIDTH + ballot.pid)
}

pub fn values(entries: &[Value]) -> Term {
    Term::Seq(entries.iter().map(|entry| Term::uint(entry.0)).collect())
}

pub fn index(index: usize) -> Term {
    Term::uint(index as u64)
}

fn sequence(number: SequenceNumber) -> Term {
    Term::Seq(vec![Term::uint(number.session), Term::uint(number.counter)])
}

type Field = (&'static str, Term);

fn record(fields: impl IntoIterator<Item = Field>) -> Term {
    Term::Record(
        fields
            .into_iter()
            .map(|(name, value)| (Text::Borrowed(name), value))
            .collect(),
    )
}

/// Returns a message in the spec's representation.
pub fn describe(wire: &Wire) -> Term {
    match wire {
        Wire::Crate(Message::SequencePaxos(message)) => describe_paxos(message),
        Wire::Crate(Message::BLE(message)) => describe_heartbeat(message),
        Wire::Hello { from, to } => {
            message_record("Hello", ("mballot", Term::uint(0)), *from, *to, [])
        }
    }
}

/// Returns the name of a message type in the spec.
pub fn name(wire: &Wire) -> &'static str {
    match wire {
        Wire::Crate(Message::SequencePaxos(message)) => match message.msg {
            PaxosMsg::PrepareReq(_) => "PrepareReq",
            PaxosMsg::Prepare(_) => "Prepare",
            PaxosMsg::Promise(_) => "Promise",
            PaxosMsg::AcceptSync(_) => "AcceptSync",
            PaxosMsg::AcceptDecide(_) => "AcceptDecide",
            PaxosMsg::Accepted(_) => "Accepted",
            PaxosMsg::NotAccepted(_) => "NotAccepted",
            PaxosMsg::Decide(_) => "Decide",
            PaxosMsg::ProposalForward(_) => "ProposalForward",
            PaxosMsg::Compaction(_) => "Compaction",
            PaxosMsg::AcceptStopSign(_) => "AcceptStopSign",
            PaxosMsg::ForwardStopSign(_) => "ForwardStopSign",
        },
        Wire::Crate(Message::BLE(message)) => match message.msg {
            HeartbeatMsg::Request(_) => "HeartbeatRequest",
            HeartbeatMsg::Reply(_) => "HeartbeatReply",
        },
        Wire::Hello { .. } => "Hello",
    }
}

pub fn receiver(wire: &Wire) -> NodeId {
    match wire {
        Wire::Crate(message) => node(message.get_receiver()),
        Wire::Hello { to, .. } => *to,
    }
}

/// Creates a record with the fields that all messages have and some more.
fn message_record<const N: usize>(
    name: &'static str,
    about: Field,
    from: NodeId,
    to: NodeId,
    more: [Field; N],
) -> Term {
    let head = [
        ("mtype", Term::str(name)),
        about,
        ("msource", Term::Node(from)),
        ("mdest", Term::Node(to)),
    ];
    record(head.into_iter().chain(more))
}

fn describe_heartbeat(message: &BLEMessage) -> Term {
    let (from, to) = (node(message.from), node(message.to));

    match &message.msg {
        HeartbeatMsg::Request(request) => message_record(
            "HeartbeatRequest",
            ("mround", Term::uint(u64::from(request.round))),
            from,
            to,
            [],
        ),
        HeartbeatMsg::Reply(reply) => {
            let more = [
                ("mballot", ballot(reply.ballot)),
                ("mleader", ballot(reply.leader)),
                ("mhappy", Term::Bool(reply.happy)),
            ];
            message_record(
                "HeartbeatReply",
                ("mround", Term::uint(u64::from(reply.round))),
                from,
                to,
                more,
            )
        }
    }
}

fn describe_paxos(message: &PaxosMessage<Value>) -> Term {
    let (from, to) = (node(message.from), node(message.to));
    let about = |n: Ballot| ("mballot", ballot(n));

    match &message.msg {
        PaxosMsg::PrepareReq(request) => {
            message_record("PrepareReq", about(request.n), from, to, [])
        }
        PaxosMsg::Prepare(prepare) => {
            let log_fields = log_fields(
                prepare.n_accepted,
                prepare.decided_idx,
                prepare.accepted_idx,
            );
            message_record("Prepare", about(prepare.n), from, to, log_fields)
        }
        PaxosMsg::Promise(promise) => {
            let [accepted, decided, length] = log_fields(
                promise.n_accepted,
                promise.decided_idx,
                promise.accepted_idx,
            );

            // The optional entries become a sequence with one element or none.
            let missing = Term::Seq(promise.log_sync.iter().map(sync).collect());
            message_record(
                "Promise",
                about(promise.n),
                from,
                to,
                [accepted, decided, length, ("msync", missing)],
            )
        }
        PaxosMsg::AcceptSync(accept) => {
            let more = [
                ("mseq", sequence(accept.seq_num)),
                ("mdecided", index(accept.decided_idx)),
                ("mat", index(accept.log_sync.sync_idx)),
                ("msuffix", values(&accept.log_sync.suffix)),
            ];
            message_record("AcceptSync", about(accept.n), from, to, more)
        }
        PaxosMsg::AcceptDecide(accept) => {
            let more = [
                ("mseq", sequence(accept.seq_num)),
                ("mdecided", index(accept.decided_idx)),
                ("mentries", values(&accept.entries)),
            ];
            message_record("AcceptDecide", about(accept.n), from, to, more)
        }
        PaxosMsg::Accepted(accepted) => message_record(
            "Accepted",
            about(accepted.n),
            from,
            to,
            [("mlength", index(accepted.accepted_idx))],
        ),
        PaxosMsg::NotAccepted(refusal) => {
            message_record("NotAccepted", about(refusal.n), from, to, [])
        }
        PaxosMsg::Decide(decide) => {
            let more = [
                ("mseq", sequence(decide.seq_num)),
                ("mdecided", index(decide.decided_idx)),
            ];
            message_record("Decide", about(decide.n), from, to, more)
        }
        PaxosMsg::ProposalForward(entries) => message_record(
            "ProposalForward",
            ("mentries", values(entries)),
            from,
            to,
            [],
        ),
        PaxosMsg::Compaction(_) => {
            message_record("Compaction", ("mballot", Term::uint(0)), from, to, [])
        }
        PaxosMsg::AcceptStopSign(stop) => {
            message_record("AcceptStopSign", about(stop.n), from, to, [])
        }
        PaxosMsg::ForwardStopSign(_) => {
            message_record("ForwardStopSign", ("mballot", Term::uint(0)), from, to, [])
        }
    }
}

/// Returns the fields of a Prepare or Promise message that describe the sender's log.
fn log_fields(accepted: Ballot, decided: usize, length: usize) -> [Field; 3] {
    [
        ("maccepted", ballot(accepted)),
        ("mdecided", index(decided)),
        ("mlength", index(length)),
    ]
}

/// Returns the log entries in a Promise message.
fn sync(sync: &LogSync<Value>) -> Term {
    record([
        ("at", index(sync.sync_idx)),
        ("suffix", values(&sync.suffix)),
    ])
}
