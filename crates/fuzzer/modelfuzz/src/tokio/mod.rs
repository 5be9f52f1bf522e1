//! Runs async tokio code as simulated nodes.
//!
//! In this example, each node greets its peers once a second, and remembers who has greeted it:
//!
//! ```
//! use std::collections::HashSet;
//! use std::sync::{Arc, Mutex};
//! use std::time::Duration;
//!
//! use modelfuzz::Simulation;
//! use modelfuzz::tokio::{AsyncSimulation, Host, address};
//! use tokio::net::UdpSocket;
//!
//! let simulation = Simulation::tokio("greetings", async |host: Host| {
//!     let socket = UdpSocket::bind("0.0.0.0:7000").await?;
//!     let known = Arc::new(Mutex::new(HashSet::new()));
//!
//!     let senders = Arc::clone(&known);
//!     tokio::spawn(async move {
//!         let mut seconds = tokio::time::interval(Duration::from_secs(1));
//!         let mut buffer = [0; 16];
//!         loop {
//!             tokio::select! {
//!                 _ = seconds.tick() => for peer in host.peers() {
//!                     socket.send_to(b"hello", address(peer, 7000)).await.unwrap();
//!                 },
//!                 Ok((_, sender)) = socket.recv_from(&mut buffer) => {
//!                     senders.lock().unwrap().insert(sender);
//!                 }
//!             }
//!         }
//!     });
//!     Ok(known)
//! })
//! .after_healing("each node knows both peers", async |nodes| {
//!     nodes.iter().all(|known| known.lock().unwrap().len() == 2)
//! });
//!
//! modelfuzz::test(&simulation).runs(10).run();
//! ```
//!
//! Each node has its own runtime, whose clock is paused until the schedule advances it. UDP and TCP
//! sockets from `tokio::net` use the simulated network, even inside dependencies. If your transport
//! is behind a trait, implement it with a [`Channel`] or [`Service`] so that reports show typed
//! messages instead of raw bytes.
//!
//! Nodes can reach each other by the host names `n1`, `n2` and so on, and keep their files in [`Host::directory`]. Their
//! threads and blocking tasks take turns. If an async task blocks, the threads run and time passes. Waiting on a `static`
//! lock or condition variable can cost a second of real time, because it looks like contention with another test.
//!
//! A crash stops all of a node's tasks and threads, and a panic in any of them counts as a failure. All nodes share one
//! process, so **a `static` survives a crash**.
//!
//! # Sockets
//!
//! When a process is killed, its peers read EOF. They get `ECONNRESET` instead if the process had unread data or a zero
//! `SO_LINGER`, or if they write to the connection.
//!
//! `TCP_SYNCNT`, `TCP_USER_TIMEOUT`, `TCP_KEEPIDLE`, `TCP_KEEPINTVL` and `TCP_KEEPCNT` change the timeouts as on Linux, but
//! sysctl settings do not. Retransmissions have no backoff, so they can arrive as soon as the peer is back. In the stable
//! phase, a long wait counts as one timer per 16 seconds.
//!
//! A full UDP buffer drops datagrams, and a connected UDP socket gets `ECONNREFUSED` from a closed port. `SO_REUSEPORT`,
//! `sendmsg`, `recvmmsg` and the control messages that quinn needs are supported.

mod channel;
mod decisions;
mod describe;
mod disk;
mod error;
mod host;
mod neighbours;
mod node;
mod runtime;
mod seed;
mod simulation;
mod sockets;
mod switches;
mod threads;
mod wakers;

pub use channel::{Channel, Reply, Service};
pub use error::{Error, Refused};
pub use host::Host;
pub use runtime::Runtime;
pub use simulation::{AsyncSimulation, Tokio};
pub use sockets::{address, node_at};
pub(crate) use sockets::{look_up, open_socket, read_from_socket, write_to_socket};
pub(crate) use threads::{futex, start_thread, wait_for_disk};
pub(crate) use wakers::is_waker;
