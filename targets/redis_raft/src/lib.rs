//! RedisRaft's raft library as a target. The library runs behind the C interface and is checked against the spec that
//! the Raft targets share. Users must provide the library. README.md describes how, and lists the known bugs.

use modelfuzz_adapter::cluster::System;
use modelfuzz_adapter::observation::Observe;
use modelfuzz_adapter::schedule::Kind;
use modelfuzz_adapter::{self as target, Options, SpecFiles, Target, TargetError};
use raft_spec::{EVENTS, PAPER, RAFT, known_bugs};

/// The target `redis_raft`.
#[derive(Clone, Copy, Debug, Default)]
pub struct RedisRaft;

/// Whether this build contains the system, which needs the library.
pub const IS_BUILT: bool = cfg!(redis_raft);

/// The configurations of the spec, by number of nodes.
const CONFIGURATIONS: [(u8, &str); 3] = [
    (3, include_str!("../Nodes3.cfg")),
    (4, include_str!("../Nodes4.cfg")),
    (5, include_str!("../Nodes5.cfg")),
];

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
        let file = format!("Nodes{}.cfg", options.nodes);
        let config = known_bugs::configure(configuration(options.nodes)?, options, &KNOWN_BUGS)?;
        Ok(SpecFiles::new(
            RAFT.into_iter().chain([EVENTS, PAPER, MAPPING]),
            MAPPING.0,
            (&file, &config),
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
        configuration(options.nodes)?;
        system(options.nodes)
    }
}

#[cfg(redis_raft)]
fn system(nodes: u8) -> Result<Box<dyn System>, TargetError> {
    use modelfuzz_adapter::cluster::foreign::{Foreign, Settings};
    let library = modelfuzz_adapter::linked_library!()?;
    Ok(Box::new(Foreign::new(
        nodes,
        Settings {
            library,
            seed: 0,
            options: Vec::new(),
        },
    )?))
}

#[cfg(not(redis_raft))]
fn system(_: u8) -> Result<Box<dyn System>, TargetError> {
    let missing = "this build does not contain RedisRaft's library: set the environment variable REDIS_RAFT_DIR to a folder ";
    Err(TargetError::Other(format!(
        "{missing}that contains its raft.h, raft_types.h and libraft.a, and build again"
    )))
}

fn configuration(nodes: u8) -> Result<&'static str, TargetError> {
    target::configuration("redis_raft", nodes, &CONFIGURATIONS)
}
