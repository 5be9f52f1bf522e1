//! The openraft crate as a target, checked against the spec that the Raft targets share.
//!
//! README.md describes the adapter, its options and its limits.

mod apply;
mod injected_bugs;
mod machine;
mod message;
mod network;
mod node;
mod report;
mod server;
mod storage;
mod types;
mod watched;

use modelfuzz_adapter::cluster::{Cluster, System};
use modelfuzz_adapter::observation::Observe;
use modelfuzz_adapter::schedule::Kind;
use modelfuzz_adapter::{self as target, Options, SpecFiles, Target, TargetError};
use raft_spec::{EVENTS, RAFT, known_bugs};

use injected_bugs::Bug;
use node::{Server, Settings};

/// The target `openraft`.
#[derive(Clone, Copy, Debug, Default)]
pub struct OpenRaft;

/// The configurations of the spec, by number of nodes.
const CONFIGURATIONS: [(u8, &str); 3] = [
    (3, include_str!("../Nodes3.cfg")),
    (4, include_str!("../Nodes4.cfg")),
    (5, include_str!("../Nodes5.cfg")),
];

/// The known bugs that `--ignore-bug` may name, and their names in the spec.
const KNOWN_BUGS: [(&str, &str); 1] = [("late_entries", "LateEntries")];

/// The module that describes how the crate's protocol differs from Raft.
const ROOT: (&str, &str) = ("OpenRaft.tla", include_str!("../OpenRaft.tla"));

impl Target for OpenRaft {
    fn name(&self) -> &'static str {
        "openraft"
    }

    fn defaults(&self) -> Options {
        Options {
            extra: known_bugs::defaults(),
            ..Options::default()
        }
    }

    fn option_help(&self) -> &'static [(&'static str, &'static str)] {
        &[known_bugs::HELP]
    }

    fn injected_bugs(&self) -> &'static [(&'static str, &'static str)] {
        injected_bugs::DESCRIPTIONS
    }

    fn spec(&self, options: &Options) -> Result<SpecFiles, TargetError> {
        let file = format!("Nodes{}.cfg", options.nodes);
        Ok(SpecFiles::new(
            RAFT.into_iter().chain([EVENTS, ROOT]),
            ROOT.0,
            (&file, &configuration(options)?),
        ))
    }

    /// In the spec, messages can be lost or duplicated at any time. Ignored messages change nothing.
    fn ignored_events(&self) -> &'static [&'static str] {
        &["DropMessage", "DuplicateMessage", "Ignored"]
    }

    fn unused_choices(&self, _: &Options) -> Vec<Kind> {
        vec![Kind::Read]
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
            bug,
            config: server::configuration()?,
            calls: Default::default(),
        };
        Ok(Box::new(Cluster::<Server>::new(options.nodes, settings)?))
    }
}

fn configuration(options: &Options) -> Result<String, TargetError> {
    let config = target::configuration("openraft", options.nodes, &CONFIGURATIONS)?;
    known_bugs::configure(config, options, &KNOWN_BUGS)
}
