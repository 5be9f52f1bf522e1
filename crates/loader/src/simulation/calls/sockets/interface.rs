//! Describes a node's only network interface: `lo`, with 127.0.0.1, the node's own address and ::1.
//! Go and glibc query it through netlink, and Java through `ioctl`.

use alloc::vec;
use alloc::vec::Vec;
use core::mem::offset_of;
use core::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use super::Socket;
use super::address::{self, Address, LOOPBACK};
use crate::protocol::address_of;
use crate::simulation::linux::*;
use crate::simulation::machine::plain::Plain;
use crate::simulation::open_files::FileId;
use crate::simulation::{Node, Outcome, require, require_flags};

const NAME: &[u8] = b"lo\0";
const INDEX: u32 = 1;
const MTU: u32 = 65_536;
const FLAGS: u32 = IFF_UP | IFF_LOOPBACK | IFF_RUNNING;

const HEADER_SIZE: usize = size_of::<NetlinkHeader>();
const REQUEST_SIZE: usize = size_of::<InterfaceRequest>();

/// Appends `struct rtattr` with its value.
fn add_attribute(message: &mut Vec<u8>, kind: u16, value: &[u8]) {
    let length = (size_of::<AttributeHeader>() + value.len()) as u16;
    message.extend(AttributeHeader { length, kind }.as_bytes());
    message.extend(value);
    message.resize(message.len().next_multiple_of(4), 0);
}

/// Returns `struct ifinfomsg` with its attributes.
fn describe_link() -> Vec<u8> {
    let link = LinkMessage {
        device_kind: ARPHRD_LOOPBACK,
        index: INDEX,
        flags: FLAGS,
        ..LinkMessage::default()
    };
    let mut message = link.as_bytes().to_vec();

    add_attribute(&mut message, IFLA_IFNAME, NAME);
    add_attribute(&mut message, IFLA_MTU, &MTU.to_le_bytes());
    add_attribute(&mut message, IFLA_ADDRESS, &[0; 6]);
    message
}

/// Returns `struct ifaddrmsg` with its attributes.
fn describe_address(address: IpAddr) -> Vec<u8> {
    let (family, prefix_length, bytes) = match address {
        IpAddr::V4(address) => (AF_INET, 8, address.octets().to_vec()),
        IpAddr::V6(address) => (AF_INET6, 128, address.octets().to_vec()),
    };
    let header = AddressMessage {
        family: family as u8,
        prefix_length,
        flags: IFA_F_PERMANENT,
        scope: RT_SCOPE_HOST,
        index: INDEX,
    };
    let mut message = header.as_bytes().to_vec();

    add_attribute(&mut message, IFA_ADDRESS, &bytes);
    if address.is_ipv4() {
        add_attribute(&mut message, IFA_LOCAL, &bytes);
        add_attribute(&mut message, IFA_LABEL, NAME);
    }
    message
}

/// Returns `struct sockaddr_in`.
fn socket_address(address: IpAddr) -> Vec<u8> {
    let address = Address::Internet(SocketAddr::new(address, 0));
    address::encode(AF_INET, Some(&address))
}

impl Node {
    pub(super) fn netlink_socket(&mut self, flags: u32, protocol: u32) -> Outcome {
        let kind = flags & 0xf;
        require_flags(flags - kind, O_CLOEXEC | O_NONBLOCK)?;
        require(matches!(kind, SOCK_RAW | SOCK_DGRAM), ESOCKTNOSUPPORT)?;
        require(
            matches!(protocol, NETLINK_ROUTE | NETLINK_SOCK_DIAG),
            EPROTONOSUPPORT,
        )?;

        let id = self.add_socket(Socket::new(AF_NETLINK, SOCK_DGRAM), flags);
        self.socket_mut(id).netlink_protocol = protocol;
        self.add_descriptor(id, 0, flags & O_CLOEXEC != 0)
    }

    /// Binds a netlink socket, unless it is already bound. Returns its port.
    pub(super) fn bind_netlink(&mut self, id: FileId) -> u32 {
        let port = self.running;
        match self
            .socket_mut(id)
            .local
            .get_or_insert(Address::Netlink { port })
        {
            Address::Netlink { port } => *port,
            _ => panic!("a netlink socket has a netlink address"),
        }
    }

