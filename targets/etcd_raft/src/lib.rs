//! etcd's raft library (go.etcd.io/raft) as a target. The library runs behind the C interface and
//! is checked against the spec that the Raft targets share. README.md describes the adapter.
//!
//! This command fuzzes a cluster of 5 nodes:
//!
//! ```text
//! modelfuzz run etcd_raft --nodes=5
//! ```

use modelfuzz_adapter::cluster::{System, check_nodes};
use modelfuzz_adapter::observation::Observe;
use modelfuzz_adapter::{Options, SpecFiles, Target, TargetError};
use raft_spec::{EVENTS, PAPER, Parts, RAFT, RETRIED_READS};

/// The target `etcd_raft`.
#[derive(Clone, Copy, Debug, Default)]
pub struct EtcdRaft;

const CONFIG: (&str, &str) = ("Fuzz.cfg", include_str!("../Fuzz.cfg"));

/// Whether this build contains the system, which needs Go.
pub const IS_BUILT: bool = cfg!(go);

/// Whether the library identifies a read by the context of the request. Releases before 3.7 do.
pub const CONTEXTS_NAME_READS: bool = cfg!(contexts_name_reads);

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
        let config = configuration(options)?;
        let parts = Parts::from_options(options)?.modules();

        let mut modules = RAFT.to_vec();
        modules.extend([EVENTS, PAPER, MAPPING]);
        let mut root = MAPPING;
        if !parts.is_empty() {
            modules.extend(parts);
            modules.push(WITH_PARTS);
            root = WITH_PARTS;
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
        // not describe.
        check_nodes(options.nodes, 3..=16)?;

        // A run without the model must reject invalid options too.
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
    // Since release 3.7, heartbeats contain the number of reads in the current term, so a repeated
    // read is a new read in the spec. Before 3.7, heartbeats contained the context, which is the
    // same for a repeated read.
    let retried_reads = if CONTEXTS_NAME_READS {
        RETRIED_READS
    } else {
        "INVARIANTS\n  ReadsAreFresh\n"
    };
    Ok(Parts::from_options(options)?.configure(CONFIG.1, retried_reads))
}
