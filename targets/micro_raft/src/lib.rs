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

use modelfuzz_adapter::cluster::{Cluster, System};
use modelfuzz_adapter::observation::Observe;
use modelfuzz_adapter::schedule::Kind;
use modelfuzz_adapter::{Options, SpecFiles, Target, TargetError, harm_only};

use injected_bugs::Bug;
use node::{MicroRaft as Node, Settings};

/// The target `micro_raft`.
#[derive(Clone, Copy, Debug, Default)]
pub struct MicroRaft;

const CONFIG: (&str, &str) = ("Fuzz.cfg", include_str!("../Fuzz.cfg"));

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

    fn defaults(&self) -> Options {
        Options {
            extra: [(harm_only::OPTION.to_owned(), "off".to_owned())].into(),
            ..Options::default()
        }
    }

    fn option_help(&self) -> &'static [(&'static str, &'static str)] {
        &[harm_only::HELP]
    }

    fn injected_bugs(&self) -> &'static [(&'static str, &'static str)] {
        injected_bugs::DESCRIPTIONS
    }

    fn spec(&self, options: &Options) -> Result<SpecFiles, TargetError> {
        let modules = raft_spec::SHARED.into_iter().chain(MODULES);
        let files = if options.is_on(harm_only::OPTION)? {
            let config = harm_only::configure(CONFIG.1, options, &mistakes::REPLACEMENTS)?;
            let modules = modules.chain([mistakes::MODULE]);
            SpecFiles::new(modules, mistakes::MODULE.0, (CONFIG.0, &config))
        } else {
            SpecFiles::new(modules, "MicroRaft.tla", CONFIG)
        };

        files.with_nodes("Server", options.nodes)
    }

    /// In the spec, messages can be lost or duplicated at any time. A request of a client takes
    /// effect only when a leader appends it.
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
        let bug = Bug::from_options(options)?;
        Ok(Box::new(Cluster::<Node>::new(
            options.nodes,
            Settings { bug },
        )?))
    }
}
