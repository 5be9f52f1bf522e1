//! RedisRaft's raft library as a target. The library runs behind the C interface and is checked
//! against the spec that the Raft targets share. Users must provide the library. README.md
//! describes how, and lists the known bugs.
//!
//! This command fuzzes a cluster of 5 nodes:
//!
//! ```text
//! modelfuzz run redis_raft --nodes=5
//! ```

use modelfuzz_adapter::cluster::{System, check_nodes};
use modelfuzz_adapter::observation::Observe;
use modelfuzz_adapter::schedule::Kind;
use modelfuzz_adapter::{Options, SpecFiles, Target, TargetError};
use raft_spec::{EVENTS, PAPER, RAFT, known_bugs};

/// The target `redis_raft`.
#[derive(Clone, Copy, Debug, Default)]
pub struct RedisRaft;

const CONFIG: (&str, &str) = ("Fuzz.cfg", include_str!("../Fuzz.cfg"));

/// Whether this build contains the system, which needs the library.
pub const IS_BUILT: bool = cfg!(redis_raft);

/// The module that describes how the library differs from Raft.tla.
const MAPPING: (&str, &str) = ("RedisRaft.tla", include_str!("../RedisRaft.tla"));

/// The known bugs that `--ignore-bug` may name, and their names in the spec.
const KNOWN_BUGS: [(&str, &str); 2] = [
    ("commit_past_request", "CommitPastRequest"),
    ("next_index_not_above_match", "NextIndexNotAboveMatch"),
];

impl Target for RedisRaft {
    fn name(&self) -> &'static str {
        "redis_raft"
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

    fn spec(&self, options: &Options) -> Result<SpecFiles, TargetError> {
        let config = known_bugs::configure(CONFIG.1, options, &KNOWN_BUGS)?;
        let modules = RAFT.into_iter().chain([EVENTS, PAPER, MAPPING]);

        SpecFiles::new(modules, MAPPING.0, (CONFIG.0, &config)).with_nodes("Server", options.nodes)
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
        // The spec does not describe a single server.
        check_nodes(options.nodes, 2..=16)?;

        system(options.nodes)
    }
}

#[cfg(redis_raft)]
fn system(nodes: u8) -> Result<Box<dyn System>, TargetError> {
    use modelfuzz_adapter::cluster::foreign::{Foreign, Settings};

    let library = modelfuzz_adapter::linked_library!()?;
    let settings = Settings {
        library,
        seed: 0,
        options: Vec::new(),
    };
    Ok(Box::new(Foreign::new(nodes, settings)?))
}

#[cfg(not(redis_raft))]
fn system(_: u8) -> Result<Box<dyn System>, TargetError> {
    Err(TargetError::other(
        "this build does not contain RedisRaft's library: set the environment variable \
         REDIS_RAFT_DIR to a folder that contains its raft.h, raft_types.h and libraft.a, \
         and build again",
    ))
}
