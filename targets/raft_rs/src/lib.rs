//! The raft crate (raft-rs) as a target, with a TLA+ spec of Raft.
//!
//! README.md describes the adapter, its options and the known bugs of the crate.
//!
//! This command fuzzes a cluster of 5 nodes:
//!
//! ```text
//! modelfuzz run raft_rs --nodes=5
//! ```

mod change;
mod disk;
mod injected_bugs;
mod message;
mod mistakes;
mod node;
mod ready;
mod report;
mod report_change;
mod storage;

use modelfuzz_adapter::cluster::{Cluster, System, check_nodes};
use modelfuzz_adapter::observation::Observe;
use modelfuzz_adapter::{Options, SpecFiles, Target, TargetError, harm_only};
use raft_spec::{EVENTS, Parts, RAFT, RETRIED_READS, WITH_PARTS, known_bugs};
use slog::{Discard, Logger};

use injected_bugs::Bug;
use node::{RaftNode, Settings};

/// The target `raft_rs`.
#[derive(Clone, Copy, Debug, Default)]
pub struct RaftRs;

const CONFIG: (&str, &str) = ("Fuzz.cfg", include_str!("../Fuzz.cfg"));

/// The known bugs that `--ignore-bug` may name, and their names in the spec.
const KNOWN_BUGS: [(&str, &str); 1] = [("next_index_not_above_match", "NextIndexNotAboveMatch")];

/// One line of help for each option that only this target has.
const OPTION_HELP: [(&str, &str); 7] = {
    let [retry_reads, pre_vote, transfer, snapshots, membership] = Parts::HELP;
    [
        known_bugs::HELP,
        retry_reads,
        pre_vote,
        transfer,
        snapshots,
        membership,
        harm_only::HELP,
    ]
};

impl Target for RaftRs {
    fn name(&self) -> &'static str {
        "raft_rs"
    }

    fn defaults(&self) -> Options {
        let mut extra = known_bugs::defaults();
        extra.extend(Parts::defaults());
        extra.insert(harm_only::OPTION.to_owned(), "off".to_owned());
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
        let parts = Parts::from_options(options)?.modules();
        let mut root = if parts.is_empty() { EVENTS } else { WITH_PARTS };
        let mut modules = [&RAFT[..], &[EVENTS], parts].concat();

        if options.is_on(harm_only::OPTION)? {
            root = mistakes::MODULE;
            modules.push(root);
        }

        SpecFiles::new(modules, root.0, (CONFIG.0, &config)).with_nodes("Server", options.nodes)
    }

    /// In the spec, messages can be lost or duplicated at any time. Ignored messages change
    /// nothing.
    fn ignored_events(&self) -> &'static [&'static str] {
        &["DropMessage", "DuplicateMessage", "Ignored"]
    }

    fn observe(&self) -> Option<Observe> {
        Some(raft_spec::observe)
    }

    fn system(&self, options: &Options) -> Result<Box<dyn System>, TargetError> {
        // A joint consensus of two nodes can leave a single member, whose election the spec does
        // not describe. A change of members has one byte for a set of nodes.
        check_nodes(options.nodes, 3..=8)?;

        // A run without the model must reject invalid options too.
        configuration(options)?;

        let bug = Bug::from_options(options)?;
        let settings = Settings {
            parts: Parts::from_options(options)?,
            bug,
            logger: Logger::root(Discard, slog::o!()),
        };
        Ok(Box::new(Cluster::<RaftNode>::new(options.nodes, settings)?))
    }
}

fn configuration(options: &Options) -> Result<String, TargetError> {
    let config = known_bugs::configure(CONFIG.1, options, &KNOWN_BUGS)?;
    let parts = Parts::from_options(options)?;
    let config = parts.configure(&config, RETRIED_READS);
    if !options.is_on(harm_only::OPTION)? {
        return Ok(config);
    }

    if !parts.modules().is_empty() {
        let option = harm_only::OPTION;
        return Err(
            format!("`--{option}` supports no optional part of Raft: turn them off").into(),
        );
    }
    harm_only::configure(&config, options, &mistakes::REPLACEMENTS)
}
