//! The omnipaxos crate as a target, with a TLA+ spec of Omni-Paxos.
//!
//! README.md describes the adapter, its options and its limits.

mod injected_bugs;
mod message;
mod node;
mod observe;
mod report;
mod storage;

use modelfuzz_adapter::cluster::{Cluster, System};
use modelfuzz_adapter::observation::Observe;
use modelfuzz_adapter::schedule::Kind;
use modelfuzz_adapter::{self as target, Options, SpecFiles, Target, TargetError};

use injected_bugs::Bug;
use node::{Server, Settings};

/// The target `omnipaxos`.
#[derive(Clone, Copy, Debug, Default)]
pub struct OmniPaxos;

/// The configurations of the spec, by number of nodes.
const CONFIGURATIONS: [(u8, &str); 3] = [
    (3, include_str!("../Nodes3.cfg")),
    (4, include_str!("../Nodes4.cfg")),
    (5, include_str!("../Nodes5.cfg")),
];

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

impl Target for OmniPaxos {
    fn name(&self) -> &'static str {
        "omnipaxos"
    }

    fn injected_bugs(&self) -> &'static [(&'static str, &'static str)] {
        injected_bugs::DESCRIPTIONS
    }

    fn spec(&self, options: &Options) -> Result<SpecFiles, TargetError> {
        let file = format!("Nodes{}.cfg", options.nodes);
        Ok(SpecFiles::new(
            MODULES,
            "OmniPaxos.tla",
            (&file, configuration(options.nodes)?),
        ))
    }

    /// These events are only for the oracles that need no spec.
    fn ignored_events(&self) -> &'static [&'static str] {
        &["Wrote", "Asked", "Acknowledge"]
    }

    /// A timeout is the same as a tick. The crate needs links that deliver messages in order and exactly once. It has
    /// no reads, except of decided entries.
    fn unused_choices(&self, _: &Options) -> Vec<Kind> {
        vec![Kind::Tick, Kind::Reorder, Kind::Duplicate, Kind::Read]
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
        Ok(Box::new(Cluster::<Server>::new(
            options.nodes,
            Settings { bug },
        )?))
    }
}

fn configuration(nodes: u8) -> Result<&'static str, TargetError> {
    target::configuration("omnipaxos", nodes, &CONFIGURATIONS)
}
