//! A small implementation of Raft with injected bugs, which shows what modelfuzz finds.
//!
//! README.md describes how it works.
//!
//! This command fuzzes a cluster of 5 nodes:
//!
//! ```text
//! modelfuzz run micro_raft --nodes=5
//! ```

mod election;
mod follower;
mod injected_bugs;
mod leader;
mod log;
mod message;
mod mistakes;
mod node;
mod observe;
mod report;
mod state;

use modelfuzz::{Api, ApiSpec, ChoiceKind, Operation, Options, Simulation, SpecFiles, TargetError};

use injected_bugs::Bug;
use node::{MicroRaft, Settings};

const CONFIG: (&str, &str) = ("Fuzz.cfg", include_str!("../Fuzz.cfg"));

/// The spec modules, except those that all Raft targets share.
const MODULES: [(&str, &str); 4] = [
    (
        "MicroRaftMembers.tla",
        include_str!("../MicroRaftMembers.tla"),
    ),
    (
        "MicroRaftElections.tla",
        include_str!("../MicroRaftElections.tla"),
    ),
    (
        "MicroRaftReplication.tla",
        include_str!("../MicroRaftReplication.tla"),
    ),
    ("MicroRaft.tla", include_str!("../MicroRaft.tla")),
];

/// Returns the `micro_raft` target.
pub fn simulation() -> Simulation<MicroRaft> {
    cluster(false)
        .options([symptoms_only::OPTION])
        .spec_from_options(spec)
        // Ignored messages change nothing.
        .ignore_events(&["Ignored"])
        .ignore_fields(&["applied", "index", "last", "members", "term"])
        .observe(&[], observe::observe)
}

/// Returns the same system with nodes that report their state and emit no events.
pub fn simulation_with_state() -> Simulation<MicroRaft> {
    cluster(true)
        .message_variable("messages")
        .spec_from_options(|options| {
            let root = ("MicroRaftState.tla", include_str!("../MicroRaftState.tla"));
            let modules = raft_spec::SHARED.into_iter().chain(MODULES).chain([root]);
            let config = CONFIG.1.replace(
                "Request = {1}",
                "Request <- Nat  Replicate <- ReplicateBatch",
            );
            SpecFiles::new(modules, root.0, (CONFIG.0, &config)).with_nodes("Server", options.nodes)
        })
}

fn cluster(reports_state: bool) -> Simulation<MicroRaft> {
    let settings = move |options: &Options| {
        let bug = Bug::from_options(options)?;
        Ok(Settings { bug, reports_state })
    };

    Simulation::from_options("micro_raft", settings, MicroRaft::start)
        .sizes([3, 5])
        .reuse_thread()
        .injected_bugs(injected_bugs::DESCRIPTIONS)
        .operation(Operation::write())
        .operation(Operation::read())
        .api(Api::on_request(ApiSpec::built_in("Log")))
        // The nodes do not count ticks. Their timers can fire at any time.
        .unused(&[ChoiceKind::Tick])
}

fn spec(options: &Options) -> Result<SpecFiles, TargetError> {
    let modules = raft_spec::SHARED.into_iter().chain(MODULES);
    let files = if options.is_on(symptoms_only::OPTION.name)? {
        let config = symptoms_only::configure(CONFIG.1, options, &mistakes::REPLACEMENTS)?;
        let modules = modules.chain([mistakes::MODULE]);
        SpecFiles::new(modules, mistakes::MODULE.0, (CONFIG.0, &config))
    } else {
        SpecFiles::new(modules, "MicroRaft.tla", CONFIG)
    };

    files.with_nodes("Server", options.nodes)
}
