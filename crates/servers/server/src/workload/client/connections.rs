//! The built-in clients' connections and their queued bytes.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::SocketAddr;

use modelfuzz_core::node::NodeId;
use modelfuzz_grpc::RequestError;
use modelfuzz_loader::protocol::{Command, Connection as Id};

use super::TaskId;
use crate::workload::protocol::{Envelope, Protocol, Reader};

/// The port of the first connection to each node. Further connections have the next free ports.
const FIRST_PORT: u16 = 30_000;

/// The number of the first connection. Servers and the network use other numbers.
const FIRST_ID: Id = 1 << 62;

/// A fault on a node's client connections.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ClientFault {
    /// Requests to the node are held until the next `heal`.
    Requests,
    /// Replies from the node are held until the next `heal`.
    Replies,
    /// The connections break. Held requests and replies are lost, and the delay ends.
    Break,
}

/// A connection from a client to a server.
#[derive(Clone, Debug)]
pub(super) struct Connection {
    pub node: NodeId,
    port: u16,
    pub reader: Reader,
    /// The tasks whose requests have no reply yet, oldest first.
    pub waiting: VecDeque<TaskId>,
    /// The task with exclusive use of the connection, because it changed the connection's state.
    pub owner: Option<TaskId>,
}

/// What a client receives on a connection.
#[derive(Clone, Debug)]
pub(super) enum Incoming {
    Bytes(Vec<u8>),
    /// The server closed its side cleanly.
    Finished,
    /// The connection broke, or the server crashed.
    Broken,
}

/// All connections of the built-in clients.
#[derive(Clone, Debug, Default)]
pub(super) struct Connections {
    pub open: BTreeMap<Id, Connection>,
    count: u64,
    /// The commands that the servers have not received yet, in order.
    outgoing: VecDeque<(NodeId, Command)>,
    /// Input that the clients have not handled yet, in order.
    incoming: VecDeque<(NodeId, Id, Incoming)>,
    delayed_requests: BTreeSet<NodeId>,
    delayed_replies: BTreeSet<NodeId>,
}

impl Connections {
    /// Returns whether a built-in client has ever opened the connection.
    pub(super) fn has_opened(&self, id: Id) -> bool {
        (FIRST_ID..FIRST_ID + self.count).contains(&id)
    }

    /// Returns a connection to a node that a task may use.
    pub(super) fn find(&self, node: NodeId, task: TaskId) -> Option<Id> {
        let usable = || {
            let open = self.open.iter();
            open.filter(move |(_, open)| open.node == node && open.reader.is_reusable())
        };
        let is_free = |open: &Connection| open.owner.is_none() && open.waiting.is_empty();

        let own = usable().find(|(_, open)| open.owner == Some(task));
        let found = own.or_else(|| usable().find(|(_, open)| is_free(open)));
        found.map(|(id, _)| *id)
    }

    pub(super) fn connect(&mut self, node: NodeId, to: SocketAddr, protocol: Protocol) -> Id {
        let is_used = |port| {
            self.open
                .values()
                .any(|open| (open.node, open.port) == (node, port))
        };
        let port = (FIRST_PORT..).find(|port| !is_used(*port));
        let port = port.expect("an execution has fewer calls than ports");

        let id = FIRST_ID + self.count;
        self.count += 1;
        let connection = Connection {
            node,
            port,
            reader: Reader::new(protocol),
            waiting: VecDeque::new(),
            owner: None,
        };
        self.open.insert(id, connection);

        let accept = Command::Accept {
            connection: id,
            from: SocketAddr::new(to.ip(), port),
            to,
        };
        self.outgoing.push_back((node, accept));
        id
    }

    /// Sends a request for a task.
    pub(super) fn send(
        &mut self,
        id: Id,
        task: TaskId,
        request: &str,
        envelope: &Envelope<'_>,
    ) -> Result<(), RequestError> {
        let open = self.open.get_mut(&id).expect("the connection is open");
        let bytes = open.reader.request(request, envelope)?;
        open.waiting.push_back(task);

        let deliver = Command::Deliver {
            connection: id,
            bytes,
        };
        self.outgoing.push_back((open.node, deliver));
        Ok(())
    }

