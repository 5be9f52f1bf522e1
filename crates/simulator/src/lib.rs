//! The simulated cluster: nodes, their disks, and the network between them.
//!
//! A system implements [`Node`], a deterministic state machine, and [`Cluster`] simulates
//! everything around it. A system that simulates its own network implements [`System`](modelfuzz_core::system::System)
//! instead.
//!
//! Nodes report events for everything that they do. The cluster reports the events that no node can
//! see:
//!
//! | event | meaning |
//! | --- | --- |
//! | `DropMessage(i, j, m)` | message `m` from `i` to `j` is lost, because it was dropped or because `j` is down |
//! | `DuplicateMessage(i, j, m)` | the network holds another copy of message `m` from `i` to `j` |
//! | `Crash(i, kept)` | `i` lost its memory; `kept` says whether its unsynced writes reached the disk |
//!
//! The spec either has actions with these names or the target ignores the events
//! ([`Profile::ignored_events`](modelfuzz_core::Profile::ignored_events)). The field `m` contains the result
//! of [`Node::describe`]. Reordering messages, partitioning the network and healing it change only
//! the order of later deliveries. They are not events.
//!
//! The cluster also reports each call of an [operation](modelfuzz_core::operation), as the observation
//! `observe Called`. Nodes report the outcomes, for example with [`Context::succeed`].
//!
//! A message may wait until its sender's disk is synced ([`Context::send_after_sync`]). Before the
//! network delivers, drops or copies such a message, it syncs the disk.

pub mod callback;
mod calls;
mod checks;
mod clock;
mod cluster;
mod connections;
mod faults;
pub mod foreign;
mod network;
mod node;
mod snapshot;
mod time;

pub use checks::{Checks, Verdict};
pub use clock::Timer;
pub use cluster::{Cluster, NODES, check_nodes};
pub use faults::Faults;
pub use node::{Boot, Context, Disk, Durable, Links, Node};
pub use snapshot::{Restorable, Snapshot};

/// The names of the events that the cluster reports.
pub const EVENTS: [&str; 3] = ["DropMessage", "DuplicateMessage", "Crash"];
