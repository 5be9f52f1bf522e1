//! RedisRaft's raft library as a target. The library runs behind the C interface and is checked
//! against the shared Raft spec. Users must provide the library. README.md describes how, and lists
//! the known bugs.
//!
//! This command fuzzes a cluster of 5 nodes:
//!
//! ```text
//! modelfuzz run redis_raft --nodes=5
//! ```

use modelfuzz::{Library, Options, Simulation, SpecFiles, TargetError};
use raft_spec::{EVENTS, PAPER, RAFT, known_bugs};

const CONFIG: (&str, &str) = ("Fuzz.cfg", include_str!("../Fuzz.cfg"));

/// Whether this build contains the system, which needs the library.
pub const IS_BUILT: bool = cfg!(redis_raft);

/// The module that describes how the library differs from Raft.tla.
const MAPPING: (&str, &str) = ("RedisRaft.tla", include_str!("../RedisRaft.tla"));

/// The known bugs that `--allow-bug` may name, and their names in the spec.
const KNOWN_BUGS: [(&str, &str); 2] = [
    ("commit_past_request", "CommitPastRequest"),
    ("next_index_not_above_match", "NextIndexNotAboveMatch"),
];

/// Returns the `redis_raft` target.
pub fn simulation() -> Simulation<Library> {
    Simulation::foreign("redis_raft", library)
        // The spec does not describe a single server.
        .node_range(2..=16)
        .sizes([3, 5])
        .options([known_bugs::OPTION])
        .spec_from_options(spec)
        // Ignored messages change nothing.
        .ignore_events(&["Ignored"])
        .ignore_fields(&["index", "last", "log", "term", "voters"])
        .observe(&[], raft_spec::observe)
}

fn spec(options: &Options) -> Result<SpecFiles, TargetError> {
    let config = known_bugs::configure(CONFIG.1, options, &KNOWN_BUGS)?;
    let modules = RAFT.into_iter().chain([EVENTS, PAPER, MAPPING]);

    SpecFiles::new(modules, MAPPING.0, (CONFIG.0, &config)).with_nodes("Server", options.nodes)
}

#[cfg(redis_raft)]
fn library(_: &Options) -> Result<Library, TargetError> {
    Ok(modelfuzz::linked_library!()?)
}

#[cfg(not(redis_raft))]
fn library(_: &Options) -> Result<Library, TargetError> {
    Err(TargetError::other(
        "this build does not contain RedisRaft's library: set the environment variable \
         REDIS_RAFT_DIR to a directory that contains its raft.h, raft_types.h and libraft.a, \
         and build again",
    ))
}
