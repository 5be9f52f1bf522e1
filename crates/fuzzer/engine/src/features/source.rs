//! The user-selectable coverage sources.

use std::fmt;
use std::str::FromStr;

use crate::UnknownName;

/// The coverage that guides the search. In an instrumented binary, libFuzzer adds code coverage.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum CoverageSource {
    /// The spec's transitions, magnitudes and `VIEW` hashes, and the relations in API spec states.
    /// Without a spec, events and messages stand in for its state.
    #[default]
    Model,
    /// Hashes of the spec's `VIEW`, or of whole states if it has none. This is the coverage of
    /// "Model-guided Fuzzing of Distributed Systems" (OOPSLA 2025).
    View,
    /// The transitions that events and messages show. The spec still checks the executions.
    Events,
    /// No coverage. The search has no archive.
    None,
}

impl CoverageSource {
    const ALL: [CoverageSource; 4] = [
        CoverageSource::Model,
        CoverageSource::View,
        CoverageSource::Events,
        CoverageSource::None,
    ];

    fn name(self) -> &'static str {
        match self {
            CoverageSource::Model => "model",
            CoverageSource::View => "view",
            CoverageSource::Events => "events",
            CoverageSource::None => "none",
        }
    }
}

impl fmt::Display for CoverageSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for CoverageSource {
    type Err = UnknownName;

    fn from_str(text: &str) -> Result<CoverageSource, UnknownName> {
        let all = CoverageSource::ALL;
        let found = all.into_iter().find(|source| source.name() == text);
        found.ok_or_else(|| UnknownName {
            expected: all.map(CoverageSource::name).to_vec(),
        })
    }
}
