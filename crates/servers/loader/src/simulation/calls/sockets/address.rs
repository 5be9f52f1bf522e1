//! Socket addresses.

use alloc::vec::Vec;
use core::mem::offset_of;
use core::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use super::{Peer, State};
use crate::disk::{InodeId, Kind};
use crate::protocol::{address_of, ethernet_address_of, node_of};
use crate::simulation::linux::*;
use crate::simulation::machine::plain::Plain;
use crate::simulation::open_files::FileId;
use crate::simulation::paths::Place;
use crate::simulation::{Node, Outcome, Stop, require};

pub(super) const LOOPBACK: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);

/// The size of `struct sockaddr_storage`, in bytes.
const MAX_SIZE: u32 = 128;

/// A socket address.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Address {
    /// An IPv4 address is always stored as IPv4, even for an `AF_INET6` socket.
    Internet(SocketAddr),
    /// A pathname with the bound socket's inode, or an abstract name that starts with a null byte.
    Unix {
        name: Vec<u8>,
        inode: Option<InodeId>,
    },
    /// Port 0 is the kernel.
    Netlink { port: u32 },
}

/// Returns the address of an unbound socket.
pub(super) fn unspecified(family: u32) -> SocketAddr {
    let address = if family == AF_INET {
        Ipv4Addr::UNSPECIFIED.into()
    } else {
        Ipv6Addr::UNSPECIFIED.into()
    };
    SocketAddr::new(address, 0)
}

/// Encodes a `struct sockaddr` for the given address family.
pub(super) fn encode(family: u32, address: Option<&Address>) -> Vec<u8> {
    match address {
        None if family == AF_UNIX => (family as u16).as_bytes().to_vec(),
        None if family == AF_NETLINK => encode(family, Some(&Address::Netlink { port: 0 })),
        None => encode_internet(family, unspecified(family)),
        Some(Address::Unix { name, inode }) => {
            let mut bytes = [(family as u16).as_bytes(), name].concat();
            // A pathname is null-terminated, but an abstract name is not.
            bytes.extend(inode.map(|_| 0));
            bytes
        }
        Some(&Address::Netlink { port }) => {
            let address = NetlinkAddress {
                family: family as u16,
                port,
                ..NetlinkAddress::default()
            };
            address.as_bytes().to_vec()
        }
        Some(&Address::Internet(address)) => encode_internet(family, address),
    }
}

fn encode_internet(family: u32, address: SocketAddr) -> Vec<u8> {
    let big_endian_port = address.port().to_be_bytes();
    let ip = match address.ip() {
        IpAddr::V4(ip) if family == AF_INET => {
            let address = Ipv4SocketAddress {
                family: family as u16,
                big_endian_port,
                address: ip.octets(),
                ..Ipv4SocketAddress::default()
            };
            return address.as_bytes().to_vec();
        }
        IpAddr::V4(ip) => ip.to_ipv6_mapped(),
        IpAddr::V6(ip) => ip,
    };

    let address = Ipv6SocketAddress {
        family: family as u16,
        big_endian_port,
        address: ip.octets(),
        ..Ipv6SocketAddress::default()
    };
    address.as_bytes().to_vec()
}

/// Decodes an IPv4 or IPv6 socket address. Returns `None` if `bytes` is too short.
fn decode_internet(family: u32, bytes: &[u8]) -> Option<SocketAddr> {
    if family == AF_INET {
        let address = Ipv4SocketAddress::read_from(bytes)?;
        let port = u16::from_be_bytes(address.big_endian_port);
        return Some(SocketAddr::new(address.address.into(), port));
    }

    // The scope is optional.
    let start = bytes.get(..offset_of!(Ipv6SocketAddress, scope))?;
    let address = Ipv6SocketAddress::read_from(&padded::<{ MAX_SIZE as usize }>(start))?;
    let ip = Ipv6Addr::from(address.address).to_canonical();
    Some(SocketAddr::new(
        ip,
        u16::from_be_bytes(address.big_endian_port),
    ))
}

impl Node {
    /// Reads `struct sockaddr` for a socket.
    pub(super) fn read_address(&self, id: FileId, address: u64, length: u32) -> Outcome<Address> {
        require(length <= MAX_SIZE, EINVAL)?;
        let bytes = self.memory.bytes(address, length.into())?;
        let (family, rest) = bytes.split_first_chunk().ok_or(EINVAL)?;
        let family = u32::from(u16::from_le_bytes(*family));

        let own_family = self.socket_ref(id).family;
        if own_family == AF_NETLINK {
            // The kernel is the only peer, and it assigns every socket's port.
            require(family == AF_NETLINK, EINVAL)?;
            return Ok(Address::Netlink { port: 0 });
        }
        if own_family == AF_UNIX {
            require(family == AF_UNIX && !rest.is_empty(), EINVAL)?;
            let name = if rest[0] == 0 { rest } else { until_nul(rest) };
            return Ok(Address::Unix {
                name: name.to_vec(),
                inode: None,
            });
        }

        let address = decode_internet(own_family, bytes).ok_or(EINVAL)?;
        require(family == own_family, EAFNOSUPPORT)?;
        Ok(Address::Internet(address))
    }

