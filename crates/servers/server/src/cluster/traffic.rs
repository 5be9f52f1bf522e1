//! Passes packets from the processes to the network, and back.

use std::io;
use std::net::SocketAddr;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::payload::http_label;
use modelfuzz_core::system::{Moved, Movement};
use modelfuzz_core::trace::{Event, Trace, Value};
use modelfuzz_loader::protocol::{Command, Connection, STANDARD_OUTPUT};

use super::Cluster;
use super::faults::Crash;
use super::time::STEP;
use crate::cluster::message;
use crate::cluster::network::{End, Packet};

impl Cluster {
    /// Returns whether a socket of a node receives connections or datagrams for an address.
    fn listens(&self, id: NodeId, is_udp: bool, to: SocketAddr) -> bool {
        self.nodes[id.index()]
            .listens
            .iter()
            .any(|port| port.receives(is_udp, to))
    }

    /// Returns whether both nodes are servers. Schedules see only the packets between servers.
    pub(super) fn are_servers(&self, from: NodeId, to: NodeId) -> bool {
        from.0 < self.size && to.0 < self.size
    }

    pub(super) fn handle_connect(
        &mut self,
        id: NodeId,
        connection: Connection,
        from: SocketAddr,
        to: SocketAddr,
    ) {
        match self.receiver(id, false, to) {
            Some(receiver) => {
                let end = End::node(id, connection);
                self.network.open(end, receiver, self.now);
                self.send(end, receiver, Packet::Connect { from, to });
            }
            None => self.nodes[id.index()]
                .answers
                .push(Command::Refused { connection }),
        }
    }

    pub(super) fn handle_datagram(
        &mut self,
        id: NodeId,
        from: SocketAddr,
        to: SocketAddr,
        bytes: Vec<u8>,
    ) {
        // Datagrams are never retransmitted, so a partition drops them.
        if let Some(receiver) = self.receiver(id, true, to)
            && !self.network.is_cut(id, receiver)
        {
            // Each datagram is its own stream, so schedules can drop and reorder it.
            let end = End::node(id, self.network.new_connection());
            self.send(end, receiver, Packet::Datagram { from, to, bytes });
        }
    }

    fn receiver(&self, sender: NodeId, is_udp: bool, to: SocketAddr) -> Option<NodeId> {
        self.network
            .owner(is_udp, to)
            .filter(|&id| id != sender && id.index() < self.nodes.len())
    }

    /// Passes the bytes that a node sent to the clients, or puts them into the network.
    pub(super) fn handle_bytes(
        &mut self,
        id: NodeId,
        connection: Connection,
        bytes: Vec<u8>,
        trace: &mut Trace,
    ) {
        if self.clients.has_connection(connection) {
            // The built-in clients read all bytes at once.
            if connection != STANDARD_OUTPUT {
                let node = &mut self.nodes[id.index()];
                node.acknowledgements.add(connection, bytes.len() as u64);
            }
            return self.clients.receive(id, connection, bytes, trace);
        }

        let from = End::node(id, connection);
        if let Some(to) = self.network.destination(from) {
            self.send(from, to, Packet::Data(bytes));
        }
    }

    /// Handles a node shutting down or closing its side of a connection.
    pub(super) fn handle_end(
        &mut self,
        id: NodeId,
        connection: Connection,
        packet: Packet,
        trace: &mut Trace,
    ) {
        if self.clients.has_connection(connection) {
            return self.clients.receive_end(id, connection, trace);
        }

        self.send_end(End::node(id, connection), packet);
    }

    fn send_end(&mut self, from: End, packet: Packet) {
        let to = if packet == Packet::Finish {
            self.network.destination(from)
        } else {
            self.network.close(from, &packet, self.now)
        };

        if let Some(to) = to {
            self.send(from, to, packet);
        }
    }

    /// Ends the connections of a node that is crashing. Its process must still exist.
    pub(super) fn end_connections(&mut self, id: NodeId, crash: Crash) -> io::Result<()> {
        if crash != Crash::Keep {
            self.network.power_off(id, self.now);
            return Ok(());
        }

        let process = self.processes.0[id.index()].as_mut();
        let resets = process.expect("only a running node crashes").resets()?;
        for end in self.network.open_ends(id) {
            let packet = if resets.contains(&end.id) {
                Packet::Reset
            } else {
                Packet::Close
            };
            self.send_end(end, packet);
        }
        Ok(())
    }

