//! A replicated register in C: an example of a system behind the C interface. README.md describes
//! it.
//!
//! This command fuzzes a cluster of 5 nodes:
//!
//! ```text
//! modelfuzz run c_register --nodes=5
//! ```

use modelfuzz::{ChoiceKind, Library, Options, Simulation, SpecFiles, TargetError};

const CONFIG: (&str, &str) = ("Fuzz.cfg", include_str!("../Fuzz.cfg"));

/// The injected bugs and their descriptions.
const BUGS: &[(&str, &str)] = &[
    (
        "store_before_sync",
        "the primary sends a value before it is durable",
    ),
    (
        "ack_before_sync",
        "a backup acknowledges a value before it is durable",
    ),
    (
        "stale_ack_counted",
        "the primary counts the acknowledgement of an older value",
    ),
];

/// Returns the `c_register` target.
pub fn simulation() -> Simulation<Library> {
    Simulation::foreign("c_register", library)
        // The primary acknowledges a write only when a backup answers.
        .node_range(2..=16)
        .injected_bugs(BUGS)
        .spec_from_options(spec)
        .unused(&[ChoiceKind::Tick])
}

fn library(options: &Options) -> Result<Library, TargetError> {
    let library = modelfuzz::linked_library!()?;

    Ok(match &options.injected_bug {
        Some(bug) => library.with_option("bug", bug),
        None => library,
    })
}

fn spec(options: &Options) -> Result<SpecFiles, TargetError> {
    let module = ("Register.tla", include_str!("../Register.tla"));
    SpecFiles::new([module], module.0, CONFIG).with_nodes("Node", options.nodes)
}
