//! Sends and receives bytes and datagrams.

use alloc::vec::Vec;
use core::mem::{offset_of, take};
use core::net::SocketAddr;

use super::{Address, Peer, State};
use crate::protocol::{MAX_REPLY_BYTES, Report, STANDARD_OUTPUT, is_same_host};
use crate::simulation::calls::pipes::take_bytes;
use crate::simulation::calls::transfer::{part_of, total_length};
use crate::simulation::linux::*;
use crate::simulation::open_files::FileId;
use crate::simulation::{Node, Outcome, Stop, require};

/// The maximum UDP payload, in bytes.
const MAX_DATAGRAM: usize = 65_507;

/// The number of send buffer bytes that a Unix datagram cannot use.
const RESERVED_BYTES: usize = 32;

// The offsets of the fields that calls write.
const NAME_LENGTH: u64 = offset_of!(Message, name_length) as u64;
const CONTROL_LENGTH: u64 = offset_of!(Message, control_length) as u64;
const FLAGS: u64 = offset_of!(Message, flags) as u64;
const MESSAGE_LENGTH: u64 = offset_of!(MessageWithLength, length) as u64;

/// The result of a read.
struct Received {
    /// The data. A datagram is not truncated here, even if it exceeds the buffers.
    bytes: Vec<u8>,
    from: Option<Address>,
}

/// The number of bytes that a client program can write before it next blocks.
const MAX_ANSWERED: usize = 2 * MAX_REPLY_BYTES;

impl Node {
    pub(in crate::simulation::calls) fn sendto(
        &mut self,
        fd: i32,
        buffers: &[Buffer],
        flags: u32,
        address: u64,
        length: u32,
    ) -> Outcome {
        let id = self.socket_of(fd)?;
        let to = self.destination(id, address, length)?;
        self.send_buffers(id, buffers, flags, to, Vec::new())
    }

    /// Reads a send call's destination address, unless the socket ignores it.
    fn destination(&self, id: FileId, address: u64, length: u32) -> Outcome<Option<Address>> {
        let socket = self.socket_ref(id);
        Ok(match socket.state {
            _ if address == 0 || length == 0 || socket.protocol() == IPPROTO_TCP => None,
            _ if socket.kind == SOCK_SEQPACKET => None,
            _ if socket.is_datagram() => Some(self.read_address(id, address, length)?),
            State::Connected => return Err(EISCONN.into()),
            _ => return Err(EOPNOTSUPP.into()),
        })
    }

    /// Sends the buffers, attaching any passed files to the first bytes.
    fn send_buffers(
        &mut self,
        id: FileId,
        buffers: &[Buffer],
        flags: u32,
        to: Option<Address>,
        files: Vec<FileId>,
    ) -> Outcome {
        if flags & MSG_OOB != 0 {
            return Err(self.unsupported("MSG_OOB", EOPNOTSUPP));
        }

        if self.socket_ref(id).kind == SOCK_STREAM {
            return self.send_stream(id, buffers, flags, files);
        }

        let bytes = self.gather(buffers)?;
        self.mix_bytes(&bytes);
        let length = self.send_to(id, bytes, flags, to)?;
        self.pass_files(id, files, length);
        Ok(length)
    }

    /// Sends the buffers in chunks that fit in the send buffer.
    fn send_stream(
        &mut self,
        id: FileId,
        buffers: &[Buffer],
        flags: u32,
        mut files: Vec<FileId>,
    ) -> Outcome {
        let mut done = take(&mut self.thread_mut().call.done);
        loop {
            // After a partial write, the error is left for the next call.
            let socket = self.socket_ref(id);
            if done > 0 && socket.is_write_closed {
                return Ok(done);
            }

            // An empty chunk would succeed even if the buffer were full.
            let length = socket.free_space().max(1) as u64;
            let bytes = self.gather(&part_of(buffers, done, length))?;
            self.mix_bytes(&bytes);

            match self.send_to(id, bytes, flags, None) {
                Ok(length) => {
                    self.pass_files(id, take(&mut files), length);
                    done += length;
                }
                Err(Stop::Error(_)) if done > 0 => return Ok(done),
                Err(stop) => {
                    self.thread_mut().call.done = done;
                    return Err(stop);
                }
            }
            if done >= total_length(buffers) {
                return Ok(done);
            }
        }
    }

