//! Encodes and decodes the control messages of `sendmsg` and `recvmsg`.

use std::ffi::c_int;
use std::net::{IpAddr, SocketAddr};

use libc::{IPPROTO_IP as IP, IPPROTO_IPV6 as IPV6};
use modelfuzz_core::environment;

use crate::tokio::sockets::udp::{Control, Header};
use crate::tokio::sockets::{Errno, Socket, node_at};

/// The size of a message's length, which is also the alignment of messages.
const WORD: usize = size_of::<usize>();

/// The size of the length, the level and the type together.
const HEADER: usize = size_of::<libc::cmsghdr>();

const LOOPBACK_INTERFACE: c_int = 1;
const NETWORK_INTERFACE: c_int = 2;

/// Decodes the control messages of a write.
pub(super) fn decode(mut buffer: &[u8]) -> Result<Control, Errno> {
    let mut control = Control::default();

    while buffer.len() >= HEADER {
        let length = usize::from_ne_bytes(field(buffer, 0)?);
        let level = c_int::from_ne_bytes(field(buffer, WORD)?);
        let kind = c_int::from_ne_bytes(field(buffer, WORD + 4)?);
        let data = buffer.get(HEADER..length).ok_or(libc::EINVAL)?;

        match (level, kind) {
            (IP, libc::IP_TOS) => control.ipv4_class = Some(class(data)?),
            (IPV6, libc::IPV6_TCLASS) => control.ipv6_class = Some(class(data)?),
            (IP, libc::IP_PKTINFO) => control.source = Some(field::<4>(data, 4)?.into()),
            (IPV6, libc::IPV6_PKTINFO) => {
                control.source = Some(IpAddr::from(field::<16>(data, 0)?).to_canonical());
            }
            (libc::SOL_UDP, libc::UDP_SEGMENT) => {
                let size = data.try_into().map_err(|_| libc::EINVAL)?;
                control.segment_size = Some(u16::from_ne_bytes(size));
            }
            _ => environment::report_unsupported(&format!(
                "sends a control message of level {level} and type {kind}"
            )),
        }
        buffer = buffer
            .get(length.next_multiple_of(WORD)..)
            .unwrap_or_default();
    }
    Ok(control)
}

fn field<const N: usize>(bytes: &[u8], offset: usize) -> Result<[u8; N], Errno> {
    let field = bytes.get(offset..).and_then(<[u8]>::first_chunk);
    field.copied().ok_or(libc::EINVAL)
}

fn class(data: &[u8]) -> Result<u8, Errno> {
    match data {
        [byte] => Ok(*byte),
        _ => u8::try_from(c_int::from_ne_bytes(field(data, 0)?)).map_err(|_| libc::EINVAL),
    }
}

/// The control messages of a read.
#[derive(Default)]
pub(super) struct Encoded {
    pub bytes: Vec<u8>,
    pub is_truncated: bool,
    capacity: usize,
}

impl Encoded {
    /// Appends as much of a message as fits.
    fn push(&mut self, level: c_int, kind: c_int, data: &[u8]) {
        let room = self.capacity - self.bytes.len();
        let length = room.min(HEADER + data.len());
        self.is_truncated |= length < HEADER + data.len();
        if length < HEADER {
            return;
        }

        self.bytes.extend(length.to_ne_bytes());
        self.bytes.extend(level.to_ne_bytes());
        self.bytes.extend(kind.to_ne_bytes());
        self.bytes.extend(&data[..length - HEADER]);

        let padded = self.bytes.len().next_multiple_of(WORD);
        self.bytes.resize(padded.min(self.capacity), 0);
    }
}

/// Encodes what a socket has asked to know about a datagram, in at most `capacity` bytes.
pub(super) fn encode(socket: &Socket, header: Header, capacity: usize) -> Encoded {
    let mut encoded = Encoded {
        capacity,
        ..Encoded::default()
    };
    let (ipv4, ipv6) = (socket.options.ipv4, socket.options.ipv6);

    let is_remote = node_at(header.from).is_some_and(|node| Some(node) != node_at(header.to));
    let interface = if is_remote {
        NETWORK_INTERFACE
    } else {
        LOOPBACK_INTERFACE
    }
    .to_ne_bytes();

    if ipv6.receives_destination != 0
        && let IpAddr::V6(ip) = socket.in_family(header.to).ip()
    {
        encoded.push(
            IPV6,
            libc::IPV6_PKTINFO,
            &[&ip.octets()[..], &interface].concat(),
        );
    }

    if let SocketAddr::V4(to) = header.to {
        let ip = to.ip().octets();
        if ipv4.receives_destination != 0 {
            encoded.push(IP, libc::IP_PKTINFO, [interface, ip, ip].as_flattened());
        }
        if ipv4.receives_class != 0 {
            encoded.push(IP, libc::IP_TOS, &[header.class]);
        }
    } else if ipv6.receives_class != 0 {
        encoded.push(
            IPV6,
            libc::IPV6_TCLASS,
            &c_int::from(header.class).to_ne_bytes(),
        );
    }
    encoded
}
