//! Socket options. The loader stores them all, but only a few have any effect.

use alloc::vec;

use super::passing::credentials;
use super::{Peer, Socket};
use crate::protocol::{Report, SECOND, TcpTimeouts};
use crate::simulation::linux::*;
use crate::simulation::machine::plain::Plain;
use crate::simulation::open_files::FileId;
use crate::simulation::{Node, Outcome, require};

/// The maximum size of an option value, in bytes.
const MAX_VALUE: u32 = 256;

impl Socket {
    pub(super) fn is_on(&self, level: u32, name: u32) -> bool {
        self.options
            .get(&(level, name))
            .is_some_and(|value| value.iter().any(|&byte| byte != 0))
    }

    pub(super) fn protocol(&self) -> u32 {
        match (self.family, self.kind) {
            (AF_UNIX, _) => 0,
            (AF_NETLINK, _) => self.netlink_protocol,
            (_, SOCK_STREAM) => IPPROTO_TCP,
            _ => IPPROTO_UDP,
        }
    }

    /// Returns whether the socket has unread data or a zero `SO_LINGER` timeout.
    pub(super) fn resets_on_close(&self) -> bool {
        if self.has_input() {
            return true;
        }

        let value = self.options.get(&(SOL_SOCKET, SO_LINGER));
        let linger = value.and_then(|value| Linger::read_from(value));
        self.protocol() == IPPROTO_TCP
            && linger.is_some_and(|linger| linger.is_on != 0 && linger.seconds == 0)
    }

    /// Returns the value of `SO_RCVTIMEO` or `SO_SNDTIMEO` in nanoseconds.
    pub(super) fn timeout(&self, option: u32) -> Option<i64> {
        let time = Timeval::read_from(self.options.get(&(SOL_SOCKET, option))?)?;
        let seconds = time.seconds.clamp(0, 1 << 30);
        let microseconds = time.microseconds.clamp(0, 1 << 30);
        Some(seconds * SECOND + microseconds * 1000).filter(|&timeout| timeout > 0)
    }

    fn tcp_timeouts(&self) -> TcpTimeouts {
        let option = |name| u32::read_from(self.options.get(&(IPPROTO_TCP, name))?);
        let default = TcpTimeouts::DEFAULT;

        TcpTimeouts {
            has_keepalive: self.is_on(SOL_SOCKET, SO_KEEPALIVE),
            idle: option(TCP_KEEPIDLE).unwrap_or(default.idle),
            interval: option(TCP_KEEPINTVL).unwrap_or(default.interval),
            probes: option(TCP_KEEPCNT).unwrap_or(default.probes),
            syn_retries: option(TCP_SYNCNT).unwrap_or(default.syn_retries),
            user_timeout: option(TCP_USER_TIMEOUT).unwrap_or(default.user_timeout),
        }
    }
}

/// Fails if Linux would reject this TCP option value.
fn check_tcp_option(name: u32, value: &[u8]) -> Outcome<()> {
    let range = match name {
        TCP_KEEPIDLE | TCP_KEEPINTVL => 1..=32_767,
        TCP_KEEPCNT | TCP_SYNCNT => 1..=127,
        TCP_USER_TIMEOUT => 0..=i32::MAX.cast_unsigned(),
        _ => return Ok(()),
    };
    require(
        range.contains(&u32::read_from(value).ok_or(EINVAL)?),
        EINVAL,
    )
}

impl Node {
    /// Reports a connection's timeouts if they differ from the `known` ones. The controller runs
    /// the TCP timers, because only it knows which packets arrive.
    pub(super) fn report_timeouts(&mut self, id: FileId, known: TcpTimeouts) {
        let socket = self.socket_ref(id);
        let timeouts = socket.tcp_timeouts();

        if let Peer::Remote(connection) = socket.peer
            && timeouts != known
        {
            self.control.report(Report::SetsTimeouts {
                connection,
                timeouts,
            });
        }
    }

    pub(in crate::simulation::calls) fn setsockopt(
        &mut self,
        fd: i32,
        level: u32,
        name: u32,
        value: u64,
        length: u32,
    ) -> Outcome {
        let id = self.socket_of(fd)?;
        require(length <= MAX_VALUE, EINVAL)?;
        let value = self.memory.bytes(value, length.into())?.to_vec();

        let socket = self.socket_mut(id);
        require(level == SOL_SOCKET || socket.family != AF_UNIX, EOPNOTSUPP)?;
        require(
            level != IPPROTO_IPV6 || socket.family == AF_INET6,
            ENOPROTOOPT,
        )?;
        require(level != IPPROTO_TCP || !socket.is_datagram(), ENOPROTOOPT)?;
        if level == IPPROTO_TCP {
            check_tcp_option(name, &value)?;
        }

        if level == SOL_SOCKET
            && matches!(
                name,
                SO_SNDBUF | SO_RCVBUF | SO_SNDBUFFORCE | SO_RCVBUFFORCE
            )
        {
            self.set_buffer_size(id, name, u32::read_from(&value).ok_or(EINVAL)?);
        } else {
            let known = socket.tcp_timeouts();
            socket.options.insert((level, name), value);
            self.report_timeouts(id, known);
        }
        Ok(0)
    }

    pub(in crate::simulation::calls) fn getsockopt(
        &mut self,
        fd: i32,
        level: u32,
        name: u32,
        buffer: u64,
        size_address: u64,
    ) -> Outcome {
        let id = self.socket_of(fd)?;
        let size = self.memory.get::<u32>(size_address)?;

        let socket = self.socket_mut(id);
        let number = |value: u32| value.to_le_bytes().to_vec();
        let value = match (level, name) {
            (SOL_SOCKET, SO_ERROR) => number(socket.error.take().map_or(0, |error| error.0.into())),
            (SOL_SOCKET, SO_TYPE) => number(socket.kind),
            (SOL_SOCKET, SO_DOMAIN) => number(socket.family),
            (SOL_SOCKET, SO_PROTOCOL) => number(socket.protocol()),
            (SOL_SOCKET, SO_ACCEPTCONN) => number(socket.is_listener().into()),
            (SOL_SOCKET, SO_RCVBUF | SO_SNDBUF) => number(socket.buffer_size(name) as u32),
            (SOL_SOCKET, SO_REUSEADDR | SO_REUSEPORT | SO_KEEPALIVE | SO_BROADCAST)
            | (IPPROTO_TCP, TCP_NODELAY) => number(socket.is_on(level, name).into()),
            (IPPROTO_TCP, TCP_KEEPIDLE) => number(socket.tcp_timeouts().idle),
            (IPPROTO_TCP, TCP_KEEPINTVL) => number(socket.tcp_timeouts().interval),
            (IPPROTO_TCP, TCP_KEEPCNT) => number(socket.tcp_timeouts().probes),
            (IPPROTO_TCP, TCP_SYNCNT) => number(socket.tcp_timeouts().syn_retries),
            (SOL_SOCKET, SO_PEERCRED) => credentials(socket.peer_process),
            _ => match socket.options.get(&(level, name)) {
                Some(value) => value.clone(),
                None => vec![0; size.min(MAX_VALUE) as usize],
            },
        };

        let length = self.scatter(&[Buffer::new(buffer, size.into())], &value)?;
        self.answer(size_address, length as u32)
    }
}
