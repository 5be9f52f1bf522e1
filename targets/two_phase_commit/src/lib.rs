//! A small implementation of two-phase commit with injected bugs, which shows what modelfuzz finds.
//!
//! README.md describes how it works.

mod disk;
mod injected_bugs;
mod manager;
mod message;
mod node;
mod observe;
mod report;
mod resource;

use modelfuzz_adapter::cluster::{Cluster, System};
use modelfuzz_adapter::observation::Observe;
use modelfuzz_adapter::schedule::Kind;
use modelfuzz_adapter::{self as target, Options, SpecFiles, Target, TargetError};

use injected_bugs::Bug;
use node::{Settings, TwoPhaseCommit as Node};

/// The target `two_phase_commit`.
#[derive(Clone, Copy, Debug, Default)]
pub struct TwoPhaseCommit;

/// The configurations of the spec, by number of nodes.
const CONFIGURATIONS: [(u8, &str); 3] = [
    (3, include_str!("../Nodes3.cfg")),
    (4, include_str!("../Nodes4.cfg")),
    (5, include_str!("../Nodes5.cfg")),
];

impl Target for TwoPhaseCommit {
    fn name(&self) -> &'static str {
        "two_phase_commit"
    }

    fn injected_bugs(&self) -> &'static [(&'static str, &'static str)] {
        injected_bugs::DESCRIPTIONS
    }

    fn spec(&self, options: &Options) -> Result<SpecFiles, TargetError> {
        let file = format!("Nodes{}.cfg", options.nodes);
        let module = ("TwoPhaseCommit.tla", include_str!("../TwoPhaseCommit.tla"));
        Ok(SpecFiles::new(
            [module],
            module.0,
            (&file, configuration(options.nodes)?),
        ))
    }

    /// In the spec, messages can be lost or duplicated at any time.
    fn ignored_events(&self) -> &'static [&'static str] {
        &["DropMessage", "DuplicateMessage"]
    }

    /// The nodes do not count ticks, and there are no reads.
    fn unused_choices(&self, _: &Options) -> Vec<Kind> {
        vec![Kind::Tick, Kind::Read]
    }

    fn observe(&self) -> Option<Observe> {
        Some(observe::observe)
    }

    fn system(&self, options: &Options) -> Result<Box<dyn System>, TargetError> {
        configuration(options.nodes)?;
        let bug = options
            .injected_bug
            .as_deref()
            .map(Bug::from_name)
            .transpose()?;
        Ok(Box::new(Cluster::<Node>::new(
            options.nodes,
            Settings { bug },
        )?))
    }
}

/// Selects the configuration of the spec. One of the nodes is the transaction manager.
fn configuration(nodes: u8) -> Result<&'static str, TargetError> {
    target::configuration("two_phase_commit", nodes, &CONFIGURATIONS)
}
