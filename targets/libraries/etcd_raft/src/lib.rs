//! etcd's raft library (go.etcd.io/raft) as a target. The library runs behind the C interface and
//! is checked against the shared Raft spec. README.md describes the adapter.
//!
//! This command fuzzes a cluster of 5 nodes:
//!
//! ```text
//! modelfuzz run etcd_raft --nodes=5
//! ```

use modelfuzz::{Library, Options, Simulation, SpecFiles, TargetError, TargetOption};
use raft_spec::{EVENTS, PAPER, PARTS, Parts, RAFT, RETRIED_READS};

const CONFIG: (&str, &str) = ("Fuzz.cfg", include_str!("../Fuzz.cfg"));

/// Whether this build contains the system, which needs Go.
pub const IS_BUILT: bool = cfg!(go);

/// Whether the library identifies a read by its request context. Releases before 3.7 do.
pub const CONTEXTS_NAME_READS: bool = cfg!(contexts_name_reads);

/// The module that describes how etcd's messages differ from those in Raft.tla.
const MAPPING: (&str, &str) = ("EtcdRaft.tla", include_str!("../EtcdRaft.tla"));

/// The same module with all optional parts.
const WITH_PARTS: (&str, &str) = ("EtcdRaftParts.tla", include_str!("../EtcdRaftParts.tla"));

/// The option that sets the library's `MaxInflightBytes`.
const LIMIT_BYTES: TargetOption = TargetOption::varying(
    "limit-bytes",
    &["off", "on"],
    "limit the size of the entries in flight to a follower",
);

/// Returns the `etcd_raft` target.
pub fn simulation() -> Simulation<Library> {
    Simulation::foreign("etcd_raft", library)
        // A joint consensus of two nodes can leave a single member, whose election the spec does
        // not describe.
        .node_range(3..=16)
        .sizes([3, 5])
        .options(Parts::OPTIONS)
        .options([LIMIT_BYTES])
        .api(raft_spec::api())
        .spec_from_options(spec)
        // Ignored messages change nothing.
        .ignore_events(&["Ignored"])
        .ignore_fields(&[
            "commit", "first", "index", "last", "log", "outgoing", "restored", "term", "voters",
        ])
        .observe(&[], raft_spec::observe)
}

fn spec(options: &Options) -> Result<SpecFiles, TargetError> {
    let config = configuration(options)?;
    let modules = [&RAFT[..], &PARTS, &[EVENTS, PAPER, MAPPING, WITH_PARTS]].concat();

    SpecFiles::new(modules, WITH_PARTS.0, (CONFIG.0, &config)).with_nodes("Server", options.nodes)
}

#[cfg(go)]
fn library(options: &Options) -> Result<Library, TargetError> {
    let mut library = modelfuzz::linked_library!()?;
    for (name, value) in Parts::from_options(options)?.library_options() {
        library = library.with_option(&name, &value);
    }

    let limit = options.extra_or(LIMIT_BYTES.name, "off");
    Ok(library.with_option(LIMIT_BYTES.name, limit))
}

#[cfg(not(go))]
fn library(_: &Options) -> Result<Library, TargetError> {
    Err(TargetError::Other(format!(
        "this build does not contain etcd_raft: {}",
        env!("ETCD_RAFT_LEFT_OUT")
    )))
}

fn configuration(options: &Options) -> Result<String, TargetError> {
    // Since release 3.7, heartbeats contain the number of reads in the current term, so a retried
    // read is a new read in the spec. Before 3.7, heartbeats contained the context, which is the
    // same for a retried read.
    let retried_reads = if CONTEXTS_NAME_READS {
        RETRIED_READS
    } else {
        "INVARIANTS\n  ReadsAreFresh\n"
    };
    Ok(Parts::from_options(options)?.configure(CONFIG.1, retried_reads))
}