    pub(in crate::simulation::calls) fn sendmsg(
        &mut self,
        fd: i32,
        message: u64,
        flags: u32,
    ) -> Outcome {
        let header: Message = self.memory.get(message)?;
        let id = self.socket_of(fd)?;

        // On Internet sockets, ancillary data only selects details such as the interface.
        let mut files = Vec::new();
        if self.socket_ref(id).family == AF_UNIX && self.thread().call.done == 0 {
            files = self.files_to_pass(id, header.control, header.control_length)?;
        }

        let buffers = self.buffers(header.buffers, header.buffer_count)?;
        let to = self.destination(id, header.name, header.name_length)?;
        self.send_buffers(id, &buffers, flags, to, files)
    }

    /// Sends as much as fits in the send buffer. Blocks only if nothing fits.
    pub(in crate::simulation::calls) fn send(&mut self, id: FileId, bytes: Vec<u8>) -> Outcome {
        self.send_to(id, bytes, 0, None)
    }

    fn send_to(
        &mut self,
        id: FileId,
        mut bytes: Vec<u8>,
        flags: u32,
        to: Option<Address>,
    ) -> Outcome {
        let length = bytes.len() as u64;
        let socket = self.socket_mut(id);
        if socket.kind != SOCK_STREAM {
            self.send_datagram(id, bytes, flags, to)?;
            return Ok(length);
        }

        if socket.family != AF_UNIX
            && let Some(error) = socket.error.take()
        {
            return Err(self.write_error(error, flags));
        }

        match socket.state {
            State::Connecting if flags & MSG_DONTWAIT != 0 => return Err(EAGAIN.into()),
            State::Connecting => return Err(self.wait_for_file(id, None)),
            State::Connected if !socket.is_write_closed => {}
            State::New | State::Listening(_) if socket.family == AF_UNIX => {
                return Err(ENOTCONN.into());
            }
            _ => return Err(self.write_error(EPIPE, flags)),
        }

        if bytes.is_empty() {
            return Ok(0);
        }
        bytes.truncate(socket.free_space());
        if bytes.is_empty() {
            return Err(self.wait_for_socket(id, flags, SO_SNDTIMEO));
        }

        // The controller does not acknowledge a client program's output.
        let (peer, length) = (socket.peer, bytes.len() as u64);
        if peer != Peer::Remote(STANDARD_OUTPUT) {
            self.change_send_buffer(id, |socket| socket.unacknowledged.sent += bytes.len());
        }

        match peer {
            // The controller has enough output to detect the error, and more would exhaust memory.
            Peer::Remote(STANDARD_OUTPUT) if self.control.answered > MAX_ANSWERED => {}
            Peer::Remote(connection @ STANDARD_OUTPUT) => {
                self.control.answered += bytes.len();
                self.control.report(Report::Sends { connection, bytes });
            }
            Peer::Remote(connection) => self.control.report(Report::Sends { connection, bytes }),
            Peer::Local(peer) => {
                self.socket_mut(peer).last_sender = self.running;
                self.add_input(peer, &bytes);
            }
            // The write succeeds, and the peer responds with a reset.
            Peer::None => self.fail(id, EPIPE),
        }
        Ok(length)
    }

    fn write_error(&mut self, error: Errno, flags: u32) -> Stop {
        if error == EPIPE && flags & MSG_NOSIGNAL == 0 {
            self.raise(SIGPIPE);
        }
        error.into()
    }

    fn send_datagram(
        &mut self,
        id: FileId,
        bytes: Vec<u8>,
        flags: u32,
        to: Option<Address>,
    ) -> Outcome<()> {
        let socket = self.socket_mut(id);
        if socket.family == AF_NETLINK {
            return self.answer_netlink(id, &bytes);
        }

        let no_address = if socket.family == AF_UNIX {
            ENOTCONN
        } else {
            EDESTADDRREQ
        };
        require(to.is_some() || socket.state == State::Connected, no_address)?;
        if let Some(error) = socket.error.take() {
            return Err(error.into());
        }
        require(!socket.is_write_closed, EPIPE)?;

        let receiver = match (to, &socket.remote, socket.peer) {
            (Some(Address::Internet(to)), ..) | (None, &Some(Address::Internet(to)), _) => {
                return self.send_udp(id, bytes, to);
            }
            (Some(Address::Unix { name, .. }), ..) => self.find_unix_socket(&name)?,
            (Some(Address::Netlink { .. }), ..) => unreachable!("only netlink has this address"),
            (None, _, Peer::Local(peer)) => peer,
            (None, ..) => {
                // The peer is closed. Linux disconnects the socket when it notices.
                (socket.state, socket.remote) = (State::New, None);
                socket.datagrams.clear();
                return Err(ECONNREFUSED.into());
            }
        };
        self.check_receiver(id, receiver)?;
        require(!self.socket_ref(receiver).is_read_closed, EPIPE)?;
        let size = self.socket_ref(id).buffer_size(SO_SNDBUF);
        require(bytes.len() + RESERVED_BYTES <= size, EMSGSIZE)?;
        if self.is_queue_full(id, receiver) {
            return Err(self.wait_for_socket(id, flags, SO_SNDTIMEO));
        }

        let from = self.socket_ref(id).local.clone();
        self.socket_mut(receiver).datagrams.push_back((from, bytes));
        self.socket_mut(receiver).last_sender = self.running;
        self.files.notify(receiver, EPOLLIN);
        Ok(())
    }

