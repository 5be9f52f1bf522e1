//! etcd's raft library (go.etcd.io/raft) as a target. The library runs behind the C interface and is checked against
//! the spec that the Raft targets share. README.md describes the adapter.

use modelfuzz_adapter::cluster::System;
use modelfuzz_adapter::observation::Observe;
use modelfuzz_adapter::{self as target, Options, SpecFiles, Target, TargetError};
use raft_spec::{EVENTS, PAPER, Parts, RAFT, RETRIED_READS};

/// The target `etcd_raft`.
#[derive(Clone, Copy, Debug, Default)]
pub struct EtcdRaft;

/// Whether this build contains the system, which needs Go.
pub const IS_BUILT: bool = cfg!(go);

/// Whether the library identifies a read by the context of the request. Releases before 3.7 do.
pub const CONTEXTS_NAME_READS: bool = cfg!(contexts_name_reads);

/// The configurations of the spec, by number of nodes.
const CONFIGURATIONS: [(u8, &str); 3] = [
    (3, include_str!("../Nodes3.cfg")),
    (4, include_str!("../Nodes4.cfg")),
    (5, include_str!("../Nodes5.cfg")),
];

/// The module that describes how etcd's messages differ from those in Raft.tla.
const MAPPING: (&str, &str) = ("EtcdRaft.tla", include_str!("../EtcdRaft.tla"));

/// The same module with all optional parts.
const WITH_PARTS: (&str, &str) = ("EtcdRaftParts.tla", include_str!("../EtcdRaftParts.tla"));

impl Target for EtcdRaft {
    fn name(&self) -> &'static str {
        "etcd_raft"
    }

    fn defaults(&self) -> Options {
        Options {
            extra: Parts::defaults().collect(),
            ..Options::default()
        }
    }

    fn option_help(&self) -> &'static [(&'static str, &'static str)] {
        &Parts::HELP
    }

    fn spec(&self, options: &Options) -> Result<SpecFiles, TargetError> {
        let file = format!("Nodes{}.cfg", options.nodes);
        let config = configuration(options)?;
        let parts = Parts::from_options(options)?.modules();
        let root = if parts.is_empty() {
            MAPPING
        } else {
            WITH_PARTS
        };
        let with_parts = (!parts.is_empty()).then_some(WITH_PARTS);
        let modules = RAFT
            .into_iter()
            .chain([EVENTS, PAPER, MAPPING])
            .chain(parts.iter().copied())
            .chain(with_parts);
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
        system(options)
    }
}

#[cfg(go)]
fn system(options: &Options) -> Result<Box<dyn System>, TargetError> {
    use modelfuzz_adapter::cluster::foreign::{Foreign, Settings};
    let library = modelfuzz_adapter::linked_library!()?;
    let settings = Settings {
        library,
        seed: 0,
        options: Parts::from_options(options)?.library_options(),
    };
    Ok(Box::new(Foreign::new(options.nodes, settings)?))
}

#[cfg(not(go))]
fn system(_: &Options) -> Result<Box<dyn System>, TargetError> {
    Err(TargetError::Other(format!(
        "this build does not contain etcd_raft: {}",
        env!("ETCD_RAFT_LEFT_OUT")
    )))
}

fn configuration(options: &Options) -> Result<String, TargetError> {
    let config = target::configuration("etcd_raft", options.nodes, &CONFIGURATIONS)?;
    // Since release 3.7, heartbeats contain the number of reads in the current term, so a repeated read is a new read in
    // the spec. Before 3.7, heartbeats contained the context, which is the same for a repeated read.
    let retried_reads = if CONTEXTS_NAME_READS {
        RETRIED_READS
    } else {
        "INVARIANTS\n  ReadsAreFresh\n"
    };
    Ok(Parts::from_options(options)?.configure(config, retried_reads))
}
