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

use modelfuzz_adapter::cluster::{Cluster, System, check_nodes};
use modelfuzz_adapter::observation::Observe;
use modelfuzz_adapter::schedule::Kind;
use modelfuzz_adapter::{Options, SpecFiles, Target, TargetError, harm_only};

use injected_bugs::Bug;
use node::{Settings, TwoPhaseCommit as Node};

/// The target `two_phase_commit`.
#[derive(Clone, Copy, Debug, Default)]
pub struct TwoPhaseCommit;

const CONFIG: (&str, &str) = ("Fuzz.cfg", include_str!("../Fuzz.cfg"));

impl Target for TwoPhaseCommit {
    fn name(&self) -> &'static str {
        "two_phase_commit"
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
        let module = ("TwoPhaseCommit.tla", include_str!("../TwoPhaseCommit.tla"));
        let files = if options.is_on(harm_only::OPTION)? {
            let config = harm_only::configure(CONFIG.1, options, &mistakes::REPLACEMENTS)?;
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
        // With more nodes, some resource manager refuses every transaction.
        check_nodes(options.nodes, 2..=7)?;

        let bug = Bug::from_options(options)?;
        Ok(Box::new(Cluster::<Node>::new(
            options.nodes,
            Settings { bug },
        )?))
    }
}
