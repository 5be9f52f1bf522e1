//! The omnipaxos crate as a target, with a TLA+ spec of Omni-Paxos.
//!
//! README.md describes the adapter, its options and its limits.
//!
//! This command fuzzes a cluster of 5 nodes:
//!
//! ```text
//! modelfuzz run omnipaxos --nodes=5
//! ```

mod injected_bugs;
mod message;
mod mistakes;
mod node;
mod observe;
mod report;
mod storage;

use modelfuzz::{ChoiceKind, Operation, Options, Simulation, SpecFiles, TargetError};

use injected_bugs::Bug;
use node::{Server, Settings};

const CONFIG: (&str, &str) = ("Fuzz.cfg", include_str!("../Fuzz.cfg"));

const MODULES: [(&str, &str); 6] = [
    ("OmniPaxosLinks.tla", include_str!("../OmniPaxosLinks.tla")),
    (
        "SequencePaxosMessages.tla",
        include_str!("../SequencePaxosMessages.tla"),
    ),
    ("SequencePaxos.tla", include_str!("../SequencePaxos.tla")),
    (
        "BallotLeaderElection.tla",
        include_str!("../BallotLeaderElection.tla"),
    ),
    ("OmniPaxosSteps.tla", include_str!("../OmniPaxosSteps.tla")),
    ("OmniPaxos.tla", include_str!("../OmniPaxos.tla")),
];

/// Returns the `omnipaxos` target.
pub fn simulation() -> Simulation<Server> {
    Simulation::from_options("omnipaxos", settings, Server::start)
        .reuse_thread()
        // The crate needs two servers, and a ballot in the spec can name fifteen.
        .node_range(2..=15)
        .sizes([3, 5])
        .options([node::RESEND_TICKS, symptoms_only::OPTION])
        .decisions(&[node::TAKE_OVER])
        .injected_bugs(injected_bugs::DESCRIPTIONS)
        .operation(Operation::write())
        .spec_from_options(spec)
        .tolerates_minority()
        // This event is only for the oracles.
        .ignore_events(&["Wrote"])
        .ignore_fields(&["accepted", "decided", "length", "promise", "sent"])
        .observe(&[], observe::observe)
        // A timeout is the same as a tick.
        .unused(&[ChoiceKind::Tick])
}

fn settings(options: &Options) -> Result<Settings, TargetError> {
    let name = node::RESEND_TICKS.name;
    let value = options.extra_or(name, "2");
    let Ok(resend_ticks @ 1..) = value.parse() else {
        return Err(TargetError::invalid_value(name, value, "a number above 0"));
    };

    Ok(Settings {
        resend_ticks,
        bug: Bug::from_options(options)?,
    })
}

fn spec(options: &Options) -> Result<SpecFiles, TargetError> {
    let files = if options.is_on(symptoms_only::OPTION.name)? {
        let config = symptoms_only::configure(CONFIG.1, options, &mistakes::REPLACEMENTS)?;
        let modules = MODULES.into_iter().chain([mistakes::MODULE]);
        SpecFiles::new(modules, mistakes::MODULE.0, (CONFIG.0, &config))
    } else {
        SpecFiles::new(MODULES, "OmniPaxos.tla", CONFIG)
    };

    files.with_nodes("Server", options.nodes)
}
