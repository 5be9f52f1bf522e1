//! Ordinary tokio code on a simulated network: nodes discover each other over UDP, despite message
//! loss, partitions and crashes.
//!
//! Run it with `cargo run -p modelfuzz --features tokio --example async_gossip`.

use std::collections::BTreeSet;
use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use modelfuzz::Simulation;
use modelfuzz::tokio::{AsyncSimulation, Error, Host, Tokio, address};
use tokio::net::UdpSocket;
use tokio::sync::watch::{self, Receiver, Sender};

const PORT: u16 = 7000;

type Members = BTreeSet<SocketAddr>;

/// The system under test, which does not depend on modelfuzz.
async fn gossip(peers: Vec<SocketAddr>, members: Sender<Members>) -> io::Result<()> {
    let socket = UdpSocket::bind(("0.0.0.0", PORT)).await?;
    let mut heartbeat = tokio::time::interval(Duration::from_secs(1));
    let mut buffer = [0; 16];

    loop {
        tokio::select! {
            _ = heartbeat.tick() => {
                for peer in &peers {
                    socket.send_to(b"hello", peer).await?;
                }
            }
            received = socket.recv_from(&mut buffer) => {
                let (_, sender) = received?;
                members.send_if_modified(|members| members.insert(sender));
            }
        }
    }
}

/// Starts or restarts a node, and returns the state that the checks inspect.
async fn start(host: Host) -> Result<Receiver<Members>, Error> {
    let peers = host.peers().map(|peer| address(peer, PORT)).collect();
    let (sender, members) = watch::channel(Members::new());

    tokio::spawn(gossip(peers, sender));
    Ok(members)
}

fn simulation() -> Simulation<Tokio<Receiver<Members>>> {
    Simulation::tokio("async_gossip", start)
        .after_healing("every node knows both peers", async |nodes| {
            nodes.iter().all(|members| members.borrow().len() == 2)
        })
        .max_choices(40)
}

fn main() {
    modelfuzz::test(&simulation()).run();
}

#[test]
fn nodes_discover_each_other() {
    modelfuzz::test(&simulation()).runs(50).run();
}
