//! Answers netlink queries about interfaces, addresses and routes. Go, glibc and `ip` send them.

use alloc::vec;
use alloc::vec::Vec;
use core::net::{IpAddr, Ipv4Addr};

use super::Socket;
use super::address::Address;
use super::interface::{ETHERNET_INDEX, Interface};
use crate::protocol::ethernet_address_of;
use crate::simulation::linux::*;
use crate::simulation::machine::plain::Plain;
use crate::simulation::open_files::FileId;
use crate::simulation::{Node, Outcome, require, require_flags};

const HEADER_SIZE: usize = size_of::<NetlinkHeader>();

// `/proc/net/route` has the same routes. The gateway forwards nothing.
const SUBNET: Ipv4Addr = Ipv4Addr::new(10, 0, 1, 0);
const GATEWAY: Ipv4Addr = Ipv4Addr::new(10, 0, 1, 254);

/// A message type and its payload.
type Answer = (u16, Vec<u8>);

/// Appends `struct rtattr` with its value.
fn add_attribute(message: &mut Vec<u8>, kind: u16, value: &[u8]) {
    let length = (size_of::<AttributeHeader>() + value.len()) as u16;
    message.extend(AttributeHeader { length, kind }.as_bytes());
    message.extend(value);
    message.resize(message.len().next_multiple_of(4), 0);
}

/// Returns the value of the first `struct rtattr` of a kind.
fn find_attribute(mut attributes: &[u8], kind: u16) -> Option<&[u8]> {
    loop {
        let header = AttributeHeader::read_from(attributes)?;
        let length = usize::from(header.length);
        let value = attributes.get(size_of::<AttributeHeader>()..length)?;
        if header.kind == kind {
            return Some(value);
        }
        attributes = attributes.get(length.next_multiple_of(4)..)?;
    }
}

fn octets(address: IpAddr) -> Vec<u8> {
    match address {
        IpAddr::V4(address) => address.octets().to_vec(),
        IpAddr::V6(address) => address.octets().to_vec(),
    }
}

fn describe_link(interface: &Interface) -> Answer {
    let link = LinkMessage {
        device_kind: interface.device_kind,
        index: interface.index,
        flags: interface.flags,
        ..LinkMessage::default()
    };
    let mut message = link.as_bytes().to_vec();

    add_attribute(&mut message, IFLA_IFNAME, interface.name);
    add_attribute(&mut message, IFLA_MTU, &interface.mtu.to_le_bytes());
    add_attribute(&mut message, IFLA_ADDRESS, &interface.hardware_address);
    add_attribute(&mut message, IFLA_TXQLEN, &0_u32.to_le_bytes());
    (RTM_NEWLINK, message)
}

fn describe_address(interface: &Interface, address: IpAddr) -> Answer {
    let (family, prefix_length) = match address {
        IpAddr::V4(_) => (AF_INET, interface.netmask.to_bits().count_ones() as u8),
        IpAddr::V6(_) => (AF_INET6, 128),
    };
    let header = AddressMessage {
        family: family as u8,
        prefix_length,
        flags: IFA_F_PERMANENT,
        scope: if address.is_loopback() {
            RT_SCOPE_HOST
        } else {
            RT_SCOPE_UNIVERSE
        },
        index: interface.index,
    };
    let mut message = header.as_bytes().to_vec();

    add_attribute(&mut message, IFA_ADDRESS, &octets(address));
    if address.is_ipv4() {
        add_attribute(&mut message, IFA_LOCAL, &octets(address));
        add_attribute(&mut message, IFA_LABEL, interface.name);
    }
    (RTM_NEWADDR, message)
}

