//! One replica, as a node.

use std::collections::BTreeMap;

use modelfuzz::{AdapterError, Context, Node, NodeId, Request, Value};
use serde::Serialize;
use viewstamped_replication::buffer::BufferedMailbox;
use viewstamped_replication::{Client, Configuration, Replica};

use crate::Bug;
use crate::journal::{Command, Journal};
use crate::messages::{self, Message, number};

/// The number of uncommitted requests at which a primary refuses calls. It sends them all again at each timeout.
const MAX_PENDING: i64 = 16;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
enum Status {
    #[default]
    Normal,
    ViewChange,
    Recovering,
}

/// A replica's entries of the spec's variables. The crate hides its log, which only shows in messages.
#[derive(Default, Serialize)]
struct State {
    rep_status: Status,
    rep_view_number: i64,
    rep_op_number: i64,
    rep_commit_number: i64,
}

/// A replica with its mailbox.
pub struct Server {
    replica: Replica<Journal>,
    mailbox: BufferedMailbox<Journal>,
    state: State,
    bugs: &'static [Bug],
    /// The number of the restart that began this life. It stands for the crate's random nonce in the spec.
    restart: u64,
    /// The view of the last answer from each node, during recovery.
    answers: BTreeMap<usize, i64>,
}

impl Server {
    pub(crate) fn start(
        bugs: &'static [Bug],
        restart: u64,
        cx: &mut Context<'_, Server>,
    ) -> Server {
        let (configuration, index) = (
            Configuration::from(usize::from(cx.nodes())),
            cx.id().index(),
        );
        let mut mailbox = BufferedMailbox::default();

        let mut replica = Replica::new(configuration, index, Journal::default());
        if cx.is_restarting() {
            replica = Replica::recovering(configuration, index, replica.checkpoint(), &mut mailbox);
        }

        let mut server = Server {
            replica,
            mailbox,
            state: State::default(),
            bugs,
            restart,
            answers: BTreeMap::new(),
        };
        server.flush(restart, cx);
        server
    }

    fn handle(&mut self, message: Message) {
        let (replica, out) = (&mut self.replica, &mut self.mailbox);
        match message {
            Message::Prepare(m) => replica.handle_prepare(m, out),
            Message::PrepareOk(m) => replica.handle_prepare_ok(m, out),
            Message::Commit(m) => replica.handle_commit(m, out),
            Message::GetState(m) => replica.handle_get_state(m, out),
            Message::NewState(m) => replica.handle_new_state(m, out),
            Message::StartViewChange(m) => replica.handle_start_view_change(m, out),
            Message::DoViewChange(m) => replica.handle_do_view_change(m, out),
            Message::StartView(m) => replica.handle_start_view(m, out),
            Message::Recovery(m) => replica.handle_recovery(m, out),
            Message::RecoveryResponse(m) => replica.handle_recovery_response(m, out),
        }
    }

    /// Passes on the replica's messages and replies, and updates its state. Any that are about a recovery belong to `restart`.
    fn flush(&mut self, restart: u64, cx: &mut Context<'_, Server>) {
        while !self.mailbox.is_empty() {
            // The replica puts back a message that it cannot handle yet. Its sender will repeat it.
            self.mailbox.drain_inbound().for_each(drop);

            for message in self.mailbox.drain_broadcast() {
                for peer in cx.peers() {
                    cx.send(peer, (message.clone(), restart));
                }
            }
            for reply in self.mailbox.drain_replies() {
                match reply.payload.payload {
                    (call, Some(values)) => cx.succeed(call, values),
                    (call, None) => cx.succeed(call, ()),
                }
            }
            for envelope in Vec::from_iter(self.mailbox.drain_send()) {
                match NodeId(envelope.destination as u8) {
                    to if to == cx.id() => self.handle(envelope.payload),
                    to => cx.send(to, (envelope.payload, restart)),
                }
            }
        }
        self.observe();
    }

