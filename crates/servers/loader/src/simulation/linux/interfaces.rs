//! Constants from netdevice(7), netlink(7) and rtnetlink(7).

pub(crate) const AF_NETLINK: u32 = 16;
pub(crate) const NETLINK_ROUTE: u32 = 0;
pub(crate) const NETLINK_SOCK_DIAG: u32 = 4;
pub(crate) const NLMSG_ERROR: u16 = 2;
pub(crate) const NLMSG_DONE: u16 = 3;
pub(crate) const NLM_F_MULTI: u16 = 2;
pub(crate) const NLM_F_DUMP: u16 = 0x300;

pub(crate) const RTM_NEWLINK: u16 = 16;
pub(crate) const RTM_GETLINK: u16 = 18;
pub(crate) const RTM_NEWADDR: u16 = 20;
pub(crate) const RTM_GETADDR: u16 = 22;
pub(crate) const RTM_NEWROUTE: u16 = 24;
pub(crate) const RTM_GETROUTE: u16 = 26;

pub(crate) const RT_SCOPE_UNIVERSE: u8 = 0;
pub(crate) const RT_SCOPE_LINK: u8 = 253;
pub(crate) const RT_SCOPE_HOST: u8 = 254;
pub(crate) const RT_TABLE_MAIN: u8 = 254;
pub(crate) const RTPROT_BOOT: u8 = 3;
pub(crate) const RTN_UNICAST: u8 = 1;
pub(crate) const RTA_DST: u16 = 1;
pub(crate) const RTA_OIF: u16 = 4;
pub(crate) const RTA_GATEWAY: u16 = 5;
pub(crate) const RTA_PREFSRC: u16 = 7;

pub(crate) const IFLA_ADDRESS: u16 = 1;
pub(crate) const IFLA_IFNAME: u16 = 3;
pub(crate) const IFLA_MTU: u16 = 4;
pub(crate) const IFLA_TXQLEN: u16 = 13;
pub(crate) const IFA_ADDRESS: u16 = 1;
pub(crate) const IFA_LOCAL: u16 = 2;
pub(crate) const IFA_LABEL: u16 = 3;
pub(crate) const IFA_F_PERMANENT: u8 = 0x80;

pub(crate) const IFF_UP: u32 = 1;
pub(crate) const IFF_LOOPBACK: u32 = 8;
pub(crate) const IFF_RUNNING: u32 = 0x40;
pub(crate) const ARPHRD_ETHER: u16 = 1;
pub(crate) const ARPHRD_LOOPBACK: u16 = 772;

pub(crate) const SIOCGIFNAME: u32 = 0x8910;
pub(crate) const SIOCGIFCONF: u32 = 0x8912;
pub(crate) const SIOCGIFFLAGS: u32 = 0x8913;
pub(crate) const SIOCGIFADDR: u32 = 0x8915;
pub(crate) const SIOCGIFBRDADDR: u32 = 0x8919;
pub(crate) const SIOCGIFNETMASK: u32 = 0x891b;
pub(crate) const SIOCGIFMTU: u32 = 0x8921;
pub(crate) const SIOCGIFHWADDR: u32 = 0x8927;
pub(crate) const SIOCGIFINDEX: u32 = 0x8933;
