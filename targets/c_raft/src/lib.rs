//! C-Raft (Debian's libraft) as a target. The library runs behind the C interface and is checked
//! against the spec that the Raft targets share. README.md describes the adapter and the known
//! bugs.
//!
//! This command fuzzes a cluster of 5 nodes:
//!
//! ```text
//! modelfuzz run c_raft --nodes=5
//! ```

use modelfuzz_adapter::cluster::{System, check_nodes};
use modelfuzz_adapter::observation::Observe;
use modelfuzz_adapter::schedule::Kind;
use modelfuzz_adapter::{Options, SpecFiles, Target, TargetError};
use raft_spec::known_bugs::{self, NOTHING};
use raft_spec::{EVENTS, PAPER, RAFT};

/// The target `c_raft`.
#[derive(Clone, Copy, Debug, Default)]
pub struct CRaft;

const CONFIG: (&str, &str) = ("Fuzz.cfg", include_str!("../Fuzz.cfg"));

/// Whether this build contains the system, which needs the library.
pub const IS_BUILT: bool = cfg!(libraft);

/// The module that describes how C-Raft differs from Raft.tla.
const MAPPING: (&str, &str) = ("CRaft.tla", include_str!("../CRaft.tla"));

/// The known bugs that `--ignore-bug` may name, and their names in the spec.
const KNOWN_BUGS: [(&str, &str); 4] = [
    ("success_echoes_last_index", "SuccessEchoesLastIndex"),
    ("refusal_reads_as_success", "RefusalReadsAsSuccess"),
    ("old_term_committed", "OldTermCommitted"),
    ("next_index_not_above_match", "NextIndexNotAboveMatch"),
];

/// The known bug that `--patch-bug` may name. The adapter corrects the wrong messages.
const PATCHED: &str = "success_echoes_last_index";

impl Target for CRaft {
    fn name(&self) -> &'static str {
        "c_raft"
    }

    fn defaults(&self) -> Options {
        let mut extra = known_bugs::defaults();
        extra.insert("patch-bug".to_owned(), NOTHING.to_owned());
        Options {
            extra,
            ..Options::default()
        }
    }

    fn option_help(&self) -> &'static [(&'static str, &'static str)] {
        &[
            known_bugs::HELP,
            (
                "patch-bug",
                "the known bug that the adapter corrects: success_echoes_last_index or `nothing`",
            ),
        ]
    }

    fn spec(&self, options: &Options) -> Result<SpecFiles, TargetError> {
        let config = known_bugs::configure(CONFIG.1, options, &KNOWN_BUGS)?;
        let modules = RAFT.into_iter().chain([EVENTS, PAPER, MAPPING]);

        SpecFiles::new(modules, MAPPING.0, (CONFIG.0, &config)).with_nodes("Server", options.nodes)
    }

    /// In the spec, messages can be lost or duplicated at any time. Ignored messages change
    /// nothing, and all servers start in the initial state.
    fn ignored_events(&self) -> &'static [&'static str] {
        &["DropMessage", "DuplicateMessage", "Ignored", "Started"]
    }

    fn unused_choices(&self, _: &Options) -> Vec<Kind> {
        vec![Kind::Read]
    }

    fn observe(&self) -> Option<Observe> {
        Some(raft_spec::observe)
    }

    fn system(&self, options: &Options) -> Result<Box<dyn System>, TargetError> {
        // A single server leads without an election, which the spec does not allow.
        check_nodes(options.nodes, 2..=16)?;

        let bug = options.extra_or("patch-bug", NOTHING);
        match bug {
            NOTHING => system(options.nodes, Vec::new()),
            PATCHED => system(
                options.nodes,
                vec![("patch-bug".to_owned(), PATCHED.to_owned())],
            ),
            _ => Err(TargetError::invalid_value(
                "patch-bug",
                bug,
                format!("{NOTHING} or {PATCHED}"),
            )),
        }
    }
}

#[cfg(libraft)]
fn system(nodes: u8, options: Vec<(String, String)>) -> Result<Box<dyn System>, TargetError> {
    use modelfuzz_adapter::cluster::foreign::{Foreign, Settings};

    let library = modelfuzz_adapter::linked_library!()?;
    let settings = Settings {
        library,
        seed: 0,
        options,
    };
    Ok(Box::new(Foreign::new(nodes, settings)?))
}

#[cfg(not(libraft))]
fn system(_: u8, _: Vec<(String, String)>) -> Result<Box<dyn System>, TargetError> {
    Err("this build does not contain C-Raft: install libraft-dev (Debian) and build again".into())
}
