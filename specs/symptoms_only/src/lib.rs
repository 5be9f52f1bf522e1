//! The benchmarks' `symptoms-only` option, which relaxes the spec to allow the injected bug.
//!
//! The correct spec rejects most injected bugs at their first faulty step. With this option, the
//! search must reach a visible symptom, as it would for a flaw in the protocol's design.

use modelfuzz::{Options, TargetError, TargetOption};

/// The option.
pub const OPTION: TargetOption = TargetOption::switch(
    "symptoms-only",
    "relax the spec to allow the injected bug, so that only its symptoms are failures",
)
.weakening_checks();

/// Adds the replacements that allow the injected bug to a configuration.
///
/// ```
/// use modelfuzz::Options;
///
/// let replacements = [("vote_twice", "Vote <- VoteAgain")];
/// let mut options = Options::default();
/// assert!(symptoms_only::configure("NEXT Next\n", &options, &replacements).is_err());
///
/// options.injected_bug = Some("vote_twice".to_owned());
/// let config = symptoms_only::configure("NEXT Next\n", &options, &replacements).unwrap();
/// assert_eq!(config, "NEXT Next\nCONSTANTS Vote <- VoteAgain\n");
/// ```
///
/// `replacements` has the bugs that the spec can allow, and the definitions that each bug replaces.
///
/// # Errors
///
/// Returns a message for the user if no bug is injected, or if the spec cannot allow the bug.
pub fn configure(
    config: &str,
    options: &Options,
    replacements: &[(&str, &str)],
) -> Result<String, TargetError> {
    for (bug, definitions) in replacements {
        if options.injected_bug.as_deref() == Some(bug) {
            return Ok(format!("{config}CONSTANTS {definitions}\n"));
        }
    }

    let bugs: Vec<&str> = replacements.iter().map(|(bug, _)| *bug).collect();
    let bugs = bugs.join(", ");
    Err(format!("`--symptoms-only` needs `--inject` with one of these bugs: {bugs}").into())
}
