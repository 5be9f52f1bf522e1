//! A small implementation of two-phase commit with injected bugs, which shows what modelfuzz finds.
//!
//! README.md describes how it works.
//!
//! This command fuzzes a cluster of 5 nodes:
//!
//! ```text
//! modelfuzz run two_phase_commit --nodes=5
//! ```

mod disk;
mod injected_bugs;
mod manager;
mod message;
mod mistakes;
mod node;
mod observe;
mod report;
mod resource;

use modelfuzz::{ChoiceKind, Operation, Options, Simulation, SpecFiles, TargetError};

use injected_bugs::Bug;
use node::{Settings, TwoPhaseCommit};

const CONFIG: (&str, &str) = ("Fuzz.cfg", include_str!("../Fuzz.cfg"));

/// Returns the `two_phase_commit` target.
pub fn simulation() -> Simulation<TwoPhaseCommit> {
    Simulation::from_options("two_phase_commit", settings, TwoPhaseCommit::start)
        .reuse_thread()
        // With more nodes, some resource manager refuses every transaction.
        .node_range(2..=7)
        .sizes([3, 5])
        .options([symptoms_only::OPTION])
        .injected_bugs(injected_bugs::DESCRIPTIONS)
        .operation(Operation::write())
        .spec_from_options(spec)
        .observe(&[], observe::observe)
        // The nodes do not count ticks.
        .unused(&[ChoiceKind::Tick])
}

fn settings(options: &Options) -> Result<Settings, TargetError> {
    let bug = Bug::from_options(options)?;
    Ok(Settings { bug })
}

fn spec(options: &Options) -> Result<SpecFiles, TargetError> {
    let module = ("TwoPhaseCommit.tla", include_str!("../TwoPhaseCommit.tla"));
    let files = if options.is_on(symptoms_only::OPTION.name)? {
        let config = symptoms_only::configure(CONFIG.1, options, &mistakes::REPLACEMENTS)?;
        SpecFiles::new(
            [module, mistakes::MODULE],
            mistakes::MODULE.0,
            (CONFIG.0, &config),
        )
    } else {
        SpecFiles::new([module], module.0, CONFIG)
    };

    files.with_nodes("RM", options.nodes)
}
