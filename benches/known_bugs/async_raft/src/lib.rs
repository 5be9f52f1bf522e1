//! The async-raft crate, an ancestor of openraft. Its protocol differs from Raft, so the spec
//! describes any replicated log.

mod disk;
mod network;
mod node;
mod report;
mod server;
mod storage;

use modelfuzz::{Api, ApiSpec, ChoiceKind, Operation, Options, Simulation, SpecFiles, TargetError};

use node::{Server, Settings};

const CONFIG: (&str, &str) = ("Fuzz.cfg", include_str!("../../omnipaxos_early/Fuzz.cfg"));

/// Returns the `async_raft` target.
pub fn simulation() -> Simulation<Server> {
    Simulation::from_options("async_raft", settings)
        // `disk::members` takes too long for large clusters.
        .node_range(3..=5)
        .operation(Operation::write())
        .operation(Operation::read())
        .api(Api::on_request(ApiSpec::built_in("Log")))
        .spec(spec)
        // Only the oracles use these events.
        .ignore_events(&["Handle", "Pass"])
        .observe(report::observe)
        .unused(&[ChoiceKind::Tick])
}

fn settings(_: &Options) -> Result<Settings, TargetError> {
    Ok(Settings {
        config: server::configuration(),
        calls: Default::default(),
    })
}

fn spec(options: &Options) -> Result<SpecFiles, TargetError> {
    let module = (
        "ReplicatedLog.tla",
        include_str!("../../omnipaxos_early/ReplicatedLog.tla"),
    );
    SpecFiles::new([module], module.0, CONFIG).with_nodes("Server", options.nodes)
}
