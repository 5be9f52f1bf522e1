//! Snapshots of a cluster whose nodes can save their state.

use super::clock::Clock;
use super::cluster::Cluster;
use super::disk::{Disk, Durable, Persistent};
use super::faults::LastingFaults;
use super::network::Network;
use super::state::Reported;
use modelfuzz_core::operation::Workload;
use modelfuzz_core::system::Movement;

/// A node whose state can be saved and restored.
///
/// Rust and C nodes replay a prefix quickly enough to do without this. Go programs are slow, so
/// their system wraps a [`Cluster`] and calls [`Cluster::save`] from
/// [`System::save_snapshot`](modelfuzz_core::system::System::save_snapshot).
pub trait Restorable: Persistent<Durable: Clone + Durable<Write: Clone>> {
    /// The state of a running node, without its disk.
    type Saved;

    /// Captures the current state without affecting the node's behaviour.
    fn save(&mut self) -> Self::Saved;

    /// Recreates a node from a saved state. The cluster has already dropped all previous nodes.
    fn restore(saved: &Self::Saved) -> Self;
}

/// The state of a cluster between two choices.
pub struct Snapshot<N: Restorable> {
    /// The state of each node, or `None` if the node is down.
    nodes: Vec<Option<N::Saved>>,
    disks: Vec<Disk<N::Durable>>,
    faults: Vec<LastingFaults>,
    reported: Vec<Reported>,
    network: Network<N::Message>,
    clock: Clock<N>,
    workload: Workload,
    mistake: Option<String>,
    movements: Option<Vec<Movement>>,
}

#[doc(hidden)]
impl<N: Restorable> Cluster<N> {
    /// Takes a snapshot of the nodes, their disks and the network.
    pub fn save(&mut self) -> Snapshot<N> {
        // Cloning disks and messages also runs the system's code.
        let _scope = self.hooks.owner.enter();

        let mut nodes = Vec::new();
        let mut disks = Vec::new();
        for host in &mut self.hosts {
            nodes.push(host.node.as_mut().map(N::save));
            disks.push(host.disk.get().clone());
        }

        Snapshot {
            nodes,
            disks,
            faults: self.hosts.iter().map(|host| host.faults.clone()).collect(),
            reported: self
                .hosts
                .iter()
                .map(|host| host.reported.clone())
                .collect(),
            network: self.network.clone(),
            clock: self.clock.clone(),
            workload: self.workload.clone(),
            mistake: self.mistake.clone(),
            movements: self.movements.clone(),
        }
    }

    /// Restores a snapshot of this cluster.
    pub fn restore(&mut self, snapshot: &Snapshot<N>) {
        let _scope = self.hooks.owner.enter();

        // Dropping a node may release resources that a new node needs.
        for host in &mut self.hosts {
            host.node = None;
        }

        for (index, host) in self.hosts.iter_mut().enumerate() {
            *host.disk.get_mut() = snapshot.disks[index].clone();
            host.faults = snapshot.faults[index].clone();
            host.reported = snapshot.reported[index].clone();
            if let Some(saved) = &snapshot.nodes[index] {
                host.node = Some(N::restore(saved));
            }
        }

        self.network = snapshot.network.clone();
        self.clock = snapshot.clock.clone();
        self.workload = snapshot.workload.clone();
        self.mistake = snapshot.mistake.clone();
        self.movements = snapshot.movements.clone();
    }
}
