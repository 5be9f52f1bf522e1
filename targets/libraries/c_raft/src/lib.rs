//! C-Raft (Debian's libraft) as a target. The library runs behind the C interface and is checked
//! against the shared Raft spec. README.md describes the adapter and the known bugs.
//!
//! This command fuzzes a cluster of 5 nodes:
//!
//! ```text
//! modelfuzz run c_raft --nodes=5
//! ```

use modelfuzz::{Library, Options, Simulation, SpecFiles, TargetError, TargetOption};
use raft_spec::known_bugs::{self, NOTHING};
use raft_spec::{EVENTS, PAPER, RAFT};

const CONFIG: (&str, &str) = ("Fuzz.cfg", include_str!("../Fuzz.cfg"));

/// Whether this build contains the system, which needs the library.
pub const IS_BUILT: bool = cfg!(libraft);

/// The module that describes how C-Raft differs from Raft.tla.
const MAPPING: (&str, &str) = ("CRaft.tla", include_str!("../CRaft.tla"));

/// The known bugs that `--allow-bug` may name, and their names in the spec.
const KNOWN_BUGS: [(&str, &str); 4] = [
    ("success_echoes_last_index", "SuccessEchoesLastIndex"),
    ("refusal_reads_as_success", "RefusalReadsAsSuccess"),
    ("old_term_committed", "OldTermCommitted"),
    ("next_index_not_above_match", "NextIndexNotAboveMatch"),
];

/// The known bug that `--patch-bug` may name. The adapter corrects the wrong messages.
const PATCHED: &str = "success_echoes_last_index";

const PATCH_BUG: TargetOption = TargetOption::new(
    "patch-bug",
    NOTHING,
    "the known bug that the adapter corrects: success_echoes_last_index or `nothing`",
)
.allow_in_schedules();

/// Returns the `c_raft` target.
pub fn simulation() -> Simulation<Library> {
    Simulation::foreign("c_raft", library)
        // A single server leads without an election, which the spec does not allow.
        .node_range(2..=16)
        .options([known_bugs::OPTION, PATCH_BUG])
        .spec_from_options(spec)
        // Ignored messages change nothing, and all servers start in the initial state.
        .ignore_events(&["Ignored", "Started"])
        .ignore_fields(&["commit", "index", "last", "log", "term", "voters"])
        .observe(&[], raft_spec::observe)
}

fn spec(options: &Options) -> Result<SpecFiles, TargetError> {
    let config = known_bugs::configure(CONFIG.1, options, &KNOWN_BUGS)?;
    let modules = RAFT.into_iter().chain([EVENTS, PAPER, MAPPING]);

    SpecFiles::new(modules, MAPPING.0, (CONFIG.0, &config)).with_nodes("Server", options.nodes)
}

fn library(options: &Options) -> Result<Library, TargetError> {
    match options.extra_or(PATCH_BUG.name, NOTHING) {
        NOTHING => linked_library(),
        PATCHED => Ok(linked_library()?.with_option(PATCH_BUG.name, PATCHED)),
        other => {
            let expected = format!("{NOTHING} or {PATCHED}");
            Err(TargetError::invalid_value(PATCH_BUG.name, other, expected))
        }
    }
}

#[cfg(libraft)]
fn linked_library() -> Result<Library, TargetError> {
    Ok(modelfuzz::linked_library!()?)
}

#[cfg(not(libraft))]
fn linked_library() -> Result<Library, TargetError> {
    Err("this build does not contain C-Raft: install libraft-dev (Debian) and build again".into())
}
