//! The timers with which TCP gives up on a silent peer. See tcp(7).
//!
//! Retransmissions and keepalive probes are invisible to schedules. A packet waits in the network
//! until its link works again, and only the moment at which Linux would give up is computed.

use modelfuzz_loader::protocol::{MILLISECOND, SECOND, TcpTimeouts};

use super::tcp::Socket;
use super::{End, Network};

/// The first retransmission timeout of a connection in a fast network, and that of a SYN.
const MIN_RTO: i64 = 200 * MILLISECOND;
const SYN_RTO: i64 = SECOND;

const MAX_RTO: i64 = 120 * SECOND;

/// The effective defaults of `tcp_retries2` and `tcp_orphan_retries`.
const RETRIES: u32 = 15;
const ORPHAN_RETRIES: u32 = 8;

/// Returns the time until the last retransmission has gone unanswered, with exponential backoff.
fn backoff(mut timeout: i64, retries: u32) -> i64 {
    let mut total = 0;
    for _ in 0..=retries {
        total += timeout;
        timeout = MAX_RTO.min(2 * timeout);
    }
    total
}

impl Socket {
    fn user_timeout(&self) -> Option<i64> {
        let milliseconds = i64::from(self.timeouts.user_timeout);
        (milliseconds > 0).then_some(milliseconds * MILLISECOND)
    }

    /// Returns how long a packet may stay unacknowledged.
    fn retransmission_limit(&self) -> i64 {
        if self.peer.is_none() {
            let limit = backoff(SYN_RTO, self.timeouts.syn_retries);
            return self.user_timeout().map_or(limit, |user| user.min(limit));
        }

        match self.user_timeout() {
            // The user timeout counts from the first retransmission, which follows a loss probe.
            Some(timeout) => 2 * MIN_RTO + timeout,
            None if self.is_orphan => backoff(MIN_RTO, ORPHAN_RETRIES),
            None => backoff(MIN_RTO, RETRIES),
        }
    }

    fn next_probe(&self) -> Option<i64> {
        let TcpTimeouts {
            has_keepalive,
            idle,
            interval,
            ..
        } = self.timeouts;
        let seconds = i64::from(idle) + i64::from(self.probes) * i64::from(interval);
        has_keepalive.then_some(self.idle_since + seconds * SECOND)
    }

    fn has_probed_enough(&self, now: i64) -> bool {
        match self.user_timeout() {
            Some(timeout) => self.probes > 0 && now - self.idle_since >= timeout,
            None => self.probes >= self.timeouts.probes,
        }
    }
}

impl Network {
    pub(crate) fn set_timeouts(&mut self, end: End, timeouts: TcpTimeouts, now: i64) {
        if let Some(socket) = self.sockets.get_mut(&end) {
            if !socket.timeouts.has_keepalive {
                socket.restart_keepalive(now);
            }
            socket.timeouts = timeouts;
        }
    }

    /// Delivers the acknowledgements that a fault has held back, if that fault is over.
    pub(crate) fn deliver_late_acknowledgements(&mut self, now: i64) {
        let mut acknowledged = Vec::new();
        for (end, socket) in &self.sockets {
            if socket.unacknowledged_since.is_some() && self.has_round_trip(*end, socket) {
                acknowledged.push(*end);
            }
        }

        for end in acknowledged {
            let socket = self
                .sockets
                .get_mut(&end)
                .expect("the socket was just seen");
            socket.unacknowledged_since = None;
            socket.restart_keepalive(now);
        }
    }

    fn has_round_trip(&self, end: End, socket: &Socket) -> bool {
        self.reaches(end.host, socket.to) && self.reaches(socket.to, end.host)
    }

    /// Returns when a socket sent its oldest unacknowledged packet.
    fn waiting_since(&self, end: End, socket: &Socket) -> Option<i64> {
        let in_flight = self
            .streams
            .get(&end)
            .map(|stream| stream.packets[0].sent_at);
        socket.unacknowledged_since.or(in_flight)
    }

    /// Returns the time and the socket of the earliest timer.
    pub(crate) fn next_timer(&self) -> Option<(i64, End)> {
        let mut next: Option<(i64, End)> = None;
        for (&end, socket) in &self.sockets {
            let time = match self.waiting_since(end, socket) {
                // The packet is about to arrive.
                Some(_) if self.has_round_trip(end, socket) => None,
                Some(since) => Some(since + socket.retransmission_limit()),
                None => socket.next_probe(),
            };

            if let Some(time) = time
                && self.suspended != Some(end.host)
                && next.is_none_or(|(earliest, _)| time < earliest)
            {
                next = Some((time, end));
            }
        }
        next
    }

    /// Fires the timer of a socket. Returns whether its process gets `ETIMEDOUT`.
    pub(crate) fn fire_timer(&mut self, end: End, now: i64) -> bool {
        let socket = &self.sockets[&end];
        let is_open = !socket.is_orphan;

        if self.waiting_since(end, socket).is_some() {
            self.discard(end, now);
            return is_open;
        }

        if socket.has_probed_enough(now) {
            // Linux sends one RST here, which a one-way cut may let through.
            if let Some(peer) = self
                .peer(end)
                .filter(|peer| !self.is_cut(end.host, peer.host))
            {
                self.send_reset_to(peer, now);
            }
            self.discard(end, now);
            return is_open;
        }

        self.probe(end, now);
        false
    }

    fn probe(&mut self, end: End, now: i64) {
        let is_answered = self.has_round_trip(end, &self.sockets[&end]);
        if is_answered && self.peer(end).is_none() {
            self.send_reset_to(end, now);
        }

        let socket = self.sockets.get_mut(&end).expect("the timer has a socket");
        if is_answered {
            socket.restart_keepalive(now);
        } else {
            socket.probes += 1;
        }
    }
}
