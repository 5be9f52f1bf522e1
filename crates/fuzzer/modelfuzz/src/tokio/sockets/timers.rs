//! The retransmission timer and the keepalive timer at one end of a TCP connection.
//!
//! Acknowledgements and probes are not sent over the simulated network, because they would crowd
//! out the choices that matter. A reachable machine answers immediately, so only a partition or a
//! power failure causes a timeout; a message that the schedule merely delays does not.
//! The exception is `TCP_USER_TIMEOUT`, which also limits the wait for a peer that does not read.

use std::ffi::c_int;
use std::time::Duration;

use super::Errno;
use super::options::Options;

#[derive(Default)]
pub(super) struct Timers {
    /// When this end began retransmitting to an unreachable peer.
    pub retransmits_since: Option<Duration>,
    idle_since: Duration,
    unanswered_probes: c_int,
    /// Whether the peer has been unreachable since it last answered a probe.
    pub may_be_half_open: bool,
    /// The wait of a blocked writer that has set `TCP_USER_TIMEOUT`.
    pub stall: Option<Stall>,
}

/// A writer gives up at the deadline, unless its peer has read more by then.
#[derive(Clone, Copy)]
pub(super) struct Stall {
    pub deadline: Duration,
    pub read: usize,
}

/// The state of the other end.
#[derive(Clone, Copy)]
pub(super) struct Peer {
    pub has_accepted: bool,
    pub is_reachable: bool,
    /// The time at which the peer lost the connection without telling this end.
    pub forgot_at: Option<Duration>,
}

impl Timers {
    pub fn restart_keepalive(&mut self, now: Duration) {
        self.idle_since = now;
        self.unanswered_probes = 0;
    }

    /// Returns the time at which the next timer fires.
    pub fn deadline(&self, options: &Options, has_accepted: bool) -> Option<Duration> {
        match (self.retransmits_since, has_accepted) {
            (Some(since), true) => Some(since + options.data_timeout()),
            (Some(since), false) => Some(since + options.connect_timeout()),
            (None, true) => Some(self.idle_since + options.keepalive_time(self.unanswered_probes)?),
            (None, false) => None,
        }
    }

    /// Fires all timers up to `now`. Returns the error that ends the connection, with its time.
    pub fn fire(
        &mut self,
        now: Duration,
        options: &Options,
        peer: Peer,
    ) -> Option<(Errno, Duration)> {
        while let Some(time) = self.deadline(options, peer.has_accepted)
            && time <= now
        {
            if self.retransmits_since.is_some() || options.has_probed_enough(self.unanswered_probes)
            {
                return Some((libc::ETIMEDOUT, time));
            }

            if !peer.is_reachable {
                self.unanswered_probes += 1;
            } else if peer.forgot_at.is_some_and(|forgot_at| forgot_at < time) {
                return Some((libc::ECONNRESET, time));
            } else {
                self.restart_keepalive(time);
                self.may_be_half_open = false;
            }
        }
        None
    }
}
