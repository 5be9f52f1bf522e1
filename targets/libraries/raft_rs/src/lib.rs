//! The raft crate (raft-rs) as a target, with a TLA+ spec of Raft.
//!
//! README.md describes the adapter, its options and the known bugs in the crate.
//!
//! This command fuzzes a cluster of 5 nodes:
//!
//! ```text
//! modelfuzz run raft_rs --nodes=5
//! ```

mod backoff;
mod change;
mod clients;
mod disk;
mod injected_bugs;
mod members;
mod message;
mod mistakes;
mod node;
mod pending;
mod ready;
mod report;
mod report_change;
mod settings;
mod step;
mod storage;
mod timers;

use modelfuzz::{Operation, Options, Simulation, SpecFiles, TargetError};
use raft_spec::{EVENTS, PARTS, Parts, RAFT, RETRIED_READS, known_bugs};

use node::RaftNode;
use settings::Settings;

/// The module with the steps that only this crate has.
const STEPS: (&str, &str) = ("RaftRs.tla", include_str!("../RaftRs.tla"));

const CONFIG: (&str, &str) = ("Fuzz.cfg", include_str!("../Fuzz.cfg"));

/// The known bugs that `--allow-bug` may name, and their names in the spec.
const KNOWN_BUGS: [(&str, &str); 1] = [("next_index_not_above_match", "NextIndexNotAboveMatch")];

/// Returns the `raft_rs` target.
pub fn simulation() -> Simulation<RaftNode> {
    Simulation::from_options("raft_rs", settings, RaftNode::start)
        .reuse_thread()
        // A joint change needs three nodes to choose from. A membership change has one byte for a set of nodes.
        .node_range(3..=8)
        .sizes([3, 5])
        .options(Parts::OPTIONS)
        .options(settings::OPTIONS)
        .options([known_bugs::OPTION, symptoms_only::OPTION])
        .slow_disks()
        .decisions(node::DECISIONS)
        .injected_bugs(injected_bugs::DESCRIPTIONS)
        .operation(Operation::write())
        .operation(Operation::read())
        .api(raft_spec::api())
        .spec_from_options(spec)
        .after_healing("each node applies its committed entries", |cluster| {
            cluster.running().all(RaftNode::has_applied_all)
        })
        // Ignored messages change nothing.
        .ignore_events(&["Ignored"])
        .ignore_fields(&[
            "alone", "aloneIn", "commit", "first", "index", "last", "log", "outgoing", "restored",
            "term", "voters",
        ])
        .observe(&[], raft_spec::observe)
}

fn settings(options: &Options) -> Result<Settings, TargetError> {
    // A run without the model must reject invalid options too.
    configuration(options)?;

    Settings::from_options(options)
}

fn spec(options: &Options) -> Result<SpecFiles, TargetError> {
    let config = configuration(options)?;
    let mut root = STEPS;
    let mut modules = [&RAFT[..], &PARTS, &[EVENTS, STEPS]].concat();

    if options.is_on(symptoms_only::OPTION.name)? {
        root = mistakes::MODULE;
        modules.push(root);
    }

    SpecFiles::new(modules, root.0, (CONFIG.0, &config)).with_nodes("Server", options.nodes)
}

fn configuration(options: &Options) -> Result<String, TargetError> {
    let config = known_bugs::configure(CONFIG.1, options, &KNOWN_BUGS)?;
    let parts = Parts::from_options(options)?;
    let config = parts.configure(&config, RETRIED_READS);
    if !options.is_on(symptoms_only::OPTION.name)? {
        return Ok(config);
    }

    symptoms_only::configure(&config, options, &mistakes::REPLACEMENTS)
}