    /// Answers a netlink request. All dumps are empty except those of links and addresses.
    pub(super) fn answer_netlink(&mut self, id: FileId, request: &[u8]) -> Outcome<()> {
        let NetlinkHeader {
            kind,
            flags,
            sequence_number,
            ..
        } = NetlinkHeader::read_from(request).ok_or(EINVAL)?;
        let family = request.get(HEADER_SIZE).map_or(AF_UNSPEC, |&f| f.into());

        // Respond like a kernel without the sock_diag modules, so that tools such as `ss` silently
        // fall back to `/proc/net`.
        if self.socket_ref(id).netlink_protocol == NETLINK_SOCK_DIAG {
            let error = (ENOENT.as_result() as u32).to_le_bytes();
            let message = (NLMSG_ERROR, [&error, &request[..HEADER_SIZE]].concat());
            self.send_from_kernel(id, sequence_number, vec![message]);
            return Ok(());
        }

        // The low two bits of the message type distinguish NEW, DEL, GET and SET.
        if flags & NLM_F_DUMP == 0 || kind % 4 != RTM_GETLINK % 4 {
            return Err(self.unsupported("a netlink request other than a dump", EOPNOTSUPP));
        }

        let mut messages = Vec::new();
        if kind == RTM_GETLINK {
            messages.push((RTM_NEWLINK, describe_link()));
        }
        if kind == RTM_GETADDR {
            for address in [LOOPBACK, address_of(self.index), Ipv6Addr::LOCALHOST.into()] {
                if family != if address.is_ipv4() { AF_INET6 } else { AF_INET } {
                    messages.push((RTM_NEWADDR, describe_address(address)));
                }
            }
        }
        messages.push((NLMSG_DONE, vec![0; 4]));

        self.send_from_kernel(id, sequence_number, messages);
        Ok(())
    }

    /// Delivers messages, each a type and a payload, to a netlink socket.
    fn send_from_kernel(
        &mut self,
        id: FileId,
        sequence_number: u32,
        messages: Vec<(u16, Vec<u8>)>,
    ) {
        let port = self.bind_netlink(id);
        let mut answer = Vec::new();
        for (kind, body) in messages {
            let header = NetlinkHeader {
                length: (HEADER_SIZE + body.len()) as u32,
                kind,
                flags: if kind == NLMSG_ERROR { 0 } else { NLM_F_MULTI },
                sequence_number,
                port,
            };
            answer.extend(header.as_bytes());
            answer.extend(body);
        }

        let kernel = Some(Address::Netlink { port: 0 });
        self.socket_mut(id).datagrams.push_back((kernel, answer));
        self.files.notify(id, EPOLLIN);
    }

    /// Emulates a netdevice(7) `ioctl`.
    pub(in crate::simulation::calls) fn interface_ioctl(
        &mut self,
        command: u32,
        request: u64,
    ) -> Outcome {
        if command == SIOCGIFCONF {
            return self.list_addresses(request);
        }

        let InterfaceRequest { name, value } = self.memory.get(request)?;
        let value_address = request + offset_of!(InterfaceRequest, value) as u64;
        if command == SIOCGIFNAME {
            require(u32::read_from(&value) == Some(INDEX), ENODEV)?;
            self.memory.write(request, NAME)?;
            return Ok(0);
        }

        require(name.starts_with(NAME), ENODEV)?;
        let value = match command {
            SIOCGIFFLAGS => (FLAGS as u16).to_le_bytes().to_vec(),
            SIOCGIFINDEX => INDEX.to_le_bytes().to_vec(),
            SIOCGIFMTU => MTU.to_le_bytes().to_vec(),
            SIOCGIFHWADDR => u64::from(ARPHRD_LOOPBACK).to_le_bytes().to_vec(),
            SIOCGIFADDR => socket_address(LOOPBACK),
            SIOCGIFBRDADDR => socket_address(Ipv4Addr::UNSPECIFIED.into()),
            SIOCGIFNETMASK => socket_address(Ipv4Addr::new(255, 0, 0, 0).into()),
            _ => return Err(EOPNOTSUPP.into()),
        };
        self.memory.write(value_address, &value)?;
        Ok(0)
    }

    /// Fills in a `struct ifconf`. A null buffer queries the required size.
    fn list_addresses(&mut self, request: u64) -> Outcome {
        let mut list = Vec::new();
        for address in [LOOPBACK, address_of(self.index)] {
            let entry = InterfaceRequest {
                name: padded(NAME),
                value: padded(&socket_address(address)),
            };
            list.extend(entry.as_bytes());
        }

        let InterfaceList { length, buffer, .. } = self.memory.get(request)?;
        if buffer != 0 {
            list.truncate(length as usize / REQUEST_SIZE * REQUEST_SIZE);
            self.memory.write(buffer, &list)?;
        }
        self.answer(request, list.len() as u32)
    }
}
