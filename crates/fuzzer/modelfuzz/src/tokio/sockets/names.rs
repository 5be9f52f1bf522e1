//! Resolves `localhost`, node names such as `n2`, and the host names that the target has declared.

use std::ffi::{CString, c_char, c_int};
use std::net::{IpAddr, Ipv4Addr};

use modelfuzz_core::environment;

use super::address;
use super::functions::with_sockets;
use crate::replaced::{replace, set_errno};
use crate::{NodeId, TargetError};

/// The names that the target has given to its nodes.
#[derive(Default)]
pub(in crate::tokio) struct HostNames(Vec<(NodeId, String)>);

impl HostNames {
    #[track_caller]
    pub fn add(&mut self, node: NodeId, name: &str) {
        let name = canonical(name);
        let is_valid =
            |character: char| character.is_ascii_alphanumeric() || "-_.".contains(character);
        assert!(
            !name.is_empty() && name.chars().all(is_valid),
            "invalid host name `{name}`: expected letters, digits, hyphens and dots, without a port"
        );
        if let Some(ip) = self.resolve(&name, *modelfuzz_simulator::NODES.end()) {
            panic!("the host name `{name}` already stands for {ip}: choose another one");
        }
        self.0.push((node, name));
    }

    pub fn check(&self, nodes: u8) -> Result<(), TargetError> {
        match self.0.iter().find(|(node, _)| node.0 >= nodes) {
            Some((node, name)) => Err(format!(
                "the host name `{name}` belongs to {node}, but there are only {nodes} nodes\nhelp: n1 is `NodeId(0)`"
            )
            .into()),
            None => Ok(()),
        }
    }

    fn resolve(&self, name: &str, nodes: u8) -> Option<IpAddr> {
        if name == "localhost" {
            return Some(Ipv4Addr::LOCALHOST.into());
        }

        let declared = self
            .0
            .iter()
            .find(|(_, known)| known == name)
            .map(|(node, _)| *node);
        match declared.or_else(|| (0..nodes).map(NodeId).find(|node| node.to_string() == name)) {
            Some(node) => Some(address(node, 0).ip()),
            None => name.parse().ok(),
        }
    }

    fn first_of(&self, node: NodeId) -> String {
        let declared = self.0.iter().find(|(owner, _)| *owner == node);
        declared.map_or_else(|| node.to_string(), |(_, name)| name.clone())
    }
}

/// Returns the address for a host name, or reports that the cluster has none. Returns `None` unless an async node is running.
pub(crate) fn look_up(name: &str) -> Option<Option<CString>> {
    let (ip, nodes) = with_sockets(|sockets| {
        Some((
            sockets
                .host_names
                .borrow()
                .resolve(&canonical(name), sockets.nodes),
            sockets.nodes,
        ))
    })?;

    if ip.is_none() {
        environment::report_error(
            &format!("a node looks up the host name `{name}`, which is not in the cluster"),
            &format!(
                "help: use `localhost` or a node name from `n1` to `n{nodes}`, or declare it with `.host_name(node, {name:?})`"
            ),
        );
    }
    Some(ip.map(|ip| CString::new(ip.to_string()).expect("an IP address contains no NUL")))
}

replace! {
    fn gethostname(buffer: *mut c_char, length: usize) -> c_int {
        let name = with_sockets(|sockets| Some(sockets.host_names.borrow().first_of(sockets.node)))? + "\0";
        if name.len() > length {
            set_errno(libc::ENAMETOOLONG);
            return Some(-1);
        }

        // SAFETY: the caller provides `length` bytes.
        unsafe { buffer.copy_from(name.as_ptr().cast(), name.len()) };
        Some(0)
    }
}

fn canonical(name: &str) -> String {
    name.trim_end_matches('.').to_ascii_lowercase()
}
