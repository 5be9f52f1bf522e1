//! Adds up the totals of processes that share one search.

use serde::{Deserialize, Serialize};

use super::calls::Counts;
use super::{Reached, Totals};
use crate::verdict::Ledger;

/// What one process has counted.
#[derive(Debug, Serialize, Deserialize)]
pub struct Subtotals {
    ledger: Ledger,
    reached: Reached,
    operations: Vec<Counts>,
    has_delivered: bool,
    separating_argument: Option<String>,
    matches: Vec<u64>,
    omissions: Vec<u64>,
}

impl Totals {
    /// Returns the counts for another process with the same settings.
    pub fn into_subtotals(self) -> Subtotals {
        Subtotals {
            ledger: self.ledger,
            reached: self.reached,
            operations: self.calls.into_counts(),
            has_delivered: self.has_delivered,
            separating_argument: self.separating_argument,
            matches: self.matches,
            omissions: self.omissions,
        }
    }

    /// Adds the counts of another process.
    pub fn merge(&mut self, other: Subtotals) {
        self.ledger.merge(other.ledger);
        self.reached.merge(other.reached);
        self.calls.merge(other.operations);
        self.has_delivered |= other.has_delivered;
        self.separating_argument = self
            .separating_argument
            .take()
            .or(other.separating_argument);

        let own = self.matches.iter_mut().chain(&mut self.omissions);
        for (count, other) in own.zip(other.matches.iter().chain(&other.omissions)) {
            *count += other;
        }
    }
}
