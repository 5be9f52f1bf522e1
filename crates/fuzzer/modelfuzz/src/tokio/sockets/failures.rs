//! The effects of crashes, partitions and lost messages on TCP connections.
//!
//! When a process is killed, the kernel closes its sockets and answers later segments with a reset.
//! Power failures and partitions are silent, so only [timers](super::timers) can detect them.

use std::time::Duration;

use super::segment::{Content, Segment};
use super::timers::Peer;
use super::{Kind, Packet, SocketId, Sockets};
use crate::NodeId;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::tokio) enum Machine {
    Running,
    /// The process is dead, but the kernel still answers.
    Killed,
    PoweredOff,
}

impl Sockets {
    /// Closes all sockets, as the kernel does for a process that is killed.
    pub fn kill(&mut self) {
        self.machines[self.node.index()].set(Machine::Killed);

        for id in Vec::from_iter(self.by_id.keys().copied()) {
            // Closing a listener also closes the connections in its backlog.
            if self.by_id.contains_key(&id) {
                self.close_tcp(id);
            }
        }
    }

    /// Leaves the other end of each connection half-open.
    pub fn power_off(&mut self) {
        self.machines[self.node.index()].set(Machine::PoweredOff);

        let now = self.now;
        for id in self.intact_streams() {
            self.known_stream(id).connection.forget(now);
        }
    }

    /// Handles a packet that the network has dropped, or whose receiver is down.
    pub fn lose(&mut self, packet: &Packet) {
        match packet {
            Packet::Tcp(segment) => self.lose_segment(segment),
            Packet::Udp(datagram) => self.lose_datagram(datagram),
            Packet::PortUnreachable(_) => {}
        }
    }

    fn lose_segment(&mut self, segment: &Segment) {
        let machines = self.machines.clone();
        let Some((id, stream)) = self.intact_stream(|stream| stream.carries(segment)) else {
            return;
        };

        let is_sender = stream.is_client != segment.is_for_client;
        match machines[stream.peer.index()].get() {
            Machine::PoweredOff if is_sender && !segment.content.is_numbered() => {}
            // One segment is enough to connect, or to provoke a reset.
            Machine::PoweredOff if is_sender => {
                stream.to_retransmit.get_or_insert_with(|| segment.clone());
            }
            Machine::Killed if is_sender && !segment.provokes_reset() => segment.acknowledge(),
            _ => {
                stream.reset();
                self.signal_error(id);
            }
        }
    }

    /// Updates the reachable machines. `cut_off` lists those on the other side of a partition.
    pub fn update_network(&mut self, cut_off: &[NodeId]) {
        self.unreachable.clear();
        for peer in (0..self.nodes).map(NodeId) {
            if cut_off.contains(&peer) || self.machines[peer.index()].get() == Machine::PoweredOff {
                self.unreachable.push(peer);
            }
        }

        let now = self.now;
        for id in self.intact_streams() {
            if !self.peer_state(id).is_reachable {
                continue;
            }

            let stream = self.known_stream(id);
            let was_waiting = stream.timers.retransmits_since.take().is_some();
            if was_waiting {
                stream.timers.restart_keepalive(now);
            }

            if let Some(segment) = stream.to_retransmit.take() {
                let peer = stream.peer;
                self.post(peer, Packet::Tcp(segment));
            } else if was_waiting && stream.probes_window() {
                self.send_segment(id, Content::WindowProbe);
            }
        }
    }

    /// Fires the timers up to `now`. Kernel timers are never late, so call this before every input
    /// and every network change.
    pub fn advance_to(&mut self, now: Duration) {
        if std::mem::replace(&mut self.now, now) == now {
            return;
        }

        for id in self.intact_streams() {
            let (options, peer) = (self.get(id).options, self.peer_state(id));
            let stream = self.known_stream(id);
            let ending = stream.timers.fire(now, &options, peer);
            let Some((error, time)) = ending.or_else(|| stream.fire_stall(now)) else {
                continue;
            };

            stream.fail(error);
            stream.connection.forget(time);
            self.signal_error(id);

            // The peer does not read, or has come back after the last probe.
            if error == libc::ETIMEDOUT && peer.is_reachable {
                self.send_segment(id, Content::Reset);
            }
        }
    }

    /// Starts the timers for unresponsive peers. Returns the delay of the first timer that could break
    /// a connection or wake a sender.
    pub fn start_timers(&mut self) -> Option<Duration> {
        let now = self.now;
        let mut deadlines = Vec::from_iter(self.has_blocked_sender().then_some(now));

        for id in self.intact_streams() {
            let (options, peer) = (self.get(id).options, self.peer_state(id));
            let stream = self.known_stream(id);

            if !peer.is_reachable {
                stream.timers.may_be_half_open = true;
                if stream.awaits_acknowledgement() {
                    stream.timers.retransmits_since.get_or_insert(now);
                }
            }
            if stream.timers.may_be_half_open {
                deadlines.extend(stream.timers.deadline(&options, peer.has_accepted));
            }
            deadlines.extend(stream.watch_stall(now, options.user_timeout()));
        }

        // A new option may have moved a deadline into the past. As on Linux, it fires a moment later.
        let delay = deadlines.into_iter().min()?.saturating_sub(now);
        Some(delay.max(Duration::from_millis(1)))
    }

    pub(super) fn signal_error(&mut self, id: SocketId) {
        self.changed.insert(id);
        self.has_new_error = true;
    }

    fn peer_state(&mut self, id: SocketId) -> Peer {
        let stream = self.known_stream(id);
        let node = stream.peer;

        Peer {
            has_accepted: stream.is_connected(),
            forgot_at: stream.connection.forgotten_at.get(),
            is_reachable: !self.unreachable.contains(&node),
        }
    }

    fn intact_streams(&self) -> Vec<SocketId> {
        let mut ids = Vec::new();
        for (id, socket) in &self.by_id {
            if matches!(&socket.kind, Kind::Stream(stream) if !stream.is_broken) {
                ids.push(*id);
            }
        }
        ids
    }
}
