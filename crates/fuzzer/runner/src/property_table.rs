//! The table with the verdict on each obligation, in coverage and campaign reports.

use modelfuzz_engine::verdict::{Ledger, Verdict};
use modelfuzz_report::{Block, Document, TextRow};
use serde::Serialize;

/// An obligation with its verdict. The field names are also the JSON keys.
#[derive(Debug, Serialize)]
pub(crate) struct Row {
    pub name: String,
    claim: String,
    #[serde(with = "VerdictNames")]
    pub verdict: Verdict,
    /// What the verdict is based on, and the reason for any waiver.
    pub evidence: String,
}

#[derive(Serialize)]
#[serde(remote = "Verdict", rename_all = "snake_case")]
enum VerdictNames {
    Violated,
    Unknown,
    NeverHeld,
    Waived,
    Passed,
}

/// Returns the rows, most urgent first.
pub(crate) fn rows(ledger: &Ledger) -> Vec<Row> {
    let mut rows = Vec::new();
    for (name, tally) in &ledger.tallies {
        let mut evidence = ledger.evidence(tally);
        if let Some(reason) = &tally.waiver {
            evidence += &format!("; waived: {reason}");
        }

        rows.push(Row {
            name: name.replace(char::is_control, " "),
            claim: tally.obligation.claim.clone(),
            verdict: tally.verdict(),
            evidence,
        });
    }

    rows.sort_by_key(|row| row.verdict);
    rows
}

/// Adds the table, unless it would be empty.
pub(crate) fn add(rows: &[Row], document: &mut Document) {
    if rows.is_empty() {
        return;
    }

    let mut cells = Vec::new();
    for row in rows {
        let verdict = match row.verdict {
            Verdict::Violated => "VIOLATED",
            Verdict::Unknown => "UNKNOWN",
            Verdict::NeverHeld => "NEVER HELD",
            Verdict::Waived => "waived",
            Verdict::Passed => "passed",
        };
        cells.push(TextRow {
            cells: Vec::from([verdict, &row.name, &row.claim, &row.evidence].map(str::to_owned)),
            link: None,
            is_marked: row.verdict < Verdict::Waived,
        });
    }

    document.heading("Properties");
    let head = ["verdict", "obligation", "claim", "evidence"].map(str::to_owned);
    document.blocks.push(Block::TextTable(head.into(), cells));
}
