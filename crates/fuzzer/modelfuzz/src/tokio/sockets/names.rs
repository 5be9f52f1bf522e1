//! Resolves `localhost` and node names such as `n2`.

use std::ffi::{CStr, CString, c_char, c_int};
use std::net::{IpAddr, Ipv4Addr};

use libc::addrinfo;
use modelfuzz_core::environment;

use super::address;
use super::functions::with_sockets;
use crate::NodeId;
use crate::replaced::replace;

replace! {
    fn getaddrinfo(
        name: *const c_char,
        service: *const c_char,
        hints: *const addrinfo,
        result: *mut *mut addrinfo,
    ) -> c_int {
        if name.is_null() {
            return None;
        }
        // SAFETY: the caller passes a C string.
        let name = unsafe { CStr::from_ptr(name) }.to_string_lossy();

        let nodes = with_sockets(|sockets| Some(sockets.nodes))?;
        let Some(ip) = resolve(&name, nodes) else {
            environment::report_error(
                &format!("a node looks up the host name `{name}`, which is not in the cluster"),
                &format!("help: use `localhost` or a node name from `n1` to `n{nodes}`"),
            );
            return Some(libc::EAI_NONAME);
        };

        // libc must allocate the result, because the caller passes it to `freeaddrinfo`.
        let ip = CString::new(ip.to_string()).expect("an IP address contains no NUL");
        let _real = environment::enter(None);

        // SAFETY: the address is a C string, and the other arguments are the caller's.
        Some(unsafe { getaddrinfo(ip.as_ptr(), service, hints, result) })
    }
}

fn resolve(name: &str, nodes: u8) -> Option<IpAddr> {
    let name = name.trim_end_matches('.').to_ascii_lowercase();
    if name == "localhost" {
        return Some(Ipv4Addr::LOCALHOST.into());
    }

    match (0..nodes).map(NodeId).find(|node| node.to_string() == name) {
        Some(node) => Some(address(node, 0).ip()),
        None => name.parse().ok(),
    }
}
