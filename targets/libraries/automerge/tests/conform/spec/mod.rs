//! The target's spec. If its actions change, run `modelfuzz new` again.

pub mod events;

use modelfuzz::{Simulation, SpecFiles, TargetError};

/// Lets a simulation check each event against the spec.
pub fn add_to<N>(simulation: Simulation<N>) -> Simulation<N> {
    simulation.spec_from_options(|options| files(options.nodes))
}

/// Returns the spec `Sync` for a number of nodes.
pub fn files(nodes: u8) -> Result<SpecFiles, TargetError> {
    let files = modelfuzz::include_spec!(
        "Fuzz.cfg",
        // The mapping module is the root of the spec.
        "SyncEvents.tla",
        "../../../Sync.tla",
    );

    // Outdated files could allow steps that the spec forbids.
    modelfuzz::generated::check_next(&files, 0x1e38b3ec64d4b2c9)?;
    let config = include_str!("../../../Sync.cfg");
    modelfuzz::generated::check_config(config, 0x50b4adddae7d1505)?;

    files.with_nodes("Peer", nodes)
}

// `modelfuzz new` replaces this file unless you edit it. Checksum: 31b1ddd7a90751a1