    /// The replica has no accessors for its status or its log's length, but what it would resend shows both.
    fn observe(&mut self) {
        let mut probe = BufferedMailbox::default();
        self.replica.resend_pending(&mut probe);

        let committed = number(self.replica.checkpoint().committed);
        let (mut status, mut last) = (Status::Normal, committed);
        let mut pending = Vec::from_iter(probe.drain_broadcast());
        pending.extend(probe.drain_send().map(|envelope| envelope.payload));

        match pending.last() {
            Some(Message::Prepare(m)) => last = number(m.op_number),
            Some(Message::PrepareOk(m)) => last = number(m.op_number),
            Some(Message::Recovery(_)) => {
                (status, last) = (Status::Recovering, self.state.rep_op_number)
            }
            Some(_) => (status, last) = (Status::ViewChange, self.state.rep_op_number),
            None => {}
        }

        self.state = State {
            rep_status: status,
            rep_view_number: number(self.replica.view()) + 1,
            rep_op_number: last,
            rep_commit_number: committed,
        };
    }

    /// Returns whether a message could trigger a bug that is to be avoided. The network may lose any message.
    fn must_lose(&mut self, message: &Message, restart: u64) -> bool {
        let State {
            rep_view_number,
            rep_op_number,
            rep_commit_number,
            rep_status,
        } = self.state;

        let view = match message {
            Message::Prepare(m) => m.view,
            Message::PrepareOk(m) => m.view,
            Message::Commit(m) => m.view,
            Message::GetState(m) => m.view,
            Message::StartView(_) => {
                return self.is_recovering() && !self.bugs.contains(&Bug::StaleStart);
            }
            Message::RecoveryResponse(m)
                if restart == self.restart && !self.bugs.contains(&Bug::StaleAnswer) =>
            {
                let mut answers = self.answers.clone();
                answers.insert(m.index, number(m.view));

                let newest = *answers.values().max().expect("there is an answer");
                let primary = newest as usize % self.replica.configuration().replicas();
                let is_stale = answers.get(&primary).is_some_and(|view| *view < newest);
                if !is_stale {
                    self.answers = answers;
                }
                return is_stale;
            }
            _ => return false,
        };

        let would_truncate = rep_status == Status::Normal
            && number(view) >= rep_view_number
            && rep_op_number > rep_commit_number;
        would_truncate && !self.bugs.contains(&Bug::Truncation)
    }
}

impl Node for Server {
    type Message = (Message, u64);

    fn receive(
        &mut self,
        _: NodeId,
        (message, restart): Self::Message,
        cx: &mut Context<'_, Server>,
    ) {
        if !self.must_lose(&message, restart) {
            self.handle(message);
            self.flush(restart, cx);
        }
    }

    fn timeout(&mut self, cx: &mut Context<'_, Server>) {
        self.replica.idle(&mut self.mailbox);
        self.flush(self.restart, cx);
    }

    fn is_recovering(&self) -> bool {
        self.state.rep_status == Status::Recovering
    }

    fn accepts_call(&self, _: &str) -> bool {
        self.replica.is_primary()
            && self.state.rep_op_number - self.state.rep_commit_number < MAX_PENDING
            && (self.state.rep_status == Status::Normal || self.bugs.contains(&Bug::EarlyRequest))
    }

    fn call(&mut self, request: Request, cx: &mut Context<'_, Server>) -> Result<(), AdapterError> {
        let write = (request.name() == "write").then(|| request.argument("value"));
        let command = Command {
            call: request.number(),
            write: write.transpose()?,
        };

        // Each call has a client of its own, so the primary takes every request.
        let request = Client::new(self.replica.configuration()).new_request(command);
        self.replica.handle_request(request, &mut self.mailbox);
        self.state.rep_op_number += 1;
        self.flush(self.restart, cx);
        Ok(())
    }

    fn state(&self) -> impl Serialize {
        &self.state
    }

    fn describe((message, restart): &Self::Message) -> Value {
        Value::record(messages::describe(message, *restart))
    }

    fn spec_messages(from: NodeId, to: NodeId, (message, restart): &Self::Message) -> Vec<Value> {
        let mut fields = messages::describe(message, *restart);
        fields.extend([("source", from.into()), ("dest", to.into())]);
        vec![Value::record(fields)]
    }
}
