//! The socket options that affect the simulation.
//!
//! The real descriptor cannot store them, because its defaults and limits come from the host's
//! kernel and sysctls.

use std::ffi::c_int;
use std::ops::RangeInclusive;
use std::time::Duration;

use libc::{IPPROTO_IP as IP, IPPROTO_IPV6 as IPV6, IPPROTO_TCP as TCP, SOL_SOCKET, SOL_UDP};

use super::{Errno, Kind, Socket, SocketId, Sockets, flow, udp};

/// The time after which Linux gives up on unacknowledged data, with `tcp_retries2` = 15.
const RETRANSMISSION_TIMEOUT: Duration = Duration::from_millis(924_600);

/// The longest wait between two retransmissions, in seconds.
const MAX_BACKOFF: u64 = 120;

/// The largest buffer that a program can ask for: `net.core.wmem_max` and `rmem_max`.
const MAX_BUFFER: usize = 4 << 20;

const MIN_SEND_BUFFER: usize = 4608;
const MIN_RECEIVE_BUFFER: usize = 2304;

/// The size of a TCP send buffer before autotuning, from `tcp_wmem`.
const INITIAL_SEND_BUFFER: usize = 16 << 10;

/// The values that an integer option can take.
enum Values {
    /// Any value other than 0 is stored as 1.
    Flag,
    /// Only the lowest byte is stored.
    Byte,
    Range(RangeInclusive<c_int>),
}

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
    /// The buffer sizes after doubling, if the program has set them.
    pub send_buffer: Option<usize>,
    pub receive_buffer: Option<usize>,
    pub reuse_port: c_int,
    pub segment_size: c_int,
    /// `UDP_GRO` allows the kernel to merge datagrams, which ours never does.
    gro: c_int,
    pub ipv4: IpOptions,
    pub ipv6: IpOptions,
}

/// The options of a UDP socket that exist for each version of IP.
#[derive(Clone, Copy)]
pub(super) struct IpOptions {
    /// The type of service or traffic class, whose lowest two bits are for ECN.
    pub class: c_int,
    pub receives_class: c_int,
    pub receives_destination: c_int,
}

impl IpOptions {
    const LINUX_DEFAULTS: IpOptions = IpOptions {
        class: 0,
        receives_class: 0,
        receives_destination: 0,
    };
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
        send_buffer: None,
        receive_buffer: None,
        reuse_port: 0,
        segment_size: 0,
        gro: 0,
        ipv4: IpOptions::LINUX_DEFAULTS,
        ipv6: IpOptions::LINUX_DEFAULTS,
    };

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

    pub fn user_timeout(&self) -> Option<Duration> {
        let timeout = Duration::from_millis(self.user_milliseconds as u64);
        (!timeout.is_zero()).then_some(timeout)
    }
}

impl Socket {
    /// Returns an integer option, or `None` if it is not simulated.
    pub(super) fn option(&mut self, level: c_int, name: c_int) -> Option<c_int> {
        let (default_send, default_receive) = if self.is_udp() {
            (udp::DEFAULT_BUFFER, udp::DEFAULT_BUFFER)
        } else {
            (INITIAL_SEND_BUFFER, flow::INITIAL_RECEIVE)
        };

        Some(match (level, name) {
            (SOL_SOCKET, libc::SO_SNDBUF) => {
                self.options.send_buffer.unwrap_or(default_send) as c_int
            }
            (SOL_SOCKET, libc::SO_RCVBUF) => {
                self.options.receive_buffer.unwrap_or(default_receive) as c_int
            }
            _ => *self.plain_option(level, name)?.0,
        })
    }

    /// Returns an option whose value is merely stored.
    fn plain_option(&mut self, level: c_int, name: c_int) -> Option<(&mut c_int, Values)> {
        use Values::{Byte, Flag, Range};

        let has_level = match level {
            TCP => !self.is_udp(),
            SOL_UDP | IP => self.is_udp(),
            IPV6 => self.is_udp() && self.is_v6,
            _ => true,
        };
        let options = has_level.then_some(&mut self.options)?;

        Some(match (level, name) {
            (SOL_SOCKET, libc::SO_KEEPALIVE) => (&mut options.keepalive, Flag),
            (SOL_SOCKET, libc::SO_REUSEPORT) => (&mut options.reuse_port, Flag),
            (TCP, libc::TCP_KEEPIDLE) => (&mut options.idle_seconds, Range(1..=32767)),
            (TCP, libc::TCP_KEEPINTVL) => (&mut options.probe_seconds, Range(1..=32767)),
            (TCP, libc::TCP_KEEPCNT) => (&mut options.probe_count, Range(1..=127)),
            (TCP, libc::TCP_SYNCNT) => (&mut options.syn_retries, Range(1..=127)),
            (TCP, libc::TCP_USER_TIMEOUT) => {
                (&mut options.user_milliseconds, Range(0..=c_int::MAX))
            }
            (SOL_UDP, libc::UDP_SEGMENT) => (&mut options.segment_size, Range(0..=65535)),
            (SOL_UDP, libc::UDP_GRO) => (&mut options.gro, Flag),
            (IP, libc::IP_TOS) => (&mut options.ipv4.class, Byte),
            (IP, libc::IP_RECVTOS) => (&mut options.ipv4.receives_class, Flag),
            (IP, libc::IP_PKTINFO) => (&mut options.ipv4.receives_destination, Flag),
            (IPV6, libc::IPV6_TCLASS) => (&mut options.ipv6.class, Range(-1..=255)),
            (IPV6, libc::IPV6_RECVTCLASS) => (&mut options.ipv6.receives_class, Flag),
            (IPV6, libc::IPV6_RECVPKTINFO) => (&mut options.ipv6.receives_destination, Flag),
            _ => return None,
        })
    }

    fn set_plain_option(&mut self, level: c_int, name: c_int, value: c_int) -> Result<(), Errno> {
        let (option, values) = self
            .plain_option(level, name)
            .expect("the option is simulated");

        *option = match values {
            Values::Flag => c_int::from(value != 0),
            Values::Byte => value & 0xff,
            // -1 selects the default.
            Values::Range(valid) if valid.contains(&value) => value.max(0),
            Values::Range(_) => return Err(libc::EINVAL),
        };
        Ok(())
    }
}

impl Sockets {
    /// Sets an option that [`Socket::option`] supports.
    pub(super) fn set_option(
        &mut self,
        id: SocketId,
        level: c_int,
        name: c_int,
        value: c_int,
    ) -> Result<(), Errno> {
        let now = self.now;
        let socket = self.get(id);
        let old_idle_time = socket.options.keepalive_time(0);

        // Linux doubles a buffer size to allow for its overhead, and reads it as unsigned.
        let size =
            |minimum| Some((2 * MAX_BUFFER.min(value.cast_unsigned() as usize)).max(minimum));
        match (level, name) {
            (SOL_SOCKET, libc::SO_SNDBUF) => socket.options.send_buffer = size(MIN_SEND_BUFFER),
            (SOL_SOCKET, libc::SO_RCVBUF) => {
                socket.options.receive_buffer = size(MIN_RECEIVE_BUFFER)
            }
            _ => socket.set_plain_option(level, name, value)?,
        }

        // Otherwise, probes that were never sent would count as unanswered.
        if let Kind::Stream(stream) = &mut socket.kind
            && socket.options.keepalive_time(0) != old_idle_time
        {
            stream.timers.restart_keepalive(now);
        }

        self.resize_buffers(id);
        Ok(())
    }
}