    fn send(&mut self, from: End, to: NodeId, packet: Packet) {
        self.record_client_message(from.host, to, &packet);

        let is_recorded = self.movements.is_some();
        let described = is_recorded.then(|| (message::describe(&packet), message::label(&packet)));
        let number = self.network.send(from, to, packet, self.now);

        if let Some((content, label)) = described {
            self.record_movement(
                number,
                from.host,
                to,
                Moved::Sent {
                    content,
                    label,
                    waits: false,
                },
            );
        }
    }

    /// Records an HTTP message to or from the client program.
    fn record_client_message(&mut self, from: NodeId, to: NodeId, packet: &Packet) {
        let program = self.client_program();
        let (sender, receiver) = match (program == Some(from), program == Some(to)) {
            (true, false) => ("the client".to_owned(), to.to_string()),
            (false, true) => (from.to_string(), "the client".to_owned()),
            _ => return,
        };

        if let (Some(messages), Packet::Data(bytes)) = (&mut self.clients.messages, packet)
            && let Some(label) = http_label(bytes)
        {
            messages.push(format!("{sender} sends to {receiver}: {label}"));
        }
    }

    fn record_movement(&mut self, message: u64, from: NodeId, to: NodeId, what: Moved) {
        if self.are_servers(from, to)
            && let Some(movements) = &mut self.movements
        {
            movements.push(Movement {
                message,
                from,
                to,
                what,
            });
        }
    }

    /// Delivers the next packet from one node to another. The link must have a packet.
    pub(crate) fn deliver(&mut self, from: NodeId, to: NodeId, trace: &mut Trace) {
        let next = self.network.take(from, to);
        let (end, sent) = next.expect("the link has a packet");
        self.now += STEP;

        // Without a user-supplied spec, delivery events provide the coverage.
        let is_visible = self.are_servers(from, to);
        if is_visible && !self.output.has_events() {
            let event = Event::new("Deliver")
                .with("i", Value::Node(from))
                .with("j", Value::Node(to))
                .with("m", message::describe(&sent.packet));
            trace.push(event);
        }
        let arrives = self.is_up(to);
        self.record_movement(
            sent.number,
            from,
            to,
            if arrives {
                Moved::Delivered
            } else {
                Moved::Lost
            },
        );

        let connection = self.network.arrive(end, to, &sent, self.now);
        let command = match (sent.packet, connection) {
            (
                Packet::Connect {
                    from: source,
                    to: target,
                },
                _,
            ) => {
                return self.connect(from, end.id, source, to, target, trace);
            }
            (Packet::Datagram { from, to, bytes }, _) => Command::Datagram { from, to, bytes },
            (Packet::Data(bytes), Some(connection)) => Command::Deliver { connection, bytes },
            (Packet::Finish, Some(connection)) => Command::Finished { connection },
            (Packet::Close, Some(connection)) => Command::Closed { connection },
            (Packet::Reset, Some(connection)) => Command::Reset { connection },
            // The kernel handles these packets without the process.
            (Packet::Probe, _) | (_, None) => return,
        };
        self.run(to, [command], trace);
    }

    /// Delivers a request to open a connection. The caller learns the result at once.
    fn connect(
        &mut self,
        caller: NodeId,
        connection: Connection,
        from: SocketAddr,
        id: NodeId,
        to: SocketAddr,
        trace: &mut Trace,
    ) {
        let end = End::node(caller, connection);
        if !self.listens(id, false, to) {
            return self.refuse(end, trace);
        }

        let accepted = self.network.establish(end, self.now);
        self.run(
            id,
            [Command::Accept {
                connection: accepted,
                from,
                to,
            }],
            trace,
        );
        self.run(caller, [Command::Connected { connection }], trace);
    }

    fn refuse(&mut self, caller: End, trace: &mut Trace) {
        self.network.discard(caller, self.now);
        self.run(
            caller.host,
            [Command::Refused {
                connection: caller.id,
            }],
            trace,
        );
    }

    /// Drops the next datagram from one node to another, or breaks the connection that would
    /// deliver next. TCP loses data only with the whole connection.
    pub(crate) fn drop_next(&mut self, from: NodeId, to: NodeId, trace: &mut Trace) {
        let end = self
            .network
            .next_end(from, to)
            .expect("the link has packets");
        self.cut(end, to, trace);
    }

    /// Breaks the connection from an end to a node.
    pub(super) fn cut(&mut self, end: End, to: NodeId, trace: &mut Trace) {
        for lost in self.network.cut(end, self.now) {
            self.record_movement(lost.number, end.host, to, Moved::Lost);
            if let Packet::Connect { .. } = lost.packet {
                self.refuse(end, trace);
            }
        }
    }
}
