//! The openraft crate as a target, checked against the shared Raft spec.
//!
//! README.md describes the adapter, its options and its limits.
//!
//! This command fuzzes a cluster of 5 nodes:
//!
//! ```text
//! modelfuzz run openraft --nodes=5
//! ```

mod apply;
mod injected_bugs;
mod message;
mod network;
mod node;
mod report;
mod server;
mod storage;
mod types;

use modelfuzz::{Operation, Options, Simulation, SpecFiles, TargetError};
use raft_spec::{EVENTS, RAFT, known_bugs};

use injected_bugs::Bug;
use node::{Server, Settings};

const CONFIG: (&str, &str) = ("Fuzz.cfg", include_str!("../Fuzz.cfg"));

/// The known bugs that `--allow-bug` may name, and their names in the spec.
const KNOWN_BUGS: [(&str, &str); 1] = [("late_entries", "LateEntries")];

/// The module that describes how the crate's protocol differs from Raft.
const ROOT: (&str, &str) = ("OpenRaft.tla", include_str!("../OpenRaft.tla"));

/// Returns the `openraft` target.
pub fn simulation() -> Simulation<Server> {
    Simulation::from_options("openraft", settings, Server::start)
        // A single server commits entries before the adapter syncs its disk.
        .node_range(2..=16)
        .options([known_bugs::OPTION])
        .injected_bugs(injected_bugs::DESCRIPTIONS)
        .operation(Operation::write())
        .spec_from_options(spec)
        // Ignored messages change nothing.
        .ignore_events(&["Ignored"])
        .ignore_fields(&["commit", "index", "last", "log", "next", "term", "voters"])
        .observe(&[], raft_spec::observe)
}

fn settings(options: &Options) -> Result<Settings, TargetError> {
    // A run without the model must reject invalid options too.
    configuration(options)?;

    Ok(Settings {
        bug: Bug::from_options(options)?,
        config: server::configuration(),
        calls: Default::default(),
    })
}

fn spec(options: &Options) -> Result<SpecFiles, TargetError> {
    let config = configuration(options)?;
    let modules = RAFT.into_iter().chain([EVENTS, ROOT]);

    SpecFiles::new(modules, ROOT.0, (CONFIG.0, &config)).with_nodes("Server", options.nodes)
}

fn configuration(options: &Options) -> Result<String, TargetError> {
    known_bugs::configure(CONFIG.1, options, &KNOWN_BUGS)
}
