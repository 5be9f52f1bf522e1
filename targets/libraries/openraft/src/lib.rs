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
mod clients;
mod describe;
mod disk;
mod injected_bugs;
mod journal;
mod message;
mod network;
mod node;
mod observe;
mod output;
mod report;
mod server;
mod settings;
mod storage;
mod types;

use modelfuzz::{Operation, Options, Simulation, SpecFiles, TargetError};
use raft_spec::{EVENTS, RAFT, SNAPSHOTS, known_bugs};

use node::Server;
use settings::{KNOWN_BUGS, Settings};

const CONFIG: (&str, &str) = ("Fuzz.cfg", include_str!("../Fuzz.cfg"));

/// The modules that describe how the crate's protocol differs from Raft. The first extends the others.
const MODULES: [(&str, &str); 3] = [
    (
        "OpenRaftSnapshots.tla",
        include_str!("../OpenRaftSnapshots.tla"),
    ),
    ("OpenRaft.tla", include_str!("../OpenRaft.tla")),
    (
        "OpenRaftMembers.tla",
        include_str!("../OpenRaftMembers.tla"),
    ),
];

/// Returns the `openraft` target.
pub fn simulation() -> Simulation<Server> {
    Simulation::from_options("openraft", settings, Server::start)
        .sizes([3, 5])
        .options([known_bugs::OPTION])
        .options(settings::OPTIONS)
        .decisions(node::DECISIONS)
        .injected_bugs(injected_bugs::DESCRIPTIONS)
        .operation(Operation::write())
        .operation(clients::set_role())
        .operation(clients::set_voters())
        .spec_from_options(spec)
        .after_healing("each node applies its committed entries", |cluster| {
            cluster.running().all(Server::has_applied_all)
        })
        .after_healing("a leader answers the calls of its term", |cluster| {
            !cluster.running().any(Server::owes_answer)
        })
        // Ignored messages change nothing.
        .ignore_events(&["Ignored"])
        .ignore_fields(&[
            "commit", "first", "index", "last", "log", "next", "outgoing", "term", "voters",
        ])
        .observe(&[], observe::observe)
}

fn settings(options: &Options) -> Result<Settings, TargetError> {
    // A run without the model must reject invalid options too.
    configuration(options)?;

    Settings::from_options(options)
}

fn spec(options: &Options) -> Result<SpecFiles, TargetError> {
    let config = configuration(options)?;
    let modules = [&RAFT[..], &[EVENTS, SNAPSHOTS], &MODULES].concat();

    SpecFiles::new(modules, MODULES[0].0, (CONFIG.0, &config)).with_nodes("Server", options.nodes)
}

fn configuration(options: &Options) -> Result<String, TargetError> {
    known_bugs::configure(CONFIG.1, options, &KNOWN_BUGS)
}
