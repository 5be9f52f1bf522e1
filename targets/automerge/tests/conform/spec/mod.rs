//! The spec of the target. If its actions change, run `modelfuzz new` again.

pub mod events;

use modelfuzz::{Node, Simulation, SpecFiles, TargetError};

/// Lets a simulation check each event against the spec.
pub fn add_to<N: Node>(simulation: Simulation<N>) -> Simulation<N> {
    simulation.spec(files)
}

/// Returns the spec `Sync` for a number of nodes.
pub fn files(nodes: u8) -> Result<SpecFiles, TargetError> {
    let files = modelfuzz::include_spec!(
        "Fuzz.cfg",
        // The mapping module is the root of the spec.
        "SyncEvents.tla",
        "../../../Sync.tla",
    );

    files.with_nodes("Peer", nodes)
}

// `modelfuzz new` replaces this file unless you edit it. Checksum: 5217373abdaa76fb
