//! The openraft crate as a target, checked against the spec that the Raft targets share.
//!
//! README.md describes the adapter, its options and its limits.
//!
//! This command fuzzes a cluster of 5 nodes:
//!
//! ```text
//! modelfuzz run openraft --nodes=5
//! ```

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

use modelfuzz_adapter::cluster::{Cluster, System, check_nodes};
use modelfuzz_adapter::observation::Observe;
use modelfuzz_adapter::schedule::Kind;
use modelfuzz_adapter::{Options, SpecFiles, Target, TargetError};
use raft_spec::{EVENTS, RAFT, known_bugs};

use injected_bugs::Bug;
use node::{Server, Settings};

/// The target `openraft`.
#[derive(Clone, Copy, Debug, Default)]
pub struct OpenRaft;

const CONFIG: (&str, &str) = ("Fuzz.cfg", include_str!("../Fuzz.cfg"));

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
        let config = configuration(options)?;
        let modules = RAFT.into_iter().chain([EVENTS, ROOT]);

        SpecFiles::new(modules, ROOT.0, (CONFIG.0, &config)).with_nodes("Server", options.nodes)
    }

    /// In the spec, messages can be lost or duplicated at any time. Ignored messages change
    /// nothing.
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
        // A single server commits entries before the adapter syncs its disk.
        check_nodes(options.nodes, 2..=16)?;

        // A run without the model must reject invalid options too.
        configuration(options)?;

        let bug = Bug::from_options(options)?;
        let settings = Settings {
            bug,
            config: server::configuration(),
            calls: Default::default(),
        };
        Ok(Box::new(Cluster::<Server>::new(options.nodes, settings)?))
    }
}

fn configuration(options: &Options) -> Result<String, TargetError> {
    known_bugs::configure(CONFIG.1, options, &KNOWN_BUGS)
}
