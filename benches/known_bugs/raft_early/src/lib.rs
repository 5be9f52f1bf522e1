//! Early versions of the raft crate (raft-rs before 0.7), checked against the spec that all Raft targets share.
//!
//! The adapter has no membership changes, snapshots or leadership transfers. Followers may forward reads to their
//! leader.

mod contract;
mod disk;
mod message;
mod node;
mod options;
mod report;
mod storage;

use modelfuzz_adapter::cluster::{Cluster, System};
use modelfuzz_adapter::observation::Observe;
use modelfuzz_adapter::{self as target, Options, SpecFiles, Target, TargetError};
use raft_spec::{EVENTS, PAPER, PRE_VOTE, RAFT, known_bugs};

use message::HAS_COMMIT_INDEX;
use node::RaftNode;
use options::{SWITCHES, Settings};

/// The target `raft_early`.
#[derive(Clone, Copy, Debug, Default)]
pub struct RaftEarly;

/// The configurations of the spec, by the number of nodes.
const CONFIGURATIONS: [(u8, &str); 2] = [
    (3, include_str!("../Nodes3.cfg")),
    (5, include_str!("../Nodes5.cfg")),
];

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
        extra.extend(
            SWITCHES
                .iter()
                .map(|name| ((*name).to_owned(), "off".to_owned())),
        );
        Options {
            extra,
            ..Options::default()
        }
    }

    fn spec(&self, options: &Options) -> Result<SpecFiles, TargetError> {
        let file = format!("Nodes{}.cfg", options.nodes);
        let modules = RAFT
            .into_iter()
            .chain([EVENTS, PAPER, PRE_VOTE])
            .chain(MODULES);
        Ok(SpecFiles::new(
            modules,
            "EarlyRaft.tla",
            (&file, &configuration(options)?),
        ))
    }

    /// The network of the spec may lose and duplicate messages at any time.
    fn ignored_events(&self) -> &'static [&'static str] {
        &["DropMessage", "DuplicateMessage", "Ignored", "PassRead"]
    }

    fn observe(&self) -> Option<Observe> {
        Some(raft_spec::observe)
    }

    fn system(&self, options: &Options) -> Result<Box<dyn System>, TargetError> {
        configuration(options)?;
        Ok(Box::new(Cluster::<RaftNode>::new(
            options.nodes,
            Settings::of(options)?,
        )?))
    }
}

fn configuration(options: &Options) -> Result<String, TargetError> {
    let config = target::configuration("raft_early", options.nodes, &CONFIGURATIONS)?;
    let mut config = known_bugs::configure(config, options, &KNOWN_BUGS)?;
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
