//! Selects which oracles check an execution.

use std::fmt;
use std::str::FromStr;

/// An oracle that the user can enable. A system crash is a failure regardless of the selection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum OracleKind {
    /// The spec allows every event, and its invariants hold.
    Conformance,
    /// All nodes apply the same entries in the same order.
    Agreement,
    /// Every committed or applied entry is stored on a quorum.
    Quorum,
    /// A node's commit index never decreases.
    Commit,
    /// Each term has at most one leader.
    Leader,
    /// Acknowledged writes are never lost.
    Durability,
    /// Clients cannot distinguish the system from a single copy of the data.
    Linearizability,
    /// The system makes progress in the stable phase, which follows the schedule.
    Liveness,
}

impl OracleKind {
    /// All oracles.
    pub const ALL: [OracleKind; 8] = [
        OracleKind::Conformance,
        OracleKind::Agreement,
        OracleKind::Quorum,
        OracleKind::Commit,
        OracleKind::Leader,
        OracleKind::Durability,
        OracleKind::Linearizability,
        OracleKind::Liveness,
    ];

    /// Returns the name of the oracle in options and reports.
    pub const fn name(self) -> &'static str {
        match self {
            OracleKind::Conformance => "conformance",
            OracleKind::Agreement => "agreement",
            OracleKind::Quorum => "quorum",
            OracleKind::Commit => "commit",
            OracleKind::Leader => "leader",
            OracleKind::Durability => "durability",
            OracleKind::Linearizability => "linearizability",
            OracleKind::Liveness => "liveness",
        }
    }
}

/// A set of oracles.
///
/// ```
/// use modelfuzz_core::oracle::{OracleKind, Selection};
///
/// let selection: Selection = "agreement,leader".parse()?;
/// assert!(selection.has(OracleKind::Leader) && !selection.has(OracleKind::Conformance));
/// # Ok::<(), modelfuzz_core::oracle::UnknownOracle>(())
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Selection(u16);

impl Selection {
    /// The empty set: only a crash is a failure.
    pub const NONE: Selection = Selection(0);

    /// The set of all oracles.
    pub const ALL: Selection = Selection((1 << OracleKind::ALL.len()) - 1);

    /// Adds an oracle.
    #[must_use]
    pub fn with(self, kind: OracleKind) -> Selection {
        Selection(self.0 | 1 << kind as u16)
    }

    /// Removes an oracle.
    #[must_use]
    pub fn without(self, kind: OracleKind) -> Selection {
        Selection(self.0 & !(1 << kind as u16))
    }

    /// Returns whether the set contains an oracle.
    pub fn has(self, kind: OracleKind) -> bool {
        self.0 & 1 << kind as u16 != 0
    }

    /// Iterates over the oracles in the set.
    pub fn iter(self) -> impl Iterator<Item = OracleKind> {
        OracleKind::ALL
            .into_iter()
            .filter(move |kind| self.has(*kind))
    }
}

/// Selects [`OracleKind::Conformance`] and [`OracleKind::Liveness`].
impl Default for Selection {
    fn default() -> Selection {
        Selection::NONE
            .with(OracleKind::Conformance)
            .with(OracleKind::Liveness)
    }
}

impl fmt::Display for Selection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if *self == Selection::NONE {
            return f.write_str("none");
        }

        let names: Vec<&str> = self.iter().map(OracleKind::name).collect();
        f.write_str(&names.join(","))
    }
}

impl FromStr for Selection {
    type Err = UnknownOracle;

    fn from_str(text: &str) -> Result<Selection, UnknownOracle> {
        if text == "all" {
            return Ok(Selection::ALL);
        }
        if text == "none" {
            return Ok(Selection::NONE);
        }

        let mut selection = Selection::NONE;
        for name in text.split(',') {
            let Some(kind) = OracleKind::ALL.into_iter().find(|kind| kind.name() == name) else {
                return Err(UnknownOracle(name.to_owned()));
            };
            selection = selection.with(kind);
        }
        Ok(selection)
    }
}

/// The error returned for an unknown oracle name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnknownOracle(String);

impl fmt::Display for UnknownOracle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names = OracleKind::ALL.map(OracleKind::name).join(", ");
        write!(
            f,
            "unknown oracle `{}`: expected `all`, `none`, or any of {names}",
            self.0
        )
    }
}

impl std::error::Error for UnknownOracle {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn selections_print_and_parse_back() {
        for text in [
            "none",
            "conformance",
            "agreement,linearizability",
            "conformance,liveness",
        ] {
            assert_eq!(text.parse::<Selection>().unwrap().to_string(), text);
        }

        assert_eq!(
            "all".parse::<Selection>().unwrap().iter().count(),
            OracleKind::ALL.len()
        );
        assert_eq!(Selection::default().to_string(), "conformance,liveness");
    }

    #[test]
    fn the_error_for_an_unknown_oracle_lists_the_known_ones() {
        let message = "agreement,luck"
            .parse::<Selection>()
            .unwrap_err()
            .to_string();
        assert!(
            message.starts_with("unknown oracle `luck`: expected `all`, `none`, or any of "),
            "{message}"
        );
    }
}
