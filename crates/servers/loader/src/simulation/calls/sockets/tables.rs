//! The socket tables in `/proc/net`, read by tools such as `ss` and `lsof`.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::net::IpAddr;

use super::address::{Address, unspecified};
use super::{Socket, State};
use crate::simulation::linux::*;
use crate::simulation::open_files::Object;
use crate::simulation::{Node, USER};

/// Returns the table header for an address family.
fn header(family: u32) -> String {
    let addresses = match family {
        AF_UNIX => return "Num       RefCount Protocol Flags    Type St Inode Path\n".into(),
        AF_INET => "local_address rem_address  ",
        _ => "local_address                         remote_address                       ",
    };
    format!("  sl  {addresses} st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode\n")
}

/// Formats an address: 127.0.0.1:80 becomes `0100007F:0050`.
fn show_address(family: u32, address: Option<&Address>) -> String {
    let address = match address {
        Some(&Address::Internet(address)) => address,
        _ => unspecified(family),
    };
    let bytes: &[u8] = match address.ip() {
        IpAddr::V4(ip) if family == AF_INET => &ip.octets(),
        IpAddr::V4(ip) => &ip.to_ipv6_mapped().octets(),
        IpAddr::V6(ip) => &ip.octets(),
    };

    let mut text = String::new();
    for word in bytes.as_chunks().0 {
        text += &format!("{:08X}", u32::from_le_bytes(*word));
    }
    format!("{text}:{:04X}", address.port())
}

/// Returns the row for a TCP or UDP socket, or `None` if Linux would not list it.
fn internet_line(socket: &Socket, index: usize, inode: u64) -> Option<String> {
    let state = match socket.state {
        State::New if socket.is_datagram() && socket.local.is_some() => TCP_CLOSE,
        State::New | State::Ended => return None,
        State::Listening(_) => TCP_LISTEN,
        State::Connecting => TCP_SYN_SENT,
        State::Connected if socket.has_received_end => TCP_CLOSE_WAIT,
        State::Connected if socket.is_write_closed && !socket.is_datagram() => TCP_FIN_WAIT2,
        State::Connected => TCP_ESTABLISHED,
    };
    let unread = match &socket.state {
        State::Listening(queue) => queue.len(),
        _ => socket.unread_bytes(),
    };

    let local = show_address(socket.family, socket.local.as_ref());
    let remote = show_address(socket.family, socket.remote.as_ref());
    let rest = if socket.is_datagram() {
        "0"
    } else {
        "100 0 0 10 0"
    };
    Some(format!(
        "{index:4}: {local} {remote} {state:02X} 00000000:{unread:08X} 00:00000000 00000000 \
         {USER:5}        0 {inode} 1 0000000000000000 {rest}\n"
    ))
}

fn unix_line(socket: &Socket, inode: u64) -> String {
    let (flags, state) = match socket.state {
        State::Listening(_) => ("00010000", "01"),
        State::Connected => ("00000000", "03"),
        _ => ("00000000", "01"),
    };
    let path = match &socket.local {
        Some(Address::Unix { name, .. }) => {
            format!(" {}", String::from_utf8_lossy(name).replace('\0', "@"))
        }
        _ => String::new(),
    };

    let kind = socket.kind;
    format!("0000000000000000: 00000002 00000000 {flags} {kind:04X} {state} {inode:5}{path}\n")
}

impl Node {
    /// Returns the text of a file such as `/proc/net/tcp`, or `None` for other paths.
    pub(in crate::simulation) fn socket_table(&self, path: &str) -> Option<String> {
        let (family, protocol) = match path {
            "/proc/net/tcp" => (AF_INET, IPPROTO_TCP),
            "/proc/net/tcp6" => (AF_INET6, IPPROTO_TCP),
            "/proc/net/udp" => (AF_INET, IPPROTO_UDP),
            "/proc/net/udp6" => (AF_INET6, IPPROTO_UDP),
            "/proc/net/unix" => (AF_UNIX, 0),
            _ => return None,
        };

        let mut lines = Vec::new();
        for (id, file) in self.files.iter() {
            let Object::Socket(socket) = &file.object else {
                continue;
            };
            if (socket.family, socket.protocol()) != (family, protocol) {
                continue;
            }

            if family == AF_UNIX {
                lines.push(unix_line(socket, id.inode()));
            } else {
                lines.extend(internet_line(socket, lines.len(), id.inode()));
            }
        }
        Some(header(family) + &lines.concat())
    }
}
