//! A node's network interfaces, `lo` and `eth0`, and the `ioctl` calls with which Java queries them.

use alloc::vec;
use alloc::vec::Vec;
use core::mem::offset_of;
use core::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use super::address::{self, Address, LOOPBACK};
use crate::protocol::{address_of, ethernet_address_of};
use crate::simulation::linux::*;
use crate::simulation::machine::plain::Plain;
use crate::simulation::{Node, Outcome};

pub(super) const ETHERNET_INDEX: u32 = 2;

const REQUEST_SIZE: usize = size_of::<InterfaceRequest>();

pub(super) struct Interface {
    /// The name, with a terminating null byte.
    pub name: &'static [u8],
    pub index: u32,
    pub device_kind: u16,
    pub flags: u32,
    pub mtu: u32,
    pub hardware_address: [u8; 6],
    /// The addresses, starting with the primary IPv4 address.
    pub addresses: Vec<IpAddr>,
    pub netmask: Ipv4Addr,
}

/// Returns `struct sockaddr_in`.
fn socket_address(address: IpAddr) -> Vec<u8> {
    let address = Address::Internet(SocketAddr::new(address, 0));
    address::encode(AF_INET, Some(&address))
}

impl Node {
    pub(super) fn interfaces(&self) -> [Interface; 2] {
        let loopback = Interface {
            name: b"lo\0",
            index: 1,
            device_kind: ARPHRD_LOOPBACK,
            flags: IFF_UP | IFF_LOOPBACK | IFF_RUNNING,
            mtu: 65_536,
            hardware_address: [0; 6],
            addresses: vec![LOOPBACK, address_of(self.index), Ipv6Addr::LOCALHOST.into()],
            netmask: Ipv4Addr::new(255, 0, 0, 0),
        };

        // The flags announce neither broadcast nor multicast, because the network has neither.
        let ethernet = Interface {
            name: b"eth0\0",
            index: ETHERNET_INDEX,
            device_kind: ARPHRD_ETHER,
            flags: IFF_UP | IFF_RUNNING,
            mtu: 1500,
            hardware_address: self.hardware_address(),
            addresses: vec![ethernet_address_of(self.index)],
            netmask: Ipv4Addr::new(255, 255, 255, 0),
        };
        [loopback, ethernet]
    }

    /// Returns the MAC address of `eth0`. Some servers derive their IDs from it.
    pub(in crate::simulation) fn hardware_address(&self) -> [u8; 6] {
        [2, 0, 10, 0, 1, self.index + 1]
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
        let mut interfaces = self.interfaces().into_iter();
        if command == SIOCGIFNAME {
            let found =
                interfaces.find(|interface| u32::read_from(&value) == Some(interface.index));
            self.memory.write(request, found.ok_or(ENODEV)?.name)?;
            return Ok(0);
        }

        let found = interfaces.find(|interface| name.starts_with(interface.name));
        let interface = found.ok_or(ENODEV)?;
        let value = match command {
            SIOCGIFFLAGS => (interface.flags as u16).to_le_bytes().to_vec(),
            SIOCGIFINDEX => interface.index.to_le_bytes().to_vec(),
            SIOCGIFMTU => interface.mtu.to_le_bytes().to_vec(),
            SIOCGIFHWADDR => [
                interface.device_kind.as_bytes(),
                &interface.hardware_address,
            ]
            .concat(),
            SIOCGIFADDR => socket_address(interface.addresses[0]),
            SIOCGIFBRDADDR => socket_address(Ipv4Addr::UNSPECIFIED.into()),
            SIOCGIFNETMASK => socket_address(interface.netmask.into()),
            _ => return Err(EOPNOTSUPP.into()),
        };
        self.memory.write(value_address, &value)?;
        Ok(0)
    }

    /// Fills in a `struct ifconf`. A null buffer queries the required size.
    fn list_addresses(&mut self, request: u64) -> Outcome {
        let mut list = Vec::new();
        for interface in self.interfaces() {
            for address in interface.addresses.into_iter().filter(IpAddr::is_ipv4) {
                let entry = InterfaceRequest {
                    name: padded(interface.name),
                    value: padded(&socket_address(address)),
                };
                list.extend(entry.as_bytes());
            }
        }

        let InterfaceList { length, buffer, .. } = self.memory.get(request)?;
        if buffer != 0 {
            list.truncate(length as usize / REQUEST_SIZE * REQUEST_SIZE);
            self.memory.write(buffer, &list)?;
        }
        self.answer(request, list.len() as u32)
    }
}