    /// Fails unless a Unix socket accepts datagrams from `sender`.
    pub(super) fn check_receiver(&self, sender: FileId, receiver: FileId) -> Outcome<()> {
        let socket = self.socket_ref(receiver);
        require(socket.kind == self.socket_ref(sender).kind, EPROTOTYPE)?;
        require(
            socket.state == State::New || socket.peer == Peer::Local(sender),
            EPERM,
        )
    }

    fn send_udp(&mut self, id: FileId, bytes: Vec<u8>, to: SocketAddr) -> Outcome<()> {
        self.require_resumed()?;
        require(to.port() != 0, EINVAL)?;
        require(bytes.len() <= MAX_DATAGRAM, EMSGSIZE)?;
        let (from, to) = self.route_packet(id, to)?;

        if self.is_own(to.ip()) && self.datagram_receiver(from, to).is_some() {
            self.receive_datagram(from, to, bytes);
        } else if self.may_be_remote(to.ip()) {
            self.control.report(Report::Datagram { from, to, bytes });
        } else if self.socket_ref(id).remote == Some(Address::Internet(to)) {
            self.socket_mut(id).error = Some(ECONNREFUSED);
            self.files.notify(id, EPOLLIN | EPOLLOUT);
        }
        Ok(())
    }

    /// Delivers a datagram to the matching socket, if there is one and it has room.
    pub(in crate::simulation) fn receive_datagram(
        &mut self,
        from: SocketAddr,
        to: SocketAddr,
        bytes: Vec<u8>,
    ) {
        if let Some(id) = self.datagram_receiver(from, to)
            && self.socket_ref(id).queue_size() < self.socket_ref(id).buffer_size(SO_RCVBUF)
        {
            let datagram = (Some(Address::Internet(from)), bytes);
            self.socket_mut(id).datagrams.push_back(datagram);
            self.files.notify(id, EPOLLIN);
        }
    }

    fn datagram_receiver(&self, from: SocketAddr, to: SocketAddr) -> Option<FileId> {
        self.find_closest(to, |socket| {
            let accepts_sender = match socket.remote {
                Some(Address::Internet(peer)) => {
                    peer.port() == from.port() && is_same_host(peer.ip(), from.ip())
                }
                _ => true,
            };
            accepts_sender && socket.port().is_some_and(|port| port.receives(true, to))
        })
    }

