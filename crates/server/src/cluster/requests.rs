//! Sends the requests of clients to the servers or to the client program, and receives the replies.

use std::collections::VecDeque;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use modelfuzz_adapter::node::NodeId;
use modelfuzz_adapter::trace::{Event, Trace, Value};
use modelfuzz_loader::protocol::{Command, Connection};

use super::Cluster;
use super::time::MAX_OPERATIONS;
use crate::client::{Protocol, Reply};
use crate::cluster_file::port;
use crate::network::End;

/// The port from which requests come.
const CLIENT_PORT: u16 = 30_000;

/// A request that a client sent and that has no reply yet.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Request {
    /// The call with this number, which is at least 1.
    Call(u64),
    /// A request that forms the cluster.
    Form,
}

/// The connection between the clients and one node.
#[derive(Clone, Debug, Default)]
pub(super) struct Client {
    connection: Option<Connection>,
    /// The start of a reply that is not complete yet.
    received: Vec<u8>,
    /// The requests without a reply, oldest first. A server answers them in this order.
    waiting: VecDeque<Request>,
}

impl Cluster {
    /// Returns the address at which a node listens on its port for clients.
    fn client_address(&self, id: NodeId) -> Option<SocketAddr> {
        let mut listens = self.nodes[id.index()].listens.iter();
        let listener = listens.find(|own| !own.is_udp && own.address.port() == port(id))?;

        let address: IpAddr = match listener.address.ip() {
            address if !address.is_unspecified() => address,
            IpAddr::V6(_) if !listener.is_dual_stack => Ipv6Addr::LOCALHOST.into(),
            _ => Ipv4Addr::LOCALHOST.into(),
        };
        Some(SocketAddr::new(address, port(id)))
    }

    /// Returns whether a server accepts connections of clients, and the client program is ready.
    pub(crate) fn accepts_clients(&self, id: NodeId) -> bool {
        // A program may close its listener as soon as it has accepted the connection.
        let is_ready = |id: NodeId| {
            self.nodes[id.index()].client.connection.is_some() || self.client_address(id).is_some()
        };
        is_ready(id) && self.client_program().is_none_or(is_ready)
    }

    /// Sends a request to a server. The request is lost if the server does not accept it.
    pub(crate) fn request(
        &mut self,
        server: NodeId,
        text: &str,
        request: Request,
        trace: &mut Trace,
    ) {
        let (id, bytes) = match self.client_program() {
            Some(program) => {
                let call = if let Request::Call(call) = request {
                    call
                } else {
                    0
                };
                (
                    program,
                    format!("{call} {} {text}\n", port(server)).into_bytes(),
                )
            }
            None => (server, self.protocol.request(text)),
        };
        let Some(connection) = self.client_connection(id, trace) else {
            return;
        };

        if id == server {
            self.nodes[id.index()].client.waiting.push_back(request);
        }
        self.run(id, [Command::Deliver { connection, bytes }], trace);
        self.serve_client_program(trace);
    }

    /// Delivers all packets from and to the client program.
    pub(crate) fn serve_client_program(&mut self, trace: &mut Trace) {
        for _ in 0..MAX_OPERATIONS {
            let Some((from, to)) = self.network.oldest(|from, to| !self.are_servers(from, to))
            else {
                return;
            };
            self.deliver(from, to, trace);
        }
    }

    /// Returns the connection of the clients to a node, and opens it if necessary.
    fn client_connection(&mut self, id: NodeId, trace: &mut Trace) -> Option<Connection> {
        if let Some(connection) = self.nodes[id.index()].client.connection {
            return Some(connection);
        }

        let to = self.client_address(id)?;
        let from = SocketAddr::new(to.ip(), CLIENT_PORT);
        let connection = self.network.new_connection();
        self.network
            .establish(End::client(connection), End::node(id, connection));
        self.nodes[id.index()].client.connection = Some(connection);
        self.run(
            id,
            [Command::Accept {
                connection,
                from,
                to,
            }],
            trace,
        );

        // The server may have closed the connection at once.
        self.nodes[id.index()].client.connection
    }

    /// Closes the connection of the clients to a node. The waiting requests never get a reply.
    pub(super) fn lose_client(&mut self, id: NodeId) {
        let client = std::mem::take(&mut self.nodes[id.index()].client);
        if let Some(connection) = client.connection {
            self.network.remove(End::client(connection));
        }
    }

    /// Handles bytes that a node sent to the clients.
    pub(super) fn reply(&mut self, id: NodeId, bytes: &[u8], trace: &mut Trace) {
        let is_program = Some(id) == self.client_program();
        let protocol = if is_program {
            Protocol::Lines
        } else {
            self.protocol
        };
        self.nodes[id.index()].client.received.extend(bytes);

        while let Some(reply) = protocol.take_reply(&mut self.nodes[id.index()].client.received) {
            if is_program {
                self.finish_call_of_program(reply.text(), trace);
            } else if let Some(request) = self.nodes[id.index()].client.waiting.pop_front() {
                self.finish_request(request, reply, trace);
            }
        }
    }

    /// Handles a line `CALL REPLY` of the client program.
    fn finish_call_of_program(&mut self, line: &str, trace: &mut Trace) {
        let (call, text) = line.split_once(' ').unwrap_or((line, ""));
        let request = match call.parse() {
            Ok(0) => Request::Form,
            Ok(call) => Request::Call(call),
            Err(_) => {
                return self.problems.add_error(format!(
                    "invalid line `{}` from the client program: expected the number of a call and its reply",
                    line.escape_debug()
                ));
            }
        };

        let reply = if text.starts_with("error") {
            Reply::Error(text.to_owned())
        } else {
            Reply::Text(text.to_owned())
        };
        self.finish_request(request, reply, trace);
    }

    fn finish_request(&mut self, request: Request, reply: Reply, trace: &mut Trace) {
        match (request, reply.result()) {
            (Request::Form, _) => self.form_reply = Some(reply),
            (Request::Call(call), Some(result)) => {
                let event = Event::new("observe Returned").with("call", Value::uint(call));
                trace.push(event.with("result", Value::uint(result)));
            }
            // An operation can take effect in spite of an error. So the call stays open, as if its
            // reply were lost.
            (Request::Call(_), None) => self.ignored_reply = Some(reply.text().to_owned()),
        }
    }
}
