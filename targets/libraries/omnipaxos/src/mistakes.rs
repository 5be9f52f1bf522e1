//! The mistakes that the spec allows with the [`symptoms-only`](symptoms_only) option.

/// The root module with mistakes.
pub(crate) const MODULE: (&str, &str) = (
    "OmniPaxosMistakes.tla",
    include_str!("../OmniPaxosMistakes.tla"),
);

/// The injected bugs that the spec can allow, and the definitions that each bug replaces.
pub(crate) const REPLACEMENTS: [(&str, &str); 1] = [(
    "round_needs_entries",
    "Restarted <- RestartedInEarlierRound",
)];
