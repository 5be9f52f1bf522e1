//! The verdict on each property and assertion, over all executions.

use std::collections::{BTreeMap, BTreeSet};

use modelfuzz_core::Options;
use modelfuzz_core::assertion::{Assertion, Claim};
use modelfuzz_core::oracle::OracleKind;
use modelfuzz_core::trace::{Event, Text};
use modelfuzz_engine::execution::Observer;
use modelfuzz_engine::failure::{SPEC, Signature};
use modelfuzz_engine::model::{Property, PropertyKind, PropertyStatus, failures};
use modelfuzz_engine::totals::Reached;
use modelfuzz_report::{Block, Document, TextRow, counted};
use serde::Serialize;

/// The result of checking a property. The variants are in order of urgency.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Verdict {
    Violated,
    /// A `sometimes` assertion was never true.
    NeverHeld,
    Unknown,
    Passed,
}

/// A property or an assertion with its verdict.
#[derive(Debug, Serialize)]
pub(crate) struct Row {
    pub name: String,
    kind: String,
    pub verdict: Verdict,
    /// What the verdict is based on.
    pub evidence: String,
}

/// The executions, by number, in which an assertion was true and false.
#[derive(Debug, Default)]
struct Outcomes {
    held: BTreeSet<u64>,
    failed: BTreeSet<u64>,
}

/// Collects what the verdicts are based on.
#[derive(Debug, Default)]
pub(crate) struct Verdicts {
    /// Failure counts by signature.
    pub failures: BTreeMap<Signature, u64>,
    executions: u64,
    /// Whether the model's objections count as failures.
    checks_spec: bool,
    properties: Vec<Property>,
    /// The assertions by name and claim.
    assertions: BTreeMap<(Text, &'static str), Outcomes>,
}

impl Observer for Verdicts {
    fn event(&mut self, event: &Event) {
        let Some(Assertion { claim, name, holds }) = Assertion::from_event(event) else {
            return;
        };

        let outcomes = self.assertions.entry((name, claim.word())).or_default();
        match holds {
            Some(true) => _ = outcomes.held.insert(self.executions),
            Some(false) => _ = outcomes.failed.insert(self.executions),
            None => {}
        }
    }
}

impl Verdicts {
    /// Starts with the `sometimes` assertions that are known in advance.
    pub(super) fn new(options: &Options, reached: &Reached) -> Verdicts {
        let mut verdicts = Verdicts {
            checks_spec: options.oracles.has(OracleKind::Conformance),
            ..Verdicts::default()
        };
        for name in reached.sometimes.keys() {
            let key = (name.clone().into(), Claim::Sometimes.word());
            verdicts.assertions.entry(key).or_default();
        }
        verdicts
    }

    /// Starts with the totals of executions that other processes have run.
    #[cfg(target_os = "linux")]
    pub(crate) fn of_run(
        options: &Options,
        executions: u64,
        properties: Vec<Property>,
    ) -> Verdicts {
        Verdicts {
            executions,
            properties,
            ..Verdicts::new(options, &Reached::default())
        }
    }

    /// Adds one execution's evaluations, given the model's totals before and after it. Those totals
    /// restart whenever the system panics.
    pub(super) fn add_evaluations(&mut self, before: &[Property], mut after: Vec<Property>) {
        let count = |property: Option<&Property>| match property.map(|property| property.status) {
            Some(PropertyStatus::Evaluated(count)) => count,
            _ => 0,
        };

        for (index, property) in after.iter_mut().enumerate() {
            if let PropertyStatus::Evaluated(total) = &mut property.status {
                *total = count(self.properties.get(index)) + *total - count(before.get(index));
            }
        }
        self.properties = after;
    }

    pub(super) fn end_execution(&mut self, failure: Option<Signature>) {
        self.executions += 1;
        if let Some(signature) = failure {
            *self.failures.entry(signature).or_default() += 1;
        }
    }

    /// Returns the verdicts, most urgent first. If there is a spec, `accepted` is the number of
    /// things that it has accepted, with their unit.
    pub(crate) fn rows(&self, accepted: Option<(u64, &str)>) -> Vec<Row> {
        let mut rows = Vec::new();
        if let Some((count, unit)) = accepted {
            let oracle = OracleKind::Conformance.name();
            let violations = self.count(|signature| signature.oracle == oracle);
            let verdict = self.judge(violations, count, unit);
            rows.push(Row::new("the spec allows every step", oracle, verdict));
        }

        rows.extend(self.property_rows());
        for ((name, claim), outcomes) in &self.assertions {
            let verdict = self.judge_assertion(claim, outcomes);
            rows.push(Row::new(name, &format!("{claim} assertion"), verdict));
        }

        rows.sort_by_key(|row| row.verdict);
        rows
    }

