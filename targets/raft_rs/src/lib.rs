//! The raft crate (raft-rs) as a target, with a TLA+ spec of Raft.
//!
//! README.md describes the adapter, its options and the known bugs of the crate.

mod change;
mod disk;
mod injected_bugs;
mod message;
mod node;
mod ready;
mod report;
mod report_change;
mod storage;

use modelfuzz_adapter::cluster::{Cluster, System};
use modelfuzz_adapter::observation::Observe;
use modelfuzz_adapter::{self as target, Options, SpecFiles, Target, TargetError};
use raft_spec::{EVENTS, Parts, RAFT, RETRIED_READS, WITH_PARTS, known_bugs};
use slog::{Discard, Logger};

use injected_bugs::Bug;
use node::{RaftNode, Settings};

/// The target `raft_rs`.
#[derive(Clone, Copy, Debug, Default)]
pub struct RaftRs;

/// The configurations of the spec, by number of nodes.
const CONFIGURATIONS: [(u8, &str); 3] = [
    (3, include_str!("../Nodes3.cfg")),
    (4, include_str!("../Nodes4.cfg")),
    (5, include_str!("../Nodes5.cfg")),
];

/// The known bugs that `--ignore-bug` may name, and their names in the spec.
const KNOWN_BUGS: [(&str, &str); 1] = [("next_index_not_above_match", "NextIndexNotAboveMatch")];

/// One line of help for each option that only this target has.
const OPTION_HELP: [(&str, &str); 6] = {
    let [retry_reads, pre_vote, transfer, snapshots, membership] = Parts::HELP;
    [
        known_bugs::HELP,
        retry_reads,
        pre_vote,
        transfer,
        snapshots,
        membership,
    ]
};

impl Target for RaftRs {
    fn name(&self) -> &'static str {
        "raft_rs"
    }

    fn defaults(&self) -> Options {
        let mut extra = known_bugs::defaults();
        extra.extend(Parts::defaults());
        Options {
            extra,
            ..Options::default()
        }
    }

    fn option_help(&self) -> &'static [(&'static str, &'static str)] {
        &OPTION_HELP
    }

    fn injected_bugs(&self) -> &'static [(&'static str, &'static str)] {
        injected_bugs::DESCRIPTIONS
    }

    fn spec(&self, options: &Options) -> Result<SpecFiles, TargetError> {
        let config = configuration(options)?;
        let file = format!("Nodes{}.cfg", options.nodes);
        let parts = Parts::from_options(options)?.modules();
        let root = if parts.is_empty() { EVENTS } else { WITH_PARTS };
        let modules = RAFT
            .into_iter()
            .chain([EVENTS])
            .chain(parts.iter().copied());
        Ok(SpecFiles::new(modules, root.0, (&file, &config)))
    }

    /// In the spec, messages can be lost or duplicated at any time. Ignored messages change nothing.
    fn ignored_events(&self) -> &'static [&'static str] {
        &["DropMessage", "DuplicateMessage", "Ignored"]
    }

    fn observe(&self) -> Option<Observe> {
        Some(raft_spec::observe)
    }

    fn system(&self, options: &Options) -> Result<Box<dyn System>, TargetError> {
        configuration(options)?;
        let bug = options
            .injected_bug
            .as_deref()
            .map(Bug::from_name)
            .transpose()?;
        let settings = Settings {
            parts: Parts::from_options(options)?,
            bug,
            logger: Logger::root(Discard, slog::o!()),
        };
        Ok(Box::new(Cluster::<RaftNode>::new(options.nodes, settings)?))
    }
}

fn configuration(options: &Options) -> Result<String, TargetError> {
    let config = target::configuration("raft_rs", options.nodes, &CONFIGURATIONS)?;
    let config = known_bugs::configure(config, options, &KNOWN_BUGS)?;
    Ok(Parts::from_options(options)?.configure(&config, RETRIED_READS))
}
