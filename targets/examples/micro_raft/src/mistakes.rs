//! The mistakes that the spec allows with the [`symptoms-only`](symptoms_only) option.

/// The root module with mistakes.
pub(crate) const MODULE: (&str, &str) = (
    "MicroRaftMistakes.tla",
    include_str!("../MicroRaftMistakes.tla"),
);

/// The injected bugs that the spec can allow, and the definitions that each bug replaces.
pub(crate) const REPLACEMENTS: [(&str, &str); 8] = [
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
