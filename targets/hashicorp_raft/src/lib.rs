//! hashicorp/raft as a target: an unmodified Go library with its goroutines, timers and random
//! numbers. README.md describes the adapter.
//!
//! This command fuzzes a cluster of 5 nodes:
//!
//! ```text
//! modelfuzz run hashicorp_raft --nodes=5
//! ```

use modelfuzz_adapter::cluster::{System, check_nodes};
use modelfuzz_adapter::observation::{Entry, Observation, Observe, declared};
use modelfuzz_adapter::schedule::Kind;
use modelfuzz_adapter::trace::{Event, Fields};
use modelfuzz_adapter::{Options, SpecFiles, Target, TargetError};
use raft_spec::{EVENTS, RAFT, known_bugs};

/// The target `hashicorp_raft`.
#[derive(Clone, Copy, Debug, Default)]
pub struct HashicorpRaft;

const CONFIG: (&str, &str) = ("Fuzz.cfg", include_str!("../Fuzz.cfg"));

/// Whether this build contains the system, which needs Go.
pub const IS_BUILT: bool = cfg!(go);

/// The known bugs that `--ignore-bug` may name, and their names in the spec.
const KNOWN_BUGS: [(&str, &str); 6] = [
    ("torn_vote", "TornVote"),
    ("snapshot_conflict", "SnapshotConflict"),
    ("older_snapshot", "OlderSnapshot"),
    ("earlier_members", "EarlierMembers"),
    ("stale_read", "StaleRead"),
    ("snapshot_members", "SnapshotMembers"),
];

/// The option that replaces the included node program, and its help.
const PROGRAM: (&str, &str) = (
    "program",
    "file with another node program, for example with a changed library",
);

/// The optional parts of raft. Each is an option that is `on` or `off`, and adds text to the
/// configuration of the spec.
const PARTS: [(&str, &str, &str); 4] = [
    (
        "pre-vote",
        "let nodes ask for pre-votes before an election: on or off",
        "CONSTANT MayStartElection <- HasPreVotes\n",
    ),
    (
        "transfer",
        "let clients ask for a transfer of the leadership: on or off",
        "",
    ),
    (
        "snapshots",
        "compact logs and send snapshots: on or off",
        "",
    ),
    (
        "membership",
        "change the members one by one: on or off",
        "CONSTANTS\n  QuorumOf <- QuorumOfMembers\n  MayCommit <- MayCommitWithMembers\n",
    ),
];

/// The invariant that a quorum of all nodes stores each committed entry. It assumes that all nodes
/// are members.
const STORED: &str = "  CommittedIsStored\n";

/// The module with the steps of the library.
const STEPS: (&str, &str) = ("HashicorpRaft.tla", include_str!("../HashicorpRaft.tla"));

impl Target for HashicorpRaft {
    fn name(&self) -> &'static str {
        "hashicorp_raft"
    }

    fn is_slow(&self) -> bool {
        true
    }

    fn defaults(&self) -> Options {
        let mut extra = known_bugs::defaults();
        for (name, _, _) in PARTS {
            extra.insert(name.to_owned(), "off".to_owned());
        }
        extra.insert(PROGRAM.0.to_owned(), String::new());
        Options {
            extra,
            ..Options::default()
        }
    }

    fn option_help(&self) -> &'static [(&'static str, &'static str)] {
        const HELP: [(&str, &str); 6] = [
            known_bugs::HELP,
            PROGRAM,
            (PARTS[0].0, PARTS[0].1),
            (PARTS[1].0, PARTS[1].1),
            (PARTS[2].0, PARTS[2].1),
            (PARTS[3].0, PARTS[3].1),
        ];
        &HELP
    }

    fn spec(&self, options: &Options) -> Result<SpecFiles, TargetError> {
        let config = configuration(options)?;
        let modules = RAFT.into_iter().chain([EVENTS, STEPS]);

        SpecFiles::new(modules, STEPS.0, (CONFIG.0, &config)).with_nodes("Server", options.nodes)
    }

    /// In the spec, messages can be lost at any time. All nodes start with the same log.
    fn ignored_events(&self) -> &'static [&'static str] {
        &["DropMessage", "Started"]
    }

    /// The library uses TCP connections.
    fn unused_choices(&self, _: &Options) -> Vec<Kind> {
        vec![Kind::Duplicate, Kind::Reorder]
    }

    fn observe(&self) -> Option<Observe> {
        Some(observe)
    }

    fn system(&self, options: &Options) -> Result<Box<dyn System>, TargetError> {
        // Other numbers are not tested.
        check_nodes(options.nodes, 3..=5)?;

        // A run without the model must reject invalid options too.
        configuration(options)?;

        system(options)
    }
}

#[cfg(go)]
fn system(options: &Options) -> Result<Box<dyn System>, TargetError> {
    use std::path::Path;

    let included: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/node.wasm"));
    let cache = Path::new(env!("OUT_DIR"));
    let program = match options.extra.get(PROGRAM.0).filter(|file| !file.is_empty()) {
        Some(file) => {
            let program =
                std::fs::read(file).map_err(|error| format!("could not read {file}: {error}"))?;
            // SAFETY: only this target writes to its `OUT_DIR`.
            unsafe { modelfuzz_go::Program::load(&program, cache) }
                .map_err(|error| format!("{file}: {error}"))?
        }
        // SAFETY: only this target writes to its `OUT_DIR`.
        None => unsafe { modelfuzz_go::Program::load(included, cache) }?,
    };

    let options_of_node: Vec<_> = options.extra.clone().into_iter().collect();
    modelfuzz_go::cluster(&program, options.nodes, &options_of_node)
}

#[cfg(not(go))]
fn system(_: &Options) -> Result<Box<dyn System>, TargetError> {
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
    if options.is_on("membership")? {
        config = config.replace(STORED, "");
    }
    Ok(config)
}

/// Translates events that only this target has, and leaves the others to the Raft targets.
fn observe(event: &Event, seen: &mut Vec<Observation>) {
    let fields = Fields(&event.fields);
    let node = fields.node("i");

    match event.name.as_ref() {
        "AppendNoOp" => {
            let entry = Entry {
                term: fields.number("term"),
                value: 0,
            };
            seen.push(Observation::Stored {
                node,
                index: fields.number("index"),
                entry,
            });
        }
        "StoreEntries" => {
            let message = fields.record("m");
            let indexes = message.number("mprevLogIndex") + 1..;

            for (index, entry) in indexes.zip(message.items("mentries")) {
                // The node has the earlier entries already.
                if index < fields.number("first") {
                    continue;
                }

                let entry = Fields::from_record(entry);
                let entry = Entry {
                    term: entry.number("term"),
                    value: entry.number("value"),
                };
                seen.push(Observation::Stored { node, index, entry });
            }
        }
        "StoreSnapshot" => {
            seen.push(Observation::Installed {
                node,
                index: fields.record("m").number("mlastIndex"),
            });
        }
        "DeleteEntries" => seen.push(Observation::Ends {
            node,
            // `from` is the first deleted entry.
            last: fields.number("from").saturating_sub(1),
        }),
        _ => {
            raft_spec::observe(event, seen);
            declared(event, seen);
        }
    }
}
