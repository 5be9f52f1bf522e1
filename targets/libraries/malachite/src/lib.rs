//! Malachite's consensus driver as a target. Four validators decide one height, and n4 is Byzantine.

mod context;
mod quint;
mod validator;

use std::path::Path;

use modelfuzz::{
    ChoiceKind, NodeId, Options, Simulation, SpecFiles, TargetError, TargetOption, include_spec,
};

pub use validator::Validator;

const SPEC: TargetOption =
    TargetOption::new("spec", "", "CometBFT's TendermintAcc_004_draft.tla").file();

fn validators(is_quint: bool) -> Simulation<Validator> {
    Simulation::new("malachite", move |cx| Validator::start(is_quint, cx))
        .nodes(context::VALIDATORS)
        .faulty(&[NodeId(3)])
        .forge(Validator::forge)
        .invariant("agreement", validator::agree)
        .max_choices(100)
        // The write-ahead log is in another crate.
        .disable(&[ChoiceKind::Crash])
}

/// Returns a target for the translation of events.qnt.
pub fn with_quint(spec: SpecFiles) -> Simulation<Validator> {
    validators(true).spec(spec)
}

/// Returns the `malachite` target.
pub fn simulation() -> Simulation<Validator> {
    validators(false)
        .options([SPEC])
        .spec_from_options(spec)
        .message_variable("msgsPropose")
        .message_variable("msgsPrevote")
        .message_variable("msgsPrecommit")
        .buffered_messages(&["PROPOSAL", "PREVOTE", "PRECOMMIT"])
        .urgent(&[
            "UponProposalInPropose",
            "UponProposalInProposeAndPrevote",
            "UponProposalInPrevoteOrCommitAndPrevote",
            "UponProposalInPrecommitNoDecision",
            "OnQuorumOfNilPrevotes",
        ])
}

/// Adds the authors' modules to ours.
fn spec(options: &Options) -> Result<SpecFiles, TargetError> {
    let root = options.extra_or(SPEC.name, "");
    if root.is_empty() {
        return Err("missing option `--spec=FILE`\n\
             help: name spec/light-client/accountability/TendermintAcc_004_draft.tla in a checkout of CometBFT"
            .into());
    }

    let mut spec = include_spec!("../Malachite.cfg", "../Malachite.tla");
    for path in [
        Path::new(root),
        &Path::new(root).with_file_name("typedefs.tla"),
    ] {
        let text = std::fs::read_to_string(path)
            .map_err(|error| format!("{}: {error}", path.display()))?;
        let name = path.file_name().unwrap_or_default();
        spec.files.push((name.to_string_lossy().into_owned(), text));
    }
    Ok(spec)
}
