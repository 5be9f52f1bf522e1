//! A small implementation of Raft with injected bugs, which shows what modelfuzz finds.
//!
//! README.md describes how it works.

mod election;
mod follower;
mod injected_bugs;
mod leader;
mod log;
mod message;
mod node;
mod observe;
mod report;

use modelfuzz_adapter::cluster::{Cluster, System};
use modelfuzz_adapter::observation::Observe;
use modelfuzz_adapter::schedule::Kind;
use modelfuzz_adapter::{self as target, Options, SpecFiles, Target, TargetError};

use injected_bugs::Bug;
use node::{MicroRaft as Node, Settings};

/// The target `micro_raft`.
#[derive(Clone, Copy, Debug, Default)]
pub struct MicroRaft;

/// The configurations of the spec, by number of nodes.
const CONFIGURATIONS: [(u8, &str); 3] = [
    (3, include_str!("../Nodes3.cfg")),
    (4, include_str!("../Nodes4.cfg")),
    (5, include_str!("../Nodes5.cfg")),
];

/// The modules of the spec, except those that all Raft targets share.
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

impl Target for MicroRaft {
    fn name(&self) -> &'static str {
        "micro_raft"
    }

    fn injected_bugs(&self) -> &'static [(&'static str, &'static str)] {
        injected_bugs::DESCRIPTIONS
    }

    fn spec(&self, options: &Options) -> Result<SpecFiles, TargetError> {
        let file = format!("Nodes{}.cfg", options.nodes);
        let modules = raft_spec::SHARED.into_iter().chain(MODULES);
        Ok(SpecFiles::new(
            modules,
            "MicroRaft.tla",
            (&file, configuration(options.nodes)?),
        ))
    }

    /// In the spec, messages can be lost or duplicated at any time. A request of a client takes effect only when a
    /// leader appends it.
    fn ignored_events(&self) -> &'static [&'static str] {
        &["DropMessage", "DuplicateMessage", "Ignored", "Asked"]
    }

    /// The nodes do not count ticks. Their timers can fire at any time.
    fn unused_choices(&self, _: &Options) -> Vec<Kind> {
        vec![Kind::Tick]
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

fn configuration(nodes: u8) -> Result<&'static str, TargetError> {
    target::configuration("micro_raft", nodes, &CONFIGURATIONS)
}
