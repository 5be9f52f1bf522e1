//! The mistakes that the spec allows with the [`symptoms-only`](symptoms_only) option.

/// The root module with mistakes.
pub(crate) const MODULE: (&str, &str) = (
    "TwoPhaseCommitMistakes.tla",
    include_str!("../TwoPhaseCommitMistakes.tla"),
);

/// The injected bugs that the spec can allow, and the definitions that each bug replaces.
pub(crate) const REPLACEMENTS: [(&str, &str); 2] = [
    (
        "ack_for_oldest",
        "Forget <- ForgetEarly Remembered <- Unchecked",
    ),
    (
        "end_clears_log",
        "ManagerRestarted <- ManagerRestartedWithFewer Remembered <- Unchecked",
    ),
];