    /// Writes `struct sockaddr` to a buffer whose size is at `size_address`, and updates the size.
    pub(super) fn write_address(
        &mut self,
        family: u32,
        address: Option<&Address>,
        buffer: u64,
        size_address: u64,
    ) -> Outcome {
        let size = self.memory.get::<i32>(size_address)?;
        require(size >= 0, EINVAL)?;

        let bytes = encode(family, address);
        self.scatter(&[Buffer::new(buffer, size as u64)], &bytes)?;
        self.answer(size_address, bytes.len() as u32)
    }

    pub(in crate::simulation::calls) fn getsockname(
        &mut self,
        fd: i32,
        buffer: u64,
        size: u64,
    ) -> Outcome {
        let socket = self.socket_ref(self.socket_of(fd)?);
        self.write_address(socket.family, socket.local.clone().as_ref(), buffer, size)
    }

    pub(in crate::simulation::calls) fn getpeername(
        &mut self,
        fd: i32,
        buffer: u64,
        size: u64,
    ) -> Outcome {
        let socket = self.socket_ref(self.socket_of(fd)?);
        require(socket.state == State::Connected, ENOTCONN)?;
        self.write_address(socket.family, socket.remote.clone().as_ref(), buffer, size)
    }

    /// Returns whether an address is local to this node.
    pub(super) fn is_own(&self, address: IpAddr) -> bool {
        node_of(address).map_or(address.is_loopback(), |node| node == self.index)
    }

    /// Returns whether an address may belong to another node.
    pub(super) fn may_be_remote(&self, address: IpAddr) -> bool {
        node_of(address) != Some(self.index) && self.hosts.len() > 1
    }

    /// Returns the source and the destination of packets from a socket to an address.
    pub(super) fn route(
        &mut self,
        id: FileId,
        mut to: SocketAddr,
    ) -> Outcome<(SocketAddr, SocketAddr)> {
        let loopback = if to.is_ipv4() {
            LOOPBACK
        } else {
            Ipv6Addr::LOCALHOST.into()
        };
        if to.ip().is_unspecified() {
            to.set_ip(loopback);
        }
        let is_refused = to.is_ipv4() && self.socket_ref(id).is_on(IPPROTO_IPV6, IPV6_V6ONLY);
        // Only IPv4 has a default route.
        require(
            (to.is_ipv4() || to.ip().is_loopback()) && !is_refused,
            ENETUNREACH,
        )?;

        let mut from = self.bind_if_necessary(id)?;
        if from.ip().is_unspecified() {
            from.set_ip(if !to.ip().is_loopback() {
                ethernet_address_of(self.index)
            } else if node_of(to.ip()).is_some() {
                address_of(self.index)
            } else {
                loopback
            });
        }
        require(from.is_ipv4() == to.is_ipv4(), ENETUNREACH)?;
        Ok((from, to))
    }

    /// Like [`Node::route`], but reports a destination outside the simulation.
    pub(super) fn route_packet(
        &mut self,
        id: FileId,
        to: SocketAddr,
    ) -> Outcome<(SocketAddr, SocketAddr)> {
        if to.ip().is_loopback() || to.ip().is_unspecified() || node_of(to.ip()).is_some() {
            return self.route(id, to);
        }
        Err(self.leaves_cluster(to))
    }

    fn leaves_cluster(&mut self, to: SocketAddr) -> Stop {
        self.unsupported(
            alloc::format!("an address outside the cluster: {}", to.ip()),
            ENETUNREACH,
        )
    }

    /// Binds a Unix socket.
    pub(super) fn bind_name(&mut self, id: FileId, name: Vec<u8>) -> Outcome<()> {
        let is_new = self.socket_ref(id).local.is_none();
        let mut inode = None;
        if name[0] == 0 {
            require(is_new, EINVAL)?;
            require(self.find_named(&name, None).is_none(), EADDRINUSE)?;
        } else {
            let lookup = self.resolve(AT_FDCWD, &name, false)?;
            require(lookup.place.is_none(), EADDRINUSE)?;
            let entry = self.new_name(&lookup, false)?;
            require(is_new, EINVAL)?;

            self.begin_disk_operation(entry.directory)?;
            inode = Some(self.disk.create(
                Some(entry),
                Kind::Socket,
                0o777 & !self.process().umask,
            ));
        }

        let address = Some(Address::Unix { name, inode });
        if let Peer::Local(peer) = self.socket_ref(id).peer
            && self.socket_ref(peer).peer == Peer::Local(id)
        {
            self.socket_mut(peer).remote = address.clone();
        }
        self.socket_mut(id).local = address;
        Ok(())
    }

    /// Looks up the Unix socket bound to a pathname or abstract name.
    pub(super) fn find_unix_socket(&mut self, name: &[u8]) -> Outcome<FileId> {
        let mut inode = None;
        if name[0] != 0 {
            let Place::Disk(found) = self.find(AT_FDCWD, name, true)? else {
                return Err(ECONNREFUSED.into());
            };
            inode = Some(found);
        }
        Ok(self.find_named(name, inode).ok_or(ECONNREFUSED)?)
    }

    fn find_named(&self, wanted_name: &[u8], wanted: Option<InodeId>) -> Option<FileId> {
        // An accepted connection shares its listener's address but is not bound.
        self.find_socket(|socket| match &socket.local {
            Some(Address::Unix { name, inode }) if socket.is_bound => {
                *inode == wanted && (wanted.is_some() || name == wanted_name)
            }
            _ => false,
        })
    }
}
