//! Execution options shared by most target subcommands.

use std::collections::BTreeMap;
use std::fmt;

use clap::Args;

/// The largest number of choices that a schedule may have.
const MAX_CHOICES: usize = 1 << 20;

/// Execution options. Unset options take the target's defaults.
#[derive(Args, Clone, Debug, Default, PartialEq, Eq)]
#[command(next_help_heading = "Execution")]
pub struct ExecutionArgs {
    /// Number of nodes in the cluster
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u8).range(1..))]
    pub nodes: Option<u8>,

    /// Maximum number of choices in a new schedule, instead of growing up to 1200; `replay` and `minimize` also cut a file there
    #[arg(long = "max-choices", value_name = "N", value_parser = number(1, MAX_CHOICES))]
    pub choices: Option<usize>,

    /// Run the system without checking it against the spec; the API spec is still checked
    #[arg(long)]
    pub no_model: bool,

    /// Oracles to enable: a comma-separated list, `all` or `none`
    #[arg(long, value_name = "NAMES")]
    pub oracles: Option<String>,

    /// Enable one of the target's injected bugs, to confirm that modelfuzz finds it
    #[arg(long, value_name = "BUG")]
    pub inject: Option<String>,

    /// Also check this predicate of the spec; --follow sets it to the trace's violated invariant
    #[arg(long, value_name = "OPERATOR", hide_short_help = true)]
    pub invariant: Option<String>,

    /// Cross-check the two TLA+ evaluators (for debugging modelfuzz itself)
    #[arg(long, hide_short_help = true)]
    pub compare_evaluators: bool,

    /// Maximum number of candidate spec states to track at once
    #[arg(long, value_name = "N", hide_short_help = true, value_parser = number(1, 1 << 20))]
    pub max_matching_states: Option<usize>,

    /// Target-specific options, by name.
    #[arg(skip)]
    pub extra: BTreeMap<String, String>,
}

impl ExecutionArgs {
    /// Returns these options with the default coverage.
    pub(crate) fn to_search_args(&self) -> SearchArgs {
        SearchArgs {
            execution: self.clone(),
            ..SearchArgs::default()
        }
    }

    /// Fills in unset options from a recorded schedule.
    #[must_use]
    pub fn or(self, recorded: ExecutionArgs) -> ExecutionArgs {
        let mut extra = recorded.extra;
        extra.extend(self.extra);

        ExecutionArgs {
            nodes: self.nodes.or(recorded.nodes),
            choices: self.choices.or(recorded.choices),
            no_model: self.no_model || recorded.no_model,
            oracles: self.oracles.or(recorded.oracles),
            invariant: self.invariant.or(recorded.invariant),
            inject: self.inject.or(recorded.inject),
            compare_evaluators: self.compare_evaluators || recorded.compare_evaluators,
            max_matching_states: self.max_matching_states.or(recorded.max_matching_states),
            extra,
        }
    }
}

/// Options for the commands that compute features.
#[derive(Args, Clone, Debug, Default, PartialEq, Eq)]
#[command(next_help_heading = "Coverage")]
pub struct SearchArgs {
    /// Coverage signal that guides the search: model, view, events or none
    #[arg(long, value_name = "KIND")]
    pub coverage: Option<String>,

    /// Lead the code to a state in which this predicate of the spec holds
    #[arg(long, value_name = "OPERATOR")]
    pub goal: Option<String>,

    /// Lead the code through an ITF trace or a TLC counterexample
    #[arg(long, value_name = "TRACE")]
    pub follow: Option<String>,

    /// Also aim at each case of the spec's conditions; the default for targets with faulty nodes
    #[arg(long, hide_short_help = true)]
    pub derive_goals: bool,

    /// Use this spec operator instead of the configured VIEW
    #[arg(long, value_name = "OPERATOR", hide_short_help = true)]
    pub view: Option<String>,

    /// Treat states that differ only in node names as equal
    #[arg(long, hide_short_help = true)]
    pub symmetry: bool,

    #[command(flatten)]
    pub(crate) execution: ExecutionArgs,
}

impl SearchArgs {
    /// Fills in unset options from a recorded schedule.
    #[must_use]
    pub fn or(self, recorded: SearchArgs) -> SearchArgs {
        SearchArgs {
            coverage: self.coverage.or(recorded.coverage),
            goal: self.goal.or(recorded.goal),
            follow: self.follow.or(recorded.follow),
            derive_goals: self.derive_goals || recorded.derive_goals,
            view: self.view.or(recorded.view),
            symmetry: self.symmetry || recorded.symmetry,
            execution: self.execution.or(recorded.execution),
        }
    }
}

/// An invalid value for a numeric option.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InvalidNumber {
    /// The value is outside the given minimum and maximum.
    OutOfRange(usize, usize),
    /// The value is not a positive integer.
    NotPositive,
}

impl fmt::Display for InvalidNumber {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::OutOfRange(min, max) => write!(f, "expected a number from {min} to {max}"),
            Self::NotPositive => f.write_str("expected a positive number"),
        }
    }
}

impl std::error::Error for InvalidNumber {}

/// Returns a parser for numbers from `min` to `max`.
fn number(min: usize, max: usize) -> impl Fn(&str) -> Result<usize, InvalidNumber> + Clone {
    move |text| match text.parse() {
        Ok(number) if (min..=max).contains(&number) => Ok(number),
        _ => Err(InvalidNumber::OutOfRange(min, max)),
    }
}

/// Parses a positive integer.
///
/// # Errors
///
/// Fails on any other input.
pub fn positive(text: &str) -> Result<u64, InvalidNumber> {
    match text.parse() {
        Ok(number) if number > 0 => Ok(number),
        _ => Err(InvalidNumber::NotPositive),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_command_line_wins_over_recorded_options() {
        let given = ExecutionArgs {
            nodes: Some(5),
            ..ExecutionArgs::default()
        };
        let recorded = ExecutionArgs {
            nodes: Some(4),
            choices: Some(60),
            no_model: true,
            ..ExecutionArgs::default()
        };

        let both = given.or(recorded);
        assert_eq!(
            (both.nodes, both.choices, both.no_model),
            (Some(5), Some(60), true)
        );
    }
}
