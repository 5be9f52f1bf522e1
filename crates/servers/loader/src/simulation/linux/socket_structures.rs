//! System call structures for sockets and network interfaces.

use crate::simulation::machine::plain::structure;

structure! {
    /// `struct sockaddr_in`.
    struct Ipv4SocketAddress {
        family: u16,
        big_endian_port: [u8; 2],
        address: [u8; 4],
        padding: [u8; 8],
    }

    /// `struct sockaddr_in6`.
    struct Ipv6SocketAddress {
        family: u16,
        big_endian_port: [u8; 2],
        flow: u32,
        address: [u8; 16],
        scope: u32,
    }

    /// `struct sockaddr_nl`.
    struct NetlinkAddress {
        family: u16,
        padding: u16,
        port: u32,
        groups: u32,
    }

    /// `struct msghdr`.
    struct Message {
        name: u64,
        name_length: u32,
        padding: u32,
        buffers: u64,
        buffer_count: u64,
        control: u64,
        control_length: u64,
        flags: u32,
        end_padding: u32,
    }

    /// `struct mmsghdr`.
    struct MessageWithLength {
        message: Message,
        length: u32,
        padding: u32,
    }

    /// `struct cmsghdr`.
    struct ControlHeader {
        /// The length in bytes, including this header.
        length: u64,
        level: u32,
        kind: u32,
    }

    /// `struct linger`.
    struct Linger {
        is_on: u32,
        seconds: u32,
    }

    /// `struct ucred`.
    struct Credentials {
        pid: u32,
        user: u32,
        group: u32,
    }

    /// `struct nlmsghdr`.
    struct NetlinkHeader {
        /// The length in bytes, including this header.
        length: u32,
        kind: u16,
        flags: u16,
        sequence_number: u32,
        port: u32,
    }

    /// `struct rtattr`.
    struct AttributeHeader {
        /// The length in bytes, including this header.
        length: u16,
        kind: u16,
    }

    /// `struct ifinfomsg`.
    struct LinkMessage {
        family: u8,
        padding: u8,
        device_kind: u16,
        index: u32,
        flags: u32,
        changed_flags: u32,
    }

    /// `struct ifaddrmsg`.
    struct AddressMessage {
        family: u8,
        prefix_length: u8,
        flags: u8,
        scope: u8,
        index: u32,
    }

    /// `struct rtmsg`.
    struct RouteMessage {
        family: u8,
        destination_length: u8,
        source_length: u8,
        type_of_service: u8,
        table: u8,
        protocol: u8,
        scope: u8,
        kind: u8,
        flags: u32,
    }

    /// `struct ifreq`.
    struct InterfaceRequest {
        name: [u8; 16],
        /// A number or an address, depending on the command.
        value: [u8; 24],
    }

    /// `struct ifconf`.
    struct InterfaceList {
        length: u32,
        padding: u32,
        buffer: u64,
    }
}
