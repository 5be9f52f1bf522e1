//! Early versions of the raft crate (raft-rs before 0.7), checked against the shared Raft spec.
//!
//! The adapter has no membership changes, snapshots or leadership transfers. Followers may forward
//! reads to their leader.

mod contract;
mod disk;
mod message;
mod node;
mod options;
mod report;
mod storage;

use modelfuzz::{Operation, Options, Simulation, SpecFiles, TargetError};
use raft_spec::{EVENTS, PAPER, PRE_VOTE, RAFT, known_bugs};

use message::HAS_COMMIT_INDEX;
use node::RaftNode;
use options::{SWITCHES, Settings};

const CONFIG: (&str, &str) = ("Fuzz.cfg", include_str!("../Fuzz.cfg"));

/// The known bugs that can be ignored, with their names in the spec.
const KNOWN_BUGS: [(&str, &str); 1] = [("next_index_not_above_match", "NextIndexNotAboveMatch")];

const MODULES: [(&str, &str); 2] = [
    (
        "EtcdRaft.tla",
        include_str!("../../../../targets/libraries/etcd_raft/EtcdRaft.tla"),
    ),
    ("EarlyRaft.tla", include_str!("../EarlyRaft.tla")),
];

/// Returns the `raft_early` target.
pub fn simulation() -> Simulation<RaftNode> {
    Simulation::from_options("raft_early", settings)
        // Other cluster sizes are not tested.
        .node_range(3..=5)
        .options([known_bugs::OPTION])
        .options(SWITCHES)
        .operation(Operation::write())
        .operation(Operation::read())
        .api(raft_spec::api())
        .spec(spec)
        .ignore_events(&["Ignored", "PassRead"])
        .ignore_fields(&["commit", "first", "index", "last", "log", "term", "voters"])
        .observe(raft_spec::observe)
}

fn settings(options: &Options) -> Result<Settings, TargetError> {
    // A run without the model must reject invalid options too.
    configuration(options)?;

    Settings::of(options)
}

fn spec(options: &Options) -> Result<SpecFiles, TargetError> {
    let config = configuration(options)?;
    let modules = [&RAFT[..], &[EVENTS, PAPER, PRE_VOTE], &MODULES].concat();

    SpecFiles::new(modules, "EarlyRaft.tla", (CONFIG.0, &config))
        .with_nodes("Server", options.nodes)
}

fn configuration(options: &Options) -> Result<String, TargetError> {
    let mut config = known_bugs::configure(CONFIG.1, options, &KNOWN_BUGS)?;
    let settings = Settings::of(options)?;

    if !HAS_COMMIT_INDEX {
        config += include_str!("../Before6.cfg");
    }
    if settings.pre_vote {
        config += "CONSTANTS\n  StandsFrom <- StandsFromNowhere\n";
    }
    if settings.leases {
        config += include_str!("../Leases.cfg");
    }
    Ok(config)
}