    /// Sends the acknowledgements that the protocol owes a server, such as that of an HTTP/2 ping.
    pub(super) fn acknowledge(&mut self, connection: Id) {
        let Some(open) = self.open.get_mut(&connection) else {
            return;
        };

        let bytes = open.reader.take_acknowledgements();
        if !bytes.is_empty() {
            self.outgoing
                .push_back((open.node, Command::Deliver { connection, bytes }));
        }
    }

    /// Closes a connection. Returns the tasks that were waiting for a reply.
    pub(super) fn close(&mut self, id: Id) -> VecDeque<TaskId> {
        let Some(closed) = self.open.remove(&id) else {
            return VecDeque::new();
        };

        self.push_command(closed.node, Command::Closed { connection: id });
        closed.waiting
    }

    /// Closes the connections that only this task could use, or that still owe it a reply.
    pub(super) fn close_owned(&mut self, task: TaskId) {
        for id in self.ids(|open| open.owner == Some(task) || open.waiting.contains(&task)) {
            self.close(id);
        }
    }

    fn ids(&self, is_wanted: impl Fn(&Connection) -> bool) -> Vec<Id> {
        let wanted = self.open.iter().filter(|(_, open)| is_wanted(open));
        wanted.map(|(id, _)| *id).collect()
    }

    pub(super) fn push_command(&mut self, node: NodeId, command: Command) {
        self.outgoing.push_back((node, command));
    }

    /// Removes the oldest command that is not delayed.
    pub(super) fn next_command(&mut self) -> Option<(NodeId, Command)> {
        let mut outgoing = self.outgoing.iter();
        let index = outgoing.position(|(node, _)| !self.delayed_requests.contains(node))?;
        self.outgoing.remove(index)
    }

    pub(super) fn push_incoming(&mut self, node: NodeId, id: Id, incoming: Incoming) {
        self.incoming.push_back((node, id, incoming));
    }

    /// Removes the oldest reply or disconnect that is not delayed.
    pub(super) fn next_incoming(&mut self) -> Option<(Id, Incoming)> {
        let mut incoming = self.incoming.iter();
        let index = incoming.position(|(node, ..)| !self.delayed_replies.contains(node))?;
        self.incoming.remove(index).map(|(_, id, next)| (id, next))
    }

    /// Breaks the connections to a node. Requests that have not arrived are lost.
    pub(super) fn break_all(&mut self, node: NodeId) -> bool {
        // The server must still learn about connections that the clients have closed.
        self.outgoing.retain(|(receiver, command)| {
            *receiver != node || matches!(command, Command::Closed { .. })
        });

        let ids = self.ids(|open| open.node == node);
        for id in &ids {
            self.push_incoming(node, *id, Incoming::Broken);
        }
        !ids.is_empty()
    }

    /// Applies a fault. Returns whether it has an effect.
    pub(super) fn add_fault(&mut self, node: NodeId, fault: ClientFault) -> bool {
        match fault {
            ClientFault::Requests => self.delayed_requests.insert(node),
            ClientFault::Replies => self.delayed_replies.insert(node),
            ClientFault::Break => {
                self.incoming.retain(|(sender, ..)| *sender != node);
                self.break_all(node)
                    | self.delayed_requests.remove(&node)
                    | self.delayed_replies.remove(&node)
            }
        }
    }

    pub(super) fn is_delayed(&self, node: NodeId) -> bool {
        self.delayed_requests.contains(&node) || self.delayed_replies.contains(&node)
    }

    /// Removes all delays, and returns whether there were any.
    pub(super) fn heal(&mut self) -> bool {
        let has_effect = !self.delayed_requests.is_empty() || !self.delayed_replies.is_empty();
        self.delayed_requests.clear();
        self.delayed_replies.clear();
        has_effect
    }
}
