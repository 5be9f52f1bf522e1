//! C-Raft (Debian's libraft) as a target. The library runs behind the C interface and is checked against the spec that
//! the Raft targets share. README.md describes the adapter and the known bugs.

use modelfuzz_adapter::cluster::System;
use modelfuzz_adapter::observation::Observe;
use modelfuzz_adapter::schedule::Kind;
use modelfuzz_adapter::{self as target, Options, SpecFiles, Target, TargetError};
use raft_spec::known_bugs::{self, NOTHING};
use raft_spec::{EVENTS, PAPER, RAFT};

/// The target `c_raft`.
#[derive(Clone, Copy, Debug, Default)]
pub struct CRaft;

/// Whether this build contains the system, which needs the library.
pub const IS_BUILT: bool = cfg!(libraft);

/// The configurations of the spec, by number of nodes.
const CONFIGURATIONS: [(u8, &str); 3] = [
    (3, include_str!("../Nodes3.cfg")),
    (4, include_str!("../Nodes4.cfg")),
    (5, include_str!("../Nodes5.cfg")),
];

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
        let file = format!("Nodes{}.cfg", options.nodes);
        let config = known_bugs::configure(configuration(options.nodes)?, options, &KNOWN_BUGS)?;
        Ok(SpecFiles::new(
            RAFT.into_iter().chain([EVENTS, PAPER, MAPPING]),
            MAPPING.0,
            (&file, &config),
        ))
    }

    /// In the spec, messages can be lost or duplicated at any time. Ignored messages change nothing, and all servers
    /// start in the initial state.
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
        configuration(options.nodes)?;
        let bug = options
            .extra
            .get("patch-bug")
            .map_or(NOTHING, String::as_str);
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
    Ok(Box::new(Foreign::new(
        nodes,
        Settings {
            library,
            seed: 0,
            options,
        },
    )?))
}

#[cfg(not(libraft))]
fn system(_: u8, _: Vec<(String, String)>) -> Result<Box<dyn System>, TargetError> {
    Err("this build does not contain C-Raft: install libraft-dev (Debian) and build again".into())
}

fn configuration(nodes: u8) -> Result<&'static str, TargetError> {
    target::configuration("c_raft", nodes, &CONFIGURATIONS)
}
