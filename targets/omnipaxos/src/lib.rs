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

use modelfuzz_adapter::cluster::{Cluster, System, check_nodes};
use modelfuzz_adapter::observation::Observe;
use modelfuzz_adapter::schedule::Kind;
use modelfuzz_adapter::{Options, SpecFiles, Target, TargetError, harm_only};

use injected_bugs::Bug;
use node::{Server, Settings};

/// The target `omnipaxos`.
#[derive(Clone, Copy, Debug, Default)]
pub struct OmniPaxos;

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

impl Target for OmniPaxos {
    fn name(&self) -> &'static str {
        "omnipaxos"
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
        let files = if options.is_on(harm_only::OPTION)? {
            let config = harm_only::configure(CONFIG.1, options, &mistakes::REPLACEMENTS)?;
            let modules = MODULES.into_iter().chain([mistakes::MODULE]);
            SpecFiles::new(modules, mistakes::MODULE.0, (CONFIG.0, &config))
        } else {
            SpecFiles::new(MODULES, "OmniPaxos.tla", CONFIG)
        };

        files.with_nodes("Server", options.nodes)
    }

    /// These events are only for the oracles that need no spec.
    fn ignored_events(&self) -> &'static [&'static str] {
        &["Wrote", "Asked", "Acknowledge"]
    }

    /// A timeout is the same as a tick. The crate needs links that deliver messages in order and
    /// exactly once. It has no reads, except of decided entries.
    fn unused_choices(&self, _: &Options) -> Vec<Kind> {
        vec![Kind::Tick, Kind::Reorder, Kind::Duplicate, Kind::Read]
    }

    fn observe(&self) -> Option<Observe> {
        Some(observe::observe)
    }

    fn system(&self, options: &Options) -> Result<Box<dyn System>, TargetError> {
        // The crate needs two servers, and a ballot in the spec can name fifteen.
        check_nodes(options.nodes, 2..=15)?;

        let bug = Bug::from_options(options)?;
        Ok(Box::new(Cluster::<Server>::new(
            options.nodes,
            Settings { bug },
        )?))
    }
}
