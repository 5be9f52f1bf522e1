//! Anomalies: the reasons an isolation level rejects transactions.

use std::fmt;

use modelfuzz_tla::shorten;

use super::Transaction;

/// The explanation of rejected transactions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Anomaly {
    /// The standard name, if the anomaly has one.
    pub kind: Option<AnomalyKind>,
    /// The transactions that show the anomaly, with all their statements.
    pub transactions: Vec<Transaction>,
    /// The dependencies that form a cycle, or the reads that are invalid.
    pub facts: Vec<Fact>,
    /// The built-in levels from the weakest to the strongest, and whether each allows the whole
    /// history. The answer is `None` if the search has reached its limit.
    pub levels: Vec<(&'static str, Option<bool>)>,
}

/// The standard anomalies, most severe first. The abbreviations follow Adya (1999), Berenson et al.
/// (1995) and Bailis et al. (2013).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum AnomalyKind {
    /// A read returns a value that no transaction has written.
    UnwrittenValue,
    /// A list contains the same element twice.
    DuplicateElement,
    /// A read contradicts the writes of its own transaction.
    OwnWrite,
    /// G1a: a read sees a transaction that has not committed.
    AbortedRead,
    /// G1b: a read sees a write that is not the last of its transaction.
    IntermediateRead,
    /// A list element is not preceded by an earlier append from the same transaction.
    PartialWrite,
    /// Two reads return versions of a list where neither is a prefix of the other.
    DivergingReads,
    /// G0: a cycle of writes.
    DirtyWrite,
    /// G1c: a cycle of write-write and write-read dependencies.
    CircularFlow,
    /// P4: a transaction reads a key, and then overwrites a write that it has not seen.
    LostUpdate,
    /// OTV: a transaction sees a write, and then misses a write of the same transaction.
    VanishingTransaction,
    /// G-single: a cycle with exactly one anti-dependency (missed write).
    ReadSkew,
    /// G-nonadjacent: a cycle with several anti-dependencies, no two of them adjacent.
    LongFork,
    /// G2-item: a cycle with two adjacent anti-dependencies.
    WriteSkew,
    /// A read misses a write that had committed before its transaction began.
    StaleRead,
    /// Any other cycle that involves real-time order.
    RealTime,
}

/// A relation between two transactions, or an invalid read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fact {
    /// The position of a transaction in [`Anomaly::transactions`].
    pub from: usize,
    /// The position of the transaction that must come later. It may equal `from`.
    pub to: usize,
    /// The short name of the dependency, such as `rw`. It is empty for other relations.
    pub label: &'static str,
    /// A sentence with the key and the value.
    pub text: String,
}

impl Anomaly {
    /// Returns the anomaly's name, which is the same for every occurrence of a bug.
    pub fn name(&self) -> Option<&'static str> {
        Some(match self.kind? {
            AnomalyKind::UnwrittenValue => "read of a value that nobody wrote",
            AnomalyKind::DuplicateElement => "duplicate element",
            AnomalyKind::OwnWrite => "read that contradicts its own transaction",
            AnomalyKind::AbortedRead => "aborted read (G1a)",
            AnomalyKind::IntermediateRead => "intermediate read (G1b)",
            AnomalyKind::PartialWrite => "partial write",
            AnomalyKind::DivergingReads => "diverging reads",
            AnomalyKind::DirtyWrite => "dirty write (G0)",
            AnomalyKind::CircularFlow => "circular information flow (G1c)",
            AnomalyKind::LostUpdate => "lost update (P4)",
            AnomalyKind::VanishingTransaction => "observed transaction vanishes (OTV)",
            AnomalyKind::ReadSkew => "read skew (G-single)",
            AnomalyKind::LongFork => "long fork (G-nonadjacent)",
            AnomalyKind::WriteSkew => "write skew (G2-item)",
            AnomalyKind::StaleRead => "stale read",
            AnomalyKind::RealTime => "order against real time",
        })
    }

    /// Returns the sentence that introduces the facts.
    pub fn introduction(&self) -> &'static str {
        if self.kind >= Some(AnomalyKind::DirtyWrite) {
            "these transactions have no valid order"
        } else {
            "no order of the transactions explains this"
        }
    }

    /// Returns lines such as `allowed by: read committed`.
    pub fn verdicts(&self) -> Vec<String> {
        let mut lines = Vec::new();
        for (start, answer) in [
            ("the history is allowed by", Some(true)),
            ("the history is forbidden by", Some(false)),
            ("the search reached its limit for", None),
        ] {
            let levels = self.levels.iter().filter(|(_, known)| *known == answer);
            let names = Vec::from_iter(levels.map(|(name, _)| *name));
            if !names.is_empty() {
                lines.push(format!("{start}: {}", names.join(", ")));
            }
        }
        lines
    }
}

impl fmt::Display for Anomaly {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for transaction in &self.transactions {
            writeln!(f, "{}", transaction.title())?;
            for step in &transaction.steps {
                writeln!(f, "  {}", shorten(&step.to_string()))?;
            }
        }

        if !self.facts.is_empty() {
            writeln!(f, "{}", self.introduction())?;
        }
        for fact in &self.facts {
            writeln!(f, "  {}", shorten(&fact.text))?;
        }

        for line in self.verdicts() {
            writeln!(f, "{line}")?;
        }
        Ok(())
    }
}
