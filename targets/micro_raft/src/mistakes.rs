//! The option `harm-only`: the spec makes the same mistake as the injected bug.
//!
//! The correct spec rejects most injected bugs at their first wrong step. With this option, a
//! search must reach the harm of the bug, as it must for a mistake in the design of a protocol.

use modelfuzz_adapter::TargetError;

/// The name of the option.
pub(crate) const OPTION: &str = "harm-only";

/// The root module of the spec with mistakes.
pub(crate) const MODULE: (&str, &str) = (
    "MicroRaftMistakes.tla",
    include_str!("../MicroRaftMistakes.tla"),
);

/// The injected bugs that the spec can allow, and the definitions that each bug replaces.
const REPLACEMENTS: [(&str, &str); 8] = [
    (
        "change_before_commit",
        "ChangeMembers <- ChangeMembersEarly",
    ),
    (
        "commit_past_log",
        "CommitAfter <- UnlimitedCommitAfter \
         StateMachineSafety <- SafetyOfStoredEntries \
         Timeout <- TimeoutOfAnyServer",
    ),
    (
        "leaver_counts",
        "AdvanceCommit <- AdvanceCommitWithLeavers \
         ReadDone <- ReadDoneWithLeavers",
    ),
    (
        "earlier_reply",
        "LearnMatch <- LearnEarlierMatch IsSnapshot <- IsAnySnapshot",
    ),
    (
        "quorum_cached",
        "AdvanceCommit <- AdvanceCommitWithOldQuorum",
    ),
    ("reads_kept", "BecomeFollower <- BecomeFollowerWithReads"),
    ("stale_read_reply", "Confirm <- ConfirmAll"),
    ("term_not_persisted", "Restarted <- RestartedInEarlierTerm"),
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
