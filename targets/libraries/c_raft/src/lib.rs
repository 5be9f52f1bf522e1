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

/// The modules that describe how C-Raft differs from Raft.tla. The first one is the root.
const MODULES: [(&str, &str); 5] = [
    ("CRaft.tla", include_str!("../CRaft.tla")),
    ("CRaftDisks.tla", include_str!("../CRaftDisks.tla")),
    ("CRaftMembers.tla", include_str!("../CRaftMembers.tla")),
    ("CRaftElections.tla", include_str!("../CRaftElections.tla")),
    (
        "CRaftReplication.tla",
        include_str!("../CRaftReplication.tla"),
    ),
];

/// The known bugs that `--allow-bug` may name, and their names in the spec.
const KNOWN_BUGS: [(&str, &str); 5] = [
    ("success_echoes_last_index", "SuccessEchoesLastIndex"),
    ("refusal_reads_as_success", "RefusalReadsAsSuccess"),
    ("old_term_committed", "OldTermCommitted"),
    ("next_index_not_above_match", "NextIndexNotAboveMatch"),
    ("change_before_first_commit", "ChangeBeforeFirstCommit"),
];

/// The known bugs that `--patch-bug` may name. `c/patches.c` corrects them.
const PATCHES: &[&str] = &[
    "success_echoes_last_index",
    "old_term_committed",
    "refusal_reads_as_success",
    "acknowledgement_reaches_next_leader",
    "candidate_advertises_unwritten_entries",
    "candidate_while_appending",
    "candidate_while_installing",
    "request_starts_in_snapshot",
    "snapshot_ignored_for_later_term",
    "snapshot_has_uncommitted_members",
    "snapshot_leaves_change_pending",
    "rollback_to_compacted_members",
    "restart_commits_members",
    "change_before_first_commit",
    "promoted_server_does_not_vote",
    "second_vote_for_transferee",
    "pre_vote_refusal_hides_term",
];

/// The value of `--patch-bug` that names all of them.
const ALL: &str = "all";

const PATCH_BUG: TargetOption = TargetOption::new(
    "patch-bug",
    NOTHING,
    "the known bugs that the adapter corrects (comma-separated, `nothing`, `all` or `all,-NAME`)",
)
.list()
.allow_in_schedules();

/// The library's optional features. Membership changes and transfers are operations.
const FEATURES: [TargetOption; 2] = [
    TargetOption::varying("pre-vote", &["off", "on"], "enable the pre-vote phase"),
    TargetOption::varying(
        "snapshots",
        &["off", "on"],
        "compact logs and send snapshots",
    ),
];

/// Returns the `c_raft` target.
pub fn simulation() -> Simulation<Library> {
    Simulation::foreign("c_raft", library)
        // A single server leads without an election, which the spec does not allow.
        .node_range(2..=16)
        .sizes([3, 5])
        .options([known_bugs::OPTION, PATCH_BUG])
        .options(FEATURES)
        .spec_from_options(spec)
        // Ignored messages change nothing, and all servers start in the initial state.
        .ignore_events(&["Ignored", "Started"])
        .ignore_fields(&["commit", "index", "last", "log", "term", "voters"])
        .observe(&[], raft_spec::observe)
}

fn spec(options: &Options) -> Result<SpecFiles, TargetError> {
    let config = known_bugs::configure(CONFIG.1, options, &KNOWN_BUGS)?;
    let modules = RAFT.into_iter().chain([EVENTS, PAPER]).chain(MODULES);

    SpecFiles::new(modules, MODULES[0].0, (CONFIG.0, &config)).with_nodes("Server", options.nodes)
}

fn library(options: &Options) -> Result<Library, TargetError> {
    let mut library = linked_library()?;
    for feature in FEATURES {
        if options.extra_or(feature.name, "off") == "on" {
            library = library.with_option(feature.name, "on");
        }
    }

    for name in patches(options)? {
        library = library.with_option(PATCH_BUG.name, name);
    }
    Ok(library)
}

/// Lists the bugs that the adapter corrects.
fn patches(options: &Options) -> Result<Vec<&str>, TargetError> {
    let value = options.extra_or(PATCH_BUG.name, NOTHING);

    let mut names = Vec::new();
    for name in value.split(',') {
        match name {
            NOTHING => {}
            ALL => names.extend(PATCHES),
            _ if PATCHES.contains(&name) => names.push(name),
            _ => match name.strip_prefix('-') {
                Some(kept) if PATCHES.contains(&kept) => names.retain(|name| *name != kept),
                _ => {
                    let expected = format!("{NOTHING}, {ALL} or some of {}", PATCHES.join(", "));
                    return Err(TargetError::invalid_value(PATCH_BUG.name, value, expected));
                }
            },
        }
    }
    Ok(names)
}

#[cfg(libraft)]
fn linked_library() -> Result<Library, TargetError> {
    Ok(modelfuzz::linked_library!()?)
}

#[cfg(not(libraft))]
fn linked_library() -> Result<Library, TargetError> {
    Err("this build does not contain C-Raft: install libraft-dev (Debian) and build again".into())
}