    fn property_rows(&self) -> Vec<Row> {
        let mut rows = Vec::new();

        // A signature does not say which part of a safety property is false, so they share a row.
        let mut evaluated: BTreeMap<(bool, &str), (Vec<String>, u64)> = BTreeMap::new();
        for Property { name, kind, status } in &self.properties {
            match *status {
                PropertyStatus::Evaluated(count) => {
                    let key = (*kind == PropertyKind::Liveness, name.as_str());
                    let (kinds, total) = evaluated.entry(key).or_default();
                    kinds.push(kind.to_string());
                    *total += count;
                }
                PropertyStatus::Unchecked(reason) => {
                    let verdict = (Verdict::Unknown, reason.to_owned());
                    rows.push(Row::new(name, &kind.to_string(), verdict));
                }
            }
        }

        for ((is_liveness, name), (kinds, evaluations)) in evaluated {
            let violations = if is_liveness {
                self.count(|signature| failures::unfulfilled_property(signature) == Some(name))
            } else {
                self.count(|signature| signature.is_violation() && signature.detail == name)
            };

            let mut verdict = self.judge(violations, evaluations, "evaluation");
            // A fairness condition that fails is reported under its action, not under its property.
            let stalls = self.count(|signature| signature.oracle == OracleKind::Liveness.name());
            if is_liveness && violations == 0 && stalls > 0 {
                verdict = (
                    Verdict::Unknown,
                    format!("other liveness failures {}", self.share(stalls)),
                );
            }
            rows.push(Row::new(name, &kinds.join(", "), verdict));
        }
        rows
    }

    fn judge(&self, violations: u64, checks: u64, unit: &str) -> (Verdict, String) {
        if violations > 0 {
            return (Verdict::Violated, self.share(violations));
        }
        if !self.checks_spec {
            return (
                Verdict::Unknown,
                "the `conformance` oracle is not enabled".to_owned(),
            );
        }

        let errors = self.count(|signature| signature.oracle == SPEC);
        if errors > 0 {
            return (
                Verdict::Unknown,
                format!("spec errors {}", self.share(errors)),
            );
        }

        self.judge_check(|_| false, checks, unit)
    }

    /// Judges a check that has run `checks` times, and whose failures have matching signatures.
    pub(crate) fn judge_check(
        &self,
        matches: impl Fn(&Signature) -> bool,
        checks: u64,
        unit: &str,
    ) -> (Verdict, String) {
        match (self.count(matches), checks) {
            (0, 0) => (Verdict::Unknown, format!("no {unit}s")),
            (0, _) => (Verdict::Passed, counted(checks as usize, unit)),
            (violations, _) => (Verdict::Violated, self.share(violations)),
        }
    }

    fn judge_assertion(&self, claim: &str, outcomes: &Outcomes) -> (Verdict, String) {
        let (held, failed) = (outcomes.held.len() as u64, outcomes.failed.len() as u64);
        let is_sometimes = claim == Claim::Sometimes.word();

        if failed > 0 && !is_sometimes {
            (Verdict::Violated, self.share(failed))
        } else if held > 0 {
            (Verdict::Passed, format!("true {}", self.share(held)))
        } else if is_sometimes {
            (
                Verdict::NeverHeld,
                format!("reached {}", self.share(failed)),
            )
        } else if claim == Claim::Unreachable.word() {
            (Verdict::Passed, "never reached".to_owned())
        } else {
            (Verdict::Unknown, "never reached".to_owned())
        }
    }

    /// Counts the executions whose failure has a matching signature.
    fn count(&self, matches: impl Fn(&Signature) -> bool) -> u64 {
        let matching = self
            .failures
            .iter()
            .filter(|(signature, _)| matches(signature));
        matching.map(|(_, count)| count).sum()
    }

    fn share(&self, executions: u64) -> String {
        format!("in {executions} of {} executions", self.executions)
    }
}

impl Row {
    pub(crate) fn new(name: &str, kind: &str, (verdict, evidence): (Verdict, String)) -> Row {
        Row {
            name: name.replace(char::is_control, " "),
            kind: kind.to_owned(),
            verdict,
            evidence,
        }
    }
}

/// Adds the table of verdicts, unless it would be empty.
pub(crate) fn add_table(rows: &[Row], document: &mut Document) {
    if rows.is_empty() {
        return;
    }

    let mut cells = Vec::new();
    for row in rows {
        let verdict = match row.verdict {
            Verdict::Violated => "VIOLATED",
            Verdict::NeverHeld => "NEVER HELD",
            Verdict::Unknown => "UNKNOWN",
            Verdict::Passed => "passed",
        };
        cells.push(TextRow {
            cells: Vec::from([verdict, &row.name, &row.kind, &row.evidence].map(str::to_owned)),
            link: None,
            is_marked: row.verdict != Verdict::Passed,
        });
    }

    document.heading("Properties");
    let head = ["verdict", "property", "kind", "evidence"].map(str::to_owned);
    document.blocks.push(Block::TextTable(head.into(), cells));
}
