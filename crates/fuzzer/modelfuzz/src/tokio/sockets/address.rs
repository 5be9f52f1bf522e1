//! Node IP addresses, and conversions to and from `sockaddr`.

use std::net::{IpAddr, SocketAddr};

use libc::{sockaddr, sockaddr_in, sockaddr_in6, socklen_t};

use super::Errno;
use crate::NodeId;

/// Returns the socket address for a port on a node.
///
/// ```
/// use modelfuzz::NodeId;
/// use modelfuzz::tokio::{address, node_at};
///
/// assert_eq!(address(NodeId(0), 7000).to_string(), "127.0.1.1:7000");
/// assert_eq!(node_at(address(NodeId(2), 80)), Some(NodeId(2)));
/// ```
pub fn address(node: NodeId, port: u16) -> SocketAddr {
    // If a packet ever reached the real kernel, it would not leave the machine.
    SocketAddr::from(([127, 0, 1, node.0.saturating_add(1)], port))
}

/// Returns the node to which an [`address`] belongs.
pub fn node_at(address: SocketAddr) -> Option<NodeId> {
    let IpAddr::V4(ip) = address.ip().to_canonical() else {
        return None;
    };

    match ip.octets() {
        [127, 0, 1, number @ 1..=255] => Some(NodeId(number - 1)),
        _ => None,
    }
}

/// Reads a `sockaddr`.
///
/// # Safety
///
/// `raw` must point to a complete address.
pub(super) unsafe fn read(raw: *const sockaddr) -> Result<SocketAddr, Errno> {
    // SAFETY: the address family identifies the structure that the caller passed.
    let (ip, port) = unsafe {
        match (*raw).sa_family.into() {
            libc::AF_INET => {
                let raw = raw.cast::<sockaddr_in>().read_unaligned();
                (
                    IpAddr::from(raw.sin_addr.s_addr.to_ne_bytes()),
                    raw.sin_port,
                )
            }
            libc::AF_INET6 => {
                let raw = raw.cast::<sockaddr_in6>().read_unaligned();
                (IpAddr::from(raw.sin6_addr.s6_addr), raw.sin6_port)
            }
            _ => return Err(libc::EAFNOSUPPORT),
        }
    };

    Ok(SocketAddr::new(ip.to_canonical(), u16::from_be(port)))
}

/// Writes a `sockaddr`, unless `raw` is null.
///
/// # Safety
///
/// See [`write_value`].
pub(super) unsafe fn write(address: SocketAddr, raw: *mut sockaddr, length: *mut socklen_t) {
    match address.ip() {
        IpAddr::V4(ip) => {
            let value = sockaddr_in {
                sin_family: libc::AF_INET as _,
                sin_port: address.port().to_be(),
                sin_addr: libc::in_addr {
                    s_addr: u32::from_ne_bytes(ip.octets()),
                },
                sin_zero: [0; 8],
            };
            // SAFETY: guaranteed by the caller.
            unsafe { write_value(value, raw.cast(), length) }
        }
        IpAddr::V6(ip) => {
            let value = sockaddr_in6 {
                sin6_family: libc::AF_INET6 as _,
                sin6_port: address.port().to_be(),
                sin6_flowinfo: 0,
                sin6_addr: libc::in6_addr {
                    s6_addr: ip.octets(),
                },
                sin6_scope_id: 0,
            };
            // SAFETY: guaranteed by the caller.
            unsafe { write_value(value, raw.cast(), length) }
        }
    }
}

/// Writes as much of a value as fits, and sets `length` to the size of the value.
///
/// # Safety
///
/// `buffer` must be null or valid for writes of `*length` bytes.
pub(super) unsafe fn write_value<T>(value: T, buffer: *mut u8, length: *mut socklen_t) {
    if buffer.is_null() {
        return;
    }

    // SAFETY: the copy is not longer than the value or the buffer.
    unsafe {
        let bytes = size_of::<T>().min(*length as usize);
        buffer.copy_from((&raw const value).cast(), bytes);
        *length = size_of::<T>() as socklen_t;
    }
}
