//! Early versions of the raft crate (raft-rs before 0.7), checked against the spec that all Raft
//! targets share.
//!
//! The adapter has no membership changes, snapshots or leadership transfers. Followers may forward
//! reads to their leader.

mod contract;
mod disk;
mod message;
mod node;
mod options;
mod report;
mod storage;

use modelfuzz_adapter::cluster::{Cluster, System, check_nodes};
use modelfuzz_adapter::observation::Observe;
use modelfuzz_adapter::{Options, SpecFiles, Target, TargetError};
use raft_spec::{EVENTS, PAPER, PRE_VOTE, RAFT, known_bugs};

use message::HAS_COMMIT_INDEX;
use node::RaftNode;
use options::{SWITCHES, Settings};

/// The target `raft_early`.
#[derive(Clone, Copy, Debug, Default)]
pub struct RaftEarly;

const CONFIG: (&str, &str) = ("Fuzz.cfg", include_str!("../Fuzz.cfg"));

/// The known bugs that can be ignored, with their names in the spec.
const KNOWN_BUGS: [(&str, &str); 1] = [("next_index_not_above_match", "NextIndexNotAboveMatch")];

const MODULES: [(&str, &str); 2] = [
    (
        "EtcdRaft.tla",
        include_str!("../../../../targets/etcd_raft/EtcdRaft.tla"),
    ),
    ("EarlyRaft.tla", include_str!("../EarlyRaft.tla")),
];

impl Target for RaftEarly {
    fn name(&self) -> &'static str {
        "raft_early"
    }

    fn defaults(&self) -> Options {
        let mut extra = known_bugs::defaults();
        for name in SWITCHES {
            extra.insert(name.to_owned(), "off".to_owned());
        }

        Options {
            extra,
            ..Options::default()
        }
    }

    fn spec(&self, options: &Options) -> Result<SpecFiles, TargetError> {
        let config = configuration(options)?;
        let modules = [&RAFT[..], &[EVENTS, PAPER, PRE_VOTE], &MODULES].concat();

        SpecFiles::new(modules, "EarlyRaft.tla", (CONFIG.0, &config))
            .with_nodes("Server", options.nodes)
    }

    /// The network of the spec may lose and duplicate messages at any time.
    fn ignored_events(&self) -> &'static [&'static str] {
        &["DropMessage", "DuplicateMessage", "Ignored", "PassRead"]
    }

    fn observe(&self) -> Option<Observe> {
        Some(raft_spec::observe)
    }

    fn system(&self, options: &Options) -> Result<Box<dyn System>, TargetError> {
        // Other numbers are not tested.
        check_nodes(options.nodes, 3..=5)?;

        // A run without the model must reject invalid options too.
        configuration(options)?;

        Ok(Box::new(Cluster::<RaftNode>::new(
            options.nodes,
            Settings::of(options)?,
        )?))
    }
}

fn configuration(options: &Options) -> Result<String, TargetError> {
    let mut config = known_bugs::configure(CONFIG.1, options, &KNOWN_BUGS)?;
    let settings = Settings::of(options)?;

    if !HAS_COMMIT_INDEX {
        config += include_str!("../Before6.cfg");
    }
    if settings.pre_vote {
        config += "CONSTANTS\n  StandsFrom <- StandsFromNowhere\n";
    }
    if settings.leases {
        config += include_str!("../Leases.cfg");
    }
    Ok(config)
}
