//! The TCP ports on which servers listen.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use modelfuzz_core::node::NodeId;
use modelfuzz_loader::protocol::{Command, MILLISECOND, Report};

use super::Cluster;

/// How many times a server is resumed to send a reply, and at what interval.
const REPLY_RUNS: usize = 20;
const REPLY_INTERVAL: i64 = 50 * MILLISECOND;

impl Cluster {
    /// Returns an address for each TCP port on which a node listens, sorted by port.
    pub(crate) fn listeners(&self, id: NodeId) -> Vec<SocketAddr> {
        let mut addresses = Vec::new();
        for listener in self.nodes[id.index()]
            .listens
            .iter()
            .filter(|own| !own.is_udp)
        {
            let address = match listener.address.ip() {
                address if !address.is_unspecified() => address,
                IpAddr::V6(_) if !listener.is_dual_stack => Ipv6Addr::LOCALHOST.into(),
                _ => Ipv4Addr::LOCALHOST.into(),
            };
            addresses.push(SocketAddr::new(address, listener.address.port()));
        }

        addresses.sort_by_key(SocketAddr::port);
        addresses.dedup_by_key(|address| address.port());
        addresses
    }

    /// Returns the help text for a node that does not listen on its port.
    pub(crate) fn advise_on_port(&self, id: NodeId) -> String {
        let port = self.clients.saved.port(id);
        let advice =
            format!("help: the server must listen on `{{port}}`, which is {port} for {id}");

        let others = Vec::from_iter(self.listeners(id).iter().map(|it| it.port().to_string()));
        if others.is_empty() {
            return advice;
        }
        format!(
            "{advice}\nhelp: it listens on {}; you can name its port with `port`",
            others.join(", ")
        )
    }

    /// Sends bytes on a new connection, and returns the first bytes of the reply, if any. All other
    /// messages of the node are lost, so the cluster is of no use for an execution.
    pub(crate) fn first_reply(
        &mut self,
        id: NodeId,
        to: SocketAddr,
        request: &[u8],
    ) -> io::Result<Vec<u8>> {
        let connection = self.network.new_connection();
        let from = SocketAddr::new(to.ip(), u16::MAX);
        let bytes = request.to_vec();
        let mut commands = vec![
            Command::Accept {
                connection,
                from,
                to,
            },
            Command::Deliver { connection, bytes },
        ];

        let Some(process) = &mut self.processes.0[id.index()] else {
            return Ok(Vec::new());
        };
        for _ in 0..REPLY_RUNS {
            self.now += REPLY_INTERVAL;
            commands.push(Command::Time { now: self.now });

            for report in process.run(&commands)? {
                if let Report::Sends {
                    connection: used,
                    bytes,
                } = report
                    && used == connection
                {
                    return Ok(bytes);
                }
            }
            commands.clear();
        }
        Ok(Vec::new())
    }
}
