//! The option `harm-only`: the spec allows the mistake of the injected bug.
//!
//! The correct spec rejects an injected bug at its first wrong step. With this option, a search
//! must reach the harm of the bug.

use modelfuzz_adapter::TargetError;

/// The name of the option.
pub(crate) const OPTION: &str = "harm-only";

/// The name of the option and its line of help.
pub(crate) const HELP: (&str, &str) = (
    OPTION,
    "the spec allows the injected bug, so only its harm is a failure",
);

/// The root module of the spec with mistakes.
pub(crate) const MODULE: (&str, &str) = (
    "TwoPhaseCommitMistakes.tla",
    include_str!("../TwoPhaseCommitMistakes.tla"),
);

/// The injected bugs that the spec can allow, and the definitions that each bug replaces.
const REPLACEMENTS: [(&str, &str); 2] = [
    (
        "ack_for_oldest",
        "Forget <- ForgetEarly Remembered <- Unchecked",
    ),
    (
        "end_clears_log",
        "ManagerRestarted <- ManagerRestartedWithFewer Remembered <- Unchecked",
    ),
];

/// Adds the replacements that allow an injected bug to a configuration.
///
/// # Errors
///
/// Returns a message for the user if no bug is injected, or if the spec cannot allow the bug.
pub(crate) fn configure(config: &str, bug: Option<&str>) -> Result<String, TargetError> {
    let Some((_, replacements)) = REPLACEMENTS.iter().find(|(name, _)| Some(*name) == bug) else {
        let names = REPLACEMENTS.map(|(name, _)| name).join(", ");
        return Err(
            format!("`--{OPTION}` needs `--inject` with one of these bugs: {names}").into(),
        );
    };

    Ok(format!("{config}CONSTANTS {replacements}\n"))
}
