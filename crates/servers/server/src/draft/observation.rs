//! Starts a cluster, and watches which ports its machines open.

use std::fmt;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::trace::Trace;
use modelfuzz_loader::disk::WRITE_BACK_AGE;
use modelfuzz_loader::protocol::{MILLISECOND, SECOND};

use crate::cluster::Cluster;
use crate::cluster::setup_errors::{SetupErrors, describe_lost_control};
use crate::config::ClusterFile;
use crate::system::start::start;

/// How long to wait for a server to start listening.
pub(super) const TIMEOUT: i64 = 60 * SECOND;

/// The time allowed after the last new port for electing a leader, and then for writeback. Without
/// writeback, most searches would first find a file that only the first start leaves unsynced.
const SETTLE: i64 = 6 * SECOND + WRITE_BACK_AGE;

/// The limit for a cluster that keeps opening ports.
const MAX_DURATION: i64 = 180 * SECOND;

/// A request that draws a reply, if only an error, in every built-in text protocol.
const REQUEST: &[u8] = b"GET / HTTP/1.0\r\n\r\n";

/// How the servers behaved at startup.
pub(super) struct Observation {
    /// The time until the last new listener, in milliseconds. It is 0 without a listener.
    pub start_time: i64,
    /// The TCP listeners of each node, by port.
    pub listeners: Vec<Vec<Listener>>,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Listener {
    pub port: u16,
    /// The value for `client.protocol`, if the reply was recognised.
    pub protocol: Option<&'static str>,
}

impl fmt::Display for Listener {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let protocol = self.protocol.unwrap_or("unknown protocol");
        write!(f, "port {} ({protocol})", self.port)
    }
}

impl Observation {
    /// Runs a cluster until it has settled. Returns a message for the user if it fails. The
    /// unsupported calls that it has survived remain in `setup_errors`.
    pub(super) fn of(
        file: &ClusterFile,
        nodes: u8,
        setup_errors: &SetupErrors,
    ) -> Result<Observation, String> {
        // A setup error is the likely cause of any other error, so it is reported first.
        let observation = observe(file, nodes, setup_errors);
        if let Err(error) = &observation {
            setup_errors.check(Some(error))?;
        }
        observation
    }

    /// Returns the `[faults]`, `[bootstrap]` and `[time]` tables.
    pub(super) fn tables(&self) -> String {
        let time = ClusterFile::default().time;
        format!(
            "\n\
             [bootstrap]\n\
             # The files from the first start reach the disk after {} seconds. Wait less to test them too.\n\
             settle_time = \"{}s\"\n\
             \n\
             [faults]\n\
             # If the servers should also survive disk errors and clock skew, add \"disk\" and \"clock-jump\".\n\
             enable = [\"stop\", \"crash-at\", \"tear\", \"slow-sync\", \"cut\", \"pause\", \"delay-threads\"]\n\
             \n\
             [time]\n\
             per_tick = \"{}\"\n\
             per_timeout = \"{}\"\n",
            WRITE_BACK_AGE / SECOND,
            (self.start_time * MILLISECOND + SETTLE) / SECOND,
            time.per_tick,
            time.per_timeout
        )
    }
}

fn observe(
    file: &ClusterFile,
    nodes: u8,
    setup_errors: &SetupErrors,
) -> Result<Observation, String> {
    let mut started = start(file, nodes, &[], setup_errors)?;
    let cluster = &mut started.formed;
    let start_time = await_listeners(cluster, setup_errors)? / MILLISECOND;

    let listeners = cluster.ids().map(|id| probe(cluster, id));
    Ok(Observation {
        start_time,
        listeners: listeners.collect::<Result<_, _>>()?,
    })
}

/// Runs a cluster until it stops opening ports, and returns how long it took to open the last one.
fn await_listeners(cluster: &mut Cluster, setup_errors: &SetupErrors) -> Result<i64, String> {
    let counts =
        |cluster: &Cluster| Vec::from_iter(cluster.ids().map(|id| cluster.listeners(id).len()));
    let start = cluster.now();
    let mut last_change = start;

    loop {
        let known = counts(cluster);
        let patience = if known.contains(&0) { TIMEOUT } else { SETTLE };
        if cluster.now() >= (last_change + patience).min(start + MAX_DURATION) {
            return Ok(last_change - start);
        }

        cluster.operate_until(SECOND, |now| counts(now) != known, &mut Trace::new());
        cluster
            .check_running()
            .map_err(|error| error + &cluster.advise_on_start())?;
        setup_errors.check_fatal()?;
        if let Some((_, volume)) = setup_errors.missing_volume() {
            return Err(format!("{volume} is not writable"));
        }

        if counts(cluster) != known {
            last_change = cluster.now();
        }
    }
}

fn probe(cluster: &mut Cluster, id: NodeId) -> Result<Vec<Listener>, String> {
    let mut listeners = Vec::new();
    for address in cluster.listeners(id) {
        let reply = cluster.first_reply(id, address, REQUEST);
        listeners.push(Listener {
            port: address.port(),
            protocol: protocol_of(&reply.map_err(describe_lost_control)?),
        });
    }
    Ok(listeners)
}

fn protocol_of(reply: &[u8]) -> Option<&'static str> {
    let is_text = |byte: &u8| byte.is_ascii_graphic() || byte.is_ascii_whitespace();
    match reply {
        _ if reply.starts_with(b"HTTP/") => Some("http"),
        [b'-', b'A'..=b'Z', .., b'\r', b'\n'] => Some("redis"),
        [_, ..] if reply.iter().all(is_text) => Some("lines"),
        _ => None,
    }
}