/// Describes a route through `eth0`. `addresses` are its attributes, such as the destination.
fn describe_route(prefix_length: u8, scope: u8, addresses: &[(u16, IpAddr)]) -> Answer {
    let header = RouteMessage {
        family: AF_INET as u8,
        destination_length: prefix_length,
        table: RT_TABLE_MAIN,
        protocol: RTPROT_BOOT,
        scope,
        kind: RTN_UNICAST,
        ..RouteMessage::default()
    };
    let mut message = header.as_bytes().to_vec();

    for (kind, address) in addresses {
        add_attribute(&mut message, *kind, &octets(*address));
    }
    add_attribute(&mut message, RTA_OIF, &ETHERNET_INDEX.to_le_bytes());
    (RTM_NEWROUTE, message)
}

fn describe_error(error: Errno, request: &[u8]) -> Answer {
    let code = (error.as_result() as u32).to_le_bytes();
    (NLMSG_ERROR, [&code, &request[..HEADER_SIZE]].concat())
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

    pub(super) fn answer_netlink(&mut self, id: FileId, request: &[u8]) -> Outcome<()> {
        let header = NetlinkHeader::read_from(request).ok_or(EINVAL)?;
        let payload = &request[HEADER_SIZE..];

        // The low two bits of the message type distinguish NEW, DEL, GET and SET.
        let is_query = header.kind % 4 == RTM_GETLINK % 4;

        let messages = if self.socket_ref(id).netlink_protocol == NETLINK_SOCK_DIAG {
            // Respond like a kernel without the sock_diag modules, so that tools such as `ss`
            // silently fall back to `/proc/net`.
            vec![describe_error(ENOENT, request)]
        } else if is_query && header.flags & NLM_F_DUMP != 0 {
            let family = payload.first().map_or(AF_UNSPEC, |&family| family.into());
            self.dump(header.kind, family)
        } else if header.kind == RTM_GETLINK {
            match self.find_link(payload) {
                Some(interface) => vec![describe_link(&interface)],
                None => vec![describe_error(ENODEV, request)],
            }
        } else {
            return Err(self.unsupported("a netlink request other than a dump", EOPNOTSUPP));
        };

        self.send_from_kernel(id, header.sequence_number, messages);
        Ok(())
    }

    /// Lists the links, addresses or routes. All other dumps are empty.
    fn dump(&self, kind: u16, family: u32) -> Vec<Answer> {
        let mut messages = Vec::new();
        match kind {
            RTM_GETLINK => messages.extend(self.interfaces().iter().map(describe_link)),
            RTM_GETADDR => {
                for interface in self.interfaces() {
                    for &address in &interface.addresses {
                        let other_family = if address.is_ipv4() { AF_INET6 } else { AF_INET };
                        if family != other_family {
                            messages.push(describe_address(&interface, address));
                        }
                    }
                }
            }
            RTM_GETROUTE if family != AF_INET6 => {
                let default = [(RTA_GATEWAY, GATEWAY.into())];
                let own = ethernet_address_of(self.index);
                let local = [(RTA_DST, SUBNET.into()), (RTA_PREFSRC, own)];

                messages.push(describe_route(0, RT_SCOPE_UNIVERSE, &default));
                messages.push(describe_route(24, RT_SCOPE_LINK, &local));
            }
            _ => {}
        }

        messages.push((NLMSG_DONE, vec![0; 4]));
        messages
    }

    /// Returns the interface that a request selects by index or by name.
    fn find_link(&self, payload: &[u8]) -> Option<Interface> {
        let index = LinkMessage::read_from(payload)?.index;
        let name = find_attribute(&payload[size_of::<LinkMessage>()..], IFLA_IFNAME);

        let mut interfaces = self.interfaces().into_iter();
        interfaces.find(|interface| interface.index == index || Some(interface.name) == name)
    }

    /// Delivers messages to a netlink socket.
    fn send_from_kernel(&mut self, id: FileId, sequence_number: u32, messages: Vec<Answer>) {
        let port = self.bind_netlink(id);
        let is_dump = matches!(messages.last(), Some((NLMSG_DONE, _)));

        let mut answer = Vec::new();
        for (kind, body) in messages {
            let header = NetlinkHeader {
                length: (HEADER_SIZE + body.len()) as u32,
                kind,
                flags: if is_dump { NLM_F_MULTI } else { 0 },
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
}
