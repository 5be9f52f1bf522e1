//! The simulated cluster: nodes, their disks, and the network between them.
//!
//! A system implements [`Node`], a deterministic state machine, and [`Cluster`] simulates
//! everything around it. A system that simulates its own network implements [`System`](modelfuzz_core::system::System)
//! instead.
//!
//! Nodes emit events for their own steps, and the cluster emits those that no node can observe:
//!
//! | Event | Meaning |
//! | --- | --- |
//! | `DropMessage(i, j, m)` | message `m` from `i` to `j` is lost, because it was dropped or because `j` is down |
//! | `DuplicateMessage(i, j, m)` | the network holds another copy of message `m` from `i` to `j` |
//! | `Crash(i, kept)` | `i` lost its memory; `kept` says whether its unsynced writes reached the disk |
//!
//! Either the spec must have actions with these names, or the target must ignore the events
//! ([`Profile::ignored_events`](modelfuzz_core::Profile::ignored_events)). The `m` field holds the
//! result of [`Node::describe`]. Reordering, partitioning and healing emit no events, since they
//! only affect the order of later deliveries.
//!
//! The cluster also reports every call to an [operation](modelfuzz_core::operation) as an
//! `observe Called` event. Nodes report the outcome, for example with [`Context::succeed`].
//!
//! A message may wait until its sender's disk is synced ([`Context::send_after_sync`]). Before the
//! network delivers, drops or copies such a message, it syncs the disk.

mod byzantine;
pub mod callback;
mod calls;
mod checks;
mod clock;
mod cluster;
mod connections;
mod controls;
mod debug_output;
mod delivery;
mod directories;
mod disk;
mod fault_budget;
mod faults;
pub mod foreign;
mod gaps;
mod hooks;
mod network;
mod node;
mod snapshot;
mod state;
mod time;

pub use byzantine::Forge;
pub use checks::{Checks, ConditionResult};
pub use clock::Timer;
pub use cluster::{Cluster, NODES, Start, check_nodes};
pub use debug_output::from_debug;
pub use directories::{Directories, Instance, Loss};
pub use disk::{Disk, Durable, Persistent};
pub use faults::Faults;
pub use hooks::Hooks;
pub use node::{Context, Links, Node};
pub use snapshot::{Restorable, Snapshot};
