//! hashicorp/raft as a target: an unmodified Go library with its goroutines, timers and random
//! numbers. README.md describes the adapter.
//!
//! This command fuzzes a cluster of 5 nodes:
//!
//! ```text
//! modelfuzz run hashicorp_raft --nodes=5
//! ```

use modelfuzz::observation::{Entry, Observation};
use modelfuzz::{
    AdapterError, Event, Fields, Options, Simulation, SpecFiles, TargetError, TargetOption,
};
use modelfuzz_go::Program;
use raft_spec::{EVENTS, RAFT, known_bugs};

const CONFIG: (&str, &str) = ("Fuzz.cfg", include_str!("../Fuzz.cfg"));

/// Whether this build contains the system, which needs Go.
pub const IS_BUILT: bool = cfg!(go);

/// The known bugs that `--allow-bug` may name, and their names in the spec.
const KNOWN_BUGS: [(&str, &str); 11] = [
    ("torn_vote", "TornVote"),
    ("snapshot_conflict", "SnapshotConflict"),
    ("older_snapshot", "OlderSnapshot"),
    ("earlier_members", "EarlierMembers"),
    ("stale_read", "StaleRead"),
    ("snapshot_members", "SnapshotMembers"),
    ("transfer_flag_outlives_term", "TransferFlagOutlivesTerm"),
    ("heartbeat_race", "HeartbeatRace"),
    ("stuck_pipeline", "StuckPipeline"),
    ("unknown_candidate", "UnknownCandidate"),
    ("candidate_snapshot", "CandidateSnapshot"),
];

/// The option that replaces the included node program.
const PROGRAM: TargetOption = TargetOption::new(
    "program",
    "",
    "an alternative node program, such as one built with a modified library",
);

/// The optional parts of raft. Each is an option that is `on` or `off`, and may add text to the
/// spec configuration.
const PARTS: [(&str, &str, &str); 6] = [
    (
        "pre-vote",
        "enable the pre-vote phase: on or off",
        "CONSTANT MayStartElection <- HasPreVotes\n",
    ),
    (
        "transfer",
        "enable leadership transfer requests: on or off",
        "",
    ),
    (
        "snapshots",
        "compact logs and send snapshots: on or off",
        "",
    ),
    (
        "membership",
        "enable single-server membership changes: on or off",
        "",
    ),
    (
        "non-voters",
        "add non-voters, promote them and demote voters: on or off",
        "",
    ),
    (
        "network-transport",
        "handle heartbeats and pipelines as raft's NetworkTransport does: on or off",
        "",
    ),
];

/// The addition to the spec configuration if the members can change.
const MEMBERSHIP: &str = include_str!("../Membership.cfg");

/// The invariant that a quorum of all nodes stores each committed entry. It assumes that all nodes
/// are members.
const STORED: &str = "  CommittedIsStored\n";

/// The module that defines the library's steps.
const STEPS: (&str, &str) = ("HashicorpRaft.tla", include_str!("../HashicorpRaft.tla"));

/// Returns the `hashicorp_raft` target.
pub fn simulation() -> Simulation<Program> {
    Simulation::foreign("hashicorp_raft", |options| {
        // A run without the model must reject invalid options too.
        configuration(options)?;
        program(options)
    })
    // Other cluster sizes are not tested.
    .node_range(3..=5)
    .sizes([3, 5])
    .options([known_bugs::OPTION, PROGRAM])
    .options(PARTS.map(|(name, help, _)| TargetOption::switch(name, help)))
    .api(raft_spec::api())
    .spec_from_options(spec)
    // All nodes start with the same log.
    .ignore_events(&["Started"])
    .ignore_fields(&[
        "commit", "first", "held", "index", "last", "log", "term", "voters",
    ])
    .observe(&[], observe)
}

fn spec(options: &Options) -> Result<SpecFiles, TargetError> {
    let config = configuration(options)?;
    let modules = RAFT.into_iter().chain([EVENTS, STEPS]);

    SpecFiles::new(modules, STEPS.0, (CONFIG.0, &config)).with_nodes("Server", options.nodes)
}

#[cfg(go)]
fn program(options: &Options) -> Result<Program, TargetError> {
    let cache = std::path::Path::new(env!("OUT_DIR"));
    // SAFETY: only this target writes to its `OUT_DIR`.
    let load = |wasm: &[u8]| unsafe { Program::load(wasm, cache) };

    let file = options.extra_or(PROGRAM.name, "");
    if file.is_empty() {
        return load(include_bytes!(concat!(env!("OUT_DIR"), "/node.wasm")));
    }

    let wasm = std::fs::read(file).map_err(|error| format!("could not read {file}: {error}"))?;
    Ok(load(&wasm).map_err(|error| format!("{file}: {error}"))?)
}

#[cfg(not(go))]
fn program(_: &Options) -> Result<Program, TargetError> {
    Err(TargetError::Other(format!(
        "this build does not contain hashicorp_raft: {}",
        env!("LEFT_OUT")
    )))
}

fn configuration(options: &Options) -> Result<String, TargetError> {
    let mut config = known_bugs::configure(CONFIG.1, options, &KNOWN_BUGS)?;

    for (name, _, addition) in PARTS {
        if options.is_on(name)? {
            config.push_str(addition);
        }
    }
    if options.is_on("membership")? || options.is_on("non-voters")? {
        config = config.replace(STORED, "") + MEMBERSHIP;
    }
    Ok(config)
}

/// Translates events that only this target has, and leaves the others to the Raft targets.
fn observe(event: &Event, seen: &mut Vec<Observation>) -> Result<(), AdapterError> {
    let fields = Fields(&event.fields);
    let node = || fields.read("i");

    match event.name.as_ref() {
        "AppendNoOp" => {
            let entry = Entry {
                term: fields.read("term")?,
                value: 0,
            };
            seen.push(Observation::Stored {
                node: node()?,
                index: fields.read("index")?,
                entry,
            });
        }
        "StoreEntries" => {
            let message = fields.record("m")?;
            let indexes = message.read::<u64>("mprevLogIndex")? + 1..;

            for (index, entry) in indexes.zip(message.records("mentries")?) {
                // The node has the earlier entries already.
                if index < fields.read("first")? {
                    continue;
                }

                let entry = Entry {
                    term: entry.read("term")?,
                    value: entry.read("value")?,
                };
                seen.push(Observation::Stored {
                    node: node()?,
                    index,
                    entry,
                });
            }
        }
        "StoreSnapshot" => {
            seen.push(Observation::Installed {
                node: node()?,
                index: fields.record("m")?.read("mlastIndex")?,
            });
        }
        "DeleteEntries" => seen.push(Observation::Ends {
            node: node()?,
            // `from` is the first deleted entry.
            last: fields.read::<u64>("from")?.saturating_sub(1),
        }),
        _ => raft_spec::observe(event, seen)?,
    }
    Ok(())
}