    /// Takes up to `length` bytes, or one datagram, from a socket. `flags` are as for `recv`.
    fn receive(&mut self, id: FileId, length: u64, flags: u32) -> Outcome<Received> {
        require(flags & MSG_OOB == 0, EINVAL)?;
        require(flags & MSG_ERRQUEUE == 0, EAGAIN)?;
        let removes = flags & MSG_PEEK == 0;
        let can_wait = self.can_wait(id, flags);
        if removes {
            self.notify_senders(id);
        }

        let socket = self.socket_mut(id);
        if socket.kind != SOCK_STREAM {
            let has_connection = socket.kind == SOCK_SEQPACKET;
            require(
                !has_connection || socket.state == State::Connected,
                ENOTCONN,
            )?;
            if let Some(error) = socket.error.take() {
                return Err(error.into());
            }
            let next = if removes {
                socket.datagrams.pop_front()
            } else {
                socket.datagrams.front().cloned()
            };
            if removes && next.is_some() {
                socket.passed.position += 1;
            }

            return match next {
                Some((from, bytes)) => Ok(Received { bytes, from }),
                None if socket.is_read_closed && (can_wait || has_connection) => Ok(Received {
                    bytes: Vec::new(),
                    from: None,
                }),
                None => Err(self.wait_for_socket(id, flags, SO_RCVTIMEO)),
            };
        }

        if matches!(socket.state, State::New | State::Listening(_)) {
            return Err(if socket.family == AF_UNIX {
                EINVAL
            } else {
                ENOTCONN
            }
            .into());
        }

        let wanted = if flags & MSG_WAITALL != 0 && can_wait {
            length
        } else {
            1
        };
        if (socket.bytes.len() as u64) < wanted && !socket.is_read_closed {
            self.acknowledge(id, wanted as usize);
            return Err(self.wait_for_socket(id, flags, SO_RCVTIMEO));
        }
        // A reset with `EPIPE` arrived after end of stream, so only writes see the error.
        if socket.bytes.is_empty()
            && let Some(error) = socket.error.take_if(|error| *error != EPIPE)
        {
            return Err(error.into());
        }

        let bytes = take_bytes(&mut socket.bytes, socket.passed.limit(length), removes);
        if removes {
            socket.passed.position += bytes.len() as u64;
        }

        let from = socket.remote.clone().filter(|_| socket.family == AF_UNIX);
        self.acknowledge(id, 0);
        Ok(Received { bytes, from })
    }

    /// Emulates `recvfrom`, and `read` on a socket.
    pub(in crate::simulation::calls) fn recvfrom(
        &mut self,
        fd: i32,
        buffers: &[Buffer],
        flags: u32,
        address: u64,
        size: u64,
    ) -> Outcome {
        let id = self.socket_of(fd)?;
        let (length, _) = self.receive_into(id, buffers, flags, address, size)?;

        // Only `recvmsg` can return descriptors.
        self.drop_passed_files(id, self.socket_ref(id).passed.position);
        Ok(length)
    }

    /// Returns the result of `recvfrom`, and whether the datagram was truncated.
    fn receive_into(
        &mut self,
        id: FileId,
        buffers: &[Buffer],
        flags: u32,
        address: u64,
        size: u64,
    ) -> Outcome<(u64, bool)> {
        let Received { bytes, from } = self.receive(id, total_length(buffers), flags)?;
        let copied = self.scatter(buffers, &bytes)?;

        if address != 0 {
            match from {
                Some(from) => {
                    self.write_address(self.socket_ref(id).family, Some(&from), address, size)?
                }
                None => self.answer(size, 0_u32)?,
            };
        }

        let length = bytes.len() as u64;
        Ok((
            if flags & MSG_TRUNC != 0 {
                length
            } else {
                copied
            },
            copied < length,
        ))
    }

    pub(in crate::simulation::calls) fn recvmsg(
        &mut self,
        fd: i32,
        message: u64,
        flags: u32,
    ) -> Outcome {
        let header: Message = self.memory.get(message)?;
        let buffers = self.buffers(header.buffers, header.buffer_count)?;
        let id = self.socket_of(fd)?;
        let (length, is_truncated) =
            self.receive_into(id, &buffers, flags, header.name, message + NAME_LENGTH)?;

        let control = Buffer::new(header.control, header.control_length);
        let (size, loses_control) = self.receive_control(id, control, flags)?;
        let truncations =
            u32::from(is_truncated) * MSG_TRUNC + u32::from(loses_control) * MSG_CTRUNC;

        self.answer(message + CONTROL_LENGTH, size)?;
        self.answer(message + FLAGS, truncations)?;
        Ok(length)
    }

    /// Emulates `sendmmsg` or `recvmmsg`, calling `transfer` with each message's address and extra
    /// flags. Only the first message may block.
    pub(in crate::simulation::calls) fn for_each_message(
        &mut self,
        list: u64,
        count: u64,
        transfer: impl Fn(&mut Node, u64, u32) -> Outcome,
    ) -> Outcome {
        let count = u64::from(count as u32);
        for index in 0..count {
            let message = list.wrapping_add(size_of::<MessageWithLength>() as u64 * index);
            match transfer(self, message, if index == 0 { 0 } else { MSG_DONTWAIT }) {
                Ok(length) => self.answer(message + MESSAGE_LENGTH, length as u32)?,
                Err(_) if index > 0 => return Ok(index),
                Err(stop) => return Err(stop),
            };
        }
        Ok(count)
    }
}
