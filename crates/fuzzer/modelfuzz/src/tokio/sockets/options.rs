//! The socket options that decide when and how a TCP connection ends.
//!
//! The real descriptor cannot store them, because its defaults come from the host's sysctls.

use std::ffi::c_int;
use std::ops::RangeInclusive;
use std::time::Duration;

use super::{Errno, Kind, SocketId, Sockets};

/// The time after which Linux gives up on unacknowledged data, with `tcp_retries2` = 15.
const RETRANSMISSION_TIMEOUT: Duration = Duration::from_millis(924_600);

/// The longest wait between two retransmissions, in seconds.
const MAX_BACKOFF: u64 = 120;

#[derive(Clone, Copy)]
pub(super) struct Options {
    keepalive: c_int,
    idle_seconds: c_int,
    probe_seconds: c_int,
    probe_count: c_int,
    syn_retries: c_int,
    user_milliseconds: c_int,
    /// Whether `SO_LINGER` is enabled with a zero timeout.
    pub resets_on_close: bool,
}

impl Options {
    pub const LINUX_DEFAULTS: Options = Options {
        keepalive: 0,
        idle_seconds: 7200,
        probe_seconds: 75,
        probe_count: 9,
        syn_retries: 6,
        user_milliseconds: 0,
        resets_on_close: false,
    };

    /// Returns an integer option and its valid values, or `None` if it is not simulated.
    pub fn integer(
        &mut self,
        level: c_int,
        name: c_int,
    ) -> Option<(&mut c_int, RangeInclusive<c_int>)> {
        use libc::{IPPROTO_TCP as TCP, SOL_SOCKET};

        Some(match (level, name) {
            (SOL_SOCKET, libc::SO_KEEPALIVE) => (&mut self.keepalive, 0..=1),
            (TCP, libc::TCP_KEEPIDLE) => (&mut self.idle_seconds, 1..=32767),
            (TCP, libc::TCP_KEEPINTVL) => (&mut self.probe_seconds, 1..=32767),
            (TCP, libc::TCP_KEEPCNT) => (&mut self.probe_count, 1..=127),
            (TCP, libc::TCP_SYNCNT) => (&mut self.syn_retries, 1..=127),
            (TCP, libc::TCP_USER_TIMEOUT) => (&mut self.user_milliseconds, 0..=c_int::MAX),
            _ => return None,
        })
    }

    pub fn connect_timeout(&self) -> Duration {
        let (mut total, mut backoff) = (Duration::ZERO, 1);
        for _ in 0..=self.syn_retries {
            total += Duration::from_secs(backoff);
            backoff = MAX_BACKOFF.min(2 * backoff);
        }

        total.min(self.user_timeout().unwrap_or(total))
    }

    pub fn data_timeout(&self) -> Duration {
        self.user_timeout().unwrap_or(RETRANSMISSION_TIMEOUT)
    }

    /// Returns the idle time at which the keepalive timer fires, after some unanswered probes.
    pub fn keepalive_time(&self, probes: c_int) -> Option<Duration> {
        let seconds = self.idle_seconds + probes * self.probe_seconds;
        (self.keepalive != 0).then_some(Duration::from_secs(seconds as u64))
    }

    /// Returns whether the keepalive timer ends the connection instead of sending another probe.
    pub fn has_probed_enough(&self, probes: c_int) -> bool {
        match self.user_timeout() {
            Some(timeout) => probes > 0 && self.keepalive_time(probes) >= Some(timeout),
            None => probes >= self.probe_count,
        }
    }

    fn user_timeout(&self) -> Option<Duration> {
        let timeout = Duration::from_millis(self.user_milliseconds as u64);
        (!timeout.is_zero()).then_some(timeout)
    }
}

impl Sockets {
    /// Sets an option that [`Options::integer`] supports.
    pub(super) fn set_option(
        &mut self,
        id: SocketId,
        level: c_int,
        name: c_int,
        mut value: c_int,
    ) -> Result<(), Errno> {
        let now = self.now;
        let socket = self.get(id);
        let old_idle_time = socket.options.keepalive_time(0);

        if (level, name) == (libc::SOL_SOCKET, libc::SO_KEEPALIVE) {
            value = c_int::from(value != 0);
        }
        let (option, valid) = socket
            .options
            .integer(level, name)
            .expect("the option is simulated");
        if !valid.contains(&value) {
            return Err(libc::EINVAL);
        }
        *option = value;

        // Otherwise, probes that were never sent would count as unanswered.
        if let Kind::Stream(stream) = &mut socket.kind
            && socket.options.keepalive_time(0) != old_idle_time
        {
            stream.timers.restart_keepalive(now);
        }
        Ok(())
    }
}
